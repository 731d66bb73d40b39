//! Corrects what a `contentSchema` reports about a Spring file. A setting in any spelling satisfies `required`, and
//! `notation` excuses placeholders and dotted names.
//!
//! For example, a `contentSchema` requires the object `server` with the member `port`, and the file has the one line
//! `server.port: 80`. The validator reports that `server` is missing, although Spring would find the port. That fault
//! is dropped. If `server` also requires `address`, which the validator never got to check, a fault for it is added.

mod notation;

use std::collections::{BTreeMap, BTreeSet};

use confman_core::digest::Digest;
use confman_formats::content::{ContentType, Document};
use jsonschema::Validator;
use jsonschema::error::ValidationErrorKind;
use serde_json::{Map, Value};

use self::notation::Notation;
use super::budget::{charge, check_stack};
use super::compact::{CompactJson, JsonRef};
use super::compile::SizedValidator;
use super::content::{decode, parse_within_budget};
use super::fault::Fault;
use super::key_names::unified_name;
use super::metered::{MeteredJson, MeteredNode};
use super::pointer::join;

const STEPS_PER_VALUE: usize = 64;

/// Corrects what the ordinary validation reports about one file.
#[derive(Default)]
pub(super) struct FileCorrections {
    /// The line, pointer and message of each fault that Spring would not have.
    satisfied: BTreeSet<(Option<usize>, String, String)>,
    /// The faults to add: members that are missing from an object that the file has only in another spelling.
    pub(super) faults: Vec<Fault>,
}

impl FileCorrections {
    /// Checks the file `key` against the schemas at `roots`. This must run within a budget.
    ///
    /// Each root is the name of a `contentSchema` in the content index, and its position in the outline.
    pub(super) fn find(
        validator: &SizedValidator,
        roots: &[(&str, usize)],
        key: &str,
        value: JsonRef<'_>,
    ) -> Option<Self> {
        let index = validator.content_validator()?;
        let bytes = decode(value.as_str()?, value.is_binary())?;
        let content = parse_within_budget(ContentType::from_file(key, "")?, &bytes).ok()?;
        let mut found = Self::default();
        for document in content.documents() {
            for &(id, root) in roots {
                found.check_document(index, id, key, document);
                let notation = Notation {
                    index,
                    outline: &validator.outline,
                    id,
                    root,
                    document: document.value(),
                };
                for fault in notation.find_excused() {
                    let line = Some(document.line(&fault.pointer));
                    let pointer = format!("{}{}", join("", key), fault.pointer);
                    found.satisfied.insert((line, pointer, fault.message));
                }
            }
        }
        Some(found)
    }

    /// Returns whether `fault` should be dropped, because Spring would not have it.
    pub(super) fn satisfies(&self, fault: &Fault) -> bool {
        self.satisfied
            .contains(&(fault.line, fault.pointer.clone(), fault.message.clone()))
    }

    /// Finds the `required` faults of `document` that another spelling satisfies.
    ///
    /// Each round validates a copy, and inserts a stand-in for each missing member that the file has in another
    /// spelling. The stand-in of an object is empty, so the next round reports the members that it requires.
    fn check_document(&mut self, index: &Validator<MeteredJson>, id: &str, key: &str, document: &Document) {
        let mut scalars = Scalars::default();
        scalars.add("", document.value());
        let mut copy = Value::Object(Map::from_iter([(id.to_owned(), document.value().clone())]));
        let mut seen = BTreeSet::new();
        for round in 0..confman_formats::limits::MAX_DEPTH {
            charge(scalars.steps);
            let mut missing = find_missing(index, &copy);
            missing.retain(|(_, fault)| seen.insert(fault.fingerprint));
            if missing.is_empty() {
                return;
            }
            for (name, mut fault) in missing {
                let parent = copy.pointer_mut(&fault.pointer).and_then(Value::as_object_mut);
                let inside = fault.pointer.get(1 + id.len()..).unwrap_or_default().to_owned();
                fault.line = Some(document.line(&inside));
                fault.pointer = format!("{}{inside}", join("", key));
                if let Some((parent, member)) = parent.zip(scalars.stand_in(&inside, &name)) {
                    parent.insert(name, member);
                    self.satisfied.insert((fault.line, fault.pointer, fault.message));
                } else if round > 0 {
                    // The ordinary validation reports what is missing in the first round, but not in later ones.
                    fault.fingerprint = Digest::of_canonical(&(key, fault.fingerprint));
                    self.faults.push(fault);
                }
            }
        }
    }
}

/// Returns the name and fault of each required member that `value` lacks.
fn find_missing(index: &Validator<MeteredJson>, value: &Value) -> Vec<(String, Fault)> {
    let json = CompactJson::from(value);
    let mut missing = Vec::new();
    for error in index.iter_errors(MeteredNode::at_content_depth(json.root(), Some(1))) {
        if let ValidationErrorKind::Required { property } = error.kind() {
            let name = property.as_str().map(str::to_owned);
            missing.extend(name.zip(Fault::from_error(json.root(), &error).pop()));
        }
    }
    missing
}

/// The scalars of a document.
#[derive(Default)]
struct Scalars<'d> {
    by_unified_name: BTreeMap<String, &'d Value>,
    /// The cost of copying the document.
    steps: u64,
}

impl<'d> Scalars<'d> {
    fn add(&mut self, name: &str, value: &'d Value) {
        check_stack();
        let steps = (STEPS_PER_VALUE + name.len() + value.as_str().map_or(0, str::len)) as u64;
        charge(steps);
        self.steps += steps;
        match value {
            Value::Object(members) => {
                for (member, inner) in members {
                    self.add(&format!("{name}{}", unified_name(member)), inner);
                }
            }
            Value::Array(items) => {
                for (index, item) in items.iter().enumerate() {
                    self.add(&format!("{name}{index}\n"), item);
                }
            }
            Value::Null => {}
            Value::Bool(_) | Value::Number(_) | Value::String(_) => {
                self.by_unified_name.insert(name.to_owned(), value);
            }
        }
    }

    /// Returns the scalar that is `member` of the object at `pointer`, or an empty object if there are scalars below it.
    fn stand_in(&self, pointer: &str, member: &str) -> Option<Value> {
        let mut wanted = String::new();
        for token in join(pointer, member).split('/').skip(1) {
            wanted.push_str(&unified_name(&token.replace("~1", "/").replace("~0", "~")));
        }
        let (name, &value) = self.by_unified_name.range(wanted.clone()..).next()?;
        if *name == wanted {
            charge(value.as_str().map_or(0, str::len) as u64);
            return Some(value.clone());
        }
        name.starts_with(&wanted).then(|| Value::Object(Map::new()))
    }
}
