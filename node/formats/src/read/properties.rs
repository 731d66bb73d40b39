//! Reads Java properties as `java.util.Properties.load` does, split into documents at Spring's `#---` separator.
//!
//! The `java-properties` crate is not used: it rejects surrogate pairs, which is how Java writes an emoji. It also
//! returns only unescaped text, so a dropped backslash or a missing separator could not be reported.

use crate::message::{Message, Report};
use crate::options::QuoteMode;
use crate::syntax::ParseError;
use crate::tree::{Members, Node, ParseBudget, Value};

const BLANK: [char; 3] = [' ', '\t', '\u{c}'];

/// Parses text with LF line endings, and returns its non-empty documents.
pub(crate) fn read(text: &str, quotes: Option<QuoteMode>, report: &mut Report) -> Result<Vec<Node>, ParseError> {
    let (mut documents, mut members, mut budget) = (Vec::new(), Members::new(), ParseBudget::default());
    let mut lines = (1..).zip(text.split('\n'));
    let mut previous = "";
    while let Some((line, first)) = lines.next() {
        if (is_separator(first) || is_separator(previous)) && first.chars().next() == previous.chars().next() {
            let text =
                "Spring ignores a document separator next to a comment, but Confman does not; remove one of them";
            report.add(Message::warning(text).at_line(line));
        }
        previous = first;
        if is_separator(first) && !members.is_empty() {
            documents.push(std::mem::take(&mut members));
        }
        let mut part = first.trim_start_matches(BLANK);
        if part.starts_with(['#', '!']) || part == "\\" {
            continue;
        }
        let mut logical_line = String::new();
        while (part.len() - part.trim_end_matches('\\').len()) % 2 == 1 {
            logical_line.push_str(&part[..part.len() - 1]);
            part = lines.next().map_or("", |(_, next)| next.trim_start_matches(BLANK));
        }
        logical_line.push_str(part);
        if !logical_line.is_empty() {
            budget.count_value(line, 1)?;
            members.push(parse_member(&logical_line, line, quotes, report)?);
        }
    }
    documents.push(members);
    let documents = documents.into_iter().filter_map(|members| {
        let line = members.first()?.1.line;
        Some(Node::new(line, Value::Map(members)))
    });
    Ok(documents.collect())
}

fn is_separator(line: &str) -> bool {
    matches!(line.trim_end(), "#---" | "!---")
}

fn parse_member(
    logical_line: &str,
    line: usize,
    quotes: Option<QuoteMode>,
    report: &mut Report,
) -> Result<(String, Node), ParseError> {
    // The name ends at the first blank, `=` or `:` that no backslash escapes.
    let mut is_escaped = false;
    let end = logical_line.find(|character: char| {
        let is_end = !is_escaped && (BLANK.contains(&character) || matches!(character, '=' | ':'));
        is_escaped = !is_escaped && character == '\\';
        is_end
    });
    let (name, rest) = logical_line.split_at(end.unwrap_or(logical_line.len()));
    let rest = rest.trim_start_matches(BLANK);
    let separated = rest.strip_prefix(['=', ':']);
    let written = separated.unwrap_or(rest).trim_start_matches(BLANK);

    let reason = r"\u needs four hex digits of a character; write a backslash as \\";
    let malformed = || ParseError::new(line, reason);
    let (name, _) = unescape(name).ok_or_else(malformed)?;
    let (value, drops_backslash) = unescape(written).ok_or_else(malformed)?;

    let mut warn = |text: &str| report.add(Message::warning(text).at_line(line).for_key(&name));
    if separated.is_none() {
        warn("there is no = or : so the first word is the key, as in Java");
    }
    if drops_backslash {
        warn(r"a single backslash is dropped, as in Java; write \\ to keep it");
    }
    if written.trim() != written {
        warn("white space around the value, or a no-break space, is kept, as in Java");
    }

    let inside = |quote| value.strip_prefix(quote)?.strip_suffix(quote);
    let inside = ['"', '\''].into_iter().find_map(inside);
    if inside.is_some() && quotes.is_none() {
        let message = Message::warning("the quotes are kept in the value")
            .suggest("quotes", "keep", "keeps them, as Java does")
            .suggest("quotes", "strip", "removes them");
        report.add(message.at_line(line).for_key(&name));
    }

    let value = inside.filter(|_| quotes == Some(QuoteMode::Strip)).unwrap_or(&value);
    Ok((name, Node::new(line, Value::Text(value.to_owned()))))
}

/// Returns the unescaped text and whether a needless backslash was dropped, or `None` for a malformed escape.
fn unescape(text: &str) -> Option<(String, bool)> {
    let (mut units, mut drops_backslash) = (Vec::new(), false);
    let mut characters = text.chars();
    while let Some(mut character) = characters.next() {
        if character == '\\' {
            character = match characters.next()? {
                'u' => {
                    let mut digits = (0..4).map(|_| characters.next()?.to_digit(16));
                    let unit = digits.try_fold(0, |unit, digit| Some(unit * 16 + digit?))?;
                    units.push(u16::try_from(unit).ok()?);
                    continue;
                }
                'n' => '\n',
                'r' => '\r',
                't' => '\t',
                'f' => '\u{c}',
                other => {
                    drops_backslash |= !"\\=:#! ".contains(other);
                    other
                }
            };
        }
        units.extend_from_slice(character.encode_utf16(&mut [0; 2]));
    }
    Some((String::from_utf16(&units).ok()?, drops_backslash))
}
