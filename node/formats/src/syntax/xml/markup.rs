//! Splits XML into its declarations, comments and the rest, for the checks that the parser does not make.

/// The delimiters between which nothing is markup.
const VERBATIM: [(&str, &str); 3] = [("<!--", "-->"), ("<![CDATA[", "]]>"), ("<?", "?>")];

/// Splits `text`, losing nothing. A piece that starts with `<!` or `<?` is one comment, CDATA section, processing
/// instruction or declaration. That of a `DOCTYPE` ends before the declarations in it.
pub(crate) fn split(text: &str) -> impl Iterator<Item = &str> {
    let mut rest = text;
    std::iter::from_fn(move || {
        let (piece, after) = rest.split_at(piece_length(rest).unwrap_or(rest.len()));
        rest = after;
        (!piece.is_empty()).then_some(piece)
    })
}

fn piece_length(text: &str) -> Option<usize> {
    for (start, end) in VERBATIM {
        if let Some(inside) = text.strip_prefix(start) {
            return Some(start.len() + inside.find(end)? + end.len());
        }
    }
    if !text.starts_with("<!") {
        return Some(1 + text.bytes().skip(1).position(|byte| byte == b'<')?);
    }
    let mut open_quote = None;
    for (offset, byte) in text.bytes().enumerate() {
        match (open_quote, byte) {
            (None, b'>' | b'[') => return Some(offset + 1),
            (None, b'"' | b'\'') => open_quote = Some(byte),
            (Some(quote), _) if quote == byte => open_quote = None,
            _ => {}
        }
    }
    None
}
