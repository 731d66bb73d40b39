//! Warns about a new key that is probably a typo: one letter away from a key of the view, or from one that a schema names.

use confman_core::effect::{Edit, Effect, KeyEffect};
use confman_core::ids::ConfigKey;
use confman_core::setting_name::{FOLDER_SEPARATOR, to_shown};
use confman_core::snapshot::Snapshot;
use confman_core::warning::Warning;

use super::super::{MAX_KEYS, Validator};

/// Shorter names, such as `host` and `post`, often differ by one letter on purpose.
const MIN_LETTERS: usize = 5;
/// A request that adds more keys is an import, and was not typed.
const MAX_NEW_KEYS: usize = 20;
/// Warnings that already send the reviewer to a key's name.
const ABOUT_THE_NAME: [&str; 2] = [Warning::OTHER_SPELLING, Warning::NOT_RENDERABLE];

impl Validator {
    /// Skips the keys that `earlier` warnings say are another spelling, or cannot be rendered.
    pub(super) fn typo_warnings<V: Snapshot>(
        &self,
        view: &V,
        edit: &Edit<'_>,
        effect: &Effect,
        earlier: &[Warning],
    ) -> Result<Vec<Warning>, V::Error> {
        let own = effect.own_view();
        let is_new = |key: &&ConfigKey| own.key(key).and_then(KeyEffect::before).is_none();
        let new_keys: Vec<_> = edit.new_values().map(|(key, _)| key).filter(is_new).collect();
        if new_keys.is_empty() || new_keys.len() > MAX_NEW_KEYS {
            return Ok(Vec::new());
        }
        let schemas = self.active_schemas(view, own.path()).ok();
        let named: Vec<&str> = schemas.iter().flat_map(|it| it.schema_set.property_names()).collect();

        let mut warnings = Vec::new();
        for key in new_keys {
            let mut own_warnings = earlier.iter().filter(|it| it.key == *key);
            let is_reported = own_warnings.any(|it| ABOUT_THE_NAME.contains(&it.code.as_str()));
            if is_reported || named.iter().any(|name| to_shown(name) == key.shown()) {
                continue;
            }
            let in_schema = named.iter().find(|name| is_typo(key.as_str(), name));
            let meant = match in_schema {
                Some(name) => Some(("the schema does not name this key", (*name).to_owned())),
                None => find_similar_key(view, effect, key)?.map(|other| ("this key is new", other.to_string())),
            };
            if let Some((cause, name)) = meant {
                warnings.push(Warning::new(
                    Warning::SIMILAR_KEY,
                    key,
                    format!("{cause}; did you mean {name}?"),
                ));
            }
        }
        Ok(warnings)
    }
}

/// Looks among the keys that start like `key`, and that the request leaves in place.
fn find_similar_key<V: Snapshot>(view: &V, effect: &Effect, key: &ConfigKey) -> Result<Option<ConfigKey>, V::Error> {
    let (own, prefix) = (effect.own_view(), key.as_str().chars().take(1).collect::<String>());
    let stays = |other: &ConfigKey| own.key(other).is_none_or(|change| change.after().is_some());
    for layer in own.layers() {
        let mut others = view.live_keys(&layer.path, &prefix, MAX_KEYS)?.into_iter();
        if let Some(other) = others.find(|other| is_typo(key.as_str(), other.as_str()) && stays(other)) {
            return Ok(Some(other));
        }
    }
    Ok(None)
}

/// Whether one letter of `meant` was added, left out, replaced or swapped with the next, apart from case and separators.
/// Names that differ in a digit or in a word of one letter are a series, such as `shard-1` or `zone-a`.
fn is_typo(typed: &str, meant: &str) -> bool {
    // Consul's clients mark a folder with a key that ends in the separator.
    let is_folder = |name: &str| name.ends_with(FOLDER_SEPARATOR);
    if typed.len().abs_diff(meant.len()) > MIN_LETTERS || is_folder(typed) != is_folder(meant) {
        return false;
    }
    let letters = |name: &str| -> Vec<char> { name.to_lowercase().chars().filter(|it| it.is_alphanumeric()).collect() };
    let (left, right) = (letters(typed), letters(meant));
    let same_start = left.iter().zip(&right).take_while(|(one, other)| one == other).count();
    let (left, right) = (&left[same_start..], &right[same_start..]);
    let same_end = left
        .iter()
        .rev()
        .zip(right.iter().rev())
        .take_while(|(one, other)| one == other)
        .count();
    let (left, right) = (&left[..left.len() - same_end], &right[..right.len() - same_end]);

    let is_one_slip = match (left, right) {
        ([], []) => return series_marks(typed) == series_marks(meant),
        ([] | [_], [] | [_]) => true,
        ([first, second], [third, fourth]) => first == fourth && second == third,
        _ => false,
    };
    let length = same_start + same_end + left.len().max(right.len());
    is_one_slip && length >= MIN_LETTERS && series_marks(typed) == series_marks(meant)
}

/// Returns the numbers and one-letter words of `name`.
fn series_marks(name: &str) -> Vec<&str> {
    let numbers = name
        .split(|letter: char| !letter.is_ascii_digit())
        .filter(|it| !it.is_empty());
    let words = name.split(|letter: char| !letter.is_alphanumeric());
    numbers.chain(words.filter(|word| word.chars().count() == 1)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_near_misses_are_typos() {
        for key in [
            "ratelimit",
            "RATE_LIMIT",
            "rate-limt",
            "rate-limits",
            "rate-limet",
            "rate-limti",
        ] {
            assert!(is_typo(key, "rate-limit"), "{key}");
        }
        let distinct = [
            ("rate", "rate-limit"),
            ("post", "host"),
            ("shard-1", "shard-2"),
            ("zone-a", "zone-b"),
            ("min-size", "max-size"),
            ("v1.10", "v11.0"),
        ];
        for (one, other) in distinct {
            assert!(!is_typo(one, other), "{one}");
        }
    }
}
