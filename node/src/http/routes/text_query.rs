//! Finds text as a person reads it: in any case, and however its accents are encoded.

use std::iter;

use icu_normalizer::DecomposingNormalizerBorrowed;

/// Returns the form in which texts are compared: canonically decomposed (NFD), and in upper case.
pub(super) fn fold(text: &str) -> String {
    if text.is_ascii() {
        return text.to_ascii_uppercase();
    }
    fold_chars(text.chars()).collect()
}

fn fold_chars(characters: impl Iterator<Item = char>) -> impl Iterator<Item = char> {
    let decomposed = DecomposingNormalizerBorrowed::new_nfd().normalize_iter(characters);
    // Upper case alone would keep `ẞ` apart from `ß`, and lower case alone `ς` from `σ`.
    decomposed.flat_map(char::to_lowercase).flat_map(char::to_uppercase)
}

/// Returns the number of characters before the first match of `query`, which is folded.
pub(super) fn find(text: &str, query: &str) -> Option<usize> {
    let offset = fold(text).find(query)?;
    if text.is_ascii() {
        return Some(offset);
    }
    let mut end = 0;
    text.chars().position(|character| {
        end += fold_chars(iter::once(character)).map(char::len_utf8).sum::<usize>();
        end > offset
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn match_ignores_case_and_normal_form() {
        for (text, query, expected) in [
            ("a TimeOut", "timeOUT", Some(2)),
            ("un cafe\u{301}", "CAF\u{c9}", Some(3)),
            ("\u{e9}\u{e9} caf\u{e9}", "cafe\u{301}", Some(3)),
            ("ŉ a\u{307}\u{323}", "\u{1ea1}\u{307}", Some(2)),
            ("\u{c11c}\u{c6b8} \u{d55c}", "\u{1112}\u{1161}\u{11ab}", Some(3)),
            ("STRAẞE", "straße", Some(0)),
            ("ΟΔΟΣΑ", "οδος", Some(0)),
            ("cafe", "caf\u{e9}", None),
        ] {
            assert_eq!(find(text, &fold(query)), expected, "{text}");
        }
    }
}
