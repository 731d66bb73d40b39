//! Checks for code that rustfmt skips. If one part of a statement cannot be made to fit, usually a string literal,
//! rustfmt silently leaves the whole statement as it is, and `cargo fmt --check` accepts any layout there.
//!
//! The check widens one gap between tokens on each line, runs rustfmt, and reports the gaps that are still wide.

use std::io::{self, Write as _};
use std::ops::Range;
use std::process::{Command, Stdio};

use crate::{Finding, TrackedFile, repository_root, source};

/// The `max_width` of `rustfmt.toml`.
const MAX_WIDTH: usize = 120;

/// A literal of this length may fit where it is written, but not where rustfmt would indent it to.
const LONG_LITERAL: usize = 80;

/// The macros whose arguments are checked. Others, such as `json!`, may have a syntax that rustfmt cannot parse.
const EXPRESSION_MACROS: [&str; 16] = [
    "anyhow",
    "assert",
    "assert_eq",
    "assert_ne",
    "bail",
    "concat",
    "ensure",
    "eprintln",
    "format",
    "format_args",
    "panic",
    "println",
    "unreachable",
    "vec",
    "write",
    "writeln",
];

/// After these keywords, `!` is a negation rather than part of a macro call.
const KEYWORDS: [&str; 6] = ["break", "if", "in", "match", "return", "while"];

const WIDE_GAP: &str = "  ";

/// Starting rustfmt costs more than formatting a file, so all files go through one process, with this between them.
const FILE_SEPARATOR: &str = "\nstruct NextFile;\n";

const ADVICE: &str = "rustfmt skips the code from here on: break the long literal with a backslash at the end of the \
                      line. If there is none, break a long macro call, or move a raw string or a comment out of the \
                      expression";

/// Reports the first line of each stretch of skipped code. To save time, only files with a long line are checked.
///
/// # Errors
/// If rustfmt cannot be run, or cannot parse a file.
pub fn check(files: &[TrackedFile]) -> io::Result<Vec<Finding>> {
    let sources = files.iter().filter(|file| file.has_extension("rs"));
    let suspects: Vec<_> = sources.filter(|file| file.text.lines().any(may_not_fit)).collect();
    let widened: Vec<_> = suspects.iter().map(|file| widen_gaps(&file.text)).collect();
    // Inner attributes and comments are only allowed at the start of the input, so they become outer ones.
    let input = widened
        .join(FILE_SEPARATOR)
        .replace("\n//!", "\n// ")
        .replace("\n#![", "\n#[");
    let output = rustfmt(&input)?;
    let mut findings = Vec::new();
    for (file, text) in suspects.iter().zip(output.split(FILE_SEPARATOR)) {
        let lines = skipped_lines(text.trim_start());
        findings.extend(lines.into_iter().map(|line| Finding::new(&file.path, line, ADVICE)));
    }
    Ok(findings)
}

fn may_not_fit(line: &str) -> bool {
    let has_long_literal = || line.split('"').skip(1).any(|part| part.len() >= LONG_LITERAL);
    line.len() > LONG_LITERAL && !line.trim_start().starts_with("//") && (line.len() >= MAX_WIDTH || has_long_literal())
}

fn widen_gaps(text: &str) -> String {
    let (mut widened, mut copied) = (String::new(), 0);
    for gap in gaps(text) {
        widened.extend([&text[copied..gap.start], WIDE_GAP]);
        copied = gap.end;
    }
    widened + &text[copied..]
}

/// The first line of each run of gaps that are still wide in the output of rustfmt.
fn skipped_lines(formatted: &str) -> Vec<usize> {
    let (mut lines, mut was_wide) = (Vec::new(), false);
    for gap in gaps(formatted) {
        let is_wide = gap.len() >= WIDE_GAP.len();
        if is_wide && !was_wide {
            lines.push(formatted[..gap.end].lines().count());
        }
        was_wide = is_wide;
    }
    lines
}

/// The first gap of each line that rustfmt should normalize: spaces between two tokens, or the place before a `(`.
fn gaps(text: &str) -> Vec<Range<usize>> {
    let (tokens, spans): (Vec<_>, Vec<_>) = source::tokenize_with_spans(text).into_iter().unzip();
    let (mut found, mut verbatim_until, mut line_has_gap) = (Vec::new(), 0, false);
    for at in 0..tokens.len().saturating_sub(1) {
        if at >= verbatim_until {
            verbatim_until = at + verbatim_length(&tokens[at..]);
        }
        let gap = spans[at].end..spans[at + 1].start;
        let between = &text[gap.clone()];
        if between.contains('\n') {
            line_has_gap = false;
        } else if !line_has_gap
            && at + 1 >= verbatim_until
            && between.bytes().all(|byte| byte == b' ')
            && (!between.is_empty() || tokens[at + 1] == "(")
        {
            found.push(gap);
            line_has_gap = true;
        }
    }
    found
}

/// Number of tokens at the start of `tokens` that rustfmt may rightly leave as they are: an attribute, a macro, an
/// item that opts out, or a constant that is only a literal.
fn verbatim_length(tokens: &[&str]) -> usize {
    let item = match tokens {
        ["pub", "(", _, ")", item @ ..] | ["pub", item @ ..] | item => item,
    };
    if matches!(item, ["const", _, ":", "&", "str", "=", "\"", ";", ..]) {
        return source::item_length(tokens);
    }
    let is_verbatim_macro = |name: &str| {
        name.starts_with(char::is_alphabetic) && !KEYWORDS.contains(&name) && !EXPRESSION_MACROS.contains(&name)
    };
    let bracket = match tokens {
        ["#", "[", "rustfmt", "::", "skip", "]", ..] => return source::item_length(tokens),
        ["#", "[", ..] => 1,
        ["#", "!", "[", ..] => 2,
        ["macro_rules", "!", ..] => 3,
        [name, "!", "(" | "[" | "{", ..] if is_verbatim_macro(name) => 2,
        _ => return 0,
    };
    // The contents end at the bracket that closes the opening one, whatever commas and semicolons come first.
    let mut depth = 0_usize;
    let closing = tokens.iter().skip(bracket).position(|token| {
        match *token {
            "(" | "[" | "{" => depth += 1,
            ")" | "]" | "}" => depth = depth.saturating_sub(1),
            _ => {}
        }
        depth == 0
    });
    closing.map_or(tokens.len(), |closing| bracket + closing + 1)
}

fn rustfmt(input: &str) -> io::Result<String> {
    let mut child = Command::new("rustfmt")
        .args(["--edition", "2024"])
        .current_dir(repository_root())
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .map_err(|error| io::Error::other(format!("run rustfmt: {error}")))?;
    // This cannot deadlock, because rustfmt reads all of its input before it prints anything.
    let written = child.stdin.take().map(|mut stdin| stdin.write_all(input.as_bytes()));
    let output = child.wait_with_output()?;
    if !output.status.success() {
        let errors = String::from_utf8_lossy(&output.stderr);
        return Err(io::Error::other(format!(
            "rustfmt failed; `cargo fmt --all` names the file:\n{errors}"
        )));
    }
    written.transpose()?;
    String::from_utf8(output.stdout).map_err(io::Error::other)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A file whose `body` starts on line 4. `LONG` stands for more words than fit on a line.
    fn file(path: &str, body: &str) -> TrackedFile {
        let body = body.replace("LONG", &"word ".repeat(30));
        TrackedFile::new(path, &format!("//! A job.\n\nfn f() {{\n{body}\n}}\n"))
    }

    fn reported_lines(body: &str) -> Vec<usize> {
        let findings = check(&[file("a.rs", body)]).expect("rustfmt runs");
        findings.iter().map(|finding| finding.line).collect()
    }

    #[test]
    fn skipped_match_is_reported_once() {
        let body = r#"    let a = 1;
    match a {
        0 => Ok(()),
_ => Err(Reason::Taken.with(format!("LONG"))),
    }"#;
        assert_eq!(reported_lines(body), [5]);
    }

    #[test]
    fn skipped_one_line_statement_is_reported() {
        assert_eq!(reported_lines(r#"    lines.push("LONG").unwrap();"#), [4]);
    }

    #[test]
    fn finding_names_its_file_and_the_way_out() {
        let files = [
            file("a.rs", r#"    let a = "LONG";"#),
            TrackedFile::new("b.md", &"word ".repeat(30)),
            file("c.rs", r#"    lines.push("LONG").unwrap();"#),
        ];
        let findings = check(&files).expect("rustfmt runs");
        assert_eq!(findings, [Finding::new("c.rs", 4, ADVICE)]);
    }

    #[test]
    fn literal_broken_with_a_backslash_is_accepted() {
        let half = "word ".repeat(18);
        let body = format!(
            "    lines\n        .push(\n            \"{half}\\\n             {half}\",\n        )\n        .unwrap();"
        );
        assert_eq!(reported_lines(&body), [0; 0]);
    }

    #[test]
    fn json_bodies_raw_strings_and_long_comments_are_accepted() {
        let body = r##"    // LONG
    let a = json!({"a":  [1,  2],
        "b": "LONG"});
    let b = r#"a  (b)
LONG"#;
    let c = 1; /* a  b */"##;
        assert_eq!(reported_lines(body), [0; 0]);
    }

    #[test]
    fn item_that_opts_out_is_accepted() {
        let body = "    #[rustfmt::skip]\n    let table = [\n        (1,  \"LONG\"),\n    ];";
        assert_eq!(reported_lines(body), [0; 0]);
    }

    #[test]
    fn constant_that_is_only_a_literal_is_accepted() {
        let body = "    const A: &str = \"\\\nLONG\";\n    pub(crate) const B: &str = \"\\\nLONG\";";
        assert_eq!(reported_lines(body), [0; 0]);
    }

    #[test]
    fn syntax_error_fails_the_check() {
        assert!(check(&[file("a.rs", r#"    let = "LONG";"#)]).is_err());
    }
}
