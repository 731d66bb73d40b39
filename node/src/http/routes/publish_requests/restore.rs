//! Computes the changes that revert a published request, or restore a namespace to an earlier time.

use std::collections::BTreeMap;
use std::ops::Bound;

use confman_api::limits;
use confman_api::problem::{Problem, ProblemType};
use confman_core::audit::AuditEvent;
use confman_core::cluster_version::EFFECTIVE_VIEWS_VERSION;
use confman_core::ids::{ConfigKey, NamespacePath, RequestId, Timestamp};
use confman_core::outcome::Rejection;
use confman_core::publish_request::{KeyChange, PublishRequest, RequestState};
use confman_core::state::StateView as _;
use confman_core::unsettled::History;
use confman_store::{AuditRange, FilterAction, ReadError, ScanOrder, SnapshotView};

use crate::http::App;
use crate::http::extract::context::storage_problem;
use crate::validate::baseline::{permanent_layer, superseding_version};

/// Returns the changes that restore the permanent values from before request `id`. Fails if a key that the request
/// deleted has changed since, which the state machine cannot always detect.
pub(super) async fn changes_to_revert(
    app: &App,
    namespace: &NamespacePath,
    id: &RequestId,
) -> Result<Vec<KeyChange>, Problem> {
    app.read_barrier().await?;
    let request = app.reader.state().get_request(id);
    let request = request.map_err(|error| storage_problem(&error))?;
    let request = request.filter(|request| request.namespace == *namespace);
    let request =
        request.ok_or_else(|| Problem::from_rejection(Rejection::RequestNotFound { request_id: id.clone() }))?;
    if request.state != RequestState::Published || request.inverse_changes().next().is_none() {
        let detail = format!("publish request {id} has not published any value");
        return Err(Problem::new(ProblemType::Conflict, detail).field("reverts"));
    }
    let checked = app.read_blocking(move |view| plan_revert(view, &request));
    checked.await?.map_err(|(key, last_version)| {
        let detail = format!(
            "{key} has changed since publish request {id}, to version {last_version}; submit the values that you want"
        );
        Problem::new(ProblemType::Conflict, detail).field("reverts")
    })
}

/// The changes that revert a request, or else a key that has changed since, with its version.
type RevertPlan = Result<Vec<KeyChange>, (ConfigKey, u64)>;

pub(super) fn plan_revert(view: &SnapshotView<'_>, request: &PublishRequest) -> Result<RevertPlan, ReadError> {
    let can_expect_deletions = view
        .cluster()?
        .is_some_and(|cluster| cluster.version >= EFFECTIVE_VIEWS_VERSION);
    let mut changes: Vec<KeyChange> = request.inverse_changes().collect();
    let published = request
        .effective_changes()
        .map(|change| (change.key, change.published_version));
    let published: BTreeMap<_, _> = published.collect();
    let mut history = History::new(view);
    for change in &mut changes {
        let (namespace, key) = (&request.namespace, change.key.clone());
        let published = published.get(&key).copied().flatten().unwrap_or(0);
        let is_deleted = change.expected_version == Some(0);
        // The state machine detects later writes through `expectedVersion`, but treats every deleted key as
        // version 0. It would miss a key that was recreated and deleted again, so check that here.
        if is_deleted && let Some(later) = superseding_version(view, namespace, &key, published)? {
            return Ok(Err((key, later)));
        }
        let target = history.permanent_at(namespace, &key, change.to_version.unwrap_or(0))?;
        let expected = if is_deleted && !can_expect_deletions {
            0
        } else {
            published
        };
        *change = KeyChange::for_restore(key, target.number, expected);
    }
    Ok(Ok(changes))
}

/// The changes that return a namespace to an earlier time.
pub(super) struct RestorePlan {
    pub(super) changes: Vec<KeyChange>,
    /// The content revision that the changes were computed from; `None` before cluster version 3.
    pub(super) revision: Option<u64>,
}

/// Returns the changes that give the keys of `namespace` the permanent values that they had at `time`.
pub(super) async fn plan_restore(
    app: &App,
    namespace: &NamespacePath,
    time: Timestamp,
) -> Result<RestorePlan, Problem> {
    app.read_barrier().await?;
    let path = namespace.clone();
    match app
        .read_blocking(move |view| compute_restore_plan(view, &path, time))
        .await?
    {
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
    }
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
    let scan = view.audit_in_subtree(namespace, range, |event: &AuditEvent| {
        if event.time <= time {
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
            // The audit log still tells whether the version is needed.
            target.digest = audited_digest;
            target.is_lost = false;
        }
        let top = history.top(namespace, &key)?;
        let is_changed = permanent_layer(view, namespace, &key)?.digest != target.digest;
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
    let is_supported = view
        .cluster()?
        .is_some_and(|cluster| cluster.version >= EFFECTIVE_VIEWS_VERSION);
    let revision = is_supported.then(|| view.content_revision(namespace)).transpose()?;
    Ok(Some(RestorePlan { changes, revision }))
}
