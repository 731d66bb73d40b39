//! Splits single lines.

/// The directives whose first argument says what they set.
const KEYED_DIRECTIVES: [&str; 11] = [
    "acl",
    "add_header",
    "errorfile",
    "fastcgi_param",
    "grpc_set_header",
    "log_format",
    "proxy_set_header",
    "set",
    "stats",
    "timeout",
    "uwsgi_param",
];

/// The words that mean something else in quotes.
const KEYWORDS: [&str; 7] = ["true", "false", "null", "yes", "no", "on", "off"];

/// Lists the characters outside quotes, with their offsets. An apostrophe within a word opens no quote.
pub(super) fn unquoted(text: &str) -> impl Iterator<Item = (usize, char)> {
    let (mut quote, mut is_escaped, mut is_in_word) = (None, false, false);
    text.char_indices().filter(move |&(_, character)| {
        let was_quoted = quote.is_some();
        if is_escaped {
            is_escaped = false;
        } else if quote == Some(character) {
            quote = None;
        } else if was_quoted {
            is_escaped = character == '\\' && quote == Some('"');
        } else if matches!(character, '"' | '\'') && !is_in_word {
            quote = Some(character);
        }
        is_in_word = character.is_ascii_alphanumeric() || !character.is_ascii();
        !was_quoted && quote.is_none()
    })
}

/// Splits a line into its trimmed code and its comment, which begins with one of `markers` at the start of a word.
pub(super) fn split_comment<'t>(line: &'t str, markers: &[&str]) -> (&'t str, Option<&'t str>) {
    let line = line.trim();
    if markers.iter().any(|marker| line.contains(marker)) {
        for (offset, _) in unquoted(line) {
            let (code, rest) = line.split_at(offset);
            if (code.is_empty() || code.ends_with([' ', '\t', ';'])) && markers.iter().any(|it| rest.starts_with(it)) {
                return (code.trim_end(), Some(rest));
            }
        }
    }
    (line, None)
}

pub(super) fn unquote(text: &str) -> &str {
    let inside = |quote: char| text.strip_prefix(quote)?.strip_suffix(quote);
    inside('"').or_else(|| inside('\'')).unwrap_or(text)
}

/// Drops the quotes that make no difference to a value.
pub(super) fn scalar(text: &str) -> &str {
    let inside = unquote(text);
    let is_plain = inside.starts_with(|it: char| it.is_ascii_alphabetic() || it == '/')
        && !inside.contains(": ")
        && !inside.contains('\\')
        && !KEYWORDS.iter().any(|keyword| keyword.eq_ignore_ascii_case(inside));
    if is_plain { inside } else { text }
}

/// Splits `name = value`, where the name is one word.
pub(super) fn assignment(code: &str) -> Option<(&str, &str)> {
    let (name, value) = code.strip_prefix("export ").unwrap_or(code).split_once('=')?;
    let name = unquote(name.trim());
    let is_name = !name.is_empty() && !name.contains([' ', '\t', ':', '?', '{']);
    is_name.then_some((name, value.trim()))
}

/// Splits `name: value` or `name:`.
pub(super) fn mapping(code: &str) -> Option<(&str, &str)> {
    if code.starts_with(['[', '{']) {
        return None;
    }
    let ends_word = |offset: usize| {
        code[offset + 1..]
            .chars()
            .next()
            .is_none_or(|it| it.is_ascii_whitespace())
    };
    let (offset, _) = unquoted(code).find(|&(offset, character)| character == ':' && ends_word(offset))?;
    Some((unquote(code[..offset].trim_end()), code[offset + 1..].trim_start()))
}

/// Splits `name arguments`.
pub(super) fn directive(code: &str) -> Option<(String, String)> {
    let words = split_words(code);
    let is_keyed = words.len() > 2 && KEYED_DIRECTIVES.contains(&words[0]);
    let (name, arguments) = words.split_at_checked(1 + usize::from(is_keyed))?;
    (!arguments.is_empty()).then(|| (name.join(" "), arguments.join(" ")))
}

pub(super) fn split_words(code: &str) -> Vec<&str> {
    let (mut words, mut start) = (Vec::new(), 0);
    for (offset, _) in unquoted(code).filter(|(_, character)| character.is_ascii_whitespace()) {
        words.push(&code[start..offset]);
        start = offset + 1;
    }
    words.push(&code[start..]);
    words.retain(|word| !word.is_empty());
    words
}
