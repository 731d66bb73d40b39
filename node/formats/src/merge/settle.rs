//! Combines the lines of two sides, and settles their conflicts for the winner.

use std::cmp::Reverse;
use std::collections::{HashMap, HashSet};

use super::diff::{Block, compare, distance};
use super::outline::{self, Line, Origin, first_word};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MergedLines {
    pub text: String,
    /// Whether an edit of the other side has given way to the winner.
    pub has_conflicts: bool,
}

struct Side<'t> {
    lines: Vec<Line<'t>>,
    /// For each line of the base, what is in its place; `None` if it was only removed.
    fates: Vec<Option<Origin>>,
    /// For each line, whether this side alone has written it.
    is_own: Vec<bool>,
}

impl<'t> Side<'t> {
    fn read(base: &[Line<'t>], texts: &[&'t str], blocks: &[Block]) -> Option<Self> {
        let lines = outline::read_edited(base, texts, blocks)?;
        let mut fates = vec![None; base.len()];
        for run in lines.chunk_by(|first, next| first.span == next.span) {
            fates[run[0].span.clone()].fill(Some(run[0].origin));
        }
        let is_own = lines.iter().map(|line| line.kept().is_none()).collect();
        Some(Self { lines, fates, is_own })
    }

    fn keeps(&self, index: usize) -> bool {
        self.fates[index] == Some(Origin::Kept)
    }

    /// Whether this side has nothing in the place of `line`, which the opposite side has kept.
    fn removes(&self, line: &Line<'_>) -> bool {
        line.kept().is_some_and(|index| self.fates[index].is_none())
    }

    fn own_lines(&self) -> impl Iterator<Item = &Line<'t>> {
        self.lines
            .iter()
            .zip(&self.is_own)
            .filter_map(|(line, is_own)| is_own.then_some(line))
    }

    /// Lines are the same if both sides have kept them, or written them in one section after the same kept line.
    fn identities(&self, opposite: &Self) -> Vec<(Option<usize>, u64, &'t str)> {
        let mut anchor = None;
        let mut identities = Vec::new();
        for line in &self.lines {
            anchor = line.kept().filter(|index| opposite.keeps(*index)).or(anchor);
            identities.push(
                line.kept()
                    .map_or((anchor, line.section, line.text), |index| (Some(index), 0, "")),
            );
        }
        identities
    }

    /// Tells for each setting whether it is an own line, and unique in its section. A name that repeats is a list.
    fn own_settings(&self) -> HashMap<(u64, Option<&'t str>), bool> {
        let mut settings = HashMap::new();
        for (index, line) in self.lines.iter().enumerate().filter(|(_, line)| line.name.is_some()) {
            let entry = settings.entry((line.section, line.name));
            entry
                .and_modify(|is_unique| *is_unique = false)
                .or_insert(self.is_own[index]);
        }
        settings
    }
}

/// Every line must have an ending. Returns `None` if the sides are too costly to compare.
pub(super) fn merge(base: &[&str], winner: &[&str], other: &[&str]) -> Option<MergedLines> {
    let (to_winner, to_other) = (compare(base, winner)?, compare(base, other)?);
    let lines = outline::read(base);
    let mut merged = combine(
        Side::read(&lines, winner, &to_winner)?,
        Side::read(&lines, other, &to_other)?,
    )?;
    // A side on a shortest way from the base to the opposite side is part of it, however repeated lines were paired.
    let between = distance(&compare(winner, other)?);
    if distance(&to_other) + between == distance(&to_winner) {
        merged.text = winner.concat();
    } else if distance(&to_winner) + between == distance(&to_other) && !merged.has_conflicts {
        merged.text = other.concat();
    }
    Some(merged)
}

fn combine<'t>(mut winner: Side<'t>, mut other: Side<'t>) -> Option<MergedLines> {
    let blocks = compare(&winner.identities(&other), &other.identities(&winner))?;
    for block in blocks.iter().filter(|block| block.is_equal) {
        winner.is_own[block.old.start] = false;
        other.is_own[block.new.start] = false;
    }
    let is_lost = find_lost(&winner, &other);
    let is_restored = find_restored(&winner, &other, &is_lost);
    let overrides = |line: &Line<'_>| line.origin == Origin::NewValue && !other.keeps(line.span.start);
    let has_conflicts = is_lost.contains(&true) || is_restored.contains(&true) || winner.own_lines().any(overrides);
    let mut text = String::new();
    for Block { old, new, is_equal } in blocks {
        let first = old.filter(|index| is_equal || winner.is_own[*index] || is_restored[*index]);
        let second = new.filter(|index| other.is_own[*index] && !is_lost[*index]);
        let mut second = second.map(|index| &other.lines[index]).peekable();
        for line in first.map(|index| &winner.lines[index]) {
            while let Some(earlier) = second.next_if(|next| position(next) < position(line)) {
                text.push_str(earlier.text);
            }
            text.push_str(line.text);
        }
        text.extend(second.map(|line| line.text));
    }
    Some(MergedLines { text, has_conflicts })
}

/// Of two lines at one place, the deeper one continues the open section, so it comes first.
fn position(line: &Line<'_>) -> (usize, bool, Reverse<usize>) {
    (line.span.start, !line.span.is_empty(), Reverse(line.depth))
}

/// Marks the lines of the base for which the winner has written something of its own.
fn find_contested(winner: &Side<'_>) -> Vec<bool> {
    let mut is_contested = vec![false; winner.fates.len()];
    let mut spans: Vec<_> = winner.own_lines().map(|line| line.span.clone()).collect();
    spans.dedup();
    for span in spans {
        is_contested[span].fill(true);
    }
    is_contested
}

/// Marks the lines of the other side that give way to the winner.
fn find_lost<'t>(winner: &Side<'t>, other: &Side<'t>) -> Vec<bool> {
    let is_contested = find_contested(winner);
    let settings = [winner.own_settings(), other.own_settings()];
    let words: HashSet<_> = winner.own_lines().map(|line| first_word(line.text)).collect();
    let (mut is_lost, mut is_gone) = (Vec::new(), Vec::<bool>::new());
    for run in other.lines.chunk_by(|first, next| first.span == next.span) {
        let overlaps = is_contested[run[0].span.clone()].contains(&true);
        for line in run {
            let is_overruled = match line.origin {
                Origin::Kept => false,
                Origin::NewValue => !winner.keeps(line.span.start),
                Origin::Rewritten => overlaps,
                Origin::Added => overlaps && words.contains(&first_word(line.text)),
            };
            let is_duplicate = settings
                .iter()
                .all(|side| side.get(&(line.section, line.name)) == Some(&true));
            let is_orphan = line.parent.is_some_and(|parent| is_gone[parent]);
            let loses = other.is_own[is_lost.len()] && (is_overruled || is_duplicate || is_orphan);
            is_lost.push(loses);
            is_gone.push(loses || winner.removes(line));
        }
    }
    is_lost
}

/// Marks the winner's lines that stay although the other side has not kept them: their replacement is lost, or the
/// winner has written in their section.
fn find_restored(winner: &Side<'_>, other: &Side<'_>, is_lost: &[bool]) -> Vec<bool> {
    let mut is_unreplaced = vec![false; winner.fates.len()];
    let marked: Vec<_> = other.lines.iter().zip(is_lost).collect();
    for run in marked.chunk_by(|(first, _), (next, _)| first.span == next.span) {
        is_unreplaced[run[0].0.span.clone()].fill(run.iter().all(|(_, loses)| **loses));
    }
    let mut is_restored = vec![false; winner.lines.len()];
    let mut is_needed = winner.is_own.clone();
    for (index, line) in winner.lines.iter().enumerate().rev() {
        if let Some(parent) = line.parent.filter(|_| is_needed[index]) {
            is_needed[parent] = other.removes(&winner.lines[parent]) || winner.is_own[parent];
        }
    }
    for (index, line) in winner.lines.iter().enumerate() {
        let is_in_section = is_needed[index] || line.parent.is_some_and(|parent| is_restored[parent]);
        is_restored[index] =
            (is_in_section && other.removes(line)) || line.kept().is_some_and(|kept| is_unreplaced[kept]);
    }
    is_restored
}
