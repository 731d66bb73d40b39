//! Finds the places that contain a text, for an erasure. A masked value is never compared, so that the search cannot
//! confirm a guess of it.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use super::Row;
use crate::erasure::ErasureTarget;
use crate::ids::ConfigKey;
use crate::json;
use crate::state::StateView;

/// A JSON file inside a JSON value is escaped twice.
const MAX_ESCAPE_DEPTH: usize = 2;

/// The text to look for. It has neither `Debug` nor `Serialize`, which keeps it out of logs and commands.
pub struct TextSearch(String);

impl TextSearch {
    /// The allowed length of the text, in bytes. A shorter text would match all over the history.
    pub const LENGTH: RangeInclusive<usize> = 4..=16_384;

    /// Returns `None` unless the text has an allowed length.
    pub fn new(text: String) -> Option<Self> {
        Self::LENGTH.contains(&text.len()).then_some(Self(text))
    }

    /// Returns the places in `row` that contain the text. `is_marked` says whether a schema makes a key secret.
    pub fn find<V: StateView>(
        &self,
        view: &V,
        mut row: Row,
        is_marked: impl Fn(&ConfigKey) -> bool,
    ) -> Result<Vec<ErasureTarget>, V::Error> {
        let masked = masked_keys(view, &row)?;
        let mut parts = BTreeSet::new();
        for (part, key, value) in row.value_parts() {
            let is_hidden = value.protection().is_some() || masked.contains(&key) || is_marked(&key);
            if !is_hidden && self.is_in(&String::from_utf8_lossy(value.canonical_bytes()), MAX_ESCAPE_DEPTH) {
                parts.insert(part);
            }
        }
        for (part, text) in row.text_parts(view)? {
            if self.is_in(&text, MAX_ESCAPE_DEPTH) {
                parts.insert(part);
            }
        }
        let places = parts
            .into_iter()
            .map(|part| ErasureTarget::Place { row: row.id(), part });
        Ok(places.collect())
    }

    /// Writers of JSON differ in what they escape, so escaping the searched text would not do.
    fn is_in(&self, text: &str, depth: usize) -> bool {
        text.contains(&self.0) || (depth > 0 && json::unescape(text).is_some_and(|text| self.is_in(&text, depth - 1)))
    }
}

/// The keys of `row` that stay masked whatever the schemas say now.
fn masked_keys<V: StateView>(view: &V, row: &Row) -> Result<BTreeSet<ConfigKey>, V::Error> {
    let mut keys = BTreeSet::new();
    if let Row::Version(version) = row {
        keys.extend(version.is_secret().then(|| version.key.clone()));
    } else if let Row::Draft(draft) = row {
        if let Some(number) = view.entry(&draft.namespace, &draft.key)?.and_then(|entry| entry.live) {
            let live = view.version(&draft.namespace, &draft.key, number)?;
            keys.extend(live.is_none_or(|live| live.is_secret()).then(|| draft.key.clone()));
        }
    } else if let Some(request) = row.request() {
        // A stored response may be from before its request was masked.
        let current = view.request(&request.id)?;
        for known in current.iter().chain([request]) {
            for change in known.changes() {
                keys.extend(change.is_masked().then(|| change.key.clone()));
            }
        }
    }
    Ok(keys)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_is_found_however_json_escapes_it() {
        let search = TextSearch::new("a\"/&\n😀".to_owned()).expect("long enough");
        for (text, is_found) in [
            ("x a\"/&\n😀 y", true),
            (r#"\q a\"/&\n😀\"#, true),
            (r#"a\"\/\u0026\n\ud83d\uDE00"#, true),
            (r#"a\\\"/&\\n😀"#, true),
            (r#"A\"/&\n😀"#, false),
            (r"\u123é\é\ud83d\u", false),
        ] {
            assert_eq!(search.is_in(text, MAX_ESCAPE_DEPTH), is_found, "{text}");
        }
    }
}
