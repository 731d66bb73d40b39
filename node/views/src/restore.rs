//! Computes the changes that restore a namespace to an earlier time.
//!
//! This serves `restoreTo` in a new request. The audit log tells which keys have changed since that time, and which
//! version each had then. The request sets each back to that version, or deletes it if it had no value. Temporary
//! changes that were in effect at that time are not restored.

use std::collections::BTreeMap;
use std::ops::Bound;

use confman_api::limits;
use confman_api::problem::{Problem, ProblemType};
use confman_core::audit::AuditEvent;
use confman_core::ids::{NamespacePath, Timestamp};
use confman_core::publish_request::KeyChange;
use confman_core::state::StateView as _;
use confman_core::unsettled::History;
use confman_store::{AuditRange, FilterAction, ReadError, ScanOrder, SnapshotView};
use confman_validate::baseline::permanent_layer;

/// The changes that return a namespace to an earlier time.
pub struct RestorePlan {
    pub changes: Vec<KeyChange>,
    /// The content revision that the changes were computed from.
    pub revision: u64,
}

/// Returns the changes that give the keys of `namespace` the permanent values that they had at `time`.
pub fn plan_restore(
    view: &SnapshotView<'_>,
    namespace: &NamespacePath,
    time: Timestamp,
) -> Result<Result<RestorePlan, Problem>, ReadError> {
    Ok(match compute_restore_plan(view, namespace, time)? {
        None => {
            let detail = format!("{namespace} has too many audit events after {time}; choose a later time");
            let problem = Problem::new(ProblemType::InvalidBody, detail).field("restoreTo");
            Err(problem.limit(limits::RESTORE_EVENTS_SCANNED.format_value()))
        }
        Some(restore) if restore.changes.is_empty() => {
            let detail = format!("{namespace} already has the values of {time}");
            Err(Problem::new(ProblemType::Conflict, detail).field("restoreTo"))
        }
        Some(restore) => Ok(restore),
    })
}

/// Scans the audit log back to `time` and returns the changes that restore the values of that time. Returns `None` if
/// there are too many events to scan.
fn compute_restore_plan(
    view: &SnapshotView<'_>,
    namespace: &NamespacePath,
    time: Timestamp,
) -> Result<Option<RestorePlan>, ReadError> {
    let range = AuditRange {
        from: Bound::Unbounded,
        to: Bound::Unbounded,
        order: ScanOrder::NewestFirst,
        limit: 1,
        walk: limits::RESTORE_EVENTS_SCANNED.value,
    };

    // The oldest event of each key is visited last, and records the version that it replaced.
    let mut earlier = BTreeMap::new();
    let resets = view.time_resets();
    let scan = view.audit_in_subtree(namespace, range, |event: &AuditEvent| {
        if resets.corrected(event.position.index, event.time) <= time {
            return FilterAction::End;
        }
        let published = event.change.as_ref().filter(|change| change.new_version.is_some());
        if let (Some(key), Some(change)) = (&event.resource.key, published)
            && event.resource.namespace == *namespace
            && confman_api::watch::ChangeKind::from_action(event.action) == confman_api::watch::ChangeKind::Values
        {
            earlier.insert(
                key.clone(),
                (
                    change.new_version.unwrap_or(0).saturating_sub(1),
                    change.previous_digest,
                ),
            );
        }
        FilterAction::PassOver
    })?;
    if scan.next.is_some() {
        return Ok(None);
    }

    let mut changes = Vec::new();
    let mut history = History::new(view);
    for (key, (number, audited_digest)) in earlier {
        let mut target = history.permanent_at(namespace, &key, number)?;
        if target.is_lost && target.number == number {
            // Retention or an erasure has removed the value. The audit log still has its digest, which tells whether
            // the key differs from it at all.
            target.digest = audited_digest;
            target.is_lost = false;
        }

        let top = history.top(namespace, &key)?;
        let is_changed = permanent_layer(view, namespace, &key)?.digest != target.digest;
        // A key is also restored if only a temporary change, published after `time`, makes it differ.
        let is_covered_since = top.original > number && top.digest != target.digest;
        if is_changed || is_covered_since || target.is_lost {
            let version = if target.digest.is_some() || target.is_lost {
                target.number
            } else {
                0
            };
            let live = view.live_head(namespace, &key)?.map_or(0, |live| live.number);
            changes.push(KeyChange::for_restore(key, version, live));
        }
    }

    let revision = view.content_revision(namespace)?;
    Ok(Some(RestorePlan { changes, revision }))
}

#[cfg(test)]
mod tests {
    use confman_testing::builders::{key, path, seconds, workflow};
    use confman_testing::world::World;

    use super::*;
    use crate::fixture::{ask, publish};

    /// Restores to `time` a namespace whose `rate` was set at 10 and 20 seconds, and whose `limit` was created at 30.
    fn changes_to(time: i64) -> Result<Vec<KeyChange>, Problem> {
        let mut world = World::with_payments(workflow(1));
        for (at, id, name, text) in [
            (10, "r1", "rate", "1"),
            (20, "r2", "rate", "2"),
            (30, "r3", "limit", "5"),
        ] {
            world.now = seconds(at);
            publish(&mut world, id, "payments", name, text);
        }
        let plan = ask(&world, |gate| {
            plan_restore(gate.view, &path("/payments"), seconds(time))
        });
        plan.map(|plan| plan.changes)
    }

    #[test]
    fn changed_key_is_rolled_back_and_later_key_is_deleted() {
        let deletion = KeyChange::for_restore(key("limit"), 0, 1);
        let rollback = KeyChange::for_restore(key("rate"), 1, 2);
        assert_eq!(changes_to(15), Ok(vec![deletion.clone(), rollback]));
        assert_eq!(changes_to(20), Ok(vec![deletion]), "a change at that very time stays");
    }

    #[test]
    fn time_after_the_last_change_is_refused() {
        let problem = changes_to(30).expect_err("nothing to restore");
        assert_eq!((problem.status, problem.field.as_deref()), (409, Some("restoreTo")));
    }
}
