//! Reads one side of a merge without knowing its format: which setting each line is, in which section, and which lines
//! of the base it replaces. Sections are told by indentation and by `[headers]`.

use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::ops::Range;

use super::diff::{Block, compare};

#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Origin {
    #[default]
    Kept,
    /// The same setting, with another value.
    NewValue,
    /// One of as many lines as the base had there.
    Rewritten,
    /// One of more or fewer lines than the base had there.
    Added,
}

#[derive(Default)]
pub(super) struct Line<'t> {
    pub(super) text: &'t str,
    pub(super) name: Option<&'t str>,
    /// The index of the line that opens its section.
    pub(super) parent: Option<usize>,
    pub(super) depth: usize,
    /// Identifies the section across the sides.
    pub(super) section: u64,
    pub(super) origin: Origin,
    /// The lines of the base in whose place it is.
    pub(super) span: Range<usize>,
}

impl Line<'_> {
    /// Returns its index in the base, if it is unchanged.
    pub(super) fn kept(&self) -> Option<usize> {
        (self.origin == Origin::Kept).then_some(self.span.start)
    }
}

pub(super) fn read<'t>(texts: &[&'t str]) -> Vec<Line<'t>> {
    let mut lines: Vec<Line<'t>> = Vec::with_capacity(texts.len());
    // The level and index of each line that the next one can be nested in.
    let mut open: Vec<(usize, usize)> = Vec::new();
    for (index, text) in texts.iter().copied().enumerate() {
        if is_remark(text) {
            lines.push(Line {
                text,
                ..Line::default()
            });
            continue;
        }
        let level = nesting_level(text);
        let previous = open.last().map(|(_, previous)| *previous);
        open.truncate(open.partition_point(|(outer, _)| *outer < level));
        let parent = open.last().map(|(_, parent)| *parent);
        if let Some(parent) = parent.filter(|_| parent == previous) {
            // All words name a section: `backend a` is not another value of `backend b`.
            lines[parent].name = as_name(texts[parent].trim().trim_end_matches([':', '=', '{', '[', '|', ' ']));
        }
        lines.push(Line {
            text,
            name: setting_name(text.trim()),
            parent,
            depth: open.len(),
            ..Line::default()
        });
        open.push((level, index));
    }
    // Comments and blank lines go with what follows them.
    let mut following = (None, 0);
    for line in lines.iter_mut().rev() {
        if is_remark(line.text) {
            (line.parent, line.depth) = following;
        }
        following = (line.parent, line.depth);
    }
    lines
}

/// Reads a side, given the `blocks` in which it differs from `base`.
pub(super) fn read_edited<'t>(base: &[Line<'t>], texts: &[&'t str], blocks: &[Block]) -> Option<Vec<Line<'t>>> {
    let mut lines = read(texts);
    // Unchanged lines stay paired, and the settings between them are paired by name.
    let (mut old, mut new) = (Vec::new(), Vec::new());
    for (number, block) in blocks.iter().enumerate() {
        let key = |line: &Line<'t>| {
            let name = line.name.filter(|_| !block.is_equal);
            (number, indentation(line.text), name.unwrap_or(line.text))
        };
        old.extend(base[block.old.clone()].iter().map(key));
        new.extend(lines[block.new.clone()].iter().map(key));
    }
    for block in compare(&old, &new)? {
        for (start, line) in (block.old.start..).zip(&mut lines[block.new.clone()]) {
            let end = start + 1;
            (line.origin, line.span) = if block.old.len() != block.new.len() {
                (Origin::Added, block.old.clone())
            } else if !block.is_equal {
                (Origin::Rewritten, start..end)
            } else if line.text == base[start].text {
                (Origin::Kept, start..end)
            } else {
                (Origin::NewValue, start..end)
            };
        }
    }
    let mut opened: Vec<u64> = Vec::with_capacity(lines.len());
    for line in &mut lines {
        line.section = line.parent.map_or(0, |parent| opened[parent]);
        let mut hasher = DefaultHasher::new();
        match line.origin {
            Origin::Kept | Origin::NewValue => line.span.start.hash(&mut hasher),
            Origin::Rewritten | Origin::Added => (line.section, line.text).hash(&mut hasher),
        }
        opened.push(hasher.finish());
    }
    Some(lines)
}

fn is_remark(text: &str) -> bool {
    let content = text.trim();
    content.is_empty() || content.starts_with(['#', ';']) || content.starts_with("//")
}

fn indentation(text: &str) -> usize {
    text.len() - text.trim_start().len()
}

/// A closing bracket or a list item is inside the line before it that has the same indentation.
fn nesting_level(text: &str) -> usize {
    let content = text.trim();
    if content == "---" || (text.starts_with('[') && content.ends_with(']')) {
        return 0;
    }
    let is_inside = ["}", "]", "</", "- "]
        .into_iter()
        .any(|start| content.starts_with(start));
    1 + 2 * indentation(text) + usize::from(is_inside)
}

/// Returns what precedes the value in `pool: 5`, `pool=5` or `timeout client 5s`.
fn setting_name(content: &str) -> Option<&str> {
    let content = content.split(" #").next()?.trim_end();
    let (name, _) = content
        .split_once([':', '='])
        .or_else(|| content.rsplit_once([' ', '\t']))?;
    as_name(name.trim_end())
}

fn as_name(text: &str) -> Option<&str> {
    text.contains(char::is_alphanumeric).then_some(text)
}

/// Returns the first word of a line such as `pool: 5`, `pool=5` or `pool 5;`.
pub(super) fn first_word(line: &str) -> Option<&str> {
    as_name(line.trim().split_once([':', '=', ' ', '\t'])?.0)
}
