//! Decides which of a schema's names apply to a key, in a binding with `Feature::SchemaSpellings`.
//!
//! A key has one name of its own, which alone decides whether it is allowed and whether it meets `required`. It may also
//! have aliases: the schema's other spellings of the same setting. They only add constraints and rules.
//!
//! A name is listed if the schema has it in `properties`, `required` or a dependency. If a schema lists `db.max-size`,
//! the key `db.maxSize` has its own name `db.maxSize` and the alias `db.max-size`. A nested key is shown as `db/url`,
//! but stored with a broken bar as `db¦url`, and a schema may use either form.

mod build;

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use confman_core::schema::KeyRules;
use confman_core::setting_name::{FOLDER_SEPARATOR, SettingName, Spellings, to_shown, to_stored};
use jsonschema::Validator;

pub(super) use self::build::strings;
use super::compact::CompactJson;
use super::metered::{MeteredJson, MeteredNode};

/// How many of the listed spellings of one setting apply to a key that the schema does not list.
const MAX_ALIASES: usize = 16;
const SEPARATORS: [&str; 4] = ["/", ".", ":", FOLDER_SEPARATOR];
const STEPS_PER_NORMALIZED_BYTE: u64 = 8;

/// Compiled `patternProperties`, by their text.
pub(super) type NamePatterns = BTreeMap<String, Arc<Validator<MeteredJson>>>;

/// What a schema says about the members of a value. Where subschemas differ, the variant that is declared last here
/// wins.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
enum Shape {
    #[default]
    Unknown,
    Scalar,
    Structure,
}

/// A setting that a schema marks as encrypted or sensitive.
#[derive(Clone)]
struct Secret {
    rules: KeyRules,
    shape: Shape,
}

/// A map that may repeat a name, and that takes less memory than a tree.
#[derive(Clone)]
pub(super) struct SortedNames<T>(Vec<(Box<str>, T)>);

impl<T> SortedNames<T> {
    pub(super) fn new(mut entries: Vec<(Box<str>, T)>) -> Self {
        entries.sort_by(|one, other| one.0.cmp(&other.0));
        entries.shrink_to_fit();
        Self(entries)
    }

    pub(super) fn starting_with(&self, prefix: &str) -> &[(Box<str>, T)] {
        let rest = &self.0[self.0.partition_point(|(name, _)| &**name < prefix)..];
        &rest[..rest.partition_point(|(name, _)| name.starts_with(prefix))]
    }

    pub(super) fn equal_to(&self, wanted: &str) -> &[(Box<str>, T)] {
        let found = self.starting_with(wanted);
        &found[..found.partition_point(|(name, _)| name.len() == wanted.len())]
    }

    fn longer_than(&self, prefix: &str) -> &[(Box<str>, T)] {
        &self.starting_with(prefix)[self.equal_to(prefix).len()..]
    }

    pub(super) fn memory_bytes(&self) -> usize {
        let names: usize = self.0.iter().map(|(name, _)| name.len()).sum();
        names + 2 * size_of_val(self.0.as_slice())
    }
}

/// The names and patterns with which one schema refers to keys.
pub(super) struct KeyNames {
    listed: SortedNames<Shape>,
    /// The positions in `listed`, by normalized name.
    by_setting: SortedNames<usize>,
    /// These are also sorted by normalized name.
    secrets: SortedNames<Secret>,
    patterns: NamePatterns,
    pattern_steps_per_byte: u64,
    /// The memory of the patterns that no table of rules shares.
    pattern_bytes: usize,
    /// Whether a name or a pattern has a slash.
    pub(super) has_slash: bool,
    /// Whether a name or a pattern has the separator of stored keys.
    has_bar: bool,
}

impl KeyNames {
    pub(super) fn memory_bytes(&self) -> usize {
        self.listed.memory_bytes() + self.by_setting.memory_bytes() + self.secrets.memory_bytes() + self.pattern_bytes
    }

    pub(super) fn listed_names(&self) -> impl Iterator<Item = &str> {
        self.listed.0.iter().map(|(name, _)| &**name)
    }

    /// Returns a copy that lists no names but those in `kept`.
    pub(super) fn keep_only(&self, kept: &BTreeSet<&str>) -> Self {
        let listed = self.listed.0.iter().filter(|(name, _)| kept.contains(&**name));
        let listed = SortedNames::new(listed.cloned().collect());
        Self {
            by_setting: index_by_setting(&listed),
            listed,
            secrets: self.secrets.clone(),
            patterns: self.patterns.clone(),
            ..*self
        }
    }

    /// Returns the rules of the stored `key` under all its spellings. `rules_of` has those of one exact name.
    pub(super) fn merge_spellings(&self, key: &str, rules_of: impl Fn(&str) -> KeyRules) -> KeyRules {
        let own = self.own_name(key);
        let mut rules = rules_of(&own).merge(self.overlapping_secrets(&own));
        for alias in self.aliases(&own) {
            rules = rules.merge(rules_of(&alias));
        }
        rules
    }

    /// Returns roughly what looking up `name` costs of a validation's budget.
    pub(super) fn lookup_steps(&self, name: &str) -> u64 {
        if self.is_listed(name) {
            return 1;
        }
        let per_byte = self.pattern_steps_per_byte.saturating_add(STEPS_PER_NORMALIZED_BYTE);
        per_byte.saturating_mul(name.len() as u64)
    }

    fn shape(&self, name: &str) -> Option<Shape> {
        self.listed.equal_to(name).first().map(|(_, shape)| *shape)
    }

    pub(super) fn is_listed(&self, name: &str) -> bool {
        self.shape(name).is_some()
    }

    /// Returns the name under which the schema sees the stored `key`. It has slashes, unless the schema spells that key
    /// as it is stored.
    ///
    /// A listed name with slashes always wins. Otherwise, a schema that uses the broken bar gets the stored form if it
    /// has no slash at all, lists that form, or has more patterns that match it.
    pub(super) fn own_name<'k>(&self, key: &'k str) -> Cow<'k, str> {
        let shown = to_shown(key);
        if !self.has_bar || shown == key || self.is_listed(&shown) {
            return shown;
        }
        let is_spelt_as_stored = !self.has_slash
            || self.is_listed(key)
            || self.matching_patterns(key).len() > self.matching_patterns(&shown).len();
        if is_spelt_as_stored { Cow::Borrowed(key) } else { shown }
    }

    /// Returns the other names whose constraints apply to the key whose own name is `own`.
    pub(super) fn aliases(&self, own: &str) -> BTreeSet<String> {
        let mut aliases = BTreeSet::new();
        if self.has_bar && self.has_slash {
            // `db/url` and `db¦url` are the same key, so the constraints on both spellings always apply.
            for name in [to_shown(own), to_stored(own)] {
                if name != own && (self.is_listed(&name) || !self.matching_patterns(&name).is_empty()) {
                    aliases.insert(name.into_owned());
                }
            }
        }
        if !self.is_listed(own) && !is_folder_entry(own) {
            aliases.extend(self.listed_spellings(own));
            aliases.extend(self.spellings_for_patterns(own));
        }
        aliases
    }

    /// Returns the listed names that are the same setting as `name`.
    pub(super) fn listed_spellings(&self, name: &str) -> BTreeSet<String> {
        let mut found = BTreeSet::new();
        for setting in normalize(name) {
            for (_, position) in self.by_setting.equal_to(setting.as_str()).iter().take(MAX_ALIASES) {
                found.insert(self.listed.0[*position].0.to_string());
            }
        }
        found
    }

    /// Returns other spellings of `own` that match further `patternProperties`.
    ///
    /// A regular expression cannot be normalized, so this tries each separator, also in lower case. A spelling counts
    /// if it matches the patterns that `own` does, and more. So patterns that tell two spellings apart keep them
    /// separate.
    fn spellings_for_patterns(&self, own: &str) -> Vec<String> {
        let own_matches = self.matching_patterns(own);
        if own_matches.len() == self.patterns.len() {
            return Vec::new();
        }
        let with_slashes = to_shown(own).replace(['.', ':'], "/");
        let mut candidates = BTreeSet::from([own.to_ascii_lowercase()]);
        for separator in SEPARATORS {
            let spelling = with_slashes.replace('/', separator);
            candidates.extend([spelling.to_ascii_lowercase(), spelling]);
        }
        candidates.remove(own);
        let mut covered = own_matches.clone();
        let mut found = Vec::new();
        for candidate in candidates {
            let matches = self.matching_patterns(&candidate);
            if matches.is_superset(&own_matches) && !matches.is_subset(&covered) {
                covered.extend(matches);
                found.push(candidate);
            }
        }
        found
    }

    /// Returns the spellings under which `patternProperties` apply to the setting `name` in the key `file`. A pattern that
    /// matches the file too is taken to describe files.
    pub(super) fn patterned_spellings(&self, name: &str, file: &str) -> Vec<String> {
        if self.patterns.is_empty() || self.is_listed(name) {
            return Vec::new();
        }
        let mut spellings = self.spellings_for_patterns(name);
        spellings.push(name.to_owned());
        let file = self.own_name(file);
        spellings.retain(|spelling| {
            let patterns = self.matching_patterns(spelling);
            !self.is_listed(spelling) && patterns.iter().any(|pattern| !self.pattern_matches(pattern, &file))
        });
        spellings
    }

    pub(super) fn pattern_matches(&self, pattern: &str, name: &str) -> bool {
        self.patterns
            .get(pattern)
            .is_some_and(|compiled| is_match(compiled, name))
    }

    fn matching_patterns(&self, name: &str) -> BTreeSet<&str> {
        let matching = self.patterns.iter().filter(|(_, pattern)| is_match(pattern, name));
        matching.map(|(text, _)| text.as_str()).collect()
    }

    /// Returns whether a member of the value at `name` can be a listed setting, as `port` in `db` is `db.port`.
    pub(super) fn may_hold_listed(&self, name: &str) -> bool {
        let has_listed_part = |setting: &SettingName| !self.by_setting.longer_than(setting.as_str()).is_empty();
        self.shape(name).is_none_or(|shape| shape == Shape::Structure) && normalize(name).iter().any(has_listed_part)
    }

    /// Returns the protection that a key needs because it can hold a secret setting, or be a part of one. Only the name
    /// decides, since a key is secret in all its versions.
    ///
    /// If `db.password` is secret, so is the key `db`, unless the schema lists it as something other than an object or
    /// array. If `db` is secret and not declared as a scalar, so is an unlisted key `db.password`.
    pub(super) fn overlapping_secrets(&self, own: &str) -> KeyRules {
        let shape = self.shape(own);
        if self.secrets.0.is_empty() || is_folder_entry(own) || shape.is_some_and(|shape| shape != Shape::Structure) {
            return KeyRules::default();
        }
        let mut found: Vec<&(Box<str>, Secret)> = Vec::new();
        for setting in normalize(own) {
            if shape.is_some() {
                found.extend(self.secrets.longer_than(setting.as_str()));
                continue;
            }
            found.extend(self.secrets.starting_with(setting.as_str()));
            for prefix in setting.prefixes() {
                let enclosing = self.secrets.equal_to(prefix).iter();
                found.extend(enclosing.filter(|(_, secret)| secret.shape != Shape::Scalar));
            }
        }
        let rules = found.into_iter().map(|(_, secret)| secret.rules.clone());
        rules.fold(KeyRules::default(), KeyRules::merge)
    }

    pub(super) fn has_structures(&self) -> bool {
        self.listed.0.iter().any(|(_, shape)| *shape == Shape::Structure)
    }

    /// Returns the listed object or array that the stored `key` is named like a member of, such as `db` for `db/port`,
    /// unless a name or pattern applies to the key itself.
    pub(super) fn escaped_structure(&self, key: &str) -> Option<&str> {
        let own = self.own_name(key);
        if self.is_listed(&own) || is_folder_entry(&own) {
            return None;
        }
        let settings = normalize(&own);
        let prefixes = settings.iter().flat_map(SettingName::prefixes);
        let positions = prefixes.flat_map(|prefix| self.by_setting.equal_to(prefix).iter().take(MAX_ALIASES));
        let mut enclosing = positions.map(|(_, position)| &self.listed.0[*position]);
        let (name, _) = enclosing.find(|(_, shape)| *shape == Shape::Structure)?;
        let is_unchecked = self.matching_patterns(&own).is_empty() && self.aliases(&own).is_empty();
        is_unchecked.then_some(&**name)
    }

    /// Returns a key that the schema lists both with slashes and as it is stored.
    pub(super) fn find_listed_twice(&self) -> Option<&str> {
        let mut names = self.listed_names();
        names.find(|name| name.contains(FOLDER_SEPARATOR) && self.is_listed(&to_shown(name)))
    }
}

/// Returns the positions in `listed`, by normalized name.
fn index_by_setting(listed: &SortedNames<Shape>) -> SortedNames<usize> {
    let mut positions = Vec::new();
    for (position, (name, _)) in listed.0.iter().enumerate() {
        for setting in normalize(name) {
            positions.push((Box::<str>::from(setting.as_str()), position));
        }
    }
    SortedNames::new(positions)
}

/// Consul's entry for a folder, such as `db/`, is no spelling of `db`: no client reads it as a setting.
pub(super) fn is_folder_entry(name: &str) -> bool {
    name.ends_with('/') || name.ends_with(FOLDER_SEPARATOR)
}

/// Two names are the same setting if they share one of these forms.
pub(super) fn normalize(name: &str) -> Vec<SettingName> {
    let stored = to_stored(name);
    let mut forms = Spellings::of_name(&stored).into_normalized();
    // A name of nothing but separators would be a prefix of every setting.
    forms.retain(|form| !form.as_str().is_empty());
    forms
}

/// Returns the normalized form that nests at every separator. Each of its elements ends with a line feed.
pub(super) fn unified_name(name: &str) -> String {
    normalize(name).last().map_or("", SettingName::as_str).to_owned()
}

fn is_match(pattern: &Validator<MeteredJson>, name: &str) -> bool {
    let text = CompactJson::string(name);
    pattern.is_valid(MeteredNode::root(text.root()))
}
