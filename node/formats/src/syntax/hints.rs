//! Finds causes of syntax errors that the parsers do not name: characters pasted from a web page or a word processor,
//! and literals of other languages. No other text is quoted, because it could be a credential.

use std::ops::Range;

use super::ParseError;

/// Returns `true` for a character that looks like a space, or like nothing, but separates no tokens.
pub(super) fn is_unusual_space(character: char) -> bool {
    (character.is_whitespace() && !character.is_ascii()) || matches!(character, '\u{200b}' | '\u{2060}' | '\u{feff}')
}

fn describe_character(character: char) -> Option<String> {
    let (name, replacement) = match character {
        '\u{a0}' | '\u{2007}' | '\u{202f}' => ("a no-break space", "space"),
        '“' | '”' | '„' | '‘' | '’' => ("a typographic quote", "quote"),
        _ if is_unusual_space(character) => ("a wide or invisible space", "space"),
        _ => return None,
    };
    let code = u32::from(character);
    Some(format!(
        "{name} (U+{code:04X}) is read as text; replace it with a plain {replacement}"
    ))
}

/// Describes a pasted character at either end of `span`.
pub(super) fn pasted_character(text: &str, span: Range<usize>) -> Option<String> {
    let first = text.get(span.start..)?.chars().next();
    let last = text.get(span).and_then(|token| token.chars().next_back());
    first.into_iter().chain(last).find_map(describe_character)
}

/// Describes the word around `offset`, if it is one that Python or JavaScript writes where JSON has none.
pub(super) fn foreign_literal(text: &str, offset: usize) -> Option<String> {
    let is_word = |character: char| character.is_ascii_alphanumeric() || "+-".contains(character);
    let start = text.get(..offset)?.trim_end_matches(is_word).len();
    let word = text[start..].split(|character| !is_word(character)).next()?;
    let advice = match word.strip_prefix(['+', '-']).unwrap_or(word) {
        "NaN" | "nan" | "Infinity" | "Inf" | "inf" => "quote it, or write null",
        "None" | "undefined" | "nil" => "write null",
        "True" | "TRUE" | "False" | "FALSE" | "Null" | "NULL" => "write it in lower case",
        _ => return None,
    };
    Some(format!("{word} is not a JSON value; {advice}"))
}

/// Finds the lines of YAML that have an unusual space in their indentation, or around a name or value.
pub(crate) fn misplaced_yaml_spaces(text: &str) -> impl Iterator<Item = ParseError> {
    (1..).zip(text.lines()).filter_map(|(number, line)| {
        let line = Some(line.trim_start_matches([' ', '-'])).filter(|line| !line.starts_with('#'))?;
        let parts = line.split(" #").next()?.splitn(2, ':').map(str::trim_ascii);
        let mut ends = parts
            .flat_map(|part| [part.chars().next(), part.chars().next_back()])
            .flatten();
        let space = ends.find(|character| is_unusual_space(*character))?;
        Some(ParseError::new(number, describe_character(space)?))
    })
}
