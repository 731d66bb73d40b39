//! The formats `hostname` and `email`. RFC 1123 allows hyphens in the third and fourth places of a label, but the
//! validator's own checks reserve them for international names.

use std::sync::LazyLock;

use jsonschema::{Draft, Validator};
use serde_json::{Value, json};

/// The prefix of a label that encodes an international name.
const PUNYCODE_PREFIX: &str = "xn--";

static HOSTNAME: LazyLock<Option<Validator>> = LazyLock::new(|| built_in_check("hostname"));
static EMAIL: LazyLock<Option<Validator>> = LazyLock::new(|| built_in_check("email"));

fn built_in_check(format: &str) -> Option<Validator> {
    let options = jsonschema::options().should_validate_formats(true);
    options.build(&json!({ "format": format })).ok()
}

/// Returns the check of `format: hostname`. Before draft 7, a label need not be valid Punycode.
pub(super) fn hostname_check(draft: Draft) -> impl Fn(&str) -> bool + Send + Sync + 'static {
    let built_in = HOSTNAME.as_ref();
    let checks_punycode = draft >= Draft::Draft7;
    move |name: &str| satisfies(built_in, hide_reserved_hyphens(name, checks_punycode))
}

/// Returns the check of `format: email`.
pub(super) fn email_check() -> impl Fn(&str) -> bool + Send + Sync + 'static {
    let built_in = EMAIL.as_ref();
    move |address: &str| {
        let Some((user, domain)) = address.rsplit_once('@') else {
            return false;
        };
        satisfies(built_in, format!("{user}@{}", hide_reserved_hyphens(domain, true)))
    }
}

fn satisfies(check: Option<&Validator>, text: String) -> bool {
    let value = Value::String(text);
    check.is_some_and(|check| check.is_valid(&value))
}

/// Replaces the first of two reserved hyphens by a letter, which leaves every other fault of `name` in place.
fn hide_reserved_hyphens(name: &str, keeps_punycode: bool) -> String {
    let mut hidden = name.to_owned();
    let mut offset = 0;
    for label in name.split('.') {
        let start = label.get(..PUNYCODE_PREFIX.len()).unwrap_or_default();
        let is_kept = keeps_punycode && start.eq_ignore_ascii_case(PUNYCODE_PREFIX);
        if start.ends_with("--") && !is_kept {
            hidden.replace_range(offset + 2..offset + 3, "x");
        }
        offset += label.len() + 1;
    }
    hidden
}
