//! Decides a `ConfigSet`'s `Succeeded` condition, on which Argo CD and Flux pass a commit on to the next cluster.
//!
//! `Delivered` follows only the last edit's request, but the next cluster gets the whole spec, which may still hold the
//! failed value of an earlier edit. So this looks at every change of the namespace that a rollout has not left behind.

use std::time::Duration;

use confman_api::client::{ClientError, OperatorClient};
use confman_api::ids::NamespacePath;
use confman_crds::{ConfigNamespaceStatus, ConfigSetStatus};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::ResourceExt as _;

use super::below::{Descendant, descendants_with_rollouts, unfinished_revisions};
use super::report::{DeliveryReport, PublishedChange, ValueOrigin, change_report, namespace_report};
use super::{processed_revision, report_from_status};
use crate::error::with_causes;
use crate::reason::{Cause, Reason};
use crate::rollout_phase::{
    covers_all, has_rollouts, last_good_revision, ledger_progress, saturating_i64, unadopted_rollouts,
};
use crate::runtime::caches::config_set_summary::ConfigSetSummary;
use crate::runtime::caches::stores::Stores;
use crate::runtime::conditions::{self, DeliveryReason};

const SUCCEEDED: &str = "Succeeded";
/// No event of a descendant triggers a `ConfigSet`, so it polls while a rollout is running or has failed.
const RUNNING_POLL_INTERVAL: Duration = Duration::from_secs(5);
const FAILED_POLL_INTERVAL: Duration = Duration::from_mins(1);

#[derive(Debug, PartialEq, Eq)]
enum Verdict {
    Succeeded(Cause),
    Pending(Cause),
    Failed(Cause),
}

/// The progress of the rollouts that a `ConfigSet`'s values can reach.
pub(crate) struct Reach {
    path: NamespacePath,
    own: ConfigNamespaceStatus,
    descendants: Vec<Descendant>,
}

impl Reach {
    /// Reads the cache. Call it before comparing the live values: progress that is older than the comparison can only
    /// delay success, but newer progress could be that of an undo.
    pub(crate) fn of(set: &ConfigSetSummary, stores: &Stores) -> Option<Self> {
        let found = stores
            .namespaces
            .state_filter(|it| set.targets_namespace(it.metadata.namespace.as_ref(), &it.name_any()));
        let own = found.first()?;
        Some(Self {
            path: NamespacePath::parse(&own.spec.path).ok()?,
            own: own.status.clone()?,
            descendants: descendants_with_rollouts(own, stores),
        })
    }

    /// Returns a report for each namespace with a rollout that the values reach.
    async fn reports(&self, client: &OperatorClient) -> Result<Vec<DeliveryReport>, ClientError> {
        let own = has_rollouts(&self.own).then_some((&self.path, &self.own));
        let below = self.descendants.iter().map(|it| (&it.path, &it.status));
        let namespaces: Vec<_> = own.into_iter().chain(below).collect();
        let mut reports = Vec::new();
        for (path, status) in namespaces {
            let is_own = *path == self.path;
            let mut changes = Vec::new();
            if let Some(oldest) = oldest_relevant_revision(status) {
                let after = oldest.unsigned_abs().saturating_sub(1);
                let mut listed = client.list_all_publications(path, !is_own, after, u64::MAX).await?;
                listed.retain(|it| it.namespace == self.path && (it.is_undo || !it.is_undone));
                changes.extend(listed.iter().map(|it| saturating_i64(it.index)));
            }
            if let Some(report) = worst_report(status, &changes, is_own) {
                let message = format!("in {path}: {}", report.message);
                reports.push(DeliveryReport::new(report.reason, message));
            }
        }
        Ok(reports)
    }
}

/// Adds `Succeeded` to `status`, which has all its other conditions. Returns when to look at the rollouts again.
pub(crate) async fn add_succeeded(
    status: &mut ConfigSetStatus,
    old: Option<&ConfigSetStatus>,
    reach: Option<&Reach>,
    client: Option<&OperatorClient>,
) -> Option<Duration> {
    let (verdict, poll) = if let Some(verdict) = judge_edit(&status.conditions) {
        (verdict, None)
    } else {
        let verdict = match reach.zip(client) {
            Some((reach, client)) => match reach.reports(client).await {
                Ok(reports) => judge_rollouts(&status.conditions, reports),
                Err(error) => Verdict::Pending(Reason::ClusterUnavailable.with(with_causes(&error))),
            },
            None => Verdict::Pending(Reason::NamespaceNotReady.with("waiting for the status of the ConfigNamespace")),
        };
        let poll = match verdict {
            Verdict::Succeeded(_) => None,
            Verdict::Pending(_) => Some(RUNNING_POLL_INTERVAL),
            Verdict::Failed(_) => Some(FAILED_POLL_INTERVAL),
        };
        (verdict, poll)
    };
    let desired = match verdict {
        Verdict::Succeeded(cause) => cause.condition(SUCCEEDED, "True"),
        Verdict::Pending(cause) => cause.condition(SUCCEEDED, "Unknown"),
        Verdict::Failed(cause) => cause.condition(SUCCEEDED, "False"),
    };
    let old = old.map_or(&[][..], |old| &old.conditions);
    let added = conditions::merge(old, &[desired], status.observed_generation, &conditions::now());
    status.conditions.extend(added);
    poll
}

/// Judges a set by its other conditions. `None` if its values are live, so that the rollouts decide.
fn judge_edit(found: &[Condition]) -> Option<Verdict> {
    let Some(ready) = found.iter().find(|it| it.type_ == "Ready") else {
        return Some(Verdict::Pending(Reason::Submitting.with("the edit is being submitted")));
    };
    let cause = Cause::from_code(&ready.reason, &ready.message);
    if conditions::is_true(found, "Stalled") || cause.reason == Reason::Expired {
        Some(Verdict::Failed(cause))
    } else if ready.status != "True" {
        Some(Verdict::Pending(cause))
    } else {
        // A standby change reaches no pod in the next cluster either, and must be ready there before it is needed.
        (cause.reason == Reason::Standby).then_some(Verdict::Succeeded(cause))
    }
}

fn judge_rollouts(found: &[Condition], reports: Vec<DeliveryReport>) -> Verdict {
    // Do not get ahead of `Delivered`, which is copied from the request.
    let running = report_from_status(found, &[]).filter(|it| it.reason.is_in_progress());
    let Some(worst) = reports.into_iter().chain(running).max_by_key(|it| it.reason) else {
        return Verdict::Succeeded(Reason::Published.with("the values are live, and no rollout or watch tests them"));
    };
    let cause = Reason::from(worst.reason).with(&worst.message);
    match worst.reason {
        DeliveryReason::NotProjected | DeliveryReason::Delivered | DeliveryReason::PartlyProjected => {
            Verdict::Succeeded(cause)
        }
        DeliveryReason::Queued | DeliveryReason::Baking | DeliveryReason::Soaking | DeliveryReason::RollingOut => {
            Verdict::Pending(cause)
        }
        DeliveryReason::Untested => {
            let message = format!("{}. Start the workload, then publish a change", worst.message);
            Verdict::Failed(Reason::Untested.with(message))
        }
        DeliveryReason::CrashLooping
        | DeliveryReason::RolloutBlocked
        | DeliveryReason::RolloutFailed
        | DeliveryReason::Replaced
        | DeliveryReason::Undone => Verdict::Failed(cause),
    }
}

/// Returns the log index of the oldest change that is unfinished, has failed, or was delivered last.
fn oldest_relevant_revision(status: &ConfigNamespaceStatus) -> Option<i64> {
    let mut revisions = unfinished_revisions(status);
    revisions.extend(ledger_progress(status).into_iter().flat_map(|rollout| &rollout.latest));
    revisions.extend(unadopted_rollouts(status).iter().map(last_good_revision));
    revisions.extend(status.watch_progress.iter().map(|it| it.delivered_revision));
    revisions.first().copied()
}

/// Whether every rollout and watch that is in effect has recorded its progress.
fn has_begun(status: &ConfigNamespaceStatus) -> bool {
    if covers_all(status) {
        return true;
    }
    let has_progress = |name: &str| status.rollouts.iter().any(|it| it.config_map_name == name);
    let mut staged = status.projections.iter().filter(|it| it.rollout.is_some());
    staged.all(|it| has_progress(&it.config_map_name))
        && (status.watch_progress.is_some() || (status.watch.is_none() && status.rollout.is_none()))
}

/// Reports on `changes`, the log indexes of the set's namespace that reach the namespace with `status`. The own
/// namespace counts as a whole; a descendant's own changes do not count.
fn worst_report(status: &ConfigNamespaceStatus, changes: &[i64], is_own: bool) -> Option<DeliveryReport> {
    let queued = || DeliveryReport::new(DeliveryReason::Queued, "waiting for the operator to start its rollout");
    if !has_begun(status) {
        return Some(queued());
    }
    let origin = ValueOrigin::Own;
    let reports = changes
        .iter()
        .filter_map(|&revision| change_report(status, PublishedChange { revision, origin }));
    let whole = namespace_report(status)
        .filter(|it| is_own || (it.reason == DeliveryReason::CrashLooping && !changes.is_empty()));
    // What replaced a change is among `changes` too.
    let reports = reports.chain(whole).filter(|it| it.reason != DeliveryReason::Replaced);
    let worst = reports.max_by_key(|it| it.reason);
    // A change that the progress does not cover yet may be the fix for a failure.
    let is_unseen = changes.iter().copied().max() > processed_revision(status);
    let is_current = |it: &DeliveryReport| it.reason.is_in_progress() || it.reason == DeliveryReason::RolloutBlocked;
    if is_unseen && !worst.as_ref().is_some_and(is_current) {
        return Some(queued());
    }
    worst
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::DeliveryReason::{Baking, CrashLooping, Delivered, Queued, RolloutFailed, Untested};
    use super::*;
    use crate::runtime::conditions::ConditionSpec;

    /// Returns a status in which revision 7 is rolled out, with `fields` set in the copy of the ledger.
    fn rolled_out(fields: &Value) -> ConfigNamespaceStatus {
        let workload = json!({"kind": "Deployment", "name": "shop", "state": "Delivered", "updated": 2, "desired": 2});
        let mut rollout = json!({"revision": 7, "attempt": 0, "failedAttempt": 0, "coversAll": true, "latest": [7]});
        for (name, value) in fields.as_object().expect("an object") {
            rollout[name] = value.clone();
        }
        let progress = json!({"clusterId": "c", "firstRevision": 3, "revision": 7, "deliveredRevision": 7,
            "suspectsAfter": 0, "workloads": [workload], "rollout": rollout});
        serde_json::from_value(json!({"watchProgress": progress})).expect("a status")
    }

    fn reason(status: &ConfigNamespaceStatus, changes: &[i64], is_own: bool) -> Option<DeliveryReason> {
        worst_report(status, changes, is_own).map(|it| it.reason)
    }

    #[test]
    fn change_that_no_rollout_has_seen_is_not_delivered() {
        let status = rolled_out(&json!({}));
        let unstarted = serde_json::from_value(json!({"watch": {}})).expect("a status");
        for is_own in [true, false] {
            assert_eq!(reason(&status, &[7], is_own), Some(Delivered));
            assert_eq!(reason(&status, &[7, 9], is_own), Some(Queued));
            assert_eq!(reason(&unstarted, &[], is_own), Some(Queued));
        }
    }

    #[test]
    fn later_success_does_not_hide_a_withheld_failure() {
        let failed =
            json!({"revision": 5, "firstRevision": 5, "source": "request a", "running": false, "failed": true});
        let status = rolled_out(&json!({"changes": [failed]}));
        assert_eq!(oldest_relevant_revision(&status), Some(5));
        for is_own in [true, false] {
            assert_eq!(reason(&status, &[5, 7], is_own), Some(RolloutFailed));
        }
        assert_eq!(reason(&status, &[7], false), Some(Delivered), "the team's own failure");
        assert_eq!(reason(&status, &[5, 7, 9], true), Some(Queued), "it may be the fix");
    }

    #[test]
    fn descendant_counts_only_if_a_change_reaches_it() {
        let mut status = rolled_out(&json!({"untested": true}));
        assert_eq!(reason(&status, &[7], false), Some(Untested));
        let progress = status.watch_progress.as_mut().expect("progress");
        progress.workloads[0].crash_loop = Some("it exits".to_owned());
        assert_eq!(reason(&status, &[7], false), Some(CrashLooping));
        assert_eq!(reason(&status, &[], false), None);
        assert_eq!(reason(&status, &[], true), Some(CrashLooping));
    }

    #[test]
    fn worst_rollout_decides() {
        let judge = |reasons: &[DeliveryReason]| {
            judge_rollouts(&[], reasons.iter().map(|it| DeliveryReport::new(*it, "")).collect())
        };
        assert!(matches!(judge(&[]), Verdict::Succeeded(_)));
        assert!(matches!(judge(&[Delivered]), Verdict::Succeeded(_)));
        assert!(matches!(judge(&[Baking, Delivered]), Verdict::Pending(_)));
        for failure in [Untested, CrashLooping, RolloutFailed] {
            assert!(matches!(judge(&[failure, Delivered]), Verdict::Failed(_)));
        }
    }

    #[test]
    fn only_live_edit_is_left_to_the_rollouts() {
        let judge = |desired: &[ConditionSpec]| judge_edit(&conditions::merge(&[], desired, None, &conditions::now()));
        assert_eq!(judge(&Reason::Published.with("").ready()), None);
        let waiting = Reason::WaitingForReviews.with("");
        assert_eq!(
            judge(&[waiting.condition("Ready", "False")]),
            Some(Verdict::Pending(waiting))
        );
        let (drifted, expired) = (Reason::Drifted.with(""), Reason::Expired.with(""));
        assert_eq!(judge(&drifted.stalled()), Some(Verdict::Failed(drifted)));
        assert_eq!(judge(&expired.ready()), Some(Verdict::Failed(expired)));
        let standby = Reason::Standby.with("");
        assert_eq!(judge(&standby.ready()), Some(Verdict::Succeeded(standby)));
    }
}
