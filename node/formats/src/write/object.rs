//! Writes keys and values as one JSON object. Values keep their stored text, so no number is rounded.

use std::collections::BTreeMap;

use confman_core::ids::ConfigKey;
use confman_core::setting_name::{FOLDER_SEPARATOR, to_shown};
use confman_core::value::ConfigValue;

use super::Entry;

/// Deeper folders stay part of a member's name, because JSON parsers limit their depth.
const MAX_LEVELS: usize = 16;

enum Member<'e> {
    Value(&'e ConfigValue),
    Folder(Folder<'e>),
}

type Folder<'e> = BTreeMap<String, Member<'e>>;

/// Renders a member for each key, named as the key is stored.
pub fn render_flat<'e>(entries: impl IntoIterator<Item = Entry<'e>>) -> String {
    let members = entries
        .into_iter()
        .map(|(key, value)| (key.as_str(), value.to_json_text()));
    render_members(members, "") + "\n"
}

/// Renders the key `db/url` as the member `url` of the object `db`.
///
/// If `db` is a key too, the entry that comes first gets the name, and the other becomes a member `db/url` or `db/`.
pub fn render_nested<'e>(entries: impl IntoIterator<Item = Entry<'e>>) -> String {
    let mut root = Folder::new();
    for (key, value) in entries {
        insert(&mut root, key.as_str(), value, MAX_LEVELS);
    }
    render_folder(&root, "") + "\n"
}

/// Returns the outermost of `key` and its folders that `is_key` accepts. Keys compete for a name only if they share it.
pub fn outermost_key(key: &ConfigKey, is_key: impl Fn(&str) -> bool) -> &str {
    let key = key.as_str();
    let mut folders = key.match_indices(FOLDER_SEPARATOR).map(|(end, _)| &key[..end]);
    folders.find(|folder| is_key(folder)).unwrap_or(key)
}

fn insert<'e>(folder: &mut Folder<'e>, path: &str, value: &'e ConfigValue, levels: usize) {
    if let Some((name, rest)) = path.split_once(FOLDER_SEPARATOR).filter(|_| levels > 1) {
        let member = folder.entry(name.to_owned());
        if let Member::Folder(inner) = member.or_insert_with(|| Member::Folder(Folder::new())) {
            return insert(inner, rest, value, levels - 1);
        }
    }

    // Consul's clients mark a folder with an empty key of the folder's name and a slash.
    if path.is_empty() && value.canonical_bytes().is_empty() {
        return;
    }
    let mut name = to_shown(path).into_owned();
    while folder.contains_key(&name) {
        name.push('/');
    }
    folder.insert(name, Member::Value(value));
}

fn render_folder(folder: &Folder<'_>, indent: &str) -> String {
    let members = folder.iter().map(|(name, member)| match member {
        Member::Value(value) => (name.as_str(), value.to_json_text()),
        Member::Folder(inner) => (name.as_str(), render_folder(inner, &format!("{indent}  "))),
    });
    render_members(members, indent)
}

fn render_members<'n>(members: impl Iterator<Item = (&'n str, String)>, indent: &str) -> String {
    let lines: Vec<_> = members
        .map(|(name, json)| format!("{indent}  {}: {json}", serde_json::Value::from(name)))
        .collect();
    if lines.is_empty() {
        return "{}".to_owned();
    }
    format!("{{\n{}\n{indent}}}", lines.join(",\n"))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::{Value, json};

    use super::*;

    fn nested(pairs: &[(&str, Value)]) -> Value {
        let parse = |(key, value): &(&str, Value)| {
            let key = ConfigKey::parse(&key.replace('/', FOLDER_SEPARATOR)).ok()?;
            Some((key, ConfigValue::from_json_text(&value.to_string()).ok()?))
        };
        let entries: Vec<_> = pairs.iter().map(|pair| parse(pair).expect("an entry")).collect();
        let text = render_nested(entries.iter().map(|(key, value)| (key, value)));
        serde_json::from_str(&text).expect("JSON")
    }

    /// Lists the path of each number.
    fn leaves(json: &Value) -> Vec<(u64, Vec<String>)> {
        let Some(members) = json.as_object() else {
            return vec![(json.as_u64().expect("a number"), Vec::new())];
        };
        let below = members.iter().flat_map(|(name, member)| {
            let prefixed = move |(number, path)| (number, [vec![name.clone()], path].concat());
            leaves(member).into_iter().map(prefixed)
        });
        below.collect()
    }

    #[test]
    fn first_of_a_key_and_a_folder_gets_the_name() {
        let (key, below) = (("db", json!(1)), ("db/pool/size", json!(2)));
        assert_eq!(
            nested(&[key.clone(), below.clone()]),
            json!({"db": 1, "db/pool/size": 2})
        );
        assert_eq!(nested(&[below, key]), json!({"db": {"pool": {"size": 2}}, "db/": 1}));
    }

    #[test]
    fn folder_marker_is_an_empty_object_and_dots_do_not_nest() {
        let pairs = [("mq/", json!("")), ("log.level", json!("info"))];
        assert_eq!(nested(&pairs), json!({"mq": {}, "log.level": "info"}));
    }

    proptest! {
        #[test]
        fn later_key_never_moves_or_hides_an_earlier_one(
            keys in proptest::collection::hash_set("[ab](/[ab]){0,19}/?", 1..12),
        ) {
            let pairs: Vec<_> = keys.iter().zip(0..).map(|(key, number)| (key.as_str(), json!(number))).collect();
            let (before, after) = (leaves(&nested(&pairs[..pairs.len() - 1])), leaves(&nested(&pairs)));
            prop_assert_eq!(after.len(), pairs.len());
            prop_assert!(before.iter().all(|leaf| after.contains(leaf)));
        }
    }
}
