//! Translates the edits of their side into replacements of our lines.
//!
//! Edits that touch each other are found as in Git. They are then split by setting, so that neighbours merge and a
//! conflict is no larger than it must be.
//!
//! The base is the version from which both sides started, and the result starts as our side. If the base has `a: 1` and
//! `b: 1` on adjacent lines, we change `a` and they change `b`, Git reports a conflict. Here their edit becomes a
//! `Replacement` of our line for `b`. `check` then tests the replacements against the whole file.

use std::collections::BTreeSet;
use std::ops::Range;

use super::conflict::Conflict;
use super::hunks::{Hunk, diff_lines};
use super::side::Side;

/// What happens if both sides add lines at one position.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Additions {
    /// A person decides their order.
    Conflict,
    KeepBoth,
}

#[derive(Default)]
pub(super) struct Replacement {
    /// Our lines, counted from 0.
    pub(super) lines: Range<usize>,
    pub(super) text: String,
    /// The same lines in another order, in case `text` puts some into the wrong block.
    pub(super) alternative: Option<String>,
    /// What the base has there.
    pub(super) original: String,
    /// True if our side has changed its surroundings. If a merge fails its check, the others are tried first.
    pub(super) is_suspect: bool,
    /// If set, our lines stay.
    pub(super) conflict: Option<Conflict>,
}

const OURS: usize = 0;
const THEIRS: usize = 1;

/// An edit of one side.
struct Edit {
    side: usize,
    hunk: Hunk,
}

/// Edits that are decided together, with the lines that they span in the base and in both sides.
struct Region {
    edits: Vec<Edit>,
    spans: [Hunk; 2],
}

impl Region {
    fn has(&self, side: usize) -> bool {
        self.edits.iter().any(|edit| edit.side == side)
    }
}

struct Finder<'s, 't> {
    base: &'s Side<'t>,
    sides: [&'s Side<'t>; 2],
    additions: Additions,
}

/// Lists the replacements in the order of our lines.
pub(super) fn find([base, ours, theirs]: &[Side<'_>; 3], additions: Additions) -> Vec<Replacement> {
    let finder = Finder {
        base,
        sides: [ours, theirs],
        additions,
    };
    let hunks = finder.sides.map(|side| diff_lines(&base.lines, &side.lines));
    let regions = group(hunks, [(0, 0); 2], |_, _| true).into_iter();
    let edited_by_them = regions.filter(|region| region.has(THEIRS));
    edited_by_them.flat_map(|region| finder.split(&region)).collect()
}

/// Groups the edits that overlap, or that touch and `are_entangled`. `aligned` has a line of the base and of each side
/// that correspond, and precede the edits.
fn group(
    hunks: [Vec<Hunk>; 2],
    mut aligned: [(usize, usize); 2],
    are_entangled: impl Fn(&Edit, &Edit) -> bool,
) -> Vec<Region> {
    let mut edits = Vec::new();
    for (side, hunks) in hunks.into_iter().enumerate() {
        edits.extend(hunks.into_iter().map(|hunk| Edit { side, hunk }));
    }
    edits.sort_by_key(|edit| (edit.hunk.old.start, edit.hunk.old.end));
    let mut groups: Vec<(Range<usize>, Vec<Edit>)> = Vec::new();
    for edit in edits {
        let old = edit.hunk.old.clone();
        let continues = |earlier: &[Edit]| {
            let upper = earlier.iter().rfind(|other| other.side != edit.side);
            upper.is_some_and(|upper| upper.hunk.old.end == old.start && are_entangled(upper, &edit))
        };
        match groups.last_mut() {
            Some((span, earlier)) if old.start < span.end || continues(earlier) => {
                span.end = span.end.max(old.end);
                earlier.push(edit);
            }
            Some(_) | None => groups.push((old, vec![edit])),
        }
    }
    let mut regions = Vec::new();
    for (old, edits) in groups {
        let starts = aligned.map(|(in_base, in_side)| in_side + old.start - in_base);
        for edit in &edits {
            aligned[edit.side] = (edit.hunk.old.end, edit.hunk.new.end);
        }
        let spans = [OURS, THEIRS].map(|side| Hunk {
            old: old.clone(),
            new: starts[side]..aligned[side].1 + old.end - aligned[side].0,
        });
        regions.push(Region { edits, spans });
    }
    regions
}

impl<'t> Finder<'_, 't> {
    /// Splits a region of touching edits by setting, and decides each part.
    ///
    /// If one side edits a line that may be a heading, and the other side edits below it, that edit may now belong to
    /// another section. All replacements of the region are then conflicts.
    fn split(&self, whole: &Region) -> Vec<Replacement> {
        let edits = [OURS, THEIRS].map(|side| self.sides[side].split_edits(self.base, &whole.spans[side]));
        let aligned = whole.spans.each_ref().map(|span| (span.old.start, span.new.start));
        let (mut replacements, mut has_new_heading) = (Vec::<Replacement>::new(), [false; 2]);
        let mut is_below_new_heading = false;
        for region in group(edits, aligned, |upper, lower| self.are_entangled(upper, lower)) {
            if self.lines(OURS, &region) == self.lines(THEIRS, &region) {
                continue;
            }
            is_below_new_heading |=
                (region.has(OURS) && has_new_heading[THEIRS]) || (region.has(THEIRS) && has_new_heading[OURS]);
            for edit in &region.edits {
                has_new_heading[edit.side] |= edit.hunk.old.clone().any(|line| self.base.may_be_heading(line));
            }
            replacements.extend(self.decide(&region));
        }
        if is_below_new_heading {
            for replacement in &mut replacements {
                replacement.conflict.get_or_insert(Conflict::Heading);
            }
        }
        replacements
    }

    /// If both sides add lines at one position, or write the same line, it is not clear what belongs where.
    fn are_entangled(&self, upper: &Edit, lower: &Edit) -> bool {
        let [first, second] = [upper, lower].map(|edit| &self.sides[edit.side].lines[edit.hunk.new.clone()]);
        let changes_length = |edit: &Edit| !edit.hunk.new.is_empty() && edit.hunk.new.len() != edit.hunk.old.len();
        if changes_length(upper) && changes_length(lower) {
            return true;
        }
        // One of the two has at most one line.
        first.iter().any(|line| second.contains(line))
    }

    fn lines(&self, side: usize, region: &Region) -> &[&'t str] {
        &self.sides[side].lines[region.spans[side].new.clone()]
    }

    /// Returns what their side makes of our lines in `region`, or `None` if ours have all that theirs have changed.
    ///
    /// Their text applies if we left the lines alone. With `KeepBoth`, it also applies if it only extends ours, and
    /// lines that both sides insert at one position are joined. Anything else is a conflict.
    fn decide(&self, region: &Region) -> Option<Replacement> {
        let base = &self.base.lines[region.spans[OURS].old.clone()];
        let [ours, theirs] = [OURS, THEIRS].map(|side| self.lines(side, region));
        let keeps_both = self.additions == Additions::KeepBoth;
        if theirs == base || theirs == ours || (keeps_both && extends(ours, theirs, base)) {
            return None;
        }
        let mut replacement = Replacement {
            lines: region.spans[OURS].new.clone(),
            text: theirs.concat(),
            original: base.concat(),
            is_suspect: self.is_renamed(region),
            ..Replacement::default()
        };
        if ours == base || (keeps_both && extends(theirs, ours, base)) {
            return Some(replacement);
        }
        if keeps_both && base.is_empty() {
            let (ours, theirs) = (ours.concat(), self.their_other_settings(region));
            replacement.alternative = Some(format!("{theirs}{ours}"));
            replacement.text = ours + &theirs;
        } else if self.is_one_setting(region) {
            replacement.conflict = Some(Conflict::SameSetting);
        } else {
            replacement.conflict = Some(Conflict::Overlap);
        }
        Some(replacement)
    }

    /// Returns the lines that their side adds, without the settings and sections that ours adds too. Items stay whole.
    fn their_other_settings(&self, region: &Region) -> String {
        let [ours, theirs] = [OURS, THEIRS].map(|side| {
            let keys = self.sides[side].keys(region.spans[side].new.clone()).into_iter();
            keys.take_while(|key| !key.opens_item).collect::<Vec<_>>()
        });
        let taken: BTreeSet<_> = ours.iter().filter(|key| key.has_place).map(|key| &key.text).collect();
        let mut added = String::new();
        for (index, line) in self.lines(THEIRS, region).iter().enumerate() {
            if theirs.get(index).is_none_or(|key| !taken.contains(&key.text)) {
                added.push_str(line);
            }
        }
        added
    }

    /// Returns whether our side has other places than the base in `region`, or in the line above it.
    fn is_renamed(&self, region: &Region) -> bool {
        let Hunk { old, new } = &region.spans[OURS];
        let with_line_above = |lines: &Range<usize>| lines.start.saturating_sub(1)..lines.end;
        self.base.keys(with_line_above(old)) != self.sides[OURS].keys(with_line_above(new))
    }

    fn is_one_setting(&self, region: &Region) -> bool {
        let base = self.base.keys(region.spans[OURS].old.clone());
        let has_same_keys = |side: usize| self.sides[side].keys(region.spans[side].new.clone()) == base;
        matches!(base.as_slice(), [key] if key.has_place) && has_same_keys(OURS) && has_same_keys(THEIRS)
    }
}

/// Returns whether `longer` replaces `base` as `shorter` does, and only adds lines before or after that.
fn extends(longer: &[&str], shorter: &[&str], base: &[&str]) -> bool {
    let replaced: BTreeSet<_> = base.iter().collect();
    let whole_lines = |lines: &[&str]| format!("\n{}", lines.concat());
    !shorter.is_empty()
        && whole_lines(longer).contains(&whole_lines(shorter))
        && !longer.iter().any(|line| replaced.contains(line))
}
