//! The model of what can be served (`docs/adr/0043-unsettled-changes.md`).
//!
//! Every view that a reader can get is the published history without some [`Unsettled`] changes. Rules, schemas, diffs
//! and erasure all ask this module for these views, and rollouts cache its answers for reads.

mod carried;
mod ending;
mod failures;
mod history;
mod legacy;
mod uncover;
mod views;
mod withheld;

use std::fmt;
use std::sync::Arc;

pub(crate) use self::carried::Carried;
pub(crate) use self::history::HistoryCache;
pub use self::history::{Changed, History, Layer, Stack};
pub use self::legacy::ValueChange;
pub use self::views::{View, combinations};
pub use self::withheld::Withheld;
use crate::ids::{NamespacePath, Timestamp};
use crate::namespace::ConfigNamespace;
use crate::outcome::Rejection;
use crate::publish_request::PublishRequest;
use crate::request_names::{ById, RequestNames};
use crate::rollout::WithheldChange;
use crate::state::StateView;

/// An *unsettled* change: one that is temporary, or that a rollout has not finished with.
///
/// Readers may have or get back the value *beneath* it, which is the one that it replaced. It displays as its name, its
/// state and the command that settles it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unsettled {
    pub change: WithheldChange,
    pub cause: Cause,
}

/// Why a change is unsettled.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Cause {
    /// It expires at this time.
    Temporary(Timestamp),
    /// The rollout of this namespace has not finished with it.
    Rollout(NamespacePath),
}

impl Unsettled {
    /// Describes `request`, if it is a temporary change that has not ended.
    pub fn temporary(request: &PublishRequest) -> Option<Self> {
        let end = request.expires_at().filter(|_| request.awaits_expiry())?;
        Some(Self {
            change: WithheldChange::for_request(request)?,
            cause: Cause::Temporary(end),
        })
    }

    pub fn in_rollout(path: &NamespacePath, change: &WithheldChange) -> Self {
        Self {
            change: change.clone(),
            cause: Cause::Rollout(path.clone()),
        }
    }

    /// Refuses a command because this change is in its way. Replay must give the same kind of rejection.
    pub fn refuse(&self, problem: impl fmt::Display) -> Rejection {
        Rejection::RolloutRefused {
            detail: format!("{problem}: {self}"),
        }
    }

    /// Returns whether this change had failed before anyone approved `request`, so that all its approvers were warned.
    pub(crate) fn failed_before_approval_of(&self, request: &PublishRequest) -> bool {
        let approvals = request.approvals().filter(|step| step.dismissed_at.is_none());
        let first = approvals
            .min_by_key(|step| step.position.index)
            .or(request.steps.first());
        self.change.has_failed() && self.change.failed_at < first.map(|step| step.position.index)
    }

    /// Returns whether readers are not expected to keep or to get this change: it is temporary, or has failed.
    pub fn is_passing(&self) -> bool {
        self.change.is_temporary() || self.change.has_failed()
    }

    /// Gives its name, its state and the command that settles it, with what `names` calls its request.
    pub fn describe(&self, names: &dyn RequestNames) -> String {
        let change = &self.change;
        let undo = || {
            let request_id = change.request_id.as_ref();
            let arguments = request_id.map_or_else(|| change.id(), |id| names.arguments(id));
            format!("`kubectl confman undo {arguments}`")
        };
        let state = match &self.cause {
            Cause::Temporary(end) if change.is_activation() => {
                format!("is an active standby change until {end}; end it with {}", undo())
            }
            Cause::Temporary(end) => format!("is temporary until {end}; wait for that, or end it with {}", undo()),
            Cause::Rollout(path) if change.has_failed() => format!(
                "has failed in the rollout of {path}; undo or replace it, or run `kubectl confman rollout retry {path} \
                 --request {}`",
                change.id_in(names)
            ),
            Cause::Rollout(path) => format!(
                "has not finished the rollout of {path}; wait for that, or run `kubectl confman rollout promote {path} \
                 --request {}`",
                change.id_in(names)
            ),
        };
        format!("{} in {} {state}", change.name_in(names), change.namespace)
    }
}

impl fmt::Display for Unsettled {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.describe(&ById))
    }
}

/// Lists the namespaces above, at and below `path` that have or once had a rollout, ancestors first.
pub(crate) fn rollouts_around<V: StateView>(
    view: &V,
    path: &NamespacePath,
) -> Result<Vec<Arc<ConfigNamespace>>, V::Error> {
    let mut found = view.namespaces_below(path)?;
    found.retain(|namespace| namespace.rollout.is_some());
    for ancestor in path.self_and_ancestors() {
        if let Some(namespace) = view.namespace(&ancestor)?.filter(|found| found.rollout.is_some()) {
            found.insert(0, namespace);
        }
    }
    Ok(found)
}
