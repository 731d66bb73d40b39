//! Decides whether a failure was caused by a change, and which requests to undo for it.

use confman_api::names::request_name;
use confman_api::rollout::RolloutChangeView;
use confman_crds::{DeliveryState, WorkloadStatus};

use super::health::find_other_cause;
use crate::controllers::rollout::model::facts::Workload;

/// The reason given for undoing nothing when an earlier change already failed here and is still in effect.
pub(crate) const EARLIER_FAILURE_MESSAGE: &str = "an earlier change has failed here and was not undone";

const MAX_NAMED_SOURCES: usize = 3;

/// A failed workload or check, and whether the change is to blame for it.
pub(crate) struct HealthFailure {
    pub(crate) message: String,
    /// An explanation other than the change. If set, the failure is not blamed on the change.
    pub(crate) other_cause: Option<&'static str>,
    /// Whether pods failed, and not only a check.
    pub(crate) is_of_pods: bool,
}

/// Picks one failure from `statuses` and `failed_check`, preferring one that the change caused.
pub(crate) fn find_failure(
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
            "{}: {}",
            status.reference(),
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

/// Where a change came from.
pub(crate) struct Source<'a> {
    pub(crate) namespace: &'a str,
    /// The name of its request's object, or else the request's ID; `None` for a direct write.
    pub(crate) request: Option<&'a str>,
    pub(crate) index: u64,
    pub(crate) is_activation: bool,
}

impl<'a> Source<'a> {
    pub(crate) fn of(change: &'a RolloutChangeView) -> Self {
        let id = change.request_id.as_ref();
        Self {
            namespace: change.namespace.as_str(),
            request: id.map(|id| request_name(id, change.request_name.as_deref())),
            index: change.index,
            is_activation: change.is_activation,
        }
    }

    /// Formats as `request NAME`, followed by `of PATH` if the change is inherited.
    pub(crate) fn describe(&self, own_path: &str) -> String {
        let what = match self.request {
            Some(name) => format!("request {name}"),
            None => format!("the change at revision {}", self.index),
        };
        let inherited = (self.namespace != own_path).then(|| format!(" of {}", self.namespace));
        format!("{what}{}", inherited.unwrap_or_default())
    }
}

/// Says which changes stay published after a failure, newest first, and how to take them back.
pub(crate) fn explain_no_undo<'a>(sources: impl Iterator<Item = Source<'a>>, own_path: &str) -> String {
    let (activations, mut sources): (Vec<_>, Vec<_>) = sources.partition(|source| source.is_activation);
    if sources.is_empty()
        && let Some(id) = activations.first().and_then(|source| source.request)
    {
        return format!("an activation stays until it expires or a reviewer ends it: kubectl confman undo {id}");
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

/// Tells the authors of changes that have failed together how to find out whose it was.
pub(crate) fn explain_shared_failure(changes: &[&RolloutChangeView], undone: &[String], own_path: &str) -> String {
    let mut commands = Vec::new();
    for change in changes.iter().take(MAX_NAMED_SOURCES) {
        let Some(id) = change.id().map(|id| id.to_string()) else {
            continue;
        };
        commands.push(match &change.request_name {
            _ if !undone.contains(&id) => {
                format!("`kubectl confman rollout retry {own_path} --request {}`", change.name())
            }
            Some(name) => format!("`kubectl confman resubmit {name}`"),
            None => format!("submit the values of {id} again"),
        });
    }
    format!(
        "{} changes failed together, so some may be harmless. To try one alone: {}",
        changes.len(),
        commands.join(", or ")
    )
}

/// Removes `id` from the pending undos, and appends the nodes' `rejection`, if any, to the failure message.
pub(crate) fn record_undo(
    pending: &mut Vec<String>,
    failure: &mut Option<String>,
    id: &str,
    name: &str,
    rejection: Option<&str>,
) {
    let Some(position) = pending.iter().position(|pending| pending == id) else {
        return;
    };
    pending.remove(position);
    if let (Some(failure), Some(rejection)) = (failure, rejection) {
        *failure = format!("{failure}. Request {name} was not undone: {rejection}");
    }
}

/// Records that the nodes have answered the undo of the untested change `id`, so that it is not repeated.
pub(crate) fn forget_untested(workloads: &mut [WorkloadStatus], id: &str) {
    for untested in workloads.iter_mut().flat_map(|workload| &mut workload.untested) {
        untested.undos.retain(|undo| undo.id != id);
    }
}
