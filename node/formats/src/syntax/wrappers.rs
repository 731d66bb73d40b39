//! Recognises what surrounds configuration that was copied from a chat, a web page or a script, or that a tool left in
//! its place. No text is quoted, because it could be a credential.

use super::{ParseError, SyntaxError};

const FENCE: &str = "a Markdown code fence is not configuration; keep only the lines between the fences";
const HTML: &str = "this is HTML, not configuration; download the raw file, or copy only its text";
const CONFLICT: &str = "a merge conflict marker is not configuration; resolve the conflict";
const RICH_TEXT: &str = "this is rich text (RTF), not configuration; save the file as plain text";
const LFS_POINTER: &str = "this is a Git LFS pointer, not configuration; fetch the file with git lfs pull";
const HERE_DOCUMENT: &str = "a shell here-document is not configuration; keep only the lines between its delimiters";

/// How a wrapper's line starts, in any case, and its message.
const STARTS: [(&str, &str); 9] = [
    ("```", FENCE),
    ("~~~", FENCE),
    ("<!doctype html", HTML),
    ("<html", HTML),
    ("<pre", HTML),
    ("<code", HTML),
    ("<<<<<<< ", CONFLICT),
    (r"{\rtf", RICH_TEXT),
    ("version https://git-lfs.", LFS_POINTER),
];

fn describe(line: &str) -> Option<&'static str> {
    let starts_with = |start: &str| line.get(..start.len()).is_some_and(|it| it.eq_ignore_ascii_case(start));
    let known = STARTS.iter().find(|(start, _)| starts_with(start));
    let is_here_document = line.starts_with("cat ") && line.contains("<<");
    known
        .map(|(_, message)| *message)
        .or(is_here_document.then_some(HERE_DOCUMENT))
}

/// Returns the wrapper on the first line that is not blank.
pub(crate) fn leading_wrapper(text: &str) -> Option<ParseError> {
    let (number, line) = (1..).zip(text.lines()).find(|(_, line)| !line.trim().is_empty())?;
    Some(ParseError::new(number, describe(line.trim_start())?))
}

/// Returns the Markdown fence or similar wrapper that explains why `text` does not parse, given the line of the
/// parser's error if that is known.
pub fn find_wrapper(text: &str, error_line: Option<usize>) -> Option<SyntaxError> {
    blame_wrapper(text, error_line).map(SyntaxError::from)
}

pub(crate) fn blame_wrapper(text: &str, error_line: Option<usize>) -> Option<ParseError> {
    leading_wrapper(text).or_else(|| {
        // After a `=`, an unindented line may be inside a string of TOML or dotenv. In YAML, such lines are indented.
        let mut may_be_quoted = false;
        (1..).zip(text.lines()).find_map(|(number, line)| {
            let message = describe(line).filter(|_| !may_be_quoted || error_line == Some(number));
            may_be_quoted |= line.contains('=');
            Some(ParseError::new(number, message?))
        })
    })
}

/// Returns the first wrapper that properties or INI would take for a key, because they accept almost any line.
pub(crate) fn wrapper_read_as_key(text: &str) -> Option<ParseError> {
    let mut is_continued = false;
    (1..).zip(text.lines()).find_map(|(number, line)| {
        let is_setting = is_continued || line.contains('=') || line.contains(": ");
        is_continued = line.ends_with('\\');
        let message = describe(line).filter(|_| !is_setting)?;
        Some(ParseError::new(number, message))
    })
}
