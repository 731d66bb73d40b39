//! Checks a merge of lines by place: every setting must have the values that the two sides gave it.
//!
//! A three-way merge of text (`node/formats/src/merge`) can be clean line by line and still be wrong, such as when an
//! added line lands below another heading. The four versions are the base, our side, their side and the merged text.
//! The methods that compare them are called on the merged text, and take the other three as `sides`.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use super::fate::tally;
use super::naming::{Names, find_names, locate};
use super::place::{PathId, Place};
use super::rules::Rules;
use super::syntax::{Label, Node, Tree};

const MAX_NAME_BYTES: usize = 200;

/// The values of one file by their paths. Positions in lists are left out, so no item has to be recognised.
pub struct Settings {
    by_path: BTreeMap<PathId, Setting>,
    by_line: BTreeMap<usize, LineRole>,
}

#[derive(Default)]
struct Setting {
    place: Place,
    is_block: bool,
    /// True if other items of a list can have the same path.
    is_in_list: bool,
    /// Each with its first line.
    values: Vec<(String, usize)>,
}

#[derive(Default)]
struct LineRole {
    /// The path of the first name on the line, or else of its list.
    path: Option<PathId>,
    has_name: bool,
    opens_block: bool,
    opens_item: bool,
}

/// Tells a line from the other lines of its file, and is the same for each value of one setting.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LineKey {
    pub text: String,
    /// False for a comment, a blank line and a closing bracket.
    pub has_place: bool,
    pub opens_block: bool,
    /// True if it opens a block that can be repeated, so that the next lines can have the keys of another block's.
    pub opens_item: bool,
}

/// What the base, our side, their side and the merged text have at one path.
struct Versions<'s>([Option<&'s Setting>; 4]);

impl Settings {
    /// The extension of `file_name` decides the format, or else the text does.
    pub fn of(file_name: &str, text: &str) -> Self {
        let tree = Tree::of(file_name, text, Rules::Current);
        let (locations, _) = locate(&tree.nodes, &name_all_items(&tree.nodes), |_, _| None);
        let (mut by_path, mut by_line) = (BTreeMap::<_, Setting>::new(), BTreeMap::<_, LineRole>::new());
        for (node, location) in tree.nodes.into_iter().zip(locations) {
            let (path, line) = (location.place.unnumbered_id(), node.lines[0]);
            let setting = by_path.entry(path).or_default();
            setting.is_block |= node.has_children;
            setting.is_in_list |= location.is_positional;
            setting.place = location.place;
            if matches!(node.label, Label::Document) && node.value.is_empty() {
                continue;
            }
            let role = by_line.entry(line).or_default();
            role.opens_block |= node.has_children;
            role.opens_item |= node.has_children && !matches!(node.label, Label::Member(_));
            if !role.has_name {
                (role.path, role.has_name) = (Some(path), !matches!(node.label, Label::Item));
            }
            if !node.has_children || !node.value.is_empty() {
                setting.values.push((node.value, line));
            }
        }
        Self { by_path, by_line }
    }

    /// Describes line `number`, which counts from 1 and reads `line`.
    pub fn key_of_line(&self, number: usize, line: &str) -> LineKey {
        let role = self.by_line.get(&number);
        let path = role.and_then(|role| role.path);
        let is_repeated = path.is_none_or(|path| self.by_path[&path].values.len() > 1);
        let is_named = role.is_some_and(|role| role.has_name) && !is_repeated;
        LineKey {
            text: format!("{path:?}{}", if is_named { "" } else { line.trim() }),
            has_place: path.is_some(),
            opens_block: role.is_some_and(|role| role.opens_block),
            opens_item: role.is_some_and(|role| role.opens_item),
        }
    }

    /// Finds a setting that has other values here than in our side, with all or some of their edits. The `sides` are the
    /// base, ours and theirs.
    pub fn find_misplaced<'s>(&'s self, sides: [&'s Self; 3]) -> Option<&'s Place> {
        let mut misplaced = self.versions(sides).filter(|versions| !versions.is_ours_or_merged());
        misplaced.next()?.place()
    }

    /// Lists the settings of our side whose value is still here, although their side has changed or removed it. Each
    /// comes with its line in our side.
    pub fn find_unmerged<'s>(&'s self, sides: [&'s Self; 3]) -> Vec<(&'s Place, usize)> {
        let mut unmerged = Vec::new();
        for versions in self.versions(sides) {
            let Some(ours) = versions.0[1] else { continue };
            let (counts, is_contested) = (versions.count_values(), versions.is_contested());
            for (value, line) in &ours.values {
                // Only a value that our side has once is reported. Of equal values, nothing tells which should have
                // gone.
                if let Some(&[base, 1, theirs, merged]) = counts.get(value.as_str())
                    && (is_contested || merged > *merged_count([base, 1, theirs]).end())
                {
                    unmerged.push((&ours.place, *line));
                }
            }
        }
        unmerged
    }

    /// Returns whether every value of their side's edits is here.
    pub fn has_their_values(&self, sides: [&Self; 3]) -> bool {
        let mut counts = self
            .versions(sides)
            .flat_map(|versions| versions.count_values().into_values());
        counts.all(|[base, ours, theirs, merged]| merged >= *merged_count([base, ours, theirs]).start())
    }

    fn versions<'s>(&'s self, [base, ours, theirs]: [&'s Self; 3]) -> impl Iterator<Item = Versions<'s>> {
        let all = [base, ours, theirs, self];
        let paths: BTreeSet<_> = all.iter().flat_map(|side| side.by_path.keys()).collect();
        paths
            .into_iter()
            .map(move |path| Versions(all.map(|side| side.by_path.get(path))))
    }
}

impl<'s> Versions<'s> {
    fn place(&self) -> Option<&'s Place> {
        self.0.into_iter().flatten().next().map(|setting| &setting.place)
    }

    /// An empty block has no value.
    fn values(&self) -> [Vec<&'s str>; 4] {
        let is_block = self.0.iter().flatten().any(|setting| setting.is_block);
        self.0.map(|setting| {
            let values = setting
                .into_iter()
                .flat_map(|it| &it.values)
                .map(|(value, _)| value.as_str());
            values.filter(|value| !(is_block && value.is_empty())).collect()
        })
    }

    fn count_values(&self) -> BTreeMap<&'s str, [usize; 4]> {
        tally(self.values())
    }

    /// Returns whether this is a plain setting with at most one value in the base and in both sides.
    fn is_single(&self) -> bool {
        let mut sides = self.0[..3].iter().flatten();
        sides.all(|setting| !setting.is_block && !setting.is_in_list && setting.values.len() <= 1)
    }

    /// Returns whether the two sides want different values for a setting that can have only one.
    fn is_contested(&self) -> bool {
        let [base, ours, theirs, _] = self.values();
        self.is_single() && ours != base && theirs != base && ours != theirs
    }

    /// Returns whether the merged text has our values, those of a complete merge, or anything in between. An edit of
    /// theirs may be left out, but nothing else may change.
    fn is_ours_or_merged(&self) -> bool {
        if self.is_single() {
            let [base, ours, theirs, merged] = self.values();
            return merged == ours || (ours == base && merged == theirs);
        }
        self.count_values().into_values().all(|[base, ours, theirs, merged]| {
            let complete = merged_count([base, ours, theirs]);
            (ours.min(*complete.start())..=ours.max(*complete.end())).contains(&merged)
        })
    }
}

/// How often a list has a value after a merge. If both sides added it, or both removed it, they may mean the same entry.
fn merged_count([base, ours, theirs]: [usize; 3]) -> RangeInclusive<usize> {
    let sum = (ours + theirs).saturating_sub(base);
    if ours > base && theirs > base {
        ours.max(theirs)..=sum
    } else if ours < base && theirs < base {
        sum..=ours.min(theirs)
    } else {
        sum..=sum
    }
}

/// An item without a name is known by its first value. If one side replaces that, the item is another one.
fn name_all_items(nodes: &[Node]) -> Names<'_> {
    let mut names = find_names(nodes);
    let mut first_value = "";
    for (index, node) in nodes.iter().enumerate().rev() {
        if !node.has_children {
            first_value = &node.value;
        } else if matches!(node.label, Label::Item) {
            names.entry(index).or_insert(truncated(first_value));
        }
    }
    names
}

/// Nested items share their first value, which must not be copied whole for each.
fn truncated(name: &str) -> &str {
    &name[..name.floor_char_boundary(MAX_NAME_BYTES)]
}
