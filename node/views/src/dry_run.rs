//! Reports what a command would do, from the rows that it writes when it is applied to a snapshot.
//!
//! For an action that changes what applications get, the report has the values that readers get before and after, and a
//! digest that covers them. [`settings`] reports on a change of settings.

mod audiences;
pub mod settings;
mod state;

use std::collections::BTreeSet;

use confman_api::delivery::{ActionNeeds, DeliveryState};
use confman_api::dry_run::DryRunView;
use confman_core::access::Action;
use confman_core::digest::Digest;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::outcome::Outcome;
use confman_core::publish_request::{PublishRequest, RequestState};
use confman_core::reviewers::count_approvals;
use confman_core::rollout::{ChangeState, WithheldChange};
use confman_core::snapshot::lineage;
use confman_core::state::{Change, StateView as _};
use confman_store::ReadError;
use confman_validate::MayRead;

use self::audiences::Comparison;
use self::state::State;
use crate::Gate;
use crate::permissions::Permissions;

const MAX_DESCENDANTS: usize = 5;

/// Describes a command that has `outcome`, and writes `rows`.
pub fn describe(
    gate: &Gate<'_, '_>,
    caller: &dyn Permissions,
    path: &NamespacePath,
    outcome: &Outcome,
    rows: &[Change],
) -> Result<DryRunView, ReadError> {
    let view = gate.view;
    let (before, after) = (State::new(view, &[]), State::new(view, rows));
    let request = request_of(outcome);
    let decided = decided_changes(&before, path, outcome);
    let may_read = |it: &NamespacePath| caller.is_allowed(view.namespaces(), Action::ReadPublished, it);

    // An undo beneath a later value may write no key.
    let live = request.filter(|request| request.state == RequestState::Published);
    let comparison_in = |namespace: &NamespacePath| {
        let mut keys: Vec<&ConfigKey> = after.written_keys().collect();
        keys.extend(live.into_iter().flat_map(PublishRequest::keys));
        // A rollout has the changes of descendants too, which the caller may not be allowed to read.
        let reaching = decided
            .iter()
            .filter(|change| *namespace == change.namespace || namespace.is_below(&change.namespace));
        keys.extend(reaching.flat_map(|change| change.keys()));
        Comparison {
            before: &before,
            after: &after,
            may_read: &may_read,
            keys: keys.into_iter().collect(),
        }
    };

    let published = comparison_in(path).published(path)?;
    let mut applications = comparison_in(path).applications(path)?;
    let mut reached: BTreeSet<&NamespacePath> = after.written_rollouts().collect();
    reached.extend(decided.iter().map(|change| &change.namespace));
    let descendants = reached.into_iter().filter(|it| it.is_below(path) && may_read(it));
    for descendant in descendants.take(MAX_DESCENDANTS) {
        applications.extend(comparison_in(descendant).applications(descendant)?);
    }

    let open = request.filter(|request| !request.state.is_final() && !request.is_standby());
    let approvals = open.zip(view.cluster()?).map(|(request, cluster)| {
        count_approvals(request, &lineage(view.namespaces(), path), &cluster.identity).missing()
    });
    let approvals = approvals.filter(|missing| *missing > 0);
    let needs = if approvals.is_some() {
        ActionNeeds::Approvals
    } else if let Outcome::RolloutMoved { revision, decided } = outcome
        && before
            .rollout(path)
            .is_some_and(|it| it.is_unmoved_by(*revision, decided))
    {
        ActionNeeds::SecondPublisher
    } else {
        ActionNeeds::Nobody
    };
    let (delivery, stage) = find_delivery(&before, &after, path, &decided, &may_read).unzip();

    let new_values = after.plain_digests(gate);
    // A decision that only asks for a second reviewer lists no key, and must not apply to a later stage either.
    let is_decision = matches!(outcome, Outcome::RolloutMoved { .. });
    let revision = before.rollout(path).filter(|_| is_decision).map(|it| it.revision);
    let facts = (needs, approvals, open.is_some(), delivery, &stage, revision);
    let digest = Digest::of_canonical(&(&published, &applications, new_values, facts));
    Ok(DryRunView {
        digest,
        needs,
        approvals,
        is_request: open.is_some(),
        delivery,
        stage: stage.flatten(),
        published: published.into_view(gate, &after)?,
        applications: applications
            .into_iter()
            .map(|audience| audience.into_view(gate, &after))
            .collect::<Result<_, _>>()?,
        warnings: Vec::new(),
    })
}

fn request_of(outcome: &Outcome) -> Option<&PublishRequest> {
    let Outcome::Request(request) = outcome else {
        return None;
    };
    Some(request)
}

/// Lists the changes that a decision on the rollout of `path` moves, as they were before it.
fn decided_changes<'a>(before: &State<'a, '_>, path: &NamespacePath, outcome: &Outcome) -> Vec<&'a WithheldChange> {
    let (Outcome::RolloutMoved { decided, .. }, Some(rollout)) = (outcome, before.rollout(path)) else {
        return Vec::new();
    };
    let changes = rollout.changes.iter().chain(&rollout.covered);
    changes.filter(|change| decided.contains(&change.id())).collect()
}

/// Finds the state and stage of the change that the command publishes, or of those that are `decided`.
fn find_delivery(
    before: &State<'_, '_>,
    after: &State<'_, '_>,
    path: &NamespacePath,
    decided: &[&WithheldChange],
    may_read: MayRead<'_>,
) -> Option<(DeliveryState, Option<String>)> {
    let owner = &before.owners(path).into_iter().flatten().next_back()?.path;
    let (old, new) = (before.rollout(owner)?, after.rollout(owner)?);
    let change = new.changes.iter().find(|change| {
        let is_same = |other: &WithheldChange| other.index == change.index;
        decided.iter().copied().any(is_same) || !old.changes.iter().chain(&old.covered).any(is_same)
    })?;
    let stage = new.attempt.as_ref().and_then(|attempt| attempt.stage.clone());
    Some(match change.state {
        ChangeState::Queued => (DeliveryState::Queued, None),
        ChangeState::Running if stage.is_some() => (DeliveryState::RollingOut, stage.filter(|_| may_read(owner))),
        ChangeState::Running | ChangeState::Paused => (DeliveryState::Baking, None),
        ChangeState::Failed(_) => (DeliveryState::Failed, None),
    })
}
