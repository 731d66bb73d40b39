//! Decides whether a failure was caused by a change, and which requests to undo for it.

use confman_api::ids::RequestId;
use confman_api::projection::Publication;
use confman_api::rollout::direct_write_index;
use confman_crds::{DeliveryState, WorkloadStatus};

use super::facts::{Step, Workload};
use super::health::find_other_cause;

/// The reason given for undoing nothing when an earlier change already failed here and is still in effect.
pub(super) const EARLIER_FAILURE_MESSAGE: &str = "an earlier change has failed here and was not undone";

const MAX_NAMED_SOURCES: usize = 3;

/// A failed workload or check, and whether the change is to blame for it.
pub(super) struct HealthFailure {
    pub(super) message: String,
    /// An explanation other than the change. If set, the failure is not blamed on the change.
    pub(super) other_cause: Option<&'static str>,
    /// Whether pods failed, and not only a check.
    pub(super) is_of_pods: bool,
}

/// Picks one failure from `statuses` and `failed_check`, preferring one that the change caused.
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
        other_cause: find_other_cause(status, workload),
        is_of_pods: true,
    });
    // A failed check is not blamed on the change if any workload has another explanation, since a metric cannot tell
    // the change from, say, a new image.
    let check = failed_check.map(|message| HealthFailure {
        message,
        is_of_pods: false,
        other_cause: pairs
            .clone()
            .find_map(|(status, workload)| find_other_cause(status, workload)),
    });
    failed.chain(check).min_by_key(|failure| failure.other_cause.is_some())
}

/// Returns the failure message and the IDs of the requests to undo, newest first. `suspects` must be oldest first. Only
/// requests with `autoUndo` in the namespace `own_path` are undone, and none if `skip_reason` is given.
pub(super) fn select_undos<'a>(
    cause: String,
    skip_reason: Option<&str>,
    suspects: impl DoubleEndedIterator<Item = &'a Publication>,
    own_path: &str,
) -> (String, Vec<String>) {
    let suspects: Vec<_> = suspects.rev().collect();
    let undoable = suspects.iter().filter(|it| it.namespace.as_str() == own_path);
    let undoable =
        undoable.filter(|publication| publication.auto_undo && !publication.is_undone && !publication.is_replaced);
    let ids: Vec<_> = undoable
        .filter_map(|publication| Some(publication.request_id.as_ref()?.to_string()))
        .collect();
    let sources = suspects.iter().map(|it| Source::from_publication(it));
    let nothing_to_undo = ids.is_empty().then(|| explain_no_undo(sources, own_path));
    match skip_reason.or(nothing_to_undo.as_deref()) {
        Some(skip_reason) => (format!("{cause}. Nothing is undone: {skip_reason}"), Vec::new()),
        None => (cause, ids),
    }
}

/// Where a change came from.
pub(super) struct Source<'a> {
    pub(super) namespace: &'a str,
    /// The name of its request's object, or else the request's ID; `None` for a direct write.
    pub(super) request: Option<&'a str>,
    pub(super) index: u64,
    pub(super) is_activation: bool,
}

impl<'a> Source<'a> {
    fn from_publication(publication: &'a Publication) -> Self {
        let id = publication.request_id.as_ref();
        let id = id.filter(|id| direct_write_index(id).is_none()).map(RequestId::as_str);
        Self {
            namespace: publication.namespace.as_str(),
            request: publication.object.as_ref().map(|it| it.name.as_str()).or(id),
            index: publication.index,
            is_activation: publication.is_activation,
        }
    }

    /// Formats as `request NAME`, followed by `of PATH` if the change is inherited.
    pub(super) fn describe(&self, own_path: &str) -> String {
        let what = match self.request {
            Some(name) => format!("request {name}"),
            None => format!("the change at revision {}", self.index),
        };
        let inherited = (self.namespace != own_path).then(|| format!(" of {}", self.namespace));
        format!("{what}{}", inherited.unwrap_or_default())
    }
}

/// Says which changes stay published after a failure, newest first, and how to take them back.
pub(super) fn explain_no_undo<'a>(sources: impl Iterator<Item = Source<'a>>, own_path: &str) -> String {
    let (activations, mut sources): (Vec<_>, Vec<_>) = sources.partition(|source| source.is_activation);
    if sources.is_empty()
        && let Some(id) = activations.first().and_then(|source| source.request)
    {
        return format!("an activation stays until it expires or a publisher ends it: kubectl confman undo {id}");
    }
    sources.truncate(MAX_NAMED_SOURCES);
    let Some(newest) = sources.first() else {
        return "no publish here caused it; an ancestor may have changed final or inherit".to_owned();
    };
    let names: Vec<_> = sources.iter().map(|it| it.describe(own_path)).collect();
    let (why, whose) = if newest.namespace == own_path {
        ("without autoUndo", String::new())
    } else {
        ("in an ancestor", format!(" by the owners of {}", newest.namespace))
    };
    let command = newest.request.map(|name| format!(": kubectl confman revert {name}"));
    format!(
        "{} was published {why}, and stays so until it is reverted{whose}{}",
        names.join(", "),
        command.unwrap_or_default()
    )
}

/// Returns a step for each pending undo, and drops from `pending` those whose publication the nodes no longer list.
pub(super) fn undo_steps(pending: &mut Vec<String>, cause: Option<&String>, publications: &[Publication]) -> Vec<Step> {
    let undo = |id: &String| {
        let mut changes = publications.iter().filter(|publication| !publication.is_undo);
        let change = changes.find(|publication| {
            publication
                .request_id
                .as_ref()
                .is_some_and(|request_id| request_id.as_str() == id)
        })?;
        Some(Step::Undo {
            id: change.request_id.clone()?,
            digest: change.digest?,
            cause: cause.cloned().unwrap_or_default(),
        })
    };
    pending.retain(|id| undo(id).is_some());
    pending.iter().filter_map(undo).collect()
}

/// Removes `id` from the pending undos, and appends the nodes' `rejection`, if any, to the failure message.
pub(super) fn record_undo(pending: &mut Vec<String>, failure: &mut Option<String>, id: &str, rejection: Option<&str>) {
    let Some(position) = pending.iter().position(|pending| pending == id) else {
        return;
    };
    pending.remove(position);
    if let (Some(failure), Some(rejection)) = (failure, rejection) {
        *failure = format!("{failure}. Request {id} was not undone: {rejection}");
    }
}
