//! Structural diffs between two values.
//!
//! The entries, in order, form a JSON Patch (RFC 6902) from the first value to the second, and each also carries the
//! old content. Pointers follow RFC 6901. Array indexes refer to the array at that point of the patch, so an insertion
//! at the front is one entry rather than one for each later item.

use std::borrow::Cow;
use std::collections::BTreeMap;

use crate::digest::Digest;
use crate::json::{Json, JsonNode, pointer_token};
use crate::value::{ConfigValue, ValueType};

/// Maximum entries in a diff. A longer diff is truncated.
pub const MAX_ENTRIES: usize = 1_000;
/// Maximum total size of a diff's pointers. A long member name is repeated in the pointer of everything nested in it.
pub const MAX_POINTER_BYTES: usize = 256 * 1024;
/// Maximum array item comparisons per diff. Beyond it, arrays are compared index by index, which is correct but more
/// verbose.
const MAX_COMPARISONS: usize = 250_000;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Diff {
    /// In patch order; empty if the values are equal.
    pub entries: Vec<DiffEntry>,
    /// True if entries were left out because of a limit.
    pub truncated: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DiffEntry {
    /// JSON pointer (RFC 6901) to the changed part; empty for the whole value.
    pub pointer: String,
    pub op: DiffOp,
    /// The old content; `None` for an addition or a masked value.
    pub before: Option<DiffContent>,
    /// The new content; `None` for a removal or a masked value.
    pub after: Option<DiffContent>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DiffOp {
    Add,
    Remove,
    /// The new content may have another type than the old.
    Replace,
}

impl DiffOp {
    /// The operation's name in RFC 6902.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Add => "add",
            Self::Remove => "remove",
            Self::Replace => "replace",
        }
    }
}

/// The old or new content of a [`DiffEntry`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DiffContent {
    Json(String),
    /// A secret reference, as a JSON string.
    SecretRef(String),
    /// A binary value, shown only by its size and digest.
    Binary {
        size: usize,
        /// [`ConfigValue::digest`].
        digest: Digest,
    },
}

impl DiffContent {
    fn from_value(value: &ConfigValue) -> Self {
        if value.value_type() == ValueType::Binary {
            Self::Binary {
                size: value.canonical_bytes().len(),
                digest: value.digest(),
            }
        } else if value.value_type() == ValueType::SecretRef {
            Self::SecretRef(value.to_json_text())
        } else {
            Self::Json(value.to_json_text())
        }
    }
}

/// Diffs `before` against `after`. If `masked`, the diff shows only that the value changed, not how.
pub fn diff(before: Option<&ConfigValue>, after: Option<&ConfigValue>, masked: bool) -> Diff {
    let op = match (before, after) {
        (None, None) => return Diff::default(),
        (None, Some(_)) => DiffOp::Add,
        (Some(_), None) => DiffOp::Remove,
        // Compare digests, because encrypting the same value twice gives different bytes.
        (Some(before), Some(after)) if before.digest() == after.digest() => return Diff::default(),
        (Some(_), Some(_)) => DiffOp::Replace,
    };
    if let (Some(before), Some(after), false) = (before, after, masked)
        && let Some(diff) = structural_diff(before, after)
    {
        return diff;
    }
    let visible_content = |value: Option<&ConfigValue>| value.filter(|_| !masked).map(DiffContent::from_value);
    Diff {
        entries: vec![DiffEntry {
            pointer: String::new(),
            op,
            before: visible_content(before),
            after: visible_content(after),
        }],
        truncated: false,
    }
}

/// Returns `None` unless both values are JSON objects or arrays.
fn structural_diff(before: &ConfigValue, after: &ConfigValue) -> Option<Diff> {
    if (before.value_type(), after.value_type()) != (ValueType::Json, ValueType::Json) {
        return None;
    }
    let (before, after) = (before.to_json_text(), after.to_json_text());
    let mut differ = Differ::new();
    // Both texts are canonical, so they are equal exactly if the values are.
    differ.diff_node("", &Json::parse(&before)?, &Json::parse(&after)?);
    Some(differ.diff)
}

struct Differ {
    diff: Diff,
    pointer_bytes: usize,
    comparisons: usize,
}

/// One step of the edit script between two arrays.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ArrayEdit {
    Keep,
    Remove,
    Insert,
}

impl Differ {
    fn new() -> Self {
        Self {
            diff: Diff::default(),
            pointer_bytes: 0,
            comparisons: 0,
        }
    }

    fn push(&mut self, pointer: String, before: Option<&Json<'_>>, after: Option<&Json<'_>>) {
        let op = match (before, after) {
            (None, _) => DiffOp::Add,
            (Some(_), None) => DiffOp::Remove,
            (Some(_), Some(_)) => DiffOp::Replace,
        };
        let pointer_bytes = self.pointer_bytes.saturating_add(pointer.len());
        if self.diff.truncated || self.diff.entries.len() == MAX_ENTRIES || pointer_bytes > MAX_POINTER_BYTES {
            self.diff.truncated = true;
            return;
        }
        self.pointer_bytes = pointer_bytes;
        let content = |json: &Json<'_>| DiffContent::Json(json.text.to_owned());
        self.diff.entries.push(DiffEntry {
            pointer,
            op,
            before: before.map(content),
            after: after.map(content),
        });
    }

    fn diff_node(&mut self, pointer: &str, before: &Json<'_>, after: &Json<'_>) {
        if before.text == after.text || self.diff.truncated {
            return;
        }
        match (&before.node, &after.node) {
            (JsonNode::Object(before), JsonNode::Object(after)) => self.diff_objects(pointer, before, after),
            (JsonNode::Array(before), JsonNode::Array(after)) => self.diff_arrays(pointer, before, after),
            (JsonNode::Plain | JsonNode::Text(_) | JsonNode::Array(_) | JsonNode::Object(_), _) => {
                self.push(pointer.to_owned(), Some(before), Some(after));
            }
        }
    }

    fn diff_objects(&mut self, pointer: &str, before: &[(Cow<'_, str>, Json<'_>)], after: &[(Cow<'_, str>, Json<'_>)]) {
        let mut names: BTreeMap<&str, (Option<&Json<'_>>, Option<&Json<'_>>)> = BTreeMap::new();
        for (name, json) in before {
            names.entry(name).or_default().0 = Some(json);
        }
        for (name, json) in after {
            names.entry(name).or_default().1 = Some(json);
        }
        for (name, (before, after)) in names {
            if before.map(|json| json.text) == after.map(|json| json.text) {
                continue;
            }
            if self.diff.truncated {
                return;
            }
            let pointer = format!("{pointer}{}", pointer_token(name));
            match (before, after) {
                (Some(before), Some(after)) => self.diff_node(&pointer, before, after),
                (before, after) => self.push(pointer, before, after),
            }
        }
    }

    fn diff_arrays(&mut self, pointer: &str, before: &[Json<'_>], after: &[Json<'_>]) {
        let steps = self.align(before, after);
        let (mut index, mut old, mut new) = (0, before.iter(), after.iter());
        for run in steps.chunk_by(|first, second| (*first == ArrayEdit::Keep) == (*second == ArrayEdit::Keep)) {
            let count = |kind: ArrayEdit| run.iter().filter(|step| **step == kind).count();
            index += count(ArrayEdit::Keep);
            old.by_ref().take(count(ArrayEdit::Keep)).for_each(drop);
            new.by_ref().take(count(ArrayEdit::Keep)).for_each(drop);
            let (removed, inserted) = (count(ArrayEdit::Remove), count(ArrayEdit::Insert));
            // Report a removal and an insertion at the same position as one change.
            for offset in 0..removed.max(inserted) {
                if self.diff.truncated {
                    return;
                }
                let here = format!("{pointer}/{index}");
                let before = (offset < removed).then(|| old.next()).flatten();
                let after = (offset < inserted).then(|| new.next()).flatten();
                match (before, after) {
                    (Some(before), Some(after)) => self.diff_node(&here, before, after),
                    (before, after) => self.push(here, before, after),
                }
                index += usize::from(after.is_some());
            }
        }
    }

    /// Computes an edit script from `before` to `after` that keeps as many items as possible.
    fn align(&mut self, before: &[Json<'_>], after: &[Json<'_>]) -> Vec<ArrayEdit> {
        let same = |(first, second): &(&Json<'_>, &Json<'_>)| first.text == second.text;
        let front = before.iter().zip(after).take_while(same).count();
        let (before, after) = (&before[front..], &after[front..]);
        let back = before.iter().rev().zip(after.iter().rev()).take_while(same).count();
        let (before, after) = (&before[..before.len() - back], &after[..after.len() - back]);
        let mut steps = vec![ArrayEdit::Keep; front];
        let comparisons = before.len().saturating_mul(after.len());
        if comparisons <= MAX_COMPARISONS - self.comparisons {
            self.comparisons += comparisons;
            steps.extend(lcs_edit_script(before, after));
        } else {
            steps.extend(vec![ArrayEdit::Remove; before.len()]);
            steps.extend(vec![ArrayEdit::Insert; after.len()]);
        }
        steps.extend(vec![ArrayEdit::Keep; back]);
        steps
    }
}

/// Computes the edit script along a longest common subsequence.
fn lcs_edit_script(before: &[Json<'_>], after: &[Json<'_>]) -> Vec<ArrayEdit> {
    let mut ids = BTreeMap::new();
    let mut ids_of = |items: &[Json<'_>]| -> Vec<usize> {
        let intern = |json: &Json<'_>| {
            let next = ids.len();
            *ids.entry(json.text.to_owned()).or_insert(next)
        };
        items.iter().map(intern).collect()
    };
    let (before, after) = (ids_of(before), ids_of(after));
    // lengths[row][column]: longest common subsequence of before[row..] and after[column..].
    let mut lengths = vec![vec![0_u32; after.len() + 1]; before.len() + 1];
    for row in (0..before.len()).rev() {
        for column in (0..after.len()).rev() {
            lengths[row][column] = if before[row] == after[column] {
                lengths[row + 1][column + 1] + 1
            } else {
                lengths[row + 1][column].max(lengths[row][column + 1])
            };
        }
    }
    let (mut row, mut column, mut steps) = (0, 0, Vec::new());
    while row < before.len() && column < after.len() {
        if before[row] == after[column] {
            steps.push(ArrayEdit::Keep);
            (row, column) = (row + 1, column + 1);
        } else if lengths[row + 1][column] >= lengths[row][column + 1] {
            steps.push(ArrayEdit::Remove);
            row += 1;
        } else {
            steps.push(ArrayEdit::Insert);
            column += 1;
        }
    }
    steps.extend(vec![ArrayEdit::Remove; before.len() - row]);
    steps.extend(vec![ArrayEdit::Insert; after.len() - column]);
    steps
}
