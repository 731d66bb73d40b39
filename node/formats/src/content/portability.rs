//! Finds text that Confman's parsers accept, but that common parsers refuse or misread. No message quotes the text.

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::ops::Range;

use granit_parser::{ScalarKind, StrInput, TokenType};
use jsonc_parser::tokens::Token;
use jsonc_parser::{Scanner, ScannerOptions};
use toml_parser::lexer::TokenKind;

use super::{ContentType, decode_text};
use crate::lines::LineIndex;
use crate::syntax::{SyntaxError, xml, yaml_events};

/// A byte offset, and what is wrong there.
type Finding = (usize, &'static str);

/// Returns why common parsers would refuse or misread `bytes`. Syntax errors are left to the parser.
pub fn find_unportable(content_type: ContentType, bytes: &[u8]) -> Option<SyntaxError> {
    let text = match decode_text(content_type, bytes) {
        Ok(text) => text,
        // Bytes with control characters may be compressed or encrypted on purpose.
        Err(_)
            if bytes
                .iter()
                .any(|byte| byte.is_ascii_control() && !byte.is_ascii_whitespace()) =>
        {
            return None;
        }
        Err(error) => {
            return Some(SyntaxError::new(
                error.line,
                "it is not UTF-8 text; save the file as UTF-8",
            ));
        }
    };
    let is_wide = matches!(bytes, [0xff, 0xfe, ..] | [0xfe, 0xff, ..]);
    let has_mark = is_wide || bytes.starts_with(b"\xef\xbb\xbf");
    let mark = has_mark.then_some((0, "it starts with a byte-order mark; save it as UTF-8 without one"));
    let (offset, message) = match content_type {
        ContentType::Json => mark.or_else(|| find_in_json(&text)),
        ContentType::Jsonc => find_in_json(&text),
        ContentType::Yaml => find_yaml_control(&text)
            .or_else(|| find_yaml_tab(&text))
            .or_else(|| find_repeated_anchor(&text)),
        ContentType::Toml => mark.or_else(|| find_newer_toml(&text)),
        ContentType::Properties | ContentType::Dotenv => mark,
        ContentType::Xml => find_wrong_encoding(&text, is_wide).or_else(|| find_undeclared_entity(&text)),
    }?;
    Some(SyntaxError::new(LineIndex::new(&text).line_at(offset), message))
}

fn find_in_json(text: &str) -> Option<Finding> {
    let mut scanner = Scanner::new(text, &ScannerOptions::default());
    let mut open_objects: Vec<BTreeSet<String>> = Vec::new();
    let mut last_string = None;
    let mut end = 0;

    loop {
        let token = scanner.scan().ok()?;
        let start = scanner.token_start();
        // The scanner skips more kinds of space between tokens than JSON allows.
        if let Some(offset) = text.get(end..start)?.find(|space: char| !" \t\r\n".contains(space)) {
            return Some((end + offset, "JSON does not allow this kind of space; use a plain one"));
        }
        end = scanner.token_end();
        let source = text.get(start..end)?;

        match token? {
            Token::String(string) => {
                if source.bytes().any(|byte| byte < b' ') {
                    return Some((
                        start,
                        "a string has a line break or control character; escape it, as in \\n",
                    ));
                }
                last_string = Some(string);
            }

            Token::Colon => {
                let name = last_string.take()?;
                // By convention these are comments, which no program reads.
                let is_comment = name.starts_with("//") || name.starts_with("_comment");
                if !is_comment && !open_objects.last_mut()?.insert(name.into_owned()) {
                    return Some((start, "an object has this key twice; remove one of them"));
                }
            }

            Token::Number(_) => {
                if matches!(source.trim_start_matches('-').as_bytes(), [b'0', b'0'..=b'9', ..]) {
                    return Some((start, "a number has a leading zero; quote it"));
                }
            }

            Token::OpenBrace => open_objects.push(BTreeSet::new()),
            Token::CloseBrace => drop(open_objects.pop()),
            Token::OpenBracket
            | Token::CloseBracket
            | Token::Comma
            | Token::Word(_)
            | Token::Boolean(_)
            | Token::Null
            | Token::CommentLine(_)
            | Token::CommentBlock(_) => {}
        }
    }
}

fn find_yaml_control(text: &str) -> Option<Finding> {
    let offset = text.find(|character: char| character.is_control() && !"\t\n\r\u{85}".contains(character))?;
    Some((
        offset,
        "there is a control character; remove it, or escape it between double quotes",
    ))
}

/// Finds an anchor that a document defines twice, which YAML allows, but Python's parser does not.
fn find_repeated_anchor(text: &str) -> Option<Finding> {
    if !text.contains('&') {
        return None;
    }
    let mut anchors = BTreeSet::new();
    for token in granit_parser::Scanner::new(StrInput::new(text)) {
        let (span, kind) = token.ok()?.into_parts();
        if matches!(kind, TokenType::DocumentStart { .. } | TokenType::DocumentEnd { .. }) {
            anchors.clear();
        } else if let TokenType::Anchor { name, .. } = kind
            && !anchors.insert(name)
        {
            return Some((
                span.byte_range()?.start,
                "a document has this anchor twice; rename one of them",
            ));
        }
    }
    None
}

/// Finds a tab between tokens, which YAML 1.2 allows, but the parsers of Python and Spring do not.
fn find_yaml_tab(text: &str) -> Option<Finding> {
    if !text.contains('\t') {
        return None;
    }
    let mut gap_start = 0;
    for event in yaml_events(text) {
        let (event, span) = event.ok()?;
        let (Some((_, style)), Some(scalar)) = (event.scalar(), span.byte_range()) else {
            continue;
        };
        if scalar.is_empty() || scalar.end <= gap_start {
            continue;
        }
        if let Some(finding) = find_tab_outside_comments(text, gap_start..scalar.start) {
            return Some(finding);
        }
        gap_start = scalar.end;
        if style.kind() == ScalarKind::Plain {
            // Most parsers accept tabs after an unquoted value, where they often align comments.
            gap_start = text.len() - text.get(scalar.end..)?.trim_start_matches([' ', '\t']).len();
        }
    }
    find_tab_outside_comments(text, gap_start..text.len())
}

fn find_tab_outside_comments(text: &str, gap: Range<usize>) -> Option<Finding> {
    let mut offset = gap.start;
    for line in text.get(gap)?.split_inclusive(['\n', '\r']) {
        if line.split('#').next()?.contains('\t') {
            return Some((offset, "there is a tab outside a value; remove it, or use spaces"));
        }
        offset += line.len();
    }
    None
}

/// Finds the syntax that TOML 1.1 added.
fn find_newer_toml(text: &str) -> Option<Finding> {
    let mut open_brackets = Vec::new();
    let mut previous = TokenKind::Newline;
    for token in toml_parser::Source::new(text).lex() {
        let (kind, start) = (token.kind(), token.span().start());
        let source = text.get(start..token.span().end())?;
        if kind == TokenKind::Newline && open_brackets.last() == Some(&TokenKind::LeftCurlyBracket) {
            return Some((start, "a line break in an inline table needs TOML 1.1; use one line"));
        }
        if kind == TokenKind::RightCurlyBracket && previous == TokenKind::Comma {
            return Some((start, "a trailing comma in an inline table needs TOML 1.1; remove it"));
        }
        if matches!(kind, TokenKind::BasicString | TokenKind::MlBasicString) && has_newer_escape(source) {
            return Some((start, "the escapes \\e and \\x need TOML 1.1; use \\u"));
        }
        // After the dot of a fraction, a colon belongs to the time zone.
        if kind == TokenKind::Atom
            && previous != TokenKind::Dot
            && let Some((_, minutes)) = source.split_once(':')
            && minutes.as_bytes().get(2) != Some(&b':')
        {
            return Some((start, "a time without seconds needs TOML 1.1; add them"));
        }
        if matches!(kind, TokenKind::LeftCurlyBracket | TokenKind::LeftSquareBracket) {
            open_brackets.push(kind);
        } else if matches!(kind, TokenKind::RightCurlyBracket | TokenKind::RightSquareBracket) {
            open_brackets.pop();
        }
        if kind != TokenKind::Whitespace {
            previous = kind;
        }
    }
    None
}

fn has_newer_escape(string: &str) -> bool {
    string
        .split(r"\\")
        .any(|part| part.contains(r"\e") || part.contains(r"\x"))
}

fn find_wrong_encoding(text: &str, is_wide: bool) -> Option<Finding> {
    let declared = xml::declared_encoding(text.as_bytes())?.to_ascii_lowercase();
    let declares_wide = ["utf-16", "utf-32", "ucs-", "unicode"]
        .into_iter()
        .any(|name| declared.contains(name));
    let is_wrong = declares_wide != is_wide || (declared.ends_with("ascii") && !text.is_ascii());
    is_wrong.then_some((
        0,
        "it is not in the encoding that it declares; save it as UTF-8, and declare that",
    ))
}

/// Finds a reference to an unknown entity, unless the file has a DTD elsewhere that could declare it.
fn find_undeclared_entity(text: &str) -> Option<Finding> {
    let mut declared = BTreeSet::from(["amp", "apos", "gt", "lt", "quot"]);
    let mut offset = 0;
    for piece in xml::markup::split(text) {
        let entity = piece
            .strip_prefix("<!ENTITY")
            .and_then(|rest| rest.split_ascii_whitespace().next());
        if entity == Some("%") || (piece.starts_with("<!DOCTYPE") && piece.contains(['"', '\''])) {
            return None;
        }
        declared.extend(entity);
        if !piece.starts_with("<!") && !piece.starts_with("<?") {
            for (start, _) in piece.match_indices('&') {
                let name = piece[start + 1..].split([';', '&']).next()?;
                if !name.starts_with('#') && !declared.contains(name) {
                    return Some((offset + start, "an entity is not declared; use a number, as in &#160;"));
                }
            }
        }
        offset += piece.len();
    }
    None
}
