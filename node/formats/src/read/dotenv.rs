//! Reads dotenv files as most dotenv libraries do, but without interpolation.
//!
//! The `dotenvy` crate is not used: it always expands `$NAME`, also from the process environment, and reports no line
//! numbers.

use crate::lines::LineIndex;
use crate::message::{Message, Report};
use crate::options::QuoteMode;
use crate::tree::{Members, Node, ParseBudget, Value};

const BLANK: [char; 3] = [' ', '\t', '\r'];
const KEEP_QUOTES_EFFECT: &str = "takes everything after = as it is, as Docker does";

pub(crate) fn read(text: &str, quotes: Option<QuoteMode>, report: &mut Report) -> Result<Node, Message> {
    let (lines, mut budget, mut members) = (LineIndex::new(text), ParseBudget::default(), Members::new());
    let mut rest = text.trim_start();
    while !rest.is_empty() {
        if rest.starts_with('#') {
            rest = split_line(rest).1.trim_start();
            continue;
        }
        let line = lines.line_at(text.len() - rest.len());
        budget.count_value(line, 1)?;
        let (name, after) =
            split_name(rest).ok_or_else(|| Message::error("expected NAME=value or a # comment").at_line(line))?;
        let mut reader = ValueReader {
            rest: after,
            value: String::new(),
            warnings: Vec::new(),
        };
        if quotes == Some(QuoteMode::Keep) {
            reader.read_verbatim();
        } else {
            let result = reader.read().map_err(|text| Message::error(text).at_line(line));
            result.map_err(|error| error.suggest("quotes", "keep", KEEP_QUOTES_EFFECT))?;
        }
        for warning in reader.warnings {
            report.add(Message::warning(warning).at_line(line).for_key(name));
        }
        let written = after.strip_suffix(reader.rest).unwrap_or_default().trim_end();
        let node = Node::new(line, Value::Text(reader.value)).written_at(line, written);
        members.push((name.to_owned(), node));
        rest = reader.rest.trim_start();
    }
    Ok(Node::new(1, Value::Map(members)))
}

fn split_line(text: &str) -> (&str, &str) {
    text.split_at(text.find('\n').unwrap_or(text.len()))
}

/// Splits the `NAME=` or `export NAME=` at the start of `text` into the name and the text after `=`.
fn split_name(text: &str) -> Option<(&str, &str)> {
    let (name, _) = split_line(text).0.split_once('=')?;
    let after = &text[name.len() + 1..];
    let name = name.trim_end();
    let exported = name.strip_prefix("export").filter(|name| name.starts_with(BLANK));
    let name = exported.map_or(name, str::trim_start);
    let is_invalid = |character: char| character.is_whitespace() || "\"'`#;".contains(character);
    (!name.is_empty() && !name.contains(is_invalid)).then_some((name, after))
}

/// Returns `true` if quotes or brackets open before the offset `at` of `line`, and close after it.
pub(super) fn is_enclosed(line: &str, at: usize) -> bool {
    let (before, after) = line.split_at(at);
    let before = before.replace("\\\"", "");
    let count = |mark: char| before.matches(mark).count();
    let is_quoted = |quote: char| count(quote) % 2 == 1 && after.contains(quote);
    let is_bracketed = |(open, close): (char, char)| count(open) > count(close) && after.contains(close);
    "\"'`".chars().any(is_quoted) || "{[(".chars().zip("}])".chars()).any(is_bracketed)
}

struct ValueReader<'t> {
    rest: &'t str,
    value: String,
    warnings: Vec<&'static str>,
}

impl<'t> ValueReader<'t> {
    fn warn(&mut self, warning: &'static str) {
        if !self.warnings.contains(&warning) {
            self.warnings.push(warning);
        }
    }

    fn read(&mut self) -> Result<(), &'static str> {
        let trimmed = self.rest.trim_start_matches(BLANK);
        if !trimmed.starts_with(['\'', '"', '`']) {
            self.read_unquoted();
            return Ok(());
        }
        self.rest = trimmed;
        // A shell joins adjacent parts, as in 'it'\''s'.
        loop {
            if self.rest.starts_with(r"\'") || self.rest.starts_with(r"\\") {
                let (escaped, rest) = self.rest[1..].split_at(1);
                self.value.push_str(escaped);
                self.rest = rest;
            } else if let Some(rest) = self.rest.strip_prefix('"') {
                self.read_double_quoted(rest)?;
            } else if self.rest.starts_with(['\'', '`']) {
                let (quote, rest) = self.rest.split_at(1);
                let (part, rest) = rest.split_once(quote).ok_or("the quote is never closed")?;
                if quote == "`" {
                    self.warn("backticks are read as quotes, as in Node; no command is run");
                }
                self.value.push_str(part);
                self.rest = rest;
            } else {
                break;
            }
        }
        let (after, rest) = split_line(self.rest);
        self.rest = rest;
        let after = after.trim();
        if after.is_empty() || after.starts_with('#') {
            return Ok(());
        }
        Err("text follows the closing quote; close the quote on this line, or use the other kind of quotes")
    }

    fn read_verbatim(&mut self) {
        let (line, rest) = split_line(self.rest);
        line.trim_end_matches('\r').clone_into(&mut self.value);
        self.rest = rest;
    }

    fn read_unquoted(&mut self) {
        let (line, rest) = split_line(self.rest);
        let mut hashes = line.match_indices('#').map(|(at, _)| at);
        let comment = hashes.find(|at| line[..*at].ends_with(BLANK));
        let value = line[..comment.unwrap_or(line.len())].trim_matches(BLANK);
        if comment.is_some_and(|at| is_enclosed(line, at)) {
            self.warn(
                "the value is cut at a # inside quotes or brackets, which starts a comment; quote the whole value",
            );
        }
        if value.trim() != value {
            self.warn("a no-break space around the value is kept");
        }
        if value.contains('#') {
            self.warn(
                "# is kept in the value, as in a shell, while Node and PHP start a comment there; quote the value",
            );
        }
        for (at, _) in value.match_indices('$') {
            self.warn_if_reference(&value[at + 1..]);
        }
        // Outside quotes, only trailing backslashes are unescaped, because an exported file has no other way to end a
        // value with a backslash.
        let stem = value.trim_end_matches('\\');
        let trailing = value.len() - stem.len();
        let escapes = if trailing % 2 == 0 && !stem.contains('\\') {
            trailing / 2
        } else {
            0
        };
        if escapes > 0 {
            self.warn(r"\\ at the end is read as one backslash, as in a shell; single quotes keep both");
        }
        value[..value.len() - escapes].clone_into(&mut self.value);
        self.rest = rest;
    }

    /// Warns if the text after a `$` looks like a variable reference or a command substitution.
    fn warn_if_reference(&mut self, after_dollar: &str) {
        if after_dollar.starts_with(|next: char| next.is_ascii_alphabetic() || "{(_".contains(next)) {
            self.warn("the $ reference is not expanded and stays in the value; write the value out if it should be");
        }
    }

    /// Reads up to the closing quote; `text` follows the opening one.
    fn read_double_quoted(&mut self, text: &'t str) -> Result<(), &'static str> {
        let mut characters = text.chars();
        while let Some(character) = characters.next() {
            match character {
                '"' => {
                    self.rest = characters.as_str();
                    return Ok(());
                }
                '\\' => self.push_escaped(characters.next().unwrap_or('\\')),
                '$' => {
                    self.warn_if_reference(characters.as_str());
                    self.value.push('$');
                }
                other => self.value.push(other),
            }
        }
        Err("the quote is never closed")
    }

    fn push_escaped(&mut self, escaped: char) {
        let control = match escaped {
            '\\' | '"' | '$' | '`' => return self.value.push(escaped),
            'n' => '\n',
            'r' => '\r',
            't' => '\t',
            '\n' => return self.warn("a \\ at the end of a line joins it with the next, as in a shell"),
            other => return self.value.extend(['\\', other]),
        };
        self.warn(r"\n, \r and \t in double quotes are read as line breaks and tabs; single quotes keep the backslash");
        self.value.push(control);
    }
}
