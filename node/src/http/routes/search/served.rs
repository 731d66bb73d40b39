//! Searches the earlier values that applications get while a rollout withholds the published ones.
//!
//! For example, a request replaces the host name `db-old`, but its rollout has only reached the canary. A search for
//! `db-old` still finds the key, marked as `still_served`.
//!
//! An inheritor is a searched namespace that inherits from an ancestor outside the search. The ancestor's values match
//! only as far as an inheritor gets them.

use std::collections::{BTreeMap, BTreeSet};

use confman_api::search::SearchMatch;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::state::StateView as _;
use confman_store::ReadError;
use confman_views::delivery::relatives;

use super::match_version;
use crate::auth::access::inheritance_layers;
use crate::http::routes::scan::Scan;
use crate::validate::Gate;

#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct ServedVersion {
    number: u64,
    /// The readable namespace through which the caller gets it, if it is stored outside the searched subtree.
    inheritor: Option<NamespacePath>,
}

/// Lists the versions that rollouts serve in place of the published ones of `namespace`. If it has `inheritors`, only
/// their rollouts count.
pub(super) fn list(
    scan: &Scan<'_, '_>,
    namespace: &NamespacePath,
    inheritors: &[&NamespacePath],
) -> BTreeMap<ConfigKey, BTreeSet<ServedVersion>> {
    let namespaces = scan.view.namespaces();
    let mut served = BTreeMap::<_, BTreeSet<_>>::new();
    for owner in relatives(namespaces, namespace) {
        let Some(rollout) = owner.active_rollout().filter(|rollout| !rollout.changes.is_empty()) else {
            continue;
        };

        let is_searched = scan.subtree.paths.contains(&owner.path);
        // The namespaces through which this rollout's values reach the search. `None` stands for `namespace` itself.
        let mut readers = Vec::new();
        if inheritors.is_empty() && (is_searched || namespace.is_below(&owner.path)) {
            readers.push(None);
        }
        for &root in inheritors {
            if is_searched && owner.path.is_below(root) {
                readers.push(Some(&owner.path));
            } else if inheritance_layers(namespaces, root).contains(&owner.path) {
                readers.push(Some(root));
            }
        }

        let is_for_everyone = rollout.attempt.as_ref().is_some_and(|attempt| attempt.is_for_everyone);
        for reader in readers {
            let mut nearer = reader.map_or_default(|path| inheritance_layers(namespaces, path));
            nearer.retain(|layer| layer.is_below(namespace));

            // The running changes reach some applications first, so until they reach all, both views are served.
            for has_running in BTreeSet::from([is_for_everyone, true]) {
                let held = rollout.earlier_values(|change| has_running && change.is_running());
                for key in held.keys(namespace) {
                    let is_overridden = nearer.iter().any(|layer| held.version(layer, key) > Some(0));
                    if let Some(number) = held
                        .version(namespace, key)
                        .filter(|number| *number > 0 && !is_overridden)
                    {
                        let inheritor = reader.cloned();
                        served
                            .entry(key.clone())
                            .or_default()
                            .insert(ServedVersion { number, inheritor });
                    }
                }
            }
        }
    }
    served
}

/// Returns the oldest of the `served` versions of a key that matches `query`, and that its inheritor does not override.
pub(super) fn find_match(
    gate: &Gate<'_, '_>,
    namespace: &NamespacePath,
    key: &ConfigKey,
    served: &BTreeSet<ServedVersion>,
    query: &str,
) -> Result<Option<SearchMatch>, ReadError> {
    // The set is sorted by version, so remembering the last one that did not match avoids reading it again.
    let mut mismatch = None;
    for ServedVersion { number, inheritor } in served {
        if mismatch == Some(*number) {
            continue;
        }
        let version = gate
            .view
            .version(namespace, key, *number)?
            .filter(|version| !version.is_erased());
        let Some(mut found) = version.and_then(|version| match_version(gate, &version, query)) else {
            mismatch = Some(*number);
            continue;
        };
        if let Some(path) = inheritor {
            let layers = inheritance_layers(gate.view.namespaces(), path);
            let effective = gate.view.effective_version(&layers, key)?;
            if effective.is_some_and(|effective| effective.namespace.is_below(namespace)) {
                continue;
            }
        }
        found.inherited_by.clone_from(inheritor);
        found.still_served = true;
        return Ok(Some(found));
    }
    Ok(None)
}
