//! Tells what is known of a Spring setting before the application resolves it.

use std::borrow::Cow;

use super::budget::charge;

/// Replaces each placeholder such as `${PORT:80}` by its default. Returns `None` if only the application knows the value,
/// because a placeholder has no default or an empty one, or because the text is encrypted.
pub(super) fn resolve_defaults(text: &str) -> Option<Cow<'_, str>> {
    if text.starts_with("{cipher}") || (text.starts_with("ENC(") && text.ends_with(')')) {
        return None;
    }
    let mut resolved = Cow::Borrowed(text);
    // The last placeholder has no other inside it.
    while let Some((before, rest)) = resolved.rsplit_once("${") {
        let Some((placeholder, after)) = rest.split_once('}') else {
            break;
        };
        charge(resolved.len() as u64);
        let default = find_default(placeholder)?;
        resolved = Cow::Owned(format!("{before}{default}{after}"));
    }
    Some(resolved)
}

/// Returns whether the application gets something other than `text` itself.
pub(super) fn is_indirect(text: &str) -> bool {
    resolve_defaults(text).as_deref() != Some(text)
}

/// The colon in the address of a secret, such as `sm://name`, starts no default.
fn find_default(placeholder: &str) -> Option<&str> {
    let is_scheme = |scheme: &str| {
        scheme
            .chars()
            .all(|letter| matches!(letter, 'a'..='z' | '0'..='9' | '-' | '+'))
    };
    let address = placeholder.split_once("://").filter(|(scheme, _)| is_scheme(scheme));
    let (_, default) = address.map_or(placeholder, |(_, rest)| rest).split_once(':')?;
    (!default.is_empty()).then_some(default)
}
