//! The result of merging two versions of a file.

use confman_api::merge::{CONFLICT_END, CONFLICT_MIDDLE, CONFLICT_START};

use super::check;
use super::conflict::Conflict;
use super::diff::{pick_changed, split_lines};
use super::endings::Endings;
use super::losses::has_all_edits;
use super::replacements::{self, Additions, Replacement};
use super::side::Side;

/// Our version of a file with the edits of theirs. Without the edits that conflict, it is valid if both versions are, and
/// no value has moved to another setting.
pub struct FileMerge {
    ours: String,
    /// `None` if there was nothing to merge.
    endings: Option<Endings>,
    replacements: Vec<Replacement>,
}

impl FileMerge {
    /// The extension of `file_name` decides the format, or else the text does.
    pub fn new(file_name: &str, base: &str, ours: &str, theirs: &str) -> Self {
        Self::with(Additions::Conflict, file_name, [base, ours, theirs], &|_| true)
    }

    /// Leaves out the edits with which the result fails `is_stable`.
    pub(super) fn with(
        additions: Additions,
        file_name: &str,
        texts: [&str; 3],
        is_stable: &dyn Fn(&str) -> bool,
    ) -> Self {
        let [base, ours, theirs] = texts;
        if ours == theirs || base == ours || base == theirs {
            return Self {
                ours: pick_changed(texts).to_owned(),
                endings: None,
                replacements: Vec::new(),
            };
        }
        let endings = Endings::merge(texts);
        let texts = texts.map(|text| endings.normalize(text));
        let sides = texts.each_ref().map(|text| Side::read(file_name, text));
        let (ours, replacements) = if additions == Additions::KeepBoth && theirs_has_our_edits(&sides) {
            (texts[2].clone(), Vec::new())
        } else {
            let mut replacements = replacements::find(&sides, additions);
            let is_stable = |text: &str| is_stable(&endings.restore(text));
            check::find_conflicts(file_name, &sides, &mut replacements, &is_stable);
            (texts[1].clone(), replacements)
        };
        Self {
            ours,
            endings: Some(endings),
            replacements,
        }
    }

    pub fn conflicts(&self) -> impl Iterator<Item = &Conflict> {
        self.replacements.iter().filter_map(|it| it.conflict.as_ref())
    }

    /// Returns whether [`Self::text`] lacks an edit of their side.
    pub fn leaves_edits_out(&self) -> bool {
        self.conflicts().any(|conflict| *conflict != Conflict::Duplicate)
    }

    /// Makes a conflict of every edit that is none yet.
    pub fn reject_all(&mut self, conflict: &Conflict) {
        for replacement in &mut self.replacements {
            replacement.conflict.get_or_insert_with(|| conflict.clone());
        }
    }

    /// The merged text, with our side of each conflict.
    pub fn text(&self) -> String {
        self.with_endings(check::apply(&split_lines(&self.ours), &self.replacements))
    }

    /// The merged text, with markers around each conflict as in Git.
    pub fn marked_text(&self) -> String {
        let lines = split_lines(&self.ours);
        let are_one_conflict = |upper: &Replacement, lower: &Replacement| {
            upper.conflict.is_some() && lower.conflict.is_some() && upper.lines.end == lower.lines.start
        };
        let mut marked = Vec::new();
        for run in self.replacements.chunk_by(are_one_conflict) {
            let span = run[0].lines.start..run[run.len() - 1].lines.end;
            let mut text: String = run.iter().map(|it| it.text.as_str()).collect();
            if run[0].conflict.is_some() {
                let ours = lines[span.clone()].concat();
                text = format!("{CONFLICT_START}\n{ours}{CONFLICT_MIDDLE}\n{text}{CONFLICT_END}\n");
            }
            marked.push(Replacement {
                lines: span,
                text,
                ..Replacement::default()
            });
        }
        self.with_endings(check::apply(&lines, &marked))
    }

    fn with_endings(&self, text: String) -> String {
        match &self.endings {
            Some(endings) => endings.restore(&text),
            None => text,
        }
    }
}

fn theirs_has_our_edits(sides: &[Side<'_>; 3]) -> bool {
    let settings = sides.each_ref().map(|side| &side.settings);
    has_all_edits(sides.each_ref().map(|side| side.lines.as_slice())) && settings[2].find_misplaced(settings).is_none()
}
