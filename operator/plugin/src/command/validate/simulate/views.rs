//! Checks each namespace's final view. The nodes bind a schema whatever the values are, so this step finds the unchanged
//! values that a changed schema refuses.
//!
//! A view is a namespace's own and inherited values, after all changes of the input. The base is the manifests of
//! `--base`, which stand for what is already published. A `lineage` is a path with its ancestors, and the owner of a
//! key is the `ConfigSet` or `PublishRequest` that writes it there.

use std::collections::{BTreeMap, BTreeSet};

use confman_api::setting_name::to_stored;

use super::state::Simulation;
use crate::command::validate::finding::Severity;
use crate::command::validate::manifest::{Manifest, split_key};
use crate::command::validate::requests::is_missing_key;

/// The violations in each namespace, by their `fingerprint`.
pub(super) type Violations<'a> = BTreeMap<&'a str, BTreeSet<String>>;

/// The object that writes each key, by path and key.
type Owners<'a> = BTreeMap<&'a str, BTreeMap<String, &'a Manifest>>;

fn find_owner<'a>(owners: &Owners<'a>, lineage: &[&str], key: &str) -> Option<&'a Manifest> {
    lineage
        .iter()
        .find_map(|path| owners.get(*path)?.get(&*to_stored(key)))
        .copied()
}

/// Leaves out the numbers of the message, so that a violation stays the same when its line moves. A violation has
/// no field for the line.
fn fingerprint(pointer: &str, message: &str) -> String {
    format!(
        "{pointer}: {}",
        message.replace(|character: char| character.is_ascii_digit(), "")
    )
}

fn is_listed(violations: &Violations<'_>, lineage: &[&str], fingerprint: &str) -> bool {
    lineage
        .iter()
        .filter_map(|path| violations.get(*path))
        .any(|listed| listed.contains(fingerprint))
}

impl<'a> Simulation<'a> {
    /// Returns the violations of the base. Call it before the changed namespaces and values are applied.
    pub(super) fn base_violations(&self) -> Violations<'a> {
        let mut known = Violations::new();
        for declared in &self.group.base {
            let path = &declared.namespace.path;
            for violation in self.cluster.violations(path).unwrap_or_default() {
                known
                    .entry(path.as_str())
                    .or_default()
                    .insert(fingerprint(&violation.pointer, &violation.message));
            }
        }
        known
    }

    /// Reports each schema violation at the owner of its key, or else at the `ConfigNamespace`.
    ///
    /// `known` has the violations of the base, which are only warnings, since this change has not caused them. A
    /// violation with an empty pointer is about the view as a whole, such as a missing key. It is no error, because the
    /// real cluster may have keys that are in no manifest.
    pub(super) fn check_views(&mut self, known: &Violations<'_>) {
        let group = self.group;
        let owners = self.owners();
        let mut reported = BTreeSet::new();
        for declared in &group.head {
            let path = &declared.namespace.path;
            let violations = match self.cluster.violations(path) {
                Ok(violations) => violations,
                Err(rejection) => {
                    let message = format!("its values are not checked as a whole: {rejection}");
                    self.report(declared.manifest.at(Severity::Skipped, "/spec", message));
                    continue;
                }
            };

            let lineage: Vec<_> = path.self_and_ancestor_strs().collect();
            for warning in self.cluster.value_warnings(path).unwrap_or_default() {
                let key = warning.key.as_str();
                let manifest = find_owner(&owners, &lineage, key).unwrap_or(declared.manifest);
                self.report(manifest.at_key(Severity::Warning, key, &warning.message));
            }

            let is_incomplete = declared.writers.iter().any(|writer| self.refused.contains(&writer.id));
            for violation in violations {
                let pointer = violation.pointer.as_str();
                let key = split_key(pointer).map_or_default(|(key, _)| key);
                let owner = find_owner(&owners, &lineage, &key);
                // The view lacks the new values of a refused object, which may well have fixed this.
                if owner.map_or(is_incomplete, |owner| self.refused.contains(&owner.id)) {
                    continue;
                }

                let (severity, remark) = if is_missing_key(pointer, &violation.keyword) {
                    (Severity::Unknown, "; it may be published outside these manifests")
                } else if is_listed(known, &lineage, &fingerprint(pointer, &violation.message)) {
                    (Severity::Warning, " (already in the base)")
                } else if pointer.is_empty() {
                    (Severity::Unknown, "; keys published outside these manifests count too")
                } else {
                    (Severity::Error, "")
                };

                // A value that many namespaces inherit is reported for the first of them.
                let manifest = owner.unwrap_or(declared.manifest);
                if reported.insert((&manifest.id, severity, violation.clone())) {
                    let message = format!("in {path}: {}{remark}", violation.message);
                    self.report(manifest.at_violation(severity, pointer, &message));
                }
            }
        }
    }

    fn owners(&self) -> Owners<'a> {
        let mut owners = BTreeMap::<_, BTreeMap<_, _>>::new();
        for declared in &self.group.head {
            let by_key = owners.entry(declared.namespace.path.as_str()).or_default();
            for &writer in &declared.writers {
                by_key.extend(writer.keys().into_iter().map(|key| (key, writer)));
            }
        }
        owners
    }
}
