//! Converts between the two spellings of a nested key: people write and read `db/url`, which is stored as `db¦url`.

use std::borrow::Cow;

/// Stands for a slash in a stored key, which cannot contain one. Consul's readers get a slash again. It is one character, the
/// broken bar, because real keys contain every ASCII separator.
pub const FOLDER_SEPARATOR: &str = "¦";

/// Returns the stored spelling of a key, or of a part or pattern of one.
pub fn to_stored(text: &str) -> Cow<'_, str> {
    replace(text, "/", FOLDER_SEPARATOR)
}

/// Returns a key, or a message that names keys, with slashes.
pub fn to_shown(text: &str) -> Cow<'_, str> {
    replace(text, FOLDER_SEPARATOR, "/")
}

/// Like [`to_shown`], for a finished message. Apply must not call it: its texts are stored and hashed.
pub fn show_keys(message: String) -> String {
    if message.contains(FOLDER_SEPARATOR) {
        to_shown(&message).into_owned()
    } else {
        message
    }
}

fn replace<'a>(text: &'a str, from: &str, to: &str) -> Cow<'a, str> {
    if text.contains(from) {
        Cow::Owned(text.replace(from, to))
    } else {
        Cow::Borrowed(text)
    }
}
