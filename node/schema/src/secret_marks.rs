//! The part of a schema that decides which keys are secret.
//!
//! A node keeps this for every bound schema, since a descendant's schema also marks the keys that it inherits. It has
//! the schema's patterns for keys, and only those names that bear on a secret.

use std::collections::BTreeSet;

use confman_core::digest::Digest;
use confman_core::schema::KeyRules;
use confman_core::setting_name::to_stored;

use super::compile::{KeyRuleTable, SchemaSummary};
use super::key_names::KeyNames;

/// The keys that one bound schema marks as encrypted or sensitive.
pub struct SecretMarks {
    id: Digest,
    tables: Vec<KeyRuleTable>,
    /// `None` if the binding takes names literally.
    names: Option<KeyNames>,
}

impl SecretMarks {
    /// `names` are those of `summary`, if the binding applies them to other spellings.
    pub(super) fn new(summary: &SchemaSummary, names: Option<&KeyNames>) -> Self {
        let tables = &summary.rule_tables;
        let id = Digest::of_canonical(&(summary.digest, names.is_some()));
        let keep_only = |kept: &BTreeSet<&str>| Self {
            id,
            tables: tables.iter().map(|table| table.keep_only(kept)).collect(),
            names: names.map(|names| names.keep_only(kept)),
        };

        let mut all: BTreeSet<&str> = tables.iter().flat_map(KeyRuleTable::names).collect();
        all.extend(summary.key_names.listed_names());
        let is_marked = |name: &&str| KeyRuleTable::merged_rules(tables, name).is_masked();
        let mut kept: BTreeSet<&str> = all.iter().copied().filter(is_marked).collect();

        // Being listed can also exempt a name, such as the scalar `db` beside the secret `db.password`.
        let without_exemptions = keep_only(&kept);
        let would_be_hidden = |name: &&str| {
            without_exemptions.key_rules(name).is_masked() || without_exemptions.key_rules(&to_stored(name)).is_masked()
        };
        kept.extend(all.iter().copied().filter(would_be_hidden));
        keep_only(&kept)
    }

    /// Marks with the same ID apply to the same keys.
    pub const fn id(&self) -> Digest {
        self.id
    }

    /// Returns the rules of `key`, with only `encrypted` and `sensitive` set.
    pub fn key_rules(&self, key: &str) -> KeyRules {
        let rules_of = |name: &str| KeyRuleTable::merged_rules(&self.tables, name);
        let rules = match &self.names {
            Some(names) => names.merge_spellings(key, rules_of),
            None => rules_of(key),
        };
        KeyRules {
            encrypted: rules.encrypted,
            sensitive: rules.sensitive,
            ..KeyRules::default()
        }
    }
}
