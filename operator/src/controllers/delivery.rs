//! Derives the `Delivered` condition and `status.delivery` of requests and `ConfigSet`s from the rollout progress in
//! their `ConfigNamespace`.
//!
//! A request also reports the descendants that have not finished with its change.
//!
//! A revision here is a log index. The progress is in `status.watchProgress`, which has a copy of the ledger, the
//! nodes' list of unfinished changes. Unadopted rollouts are those in `status.rollouts` that await their handover to the
//! ledger. The stored report is the `Delivered` condition from the previous reconcile. Once it is final, later rollouts
//! do not change it, but an undo or a crash loop can.

mod below;
mod report;
mod succeeded;
#[cfg(test)]
mod tests;
mod undo;

use confman_api::client::OperatorClient;
use confman_api::ids::NamespacePath;
use confman_api::internal::{PublishRequestView, RequestState, StepKind};
use confman_api::names::actor_name;
use confman_api::principal::Principal;
use confman_api::projection::Publication;
use confman_crds::{
    ConfigNamespace, ConfigNamespaceStatus, ConfigSet, ConfigSetStatus, Delivery, PublishRequest, PublishRequestStatus,
};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::ResourceExt as _;
use kube::runtime::reflector::ObjectRef;

pub(super) use self::below::{InheritedReport, is_below, monitored_descendants, unfinished_revisions};
pub(super) use self::report::{DeliveryReport, PublishedChange, ValueOrigin, change_report, namespace_report};
pub(super) use self::succeeded::{Reach, add_succeeded};
pub(super) use self::undo::EXPIRED_IN_QUEUE_MESSAGE;
use self::undo::{undo_report, was_still_queued};
use crate::error::Error;
use crate::reason::Reason;
use crate::request_state;
use crate::rollout_phase::{has_rollouts, last_good_revision, ledger_progress, saturating_i64, unadopted_rollouts};
use crate::runtime::caches::request_summary::RequestSummary;
use crate::runtime::caches::stores::Stores;
use crate::runtime::conditions::{self, DeliveryReason};
use crate::runtime::context::Context;

/// How long a request waits for a rollout that has not seen its change. One that the change does not concern never will.
const PICKUP_TIMEOUT: jiff::SignedDuration = jiff::SignedDuration::from_hours(24);

fn report_from_status(conditions: &[Condition], workloads: &[Delivery]) -> Option<DeliveryReport> {
    conditions.iter().find_map(|found| {
        Some(DeliveryReport {
            reason: DeliveryReason::from_condition(found)?,
            message: found.message.clone(),
            workloads: workloads.to_vec(),
        })
    })
}

/// If the request is published, adds its `Delivered` condition and `delivery` to `status`, the next status of `object`.
/// `Ready` is left unchanged. Returns whether the request has just expired while it was still queued.
///
/// `request` is the nodes' view of `object`. The report is built in two steps: first for the request's own namespace,
/// and then for the descendants that inherit the change. Without a report, the request gets no `Delivered` condition.
pub(super) async fn add_to_request_status(
    status: &mut PublishRequestStatus,
    object: &PublishRequest,
    request: Option<&PublishRequestView>,
    client: Option<&OperatorClient>,
    context: &Context,
) -> Result<bool, Error> {
    let Some((request, client)) = request.filter(|it| it.state == RequestState::Published).zip(client) else {
        return Ok(false);
    };

    let name = &object.spec.namespace_ref.name;
    // `None` if the namespace has neither a rollout nor a watch.
    let namespace = get_rollout_status(&object.namespace().unwrap_or_default(), name, context).await?;
    let old = object.status.as_ref().map_or(&[][..], |old| &old.conditions);
    let stored_report = report_from_status(old, &status.delivery);
    let was_in_progress = stored_report.as_ref().is_some_and(|it| !it.reason.is_final());
    let is_undo_reported = stored_report
        .as_ref()
        .is_some_and(|stored| stored.reason == DeliveryReason::Undone);

    let own = context
        .stores
        .namespaces
        .get(&ObjectRef::new(name).within(&object.namespace().unwrap_or_default()));
    let descendants = own.map_or_default(|own| monitored_descendants(&own, &context.stores));

    // The nodes record the expiry of a temporary change as an undo in their own name.
    let has_expired = request
        .undone
        .as_ref()
        .is_some_and(|undone| undone.by == Principal::nodes());
    // The stored status shows no undo, so this is the first reconcile that could see the expiry.
    let was_live = object.status.as_ref().is_some_and(|old| old.undone.is_none());
    let rollouts = namespace.as_ref().map(|(_, status)| status);
    let expired_in_queue = has_expired
        && was_live
        && stored_report
            .as_ref()
            .is_some_and(|stored| was_still_queued(stored, rollouts, !descendants.is_empty()));

    let report = match (&request.undone, &namespace) {
        // Only the first report of an expiry can tell whether the change was still queued.
        (Some(_), _) if has_expired && is_undo_reported => stored_report,
        (Some(undone), _) => {
            let why = undone.comment.as_ref().map(|why| format!(": {why}"));
            let mut message = format!("undone by {}{}", actor_name(&undone.by), why.unwrap_or_default());
            if expired_in_queue {
                message = format!("{message}; {EXPIRED_IN_QUEUE_MESSAGE}");
            }
            // `undo_report` stays in progress until the pods in `status` have the earlier values. There is nothing to
            // wait for if the undo was reported as complete, or if no pod ever got the change.
            let status = rollouts.filter(|_| !is_undo_reported && !expired_in_queue);
            let revision = saturating_i64(undone.position.index);
            (namespace.is_some() || stored_report.is_some()).then(|| undo_report(message, revision, status))
        }
        // The namespace has no rollout or watch, or no longer has one, so only a final report stays.
        (None, None) => stored_report.filter(|stored_report| stored_report.reason.is_final()),
        (None, Some((_, namespace))) => {
            // A request that found its values already live reports on the earlier change that wrote them.
            let mut reported = status.conditions.iter();
            let was_already_published = reported.any(|found| found.reason == Reason::AlreadyPublished);
            let change = if was_already_published {
                find_original_change(request, namespace, client).await?
            } else {
                Some(PublishedChange {
                    revision: publish_index(request),
                    origin: ValueOrigin::Own,
                })
            };
            request_report(change, name, namespace, stored_report)
        }
    };

    // The report so far covers this namespace, and the monitored ones below it count too.
    let revision = publish_index(request);
    let report = if let Some(undone) = &request.undone {
        let indexes = (revision, saturating_i64(undone.position.index));
        let started = || DeliveryReport::new(DeliveryReason::Undone, format!("undone by {}", actor_name(&undone.by)));
        let report = report.or_else(|| (!descendants.is_empty()).then(started));
        // Once this undo is reported as complete, pods that return to earlier values do so because of another change.
        let awaited = if is_undo_reported { &[][..] } else { &descendants[..] };
        report.map(|report| below::wait_for_undo(report, awaited, indexes))
    } else {
        let finished = || DeliveryReport::new(DeliveryReason::Delivered, "no namespace below withholds it");
        let report = below::add_descendants(report, &descendants, revision);
        // A request that has waited only for descendants must end as `Delivered`, rather than lose its condition.
        report.or_else(|| (was_in_progress && !descendants.is_empty()).then(finished))
    };

    let condition = Vec::from_iter(report.as_ref().map(DeliveryReport::condition));
    let condition = conditions::merge(old, &condition, status.observed_generation, &conditions::now());
    status.conditions.extend(condition);
    status.delivery = report.map_or_default(|report| report.workloads);
    Ok(expired_in_queue)
}

/// Adds the `Delivered` condition and `delivery` of the latest edit to `status`, the next status of `set`. They are
/// copied from the request that published the edit. If the values are live without such a request, the namespace's
/// overall delivery state is used.
pub(super) async fn add_to_set_status(
    status: &mut ConfigSetStatus,
    set: &ConfigSet,
    request: Option<&PublishRequest>,
    client: Option<&OperatorClient>,
    context: &Context,
) -> Result<(), Error> {
    let old = set.status.as_ref();
    let stored_report = old.and_then(|old| final_report_for_same_edit(old, status));
    let mut reported = status.conditions.iter();
    let is_inactive = reported.any(|found| found.reason == Reason::Standby || found.reason == Reason::Expired);
    let published = request.and_then(|request| request.status.as_ref());
    let report = match published.filter(|status| request_state::is_published(status.state.as_deref())) {
        Some(published) => report_from_status(&published.conditions, &published.delivery),
        None if is_inactive || !conditions::is_true(&status.conditions, "Ready") => stored_report,
        None => {
            let name = &set.spec.namespace_ref.name;
            let namespace = get_rollout_status(&set.namespace().unwrap_or_default(), name, context).await?;
            // The namespace's report may still be about earlier values, so it must not be taken for this edit's while a
            // newer publish awaits its rollout.
            let mut current = namespace.as_ref().and_then(|(_, status)| namespace_report(status));
            if let Some((path, status)) = namespace.as_ref().filter(|_| stored_report.is_none())
                && has_unprocessed_publish(path, status, client).await?
            {
                current = Some(DeliveryReport::new(
                    DeliveryReason::Queued,
                    "waiting for the operator to start its rollout",
                ));
            }
            prefer_final(stored_report, current)
        }
    };
    apply_report(report, old.map_or(&[], |old| &old.conditions), status);
    Ok(())
}

/// Returns the log index up to which every rollout and the watch have seen the publishes.
fn processed_revision(status: &ConfigNamespaceStatus) -> Option<i64> {
    let rollouts = unadopted_rollouts(status).iter().map(|rollout| rollout.revision);
    rollouts
        .chain(status.watch_progress.iter().map(|watch| watch.revision))
        .min()
}

/// Whether the nodes have a publish that the rollout progress in `status` does not cover yet. That happens because
/// values go live shortly before their request reports it and their rollout begins. False while a rollout has failed or
/// is blocked.
async fn has_unprocessed_publish(
    path: &NamespacePath,
    status: &ConfigNamespaceStatus,
    client: Option<&OperatorClient>,
) -> Result<bool, Error> {
    // Without the nodes, or without any progress, it is not known to be covered.
    let Some((client, processed_revision)) = client.zip(processed_revision(status)) else {
        return Ok(true);
    };
    let newer = client
        .list_publications(path, false, processed_revision.unsigned_abs(), u64::MAX)
        .await;
    let is_stopped = namespace_report(status).is_some_and(|report| report.reason.needs_attention());
    Ok(!is_stopped && !newer.map_err(Error::node("list what was published"))?.is_empty())
}

/// Writes `report` into a `ConfigSet`'s status, replacing `Ready` with `Stalled` if the rollout failed or is blocked.
fn apply_report(report: Option<DeliveryReport>, old: &[Condition], status: &mut ConfigSetStatus) {
    let mut desired = Vec::new();
    if let Some(report) = &report {
        if report.reason.needs_attention() && conditions::is_true(&status.conditions, "Ready") {
            status.conditions.retain(|found| found.type_ != "Ready");
            desired = Reason::from(report.reason).with(&report.message).stalled();
        }
        desired.push(report.condition());
    }
    let added = conditions::merge(old, &desired, status.observed_generation, &conditions::now());
    status.conditions.extend(added);
    status.delivery = report.map_or_default(|report| report.workloads);
}

/// Returns the final report from a `ConfigSet`'s `old` status, if `next` still describes the same edit.
fn final_report_for_same_edit(old: &ConfigSetStatus, next: &ConfigSetStatus) -> Option<DeliveryReport> {
    // Compare the generation too, since a waiting or rejected edit has no request of its own yet.
    let is_same_edit = old.request == next.request && old.observed_generation == next.observed_generation;
    report_from_status(&old.conditions, &old.delivery).filter(|stored| is_same_edit && stored.reason.is_final())
}

/// Returns the `stored` report if it is final, since later rollouts must not change it, and otherwise `current`. As an
/// exception, a crash loop replaces a stored report of successful delivery.
fn prefer_final(stored: Option<DeliveryReport>, current: Option<DeliveryReport>) -> Option<DeliveryReport> {
    let is_crash_looping = current
        .as_ref()
        .is_some_and(|it| it.reason == DeliveryReason::CrashLooping);
    let still_applies =
        |stored: &DeliveryReport| stored.reason.is_final() && !(is_crash_looping && stored.reason.is_delivered());
    stored.filter(still_applies).or(current)
}

/// If pods of `namespace` are crash-looping, returns the log indexes of the changes that were delivered last; otherwise
/// `None`.
pub(super) fn crash_looping_revisions(namespace: &ConfigNamespace) -> Option<Vec<i64>> {
    let status = namespace.status.as_ref()?;
    namespace_report(status).filter(|report| report.reason == DeliveryReason::CrashLooping)?;
    Some(latest_revisions(status))
}

/// Returns the log indexes of the changes that were delivered last.
fn latest_revisions(status: &ConfigNamespaceStatus) -> Vec<i64> {
    let watched = status.watch_progress.iter().map(|it| it.delivered_revision);
    let latest = ledger_progress(status).into_iter().flat_map(|rollout| &rollout.latest);
    watched.chain(latest.copied()).collect()
}

/// Whether a rollout may still report to `request`: its change is unfinished in its namespace or below, or would be blamed
/// if the pods of its namespace began to crash.
pub(super) fn is_followed(request: &RequestSummary, stores: &Stores, now: jiff::Timestamp) -> bool {
    // A request whose `Delivered` condition is not final is always followed.
    let Some(own) = stores.namespace_of(request).filter(|_| !request.status.is_delivering) else {
        return request.status.is_delivering;
    };
    let indexes: Vec<i64> = request.status.recorded.iter().map(|step| step.index).collect();
    let mut latest = own.status.iter().flat_map(latest_revisions);
    if latest.any(|index| indexes.contains(&index)) {
        return true;
    }

    let is_recent = request_state::is_published(request.status.state.as_deref())
        && request
            .finished_at()
            .is_some_and(|at| now.duration_since(at) < PICKUP_TIMEOUT);
    // A namespace may report if it lists the change as unfinished, or has not seen this recent change yet.
    let may_report = |status: &ConfigNamespaceStatus| {
        let is_behind = processed_revision(status).is_some_and(|processed| indexes.last() > Some(&processed));
        (is_recent && is_behind) || unfinished_revisions(status).iter().any(|index| indexes.contains(index))
    };
    let is_reporting = |object: &ConfigNamespace| {
        object.spec.path.starts_with(&own.spec.path)
            && object.status.as_ref().is_some_and(may_report)
            && (object.metadata.uid == own.metadata.uid || is_below(object, &own))
    };
    stores.namespaces.find(is_reporting).is_some()
}

/// Returns the path and status of the `ConfigNamespace` `name`, if it has rollouts or `spec.watch`. Reads it from the
/// API server, because the cache may lag behind the event that triggered this reconcile.
async fn get_rollout_status(
    namespace: &str,
    name: &str,
    context: &Context,
) -> Result<Option<(NamespacePath, ConfigNamespaceStatus)>, Error> {
    let cached = context.stores.namespaces.get(&ObjectRef::new(name).within(namespace));
    let has_no_rollouts = |cached: &ConfigNamespace| {
        let is_unconfigured = cached.spec.watch.is_none()
            && cached.spec.rollout.is_none()
            && cached.spec.projections.iter().all(|it| it.rollout.is_none());
        is_unconfigured && !cached.status.as_ref().is_some_and(has_rollouts)
    };
    if cached.is_some_and(|cached| has_no_rollouts(&cached)) {
        return Ok(None);
    }
    let found = context.namespaced_api::<ConfigNamespace>(namespace).get_opt(name).await;
    let found = found.map_err(Error::kubernetes("read the ConfigNamespace"))?;
    Ok(found.and_then(|found| {
        confman_translate::namespace_path(&found.spec)
            .ok()
            .zip(found.status.filter(has_rollouts))
    }))
}

fn publish_index(request: &PublishRequestView) -> i64 {
    let published = request.steps.iter().find(|step| step.kind == StepKind::Published);
    published.map_or(0, |step| saturating_i64(step.position.index))
}

/// Returns the log index at which each rollout, and the watch, was first configured.
fn first_revisions(status: &ConfigNamespaceStatus) -> impl Iterator<Item = i64> {
    let rollouts = unadopted_rollouts(status).iter().map(|rollout| rollout.first_revision);
    rollouts.chain(status.watch_progress.iter().map(|watch| watch.first_revision))
}

/// For a request that changed nothing, such as a retry, finds the earlier change that wrote its values. `None` if the
/// namespace has no rollout progress yet.
async fn find_original_change(
    request: &PublishRequestView,
    status: &ConfigNamespaceStatus,
    client: &OperatorClient,
) -> Result<Option<PublishedChange>, Error> {
    let Some(first_index) = first_revisions(status).min() else {
        return Ok(None);
    };

    let (first_index, published_index) = (first_index.unsigned_abs(), publish_index(request).unsigned_abs());
    let writes = client.list_publications_for_request_keys(&request.namespace, &request.id, first_index);
    let writes = writes.await.map_err(Error::node("list what was published"))?;

    // If no listed write precedes the request, its values are older than the rollouts. Report on them as on the last
    // finished revision.
    let Some(written) = find_deciding_write(&writes, published_index, status) else {
        let finished = unadopted_rollouts(status).iter().map(last_good_revision);
        let finished = finished.chain(status.watch_progress.iter().map(|watch| watch.delivered_revision));
        return Ok(finished.min().map(|revision| PublishedChange {
            revision,
            origin: ValueOrigin::Earlier,
        }));
    };

    let is_replaced = writes.last().is_some_and(|last| last.index > published_index);
    Ok(Some(PublishedChange {
        // The rollout of an undone change never finishes, so use an index that no rollout reaches.
        revision: if written.is_undone {
            i64::MAX
        } else {
            saturating_i64(written.index)
        },
        origin: if is_replaced {
            ValueOrigin::EarlierAndReplaced
        } else {
            ValueOrigin::Earlier
        },
    }))
}

/// Picks the write that decides whether a request's values are delivered: a failed one, else one that is unfinished, else
/// the last one up to `published_index`.
fn find_deciding_write<'w>(
    writes: &'w [Publication],
    published_index: u64,
    status: &ConfigNamespaceStatus,
) -> Option<&'w Publication> {
    let earlier = writes.iter().filter(|write| write.index <= published_index);
    earlier.max_by_key(|write| {
        let is_partly_replaced = (1..write.projected_keys + write.withheld_keys).contains(&write.replaced_keys);
        let has_live_value = !write.is_undone && (!write.is_replaced || is_partly_replaced);
        let mut unfinished = ledger_progress(status).into_iter().flat_map(|rollout| &rollout.changes);
        let entry = unfinished.find(|entry| has_live_value && entry.revision == saturating_i64(write.index));
        // The order is `None` (finished or no longer live), `Some(false)` (unfinished), `Some(true)` (failed).
        (entry.map(|entry| entry.failed), write.index)
    })
}

/// Reports the delivery of `change` in the `ConfigNamespace` `name`, given the request's `stored` report. `None` if the
/// change predates all rollouts and the watch.
fn request_report(
    change: Option<PublishedChange>,
    name: &str,
    status: &ConfigNamespaceStatus,
    stored_report: Option<DeliveryReport>,
) -> Option<DeliveryReport> {
    let first_revision = first_revisions(status).min();
    let predates_rollouts =
        |change: PublishedChange| change.origin == ValueOrigin::Own && Some(change.revision) <= first_revision;
    if stored_report.is_none() && change.is_some_and(predates_rollouts) {
        return None;
    }
    let report = change.and_then(|change| change_report(status, change));
    let mut report = match (report, first_revision) {
        (Some(report), _) => report,
        // Rollouts have recorded progress, but none of it applies to this change.
        (None, Some(_)) => return stored_report.filter(|stored_report| stored_report.reason.is_final()),
        (None, None) => DeliveryReport::new(DeliveryReason::Queued, "the rollout has not begun"),
    };
    // Report a `Projected=False` that the rollout status cannot show: one from before any rollout began, or a missing
    // permission. Any other failure is already in the status of the rollout that it stops.
    let is_stopped = |found: &&Condition| {
        found.type_ == "Projected"
            && found.status == "False"
            && (first_revision.is_none() || found.reason == Reason::Forbidden)
    };
    if let Some(stopped) = status.conditions.iter().find(is_stopped)
        && report.reason.is_in_progress()
    {
        let message = format!("ConfigNamespace {name}: {}", stopped.message);
        (report.reason, report.message) = (DeliveryReason::RolloutBlocked, message);
    }
    prefer_final(stored_report, Some(report))
}
