//! Text that others wrote, as people may read it before they agree to it.

use confman_api::text::is_invisible;

/// `line` with every character escaped that a terminal obeys or that nobody sees: nothing in it can hide, or turn around, a part of
/// what somebody is about to approve (<https://trojansource.codes>). Only tabs stay.
pub fn printable(line: &str) -> String {
    let mut shown = String::with_capacity(line.len());
    for letter in line.chars() {
        if (letter.is_control() && letter != '\t') || is_invisible(letter) {
            shown.extend(letter.escape_default());
        } else {
            shown.push(letter);
        }
    }
    shown
}

/// The first `limit` bytes of `text`, at a character.
pub fn cut(text: &str, limit: usize) -> String {
    text[..text.floor_char_boundary(limit)].to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_a_terminal_obeys_or_nobody_sees_is_shown() {
        assert_eq!(printable("ok\u{1b}[2K\rgone\n"), "ok\\u{1b}[2K\\rgone\\n");
        assert_eq!(printable("a\u{202e}b"), "a\\u{202e}b");
        for hidden in [
            '\u{ad}',
            '\u{61c}',
            '\u{200b}',
            '\u{2066}',
            '\u{3164}',
            '\u{fe0f}',
            '\u{e0020}',
            '\u{e007f}',
        ] {
            assert_eq!(
                printable(&format!("1{hidden}0")),
                format!("1{}0", hidden.escape_unicode())
            );
        }
        for seen in ["\ttab", "grüße", "e\u{301}", "हिन्दी", "日本語", "🎉"] {
            assert_eq!(printable(seen), seen);
        }
    }
}
