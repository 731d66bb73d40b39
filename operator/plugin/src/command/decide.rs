//! `approve`, `reject`, `publish`, `withdraw` and `undo`: show a request, prompt for confirmation, and submit a review
//! bound to the digest of exactly what was shown. With Kubernetes the review is written to the object's status, and the
//! operator relays it to the nodes; in direct mode it is sent straight to the nodes.
//!
//! Direct mode means that the plugin talks to the nodes without Kubernetes. `run` chooses the route: `run_on_nodes` for
//! direct mode and for a request without an object, and otherwise `run_request` for a `PublishRequest`, `governance` for
//! a `ConfigNamespace` or `ConfmanCluster`, and `undo` or `withdraw` for those decisions. *Unknown content* is a part of
//! a request that this release of the plugin does not know, and so cannot show.

mod carriers;
mod erasure;
mod governance;
pub(super) mod undo;
pub(super) mod withdraw;

use std::collections::BTreeSet;
use std::time::Duration;

use clap_complete::engine::ArgValueCandidates;
use confman_api::internal::RequestState;
use confman_api::publish_request::PublishRequestView;
use confman_crds::{ConfigNamespace, ConfmanCluster, PublishRequest, Review};
use kube::ResourceExt as _;
use kube::api::{Patch, PatchParams};
use serde_json::json;

use crate::backend::{Backend, http_api};
use crate::candidates;
use crate::client::connection::{Connection, NamespacedObject, Options};
use crate::client::nodes::NodeConnection;
use crate::client::user::KubernetesUser;
use crate::failure::{Failure, FailureKind, kube_failure};
use crate::governance::{Governed as _, GovernedRef, pending_loosenings};
use crate::output::suggestion::{KUBECTL_CONFMAN, with_namespace};
use crate::output::{confirm, print_notice, warnings, write};
use crate::request::details::{self, Comments};
use crate::request::difference::status_effective_lines;
use crate::request::erasure::body_of;
use crate::request::inbox::Inbox;
use crate::request::outcome::{self, Decision, TimeoutArgs};
use crate::request::view::{self, RequestView};
use crate::request::{
    DigestCheck, check_reviewed_digest, is_final, print_effective_changes, select, state_name, status_digest, subtree,
    unknown, verify_digest, waiting,
};
use crate::review_object::{self, ReviewObject};
use crate::text::comma_separated;

/// Arguments that select a request and confirm a decision on it.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct DecisionArgs {
    /// Name of the publish request, or namespace/NAME or cluster/NAME for a governance change. Default: the only one
    /// that awaits you.
    #[arg(add = ArgValueCandidates::new(candidates::review_targets))]
    name: Option<String>,
    /// Do not prompt. Requires --digest, which `kubectl confman review NAME` shows.
    #[arg(short, long, requires = "digest")]
    yes: bool,
    /// Fail unless the request has this digest.
    #[arg(long)]
    digest: Option<String>,
    #[command(flatten)]
    comment_args: CommentArgs,
}

impl DecisionArgs {
    pub(super) fn to_input(&self, decision: Decision) -> DecisionInput<'_> {
        DecisionInput {
            decision,
            name: self.name.as_deref(),
            digest: self.digest.as_deref(),
            prompt: !self.yes,
            comment: self.comment_args.comment.as_deref(),
            timeout: self.comment_args.wait.timeout,
        }
    }
}

/// The review comment, and how long to wait for the cluster to record the review.
#[derive(Clone, Debug, clap::Args)]
pub(super) struct CommentArgs {
    /// Review comment, also recorded in the audit log.
    #[arg(short = 'm', long)]
    pub(super) comment: Option<String>,
    #[command(flatten)]
    pub(super) wait: TimeoutArgs,
}

/// A decision and its options, from the command line or the console.
pub(super) struct DecisionInput<'a> {
    pub(super) decision: Decision,
    pub(super) name: Option<&'a str>,
    /// The digest that the caller has reviewed (`--digest`).
    pub(super) digest: Option<&'a str>,
    /// Whether to show the request and prompt for confirmation.
    pub(super) prompt: bool,
    pub(super) comment: Option<&'a str>,
    /// How long to wait for the operator to relay the review.
    pub(super) timeout: Duration,
}

impl DecisionInput<'_> {
    fn may_publish(&self) -> bool {
        matches!(self.decision, Decision::Approve | Decision::Publish)
    }

    /// Chooses which comments on the request are shown before the prompt.
    fn comments(&self) -> Comments {
        if self.may_publish() {
            Comments::Latest
        } else {
            Comments::BeforeClosing
        }
    }

    /// Fails if the decision could publish content that the plugin cannot show. Other decisions get a warning.
    fn check_showable(&self, name: &str, unknown_content: &BTreeSet<String>) -> Result<(), Failure> {
        if self.may_publish() {
            return unknown::refuse(name, unknown_content);
        }
        unknown::warn(name, unknown_content);
        Ok(())
    }

    /// Fails if the caller has reviewed a digest other than the current one.
    fn check_digest(&self, name: &str, digest: &str) -> Result<(), Failure> {
        check_reviewed_digest(name, self.digest, digest)
    }

    /// Prompts the caller to confirm the change just shown. Nobody may approve content they were not shown, so
    /// approving or publishing after a truncated diff requires `--digest`; `truncation_hint` then says how to read the
    /// rest.
    fn confirm(&self, name: &str, digest: &str, truncation_hint: Option<String>) -> Result<(), Failure> {
        if let Some(hint) = truncation_hint.filter(|_| self.may_publish() && self.digest.is_none()) {
            let verb = self.decision.verb();
            return Err(FailureKind::Rejected.with_message(format!(
                "the diff above is truncated. Read all of it first ({hint}), then confirm:\n  {KUBECTL_CONFMAN} {verb} \
                 {name} --digest {digest}"
            )));
        }
        if !prompt_yes_no(self.decision, name, digest)? {
            return Err(FailureKind::Rejected.with_message("no review was submitted"));
        }
        Ok(())
    }
}

pub(super) async fn run(options: &Options, input: DecisionInput<'_>) -> Result<(), Failure> {
    let backend = Backend::for_request(options, input.name).await?;
    if let Some((name, connection)) = input.name.zip(backend.kubernetes())
        && let Some((nodes, request)) = Box::pin(backend.find_outside_kubernetes(name)).await?
    {
        return Box::pin(run_found_on_nodes(connection, &nodes, request, &input)).await;
    }
    match &backend {
        Backend::Direct(nodes) => {
            let request = Box::pin(http_api::find_request(nodes, input.name, Some(input.decision))).await?;
            Box::pin(run_on_nodes(options, nodes, request, &input)).await
        }
        Backend::Kubernetes(connection) => Box::pin(run_on_object(connection, &input)).await,
    }
}

/// Decides on a request that was named by its ID, or whose object is gone. If an object takes its reviews, the decision
/// goes there, in whichever Kubernetes namespace that is.
async fn run_found_on_nodes(
    connection: &Connection,
    nodes: &NodeConnection,
    request: PublishRequestView,
    input: &DecisionInput<'_>,
) -> Result<(), Failure> {
    // Only a `PublishRequest` takes an undo. For a governance change, the nodes say why there is none.
    let takes_decision = input.decision != Decision::Undo || request.object.is_some();
    let Some(object) = ReviewObject::of(&request).filter(|_| takes_decision) else {
        return Box::pin(run_on_nodes(&connection.options, nodes, request, input)).await;
    };
    if request.state.is_final() && !matches!(input.decision, Decision::Undo | Decision::Withdraw) {
        return Err(closed_error(request.name(), &request.state.to_string()));
    }

    let cluster = Box::pin(connection.select_cluster(None)).await?.cluster_ref();
    let Some((there, name)) = Box::pin(object.locate(connection, &cluster, &request.id)).await? else {
        return Err(FailureKind::Rejected.with_message(review_object::mismatch_message(&request.id)));
    };
    let by_name = DecisionInput {
        name: Some(&name),
        ..*input
    };
    with_namespace(there.namespace.clone(), Box::pin(run_on_object(&there, &by_name))).await
}

async fn run_on_object(connection: &Connection, input: &DecisionInput<'_>) -> Result<(), Failure> {
    if input.decision == Decision::Withdraw {
        return Box::pin(withdraw::run(connection, input)).await;
    }
    Box::pin(run_in_kubernetes(connection, input)).await
}

/// Decides on a `PublishRequest` or on a pending governance change.
pub(super) async fn run_in_kubernetes(connection: &Connection, input: &DecisionInput<'_>) -> Result<(), Failure> {
    if input.decision == Decision::Undo {
        return undo::run(connection, input).await;
    }
    match input.name.map(GovernedRef::parse).transpose()?.flatten() {
        None => run_request(connection, input).await,
        Some(GovernedRef::Namespace(name)) => governance::run::<ConfigNamespace>(connection, &name, input).await,
        Some(GovernedRef::Cluster(name)) => governance::run::<ConfmanCluster>(connection, &name, input).await,
    }
}

async fn run_request(connection: &Connection, input: &DecisionInput<'_>) -> Result<(), Failure> {
    let object = match Box::pin(select::find_object(connection, input.name, Some(input.decision))).await {
        Err(failure) if failure.kind == FailureKind::NotFound && input.name.is_none() => {
            return Err(Box::pin(name_other_waiting(connection, failure)).await);
        }
        found => found?,
    };
    let (name, digest) = (object.name_any(), status_digest(&object));
    let namespace = connection.get_config_namespace(&object.spec.namespace_ref.name).await?;
    if is_final(&object) {
        return Err(closed_error(&name, state_name(&object)));
    }
    Box::pin(check_object(connection, &object, &namespace, input)).await?;
    if input.prompt {
        let is_truncated = view::print_object(connection, &object, &namespace, input.comments()).await?;
        let hint = format!("`{KUBECTL_CONFMAN} review {name} -o yaml` has the new value if the request has");
        input.confirm(&name, &digest, is_truncated.then_some(hint))?;
    } else {
        print_effective_changes(status_effective_lines(&object));
        warnings::print_all(&warnings::from_object(&object));
    }
    submit_decision(connection, &object, &digest, input).await
}

/// Fails unless the plugin can show enough of `object`, and its digest matches both its content and what was reviewed.
async fn check_object(
    connection: &Connection,
    object: &PublishRequest,
    namespace: &ConfigNamespace,
    input: &DecisionInput<'_>,
) -> Result<(), Failure> {
    connection.check_version(&namespace.spec.cluster_ref).await?;
    let name = object.name_any();
    let unknown_content = Box::pin(unknown::in_object(connection, &name)).await?;
    input.check_showable(&name, &unknown_content)?;
    // `verify_digest` recomputes the digest from the spec, and fails on a mismatch. Unknown content is part of the
    // digest, and would cause a false alarm.
    let is_unverifiable = unknown_content.is_empty() && verify_digest(object, namespace)? == DigestCheck::Unverifiable;
    if is_unverifiable && input.decision != Decision::Undo {
        print_notice("The value is in the cluster and not in the object, so its digest was not recomputed.");
    }
    input.check_digest(&name, &status_digest(object))
}

/// Adds to `failure` what awaits the caller but is no `PublishRequest`, since that is decided only by name.
async fn name_other_waiting(connection: &Connection, failure: Failure) -> Failure {
    let Ok(mut inbox) = Inbox::open(connection).await else {
        return failure;
    };
    let namespaces = pending_loosenings::<ConfigNamespace>(connection, Some(&mut inbox)).await;
    let clusters = pending_loosenings::<ConfmanCluster>(connection, Some(&mut inbox)).await;
    let governance = [namespaces, clusters].into_iter().flatten().flatten();
    let without_object = Box::pin(review_object::find_open_without(connection, true)).await;
    let ids = without_object.iter().map(|item| item.id.to_string());
    let names = comma_separated(governance.map(|it| it.object).chain(ids));
    if names.is_empty() {
        return failure;
    }
    failure.kind.with_message(format!(
        "{}.\nTo decide on something else that awaits you, give its name: {names}",
        failure.message
    ))
}

/// Sends the decision straight to the nodes: in direct mode, and for a request that has no object.
async fn run_on_nodes(
    options: &Options,
    nodes: &NodeConnection,
    request: PublishRequestView,
    input: &DecisionInput<'_>,
) -> Result<(), Failure> {
    let (name, decision) = (request.name().to_owned(), input.decision);
    if let Some(body) = body_of(&request) {
        return Box::pin(erasure::run(options, nodes, &request, body, input)).await;
    }

    let (digest, review) = (request.digest.to_string(), request.review.as_ref());
    input.check_digest(&name, &digest)?;
    input.check_showable(&name, &request.unknown_content)?;

    let undo_refusal = review.and_then(|review| review.refusals.as_ref()?.undo.as_ref());
    // Unlike an undo, ending an activation needs no review in an object, and works in a namespace that is closed to HTTP.
    // `object_uid` is set only if the nodes were reached through Kubernetes.
    let ends_activation = decision == Decision::Undo
        && undo::is_unended_activation(&request)
        && (undo_refusal.is_some() || nodes.object_uid.is_some());

    let mut view = RequestView::from_response(&request);
    if decision == Decision::Undo {
        // Report a known rejection before prompting. Without an undo window, the nodes report it after the prompt.
        if let Some(rejection) = undo_refusal.filter(|_| !ends_activation) {
            return Err(FailureKind::Rejected.with_message(format!("{name}: {}", rejection.message)));
        }
        // Show what the undo does, rather than what the request did.
        view.diff = view.diff.inverse();
    } else if request.state.is_final() {
        return Err(closed_error(&name, &request.state.to_string()));
    }

    if input.prompt {
        write(&view.render())?;
        Box::pin(subtree::print(options, nodes, &request)).await?;
        details::print(nodes, &request, input.comments()).await?;
        if decision == Decision::Undo {
            Box::pin(undo::print_served(nodes, &request)).await;
        }
        let diff = review.and_then(|review| review.diff.as_ref());
        let hint = format!("`{KUBECTL_CONFMAN} review {name} -o yaml` has the new values");
        // A missing diff counts as truncated, since the reviewer has not seen the values either.
        input.confirm(&name, &digest, diff.is_none_or(|diff| diff.truncated).then_some(hint))?;
    } else if decision != Decision::Withdraw {
        print_effective_changes(&view.diff.effective);
        warnings::print_all(&view.warnings);
    } else if request.state == RequestState::Approved
        && let Some(switch) = request.temporary.as_ref().and_then(|temporary| temporary.standby)
    {
        withdraw::confirm_standby(input, &name, switch.as_str())?;
    }

    if ends_activation {
        return undo::end_activation(options, nodes, &request, input.comment).await;
    }
    let decided = http_api::send_decision(options, nodes, &request, decision, input.comment).await;
    decided.map(drop)
}

fn closed_error(name: &str, state: &str) -> Failure {
    FailureKind::Rejected.with_message(format!("{name} is {state}: it can no longer be reviewed"))
}

/// Prompts for a yes-or-no confirmation of `decision`. Fails if standard input is not a terminal.
fn prompt_yes_no(decision: Decision, name: &str, digest: &str) -> Result<bool, Failure> {
    let verb = decision.verb();
    let advice =
        format!("Read the change above, then confirm:\n  {KUBECTL_CONFMAN} {verb} {name} --yes --digest {digest}");
    confirm(&format!("{} this?", decision.name()), &advice)
}

/// Writes the caller's review to the request's status, then waits for the cluster's response and prints it.
async fn submit_decision(
    connection: &Connection,
    object: &PublishRequest,
    digest: &str,
    input: &DecisionInput<'_>,
) -> Result<(), Failure> {
    let (name, decision) = (object.name_any(), input.decision);
    let user = KubernetesUser::current(connection).await?;
    let reviews = object.status.as_ref().map(|status| status.reviews.as_slice());
    let reviews = reviews.unwrap_or_default();
    let mut own = reviews.iter().filter(|given| given.reviewer == user.name);
    let is_repeated = own.any(|own| own.decision == decision.name() && own.reviewed_digest == digest);
    // An identical review is written again while the request is open, because an approval may have stopped counting. An
    // undo is always written again, because the earlier one may have been rejected.
    // `steps_before` counts the entries of `status.recorded`, so that the wait below does not take an earlier step for
    // the answer to this review.
    let latest = if is_final(object) && decision != Decision::Undo && is_repeated {
        object.clone()
    } else {
        write_review::<PublishRequest>(connection, &name, "/status/digest", digest, reviews, &user.name, input).await?
    };
    let (steps_before, advice) = (recorded_step_count(&latest), format!("explain {name}"));
    let inspect = |current: &PublishRequest| outcome::review_outcome(current, &user.name, decision, steps_before);
    let outcome = Box::pin(outcome::watch_from(
        connection,
        latest,
        &advice,
        Some(input.timeout),
        inspect,
    ))
    .await?;
    connection.print(&outcome.object, || outcome.message.clone() + "\n")?;
    waiting::print(&Box::pin(waiting::for_object(connection, &outcome.object)).await);
    Ok(())
}

fn recorded_step_count(object: &PublishRequest) -> usize {
    object.status.as_ref().map_or(0, |status| status.recorded.len())
}

/// Adds the review to the status of object `name` by JSON patch (RFC 6902), replacing the reviewer's earlier one, and
/// returns the updated object. The patch fails unless `digest_path` still holds the reviewed digest.
async fn write_review<K: NamespacedObject>(
    connection: &Connection,
    name: &str,
    digest_path: &str,
    digest: &str,
    reviews: &[Review],
    reviewer: &str,
    input: &DecisionInput<'_>,
) -> Result<K, Failure> {
    let mut review = json!({"reviewer": reviewer, "decision": input.decision.name(), "reviewedDigest": digest});
    if let Some(comment) = input.comment {
        review["comment"] = json!(comment);
    }
    let same_content = json!({"op": "test", "path": digest_path, "value": digest});
    let patch = match reviews.iter().position(|given| given.reviewer == reviewer) {
        None => json!([same_content, {"op": "add", "path": "/status/reviews/-", "value": review}]),
        Some(own) => json!([
            same_content,
            {"op": "test", "path": format!("/status/reviews/{own}/reviewer"), "value": reviewer},
            {"op": "replace", "path": format!("/status/reviews/{own}"), "value": review},
        ]),
    };
    let unwritable = |error| FailureKind::Runtime.with_message(format!("the review cannot be written: {error}"));
    let patch = Patch::Json::<()>(serde_json::from_value(patch).map_err(unwritable)?);
    let api = connection.api::<K>();
    let written = api.patch_status(name, &PatchParams::default(), &patch).await;
    written.map_err(|error| kube_failure(&format!("{} {name}", input.decision.verb()), &error))
}
