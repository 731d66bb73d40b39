//! The time of each team's last change, with which teams mark changes on their own graphs.
//!
//! The metrics port is unauthenticated and must not reveal paths, so a team goes by its Kubernetes namespace.

use std::collections::BTreeMap;

use confman_core::audit::{AuditAction, AuditEvent, AuditKind};
use confman_core::ids::{NamespacePath, Timestamp};
use confman_core::inherited::InheritedEvents;
use confman_core::snapshot::{NamespaceMap, descendant_namespaces};
use confman_core::state::Change;
use confman_store::StateReader;
use parking_lot::Mutex;
use prometheus_client::metrics::family::Family;

use super::register::{IntGauge, RegistryBuilder};

const LABEL: &str = "team_namespace";
const MAX_NAMESPACES: usize = 1_000;
/// Most subtrees to remember between two scrapes, for all inherited changes together.
const MAX_SUBTREES: usize = 20_000;

/// Whether an inherited change has reached each subtree. The first is its source, and the nearest decides.
type Reach = BTreeMap<NamespacePath, bool>;

pub(super) struct ChangeMetrics {
    changed_at: Mutex<BTreeMap<NamespacePath, Timestamp>>,
    /// The inherited changes since the last scrape, which finds their descendants so that apply need not.
    inherited: Mutex<BTreeMap<Reach, Timestamp>>,
    last_change: Family<[(&'static str, String); 1], IntGauge>,
}

impl ChangeMetrics {
    pub(super) fn new(builder: &mut RegistryBuilder) -> Self {
        Self {
            changed_at: Mutex::default(),
            inherited: Mutex::default(),
            last_change: builder.dynamic_gauge(
                "last_change_timestamp_seconds",
                LABEL,
                "Last change of a team's values or step of its rollout, as Unix time; at most 1000 series.",
            ),
        }
    }

    fn record(&self, path: &NamespacePath, time: Timestamp) {
        let mut changed_at = self.changed_at.lock();
        if let Some(known) = changed_at.get_mut(path) {
            *known = time;
            return;
        }
        if changed_at.len() >= MAX_NAMESPACES {
            // Forget the older half at once, so that few writes pay for it.
            let mut entries: Vec<_> = std::mem::take(&mut *changed_at).into_iter().collect();
            entries.sort_by_key(|(_, time)| *time);
            changed_at.extend(entries.into_iter().skip(MAX_NAMESPACES / 2));
        }
        changed_at.insert(path.clone(), time);
    }

    fn record_inherited(&self, record: &InheritedEvents, time: Timestamp) {
        let reach = record
            .subtrees
            .iter()
            .map(|(path, runs)| (path.clone(), !runs.is_empty()));
        let mut inherited = self.inherited.lock();
        if inherited.len() >= MAX_NAMESPACES || inherited.keys().map(Reach::len).sum::<usize>() > MAX_SUBTREES {
            let mut entries: Vec<_> = std::mem::take(&mut *inherited).into_iter().collect();
            entries.sort_by_key(|(_, time)| *time);
            let older = entries.len().div_ceil(2);
            inherited.extend(entries.into_iter().skip(older));
        }
        inherited.insert(reach.collect(), time);
    }

    /// Records each inherited change for the descendants that it has reached.
    fn resolve_inherited(&self, namespaces: &NamespaceMap) {
        let inherited = std::mem::take(&mut *self.inherited.lock());
        for (reach, time) in inherited {
            let Some(source) = reach.keys().next() else { continue };
            for (path, namespace) in descendant_namespaces(namespaces, source) {
                let nearest = path.self_and_ancestor_strs().find_map(|above| reach.get(above));
                let is_newest = || self.changed_at.lock().get(path).is_none_or(|known| *known < time);
                if nearest == Some(&true) && namespace.created_at <= time && is_newest() {
                    self.record(path, time);
                }
            }
        }
    }

    pub(super) fn sample(&self, state: &StateReader) {
        self.resolve_inherited(&state.namespaces());
        let changed_at = self.changed_at.lock().clone();
        self.last_change.clear();
        for (path, time) in changed_at {
            let claim = path
                .self_and_ancestors()
                .find_map(|owner| state.namespace(&owner)?.claim.clone());
            let team = claim.map_or_default(|claim| claim.kubernetes_namespace);
            let gauge = self.last_change.get_or_create(&[(LABEL, team)]);
            gauge.set(gauge.get().max(time.as_millis() / 1000));
        }
    }
}

impl super::Metrics {
    /// Notes the namespaces whose applications are affected by the `changes` of one log entry.
    pub(crate) fn record_changes(&self, changes: &[Change]) {
        let mut time = None;
        for change in changes {
            if let Change::AppendAudit(event) = change {
                time = Some(event.time);
                if affects_applications(event) {
                    self.inner.changes.record(&event.resource.namespace, event.time);
                }
            } else if let Change::PutInheritedEvents(record) = change
                && let Some(time) = time
            {
                self.inner.changes.record_inherited(record, time);
            } else if let Change::ListInheritedEvent { namespace, .. } | Change::ListInheritedRun { namespace, .. } =
                change
                && let Some(time) = time
            {
                self.inner.changes.record(namespace, time);
            }
        }
    }
}

fn affects_applications(event: &AuditEvent) -> bool {
    if event.action == AuditAction::NamespaceUpdated {
        return matches!(
            event.detail().kind,
            AuditKind::RolloutMoved
                | AuditKind::RolloutPromoted
                | AuditKind::RolloutHeldBack
                | AuditKind::RolloutStopped
        );
    }
    matches!(
        event.action,
        AuditAction::ConfigPublished | AuditAction::ConfigUnreviewed | AuditAction::ConfigRolledBack
    )
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use confman_testing::builders::{governance, path, stored_namespace};

    use super::*;

    #[test]
    fn inherited_change_counts_for_the_descendants_that_it_reaches() {
        let metrics = ChangeMetrics::new(&mut RegistryBuilder::default());
        let record = InheritedEvents {
            index: 1,
            number: 0,
            source: path("/a"),
            subtrees: [(path("/a"), Vec::from([0..=1, 3..=3])), (path("/a/own"), Vec::new())].into(),
        };
        metrics.record_inherited(&record, Timestamp::from_millis(5));

        let stored = |at: &str| (path(at), Arc::new(stored_namespace(path(at), governance(&[]))));
        metrics.resolve_inherited(
            &["/a", "/a/b", "/a/own", "/a/own/c", "/d"]
                .into_iter()
                .map(stored)
                .collect(),
        );
        let changed: Vec<_> = metrics.changed_at.lock().keys().cloned().collect();
        assert_eq!(changed, [path("/a/b")]);
    }

    #[test]
    fn only_namespaces_that_changed_last_are_kept() {
        let metrics = ChangeMetrics::new(&mut RegistryBuilder::default());
        for number in 0..=1_000 {
            metrics.record(&path(&format!("/n{number}")), Timestamp::from_millis(number));
        }
        let kept = metrics.changed_at.lock().clone();
        assert_eq!(kept.len(), 501);
        assert_eq!(kept.values().min(), Some(&Timestamp::from_millis(500)));
    }
}
