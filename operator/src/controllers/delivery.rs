//! The `Delivered` condition and `status.delivery` of requests and `ConfigSet`s, from the status of their `ConfigNamespace`.
//!
//! They cover that namespace's own rollouts and watch. Namespaces that inherit a change report it in their own status.

mod report;
#[cfg(test)]
mod tests;

use confman_api::client::OperatorClient;
use confman_api::ids::NamespacePath;
use confman_api::internal::{PublishRequestView, RequestState, StepKind};
use confman_crds::{
    ConfigNamespace, ConfigNamespaceStatus, ConfigSet, ConfigSetStatus, Delivery, PublishRequest, PublishRequestStatus,
};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::ResourceExt as _;
use kube::runtime::reflector::ObjectRef;

pub(super) use self::report::{Change, Origin, Report, of_change, of_namespace};
use crate::error::Error;
use crate::rollout_phase::good_revision;
use crate::runtime::conditions::{self, DeliveryReason as Reason};
use crate::runtime::context::Context;

/// The report that a status holds.
fn stored(conditions: &[Condition], workloads: &[Delivery]) -> Option<Report> {
    conditions.iter().find_map(|found| {
        Some(Report {
            reason: Reason::of(found)?,
            message: found.message.clone(),
            workloads: workloads.to_vec(),
        })
    })
}

/// Adds the delivery of `request` to `status`, which is the next one of `object`. Its `Ready` stays about the publish.
pub(super) async fn add_to_request(
    status: &mut PublishRequestStatus,
    (object, request): (&PublishRequest, Option<&PublishRequestView>),
    courier: Option<&OperatorClient>,
    context: &Context,
) -> Result<(), Error> {
    let Some((request, courier)) = request.filter(|it| it.state == RequestState::Published).zip(courier) else {
        return Ok(());
    };
    let name = &object.spec.namespace_ref.name;
    let namespace = read(&object.namespace().unwrap_or_default(), name, context).await?;
    let old = object.status.as_ref().map_or(&[][..], |old| &old.conditions);
    let stored = stored(old, &status.delivery);
    let report = match (&request.undone, &namespace) {
        (Some(undone), _) => {
            let why = undone.comment.as_ref().map(|why| format!(": {why}"));
            let message = format!("undone by {}{}", undone.by, why.unwrap_or_default());
            (namespace.is_some() || stored.is_some()).then(|| Report::new(Reason::Undone, message))
        }
        (None, None) => stored.filter(|stored| stored.reason.is_final()),
        (None, Some((_, namespace))) => {
            let is_unchanged = status.conditions.iter().any(|found| found.reason == "AlreadyPublished");
            let change = if is_unchanged {
                repeated_change(request, namespace, courier).await?
            } else {
                Some(Change {
                    revision: published_at(request),
                    origin: Origin::Own,
                })
            };
            of_request(change, name, namespace, stored)
        }
    };
    let condition = Vec::from_iter(report.as_ref().map(Report::condition));
    let condition = conditions::merge(old, &condition, status.observed_generation, &conditions::now());
    status.conditions.extend(condition);
    status.delivery = report.map(|report| report.workloads).unwrap_or_default();
    Ok(())
}

/// Adds the delivery of the last edit of `set` to `status`, which is its next one. That is its `request`'s, if that has published
/// it. Values that are live without one are delivered when the namespace's are.
pub(super) async fn add_to_set(
    status: &mut ConfigSetStatus,
    (set, request): (&ConfigSet, Option<&PublishRequest>),
    courier: Option<&OperatorClient>,
    context: &Context,
) -> Result<(), Error> {
    let stored_report = set.status.as_ref().and_then(|old| kept(old, status));
    let published = request.and_then(|request| request.status.as_ref());
    let report = match published.filter(|of| of.state.as_deref() == Some("Published")) {
        Some(published) => stored(&published.conditions, &published.delivery),
        None if !conditions::is_true(&status.conditions, "Ready") => stored_report,
        None => {
            let namespace = read(
                &set.namespace().unwrap_or_default(),
                &set.spec.namespace_ref.name,
                context,
            )
            .await?;
            let mut current = namespace.as_ref().and_then(|(_, status)| of_namespace(status));
            if let Some((path, status)) = namespace.as_ref().filter(|_| stored_report.is_none())
                && has_unnoticed_publish(path, status, courier).await?
            {
                current = Some(Report::new(Reason::Queued, "waiting for its turn"));
            }
            unless_final(stored_report, current)
        }
    };
    show(report, set.status.as_ref().map_or(&[], |old| &old.conditions), status);
    Ok(())
}

/// Whether the nodes have a publish that the progress in `status` does not cover yet. Values are live a moment before their
/// request says so, and before their rollout begins.
async fn has_unnoticed_publish(
    path: &NamespacePath,
    status: &ConfigNamespaceStatus,
    courier: Option<&OperatorClient>,
) -> Result<bool, Error> {
    let rollouts = status.rollouts.iter().map(|rollout| rollout.revision);
    let noticed = rollouts
        .chain(status.watch_progress.iter().map(|watch| watch.revision))
        .min();
    let Some((courier, noticed)) = courier.zip(noticed) else {
        return Ok(true);
    };
    let newer = courier
        .publications(path, false, noticed.unsigned_abs(), u64::MAX)
        .await;
    let is_stopped = of_namespace(status).is_some_and(|report| report.reason.needs_attention());
    Ok(!is_stopped && !newer.map_err(Error::node("list what was published"))?.is_empty())
}

/// Puts `report` into the status of a `ConfigSet` that had the conditions `old`.
fn show(report: Option<Report>, old: &[Condition], status: &mut ConfigSetStatus) {
    let mut wanted = Vec::new();
    if let Some(report) = &report {
        if report.reason.needs_attention() && conditions::is_true(&status.conditions, "Ready") {
            status.conditions.retain(|found| found.type_ != "Ready");
            wanted = conditions::stalled(report.reason.into(), &report.message);
        }
        wanted.push(report.condition());
    }
    let added = conditions::merge(old, &wanted, status.observed_generation, &conditions::now());
    status.conditions.extend(added);
    status.delivery = report.map(|report| report.workloads).unwrap_or_default();
}

/// The final report in the `old` status of a `ConfigSet`, if the `next` one is about the same edit.
fn kept(old: &ConfigSetStatus, next: &ConfigSetStatus) -> Option<Report> {
    // An edit that waits or is refused has no request of its own yet.
    let is_same_edit = old.request == next.request && old.observed_generation == next.observed_generation;
    stored(&old.conditions, &old.delivery).filter(|stored| is_same_edit && stored.reason.is_final())
}

/// Later rollouts are not about a change whose report is final. A crash loop of its pods is.
fn unless_final(stored: Option<Report>, current: Option<Report>) -> Option<Report> {
    let is_crash_looping = current.as_ref().is_some_and(|it| it.reason == Reason::CrashLooping);
    let holds = |stored: &Report| stored.reason.is_final() && !(is_crash_looping && stored.reason.is_delivered());
    stored.filter(holds).or(current)
}

/// The log indexes of the changes that were delivered last to pods which crash-loop now; none if no pod does.
pub(super) fn crash_looping(namespace: &ConfigNamespace) -> Option<Vec<i64>> {
    let status = namespace.status.as_ref()?;
    of_namespace(status).filter(|report| report.reason == Reason::CrashLooping)?;
    let changes = status
        .rollouts
        .iter()
        .flat_map(|rollout| rollout.changes.iter().copied());
    Some(
        changes
            .chain(status.watch_progress.iter().map(|it| it.delivered_revision))
            .collect(),
    )
}

fn has_rollouts(status: &ConfigNamespaceStatus) -> bool {
    status.watch.is_some() || !status.rollouts.is_empty() || status.projections.iter().any(|it| it.rollout.is_some())
}

/// The path and status of the `ConfigNamespace` `name`, if it has rollouts or a watch. It is read anew: the cache may be behind the
/// watch that asks for this.
async fn read(
    namespace: &str,
    name: &str,
    context: &Context,
) -> Result<Option<(NamespacePath, ConfigNamespaceStatus)>, Error> {
    let seen = context.known.namespaces.get(&ObjectRef::new(name).within(namespace));
    let has_none = |seen: &ConfigNamespace| {
        let is_unasked = seen.spec.watch.is_none() && seen.spec.projections.iter().all(|it| it.rollout.is_none());
        is_unasked && !seen.status.as_ref().is_some_and(has_rollouts)
    };
    if seen.is_some_and(|seen| has_none(&seen)) {
        return Ok(None);
    }
    let found = context.api::<ConfigNamespace>(namespace).get_opt(name).await;
    let found = found.map_err(Error::kubernetes("read the ConfigNamespace"))?;
    Ok(found.and_then(|found| {
        confman_translate::path(&found.spec)
            .ok()
            .zip(found.status.filter(has_rollouts))
    }))
}

fn published_at(request: &PublishRequestView) -> i64 {
    let published = request.steps.iter().find(|step| step.kind == StepKind::Published);
    published.map_or(0, |step| i64::try_from(step.position.index).unwrap_or(i64::MAX))
}

/// The log index at which each rollout and the watch began.
fn first_revisions(status: &ConfigNamespaceStatus) -> impl Iterator<Item = i64> {
    let rollouts = status.rollouts.iter().map(|rollout| rollout.first_revision);
    rollouts.chain(status.watch_progress.iter().map(|watch| watch.first_revision))
}

/// The change that wrote the values of a `request` which changed nothing, as a retry does. None while that cannot be told.
async fn repeated_change(
    request: &PublishRequestView,
    status: &ConfigNamespaceStatus,
    courier: &OperatorClient,
) -> Result<Option<Change>, Error> {
    let Some(first) = first_revisions(status).min() else {
        return Ok(None);
    };
    let writes = courier.publications_of_keys(&request.namespace, &request.id, first.unsigned_abs());
    let writes = match writes.await {
        Ok(writes) => writes,
        Err(error) if error.is_transient() => return Err(Error::node("list what was published")(error)),
        // Nodes before version 0.3 cannot select by key.
        Err(_) => {
            let all = courier.publications(
                &request.namespace,
                false,
                first.unsigned_abs(),
                published_at(request).unsigned_abs(),
            );
            all.await.map_err(Error::node("list what was published"))?
        }
    };
    let published = published_at(request).unsigned_abs();
    let Some(written) = writes.iter().rfind(|write| write.index <= published) else {
        let finished = status.rollouts.iter().map(good_revision);
        let finished = finished.chain(status.watch_progress.iter().map(|watch| watch.delivered_revision));
        return Ok(finished.min().map(|revision| Change {
            revision,
            origin: Origin::Earlier,
        }));
    };
    let is_replaced = writes.last().is_some_and(|last| last.index > published);
    Ok(Some(Change {
        // No rollout of an undone change finishes.
        revision: if written.is_undone {
            i64::MAX
        } else {
            i64::try_from(written.index).unwrap_or(i64::MAX)
        },
        origin: if is_replaced {
            Origin::EarlierAndReplaced
        } else {
            Origin::Earlier
        },
    }))
}

/// How far `change` has come in the `ConfigNamespace` `name`, given what its request says so far. None unless there were
/// rollouts or a watch by then.
fn of_request(
    change: Option<Change>,
    name: &str,
    status: &ConfigNamespaceStatus,
    stored: Option<Report>,
) -> Option<Report> {
    let began = first_revisions(status).min();
    let is_older = |change: Change| change.origin == Origin::Own && Some(change.revision) <= began;
    if stored.is_none() && change.is_some_and(is_older) {
        return None;
    }
    let report = change.and_then(|change| of_change(status, change));
    let mut report = match (report, began) {
        (Some(report), _) => report,
        (None, Some(_)) => return stored.filter(|stored| stored.reason.is_final()),
        (None, None) => Report::new(Reason::Queued, "the rollout has not begun"),
    };
    // Other trouble is in the status of the rollout that it stops.
    let is_stopped = |found: &&Condition| {
        found.type_ == "Projected" && found.status == "False" && (began.is_none() || found.reason == "Forbidden")
    };
    if let Some(stopped) = status.conditions.iter().find(is_stopped)
        && report.reason.is_in_progress()
    {
        let message = format!("ConfigNamespace {name}: {}", stopped.message);
        (report.reason, report.message) = (Reason::RolloutBlocked, message);
    }
    unless_final(stored, Some(report))
}
