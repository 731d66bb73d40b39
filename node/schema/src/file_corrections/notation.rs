//! Finds the faults that a Spring file has only because of how Spring lets settings be written. Such a fault is
//! excused, which means that it is not reported.
//!
//! There are three causes: a placeholder such as `${PORT}`, text that Spring converts such as `"8080"` for an integer,
//! and another spelling of an allowed name, such as `maxSize` for `max-size` under `additionalProperties: false`. The
//! values of those settings are checked by `settings`.

use jsonschema::error::ValidationErrorKind;
use jsonschema::{ValidationError, Validator};
use serde_json::{Map, Value};

use crate::budget::{charge, check_stack};
use crate::compact::{CompactJson, JsonRef};
use crate::fault::Fault;
use crate::metered::{MeteredJson, MeteredNode};
use crate::outline::{Expected, Outline, Place, Step};
use crate::placeholders::is_indirect;
use crate::pointer::join;
use crate::settings::probe;

const STEPS_PER_NAME_BYTE: u64 = 8;

/// Judges one document against one `contentSchema`, within a budget.
pub(super) struct Notation<'a> {
    pub(super) index: &'a Validator<MeteredJson>,
    pub(super) outline: &'a Outline,
    /// The name of the schema in `index`.
    pub(super) id: &'a str,
    /// The position of the schema in `outline`.
    pub(super) root: usize,
    pub(super) document: &'a Value,
}

impl Notation<'_> {
    /// Returns the faults that Spring would not have, with pointers into the document.
    pub(super) fn find_excused(&self) -> Vec<Fault> {
        let wrapped = Value::Object(Map::from_iter([(self.id.to_owned(), self.document.clone())]));
        let json = CompactJson::from(&wrapped);
        let mut excused = Vec::new();
        for error in self
            .index
            .iter_errors(MeteredNode::at_content_depth(json.root(), Some(1)))
        {
            let mut faults = self.to_faults(json.root(), &error);
            faults.retain(|fault| self.excuses(json.root(), &error, fault));
            excused.extend(faults);
        }
        excused
    }

    fn to_faults(&self, json: JsonRef<'_>, error: &ValidationError<'_>) -> Vec<Fault> {
        let mut faults = Fault::from_error(json, error);
        for fault in &mut faults {
            fault.pointer = fault.pointer.chars().skip(1 + self.id.chars().count()).collect();
        }
        faults
    }

    /// Returns whether Spring would not have `fault`, which is one of the faults of `error`.
    ///
    /// An unexpected property is excused if the schema allows it in another spelling. Text is excused if Spring
    /// replaces or converts it, unless the schema forbids the setting with `false`. A failed `anyOf` or `oneOf` is
    /// excused if all faults of one alternative are.
    fn excuses(&self, json: JsonRef<'_>, error: &ValidationError<'_>, fault: &Fault) -> bool {
        check_stack();
        let Some(value) = self.document.pointer(&fault.pointer) else {
            return false;
        };
        if ["additionalProperties", "unevaluatedProperties"].contains(&fault.keyword.as_str()) {
            return self.has_allowed_names(&fault.pointer, value);
        }
        if let Some(text) = value.as_str() {
            charge(text.len() as u64);
            let Some(place) = self.find_setting(&fault.pointer).filter(|_| fault.keyword != "false") else {
                return false;
            };
            return is_indirect(text) || self.is_valid_once_converted(place, text, error);
        }
        let (ValidationErrorKind::AnyOf { context } | ValidationErrorKind::OneOfNotValid { context }) = error.kind()
        else {
            return false;
        };
        context
            .iter()
            .any(|alternative| alternative.iter().all(|inner| self.excuses_all(json, inner)))
    }

    fn excuses_all(&self, json: JsonRef<'_>, error: &ValidationError<'_>) -> bool {
        let faults = self.to_faults(json, error);
        faults.iter().all(|fault| self.excuses(json, error, fault))
    }

    fn find_setting(&self, pointer: &str) -> Option<Place> {
        let places = self.outline.find_places(self.root, &to_name(pointer));
        places
            .into_iter()
            .find(|place| place.expected != Expected::Object && place.pointer() == pointer)
    }

    /// Returns whether `error` is only about the type of `text`, as for `"8080"` or `yes`.
    ///
    /// The converted value is validated without the other members of its object, which an `if` may depend on. An error
    /// under such an `if` is therefore never excused.
    fn is_valid_once_converted(&self, mut place: Place, text: &str, error: &ValidationError<'_>) -> bool {
        if place.expected == Expected::List || probe::depends_on_condition(error.evaluation_path().as_str()) {
            return false;
        }
        place.steps.insert(0, Step::Member(self.id.to_owned()));
        probe::find_faults(self.index, &place, text).is_empty()
    }

    /// Returns whether the schema allows each setting in `value`, once that has the schema's spelling.
    fn has_allowed_names(&self, pointer: &str, value: &Value) -> bool {
        check_stack();
        if let Some(members) = value.as_object().filter(|members| !members.is_empty()) {
            return members
                .iter()
                .all(|(name, inner)| self.has_allowed_names(&join(pointer, name), inner));
        }
        if let Some(items) = value.as_array().filter(|items| !items.is_empty()) {
            let mut items = items.iter().enumerate();
            return items.all(|(at, item)| self.has_allowed_names(&format!("{pointer}/{at}"), item));
        }
        let mut places = self.outline.find_spellings(self.root, &to_name(pointer));
        places.retain(|place| place.pointer() != pointer && (place.expected != Expected::Object || value.is_object()));
        places.into_iter().any(|place| self.allows_name(place, value))
    }

    fn allows_name(&self, mut place: Place, value: &Value) -> bool {
        charge(value.as_str().map_or(0, str::len) as u64);
        place.steps.insert(0, Step::Member(self.id.to_owned()));
        let json = CompactJson::from(&place.wrap(value.clone()));
        let root = MeteredNode::at_content_depth(json.root(), Some(1));
        let mut errors = self.index.iter_errors(root);
        !errors.any(|error| refuses_name(&error, place.steps.len()))
    }
}

fn to_name(pointer: &str) -> String {
    charge(STEPS_PER_NAME_BYTE * pointer.len() as u64);
    let dotted = pointer.trim_start_matches('/').replace('/', ".");
    dotted.replace("~1", "/").replace("~0", "~")
}

/// Returns whether `error` forbids the setting at `depth`, whatever its value is.
fn refuses_name(error: &ValidationError<'_>, depth: usize) -> bool {
    if let ValidationErrorKind::AnyOf { context } | ValidationErrorKind::OneOfNotValid { context } = error.kind() {
        return context
            .iter()
            .all(|alternative| alternative.iter().any(|inner| refuses_name(inner, depth)));
    }
    if matches!(error.kind(), ValidationErrorKind::Type { .. }) {
        // A type error above the setting means that the schema allows no object or list there to hold it.
        return error.instance_path().as_str().matches('/').count() < depth;
    }
    matches!(
        error.kind(),
        ValidationErrorKind::AdditionalProperties { .. }
            | ValidationErrorKind::UnevaluatedProperties { .. }
            | ValidationErrorKind::PropertyNames { .. }
            | ValidationErrorKind::FalseSchema
    )
}
