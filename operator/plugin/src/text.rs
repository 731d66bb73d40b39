//! Makes untrusted text safe for a terminal or Markdown, and formats ages and sizes.

use confman_translate::text::escape_unprintable;
use jiff::Timestamp;

/// Escapes control and invisible characters in untrusted text, keeping line breaks.
pub(crate) fn sanitize(text: &str) -> String {
    let lines: Vec<_> = text.split('\n').map(escape_unprintable).collect();
    lines.join("\n")
}

pub(crate) fn longest_backtick_run(text: &str) -> usize {
    let runs = text.split(|letter| letter != '`');
    runs.map(str::len).max().unwrap_or_default()
}

/// Wraps `text` in a Markdown code span that its content cannot break out of.
pub(crate) fn code_span(text: &str) -> String {
    let (text, longest) = (sanitize(text).replace('\n', " "), longest_backtick_run(text));
    let (fence, space) = ("`".repeat(longest + 1), if longest > 0 { " " } else { "" });
    format!("{fence}{space}{text}{space}{fence}")
}

/// Returns the first line of `text`, at most `max_chars` long, ending in `…` if anything was cut.
pub(crate) fn excerpt(text: &str, max_chars: usize) -> String {
    let line = text.lines().next().unwrap_or_default();
    if line.chars().count() <= max_chars && text.lines().count() <= 1 {
        return line.to_owned();
    }
    let begin: String = line.chars().take(max_chars.saturating_sub(1)).collect();
    format!("{begin}…")
}

pub(crate) fn comma_separated(items: impl IntoIterator<Item = impl ToString>) -> String {
    let items: Vec<_> = items.into_iter().map(|item| item.to_string()).collect();
    items.join(", ")
}

/// Formats the time since `then` in a single unit, like kubectl's AGE column.
pub(crate) fn format_age(now: Timestamp, then: Timestamp) -> String {
    let seconds = now.as_second().saturating_sub(then.as_second()).max(0);
    match seconds {
        0..=119 => format!("{seconds}s"),
        120..=7_199 => format!("{}m", seconds / 60),
        7_200..=172_799 => format!("{}h", seconds / 3_600),
        _ => format!("{}d", seconds / 86_400),
    }
}

/// Formats a size in the largest binary unit in which it is at least 1, such as `1.5 GiB`.
pub(crate) fn format_bytes(count: u64) -> String {
    let units = ["B", "KiB", "MiB", "GiB", "TiB"];
    let power = (0..units.len() - 1)
        .take_while(|power| count >> (10 * (power + 1)) > 0)
        .count();
    let tenths = (u128::from(count) * 10) >> (10 * power);
    match power {
        0 => format!("{count} B"),
        _ => format!("{}.{} {}", tenths / 10, tenths % 10, units[power]),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sanitize_escapes_control_characters_and_keeps_newlines() {
        assert_eq!(sanitize("ok\u{1b}[2K\rgone"), "ok\\u{1b}[2K\\rgone");
        assert_eq!(sanitize("a:\n\tb\u{e0020}\n"), "a:\n\tb\\u{e0020}\n");
    }

    #[test]
    fn ages_and_sizes_use_one_unit() {
        let then = |seconds| Timestamp::from_second(seconds).expect("a time");
        let ages: Vec<_> = [5, 119, 120, 7_200, 172_800]
            .map(|now| format_age(then(now), then(0)))
            .into();
        assert_eq!(ages, ["5s", "119s", "2m", "2h", "2d"]);
        assert_eq!(format_age(then(0), then(9)), "0s");
        assert_eq!(
            [0, 1_023, 1_024, 1_610_612_736].map(format_bytes),
            ["0 B", "1023 B", "1.0 KiB", "1.5 GiB"]
        );
    }

    #[test]
    fn truncated_excerpt_ends_with_ellipsis() {
        assert_eq!(excerpt("short", 5), "short");
        assert_eq!(excerpt("longer", 5), "long…");
        assert_eq!(excerpt("two\nlines", 9), "two…");
    }
}
