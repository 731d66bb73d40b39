//! Resolves the conflicts of a three-way merge in which the two sides changed only neighbouring lines. Lines are
//! located by position, because another environment can have the same line in another section.

use diffy::{DiffOptions, Line, Patch};

/// Replaces the base's lines from `start` up to `end`.
#[derive(Default, PartialEq, Eq, PartialOrd, Ord)]
struct Replacement<'t> {
    start: usize,
    end: usize,
    lines: Vec<&'t str>,
}

impl Replacement<'_> {
    fn keeps_length(&self) -> bool {
        self.end - self.start == self.lines.len()
    }

    /// If both add or remove lines at one place, it is not clear what belongs where.
    fn conflicts_with(&self, next: &Self) -> bool {
        next.start < self.end || (next.start == self.end && !self.keeps_length() && !next.keeps_length())
    }
}

/// Returns `base` with every change of both sides, or `None` if two of them overlap.
pub(super) fn merge(base: &str, ours: &str, theirs: &str) -> Option<String> {
    // With this much context, a single hunk has every line.
    let mut options = DiffOptions::new();
    options.set_context_len(base.len());
    let [ours, theirs] = [ours, theirs].map(|edited| options.create_patch(base, edited));
    let mut lines: Vec<&str> = base.split_inclusive('\n').collect();
    let mut all = replacements(&ours);
    all.extend(replacements(&theirs));
    all.sort();
    all.dedup();
    if all
        .iter()
        .zip(all.iter().skip(1))
        .any(|(first, next)| first.conflicts_with(next))
    {
        return None;
    }
    for replacement in all.into_iter().rev() {
        lines.splice(replacement.start..replacement.end, replacement.lines);
    }
    let are_separate = lines.iter().rev().skip(1).all(|line| line.ends_with('\n'));
    are_separate.then(|| lines.concat())
}

/// Lists the changes in `patch`, line by line where their number stays the same.
fn replacements<'t>(patch: &'t Patch<'_, str>) -> Vec<Replacement<'t>> {
    let mut blocks = Vec::new();
    let mut open = Replacement::default();
    for hunk in patch.hunks() {
        for line in hunk.lines() {
            match *line {
                Line::Delete(_) => open.end += 1,
                Line::Insert(text) => open.lines.push(text),
                Line::Context(_) => {
                    let start = open.end + 1;
                    blocks.push(open);
                    open = Replacement {
                        start,
                        end: start,
                        lines: Vec::new(),
                    };
                }
            }
        }
    }
    blocks.push(open);
    let mut found = Vec::new();
    for block in blocks {
        if block.keeps_length() {
            for (start, line) in (block.start..block.end).zip(block.lines) {
                found.push(Replacement {
                    start,
                    end: start + 1,
                    lines: vec![line],
                });
            }
        } else {
            found.push(block);
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::merge;

    #[test]
    fn neighbours_merge_and_overlaps_conflict() {
        for (ours, theirs, expected) in [
            ("a\nB\n", "A\nb\n", Some("A\nB\n")),
            ("a\nB\n", "A\nB\n", Some("A\nB\n")),
            ("a\nnew\nb\n", "A\nb\n", Some("A\nnew\nb\n")),
            ("a\n", "A\nb\n", Some("A\n")),
            ("x\nB\n", "A\nb\n", None),
            ("a\nx\nb\n", "a\ny\nb\n", None),
            ("a\nb\nc\n", "a\n", None),
            ("a\nb\nc\n", "a\nb", None),
        ] {
            assert_eq!(
                merge("a\nb\n", ours, theirs).as_deref(),
                expected,
                "{ours:?} {theirs:?}"
            );
        }
    }
}
