//! Gives every node of a tree its place.
//!
//! The tree comes from `syntax`, and a place is a path such as `db.url`. List items and repeated blocks need more than
//! their parent's path. One that has a naming setting is known by it: the item `{name: api, port: 80}` of `routes`
//! gives `routes[api].port`. The others get numbers, as in `routes[0].port`.
//!
//! Such a number is the item's identity. It starts as its position, but `siblings` can assign the identity that the
//! same item has in another version of the file, so that its place stays equal when it moves.

use std::collections::BTreeMap;

use super::place::{PathId, Place};
use super::syntax::{Label, Node, ROOT};

/// The members that can name a list item, best first.
const ITEM_NAMES: [&str; 7] = ["name", "id", "key", "job_name", "alert", "host", "path"];

/// The blocks that one of their settings names.
const BLOCK_NAMES: [(&str, &str); 4] = [
    ("server", "server_name"),
    ("property", "name"),
    ("dependency", "artifactId"),
    ("plugin", "artifactId"),
];

/// The names of items and blocks, by node.
pub(super) type Names<'t> = BTreeMap<usize, &'t str>;

/// The items or blocks that have the same path, so that they need numbers.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Group {
    path: PathId,
    is_of_items: bool,
}

/// An item or block in its group.
#[derive(Clone, Copy)]
pub(super) struct Sibling {
    pub(super) node: usize,
    pub(super) identity: usize,
    pub(super) is_unnamed_item: bool,
}

pub(super) type Groups = BTreeMap<Group, Vec<Sibling>>;

/// Where a node stands.
#[derive(Default)]
pub(super) struct Location {
    pub(super) place: Place,
    /// True for an item without a name, and for one of several blocks with the same heading.
    pub(super) is_numbered: bool,
    /// True within a block that only its position tells from its siblings.
    pub(super) is_positional: bool,
    /// The outermost item or block around it that no name identifies, even if it is the only one.
    pub(super) unnamed_block: Option<Place>,
}

/// Returns the location of each node. `recognise` gets each item or block with its group, and can give it another
/// identity than its position.
pub(super) fn locate(
    nodes: &[Node],
    names: &Names<'_>,
    mut recognise: impl FnMut(usize, Group) -> Option<usize>,
) -> (Vec<Location>, Groups) {
    let (mut locations, mut groups) = (vec![Location::default()], Groups::new());
    for (index, node) in nodes.iter().enumerate().skip(1) {
        let parent = &locations[node.parent].place;
        let mut place = match &node.label {
            Label::Member(name) => parent.child(".", name),
            Label::Directive(heading) if node.has_children => parent.block(heading),
            Label::Directive(name) => parent.child(" > ", name),
            Label::Item | Label::Document => parent.clone(),
        };

        let is_item = matches!(node.label, Label::Item);
        let is_unnamed_item = is_item && node.has_children && !names.contains_key(&index);
        if node.has_children && !matches!(node.label, Label::Member(_)) {
            if let Some(name) = names.get(&index) {
                place = place.instance(name);
            }
            let group = Group {
                path: place.id(),
                is_of_items: is_item,
            };

            let earlier = groups.entry(group).or_default();
            let identity = recognise(index, group).unwrap_or(earlier.len());
            let number = (identity > 0 || is_unnamed_item).then_some(identity);
            if number.is_some() || !earlier.is_empty() {
                place = place.numbered(earlier.len(), number);
            }
            earlier.push(Sibling {
                node: index,
                identity,
                is_unnamed_item,
            });
        }

        locations.push(Location {
            place,
            is_numbered: is_unnamed_item,
            ..Location::default()
        });
    }

    // Only their positions tell apart the siblings that share a path.
    for sibling in groups.values().filter(|siblings| siblings.len() > 1).flatten() {
        locations[sibling.node].is_positional = true;
        locations[sibling.node].is_numbered = true;
    }

    // What no name identifies affects everything inside it, so each node takes that over from its parent.
    for (index, node) in nodes.iter().enumerate() {
        locations[index].is_positional |= locations[node.parent].is_positional;
        let is_unnamed = locations[index].is_positional || (needs_name(node) && !names.contains_key(&index));
        let own = is_unnamed.then_some(&locations[index].place);
        let outermost = locations[node.parent].unnamed_block.as_ref().or(own).cloned();
        locations[index].unnamed_block = outermost;
    }

    (locations, groups)
}

/// Returns whether `node` is an item or block whose heading does not say which one it is.
fn needs_name(node: &Node) -> bool {
    match &node.label {
        Label::Item => node.has_children,
        Label::Directive(heading) => node.has_children && BLOCK_NAMES.iter().any(|it| it.0 == heading),
        Label::Member(_) | Label::Document => false,
    }
}

/// Finds the items, blocks and documents that one of their settings names.
///
/// The owner of a setting is the node that it can name. Of several such settings, the one with the lowest rank wins. A
/// Spring document is named by its `on-profile`.
pub(super) fn find_names(nodes: &[Node]) -> Names<'_> {
    let (mut names, mut document) = (BTreeMap::<usize, (usize, &str)>::new(), ROOT);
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
    names.into_iter().map(|(node, (_, name))| (node, name)).collect()
}
