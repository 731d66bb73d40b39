//! Heuristics that detect values that look like credentials, by their name or their content.

use crate::decode::{decode, guess_charset};
use crate::tree::{Node, Value};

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
    if is_credential_by_name(name, text) {
        return Some(1);
    }
    let has_credential = |line: &str| {
        let is_word = |character: char| character.is_ascii_alphanumeric() || "_-.".contains(character);
        line.contains("PRIVATE KEY-----")
            || line.split(|character| !is_word(character)).any(is_known_token)
            || line.split("://").skip(1).any(url_has_password)
            || line.split([';', '&', ',', '?']).any(is_credential_setting)
    };
    text.lines().position(has_credential).map(|index| index + 1)
}

/// Returns the line number of the first likely credential in `node`, the value of the setting `name`.
pub(crate) fn find_in_node(name: &str, node: &Node) -> Option<usize> {
    if let Value::Map(members) = &node.value {
        // Kubernetes manifests and Helm charts list an environment variable as `{name: …, value: …}`.
        let variable = || find_in_scalar(node.member("name")?.value.scalar_text()?, node.member("value")?);
        return variable().or_else(|| members.iter().find_map(|(name, member)| find_in_node(name, member)));
    }
    if let Value::List(items) = &node.value {
        // The name is split into words again for each item, so keep only its last 64 bytes to bound the cost.
        let name = &name[name.ceil_char_boundary(name.len().saturating_sub(64))..];
        return items.iter().find_map(|item| find_in_node(name, item));
    }
    find_in_scalar(name, node)
}

fn find_in_scalar(name: &str, node: &Node) -> Option<usize> {
    let line = if let Value::Bytes(bytes) = &node.value {
        // Latin-1 and UTF-16 files are stored as binary, but still expose their credentials, so decode and scan them.
        find_credential(name, &decode(bytes, Some(guess_charset(bytes)?)).ok()?.text)?
    } else {
        find_credential(name, node.value.scalar_text()?)?
    };
    Some(if node.line == 0 { line } else { node.line })
}

fn is_credential_by_name(name: &str, value: &str) -> bool {
    let words = split_words(name);
    let is_secret = match words.iter().map(String::as_str).collect::<Vec<_>>().as_slice() {
        // In nginx, these directives name upstreams.
        [.., "proxy" | "fastcgi" | "grpc", "pass"] | [] => false,
        [.., before, "key"] => KEY_QUALIFIERS.contains(before),
        [.., "secret", "key", "base"] => true,
        [.., last] => CREDENTIAL_WORDS.contains(last) || last.ends_with("password"),
    };
    is_secret && !is_placeholder(value)
}

/// Splits `DB_PASSWORD`, `db.password` or `dbPassword` into lower-case words.
fn split_words(name: &str) -> Vec<String> {
    let (mut words, mut previous) = (Vec::<String>::new(), ' ');
    for character in name.chars() {
        if character.is_ascii_alphabetic() {
            let continues_word =
                previous.is_ascii_alphabetic() && !(previous.is_lowercase() && character.is_uppercase());
            match words.last_mut().filter(|_| continues_word) {
                Some(word) => word.push(character.to_ascii_lowercase()),
                None => words.push(character.to_ascii_lowercase().to_string()),
            }
        }
        previous = character;
    }
    words
}

/// Returns `true` if `value` is not a literal secret: it is nearly empty, a keyword, a path or URL, a reference to a
/// variable or secret, or encrypted.
fn is_placeholder(value: &str) -> bool {
    const PREFIXES: [&str; 14] = [
        "${",
        "$(",
        "{{",
        "<",
        "%",
        "#{",
        "/",
        "{cipher}",
        "ENC(",
        "ENC[",
        "vault:",
        "keyvault:",
        "k8s://",
        "env://",
    ];
    const WORDS: [&str; 10] = [
        "null", "none", "true", "false", "yes", "off", "include", "omit", "required", "optional",
    ];
    let value = value.trim();
    let is_variable = |name: &str| name.chars().all(|it| it.is_ascii_uppercase() || it == '_');
    value.len() < 3
        || PREFIXES.iter().any(|start| value.starts_with(start))
        || WORDS.iter().any(|word| value.eq_ignore_ascii_case(word))
        || value.strip_prefix('$').is_some_and(is_variable)
        || value.starts_with("http://")
        || value.starts_with("https://")
}

fn is_known_token(word: &str) -> bool {
    let matches = |(prefix, length): &(&str, usize)| word.starts_with(prefix) && word.len() >= *length;
    TOKEN_PREFIXES.iter().any(matches) && word.contains(|character: char| character.is_ascii_digit())
}

/// Returns `true` if the URL whose text after `://` is `rest` has a password in its authority.
fn url_has_password(rest: &str) -> bool {
    let authority = rest.split(['/', ' ', '"', ',']).next().unwrap_or_default();
    let password = authority.rsplit_once('@').and_then(|(user, _)| user.split_once(':'));
    password.is_some_and(|(_, password)| !is_placeholder(password))
}

/// Returns `true` if `text` is `name=value` or `name: value` with a credential.
fn is_credential_setting(text: &str) -> bool {
    let separators = ["=", ": ", "\":"].into_iter();
    let separator = separators.filter_map(|separator| text.find(separator)).min();
    separator.is_some_and(|at| {
        let value = text[at + 1..].trim_start_matches([':', ' ']);
        let value = value.split(" #").next().unwrap_or_default();
        let value = value.trim().trim_matches(['"', '\'']);
        // Prose, such as "Enter your password: we never share it", is not a setting.
        let name = text[..at].trim().trim_start_matches(['#', '-', '{', ' ']);
        let name = name.strip_prefix("export ").unwrap_or(name);
        !name.contains(' ') && is_credential_by_name(name, value)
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
            ("PGPASSWORD", "123456", 1),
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
            assert_eq!(find_credential(name, text), Some(line), "{name}: {text}");
        }
    }

    #[test]
    fn placeholders_and_ordinary_settings_are_not_credentials() {
        for (name, text) in [
            ("DB_PASSWORD", ""),
            ("REDIS_PASSWORD", "null"),
            ("password", "${DB_PASSWORD}"),
            ("password", "vault://shop/db#password"),
            ("TokenLifetimeMinutes", "120"),
            ("cache.key", "orders"),
            ("url", "amqp://localhost:5672/a@b"),
            ("app.yaml", "password: ${DB_PASSWORD} # from the Secret\n"),
            ("hint", "Enter your password: we never share it"),
        ] {
            assert_eq!(find_credential(name, text), None, "{name}: {text}");
        }
    }
}
