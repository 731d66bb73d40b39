//! Splits an export into lines. Skips blank lines, a byte-order mark, and a last line that was truncated.

use std::io::{self, BufRead, Read as _};

use serde::de::IgnoredAny;

use super::event::Line;

/// Without the newline.
const MAX_LINE_BYTES: usize = 1 << 20;

/// Calls `check` with the number of each line, and with its content or what is wrong with it.
pub(super) fn read_lines(mut input: impl BufRead, mut check: impl FnMut(u64, Result<Line, String>)) -> io::Result<()> {
    let mut buffer = Vec::new();
    let (mut number, mut truncated_line, mut has_end) = (0, None, false);
    loop {
        number += 1;
        buffer.clear();
        let mut limited = input.by_ref().take(MAX_LINE_BYTES as u64 + 1);
        if limited.read_until(b'\n', &mut buffer)? == 0 {
            return Ok(());
        }
        if buffer.len() > MAX_LINE_BYTES && !buffer.ends_with(b"\n") {
            check(number, Err("is too long".to_owned()));
            return Ok(());
        }
        let content = match buffer.as_slice() {
            [0xef, 0xbb, 0xbf, rest @ ..] if number == 1 => rest.trim_ascii(),
            whole => whole.trim_ascii(),
        };
        if content.is_empty() {
            continue;
        }
        if let Some(earlier) = truncated_line.take() {
            check(earlier, Err("is truncated, but more lines follow".to_owned()));
        }
        let parsed = Line::parse(content);
        if parsed.is_err() && !has_end && is_truncated(content) {
            truncated_line = Some(number);
        } else {
            has_end |= matches!(parsed, Ok(Line::End { .. }));
            check(number, parsed);
        }
    }
}

/// Whether `content` is only the start of a JSON object or of a byte-order mark.
fn is_truncated(content: &[u8]) -> bool {
    match content {
        [b'{', ..] => serde_json::from_slice::<IgnoredAny>(content).is_err_and(|error| error.is_eof()),
        [0xef] | [0xef, 0xbb] => true,
        _ => false,
    }
}
