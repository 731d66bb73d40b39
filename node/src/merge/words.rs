//! Recognises a change by its words. A later edit can rewrite a line and still keep the change, as a new port keeps a
//! wrong host.

use std::collections::BTreeMap;

/// Returns whether `later` has a word that `after` added to `before`. A change that only removed words is kept while one
/// of them is missing, and any other change counts as kept.
pub(super) fn has_words_of_change(before: &str, after: &str, later: &str) -> bool {
    let [before, after, later] = [before, after, later].map(count_words);
    let added = surplus(&after, &before);
    if !added.is_empty() {
        return added.iter().any(|word| count(&later, word) > count(&before, word));
    }
    let removed = surplus(&before, &after);
    removed.is_empty() || removed.iter().any(|word| count(&later, word) < count(&before, word))
}

type WordCounts<'t> = BTreeMap<&'t str, usize>;

fn count_words(text: &str) -> WordCounts<'_> {
    let mut counts = WordCounts::new();
    let words = text.split(|character: char| !character.is_alphanumeric());
    for word in words.filter(|word| !word.is_empty()) {
        *counts.entry(word).or_default() += 1;
    }
    counts
}

fn count(counts: &WordCounts<'_>, word: &str) -> usize {
    counts.get(word).copied().unwrap_or(0)
}

/// Lists the words that `more` has more often than `fewer`.
fn surplus<'t>(more: &WordCounts<'t>, fewer: &WordCounts<'_>) -> Vec<&'t str> {
    let words = more.keys().copied();
    words.filter(|word| count(more, word) > count(fewer, word)).collect()
}
