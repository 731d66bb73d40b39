//! Tells which keys a schema cannot concern, without the compiled schema.
//!
//! A change at the root is inherited by every team. Most of their schemas list only their own keys, and need not be
//! compiled to know that the change is valid for them.

use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use confman_formats::spring::file_stem;

use super::compile::SchemaSummary;
use super::key_names::{is_folder_entry, normalize};

/// Hashes of the settings that a schema names. A collision only means that the schema is compiled.
pub struct KeyReach {
    /// The sorted hashes of the normalized names.
    settings: Box<[u32]>,
    /// The same for the names of the objects around them, such as `db` for `db.port`.
    enclosing: Box<[u32]>,
    is_property_only: bool,
}

impl KeyReach {
    /// Returns `None` if the schema can concern any key, as with `patternProperties`.
    pub(super) fn new(summary: &SchemaSummary) -> Option<Self> {
        if !summary.names_all_its_keys || summary.setting_scope.has_shared_file() {
            return None;
        }
        let (mut settings, mut enclosing) = (Vec::new(), Vec::new());
        for setting in summary.key_names.listed_names().flat_map(normalize) {
            settings.push(hash(setting.as_str()));
            enclosing.extend(setting.prefixes().map(hash));
        }
        Some(Self {
            settings: sorted(settings),
            enclosing: sorted(enclosing),
            is_property_only: summary.is_property_only,
        })
    }

    /// Returns false only if the schema has no rule for `key`, and no value of it can cause or mend a violation.
    pub fn may_concern(&self, key: &str) -> bool {
        let has = |hashes: &[u32], name: &str| hashes.binary_search(&hash(name)).is_ok();
        let forms = normalize(key);
        let overlaps = forms.iter().any(|form| {
            has(&self.settings, form.as_str())
                || has(&self.enclosing, form.as_str())
                || form.prefixes().any(|prefix| has(&self.settings, prefix))
        });
        // A file can hold any setting.
        overlaps || forms.is_empty() || is_folder_entry(key) || file_stem(key).is_some()
    }

    /// See [`CompiledSchema::is_property_only`](crate::CompiledSchema::is_property_only).
    pub const fn is_property_only(&self) -> bool {
        self.is_property_only
    }
}

#[expect(clippy::cast_possible_truncation, reason = "any half of a hash will do")]
fn hash(name: &str) -> u32 {
    let mut hasher = DefaultHasher::new();
    name.hash(&mut hasher);
    hasher.finish() as u32
}

fn sorted(mut hashes: Vec<u32>) -> Box<[u32]> {
    hashes.sort_unstable();
    hashes.dedup();
    hashes.into()
}
