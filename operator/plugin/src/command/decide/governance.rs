//! Deciding about looser governance: the same care as for a publish request, in the status of the object that is governed.

use std::ops::ControlFlow;

use confman_crds::{PendingGovernance, Review};

use super::{Consent, is_confirmed, is_read, unread, write_review};
use crate::connection::Connection;
use crate::failure::{Failure, Kind};
use crate::governance::{Change, Governed, Standing, nothing_waits};
use crate::output::write;
use crate::person::Person;
use crate::suggested::KUBECTL_CONFMAN;
use crate::verdict::{Decision, Look, follow, of_refusals};

/// Shows what gets looser, asks, and decides about exactly that.
pub(super) async fn run<K: Governed>(
    connection: &Connection,
    name: &str,
    consent: &Consent,
    decision: Decision,
) -> Result<(), Failure> {
    if !matches!(decision, Decision::Approve | Decision::Reject) {
        return Err(Kind::Usage.because("governance is approved or rejected: it applies once enough others approve"));
    }
    let object = connection.named::<K>(name).await?;
    let address = object.address();
    let Standing {
        path, pending, reviews, ..
    } = object.standing();
    let pending = pending.ok_or_else(|| nothing_waits(&address))?;
    let digest = &pending.digest;
    is_read(consent.digest.as_deref(), &address, digest)?;
    let change = Change::of(connection, &object, pending).await?;
    if !consent.yes {
        write(&change.describe(&address, path, pending))?;
        if change.is_cut && consent.digest.is_none() && decision != Decision::Reject {
            let how = format!("the nodes show it to admins, as publish request {}", pending.request_id);
            return Err(unread(decision, &address, digest, &how));
        }
        if !is_confirmed(decision, &address, digest)? {
            return Err(Kind::Refused.because("no review was submitted"));
        }
    }
    let person = Person::of(connection).await?;
    let said = (person.name.as_str(), decision, digest.as_str());
    write_review::<K>(
        connection,
        (name, "/status/governance/digest"),
        reviews,
        said,
        &consent.remark,
    )
    .await?;
    let advice = format!("review {address}");
    let timeout = Some(consent.remark.patience.timeout);
    let told = follow(connection, name, &advice, timeout, |now: &K| {
        verdict(now, &person, decision, digest)
    })
    .await?;
    connection.print(&told.object, || told.sentence.clone() + "\n")
}

/// True if the nodes have the latest approval of `person`, under whichever name they count it.
fn is_accepted(pending: &PendingGovernance, reviews: &[Review], person: &Person) -> bool {
    // Operator 0.1 only reports who counts.
    if pending.accepted_reviews.is_empty() {
        return person.is_among(&pending.approved_by);
    }
    let own = reviews.iter().find(|review| review.reviewer == person.name);
    let stamp = own.and_then(|review| review.stamp.as_ref());
    stamp.is_some_and(|stamp| pending.accepted_reviews.get(&person.name) == Some(&stamp.time))
}

/// What came of the review of `digest` by `person`.
fn verdict<K: Governed>(object: &K, person: &Person, decision: Decision, digest: &str) -> Look {
    let address = object.address();
    let standing = object.standing();
    if let Some(pending) = standing.pending.filter(|pending| pending.digest == digest) {
        if let Some(refusal) = of_refusals(standing.refused, standing.reviews, &person.name) {
            return ControlFlow::Break(Err(refusal));
        }
        if decision == Decision::Approve && is_accepted(pending, standing.reviews, person) {
            if let Some(held) = standing.held() {
                return ControlFlow::Break(Ok(format!("{address}: {held}")));
            }
            let sentence =
                format!("{address}: you approved, and another admin must too; until then the old settings apply");
            return ControlFlow::Break(Ok(sentence));
        }
        return ControlFlow::Continue(format!("{address} is waiting for the cluster to record the review"));
    }
    if standing.pending.is_some() {
        return ControlFlow::Break(Err(Kind::Refused.because(format!(
            "{address}: a different change is now pending.\nRead it: {KUBECTL_CONFMAN} review {address}"
        ))));
    }
    let stalled = standing
        .conditions
        .iter()
        .find(|found| found.type_ == "Stalled" && found.status == "True");
    match (decision, object.is_in_force()) {
        (Decision::Approve, true) => ControlFlow::Break(Ok(format!("{address}: its spec is applied"))),
        (Decision::Approve, false) => match stalled {
            Some(stalled) => ControlFlow::Break(Err(Kind::Refused.because(format!("{address}: {}", stalled.message)))),
            None => ControlFlow::Continue(format!("{address} is reviewed, but not applied yet")),
        },
        (_, true) => ControlFlow::Break(Err(Kind::Refused.because(format!(
            "{address}: its spec is already applied: others approved it, or it was edited"
        )))),
        (_, false) => ControlFlow::Break(Ok(format!("{address}: rejected; the current settings still apply"))),
    }
}

#[cfg(test)]
mod tests {
    use confman_crds::ConfigNamespace;
    use serde_json::json;

    use super::*;

    #[test]
    fn an_approval_is_confirmed_once_this_very_review_was_accepted_whatever_the_reviewers_alias() {
        let is_confirmed = |reviewer: &str, accepted_at: &str| {
            let stamp = json!({"username": reviewer, "clusterId": "c", "objectUid": "u", "requester": "user:ada",
                "time": "2026-01-02T00:00:00Z", "keyId": "k", "signature": ""});
            let object = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfigNamespace", "metadata": {"name": "payments"},
                "spec": {"clusterRef": {"name": "demo"}, "path": "/payments"},
                "status": {
                    "governance": {"requestId": "r", "digest": "d", "requestedBy": "user:ada", "loosens": "",
                        "approvedBy": ["user:bob"], "acceptedReviews": {reviewer: accepted_at}},
                    "reviews": [{"reviewer": reviewer, "decision": "Approve", "reviewedDigest": "d", "stamp": stamp}]}});
            let object: ConfigNamespace = serde_json::from_value(object).expect("a namespace");
            let person = Person {
                name: reviewer.to_owned(),
                groups: Vec::new(),
            };
            matches!(
                verdict(&object, &person, Decision::Approve, "d"),
                ControlFlow::Break(Ok(_))
            )
        };
        assert!(is_confirmed("bob@example.com", "2026-01-02T00:00:00Z"));
        assert!(
            !is_confirmed("bob", "2026-01-01T00:00:00Z"),
            "that was an earlier review"
        );
    }
}
