//! Submits the requests of a recovery, and finds them again in a later run.
//!
//! A recovery is all the runs of `recover` for one restored or recreated cluster, whose held `ConfigMap`s have values
//! that it lacks. For each `ConfigNamespace`, a *keep* request publishes those values, so that the applications keep
//! them. With `--go-back`, a second request then reverts it.
//!
//! No run stores its progress. An annotation on each `PublishRequest` says what it is for, and that is how a second
//! admin's `--approve` finds what the first admin's `--apply` has submitted.

use confman_api::internal::RequestState;
use confman_crds::{ConfigNamespace, PublishRequest};
use kube::ResourceExt as _;

use super::recovery::{Recovery, Step};
use crate::backend::kubernetes::create_and_await_acceptance;
use crate::client::connection::{Connection, NAMESPACE_FIELD};
use crate::command::onboard::Approval;
use crate::failure::Failure;
use crate::output::suggestion::KUBECTL_CONFMAN;
use crate::output::warnings;
use crate::request::{hold_reason, is_final, outdated_message, pending_message, requester, state, status_digest};

/// Says what a request is for: [`KEEP`], or the UID of the request that it reverts. It grants nothing.
const PURPOSE_ANNOTATION: &str = "confman.io/recover";
/// The purpose of a request that publishes the content of the held `ConfigMap`s.
pub(super) const KEEP: &str = "keep";

/// Returns the requests of `object`, newest first.
pub(super) async fn list(team: &Connection, object: &ConfigNamespace) -> Result<Vec<PublishRequest>, Failure> {
    let name = object.name_any();
    let mut all = team
        .list_where::<PublishRequest>(NAMESPACE_FIELD, &name, usize::MAX)
        .await?;
    all.retain(|request| request.spec.namespace_ref.name == name);
    all.sort_by_key(|request| std::cmp::Reverse(request.creation_timestamp().map(|time| time.0)));
    Ok(all)
}

/// Whether `request` was submitted for `purpose` in this recovery, as opposed to that of an earlier cluster.
pub(super) fn is_for(recovery: &Recovery, request: &PublishRequest, purpose: &str) -> bool {
    let stamp = request.spec.requested_by.as_ref();
    stamp.is_some_and(|stamp| stamp.cluster_id == recovery.cluster_id)
        && request
            .annotations()
            .get(PURPOSE_ANNOTATION)
            .is_some_and(|found| found == purpose)
}

/// Whether `request` can still be published: the nodes have accepted it, and it is neither finished nor outdated.
pub(super) fn is_open(request: &PublishRequest) -> bool {
    state(request).is_some() && !is_final(request) && request.status.as_ref().and_then(outdated_message).is_none()
}

/// Creates `request`, annotated with `purpose`, and waits until the nodes have accepted it.
///
/// A run submits each change only once. The name of a request is derived from its content, so the same name comes up
/// again if the first request has not had its effect. The caller polls, and would otherwise create a numbered copy of a
/// finished request on each poll. `Step::Wait` makes it poll until `--timeout`, and then fail with the message.
pub(super) async fn submit(
    recovery: &mut Recovery,
    team: &Connection,
    object: &ConfigNamespace,
    mut request: PublishRequest,
    purpose: &str,
) -> Result<Step, Failure> {
    let name = request.name_any();
    if !recovery.attempted.insert(format!("{}/{name}", object.spec.path)) {
        return Ok(Step::Wait(format!(
            "{name} has had no effect; `{KUBECTL_CONFMAN} explain {name}` says why"
        )));
    }
    request
        .annotations_mut()
        .insert(PURPOSE_ANNOTATION.to_owned(), purpose.to_owned());
    let accepted = Box::pin(create_and_await_acceptance(team, request)).await?;
    warnings::print_all(&warnings::from_object(&accepted.object));
    recovery.say(object, &format!("submitted {}", accepted.object.name_any()))?;
    Ok(Step::Acted)
}

/// Prompts for the approval of the open `request` with `--approve`, and otherwise says what it waits for.
///
/// An approved request that is still open waits for its `publishAt`, the end of a freeze, or manual publishing. That is
/// not the operator's to do, so the result is `Step::Postponed`, which ends this run's work on the namespace, rather
/// than `Step::Wait`, which polls.
pub(super) async fn follow(
    recovery: &mut Recovery,
    team: &Connection,
    object: &ConfigNamespace,
    request: &PublishRequest,
) -> Result<Step, Failure> {
    let (name, status) = (request.name_any(), request.status.clone().unwrap_or_default());
    if state(request) == Some(RequestState::Approved) {
        let message = match hold_reason(&status) {
            Some(reason) => format!("{name} is {reason}"),
            None => format!("{name} is approved. A reviewer can publish it: {KUBECTL_CONFMAN} publish {name}"),
        };
        recovery.say(object, &message)?;
        return Ok(Step::Postponed);
    }
    let approval = Approval {
        namespace: team.namespace.clone(),
        description: pending_message(&name, &status),
        target: name,
        digest: status_digest(request),
        is_for_values: true,
        is_own: recovery.user.is_same_user(requester(request)),
    };
    recovery.approve(team, &approval).await
}
