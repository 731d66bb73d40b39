//! Writes keys and values as one JSON object. Values keep their stored text, so no number is rounded.

use std::collections::BTreeMap;

use confman_core::ids::ConfigKey;
use confman_core::setting_name::{FOLDER_SEPARATOR, to_shown};
use confman_core::value::ConfigValue;
use serde_json::value::RawValue;

use super::Entry;

/// Deeper folders stay part of a member's name, because JSON parsers limit their depth.
const MAX_LEVELS: usize = 16;

enum Member {
    /// The JSON text of a value.
    Value(String),
    Folder(Folder),
}

type Folder = BTreeMap<String, Member>;

/// The members of a JSON object, each with its text.
type Members = BTreeMap<String, Box<RawValue>>;

fn parse_members(json: &str) -> Option<Members> {
    json.starts_with('{').then(|| serde_json::from_str(json).ok()).flatten()
}

impl Member {
    /// Returns the members, if this is an object that others can join.
    fn open(&mut self) -> Option<&mut Folder> {
        if let Self::Value(json) = self {
            let members = parse_members(json)?.into_iter();
            *self = Self::Folder(
                members
                    .map(|(name, it)| (name, Self::Value(it.get().to_owned())))
                    .collect(),
            );
        }
        match self {
            Self::Folder(folder) => Some(folder),
            Self::Value(_) => None,
        }
    }
}

/// Renders a member for each key, named as the key is stored.
pub fn render_flat<'e>(entries: impl IntoIterator<Item = Entry<'e>>) -> String {
    let members = entries
        .into_iter()
        .map(|(key, value)| (key.as_str(), value.to_json_text()));
    render_members(members, "") + "\n"
}

/// Renders the key `db/url` as the member `url` of the object `db`. An entry wins its place from those that follow it.
///
/// If `db` is a key too, and an object, the two merge. If it is none, the loser becomes a member `db/url` or `db/`.
pub fn render_nested<'e>(entries: impl IntoIterator<Item = Entry<'e>>) -> String {
    let mut root = Folder::new();
    for (key, value) in entries {
        insert(&mut root, key.as_str(), value, MAX_LEVELS);
    }
    render_folder(&root, "") + "\n"
}

/// Whether the key `inner` has a place inside `outer`, which is one of its folders: all on the way there is an object.
pub fn can_merge((outer, value): Entry<'_>, inner: &ConfigKey) -> bool {
    let mut json = value.to_json_text();
    for name in names_below(outer, inner) {
        match parse_members(&json).map(|mut members| members.remove(name)) {
            None => return false,
            Some(None) => return true,
            Some(Some(member)) => member.get().clone_into(&mut json),
        }
    }
    true
}

/// Returns the object `outer` without the members that `winner`, a key below it, replaces. `None` if there are none.
pub fn without((outer, value): Entry<'_>, winner: Entry<'_>) -> Option<ConfigValue> {
    let names: Vec<_> = names_below(outer, winner.0).collect();
    let mut claimed = winner.1.to_json_text();
    for name in names.into_iter().rev() {
        claimed = format!("{{{}:{claimed}}}", serde_json::Value::from(name));
    }
    let rest = ConfigValue::from_json_text(&subtract(&value.to_json_text(), &claimed)?).ok()?;
    (rest != *value).then_some(rest)
}

/// `None` if nothing is left, because one of the two is no object.
fn subtract(json: &str, claimed: &str) -> Option<String> {
    let (members, claimed) = (parse_members(json)?, parse_members(claimed)?);
    let rest = members.iter().filter_map(|(name, member)| match claimed.get(name) {
        Some(claimed) => Some((name.as_str(), subtract(member.get(), claimed.get())?)),
        None => Some((name.as_str(), member.get().to_owned())),
    });
    Some(render_members(rest, ""))
}

fn names_below<'k>(outer: &ConfigKey, inner: &'k ConfigKey) -> impl Iterator<Item = &'k str> {
    let rest = inner.as_str().strip_prefix(outer.as_str());
    rest.unwrap_or_default().split(FOLDER_SEPARATOR).skip(1)
}

fn insert(folder: &mut Folder, path: &str, value: &ConfigValue, levels: usize) {
    if let Some((name, rest)) = path.split_once(FOLDER_SEPARATOR).filter(|_| levels > 1) {
        let member = folder.entry(name.to_owned());
        if let Some(inner) = member.or_insert_with(|| Member::Folder(Folder::new())).open() {
            return insert(inner, rest, value, levels - 1);
        }
    }

    // Consul's clients mark a folder with an empty key of the folder's name and a slash.
    if !path.is_empty() || !value.canonical_bytes().is_empty() {
        place(folder, to_shown(path).into_owned(), value.to_json_text());
    }
}

/// Adds `json` as the member `name`, unless the place is taken.
fn place(folder: &mut Folder, mut name: String, json: String) {
    // A name with a slash is no place, but where a loser stays readable.
    if let Some(winner) = folder.get_mut(&name).filter(|_| !name.contains('/')) {
        let holds_keys = matches!(winner, Member::Folder(_));
        if let Some(members) = parse_members(&json) {
            if let Some(inner) = winner.open() {
                for (name, member) in members {
                    place(inner, name, member.get().to_owned());
                }
            }
            return;
        }
        if !holds_keys {
            return;
        }
    }
    while folder.contains_key(&name) {
        name.push('/');
    }
    folder.insert(name, Member::Value(json));
}

fn render_folder(folder: &Folder, indent: &str) -> String {
    let members = folder.iter().map(|(name, member)| match member {
        Member::Value(json) => (name.as_str(), json.clone()),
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
    fn object_and_the_keys_below_it_merge_and_the_first_wins_a_place() {
        let object = ("tls", json!({"port": 443, "verify": false, "ca": {"file": "a"}}));
        let (verify, name) = (("tls/verify", json!(true)), ("tls/ca/name", json!("b")));
        let merged = |verify: bool| json!({"tls": {"port": 443, "verify": verify, "ca": {"file": "a", "name": "b"}}});
        assert_eq!(nested(&[object.clone(), verify.clone(), name.clone()]), merged(false));
        assert_eq!(nested(&[name, verify, object]), merged(true));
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
