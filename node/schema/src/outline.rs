//! Finds the places at which a schema describes a setting, however either of them spells and nests its name.
//!
//! An `Outline` is what remains of the schema's graph after compiling: the member names and expected type of each
//! subschema. A `Place` is a path through it. For example, the setting `server.maxSize` has the place
//! `/server/max-size` in a schema with an object `server` that lists `max-size`, and the place `/server.max-size` in
//! one that lists that dotted name.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value};

use super::budget::{charge, check_stack};
use super::confman::ALLOWED_VALUES;
use super::key_names::{SortedNames, strings, unified_name};
use super::pointer::join;
use super::subschemas::{SchemaGraph, Subschema};
use super::vocabulary::AppliesTo;

const STEPS_PER_VISIT: u64 = 16;
const TEXT_KEYWORDS: [&str; 5] = [ALLOWED_VALUES, "contentMediaType", "maxLength", "minLength", "pattern"];

/// What a schema expects of a value. Where subschemas differ, the variant that is declared last here wins.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Expected {
    Anything,
    Object,
    List,
    Text,
    NumberOrBoolean,
}

impl Expected {
    fn of(json: &Value) -> Self {
        let types = strings(&json["type"]).chain(json["type"].as_str());
        let choices = json["enum"].as_array().into_iter().flatten().chain(json.get("const"));
        if let Some(declared) = types.map(Self::of_type).chain(choices.map(Self::of_choice)).max() {
            declared
        } else if TEXT_KEYWORDS.iter().any(|keyword| json.get(*keyword).is_some()) {
            Self::Text
        } else if json.get("items").is_some() {
            Self::List
        } else {
            Self::Anything
        }
    }

    fn of_type(name: &str) -> Self {
        match name {
            "object" => Self::Object,
            "array" => Self::List,
            "string" => Self::Text,
            "integer" | "number" | "boolean" => Self::NumberOrBoolean,
            _ => Self::Anything,
        }
    }

    fn of_choice(choice: &Value) -> Self {
        match choice {
            Value::String(_) => Self::Text,
            Value::Number(_) | Value::Bool(_) => Self::NumberOrBoolean,
            Value::Null | Value::Array(_) | Value::Object(_) => Self::Anything,
        }
    }
}

#[derive(Clone)]
pub(super) enum Step {
    Member(String),
    Item(usize),
}

/// The path to a setting in a schema's own spelling.
pub(super) struct Place {
    pub(super) steps: Vec<Step>,
    pub(super) expected: Expected,
}

impl Place {
    /// Returns a document that has nothing but `value`. An item is the only one of its list.
    pub(super) fn wrap(&self, value: Value) -> Value {
        self.steps.iter().rfold(value, |inner, step| match step {
            Step::Member(name) => Value::Object(Map::from_iter([(name.clone(), inner)])),
            Step::Item(_) => Value::Array(vec![inner]),
        })
    }

    pub(super) fn pointer(&self) -> String {
        self.steps.iter().fold(String::new(), |pointer, step| match step {
            Step::Member(name) => join(&pointer, name),
            Step::Item(index) => join(&pointer, &index.to_string()),
        })
    }
}

/// How a subschema applies another one, other than by the name of a member.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Link {
    InPlace,
    AnyMember,
    AnyItem,
}

struct Node {
    expected: Expected,
    /// The name and subschema of each member, by normalized name.
    members: SortedNames<(Box<str>, usize)>,
    links: Box<[(Link, usize)]>,
}

impl Node {
    fn new(subschema: &Subschema<'_>) -> Self {
        let json = subschema.json;
        let has_uniform_items = json["items"].is_object() && json.get("prefixItems").is_none();
        let mut members = Vec::new();
        let mut links = Vec::new();
        for edge in subschema.edges.iter().filter(|edge| !edge.is_ignored) {
            match edge.applies {
                AppliesTo::Property(name) => {
                    members.push((
                        unified_name(name).into_boxed_str(),
                        (Box::<str>::from(name), edge.target),
                    ));
                }
                AppliesTo::SameValue | AppliesTo::SameValueConditionally => links.push((Link::InPlace, edge.target)),
                AppliesTo::MatchingProperties(_) | AppliesTo::AdditionalProperties => {
                    links.push((Link::AnyMember, edge.target));
                }
                AppliesTo::Items if has_uniform_items => links.push((Link::AnyItem, edge.target)),
                AppliesTo::Items | AppliesTo::Item(_) | AppliesTo::Unevaluated | AppliesTo::PropertyNames => {}
            }
        }
        Self {
            expected: Expected::of(json),
            members: SortedNames::new(members),
            links: links.into_boxed_slice(),
        }
    }

    fn linked(&self, wanted: Link) -> impl Iterator<Item = usize> {
        let links = self.links.iter().filter(move |(link, _)| *link == wanted);
        links.map(|(_, target)| *target)
    }
}

/// The names and types of all subschemas, at the same positions as in their graph.
#[derive(Default)]
pub(super) struct Outline(Vec<Node>);

impl Outline {
    pub(super) fn new(graph: &SchemaGraph<'_>) -> Self {
        Self(graph.subschemas.iter().map(Node::new).collect())
    }

    pub(super) fn memory_bytes(&self) -> usize {
        let node_bytes = |node: &Node| size_of::<Node>() + node.members.memory_bytes() + size_of_val(&*node.links);
        self.0.iter().map(node_bytes).sum()
    }

    /// Returns the places of the setting `name` below the subschema `root`. This must run within a budget.
    pub(super) fn find_places(&self, root: usize, name: &str) -> Vec<Place> {
        self.search(root, name, None)
    }

    /// Like [`Self::find_places`], but adds the places for which the schema lists only the start of `name`.
    pub(super) fn find_spellings(&self, root: usize, name: &str) -> Vec<Place> {
        self.search(root, name, Some(Vec::new()))
    }

    fn search(&self, root: usize, name: &str, unlisted: Option<Vec<Place>>) -> Vec<Place> {
        let unified = unified_name(name);
        let normalized: Vec<&str> = unified.split_inclusive('\n').collect();
        let mut written: Vec<&str> = name.split(['.', ':', '/', '[', ']']).collect();
        written.retain(|element| !element.is_empty());
        if written.len() != normalized.len() {
            written = unified.split_terminator('\n').collect();
        }
        let mut search = Search {
            outline: self,
            normalized: &normalized,
            written: &written,
            steps: Vec::new(),
            found: Vec::new(),
            unlisted,
        };
        if !normalized.is_empty() {
            search.visit(vec![root], 0);
        }
        search.found.extend(search.unlisted.unwrap_or_default());
        search.found
    }

    fn applied_in_place(&self, mut pending: Vec<usize>) -> Vec<&Node> {
        let mut seen = BTreeSet::new();
        let mut nodes = Vec::new();
        while let Some(index) = pending.pop() {
            let node = &self.0[index];
            charge(STEPS_PER_VISIT + node.links.len() as u64);
            if seen.insert(index) {
                pending.extend(node.linked(Link::InPlace));
                nodes.push(node);
            }
        }
        nodes
    }
}

/// Follows the elements of one name through an outline.
struct Search<'a> {
    outline: &'a Outline,
    /// The elements of the name in the form in which all spellings are equal, each ending with a line feed.
    normalized: &'a [&'a str],
    /// The same elements as the setting spells them, for the members that the schema does not list.
    written: &'a [&'a str],
    steps: Vec<Step>,
    found: Vec<Place>,
    /// The places that end in names which the schema does not list, if they are wanted.
    unlisted: Option<Vec<Place>>,
}

impl Search<'_> {
    /// Continues in the `subschemas` that describe the elements before `start`.
    ///
    /// A member that the schema lists takes precedence. Only if there is none, the next element is tried as the index
    /// of a list and as the key of a map.
    fn visit(&mut self, subschemas: Vec<usize>, start: usize) {
        check_stack();
        let nodes = self.outline.applied_in_place(subschemas);
        let linked = |link: Link| -> Vec<usize> { nodes.iter().flat_map(|node| node.linked(link)).collect() };
        let Some(element) = self.written.get(start).copied() else {
            charge(self.written.iter().map(|element| 64 + element.len() as u64).sum());
            let expected = nodes.iter().map(|node| node.expected).max();
            self.found.push(Place {
                steps: self.steps.clone(),
                expected: expected.unwrap_or(Expected::Anything),
            });
            return;
        };
        // At the top, `additionalProperties` describes the other keys or members, and not every setting there is.
        if self.visit_named(&nodes, start) || start == 0 {
            return;
        }
        self.add_unlisted(start);
        if let Ok(index) = element.parse::<usize>() {
            self.descend(Step::Item(index), linked(Link::AnyItem), start + 1);
        }
        let found_before = self.found.len();
        self.descend(Step::Member(element.to_owned()), linked(Link::AnyMember), start + 1);
        if self.found.len() == found_before {
            // The key of a map can have dots, as in `logging.level.org.example`.
            let rest = self.written[start..].join(".");
            charge(rest.len() as u64);
            self.descend(Step::Member(rest), linked(Link::AnyMember), self.written.len());
        }
    }

    fn add_unlisted(&mut self, start: usize) {
        if let Some(unlisted) = &mut self.unlisted
            && self.written.len() <= confman_formats::limits::MAX_DEPTH
        {
            charge(self.written.iter().map(|element| 64 + element.len() as u64).sum());
            let mut steps = self.steps.clone();
            for &element in &self.written[start..] {
                steps.push(
                    element
                        .parse::<usize>()
                        .map_or_else(|_| Step::Member(element.to_owned()), Step::Item),
                );
            }
            unlisted.push(Place {
                steps,
                expected: Expected::Anything,
            });
        }
    }

    /// Continues in each member that is named like the next elements, and returns whether there is one.
    fn visit_named(&mut self, nodes: &[&Node], start: usize) -> bool {
        let mut is_named = false;
        let mut prefix = String::new();
        for end in start + 1..=self.normalized.len() {
            prefix.push_str(self.normalized[end - 1]);
            charge((STEPS_PER_VISIT + prefix.len() as u64) * nodes.len() as u64);
            if nodes.iter().all(|node| node.members.starting_with(&prefix).is_empty()) {
                break;
            }
            let mut members = BTreeMap::<String, Vec<usize>>::new();
            for (_, (name, target)) in nodes.iter().flat_map(|node| node.members.equal_to(&prefix)) {
                charge(STEPS_PER_VISIT + name.len() as u64);
                members.entry(name.to_string()).or_default().push(*target);
            }
            // If the schema lists several spellings, and the setting has exactly one of them, only that one applies.
            let written = self.written[start..end].join(".");
            if members.contains_key(&written) {
                members.retain(|name, _| *name == written);
            }
            for (name, targets) in members {
                is_named = true;
                self.descend(Step::Member(name), targets, end);
            }
        }
        is_named
    }

    fn descend(&mut self, step: Step, subschemas: Vec<usize>, next: usize) {
        // A recursive schema could otherwise nest a long name until the stack overflows.
        if subschemas.is_empty() || self.steps.len() == confman_formats::limits::MAX_DEPTH {
            return;
        }
        self.steps.push(step);
        self.visit(subschemas, next);
        self.steps.pop();
    }
}
