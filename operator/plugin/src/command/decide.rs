//! `approve`, `reject` and `publish`: show a request, ask for confirmation, and submit a review bound to the digest of
//! exactly what was shown. The review is written to the object's status, and the operator relays it to the nodes.

mod governance;

use std::io::{self, BufRead as _, IsTerminal as _, Write as _};

use clap_complete::engine::ArgValueCandidates;
use confman_api::internal::RequestState;
use confman_crds::{ConfigNamespace, ConfmanCluster, PublishRequest, Review};
use jiff::Timestamp;
use kube::ResourceExt as _;
use kube::api::{Patch, PatchParams};
use serde_json::json;

use super::direct::review::DecisionInput;
use super::review::awaits_user;
use crate::connection::{Connection, Object};
use crate::difference::{RequestDiff, describe, impact_line, status_effective_lines};
use crate::failure::{Failure, FailureKind, kube_failure};
use crate::governance::GovernedRef;
use crate::outcome::{self, Decision, TimeoutArgs};
use crate::output::{print_notice, write};
use crate::request::{DigestCheck, is_final, print_effective, state, state_name, verify_digest};
use crate::suggestion::KUBECTL_CONFMAN;
use crate::table::BOLD;
use crate::user::KubernetesUser;
use crate::{candidates, select, warnings};

/// Arguments that select a request and confirm a decision on it.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct DecisionArgs {
    /// Name of the publish request, or namespace/NAME or cluster/NAME for a governance change. Default: the only one
    /// that awaits you.
    #[arg(add = ArgValueCandidates::new(candidates::reviewable))]
    name: Option<String>,
    /// Do not prompt. Requires --digest, which `kubectl confman review NAME` shows.
    #[arg(short, long, requires = "digest")]
    yes: bool,
    /// Fail unless the request has this digest.
    #[arg(long)]
    digest: Option<String>,
    #[command(flatten)]
    pub(crate) comment_args: CommentArgs,
}

impl DecisionArgs {
    /// Arguments for a caller who has already read `digest` elsewhere (in the console), so no prompt is shown.
    pub(super) fn confirmed(name: String, digest: String, comment: Option<String>) -> Self {
        let wait = TimeoutArgs {
            timeout: std::time::Duration::from_secs(30),
        };
        Self {
            name: Some(name),
            yes: true,
            digest: Some(digest),
            comment_args: CommentArgs { comment, wait },
        }
    }

    pub(super) fn to_input(&self, decision: Decision) -> DecisionInput<'_> {
        DecisionInput {
            decision,
            name: self.name.as_deref(),
            digest: self.digest.as_deref(),
            prompt: !self.yes,
            options: &self.comment_args,
        }
    }
}

/// The review comment, and how long to wait for the cluster to record the review.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct CommentArgs {
    /// Review comment, also recorded in the audit log.
    #[arg(short = 'm', long)]
    pub(super) comment: Option<String>,
    #[command(flatten)]
    wait: TimeoutArgs,
}

/// Shows the pending request or governance change, asks for confirmation, and submits the decision.
pub(crate) async fn run(connection: &Connection, args: &DecisionArgs, decision: Decision) -> Result<(), Failure> {
    match args.name.as_deref().map(GovernedRef::parse).transpose()?.flatten() {
        None => run_request(connection, args, decision).await,
        Some(GovernedRef::Namespace(name)) => {
            governance::run::<ConfigNamespace>(connection, &name, args, decision).await
        }
        Some(GovernedRef::Cluster(name)) => governance::run::<ConfmanCluster>(connection, &name, args, decision).await,
    }
}

async fn run_request(connection: &Connection, args: &DecisionArgs, decision: Decision) -> Result<(), Failure> {
    let is_candidate = |request: &PublishRequest, user: &KubernetesUser| {
        let is_approved = state(request) == Some(RequestState::Approved);
        awaits_user(request, user) && is_approved == (decision == Decision::Publish)
    };
    let object = select::open_request(connection, args.name.as_deref(), "awaits your review", is_candidate).await?;
    let name = object.name_any();
    let namespace = connection.get_config_namespace(&object.spec.namespace_ref.name).await?;
    let digest = verified_digest(&object, &namespace, args.digest.as_deref())?;
    if args.yes {
        print_effective(status_effective_lines(&object));
        warnings::print_all(&warnings::from_object(&object));
    } else {
        let difference = RequestDiff::load(connection, &object).await;
        write(&describe(&object, &namespace.spec.path, &difference, Timestamp::now()))?;
        write(&impact_line(connection, &object, &namespace).await)?;
        if difference.truncation_reason.is_some() && args.digest.is_none() && decision != Decision::Reject {
            let hint = format!("`{KUBECTL_CONFMAN} review {name} -o yaml` has the new value if the request has");
            return Err(truncated_diff_error(decision, &name, &digest, &hint));
        }
        if !confirm(decision, &name, &digest)? {
            return Err(FailureKind::Rejected.with_message("no review was submitted"));
        }
    }
    submit_decision(connection, &object, decision, &digest, &args.comment_args).await
}

/// The error for a decision on a truncated diff: nobody may approve content they were not shown. `hint` says how to
/// read the rest.
pub(super) fn truncated_diff_error(decision: Decision, name: &str, digest: &str, hint: &str) -> Failure {
    let verb = decision.name().to_lowercase();
    FailureKind::Rejected.with_message(format!(
        "the diff above is truncated. Read all of it first ({hint}), then confirm:\n  {KUBECTL_CONFMAN} {verb} {name} --digest {digest}"
    ))
}

/// Fails if the caller has reviewed a digest other than the current one.
pub(super) fn check_reviewed_digest(reviewed: Option<&str>, name: &str, digest: &str) -> Result<(), Failure> {
    match reviewed {
        Some(reviewed) if reviewed != digest => Err(FailureKind::Rejected.with_message(format!(
            "you have read {reviewed}, but {name} is {digest}.\nRead it again: {KUBECTL_CONFMAN} review {name}"
        ))),
        Some(_) | None => Ok(()),
    }
}

/// Returns the digest of an open request, after checking that it matches the object's content and the digest that the
/// caller reviewed.
fn verified_digest(
    object: &PublishRequest,
    namespace: &ConfigNamespace,
    reviewed: Option<&str>,
) -> Result<String, Failure> {
    let name = object.name_any();
    if is_final(object) {
        return Err(FailureKind::Rejected.with_message(format!(
            "{name} is {}: it can no longer be reviewed",
            state_name(object)
        )));
    }
    if verify_digest(object, namespace)? == DigestCheck::Unverifiable {
        print_notice("The value is in the cluster and not in the object, so its digest was not recomputed.");
    }
    let digest = status_digest(object);
    check_reviewed_digest(reviewed, &name, &digest)?;
    Ok(digest)
}

/// Returns the digest that a review binds to. Empty until the cluster has accepted the request.
pub(crate) fn status_digest(object: &PublishRequest) -> String {
    let status = object.status.as_ref();
    status.and_then(|status| status.digest.clone()).unwrap_or_default()
}

/// Prompts for confirmation. Fails if standard input is not a terminal.
pub(super) fn confirm(decision: Decision, name: &str, digest: &str) -> Result<bool, Failure> {
    let verb = decision.name().to_lowercase();
    if !io::stdin().is_terminal() {
        return Err(FailureKind::Usage.with_message(format!(
            "cannot prompt without a terminal. Read the change above, then confirm:\n  {KUBECTL_CONFMAN} {verb} {name} --yes --digest {digest}"
        )));
    }
    let mut answer = String::new();
    let mut out = anstream::stderr().lock();
    let prompted = write!(out, "{BOLD}{} this?{BOLD:#} [y/N] ", decision.name()).and_then(|()| out.flush());
    prompted
        .and_then(|()| io::stdin().lock().read_line(&mut answer))
        .map_err(|error| FailureKind::Runtime.with_message(format!("cannot prompt: {error}")))?;
    Ok(matches!(answer.trim().to_lowercase().as_str(), "y" | "yes"))
}

/// Writes the caller's review to the request's status, then waits for the cluster's response and prints it.
pub(crate) async fn submit_decision(
    connection: &Connection,
    object: &PublishRequest,
    decision: Decision,
    digest: &str,
    comment_args: &CommentArgs,
) -> Result<(), Failure> {
    let name = object.name_any();
    let user = KubernetesUser::current(connection).await?;
    let reviews = object.status.as_ref().map(|status| status.reviews.as_slice());
    let reviews = reviews.unwrap_or_default();
    let own_review = (user.name.as_str(), decision, digest);
    // An identical review is written again while the request is open, because an approval may have stopped counting. An
    // undo is always written again, because the earlier one may have been rejected.
    let steps_before = if is_final(object) && decision != Decision::Undo && has_review(reviews, own_review) {
        recorded_step_count(object)
    } else {
        recorded_step_count(
            &write_review(connection, (&name, "/status/digest"), reviews, own_review, comment_args).await?,
        )
    };
    let (advice, timeout) = (format!("explain {name}"), Some(comment_args.wait.timeout));
    let outcome = outcome::watch_until(connection, &name, &advice, timeout, |current| {
        outcome::review_outcome(current, &user.name, decision, steps_before)
    })
    .await?;
    connection.print(&outcome.object, || outcome.message.clone() + "\n")
}

fn recorded_step_count(object: &PublishRequest) -> usize {
    object.status.as_ref().map_or(0, |status| status.recorded.len())
}

fn has_review(reviews: &[Review], (reviewer, decision, digest): (&str, Decision, &str)) -> bool {
    let mut own = reviews.iter().filter(|given| given.reviewer == reviewer);
    own.any(|own| own.decision == decision.name() && own.reviewed_digest == digest)
}

/// Adds the review to the status of object `name` by JSON patch (RFC 6902), replacing the reviewer's earlier one, and
/// returns the updated object. The patch fails unless `digest_path` still holds the reviewed digest.
async fn write_review<K: Object>(
    connection: &Connection,
    (name, digest_path): (&str, &str),
    reviews: &[Review],
    (reviewer, decision, digest): (&str, Decision, &str),
    comment_args: &CommentArgs,
) -> Result<K, Failure> {
    let mut review = json!({"reviewer": reviewer, "decision": decision.name(), "reviewedDigest": digest});
    if let Some(comment) = &comment_args.comment {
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
    let what = format!("{} {name}", decision.name().to_lowercase());
    written.map_err(|error| kube_failure(&what, &error))
}
