//! Reads INI files as Python's `configparser` does, but preserves case and allows names before the first section or
//! without a value.
//!
//! The `rust-ini` crate is not used: it keeps no line numbers for entries, which messages need, and joins a line that
//! ends with a backslash (`dir = C:\data\`) to the next even with escapes turned off.

use std::collections::BTreeMap;

use super::dotenv::is_enclosed;
use crate::message::{Message, Report};
use crate::options::QuoteMode;
use crate::syntax::ParseError;
use crate::tree::{Members, Node, ParseBudget, Value};

/// Parses INI text with LF line endings. Each section becomes an object.
pub(crate) fn read(text: &str, quotes: Option<QuoteMode>, report: &mut Report) -> Result<Node, ParseError> {
    let (mut top_level, mut budget) = (Members::new(), ParseBudget::default());
    let mut sections: BTreeMap<&str, (usize, Members)> = BTreeMap::new();
    let mut members = &mut top_level;

    // `open_indent` is the indentation of the last name while its value may continue on the next line. `blank_lines`
    // counts the blank lines since that value's last line.
    let (mut open_indent, mut blank_lines) = (None, 0);
    for (line, raw_line) in (1..).zip(text.split('\n')) {
        let content = raw_line.trim();
        if content.is_empty() || content.starts_with([';', '#']) {
            blank_lines += usize::from(content.is_empty());
            continue;
        }

        budget.count_value(line, 2)?;
        let indent = raw_line.len() - raw_line.trim_start().len();
        let line_breaks = std::mem::take(&mut blank_lines) + 1;
        // A line that is indented deeper than the last name continues that name's value.
        if open_indent.is_some_and(|open_indent| indent > open_indent)
            && let Some((name, node)) = members.last_mut()
            && let Value::Text(value) = &mut node.value
        {
            if content.contains('=') || content.starts_with('[') {
                let text =
                    "this indented line continues the value above; remove the indentation if it is a key or a section";
                report.add(Message::warning(text).at_line(line).for_key(name));
            }
            value.extend(std::iter::repeat_n('\n', line_breaks));
            value.push_str(content);
        } else if let Some(header) = content.strip_prefix('[') {
            let name = parse_section_name(header).ok_or_else(|| ParseError::new(line, "expected [section]"))?;
            members = &mut sections.entry(name).or_insert_with(|| (line, Members::new())).1;
            open_indent = None;
        } else {
            let (name, value) = parse_member(content, line, quotes, report)?;
            open_indent = Some(indent);
            members.push((name.to_owned(), Node::new(line, value)));
        }
    }

    let sections = sections.into_iter();
    top_level.extend(sections.map(|(name, (line, members))| (name.to_owned(), Node::new(line, Value::Map(members)))));
    top_level.sort_by_key(|(_, node)| node.line);
    Ok(Node::new(1, Value::Map(top_level)))
}

fn parse_section_name(header: &str) -> Option<&str> {
    let mut ends = header.match_indices(']').map(|(at, _)| at);
    let end = ends.find(|at| is_only_comment(&header[at + 1..]))?;
    Some(header[..end].trim()).filter(|name| !name.is_empty())
}

fn is_only_comment(text: &str) -> bool {
    let text = text.trim_start();
    text.is_empty() || text.starts_with([';', '#'])
}

fn parse_member<'t>(
    content: &'t str,
    line: usize,
    quotes: Option<QuoteMode>,
    report: &mut Report,
) -> Result<(&'t str, Value), ParseError> {
    // Split at whichever of `=` and `: ` comes first, so that both .NET's `Logging:Level=x` and Python's
    // `url: http://host?a=b` work.
    let colon = content.find(": ").into_iter();
    let separator = colon.chain(content.find('=')).min().or_else(|| content.find(':'));
    let Some(separator) = separator else {
        if content.contains(char::is_whitespace) {
            return Err(ParseError::new(line, "expected name = value, [section] or a comment"));
        }
        let message = Message::warning("there is no = so the value is null");
        report.add(message.at_line(line).for_key(content));
        return Ok((content, Value::Null));
    };
    let (name, written) = (content[..separator].trim_end(), content[separator + 1..].trim_start());
    let stripped = strip_quotes_and_comment(written);
    if quotes.is_none() && stripped != written {
        let message = Message::warning("quotes and trailing comments are kept in the value")
            .suggest("quotes", "keep", "keeps them, as Python does")
            .suggest("quotes", "strip", "removes them, as PHP does");
        report.add(message.at_line(line).for_key(name));
    }
    let should_strip = quotes == Some(QuoteMode::Strip);
    if should_strip && !stripped.is_empty() && written.starts_with(stripped) && is_enclosed(written, stripped.len()) {
        let message = Message::warning(
            "the value is cut at a ; or # inside quotes or brackets, which starts a comment",
        )
        .suggest("quotes", "keep", "keeps the whole line");
        report.add(message.at_line(line).for_key(name));
    }
    let value = if should_strip { stripped } else { written };
    Ok((name, Value::Text(value.to_owned())))
}

fn strip_quotes_and_comment(written: &str) -> &str {
    for quote in ['"', '\''] {
        let quoted = written.strip_prefix(quote).and_then(|rest| rest.split_once(quote));
        if let Some((inside, _)) = quoted.filter(|(_, after)| is_only_comment(after)) {
            return inside;
        }
    }
    let mut starts = written.match_indices([';', '#']).map(|(at, _)| at);
    let comment = starts.find(|at| written[..*at].ends_with([' ', '\t']) || (*at == 0 && written.starts_with(';')));
    written[..comment.unwrap_or(written.len())].trim_end()
}
