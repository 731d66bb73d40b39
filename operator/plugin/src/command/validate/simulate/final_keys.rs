//! Applies `--final`. Admins mark a key as final in the cluster, so no manifest says which keys are.

use std::collections::BTreeMap;

use confman_api::ids::{ConfigKey, NamespacePath};

use super::group::{Declared, Group};
use super::state::Simulation;
use crate::client::location::split_key_path;
use crate::command::validate::input::Input;
use crate::command::validate::manifest::ObjectId;
use crate::failure::{Failure, FailureKind};

/// Refuses a final key that no manifest lists, since a misspelt one would check nothing.
pub(super) fn check_listed(input: &Input, groups: &BTreeMap<&ObjectId, Group<'_>>) -> Result<(), Failure> {
    let is_listed = |(path, key): &(NamespacePath, ConfigKey)| {
        let namespaces = groups.values().flat_map(|group| group.head.iter().chain(&group.base));
        let owners = namespaces.filter(|declared| declared.namespace.path == *path);
        let mut writers = owners.flat_map(|declared| &declared.writers);
        writers.any(|writer| writer.keys().contains(&key.to_string()))
    };
    for text in &input.final_keys {
        let splits = split_key_path(text);
        if !splits.iter().any(is_listed)
            && let Some((path, key)) = splits.first()
        {
            let key = key.shown();
            return Err(FailureKind::Usage.with_message(format!(
                "--final: no manifest sets {key} in {path}; add its ConfigNamespace and a ConfigSet with its value \
                 with -f"
            )));
        }
    }
    Ok(())
}

impl Simulation<'_> {
    /// Marks the final keys of `declared` that have a value by now.
    pub(super) fn mark_final_keys(&mut self, declared: &Declared<'_>) {
        let input = self.input;
        for (path, key) in input.final_keys.iter().map(String::as_str).flat_map(split_key_path) {
            if path == declared.namespace.path
                && let Err(rejection) = self.cluster.mark_final(&path, &key)
            {
                self.results
                    .findings
                    .extend(declared.manifest.rejection_errors(&rejection));
            }
        }
    }
}
