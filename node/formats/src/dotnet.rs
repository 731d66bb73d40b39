//! Resolves the settings that .NET merges: it ignores case, nests at `:`, flattens JSON, and lets the last item win.
//! Confman's precedence holds only if the items that should lose are left out.
//!
//! For example, the key `Db` with the value `{"Host": "a", "Port": 1}` and the key `db:host` both set the .NET setting
//! `Db:Host`. The key that should win is added to `Claims`. If that is `db:host`, the remainder of `Db` is
//! `{"Port": 1}`.

use std::collections::BTreeSet;

use confman_core::ids::ConfigKey;
use confman_core::setting_name::{Naming, SettingName};
use confman_core::value::{ConfigValue, ValueType};
use serde_json::value::RawValue;

use crate::write::to_flat_text;

fn name_of(text: &str) -> SettingName {
    SettingName::parse(Naming::DotNet, text)
}

/// The settings of the keys that take precedence.
#[derive(Default, PartialEq, Eq)]
pub struct Claims {
    /// Of two keys that differ only in case, .NET loads one.
    keys: BTreeSet<String>,
    settings: BTreeSet<String>,
    /// Final objects and lists, which also claim whatever could be nested in them.
    subtrees: BTreeSet<String>,
}

/// What is left of a value without the claimed settings.
#[derive(Debug, PartialEq, Eq)]
pub enum Remainder {
    Whole,
    Part(ConfigValue),
    Nothing,
}

impl Claims {
    pub fn add(&mut self, key: &ConfigKey, value: &ConfigValue) {
        self.keys.insert(name_of(key.as_str()).as_str().to_owned());
        filter_value(key, value, &mut |name| {
            self.settings.insert(name.as_str().to_owned());
            true
        });
    }

    pub fn add_final(&mut self, key: &ConfigKey, value: &ConfigValue) {
        self.add(key, value);
        if value.value_type() == ValueType::Json {
            self.subtrees.insert(name_of(key.as_str()).as_str().to_owned());
        }
    }

    pub fn remainder(&self, key: &ConfigKey, value: &ConfigValue) -> Remainder {
        if self.has_key(key) {
            return Remainder::Nothing;
        }
        filter_value(key, value, &mut |name| !self.has_setting(name))
    }

    /// Returns whether these claims take a setting from `value` that the claims of `other` leave to it.
    pub(crate) fn shadows_more_than(&self, other: &Self, key: &ConfigKey, value: &ConfigValue) -> bool {
        let is_kept = &mut |name: &SettingName| !self.has_setting(name) || other.has_setting(name);
        !other.has_key(key) && (self.has_key(key) || filter_value(key, value, is_kept) != Remainder::Whole)
    }

    fn has_key(&self, key: &ConfigKey) -> bool {
        self.keys.contains(name_of(key.as_str()).as_str())
    }

    fn has_setting(&self, name: &SettingName) -> bool {
        self.settings.contains(name.as_str()) || name.prefixes().any(|it| self.subtrees.contains(it))
    }
}

/// Calls `keep` with the name of each .NET setting in `value`, and returns what is left without those that it refuses.
fn filter_value(key: &ConfigKey, value: &ConfigValue, keep: &mut dyn FnMut(&SettingName) -> bool) -> Remainder {
    if value.value_type() != ValueType::Json {
        let is_kept = keep(&name_of(key.as_str()));
        return if is_kept { Remainder::Whole } else { Remainder::Nothing };
    }
    let text = to_flat_text(value);
    match filter_json(key.as_str(), &text, keep) {
        Some(rest) if rest == text => Remainder::Whole,
        rest => rest
            .and_then(|rest| ConfigValue::from_json_text(&rest).ok())
            .map_or(Remainder::Nothing, Remainder::Part),
    }
}

/// Returns the JSON `text` without the settings that `keep` refuses, or `None` if none is left. A list that loses an item
/// becomes an object with the indexes as names, so that the other items keep theirs.
fn filter_json(name: &str, text: &str, keep: &mut dyn FnMut(&SettingName) -> bool) -> Option<String> {
    let members: Vec<(String, &RawValue)> = match text.as_bytes().first() {
        Some(b'{') => serde_json::from_str::<std::collections::BTreeMap<_, _>>(text).map(Vec::from_iter),
        Some(b'[') => serde_json::from_str::<Vec<_>>(text).map(|items| {
            let indexes = (0_usize..).map(|index| index.to_string());
            indexes.zip(items).collect()
        }),
        _ => Ok(Vec::new()),
    }
    .unwrap_or_default();
    if members.is_empty() {
        return keep(&name_of(name)).then(|| text.to_owned());
    }
    let (mut kept, mut is_whole) = (Vec::new(), true);
    for (member, value) in members {
        let rest = filter_json(&format!("{name}:{member}"), value.get(), keep);
        is_whole &= rest.as_deref() == Some(value.get());
        kept.extend(rest.map(|rest| format!("{}:{rest}", serde_json::Value::from(member))));
    }
    if is_whole {
        return Some(text.to_owned());
    }
    (!kept.is_empty()).then(|| format!("{{{}}}", kept.join(",")))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn remainder(winner: (&str, &str), is_final: bool, loser: (&str, &str)) -> Option<String> {
        let [(winner, first), (loser, second)] = [winner, loser].map(|(key, json)| {
            let key = ConfigKey::parse(key).expect("a key");
            (key, ConfigValue::from_json_text(json).expect("a value"))
        });
        let mut claims = Claims::default();
        if is_final {
            claims.add_final(&winner, &first);
        } else {
            claims.add(&winner, &first);
        }
        match claims.remainder(&loser, &second) {
            Remainder::Whole => Some(second.to_json_text()),
            Remainder::Part(rest) => Some(rest.to_json_text()),
            Remainder::Nothing => None,
        }
    }

    #[test]
    fn claimed_setting_is_dropped_in_any_case_and_at_any_depth() {
        assert_eq!(remainder(("Db:Host", "1"), false, ("db:host", "2")), None);
        assert_eq!(remainder(("Db", r#"{"Host":1}"#), false, ("db:host", "2")), None);
        assert_eq!(remainder(("Db", r#"{"a":1}"#), false, ("db", r#"{"b":2}"#)), None);
        let rest = remainder(
            ("db:pool:max", "1"),
            false,
            ("DB", r#"{"Pool":{"Max":2,"Min":3},"x":[]}"#),
        );
        assert_eq!(rest.as_deref(), Some(r#"{"Pool":{"Min":3},"x":[]}"#));
    }

    #[test]
    fn list_items_keep_their_indexes() {
        let rest = remainder(("hosts:1", "0"), false, ("Hosts", r#"["a","b","c"]"#));
        assert_eq!(rest.as_deref(), Some(r#"{"0":"a","2":"c"}"#));
    }

    #[test]
    fn only_final_object_claims_settings_that_it_lacks() {
        let object = ("Db", r#"{"Host":1}"#);
        assert_eq!(remainder(object, false, ("db:port", "2")).as_deref(), Some("2"));
        assert_eq!(remainder(object, true, ("db:port", "2")), None);
        assert_eq!(remainder(object, true, ("db.host", "2")).as_deref(), Some("2"));
    }
}
