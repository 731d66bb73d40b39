//! Heuristics that detect values that look like credentials, by their name or their content.

mod placeholders;
mod references;

use std::collections::BTreeSet;

use confman_core::value::ConfigValue;

use self::placeholders::{is_label, is_placeholder, split_words};
use self::references::{is_lookup, is_not_literal, names_secret, names_variable_or_file, variable_name};
use crate::decode::decode;
use crate::limits;
use crate::message::Message;
use crate::tree::{Members, Node, Path, Value};
use crate::write::to_flat_text;

/// What separates the settings in one line, as in a connection string.
const SETTING_SEPARATORS: [char; 4] = [';', '&', ',', '?'];
/// A name that ends with one of these words suggests a credential.
const CREDENTIAL_WORDS: [&str; 10] = [
    "apikey",
    "credentials",
    "pass",
    "passphrase",
    "passwd",
    "password",
    "pwd",
    "secret",
    "secretkey",
    "token",
];
/// A name that ends with one of these words followed by `key`, such as `access_key`, suggests a credential.
const KEY_QUALIFIERS: [&str; 11] = [
    "access",
    "account",
    "api",
    "app",
    "auth",
    "encryption",
    "license",
    "master",
    "private",
    "secret",
    "signing",
];
/// After these words, as in `max_token` or `first_pass`, a token or a pass is no credential.
const COUNTING_WORDS: [&str; 4] = ["first", "max", "min", "multi"];
/// Prefixes of well-known tokens, each with the minimum length of a complete token.
const TOKEN_PREFIXES: [(&str, usize); 16] = [
    ("AKIA", 20),
    ("ASIA", 20),
    ("AIza", 39),
    ("eyJhbGci", 40),
    ("eyJ0eXAi", 40),
    ("ghp_", 40),
    ("gho_", 40),
    ("ghs_", 40),
    ("github_pat_", 40),
    ("glpat-", 26),
    ("hvs.", 28),
    ("rk_live_", 24),
    ("sk_live_", 24),
    ("sk-", 40),
    ("xoxb-", 24),
    ("xoxp-", 24),
];

/// Returns the line number, starting at 1, on which `text`, the value of the setting `name`, seems to contain a
/// credential.
///
/// Settings nested inside the text are checked too, as in a connection string or a whole file.
pub fn find_credential(name: &str, text: &str) -> Option<usize> {
    scan_text(name, text).map(|(_, line)| line)
}

/// Returns `true` if `after`, the new value of the setting `name`, has a credential in a setting that `before` lacks.
pub fn adds_credential(name: &str, before: &str, after: &str) -> bool {
    let is_separator = |character: char| character == '\n' || SETTING_SEPARATORS.contains(&character);
    let known: BTreeSet<_> = before.split(is_separator).map(str::trim).collect();
    let is_new = |setting: &&str| !known.contains(setting.trim_end_matches(is_separator).trim());
    let added: String = after.split_inclusive(is_separator).filter(is_new).collect();
    matches!(scan_text(name, &added), Some((Match::Credential, _)))
}

/// Returns `true` if a stored value is a credential, or a reference to one.
pub(crate) fn holds_credential(name: &str, value: &ConfigValue) -> bool {
    let text = to_flat_text(value);
    ConfigValue::from_reference(&text).is_ok() || matches!(scan_text(name, &text), Some((Match::Credential, _)))
}

/// What was found where a credential could be. The more serious one sorts first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Match {
    Credential,
    /// An example value such as `your-api-key`, a name such as `$api_key`, or a label such as `Forgot your password?`.
    Placeholder,
}

impl Match {
    fn for_value(value: &str) -> Self {
        let is_name = variable_name(value).is_some_and(is_placeholder) || names_variable_or_file(value);
        if is_name || is_placeholder(value) || is_lookup(value) {
            Self::Placeholder
        } else {
            Self::Credential
        }
    }
}

/// Returns the first of the most serious matches in `text`, with its line number.
fn scan_text(name: &str, text: &str) -> Option<(Match, usize)> {
    let is_word = |character: char| character.is_ascii_alphanumeric() || "_-.".contains(character);
    let key_match = if has_only_example_keys(text) {
        Match::Placeholder
    } else {
        Match::Credential
    };
    let by_content = text.lines().zip(1..).filter_map(|(line, number)| {
        let tokens = line
            .split(|character| !is_word(character))
            .filter(|word| is_known_token(word));
        let values = tokens.chain(line.split("://").skip(1).filter_map(url_password));
        let settings = line.split(SETTING_SEPARATORS).filter_map(match_setting);
        let private_key = line.contains("PRIVATE KEY-----").then_some(key_match);
        Some((
            values.map(Match::for_value).chain(settings).chain(private_key).min()?,
            number,
        ))
    });
    by_content
        .chain(match_by_name(name, text).map(|found| (found, 1)))
        .min()
}

/// Returns `true` if `text` has the end of a PEM block, but nothing as long as a line of a key.
fn has_only_example_keys(text: &str) -> bool {
    let mut base64_runs = text.split(|it: char| !it.is_ascii_alphanumeric() && !"+/".contains(it));
    text.contains("-----END ") && base64_runs.all(|run| run.len() < 40)
}

/// Where a match is.
pub(crate) struct Finding {
    /// The full name of the value.
    pub(crate) path: String,
    line: usize,
    /// Set if the file escapes or folds the lines of the value, so that `line` is only where it starts.
    line_of_value: Option<usize>,
}

impl Finding {
    fn new(path: Path<'_>, node: &Node, line_of_value: usize) -> Self {
        let exact = node.line_in_file(line_of_value);
        Self {
            path: path.to_name(),
            line: exact.unwrap_or(node.line),
            line_of_value: (exact.is_none() && line_of_value > 1).then_some(line_of_value),
        }
    }

    /// Names the place inside a value that is not part of a file: its path and, after the first, its line.
    pub(crate) fn place(&self) -> String {
        match self.line_of_value.unwrap_or(self.line) {
            0 | 1 => self.path.clone(),
            line => format!("{}, line {line}", self.path),
        }
    }

    pub(crate) fn locate(&self, mut message: Message) -> Message {
        if let Some(line) = self.line_of_value {
            message.text = format!("{} (line {line} of the value)", message.text);
        }
        message.at_line(self.line)
    }
}

/// The first matches in one value.
#[derive(Default)]
pub(crate) struct Findings {
    pub(crate) credentials: Vec<Finding>,
    pub(crate) placeholders: Vec<Finding>,
    is_translation: bool,
}

impl Findings {
    /// Scans `node`, the value of the key `name`. If its file [`is_translation`], a mere word counts as a label.
    pub(crate) fn scan(name: &str, node: &Node, is_translation: bool) -> Self {
        let mut findings = Self {
            is_translation,
            ..Self::default()
        };
        findings.scan_node(name, Path::Root(name), node);
        findings
    }

    pub(crate) fn must_mask(&self, path: Path<'_>) -> bool {
        if self.credentials.is_empty() {
            return false;
        }
        let name = path.to_name();
        self.credentials.len() == limits::MAX_MESSAGES || self.credentials.iter().any(|found| found.path == name)
    }

    fn scan_node(&mut self, name: &str, path: Path<'_>, node: &Node) {
        if let Value::Map(members) = &node.value {
            // Kubernetes manifests and Helm charts list an environment variable as `{name: …, value: …}`.
            let variable = node.member("name").and_then(|name| name.value.scalar_text());
            for (name, member) in members {
                let setting = variable.filter(|_| name == "value").unwrap_or(name);
                self.scan_node(setting, Path::Member(&path, name), member);
            }
        } else if let Value::List(items) = &node.value {
            // The name is split into words again for each item, so keep only its last 64 bytes to bound the cost.
            let name = &name[name.ceil_char_boundary(name.len().saturating_sub(64))..];
            for (index, item) in items.iter().enumerate() {
                self.scan_node(name, Path::Item(&path, index), item);
            }
        } else if let Some((found, line)) = self.scan_scalar(name, node) {
            let list = match found {
                Match::Credential => &mut self.credentials,
                Match::Placeholder => &mut self.placeholders,
            };
            if list.len() < limits::MAX_MESSAGES {
                list.push(Finding::new(path, node, line));
            }
        }
    }

    fn scan_scalar(&self, name: &str, node: &Node) -> Option<(Match, usize)> {
        if let Value::Bytes(bytes) = &node.value {
            // Latin-1 and UTF-16 files are stored as binary, but still expose their credentials.
            let text = decode(bytes, Some("latin-1")).ok()?.text.replace('\0', "");
            let is_binary = text.contains(|it: char| it.is_ascii_control() && !it.is_whitespace());
            return scan_text(name, &text).filter(|_| !is_binary);
        }
        let text = node.value.scalar_text()?;
        let (found, line) = scan_text(name, text)?;
        let is_words = self.is_translation && !text.contains(|it: char| it.is_ascii_digit() || "=@_\n".contains(it));
        Some((if is_words { Match::Placeholder } else { found }, line))
    }
}

/// Returns `true` if at least ten values of a file, and most of them, are text for people.
pub(crate) fn is_translation(members: &Members) -> bool {
    let (mut labels, mut others) = (0_usize, 0_usize);
    let mut pending: Vec<&Node> = members.iter().map(|(_, node)| node).collect();
    while let Some(node) = pending.pop() {
        if let Value::Map(members) = &node.value {
            pending.extend(members.iter().map(|(_, node)| node));
        } else if node.value.scalar_text().is_some_and(is_label) {
            labels += 1;
        } else if node.value != Value::Null {
            others += 1;
        }
    }
    labels >= others.max(10)
}

fn match_by_name(name: &str, value: &str) -> Option<Match> {
    let words = split_words(name);
    let is_secret = match words.iter().map(String::as_str).collect::<Vec<_>>().as_slice() {
        // In nginx, these directives name upstreams.
        [.., "proxy" | "fastcgi" | "grpc" | "scgi" | "uwsgi", "pass"] | [] => false,
        [.., before, "pass" | "token"] if COUNTING_WORDS.contains(before) => false,
        [.., before, "key"] => KEY_QUALIFIERS.contains(before),
        [.., "secret", "key", "base"] => true,
        [.., last] => CREDENTIAL_WORDS.contains(last) || last.ends_with("password"),
    };
    if !is_secret || is_not_literal(value) {
        return None;
    }
    let is_passphrase = words.iter().rev().take(4).any(|word| word == "passphrase");
    let is_harmless = names_secret(&words, value) || (is_label(value) && !is_passphrase);
    Some(if is_harmless {
        Match::Placeholder
    } else {
        Match::for_value(value)
    })
}

fn is_known_token(word: &str) -> bool {
    let matches = |(prefix, length): &(&str, usize)| word.starts_with(prefix) && word.len() >= *length;
    TOKEN_PREFIXES.iter().any(matches) && word.contains(|character: char| character.is_ascii_digit())
}

/// Returns the password of the URL whose text after `://` is `rest`.
fn url_password(rest: &str) -> Option<&str> {
    let authority = rest.split(['/', ' ', '"', ',']).next().unwrap_or_default();
    let password = authority.rsplit_once('@').and_then(|(user, _)| user.split_once(':'));
    Some(password?.1).filter(|password| !is_not_literal(password))
}

/// Checks `text` if it is `name=value` or `name: value`.
fn match_setting(text: &str) -> Option<Match> {
    let separators = ["=", ": ", "\":"].into_iter();
    let separator = separators.filter_map(|separator| text.find(separator)).min();
    // A comparison in a script sets nothing.
    let separator = separator.filter(|at| !text[*at..].starts_with("== "));
    separator.and_then(|at| {
        let value = text[at + 1..].trim_start_matches([':', ' ']);
        // PHP and Ruby write `name => value`.
        let value = value.strip_prefix("> ").unwrap_or(value);
        let value = value.split(" #").next().unwrap_or_default();
        // In JSON on one line, brackets close after the last value.
        let value = if value.contains(['{', '[']) {
            value
        } else {
            value.trim_end_matches(['}', ']', ' '])
        };
        let value = value.trim().trim_matches(['"', '\'']);
        // Prose, such as "Enter your password: we never share it", is not a setting.
        let name = text[..at].trim().trim_start_matches(['#', '-', '{', ' ']);
        let name = name.strip_prefix("export ").unwrap_or(name);
        match_by_name(name, value).filter(|_| !name.contains(' '))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn credentials_are_found_by_name_and_by_content() {
        let token = format!("ghp_{}", "a1".repeat(18));
        for (name, text, line) in [
            ("DB_PASSWORD", "hunter2", 1),
            ("password", "admin", 1),
            ("password", "WinterIsHere26!", 1),
            ("password", "Winter 2026!", 1),
            ("password", "AcmeProdDbPass", 1),
            ("password", "Tr0ub4dor***9", 1),
            ("password", "k8Jq...Zp3vX9w", 1),
            ("password", "Password1", 1),
            ("password", "MySecret!", 1),
            ("password", "Müllerstraße", 1),
            ("password", "correct horse battery staple", 1),
            ("passphrase", "Correct horse battery staple", 1),
            ("token", "Bearer a1b2c3d4", 1),
            ("token", "Bearer qWeRtYuIoP", 1),
            ("url", "postgres://your-user:hunter2@example.com", 1),
            (".env", "TOKEN=changeme\nPASSWORD=hunter2", 2),
            ("PGPASSWORD", "123456", 1),
            ("password", "/k8Jq2Zp3vX9wAbCdEf0123==", 1),
            ("stripe.apiKey", "abcdef", 1),
            ("AWS_SECRET_ACCESS_KEY", "abcdef", 1),
            ("Db", "Host=db;Username=shop;Password=hunter2", 1),
            ("url", "postgres://shop:hunter2@db/shop", 1),
            ("url", "jdbc:mysql://db/shop?password=hunter2", 1),
            ("header", &format!("Bearer {token}"), 1),
            ("app.yaml", "db:\n  user: shop\n  password: hunter2\n", 3),
            ("app.json", "{\"user\":\"shop\",\"password\":\"hunter2\"}", 1),
            ("pem", "\n-----BEGIN EC PRIVATE KEY-----\n", 2),
        ] {
            assert_eq!(scan_text(name, text), Some((Match::Credential, line)), "{name}: {text}");
        }
    }

    #[test]
    fn only_new_or_changed_credentials_are_added() {
        for (name, before, after, expected) in [
            ("DB_PASSWORD", "", "hunter2", true),
            ("DB_PASSWORD", "hunter2", "hunter3", true),
            ("DB_PASSWORD", "hunter2", "hunter2", false),
            ("DB_PASSWORD", "", "changeme", false),
            ("app.yaml", "password: hunter2\n", "db:\n  password: hunter2\n", false),
            (
                "app.yaml",
                "password: hunter2\n",
                "password: hunter2\ntoken: a1b2c3d4\n",
                true,
            ),
            ("Db", "Host=a;Password=hunter2", "Host=b;Password=hunter2", false),
        ] {
            assert_eq!(adds_credential(name, before, after), expected, "{name}: {after}");
        }
    }

    #[test]
    fn example_values_and_labels_are_placeholders() {
        let values = "changeme|CHANGE_ME|your-s3-key-here|shop-client-secret|sk-xxxxxxxx|********|[db pass]|@db.pw@|\
            ./tls/key.pem|Password|Passwort|Mot de passe|Forgot your password?|Must have 8 characters.|密码|Пароль";
        let others = [
            ("auth.existingSecret", "shop-db"),
            ("url", "postgres://user:password@db/shop"),
            ("Db", "Host=db;Password=changeme"),
        ];
        for (name, text) in values.split('|').map(|value| ("password", value)).chain(others) {
            assert_eq!(scan_text(name, text), Some((Match::Placeholder, 1)), "{name}: {text}");
        }
    }

    #[test]
    fn references_and_ordinary_settings_are_not_credentials() {
        for (name, text) in [
            ("DB_PASSWORD", ""),
            ("REDIS_PASSWORD", "null"),
            ("password", "${DB_PASSWORD}"),
            ("password", "vault://shop/db#password"),
            ("TokenLifetimeMinutes", "120"),
            ("max_token", "4096"),
            ("first_pass", "lint"),
            ("password", "/run/secrets/db"),
            ("app.json", r#"{"mountToken":true}"#),
            ("cache.key", "orders"),
            ("url", "amqp://localhost:5672/a@b"),
            ("app.yaml", "password: ${DB_PASSWORD} # from the Secret\n"),
            ("hint", "Enter your password: we never share it"),
        ] {
            assert_eq!(find_credential(name, text), None, "{name}: {text}");
        }
    }
}
