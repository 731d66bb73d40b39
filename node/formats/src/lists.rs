//! Recognises lists that are flattened into one key per item, such as `hosts[0]` or `Hosts:0`. Keys are written and
//! inherited one by one, so a shorter list would otherwise keep the tail of a longer one unnoticed.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use confman_core::ids::ConfigKey;
use confman_core::setting_name::FOLDER_SEPARATOR;

/// The separators that usually surround an index. Such a number may also be a name, so it only justifies a warning.
const USUAL_SEPARATORS: [&str; 4] = [":", "__", ".", FOLDER_SEPARATOR];

/// Returns the name and index of each list that `key` is in, outermost first. An index is in brackets, or is a whole
/// segment between one of `separators`.
pub(crate) fn positions<'k>(key: &'k str, separators: &[&str]) -> impl Iterator<Item = (&'k str, usize)> {
    // A longer name is rejected as a key, and would make the search quadratic.
    let key = if key.len() > ConfigKey::MAX_BYTES { "" } else { key };
    let masked = mask_brackets(key);
    key.char_indices().skip(1).filter_map(move |(at, _)| {
        let (list, rest) = key.split_at(at);
        let digits = match rest.strip_prefix('[') {
            Some(inner) => inner.split_once(']')?.0,
            None => separators
                .iter()
                .find_map(|it| masked.get(at..)?.strip_prefix(it)?.split(it).next())?,
        };
        Some((list, parse_index(digits)?))
    })
}

/// Replaces each byte between brackets with a slash, which no separator has. As in Spring, `hosts[a.example]` then has
/// no separator, and offsets stay valid for `name`.
pub(crate) fn mask_brackets(name: &str) -> Cow<'_, str> {
    if !name.contains(']') {
        return name.into();
    }
    let mut masked = String::with_capacity(name.len());
    for piece in name.split_inclusive(']') {
        match piece.strip_suffix(']').and_then(|it| it.rsplit_once('[')) {
            Some((before, inner)) => masked.extend([before, "[", &"/".repeat(inner.len()), "]"]),
            None => masked.push_str(piece),
        }
    }
    masked.into()
}

pub(crate) fn parse_index(digits: &str) -> Option<usize> {
    digits.parse().ok().filter(|index: &usize| index.to_string() == digits)
}

/// Returns the name of the outermost list that `key` seems to be in: `routes` for `routes[0].id` or `routes:0:id`.
pub fn outermost_list(key: &ConfigKey) -> Option<&str> {
    Some(positions(key.as_str(), &USUAL_SEPARATORS).next()?.0)
}

/// Returns the keys of `base` that continue a list past its end in `overrides`, by the name of the list.
pub fn trailing_items<'k>(
    overrides: impl IntoIterator<Item = &'k ConfigKey>,
    base: impl IntoIterator<Item = &'k ConfigKey>,
) -> BTreeMap<&'k str, BTreeSet<&'k ConfigKey>> {
    let mut indexes = BTreeMap::<&str, BTreeSet<usize>>::new();
    for key in overrides {
        // An empty list is flattened to a key of the list's own name.
        indexes.entry(key.as_str()).or_default();
        for (list, index) in positions(key.as_str(), &USUAL_SEPARATORS) {
            indexes.entry(list).or_default().insert(index);
        }
    }
    // With a gap, the numbers are names, as in `errors.404`, or single items are overridden on purpose.
    indexes.retain(|_, indexes| indexes.iter().copied().eq(0..indexes.len()));
    let (mut items, mut continued) = (BTreeMap::<&str, BTreeSet<&ConfigKey>>::new(), BTreeSet::<&str>::new());
    for key in base {
        let mut lists = positions(key.as_str(), &USUAL_SEPARATORS);
        let past_end = lists.find_map(|(list, index)| Some((list, index.checked_sub(indexes.get(list)?.len())?)));
        if let Some((list, distance)) = past_end {
            items.entry(list).or_default().insert(key);
            continued.extend((distance == 0).then_some(list));
        }
    }
    items.retain(|list, _| continued.contains(list));
    items
}

/// Names the first three of `items` for a message, and counts the rest.
pub fn summarize(items: &BTreeSet<&ConfigKey>) -> String {
    let first: Vec<_> = items.iter().take(3).map(|key| key.shown()).collect();
    match items.len() - first.len() {
        0 => first.join(", "),
        more => format!("{} and {more} more", first.join(", ")),
    }
}

/// The names that a file sets as a whole: its keys, and the lists that it is known to have.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ListNames {
    /// For each name, the separator before an index, if items may have one instead of brackets.
    names: BTreeMap<String, Option<String>>,
}

impl ListNames {
    pub(crate) fn add_list(&mut self, name: &str, separator: Option<&str>) {
        let known = self.names.entry(name.to_owned()).or_default();
        *known = known.take().or(separator.map(str::to_owned));
    }

    /// Adds the outermost list that `key` starts, or else the key, which replaces a list of its name.
    pub(crate) fn add_key(&mut self, key: &str, separator: Option<&str>) {
        match positions(key, separator.as_slice()).find(|(_, index)| *index == 0) {
            Some((list, _)) => self.add_list(list, separator),
            None => self.add_list(key, None),
        }
    }

    pub(crate) fn extend(&mut self, other: &Self) {
        for (name, separator) in &other.names {
            self.add_list(name, separator.as_deref());
        }
    }

    /// Returns the outermost of the names that is `key`, or that has `key` among its items.
    pub(crate) fn owner<'k>(&self, key: &'k str) -> Option<&'k str> {
        let ends = key.char_indices().map(|(at, it)| at + it.len_utf8());
        ends.take(ConfigKey::MAX_BYTES).map(|end| &key[..end]).find(|name| {
            self.names.get(*name).is_some_and(|separator| {
                *name == key || positions(key, separator.as_deref().as_slice()).any(|(list, _)| list == *name)
            })
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_items_that_continue_a_list_are_trailing() {
        let keys = |text: &str| -> Vec<ConfigKey> { text.split(' ').flat_map(ConfigKey::parse).collect() };
        for (overrides, base, expected) in [
            ("a[0]", "a[0] a[1] a[2] ab[1]", "a[1], a[2]"),
            ("a", "a[0] a[1] a[2] a[3]", "a[0], a[1], a[2] and 1 more"),
            ("A:0:Id", "A:0:Id A:0:Url A:1:Id", "A:1:Id"),
            ("A__0", "A__1", "A__1"),
            ("r[0].m[0]", "r[0].m[0] r[0].m[1]", "r[0].m[1]"),
            ("a[0] a[1]", "a[0] a[1]", ""),
            ("a[1]", "a[0] a[1] a[2]", ""),
            ("h[10.0.0.1]", "h[10.1.0.1]", ""),
            ("h[a.b].0", "h[a.b].1", "h[a.b].1"),
            ("error exit.0", "error.404 exit.137", ""),
        ] {
            let (overrides, base) = (keys(overrides), keys(base));
            let found: String = trailing_items(&overrides, &base).values().map(summarize).collect();
            assert_eq!(found, expected, "{overrides:?}");
        }
    }
}
