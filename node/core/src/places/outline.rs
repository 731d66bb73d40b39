//! Gives every setting of a value its place.
//!
//! An outline maps each place, which is a path such as `db.url`, to the values and lines that a file has there.
//! `syntax` reads the text into a tree, and `naming` gives the nodes their paths. Before two outlines are compared,
//! `matched_to` renumbers the unnamed list items of one, so that the same item has the same place in both.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, OnceLock};

use super::layout::{self, Line};
use super::naming::{Group, Groups, Location, find_names, locate};
use super::place::{PathId, Place};
use super::rules::{Rules, is_legacy_ordered_directive};
use super::siblings::{self, Candidate, Fingerprint};
use super::syntax::{Label, Node, Tree};
use crate::digest::Digest;
use crate::ids::ConfigKey;
use crate::value::{ConfigValue, ValueType};

/// What a value has at one place.
#[derive(Default)]
pub(super) struct Content {
    /// More than one for a list, a repeated directive or plain lines.
    pub(super) values: Vec<String>,
    /// The entries whose order matters.
    pub(super) order: Vec<PathId>,
    pub(super) is_block: bool,
    /// See [`Location::is_numbered`].
    pub(super) is_numbered: bool,
    /// True within a block that only its position tells from its siblings, under [`Rules::Legacy`].
    pub(super) is_positional: bool,
    /// See [`Location::unnamed_block`].
    unnamed_block: Option<Place>,
    pub(super) lines: BTreeSet<usize>,
}

static NOTHING: Content = Content {
    values: Vec::new(),
    order: Vec::new(),
    is_block: false,
    is_numbered: false,
    is_positional: false,
    unnamed_block: None,
    lines: BTreeSet::new(),
};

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

/// What all numberings of one value's items share.
#[derive(Default)]
struct Source {
    tree: Tree,
    lines: Vec<Line>,
    fingerprints: OnceLock<Vec<Fingerprint>>,
}

/// The places of one value.
#[derive(Default)]
pub struct Outline {
    pub(super) rules: Rules,
    pub(super) form: Form,
    pub(super) digest: Option<Digest>,
    pub(super) contents: BTreeMap<Place, Content>,
    source: Arc<Source>,
    groups: Groups,
}

impl Outline {
    /// `None` stands for a key without a value. A JSON value has one line.
    pub fn of(key: &ConfigKey, value: Option<&ConfigValue>) -> Self {
        Self::under(Rules::Current, key, value)
    }

    pub(crate) fn under(rules: Rules, key: &ConfigKey, value: Option<&ConfigValue>) -> Self {
        let Some(value) = value else {
            return Self {
                rules,
                ..Self::default()
            };
        };
        let text = || String::from_utf8_lossy(value.canonical_bytes());
        let outline = match value.value_type() {
            _ if value.is_encrypted() || value.is_erased() || value.is_expired() => Self {
                form: Form::Opaque,
                ..Self::default()
            },
            ValueType::String => Self::of_file_or_word(rules, key.as_str(), &text()),
            ValueType::Json => Self::of_file(rules, ".json", &text()),
            ValueType::Binary => Self::of_scalar(value.digest().to_string()),
            ValueType::Number | ValueType::Boolean | ValueType::Null | ValueType::SecretRef => {
                Self::of_scalar(text().into_owned())
            }
        };
        Self {
            rules,
            digest: Some(value.digest()),
            ..outline
        }
    }

    /// Numbers the items and blocks without a name of their own as the `known` outlines number the same ones. Returns
    /// `None` if there is nothing to number.
    pub(super) fn matched_to(&self, known: &[&Self]) -> Option<Self> {
        let has_numbers = |outline: &Self| outline.groups.values().any(|group| siblings::need_numbers(group));
        let needs_matching = has_numbers(self) || known.iter().copied().any(has_numbers);
        if self.rules == Rules::Legacy || self.form != Form::Structured || !needs_matching {
            return None;
        }
        // A group is the items or blocks that share a path. The outline is built again from the same tree, and the
        // closure is asked for the identity of each item, in the order of the text. At the first item of a group, it
        // matches the whole group. The enclosing items have been renumbered by then, so `group` is the path that the
        // `known` outlines use, whereas `own_group` is the path in `self`.
        let groups_by_first_node: BTreeMap<_, _> = self.groups.iter().map(|(id, group)| (group[0].node, *id)).collect();
        let mut identities = BTreeMap::new();
        let outline = Self::of_source(Arc::clone(&self.source), self.rules, |node, group| {
            if let Some(own_group) = groups_by_first_node.get(&node) {
                let own = self.candidates(*own_group);
                let others: Vec<_> = known.iter().map(|outline| outline.candidates(group)).collect();
                let nodes = own.iter().map(|candidate| candidate.sibling.node);
                identities.extend(nodes.zip(siblings::identify(&own, &others)));
            }
            identities.get(&node).copied()
        });
        Some(Self {
            digest: self.digest,
            ..outline
        })
    }

    /// Lists the lines of a setting, counting from 1. Those of a block are its heading and the first of each entry.
    pub(super) fn lines_of(&self, place: &Place) -> Vec<usize> {
        self.at(place).lines.iter().copied().collect()
    }

    pub(super) fn comments(&self) -> &[String] {
        &self.source.tree.comments
    }

    pub(super) fn lines(&self) -> &[Line] {
        &self.source.lines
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

    fn candidates(&self, group: Group) -> Vec<Candidate<'_>> {
        let nodes = &self.source.tree.nodes;
        let fingerprints = self.source.fingerprints.get_or_init(|| Fingerprint::of_all(nodes));
        let siblings = self.groups.get(&group).into_iter().flatten();
        siblings
            .map(|&sibling| Candidate {
                sibling,
                fingerprint: &fingerprints[sibling.node],
            })
            .collect()
    }

    /// Reads `text` as a file if it has several lines or any syntax, and otherwise as one scalar.
    fn of_file_or_word(rules: Rules, name: &str, text: &str) -> Self {
        // A trailing `=` is taken for the padding of base64, not for an assignment.
        if text.trim_end_matches('=').contains(['\n', '=', '{', '[', '<', ';']) || text.contains(": ") {
            Self::of_file(rules, name, text)
        } else {
            Self::of_scalar(text.to_owned())
        }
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
            ..Self::default()
        }
    }

    fn of_file(rules: Rules, name: &str, text: &str) -> Self {
        let source = Source {
            tree: Tree::of(name, text, rules),
            lines: layout::read_lines(text),
            fingerprints: OnceLock::new(),
        };
        Self::of_source(Arc::new(source), rules, |_, _| None)
    }

    /// Builds the outline of a tree. `recognise` can give an item or block another number than its position.
    fn of_source(source: Arc<Source>, rules: Rules, recognise: impl FnMut(usize, Group) -> Option<usize>) -> Self {
        let nodes = &source.tree.nodes;
        let (locations, groups) = locate(nodes, &find_names(nodes), recognise);
        let mut outline = Self {
            rules,
            form: Form::Structured,
            groups,
            ..Self::default()
        };
        outline.contents.entry(Place::default()).or_default().is_block = locations.len() > 1;
        for (node, location) in nodes.iter().zip(&locations).skip(1) {
            if let Some(entry) = entry_in_order(node, &location.place, rules) {
                let block = outline
                    .contents
                    .entry(locations[node.parent].place.clone())
                    .or_default();
                block.order.push(entry);
                block.lines.extend(&node.lines);
            }
            outline.add(node, location);
        }
        Self { source, ..outline }
    }

    /// Records `node` at its place. The heading of a block adds its lines but no value, and the start of a document
    /// adds neither.
    fn add(&mut self, node: &Node, location: &Location) {
        let place = &location.place;
        let content = self.contents.entry(place.clone()).or_default();
        content.is_block |= node.has_children;
        content.is_numbered |= location.is_numbered;
        content.is_positional |= location.is_positional && self.rules == Rules::Legacy;
        if content.unnamed_block.is_none() {
            content.unnamed_block.clone_from(&location.unnamed_block);
        }
        if matches!(node.label, Label::Document) && node.value.is_empty() {
            return;
        }
        content.lines.extend(&node.lines);
        if node.has_children && node.value.is_empty() {
            return;
        }
        // Of a setting that is given twice, the last one usually wins.
        if matches!(node.label, Label::Member(_)) {
            content.order.push(place.id().join(&node.value));
        }
        content.values.push(node.value.clone());
    }
}

/// Returns what stands for `node` in the order of its block. A member keeps its turn when its value changes.
fn entry_in_order(node: &Node, place: &Place, rules: Rules) -> Option<PathId> {
    match (&node.label, rules) {
        (Label::Member(_) | Label::Document, Rules::Legacy) => None,
        (Label::Directive(name), Rules::Legacy) if !is_legacy_ordered_directive(name) => None,
        (Label::Member(_) | Label::Document, Rules::Current) => Some(place.id()),
        (Label::Directive(_) | Label::Item, _) => Some(place.id().join(&node.value)),
    }
}
