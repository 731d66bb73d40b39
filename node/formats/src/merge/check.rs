//! Leaves out the replacements that would break a file, or give a setting a value that neither side gave it.
//!
//! A replacement is one edit of their side, expressed as new text for some of our lines (see `replacements`). The check
//! applies all of them, and reads the result. If that has a fault, it bisects them until it has found the ones to
//! blame, and marks those as conflicts. It applies only the syntax tests that both sides pass.

use confman_core::places::Settings;
use serde::de::IgnoredAny;

use super::conflict::Conflict;
use super::replacements::Replacement;
use super::side::Side;
use crate::syntax::check_file;

/// Each attempt reads the whole result, so a long file gets fewer. That keeps the time linear.
const MAX_CHECKED_BYTES: usize = 2 << 20;
const MIN_ATTEMPTS: usize = 16;
const MAX_ATTEMPTS: usize = 256;

/// Takes the name of a file and its text.
type SyntaxTest = fn(&str, &str) -> bool;

/// Few formats have a parser here. Most of the others balance their braces.
const SYNTAX_TESTS: [SyntaxTest; 3] = [
    |file_name, text| check_file(file_name, text).is_ok(),
    |_, text| serde_json::from_str::<IgnoredAny>(text).is_ok(),
    |_, text| text.matches('{').count() == text.matches('}').count(),
];

/// Returns our `lines` with the replacements that do not conflict.
pub(super) fn apply(lines: &[&str], replacements: &[Replacement]) -> String {
    let (mut text, mut next) = (String::new(), 0);
    for replacement in replacements.iter().filter(|it| it.conflict.is_none()) {
        text += &lines[next..replacement.lines.start].concat();
        text += &replacement.text;
        next = replacement.lines.end;
    }
    text + &lines[next..].concat()
}

/// Sets the conflicts of `replacements`. The `sides` are the base, ours and theirs.
///
/// `is_stable` is a further test of the merged text. `merge_for_winner` uses it to require that merging again changes
/// nothing.
pub(super) fn find_conflicts(
    file_name: &str,
    sides: &[Side<'_>; 3],
    replacements: &mut Vec<Replacement>,
    is_stable: &dyn Fn(&str) -> bool,
) {
    let texts = [&sides[1], &sides[2]].map(|side| side.lines.concat());
    let passes_on_both_sides = |test: &SyntaxTest| texts.iter().all(|text| test(file_name, text));
    let mut check = Check {
        file_name,
        ours: &sides[1].lines,
        settings: sides.each_ref().map(|side| &side.settings),
        tests: SYNTAX_TESTS.into_iter().filter(passes_on_both_sides).collect(),
        is_stable,
        attempts: (MAX_CHECKED_BYTES / (texts[0].len() + texts[1].len() + 1)).clamp(MIN_ATTEMPTS, MAX_ATTEMPTS),
    };
    let indexes = 0..replacements.len();
    let mut candidates: Vec<_> = indexes
        .filter(|index| replacements[*index].conflict.is_none())
        .collect();
    // A suspect is an edit whose surroundings our side has changed, so it is the most likely to be misplaced.
    candidates.sort_by_key(|index| replacements[*index].is_suspect);
    check.accept(&candidates, replacements);
    check.add_unmerged(replacements);
}

struct Check<'a> {
    file_name: &'a str,
    ours: &'a [&'a str],
    settings: [&'a Settings; 3],
    tests: Vec<SyntaxTest>,
    is_stable: &'a dyn Fn(&str) -> bool,
    /// How many more merged texts may be built and tested.
    attempts: usize,
}

impl Check<'_> {
    /// Accepts the `candidates` together, or else in two parts. The suspects among them come last.
    ///
    /// A candidate keeps the conflict of the last failed attempt until one with it succeeds. So when the attempts run
    /// out, the unchecked candidates stay conflicts.
    fn accept(&mut self, candidates: &[usize], replacements: &mut [Replacement]) {
        if candidates.is_empty() || self.attempts == 0 {
            return;
        }
        self.attempts -= 1;
        set_conflicts(candidates, replacements, None);
        let Some(conflict) = self.find_fault(&apply(self.ours, replacements)) else {
            return;
        };
        set_conflicts(candidates, replacements, Some(&conflict));
        // One replacement is to blame. If both sides added lines there, try them once in the other order.
        if let [only] = candidates {
            if let Some(alternative) = replacements[*only].alternative.take() {
                replacements[*only].text = alternative;
                self.accept(candidates, replacements);
            }
        } else {
            let unsuspected = candidates.partition_point(|index| !replacements[*index].is_suspect);
            let is_mixed = (1..candidates.len()).contains(&unsuspected);
            let (first, second) = candidates.split_at(if is_mixed { unsuspected } else { candidates.len() / 2 });
            self.accept(first, replacements);
            self.accept(second, replacements);
        }
    }

    /// Returns why the merged `text` is unacceptable: a setting has a value that neither side gave it, a syntax test
    /// fails, or `is_stable` does.
    fn find_fault(&self, text: &str) -> Option<Conflict> {
        let merged = Settings::of(self.file_name, text);
        if let Some(place) = merged.find_misplaced(self.settings) {
            return Some(Conflict::Misplaced(place.clone()));
        }
        if !self.tests.iter().all(|test| test(self.file_name, text)) {
            return Some(Conflict::Invalid);
        }
        (!(self.is_stable)(text)).then_some(Conflict::Overlap)
    }

    /// Adds a conflict for each of our lines that their side has changed at another position.
    fn add_unmerged(&self, replacements: &mut Vec<Replacement>) {
        let merged = Settings::of(self.file_name, &apply(self.ours, replacements));
        let mut unmerged = merged.find_unmerged(self.settings);
        // The result has all their values even without the rejected additions, so those only repeat our settings.
        if unmerged.is_empty() && merged.has_their_values(self.settings) {
            for addition in replacements.iter_mut().filter(|it| it.original.is_empty()) {
                if matches!(addition.conflict, Some(Conflict::Misplaced(_))) {
                    addition.conflict = Some(Conflict::Duplicate);
                }
            }
        }
        unmerged.sort_by_key(|(_, line)| *line);
        unmerged.dedup_by_key(|(_, line)| *line);
        let mut added = Vec::new();
        for (place, line) in unmerged {
            // `line` counts from 1 and the ranges from 0, so this finds the replacement that includes the line, if any.
            // One that is a conflict already needs no second mark.
            let next = replacements.get(replacements.partition_point(|it| it.lines.end < line));
            let lines = match next.filter(|it| it.lines.start < line) {
                Some(around) if around.conflict.is_some() => continue,
                // Their line was dropped from an addition of both sides, so no line is left to mark.
                Some(around) => around.lines.end..around.lines.end,
                None => line - 1..line,
            };
            added.push(Replacement {
                lines,
                conflict: Some(Conflict::Elsewhere(place.clone())),
                ..Replacement::default()
            });
        }
        replacements.append(&mut added);
        replacements.sort_by_key(|it| (it.lines.start, it.lines.end));
    }
}

fn set_conflicts(indexes: &[usize], replacements: &mut [Replacement], conflict: Option<&Conflict>) {
    for index in indexes {
        replacements[*index].conflict = conflict.cloned();
    }
}
