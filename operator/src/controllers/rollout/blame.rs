//! Decides whether a failure is the fault of a change, and which requests are undone for it.

use confman_api::projection::Publication;
use confman_crds::{DeliveryState, WorkloadStatus};

use super::facts::{Step, Workload};
use super::health::other_cause;

/// Why a failure undoes nothing, although pods ran the change.
pub(super) const EARLIER_FAILURE_MESSAGE: &str = "an earlier change has failed here and was not undone";

/// A failed workload or check.
pub(super) struct HealthFailure {
    pub(super) message: String,
    /// Why it is no evidence against the change.
    pub(super) other_cause: Option<&'static str>,
}

/// The failure among `statuses` and `failed_check`. One that the change caused comes first.
pub(super) fn find_failure(
    statuses: &[WorkloadStatus],
    workloads: &[Result<&Workload, String>],
    failed_check: Option<String>,
) -> Option<HealthFailure> {
    let pairs = statuses.iter().zip(workloads);
    let pairs = pairs.filter_map(|(status, workload)| Some((status, *workload.as_ref().ok()?)));
    let failed = pairs
        .clone()
        .filter(|(status, _)| status.state == DeliveryState::Failed);
    let failed = failed.map(|(status, workload)| HealthFailure {
        message: format!(
            "{:?} {}: {}",
            status.kind,
            status.name,
            status.message.as_deref().unwrap_or_default()
        ),
        other_cause: other_cause(status, workload),
    });
    // A metric cannot tell the change from a new image in any of the workloads.
    let check = failed_check.map(|message| HealthFailure {
        message,
        other_cause: pairs
            .clone()
            .find_map(|(status, workload)| other_cause(status, workload)),
    });
    failed.chain(check).min_by_key(|failure| failure.other_cause.is_some())
}

/// The message of a failure with `cause`, and the IDs of the requests to undo for it, newest first. `suspects` are oldest
/// first; only those of the namespace `own` are undone, and none if there is an `excuse`.
pub(super) fn select_undos<'a>(
    cause: String,
    exemption: Option<&str>,
    suspects: impl DoubleEndedIterator<Item = &'a Publication>,
    own_path: &str,
) -> (String, Vec<String>) {
    let undoable = suspects.rev().filter(|found| found.namespace.as_str() == own_path);
    let undoable = undoable.filter(|found| found.auto_undo && !found.is_undone && !found.is_replaced);
    let ids: Vec<_> = undoable
        .filter_map(|found| Some(found.request_id.as_ref()?.to_string()))
        .collect();
    let no_undo = ids
        .is_empty()
        .then_some("this config namespace has no change with autoUndo in this rollout");
    match exemption.or(no_undo) {
        Some(exemption) => (format!("{cause}. Nothing is undone: {exemption}"), Vec::new()),
        None => (cause, ids),
    }
}

/// The undos that are still to be sent. One whose publication the nodes no longer list is dropped from `pending`.
pub(super) fn undo_steps(pending: &mut Vec<String>, cause: Option<&String>, publications: &[Publication]) -> Vec<Step> {
    let undo = |id: &String| {
        let mut changes = publications.iter().filter(|found| !found.is_undo);
        let change = changes.find(|found| found.request_id.as_ref().is_some_and(|own| own.as_str() == id))?;
        Some(Step::Undo {
            id: change.request_id.clone()?,
            digest: change.digest?,
            cause: cause.cloned().unwrap_or_default(),
        })
    };
    pending.retain(|id| undo(id).is_some());
    pending.iter().filter_map(undo).collect()
}

/// Records the nodes' answer to the undo of the request `id`.
pub(super) fn record_undo(pending: &mut Vec<String>, failure: &mut Option<String>, id: &str, rejection: Option<&str>) {
    let Some(position) = pending.iter().position(|pending| pending == id) else {
        return;
    };
    pending.remove(position);
    if let (Some(failure), Some(rejection)) = (failure, rejection) {
        *failure = format!("{failure}. Request {id} was not undone: {rejection}");
    }
}
