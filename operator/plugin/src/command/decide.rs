//! `approve`, `reject` and `publish`: show a request, ask, and send the digest of exactly what was shown.

mod governance;

use std::io::{self, BufRead as _, IsTerminal as _, Write as _};

use clap_complete::engine::ArgValueCandidates;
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
use crate::request::{DigestCheck, is_final, print_effective, state, verify_digest};
use crate::suggestion::KUBECTL_CONFMAN;
use crate::table::BOLD;
use crate::user::KubernetesUser;
use crate::{candidates, select, warnings};

/// Which request, and how sure the caller is.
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
    pub(crate) remark: CommentArgs,
}

impl DecisionArgs {
    /// The consent of somebody who has read `digest` elsewhere.
    pub(super) fn confirmed(name: String, digest: String, comment: Option<String>) -> Self {
        let patience = TimeoutArgs {
            timeout: std::time::Duration::from_secs(30),
        };
        Self {
            name: Some(name),
            yes: true,
            digest: Some(digest),
            remark: CommentArgs { comment, patience },
        }
    }

    /// The same for the nodes alone.
    pub(super) fn to_input(&self, decision: Decision) -> DecisionInput<'_> {
        DecisionInput {
            decision,
            name: self.name.as_deref(),
            digest: self.digest.as_deref(),
            prompt: !self.yes,
            options: &self.remark,
        }
    }
}

/// What is said beside a decision, and how long to wait for the cluster.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct CommentArgs {
    /// Review comment, also recorded in the audit log.
    #[arg(short = 'm', long)]
    pub(super) comment: Option<String>,
    #[command(flatten)]
    patience: TimeoutArgs,
}

/// Shows the change, asks, and decides about exactly what was shown.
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
        let is_approved = state(request) == "Approved";
        awaits_user(request, user) && is_approved == (decision == Decision::Publish)
    };
    let object = select::open_request(connection, args.name.as_deref(), ("awaits your review", is_candidate)).await?;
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
    submit_decision(connection, &object, decision, &digest, &args.remark).await
}

/// Nobody agrees to what they were not shown. `how` it can be read.
pub(super) fn truncated_diff_error(decision: Decision, name: &str, digest: &str, hint: &str) -> Failure {
    let verb = decision.name().to_lowercase();
    FailureKind::Rejected.with_message(format!(
        "the diff above is truncated. Read all of it first ({hint}), then confirm:\n  {KUBECTL_CONFMAN} {verb} {name} --digest {digest}"
    ))
}

/// Refuses where the caller has `read` something else than what waits now.
pub(super) fn check_reviewed_digest(reviewed: Option<&str>, name: &str, digest: &str) -> Result<(), Failure> {
    match reviewed {
        Some(reviewed) if reviewed != digest => Err(FailureKind::Rejected.with_message(format!(
            "you have read {reviewed}, but {name} is {digest}.\nRead it again: {KUBECTL_CONFMAN} review {name}"
        ))),
        Some(_) | None => Ok(()),
    }
}

/// The digest of an open request, which is of what it shows, and of what the caller has read.
fn verified_digest(
    object: &PublishRequest,
    namespace: &ConfigNamespace,
    reviewed: Option<&str>,
) -> Result<String, Failure> {
    let name = object.name_any();
    if is_final(object) {
        return Err(
            FailureKind::Rejected.with_message(format!("{name} is {}: it can no longer be reviewed", state(object)))
        );
    }
    if verify_digest(object, namespace)? == DigestCheck::Unverifiable {
        print_notice("The value is in the cluster and not in the object, so its digest was not recomputed.");
    }
    let digest = status_digest(object);
    check_reviewed_digest(reviewed, &name, &digest)?;
    Ok(digest)
}

/// What a review binds to.
pub(crate) fn status_digest(object: &PublishRequest) -> String {
    let status = object.status.as_ref();
    status.and_then(|status| status.digest.clone()).unwrap_or_default()
}

/// Asks the person at the terminal.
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

/// Puts the decision into the status, in the caller's own name, and waits for what the cluster says to it.
pub(crate) async fn submit_decision(
    connection: &Connection,
    object: &PublishRequest,
    decision: Decision,
    digest: &str,
    remark: &CommentArgs,
) -> Result<(), Failure> {
    let name = object.name_any();
    let user = KubernetesUser::current(connection).await?;
    let reviews = object.status.as_ref().map(|status| status.reviews.as_slice());
    let reviews = reviews.unwrap_or_default();
    let own_review = (user.name.as_str(), decision, digest);
    // Before it is over an approval may have stopped counting, and is given once more; so is an undo that was refused.
    let steps_before = if is_final(object) && decision != Decision::Undo && has_review(reviews, own_review) {
        recorded_step_count(object)
    } else {
        recorded_step_count(&write_review(connection, (&name, "/status/digest"), reviews, own_review, remark).await?)
    };
    let (advice, timeout) = (format!("explain {name}"), Some(remark.patience.timeout));
    let outcome = outcome::watch_until(connection, &name, &advice, timeout, |current| {
        outcome::review_outcome(current, &user.name, decision, steps_before)
    })
    .await?;
    connection.print(&outcome.object, || outcome.message.clone() + "\n")
}

/// How many steps the cluster has recorded.
fn recorded_step_count(object: &PublishRequest) -> usize {
    object.status.as_ref().map_or(0, |status| status.recorded.len())
}

fn has_review(reviews: &[Review], (reviewer, decision, digest): (&str, Decision, &str)) -> bool {
    let mut own = reviews.iter().filter(|given| given.reviewer == reviewer);
    own.any(|own| own.decision == decision.name() && own.reviewed_digest == digest)
}

/// Adds what the reviewer said to the `reviews` of the object `name`, or replaces their own, by a JSON patch (RFC 6902). It fails if
/// what waits is not the one that was read: its digest is at `digest_path`. The object as it is then.
async fn write_review<K: Object>(
    connection: &Connection,
    (name, digest_path): (&str, &str),
    reviews: &[Review],
    (reviewer, decision, digest): (&str, Decision, &str),
    remark: &CommentArgs,
) -> Result<K, Failure> {
    let mut review = json!({"reviewer": reviewer, "decision": decision.name(), "reviewedDigest": digest});
    if let Some(comment) = &remark.comment {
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
