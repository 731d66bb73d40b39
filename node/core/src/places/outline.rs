//! Gives every setting of a value its place.

use std::collections::{BTreeMap, BTreeSet};

use super::place::{PathId, Place};
use super::syntax::{Label, Node, ROOT, Tree};
use crate::digest::Digest;
use crate::ids::ConfigKey;
use crate::value::{ConfigValue, ValueType};

/// The members that can name a list item, best first.
const ITEM_NAMES: [&str; 7] = ["name", "id", "key", "job_name", "alert", "host", "path"];

/// The blocks that one of their settings names.
const BLOCK_NAMES: [(&str, &str); 4] = [
    ("server", "server_name"),
    ("property", "name"),
    ("dependency", "artifactId"),
    ("plugin", "artifactId"),
];

/// The directives that are tried in turn, so that their order within a block matters.
const ORDERED_DIRECTIVES: [&str; 9] = [
    "allow",
    "deny",
    "rewrite",
    "return",
    "if",
    "http-request",
    "http-response",
    "tcp-request",
    "use_backend",
];

/// What a value has at one place.
#[derive(Default)]
pub(super) struct Content {
    /// More than one for a list, a repeated directive or plain lines.
    pub(super) values: Vec<String>,
    /// The entries whose order matters.
    pub(super) order: Vec<PathId>,
    pub(super) is_block: bool,
    /// True within a block that only its position tells from its siblings.
    pub(super) is_positional: bool,
    /// The outermost item or block around it that no name identifies, even if it is the only one.
    unnamed_block: Option<Place>,
    pub(super) lines: BTreeSet<usize>,
}

static NOTHING: Content = Content {
    values: Vec::new(),
    order: Vec::new(),
    is_block: false,
    is_positional: false,
    unnamed_block: None,
    lines: BTreeSet::new(),
};

/// Where a node stands, in the terms of [`Content`].
#[derive(Default)]
struct Location {
    place: Place,
    is_positional: bool,
    unnamed_block: Option<Place>,
}

/// How far a value can be compared.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Form {
    #[default]
    Absent,
    /// It has no parts.
    Scalar,
    Structured,
    /// It is encrypted or erased.
    Opaque,
}

/// The places of one value.
#[derive(Default)]
pub struct Outline {
    pub(super) form: Form,
    pub(super) digest: Option<Digest>,
    pub(super) contents: BTreeMap<Place, Content>,
    /// Sorted, because a comment has no place.
    pub(super) comments: Vec<String>,
    settings_by_line: BTreeMap<usize, Place>,
    headings_by_line: BTreeMap<usize, Place>,
}

impl Outline {
    /// `None` stands for a key without a value. A JSON value has one line.
    pub fn of(key: &ConfigKey, value: Option<&ConfigValue>) -> Self {
        let Some(value) = value else { return Self::default() };
        let text = || String::from_utf8_lossy(value.canonical_bytes());
        let mut outline = match value.value_type() {
            _ if value.is_encrypted() || value.is_erased() || value.is_expired() => Self {
                form: Form::Opaque,
                ..Self::default()
            },
            ValueType::String => Self::of_text(key, &text()),
            ValueType::Json => Self::of_tree(Tree::of(".json", &text())),
            ValueType::Binary => Self::of_scalar(value.digest().to_string()),
            ValueType::Number | ValueType::Boolean | ValueType::Null | ValueType::SecretRef => {
                Self::of_scalar(text().into_owned())
            }
        };
        outline.digest = Some(value.digest());
        outline
    }

    /// The extension of `key` decides the format, or else the text does.
    pub fn of_text(key: &ConfigKey, text: &str) -> Self {
        // The padding of base64 assigns nothing.
        if text.trim_end_matches('=').contains(['\n', '=', '{', '[', '<', ';']) || text.contains(": ") {
            Self::of_tree(Tree::of(key.as_str(), text))
        } else {
            Self::of_scalar(text.to_owned())
        }
    }

    /// Lists the lines of a setting, counting from 1. Those of a block are its heading and the entries whose order matters.
    pub fn lines_of(&self, place: &Place) -> Vec<usize> {
        self.at(place).lines.iter().copied().collect()
    }

    /// Returns the place that encloses all that a line sets or opens. Blank lines, comments and closing brackets have none.
    pub fn place_of_line(&self, line: usize) -> Option<&Place> {
        self.settings_by_line
            .get(&line)
            .or_else(|| self.headings_by_line.get(&line))
    }

    pub(super) fn at(&self, place: &Place) -> &Content {
        self.contents.get(place).unwrap_or(&NOTHING)
    }

    pub(super) fn has(&self, place: &Place) -> bool {
        place.is_empty() || self.contents.contains_key(place)
    }

    pub(super) fn has_block_of(&self, place: &Place) -> bool {
        place.parent().is_none_or(|block| self.has(block))
    }

    /// Returns the outermost unnamed item or block that has `place`, or would get it.
    pub(super) fn unnamed_block_of(&self, mut place: &Place) -> Option<&Place> {
        while !self.has(place) {
            // The path of `server[1]` extends that of `server`, which is its sibling.
            let kind = place.kind();
            place = place.parent().filter(|parent| parent.kind() != kind)?;
        }
        self.at(place).unnamed_block.as_ref()
    }

    fn of_scalar(text: String) -> Self {
        let content = Content {
            values: vec![text],
            lines: BTreeSet::from([1]),
            ..Content::default()
        };
        Self {
            form: Form::Scalar,
            contents: BTreeMap::from([(Place::default(), content)]),
            settings_by_line: BTreeMap::from([(1, Place::default())]),
            ..Self::default()
        }
    }

    fn of_tree(tree: Tree) -> Self {
        let places = find_places(&tree.nodes);
        let mut outline = Self {
            form: Form::Structured,
            comments: tree.comments,
            ..Self::default()
        };
        outline.comments.sort();
        outline.contents.entry(Place::default()).or_default().is_block = places.len() > 1;
        for (node, location) in tree.nodes.into_iter().zip(&places).skip(1) {
            if is_ordered(&node) {
                let block = outline.contents.entry(places[node.parent].place.clone()).or_default();
                block.order.push(location.place.id().join(&node.value));
                block.lines.extend(&node.lines);
            }
            outline.add(node, location);
        }
        outline
    }

    fn add(&mut self, node: Node, location: &Location) {
        let place = &location.place;
        let content = self.contents.entry(place.clone()).or_default();
        content.is_block |= node.has_children;
        content.is_positional |= location.is_positional;
        if content.unnamed_block.is_none() {
            content.unnamed_block.clone_from(&location.unnamed_block);
        }
        if matches!(node.label, Label::Document) && node.value.is_empty() {
            return;
        }
        content.lines.extend(&node.lines);
        if node.has_children && node.value.is_empty() {
            self.headings_by_line.insert(node.lines[0], place.clone());
            return;
        }
        // Of a setting that is given twice, the last one usually wins.
        if matches!(node.label, Label::Member(_)) {
            content.order.push(place.id().join(&node.value));
        }
        content.values.push(node.value);
        for line in node.lines {
            let known = self.settings_by_line.entry(line).or_insert_with(|| place.clone());
            *known = known.shared_with(place);
        }
    }
}

fn is_ordered(node: &Node) -> bool {
    match &node.label {
        Label::Item => true,
        Label::Directive(name) => {
            name.starts_with("location ~")
                || name
                    .split(' ')
                    .next()
                    .is_some_and(|it| ORDERED_DIRECTIVES.contains(&it))
        }
        Label::Member(_) | Label::Document => false,
    }
}

/// Returns the place of each node, and whether that depends on a position.
fn find_places(nodes: &[Node]) -> Vec<Location> {
    let names = find_names(nodes);
    let mut places = vec![Location::default()];
    let mut namesakes = BTreeMap::<(PathId, bool), Vec<usize>>::new();
    for (index, node) in nodes.iter().enumerate().skip(1) {
        let parent = &places[node.parent].place;
        let mut place = match &node.label {
            Label::Member(name) => parent.child(".", name),
            Label::Directive(heading) if node.has_children => parent.block(heading),
            Label::Directive(name) => parent.child(" > ", name),
            Label::Item | Label::Document => parent.clone(),
        };
        if node.has_children && !matches!(node.label, Label::Member(_)) {
            let name = names.get(&index);
            if let Some((_, name)) = name {
                place = place.instance(name);
            }
            let is_item = matches!(node.label, Label::Item);
            let earlier = namesakes.entry((place.id(), is_item)).or_default();
            if !earlier.is_empty() || (is_item && name.is_none()) {
                place = place.instance(&earlier.len().to_string());
            }
            earlier.push(index);
        }
        places.push(Location {
            place,
            ..Location::default()
        });
    }
    for index in namesakes.into_values().filter(|group| group.len() > 1).flatten() {
        places[index].is_positional = true;
    }
    for (index, node) in nodes.iter().enumerate() {
        places[index].is_positional |= places[node.parent].is_positional;
        let is_unnamed = places[index].is_positional || (needs_name(node) && !names.contains_key(&index));
        let own = is_unnamed.then_some(&places[index].place);
        let outermost = places[node.parent].unnamed_block.as_ref().or(own).cloned();
        places[index].unnamed_block = outermost;
    }
    places
}

/// Returns whether `node` is an item or block whose heading does not say which one it is.
fn needs_name(node: &Node) -> bool {
    match &node.label {
        Label::Item => node.has_children,
        Label::Directive(heading) => node.has_children && BLOCK_NAMES.iter().any(|it| it.0 == heading),
        Label::Member(_) | Label::Document => false,
    }
}

/// Finds the items, blocks and documents that have a name, each with the rank of the setting that gives it.
fn find_names(nodes: &[Node]) -> BTreeMap<usize, (usize, &str)> {
    let (mut names, mut document) = (BTreeMap::new(), ROOT);
    for (index, node) in nodes.iter().enumerate().skip(1) {
        if matches!(node.label, Label::Document) && node.parent == ROOT {
            document = index;
        }
        // The text of an XML element is its child.
        let setting = if matches!(node.label, Label::Item) {
            &nodes[node.parent]
        } else {
            node
        };
        let (Label::Member(name) | Label::Directive(name)) = &setting.label else {
            continue;
        };
        let (owner, rank) = match &nodes[setting.parent].label {
            _ if name.ends_with("on-profile") => (document, Some(0)),
            Label::Item => (setting.parent, ITEM_NAMES.iter().position(|it| it == name)),
            Label::Directive(block) => (
                setting.parent,
                BLOCK_NAMES.iter().position(|it| it.0 == block && it.1 == name),
            ),
            Label::Member(_) | Label::Document => continue,
        };
        if let Some(rank) = rank.filter(|_| !node.value.is_empty()) {
            let candidate = (rank, node.value.trim());
            let best = names.entry(owner).or_insert(candidate);
            *best = candidate.min(*best);
        }
    }
    names
}
