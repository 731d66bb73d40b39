//! Escapes and truncates untrusted text that reviewers will read.

use confman_api::text::is_invisible;
pub use confman_api::text::truncate;

pub(crate) const SHORT_DIGEST_CHARS: usize = 12;

/// Returns the first hex digits of `digest`, without the `sha256:` prefix.
pub fn short_digest(digest: &str) -> String {
    let hex = digest.trim_start_matches("sha256:");
    hex.chars().take(SHORT_DIGEST_CHARS).collect()
}

/// Escapes control and invisible characters, except tabs, so that nothing can hide or reorder part of what a reviewer
/// approves (<https://trojansource.codes>).
pub fn escape_unprintable(line: &str) -> String {
    let mut escaped = String::with_capacity(line.len());
    for character in line.chars() {
        if (character.is_control() && character != '\t') || is_invisible(character) {
            escaped.extend(character.escape_default());
        } else {
            escaped.push(character);
        }
    }
    escaped
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn control_and_invisible_characters_are_escaped() {
        assert_eq!(escape_unprintable("ok\u{1b}[2K\rgone\n"), "ok\\u{1b}[2K\\rgone\\n");
        assert_eq!(escape_unprintable("a\u{202e}b"), "a\\u{202e}b");
        for hidden in "\u{ad}\u{61c}\u{200b}\u{2066}\u{3164}\u{fe0f}\u{e0020}\u{e007f}".chars() {
            let escaped = escape_unprintable(&format!("1{hidden}0"));
            assert_eq!(escaped, format!("1{}0", hidden.escape_unicode()));
        }
        for visible in ["\ttab", "grüße", "e\u{301}", "हिन्दी", "日本語", "🎉"] {
            assert_eq!(escape_unprintable(visible), visible);
        }
    }
}
