//! Writes dotenv files. Parsers disagree about quoting, so there is one [`Dialect`] per family of parsers.
//!
//! `docs/reference/formats.md` has the rules for names and values, and how each parser reads them.

use confman_core::ids::ConfigKey;
use confman_core::setting_name::FOLDER_SEPARATOR;

use super::{Entry, Layout, RenderError, RenderOutput, normalize_separators, to_flat_text};

/// Variables that bash does not let a file set, or that have a special meaning to it.
const RESERVED_VARIABLES: [&str; 23] = [
    "_",
    "BASHOPTS",
    "BASHPID",
    "BASH_ARGC",
    "BASH_ARGV",
    "BASH_COMMAND",
    "BASH_LINENO",
    "BASH_SOURCE",
    "BASH_SUBSHELL",
    "BASH_VERSINFO",
    "DIRSTACK",
    "EPOCHREALTIME",
    "EPOCHSECONDS",
    "EUID",
    "FUNCNAME",
    "GROUPS",
    "IFS",
    "LINENO",
    "PPID",
    "PS4",
    "RANDOM",
    "SHELLOPTS",
    "UID",
];

/// Variables whose value bash evaluates as arithmetic, which runs the command in `a[$(command)]`.
const ARITHMETIC_VARIABLES: [&str; 5] = ["HISTCMD", "MAILCHECK", "OPTIND", "SECONDS", "SRANDOM"];

/// Longest line, with its line feed, that Docker and kustomize read.
const MAX_DOCKER_LINE_BYTES: usize = 64 * 1024;

/// The family of parsers that a dotenv file is written for.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, strum::Display, strum::EnumString, strum::VariantNames,
)]
#[strum(serialize_all = "lowercase")]
pub enum Dialect {
    /// A POSIX shell that sources the file (`set -a; . ./file`). Where possible, values are quoted so that
    /// python-dotenv and Node read the same.
    #[default]
    Sh,
    /// `docker --env-file` and kustomize, which take everything after `=` as it is.
    Docker,
    /// Node's dotenv package and `node --env-file`, which have three kinds of quotes and no escapes.
    Node,
}

/// Renders one variable per entry, in the order given. Entries that cannot be rendered are listed in trailing comments.
pub fn render<'e>(entries: impl IntoIterator<Item = Entry<'e>>, dialect: Dialect) -> RenderOutput<String> {
    let (mut output, mut omitted) = (String::new(), Vec::new());
    for named in Layout::Dotenv(dialect).assign_names(entries) {
        match named.and_then(|(name, entry)| dialect.render_line(&name, entry)) {
            Ok(line) => output.push_str(&line),
            Err(error) => omitted.push(error),
        }
    }
    // Put the comments last, so that a parser that fails on a comment loses no variables.
    let comment = |error: &RenderError| format!("# left out {}: {error}\n", error.key());
    output.extend(omitted.iter().map(comment));
    RenderOutput { output, omitted }
}

/// Returns a key's variable name: `Logging:LogLevel` becomes `Logging__LogLevel`, `routes[0].id` becomes `routes_0_id`,
/// and `2fa` becomes `_2fa`.
pub fn variable_name(key: &str) -> String {
    let name = normalize_separators(key, '_').replace(|it: char| !it.is_ascii_alphanumeric(), "_");
    if name.starts_with(|first: char| first.is_ascii_digit()) {
        format!("_{name}")
    } else {
        name
    }
}

impl Dialect {
    /// Returns the variable name of `key`, or an error if this dialect does not allow the name.
    pub(super) fn checked_variable_name(self, key: &ConfigKey) -> Result<String, RenderError> {
        if !key.as_str().split(FOLDER_SEPARATOR).all(str::is_ascii) {
            let reason = "has a character outside ASCII, which the name of an environment variable cannot have";
            let key = key.clone();
            return Err(RenderError::InvalidName { key, reason });
        }
        let name = variable_name(key.as_str());
        if self == Self::Sh && RESERVED_VARIABLES.contains(&name.as_str()) {
            return Err(RenderError::ReservedName { key: key.clone(), name });
        }
        Ok(name)
    }

    pub(super) fn render_line(self, name: &str, (key, value): Entry<'_>) -> Result<String, RenderError> {
        let text = to_flat_text(value);
        if text.contains('\0') {
            return Err(RenderError::ZeroByte { key: key.clone() });
        }
        let written = match self {
            Self::Sh if ARITHMETIC_VARIABLES.contains(&name) && text.parse::<u32>().is_err() => {
                Err("is not a whole number, and a shell would evaluate it under this name")
            }
            Self::Sh => Ok(quote_for_sh(&text)),
            Self::Docker => check_for_docker(name, text),
            Self::Node => quote_for_node(text),
        };
        let invalid = |reason| {
            let key = key.clone();
            RenderError::InvalidValue { key, reason }
        };
        Ok(format!("{name}={}\n", written.map_err(invalid)?))
    }
}

/// Returns `true` if every parser reads `text` verbatim without quotes.
fn is_safe_unquoted(text: &str) -> bool {
    text.chars().all(|it| {
        if it.is_ascii() {
            it.is_ascii_alphanumeric() || "_./:@%+,-=?*^[]".contains(it)
        } else {
            !is_trimmed_by_parsers(it)
        }
    })
}

/// Returns `true` for characters that some parser trims or treats as a line ending.
fn is_trimmed_by_parsers(it: char) -> bool {
    it.is_whitespace() || it.is_control() || it == '\u{feff}'
}

fn quote_for_sh(text: &str) -> String {
    // Write trailing backslashes outside the quotes: python-dotenv treats a backslash before the closing quote as an
    // escape, and loses the variables that follow.
    let stem = text.trim_end_matches('\\');
    let backslashes = r"\\".repeat(text.len() - stem.len());
    if is_safe_unquoted(stem) {
        return format!("{stem}{backslashes}");
    }
    // python-dotenv unescapes `\\` even in single quotes, so such text needs double quotes. That fails if the text has
    // a dollar sign or a backtick, because python-dotenv keeps the backslash that escapes them.
    let python_needs_double_quotes = stem.contains(r"\\") && !stem.contains(['$', '`']);
    if !(stem.contains('\'') || python_needs_double_quotes) {
        return format!("'{stem}'{backslashes}");
    }
    let mut escaped = String::new();
    for it in stem.chars() {
        if matches!(it, '\\' | '"' | '$' | '`') {
            escaped.push('\\');
        }
        escaped.push(it);
    }
    format!("\"{escaped}\"{backslashes}")
}

fn check_for_docker(name: &str, text: String) -> Result<String, &'static str> {
    if text.contains(['\n', '\r']) {
        return Err("has a line break, which Docker and kustomize cannot read");
    }
    if text.contains(|it| matches!(it, '\u{7f}'..='\u{9f}' | '\u{fffe}' | '\u{ffff}')) {
        return Err("has a control character that kustomize cannot read");
    }
    if name.len() + text.len() + "=\n".len() > MAX_DOCKER_LINE_BYTES {
        return Err("makes a line longer than the 64 KiB that Docker and kustomize read");
    }
    Ok(text)
}

fn quote_for_node(text: String) -> Result<String, &'static str> {
    if text.contains('\r') {
        return Err("has a carriage return, which Node cannot read");
    }
    if is_safe_unquoted(&text) {
        return Ok(text);
    }
    // Within double quotes `\n` and `\r` are line breaks, and the dotenv package may read past a quote after a backslash.
    let has_escape = text.contains(r"\n") || text.contains(r"\r");
    let fits = |quote: &char| !(text.contains(*quote) || text.ends_with('\\') || (*quote == '"' && has_escape));
    let quotes = ['\'', '"', '`'];
    if let Some(quote) = quotes.into_iter().find(fits) {
        return Ok(format!("{quote}{text}{quote}"));
    }
    let ends_early = text.contains(['#', '\n', '\u{2028}', '\u{2029}']);
    if ends_early || text.starts_with(quotes) || text.trim_matches(is_trimmed_by_parsers) != text {
        return Err("needs quotes, and none of Node's three kinds can hold it");
    }
    Ok(text)
}

#[cfg(test)]
mod tests {
    use confman_core::value::ConfigValue;

    use super::*;

    fn text(text: &str) -> ConfigValue {
        ConfigValue::from_text(text).expect("small")
    }

    fn rendered(dialect: Dialect, entries: &[(&str, ConfigValue)]) -> RenderOutput<String> {
        let key = |name| ConfigKey::parse(name).expect("a key");
        let entries: Vec<_> = entries.iter().map(|(name, value)| (key(name), value)).collect();
        render(entries.iter().map(|(key, value)| (key, *value)), dialect)
    }

    #[test]
    fn every_value_type_renders_expected_line() {
        let json = |text| ConfigValue::from_json_text(text).expect("JSON");
        let entries = [
            ("rate-limit", json("1000")),
            ("2fa", json("true")),
            ("none", json("null")),
            ("limits", json("{\"a\": [1, \"x\"]}")),
            ("logo", ConfigValue::from_bytes(vec![0, 159, 146, 150]).expect("small")),
        ];
        let expected = "rate_limit=1000\n_2fa=true\nnone=null\nlimits='{\"a\":[1,\"x\"]}'\nlogo=AJ+Slg==\n";
        assert_eq!(rendered(Dialect::Sh, &entries).into_complete().as_deref(), Ok(expected));
    }

    #[test]
    fn each_dialect_quotes_values_correctly() {
        for (dialect, value, expected) in [
            (Dialect::Sh, "", ""),
            (Dialect::Sh, "Zürich", "Zürich"),
            (Dialect::Sh, "Corner Shop", "'Corner Shop'"),
            (Dialect::Sh, r"C:\new\reports", r"'C:\new\reports'"),
            (Dialect::Sh, r"^\d+$", r"'^\d+$'"),
            (Dialect::Sh, r"\\server\share", r#""\\\\server\\share""#),
            (Dialect::Sh, "it's $HOME", r#""it's \$HOME""#),
            (Dialect::Docker, "Corner Shop", "Corner Shop"),
            (Dialect::Node, r#"{"msg":"it's"}"#, r#"`{"msg":"it's"}`"#),
        ] {
            let file = rendered(dialect, &[("V", text(value))]).into_complete();
            assert_eq!(file, Ok(format!("V={expected}\n")));
        }
    }

    #[test]
    fn sh_omits_values_that_bash_would_execute() {
        for key in ["OPTIND", "HISTCMD", "SRANDOM", "SECONDS", "MAILCHECK", "PS4"] {
            let file = rendered(Dialect::Sh, &[(key, text("a[$(id)]"))]);
            assert!(file.omitted.len() == 1 && !file.output.contains("$(id)"), "{file:?}");
        }
        let number = rendered(Dialect::Sh, &[("SECONDS", text("30"))]);
        assert_eq!(number.into_complete().as_deref(), Ok("SECONDS=30\n"));
    }

    #[test]
    fn names_follow_spring_and_dotnet() {
        for (key, name) in [
            (
                "Logging:LogLevel:Microsoft.AspNetCore",
                "Logging__LogLevel__Microsoft_AspNetCore",
            ),
            ("routes[0].id", "routes_0_id"),
            ("grid[0][1]", "grid_0_1"),
            ("level.Outer$Inner", "level_Outer_Inner"),
            ("a > b", "a___b"),
            (".env", "_env"),
        ] {
            assert_eq!(variable_name(key), name);
        }
    }

    #[test]
    fn unrenderable_key_is_reported_and_others_kept() {
        let keys = ["UID", "a-b", "a.b", "c_d", "c-d", "Größe"];
        let mut entries = keys.map(|key| (key, text(key))).to_vec();
        entries.push(("zero", text("a\0b")));
        let file = rendered(Dialect::Sh, &entries);
        let omitted: Vec<_> = file.omitted.iter().map(|error| error.key().as_str()).collect();
        assert_eq!(omitted, ["UID", "a.b", "c-d", "Größe", "zero"]);
        let (variables, comments) = file.output.split_once('#').expect("comments");
        assert_eq!(variables, "a_b=a-b\nc_d=c_d\n");
        assert!(comments.contains("# left out a.b: the keys a-b and a.b would both be named a_b\n"));
        let docker = rendered(Dialect::Docker, &[("UID", text("1000"))]);
        assert_eq!(docker.into_complete().as_deref(), Ok("UID=1000\n"));
    }
}
