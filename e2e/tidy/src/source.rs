//! A minimal Rust tokenizer, and the module tree that a crate root declares.

use std::ops::Range;

use crate::TrackedFile;

/// One module, in its own file or inline.
pub(crate) struct Module<'a> {
    pub(crate) file: &'a str,
    /// The module path from the crate root; empty for the root.
    pub(crate) path: Vec<&'a str>,
    /// The module's own tokens, without those of its inline modules.
    pub(crate) tokens: Vec<&'a str>,
}

/// Splits `text` into identifiers, `::` and single punctuation marks. Comments are dropped, and each string or
/// character literal becomes `"`.
pub(crate) fn tokenize(text: &str) -> Vec<&str> {
    tokenize_with_spans(text).into_iter().map(|(token, _)| token).collect()
}

/// Like [`tokenize`], with the bytes of `text` that each token stands for.
pub(crate) fn tokenize_with_spans(text: &str) -> Vec<(&str, Range<usize>)> {
    let mut found = Vec::new();
    let mut rest = text.trim_start();
    while let Some(first) = rest.chars().next() {
        let start = text.len() - rest.len();
        let word = rest
            .find(|c: char| !c.is_alphanumeric() && c != '_')
            .unwrap_or(rest.len());
        let length = if let Some(length) = comment_length(rest) {
            length
        } else if let Some(length) = literal_length(rest, word) {
            found.push(("\"", start..start + length));
            length
        } else {
            let punctuation = if rest.starts_with("::") { 2 } else { first.len_utf8() };
            let length = word.max(punctuation);
            found.push((&rest[..length], start..start + length));
            length
        };
        rest = rest.get(length..).unwrap_or_default().trim_start();
    }
    found
}

fn comment_length(text: &str) -> Option<usize> {
    if text.starts_with("//") {
        return Some(text.find('\n').unwrap_or(text.len()));
    }
    text.strip_prefix("/*")?;
    let (mut at, mut depth) = (2, 1);
    while depth > 0 && at < text.len() {
        (at, depth) = match text.as_bytes()[at..] {
            [b'/', b'*', ..] => (at + 2, depth + 1),
            [b'*', b'/', ..] => (at + 2, depth - 1),
            _ => (at + 1, depth),
        };
    }
    Some(at)
}

/// Length of the string or character literal at the start of `text`, whose first `word` bytes are an identifier.
fn literal_length(text: &str, word: usize) -> Option<usize> {
    if matches!(&text[..word], "r" | "br" | "cr") {
        let body = text[word..].trim_start_matches('#').strip_prefix('"')?;
        let start = text.len() - body.len();
        let end = format!("\"{}", &text[word..start - 1]);
        return Some(start + body.find(&end)? + end.len());
    }
    let mut chars = text.char_indices();
    let (_, quote) = chars.next().filter(|(_, c)| matches!(c, '"' | '\''))?;
    let is_lifetime = quote == '\'' && !text.starts_with("'\\") && text.chars().nth(2) != Some('\'');
    while let Some((at, c)) = chars.next().filter(|_| !is_lifetime) {
        if c == quote {
            return Some(at + 1);
        } else if c == '\\' {
            chars.next();
        }
    }
    None
}

/// Number of tokens in the item, field or statement at the start of `tokens`.
pub(crate) fn item_length(tokens: &[&str]) -> usize {
    let (mut depth, mut has_generics) = (0_usize, false);
    for (at, token) in tokens.iter().enumerate() {
        match (*token, depth) {
            ("fn" | "impl" | "struct" | "enum" | "trait" | "type" | "const" | "static" | "let", 0) => {
                has_generics = true;
            }
            ("}", 1) | (";", 0) => return at + 1,
            (",", 0) if !has_generics => return at + 1,
            (")" | "]" | "}", 0) => return at,
            ("(" | "[" | "{", _) => depth += 1,
            (")" | "]" | "}", _) => depth -= 1,
            _ => {}
        }
    }
    tokens.len()
}

/// The modules of the crate at `root`, the root first. Code under `#[cfg(test)]` is included only if `with_tests` is
/// set.
pub(crate) fn modules<'a>(files: &'a [TrackedFile], root: &str, with_tests: bool) -> Vec<Module<'a>> {
    let read = |name: &str, path| {
        let file = files.iter().find(|file| file.path == name)?;
        Some(Module {
            file: &file.path,
            path,
            tokens: tokenize(&file.text),
        })
    };
    let directory = root.rsplit_once('/').map_or("", |(directory, _)| directory);
    let mut found = Vec::new();
    let mut pending = Vec::from_iter(read(root, Vec::new()));
    while let Some(mut module) = pending.pop() {
        let all = std::mem::take(&mut module.tokens);
        let mut rest = all.as_slice();
        loop {
            let length = match rest {
                [] => break,
                ["#", "[", "cfg", "(", "test", ")", ..] | ["#", "[", "cfg", "(", "all", "(", "test", ..]
                    if !with_tests =>
                {
                    item_length(rest)
                }
                ["mod", name, next @ (";" | "{"), ..] => {
                    let (path, length) = ([&module.path[..], &[*name]].concat(), item_length(rest));
                    if *next == ";" {
                        pending.extend(read(&format!("{directory}/{}.rs", path.join("/")), path));
                    } else {
                        let (file, tokens) = (module.file, rest[3..length].to_vec());
                        pending.push(Module { file, path, tokens });
                    }
                    length
                }
                [token, ..] => {
                    module.tokens.push(token);
                    1
                }
            };
            rest = &rest[length..];
        }
        found.push(module);
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn code_in_comments_and_literals_is_ignored() {
        let text = r##"a /* b /* c */ d */ "e\"f" r#"g"h"# '"' '\'' b'}' &'i r#type // j
            k::l"##;
        assert_eq!(tokenize(text).join(" "), r#"a " " " " b " & ' i r # type k :: l"#);
    }
}
