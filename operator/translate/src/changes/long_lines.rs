//! Makes the long lines of a diff readable: marks what changes in them, and folds the middle of what does not.
//!
//! The marks are text, so they need no colour. They are the same on both sides, so they survive inverting a diff.

use std::ops::Range;

use confman_formats::merge::{Hunk, diff_lines};

const CHANGE_START: char = '⟦';
const CHANGE_END: char = '⟧';
const FOLD_START: char = '⟪';
const FOLD_END: char = '⟫';
/// A line of up to this many characters is shown as it is.
const MAX_PLAIN_CHARS: usize = 200;
/// How many characters stay at each end of a folded text.
const CONTEXT_CHARS: usize = 40;
/// Folding fewer characters would save next to nothing.
const MIN_FOLDED_CHARS: usize = 40;
/// Changes that are closer than this share one mark.
const MIN_GAP_BYTES: usize = 4;
/// A changed word is marked whole, unless this much of its start or its end is unchanged.
const MIN_TRIMMED_BYTES: usize = 32;

/// Returns whether a rendered diff has a mark or a fold.
pub(super) fn has_marks(text: &str) -> bool {
    text.contains([CHANGE_START, FOLD_START])
}

/// Returns how to show lines that both sides have.
pub(super) fn show_unchanged(lines: &[&str]) -> Vec<String> {
    show_lines(lines, &[])
}

/// Returns how to show the lines `old`, and the lines `new` that replace them.
pub(super) fn show_replaced(old: &[&str], new: &[&str]) -> [Vec<String>; 2] {
    let has_long_line = old.iter().chain(new).any(|line| is_long(line));
    if old.is_empty() || new.is_empty() || !has_long_line {
        return [old, new].map(|lines| lines.iter().map(|line| escape_marks(line)).collect());
    }

    let changes = find_changes(&old.concat(), &new.concat());
    let (removed, added): (Vec<_>, Vec<_>) = changes.into_iter().map(|change| (change.old, change.new)).unzip();
    [show_lines(old, &removed), show_lines(new, &added)]
}

fn is_long(line: &str) -> bool {
    line.trim_end_matches('\n').chars().count() > MAX_PLAIN_CHARS
}

/// Returns the byte ranges in which the texts differ, in order. Everything between them is equal.
fn find_changes(old: &str, new: &str) -> Vec<Hunk> {
    let (old_words, new_words) = (split_words(old), split_words(new));
    let (old_offsets, new_offsets) = (offsets(&old_words), offsets(&new_words));

    let mut changes: Vec<Hunk> = Vec::new();
    for words in diff_lines(&old_words, &new_words) {
        let mut change = Hunk {
            old: old_offsets[words.old.start]..old_offsets[words.old.end],
            new: new_offsets[words.new.start]..new_offsets[words.new.end],
        };
        trim_long_words(&mut change, old, new);

        if let Some(previous) = changes.last_mut()
            && change.old.start - previous.old.end < MIN_GAP_BYTES
        {
            previous.old.end = change.old.end;
            previous.new.end = change.new.end;
        } else {
            changes.push(change);
        }
    }
    changes
}

/// Splits `text` into words, such as names and addresses, and the single characters between them.
fn split_words(text: &str) -> Vec<&str> {
    let is_in_word = |character: char| character.is_alphanumeric() || matches!(character, '.' | '-' | '_');
    let mut words = Vec::new();
    let mut rest = text;
    while let Some(first) = rest.chars().next() {
        let word_end = rest
            .find(|character: char| !is_in_word(character))
            .unwrap_or(rest.len());
        let (word, after) = rest.split_at(word_end.max(first.len_utf8()));
        words.push(word);
        rest = after;
    }
    words
}

/// Returns where each word starts, and then where the last one ends.
fn offsets(words: &[&str]) -> Vec<usize> {
    let mut offsets = vec![0];
    let mut end = 0;
    for word in words {
        end += word.len();
        offsets.push(end);
    }
    offsets
}

/// Narrows a change inside a long word, such as an encoded certificate.
fn trim_long_words(change: &mut Hunk, old: &str, new: &str) {
    let prefix = shared_bytes(old[change.old.clone()].chars(), new[change.new.clone()].chars());
    if prefix >= MIN_TRIMMED_BYTES {
        change.old.start += prefix;
        change.new.start += prefix;
    }

    let suffix = shared_bytes(
        old[change.old.clone()].chars().rev(),
        new[change.new.clone()].chars().rev(),
    );
    if suffix >= MIN_TRIMMED_BYTES {
        change.old.end -= suffix;
        change.new.end -= suffix;
    }
}

fn shared_bytes(old: impl Iterator<Item = char>, new: impl Iterator<Item = char>) -> usize {
    let shared = old.zip(new).take_while(|(one, other)| one == other);
    shared.map(|(character, _)| character.len_utf8()).sum()
}

/// Shows the lines of one side. `changes` are ranges of bytes, counted from the start of the first line.
fn show_lines(lines: &[&str], changes: &[Range<usize>]) -> Vec<String> {
    let mut shown = Vec::new();
    let mut start = 0;
    for line in lines {
        if is_long(line) {
            shown.push(show_long_line(line, start, changes));
        } else {
            shown.push(escape_marks(line));
        }
        start += line.len();
    }
    shown
}

/// Shows the line that begins at byte `start` of its side.
fn show_long_line(line: &str, start: usize, changes: &[Range<usize>]) -> String {
    let text = line.strip_suffix('\n').unwrap_or(line);
    let end = start + text.len();
    let first = changes.partition_point(|change| change.end < start);

    let mut shown = String::new();
    let mut next = 0;
    for change in changes[first..].iter().take_while(|change| change.start <= end) {
        let (from, to) = (change.start.saturating_sub(start), change.end.min(end) - start);
        shown.push_str(&fold_middle(&text[next..from]));
        shown.push(CHANGE_START);
        shown.push_str(&escape_marks(&text[from..to]));
        shown.push(CHANGE_END);
        next = to;
    }

    shown.push_str(&fold_middle(&text[next..]));
    shown.push_str(&line[text.len()..]);
    shown
}

fn fold_middle(unchanged: &str) -> String {
    let folded = unchanged.chars().count().saturating_sub(2 * CONTEXT_CHARS);
    if folded < MIN_FOLDED_CHARS {
        return escape_marks(unchanged);
    }

    let head: String = unchanged.chars().take(CONTEXT_CHARS).collect();
    let tail: String = unchanged.chars().skip(CONTEXT_CHARS + folded).collect();
    let (head, tail) = (escape_marks(&head), escape_marks(&tail));
    format!("{head}{FOLD_START}{folded} unchanged characters{FOLD_END}{tail}")
}

/// Escapes the marks that a value itself has, so that it cannot pass a change off as unchanged text.
fn escape_marks(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for character in text.chars() {
        if matches!(character, CHANGE_START | CHANGE_END | FOLD_START | FOLD_END) {
            escaped.extend(character.escape_unicode());
        } else {
            escaped.push(character);
        }
    }
    escaped
}

#[cfg(test)]
mod tests {
    use super::*;

    fn show(old: &str, new: &str) -> [String; 2] {
        let [old, new] = [old, new].map(|text| text.split_inclusive('\n').collect::<Vec<_>>());
        show_replaced(&old, &new).map(|lines| lines.concat())
    }

    fn addresses() -> String {
        let addresses: Vec<_> = (0..600).map(|at| format!("10.0.{}.{}", at / 250, at % 250)).collect();
        addresses.join(",")
    }

    /// Returns the parts of `shown` outside the marks, and the whole text. Folds are filled in from `original`.
    fn unfold(shown: &str, original: &str) -> (String, String) {
        let (mut unmarked, mut whole) = (String::new(), String::new());
        let (mut characters, mut is_marked) = (shown.chars(), false);
        while let Some(character) = characters.next() {
            if character == FOLD_START {
                assert!(!is_marked, "{shown}");
                let note: String = characters.by_ref().take_while(|it| *it != FOLD_END).collect();
                let count = note.split(' ').next().and_then(|count| count.parse().ok());
                let folded: String = original[whole.len()..].chars().take(count.expect("a count")).collect();
                unmarked.push_str(&folded);
                whole.push_str(&folded);
            } else if matches!(character, CHANGE_START | CHANGE_END) {
                is_marked = character == CHANGE_START;
            } else {
                unmarked.extend((!is_marked).then_some(character));
                whole.push(character);
            }
        }
        (unmarked, whole)
    }

    #[test]
    fn address_removed_from_a_list_is_the_only_mark() {
        let [old, new] = show(&addresses(), &addresses().replace("10.0.1.51,", ""));
        assert!(old.contains("⟦10.0.1.51,⟧") || old.contains("⟦,10.0.1.51⟧"), "{old}");
        assert!(new.contains("⟦⟧"), "{new}");
        for shown in [old, new] {
            assert_eq!(shown.matches(CHANGE_START).count(), 1);
            assert!(shown.len() < 300, "{shown}");
        }
    }

    #[test]
    fn change_inside_a_long_word_is_marked() {
        let (long, kept) = ("é".repeat(1_500), "é".repeat(40));
        let folded = format!("{kept}⟪1420 unchanged characters⟫{kept}");
        let shown = show(&format!("{long}a{long}\n"), &format!("{long}bc{long}\n"));
        assert_eq!(
            shown,
            [format!("{folded}⟦a⟧{folded}\n"), format!("{folded}⟦bc⟧{folded}\n")]
        );
    }

    #[test]
    fn long_line_is_compared_with_its_successor_among_added_lines() {
        let [_, new] = show(&format!("{}\n", addresses()), &format!("# Office\n{},x\n", addresses()));
        assert!(new.starts_with("# Office\n") && new.len() < 300, "{new}");
    }

    #[test]
    fn added_removed_and_short_lines_are_whole() {
        let list = addresses();
        assert_eq!(show("", &list), ["", list.as_str()]);
        assert_eq!(show(&list, ""), [list.as_str(), ""]);
        assert_eq!(show("a=1\n", "a=2\n"), ["a=1\n", "a=2\n"]);
    }

    #[test]
    fn value_cannot_imitate_a_mark() {
        let [_, new] = show("a", "⟦⟧⟪9 unchanged characters⟫");
        assert_eq!(new, r"\u{27e6}\u{27e7}\u{27ea}9 unchanged characters\u{27eb}");
    }

    #[test]
    fn nothing_changed_is_folded_or_left_unmarked() {
        let old = addresses();
        for step in 1..200_usize {
            let mut new = old.clone();
            for edit in 0..=step % 5 {
                let at = (step * 7_919 + edit * step * 31) % (new.len() - 300);
                let replacement = ["", "7", ",", " x ", &old[step..2 * step]][(step / 5 + edit) % 5];
                new.replace_range(at..at + (step * edit) % 150, replacement);
            }

            let [removed, added] = show(&old, &new);
            let (before, after) = (unfold(&removed, &old), unfold(&added, &new));
            assert_eq!(before.0, after.0, "{step}");
            assert_eq!([before.1, after.1], [old.as_str(), new.as_str()], "{step}");
        }
    }
}
