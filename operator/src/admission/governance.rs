//! What config namespaces and clusters share: the stamp on their governance fields, and those who agree where these get looser.

use confman_api::canonical_json::canonical_json;
use confman_api::digest::Digest;
use confman_api::ids::NamespacePath;
use confman_api::internal::Decision;
use confman_api::principal::Principal;
use confman_api::stamp::{GovernanceStatement, ReviewStatement, Signed};
use confman_crds::{ClusterRef, GOVERNANCE_STAMP, PendingGovernance, RESTAMP_VALUE, Review};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use serde_json::json;

use super::lookup::Recipient;
use super::review::{Add, Answer, Denied, Request, UserInfo, validate};
use super::state::Admission;
use confman_translate as translate;

/// Governance fields that somebody writes.
pub(super) struct Written<'a> {
    /// The object as it would be stored.
    pub(super) new: &'a ObjectMeta,
    /// The object whose stamp may stay, if there is one.
    pub(super) old: Option<&'a ObjectMeta>,
    /// The stamp that the cluster goes by, as the operator last saw it.
    pub(super) in_force: Option<&'a str>,
    pub(super) cluster: Recipient,
    /// `/` for a cluster.
    pub(super) path: NamespacePath,
    /// Of the fields.
    pub(super) digest: Digest,
}

/// Stamps the fields if they are new, and keeps the stamp if they are not.
pub(super) fn stamp(admission: &Admission, request: &Request<'_>, written: Written<'_>) -> Answer {
    let in_force = written.in_force.and_then(|text| Digest::parse(text).ok());
    let old = written.old.filter(|_| annotation(written.new) != Some(RESTAMP_VALUE));
    if let Some(stamp) = old.and_then(annotation).filter(|text| speaks(text, &written, in_force)) {
        return Ok(restore(written.new, stamp));
    }
    let name = written.new.name.as_deref().unwrap_or(&request.name);
    if name.is_empty() {
        return Err(Denied::invalid("metadata.generateName: give the object a name"));
    }
    let statement = GovernanceStatement {
        user: super::signer::stamped_user(&request.user_info, &written.cluster)?,
        cluster_id: written.cluster.id,
        kubernetes_namespace: request.namespace.clone(),
        name: name.to_owned(),
        path: written.path,
        governance_digest: written.digest,
        previous: in_force,
        time: super::signer::now(),
    };
    let stamp = admission.signer.mac(statement, request.dry_run)?;
    Ok(restore(written.new, &annotation_text(&stamp)))
}

/// A stamp as its annotation: members sorted, no whitespace. CEL cannot parse JSON, so the policy `confman-governance-stamp` finds
/// the author by matching this form.
pub(super) fn annotation_text(stamp: &Signed<GovernanceStatement>) -> String {
    canonical_json(stamp)
}

/// Removes the annotation, if it is there.
pub(super) fn remove_stamp(new: &ObjectMeta) -> Vec<Add> {
    annotation(new)
        .map(|_| Add::removal(annotation_path()))
        .into_iter()
        .collect()
}

fn annotation_path() -> String {
    format!("/metadata/annotations/{}", GOVERNANCE_STAMP.replace('/', "~1"))
}

/// Whether a stamp is for this cluster, speaks of these fields and follows the stamp in force.
fn speaks(text: &str, written: &Written<'_>, in_force: Option<Digest>) -> bool {
    let Ok(signed) = serde_json::from_str::<Signed<GovernanceStatement>>(text) else {
        return false;
    };
    let follows = in_force == Some(translate::mac::signed_digest(&signed)) || in_force == signed.statement.previous;
    let speaks = signed.statement.governance_digest == written.digest;
    signed.statement.cluster_id == written.cluster.id && speaks && follows
}

fn annotation(metadata: &ObjectMeta) -> Option<&str> {
    let annotations = metadata.annotations.as_ref()?;
    annotations.get(GOVERNANCE_STAMP).map(String::as_str)
}

/// Puts the annotation where it is missing or another: a manifest need not have it, and nobody else may write it.
fn restore(new: &ObjectMeta, stamp: &str) -> Vec<Add> {
    if annotation(new) == Some(stamp) {
        return Vec::new();
    }
    if new.annotations.is_none() {
        return vec![Add::new("/metadata/annotations", json!({ GOVERNANCE_STAMP: stamp }))];
    }
    vec![Add::new(annotation_path(), json!(stamp))]
}

/// The cluster that an object is about.
pub(super) enum Cluster<'a> {
    /// The object names it.
    Named(&'a ClusterRef),
    /// The object is it.
    Itself(Recipient),
}

/// Reviews of looser governance that somebody writes.
pub(super) struct Reviewed<'a> {
    /// Plural name of the kind.
    pub(super) resource: &'static str,
    /// The object as it is stored.
    pub(super) object: &'a ObjectMeta,
    /// Its cluster.
    pub(super) cluster: Cluster<'a>,
    /// What waits for reviews.
    pub(super) pending: Option<&'a PendingGovernance>,
    /// The reviews that are stored.
    pub(super) before: &'a [Review],
    /// The reviews as they would be stored.
    pub(super) reviews: &'a [Review],
}

/// Stamps each review that is new or changed.
pub(super) async fn stamp_reviews(admission: &Admission, request: &Request<'_>, given: Reviewed<'_>) -> Answer {
    let mut patch = Vec::new();
    for (index, review) in given.reviews.iter().enumerate() {
        let mut before = given.before.iter();
        let earlier = before.find(|earlier| earlier.reviewer == review.reviewer);
        if earlier == Some(review) {
            continue;
        }
        let pending = given
            .pending
            .ok_or_else(|| Denied::not_yet("status.reviews: no governance change is pending review"))?;
        let decision = check_review(review, earlier, pending, &request.user_info)?;
        let (user, name) = (&request.user_info, given.object.name.as_deref().unwrap_or_default());
        let object = (given.resource, request.namespace.as_str(), name);
        if !admission.lookup.may(user, "govern", object).await? {
            let (username, resource) = (&user.username, given.resource);
            let message = format!("{username} may not govern {name}: the verb `govern` on {resource} is missing");
            return Err(Denied::forbidden(message));
        }
        let (cluster, object_uid) = match &given.cluster {
            Cluster::Named(reference) => (
                admission.lookup.cluster(&request.namespace, reference).await?,
                given.object.uid.clone().unwrap_or_default(),
            ),
            // The nodes know the first object of their cluster, and none that has adopted it.
            Cluster::Itself(cluster) => (cluster.clone(), cluster.id.object_uid().to_owned()),
        };
        let statement = ReviewStatement {
            user: super::signer::stamped_user(user, &cluster)?,
            cluster_id: cluster.id,
            object_uid,
            requester: pending.requested_by.clone(),
            digest: reviewed_digest(review)?,
            decision,
            comment: review.comment.clone(),
            time: super::signer::now(),
        };
        patch.push(stamp_review(admission, request, index, statement)?);
    }
    Ok(patch)
}

/// Refuses early what a node would refuse, in words for the reviewer.
fn check_review(
    review: &Review,
    earlier: Option<&Review>,
    pending: &PendingGovernance,
    user: &UserInfo,
) -> Result<Decision, Denied> {
    let name = &user.username;
    check_own(review, earlier, user)?;
    validate("status.reviews", review)?;
    if pending.requested_by == Principal::from_kubernetes_username(name).to_string() {
        let message = format!("{name} submitted this; nobody reviews their own request, another admin must");
        return Err(Denied::forbidden(message));
    }
    if review.reviewed_digest != pending.digest {
        let (reviewed, waits) = (&review.reviewed_digest, &pending.digest);
        let message = format!("status.reviews: reviewedDigest is {reviewed}, the pending change has {waits}");
        return Err(Denied::invalid(message));
    }
    match translate::decision(&review.decision)? {
        decision @ (Decision::Approve | Decision::Reject) => Ok(decision),
        Decision::Withdraw | Decision::Publish | Decision::Undo => Err(Denied::invalid(
            "status.reviews: governance is approved or rejected; to withdraw it, reapply the previous spec",
        )),
    }
}

/// Refuses a review in somebody else's name, or with a stamp that admission did not write.
pub(super) fn check_own(review: &Review, earlier: Option<&Review>, user: &UserInfo) -> Result<(), Denied> {
    if review.reviewer != user.username {
        let message = format!(
            "status.reviews: you can review only in your own name, {}",
            user.username
        );
        return Err(Denied::forbidden(message));
    }
    if review.stamp.is_some() && review.stamp != earlier.and_then(|earlier| earlier.stamp.clone()) {
        let message = "status.reviews: stamps are written by admission only; leave `stamp` out";
        return Err(Denied::forbidden(message));
    }
    Ok(())
}

pub(super) fn reviewed_digest(review: &Review) -> Result<Digest, Denied> {
    Digest::parse(&review.reviewed_digest)
        .map_err(|error| Denied::invalid(format!("status.reviews: reviewedDigest: {error}")))
}

/// Writes `statement` and its MAC into the review at `index`.
pub(super) fn stamp_review(
    admission: &Admission,
    request: &Request<'_>,
    index: usize,
    statement: ReviewStatement,
) -> Result<Add, Denied> {
    let stamp = translate::review_stamp(&admission.signer.mac(statement, request.dry_run)?);
    Ok(Add::new(format!("/status/reviews/{index}/stamp"), json!(stamp)))
}
