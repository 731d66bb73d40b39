//! `approve`, `reject` and `publish`: show a request, ask, and send the digest of exactly what was shown.

mod governance;

use std::io::{self, BufRead as _, IsTerminal as _, Write as _};

use clap_complete::engine::ArgValueCandidates;
use confman_crds::{ConfigNamespace, ConfmanCluster, PublishRequest, Review};
use jiff::Timestamp;
use kube::ResourceExt as _;
use kube::api::{Patch, PatchParams};
use serde_json::json;

use super::direct::review::Deciding;
use super::review::waits_for;
use crate::connection::{Connection, Object};
use crate::difference::{Difference, also_changes, describe, effective_in_status};
use crate::failure::{Failure, Kind, kubernetes};
use crate::governance::Address;
use crate::output::{tell, write};
use crate::person::Person;
use crate::request::{Checked, check, is_final, state, tell_effective};
use crate::suggested::KUBECTL_CONFMAN;
use crate::table::STRONG;
use crate::verdict::{self, Decision, Patience};
use crate::{candidates, chosen, warnings};

/// Which request, and how sure the caller is.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Consent {
    /// Name of the publish request, or namespace/NAME or cluster/NAME for a governance change. Default: the only one
    /// that awaits you.
    #[arg(add = ArgValueCandidates::new(candidates::decidable))]
    name: Option<String>,
    /// Do not prompt. Requires --digest, which `kubectl confman review NAME` shows.
    #[arg(short, long, requires = "digest")]
    yes: bool,
    /// Fail unless the request has this digest.
    #[arg(long)]
    digest: Option<String>,
    #[command(flatten)]
    pub(crate) remark: Remark,
}

impl Consent {
    /// The consent of somebody who has read `digest` elsewhere.
    pub(super) fn given(name: String, digest: String, comment: Option<String>) -> Self {
        let patience = Patience {
            timeout: std::time::Duration::from_secs(30),
        };
        Self {
            name: Some(name),
            yes: true,
            digest: Some(digest),
            remark: Remark { comment, patience },
        }
    }

    /// The same for the nodes alone.
    pub(super) fn deciding(&self, decision: Decision) -> Deciding<'_> {
        Deciding {
            decision,
            name: self.name.as_deref(),
            digest: self.digest.as_deref(),
            asks: !self.yes,
            remark: &self.remark,
        }
    }
}

/// What is said beside a decision, and how long to wait for the cluster.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Remark {
    /// Review comment, also recorded in the audit log.
    #[arg(short = 'm', long)]
    pub(super) comment: Option<String>,
    #[command(flatten)]
    patience: Patience,
}

/// Shows the change, asks, and decides about exactly what was shown.
pub(crate) async fn run(connection: &Connection, consent: &Consent, decision: Decision) -> Result<(), Failure> {
    match consent.name.as_deref().map(Address::parse).transpose()?.flatten() {
        None => run_request(connection, consent, decision).await,
        Some(Address::Namespace(name)) => {
            governance::run::<ConfigNamespace>(connection, &name, consent, decision).await
        }
        Some(Address::Cluster(name)) => governance::run::<ConfmanCluster>(connection, &name, consent, decision).await,
    }
}

async fn run_request(connection: &Connection, consent: &Consent, decision: Decision) -> Result<(), Failure> {
    let is_meant = |request: &PublishRequest, person: &Person| {
        let is_approved = state(request) == "Approved";
        waits_for(request, person) && is_approved == (decision == Decision::Publish)
    };
    let object = chosen::request(connection, consent.name.as_deref(), ("awaits your review", is_meant)).await?;
    let name = object.name_any();
    let namespace = connection.config_namespace(&object.spec.namespace_ref.name).await?;
    let digest = agreed(&object, &namespace, consent.digest.as_deref())?;
    if consent.yes {
        tell_effective(effective_in_status(&object));
        warnings::tell_all(&warnings::of_object(&object));
    } else {
        let difference = Difference::of(connection, &object).await;
        write(&describe(&object, &namespace.spec.path, &difference, Timestamp::now()))?;
        write(&also_changes(connection, &object, &namespace).await)?;
        if difference.missing.is_some() && consent.digest.is_none() && decision != Decision::Reject {
            let how = format!("`{KUBECTL_CONFMAN} review {name} -o yaml` has the new value if the request has");
            return Err(unread(decision, &name, &digest, &how));
        }
        if !is_confirmed(decision, &name, &digest)? {
            return Err(Kind::Refused.because("no review was submitted"));
        }
    }
    decide(connection, &object, decision, &digest, &consent.remark).await
}

/// Nobody agrees to what they were not shown. `how` it can be read.
pub(super) fn unread(decision: Decision, name: &str, digest: &str, how: &str) -> Failure {
    let word = decision.name().to_lowercase();
    Kind::Refused.because(format!(
        "the diff above is truncated. Read all of it first ({how}), then confirm:\n  {KUBECTL_CONFMAN} {word} {name} --digest {digest}"
    ))
}

/// Refuses where the caller has `read` something else than what waits now.
pub(super) fn is_read(read: Option<&str>, name: &str, digest: &str) -> Result<(), Failure> {
    match read {
        Some(read) if read != digest => Err(Kind::Refused.because(format!(
            "you have read {read}, but {name} is {digest}.\nRead it again: {KUBECTL_CONFMAN} review {name}"
        ))),
        Some(_) | None => Ok(()),
    }
}

/// The digest of an open request, which is of what it shows, and of what the caller has read.
fn agreed(object: &PublishRequest, namespace: &ConfigNamespace, read: Option<&str>) -> Result<String, Failure> {
    let name = object.name_any();
    if is_final(object) {
        return Err(Kind::Refused.because(format!("{name} is {}: it can no longer be reviewed", state(object))));
    }
    if check(object, namespace)? == Checked::Elsewhere {
        tell("The value is in the cluster and not in the object, so its digest was not recomputed.");
    }
    let digest = digest_of(object);
    is_read(read, &name, &digest)?;
    Ok(digest)
}

/// What a review binds to.
pub(crate) fn digest_of(object: &PublishRequest) -> String {
    let status = object.status.as_ref();
    status.and_then(|status| status.digest.clone()).unwrap_or_default()
}

/// Asks the person at the terminal.
pub(super) fn is_confirmed(decision: Decision, name: &str, digest: &str) -> Result<bool, Failure> {
    let word = decision.name().to_lowercase();
    if !io::stdin().is_terminal() {
        return Err(Kind::Usage.because(format!(
            "cannot prompt without a terminal. Read the change above, then confirm:\n  {KUBECTL_CONFMAN} {word} {name} --yes --digest {digest}"
        )));
    }
    let mut answer = String::new();
    let mut out = anstream::stderr().lock();
    let asked = write!(out, "{STRONG}{} this?{STRONG:#} [y/N] ", decision.name()).and_then(|()| out.flush());
    asked
        .and_then(|()| io::stdin().lock().read_line(&mut answer))
        .map_err(|error| Kind::Fault.because(format!("cannot prompt: {error}")))?;
    Ok(matches!(answer.trim().to_lowercase().as_str(), "y" | "yes"))
}

/// Puts the decision into the status, in the caller's own name, and waits for what the cluster says to it.
pub(crate) async fn decide(
    connection: &Connection,
    object: &PublishRequest,
    decision: Decision,
    digest: &str,
    remark: &Remark,
) -> Result<(), Failure> {
    let name = object.name_any();
    let person = Person::of(connection).await?;
    let reviews = object.status.as_ref().map(|status| status.reviews.as_slice());
    let reviews = reviews.unwrap_or_default();
    let said = (person.name.as_str(), decision, digest);
    // Before it is over an approval may have stopped counting, and is given once more; so is an undo that was refused.
    let before = if is_final(object) && decision != Decision::Undo && is_there(reviews, said) {
        recorded(object)
    } else {
        recorded(&write_review(connection, (&name, "/status/digest"), reviews, said, remark).await?)
    };
    let (advice, timeout) = (format!("explain {name}"), Some(remark.patience.timeout));
    let told = verdict::follow(connection, &name, &advice, timeout, |now| {
        verdict::of_review(now, &person.name, decision, before)
    })
    .await?;
    connection.print(&told.object, || told.sentence.clone() + "\n")
}

/// How many steps the cluster has recorded.
fn recorded(object: &PublishRequest) -> usize {
    object.status.as_ref().map_or(0, |status| status.recorded.len())
}

fn is_there(reviews: &[Review], (reviewer, decision, digest): (&str, Decision, &str)) -> bool {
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
    remark: &Remark,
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
    let unwritable = |error| Kind::Fault.because(format!("the review cannot be written: {error}"));
    let patch = Patch::Json::<()>(serde_json::from_value(patch).map_err(unwritable)?);
    let api = connection.api::<K>();
    let written = api.patch_status(name, &PatchParams::default(), &patch).await;
    let what = format!("{} {name}", decision.name().to_lowercase());
    written.map_err(|error| kubernetes(&what, &error))
}
