//! Admission logic shared by `ConfigNamespace` and `ConfmanCluster`: the governance stamp annotation, and reviews of
//! changes that loosen governance.
//!
//! Governance stamps form a chain: each names its predecessor in `previous`. The active stamp is the one that the nodes
//! have applied. The stored stamp is the one in the object's annotation, and is newer while its edit awaits approval or
//! was refused. If Bob edits a spec that still has such an edit by Ada, his write carries hers along.

use std::fmt::Debug;
use std::time::Duration;

use confman_api::canonical_json::canonical_json;
use confman_api::digest::Digest;
use confman_api::ids::{NamespacePath, Timestamp};
use confman_api::internal::Decision;
use confman_api::principal::Principal;
use confman_api::stamp::{GovernanceStatement, ReviewStatement, Signed};
use confman_crds::{ClusterRef, GOVERNANCE_STAMP_ANNOTATION, PendingGovernance, RESTAMP_VALUE, Review};
use k8s_openapi::NamespaceResourceScope;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use kube::Resource;
use serde::de::DeserializeOwned;
use serde_json::json;

use super::lookup::TargetCluster;
use super::review::{AdmissionRequest, AdmissionResult, Denial, PatchOp, UserInfo, validate};
use super::state::Admission;
use confman_translate as translate;

/// How long an edit waits for the operator to report on the edit before it. Webhooks time out after ten seconds.
const STATUS_TIMEOUT: Duration = Duration::from_secs(3);
/// The same for an object that has never had a status, whose operator may not run yet.
const FIRST_STATUS_TIMEOUT: Duration = Duration::from_secs(1);
const STATUS_POLL_INTERVAL: Duration = Duration::from_millis(100);
/// A review that is applied again within this many milliseconds is the same review.
const RESEND_WINDOW_MS: u64 = 10_000;

pub(super) struct GovernanceWrite<'a, K> {
    pub(super) new: &'a ObjectMeta,
    /// The stored object, and the `observedGeneration` of its status.
    pub(super) stored: Option<(&'a K, Option<i64>)>,
    /// Metadata of the stored object, whose stamp may be reused. `None` forces a new stamp.
    pub(super) old: Option<&'a ObjectMeta>,
    /// Digest of the stamp that the cluster has accepted, as last reported in the status.
    pub(super) active_stamp: Option<&'a str>,
    pub(super) cluster: TargetCluster,
    /// The config namespace that the governance applies to; `/` for a cluster.
    pub(super) path: NamespacePath,
    /// Digest of the governance fields being written.
    pub(super) digest: Digest,
}

/// Returns the patch that sets the stamp annotation: to the stored stamp if it still applies, else to a new one.
pub(super) async fn stamp_governance<K>(
    admission: &Admission,
    request: &AdmissionRequest<'_>,
    write: GovernanceWrite<'_, K>,
) -> AdmissionResult
where
    K: Resource<DynamicType = (), Scope = NamespaceResourceScope> + Clone + Debug + DeserializeOwned,
{
    let active_stamp = write.active_stamp.and_then(|text| Digest::parse(text).ok());
    let old = write
        .old
        .filter(|_| get_stamp_annotation(write.new) != Some(RESTAMP_VALUE));
    let stored = old.and_then(get_stamp_annotation);
    if let Some(stamp) = stored.filter(|text| is_stamp_reusable(text, &write, active_stamp)) {
        return Ok(patch_stamp_annotation(write.new, stamp));
    }
    let name = write.new.name.as_deref().unwrap_or(&request.name);
    if name.is_empty() {
        return Err(Denial::invalid("metadata.generateName: give the object a name"));
    }
    if let Some((stored, observed_generation)) = write.stored.filter(|_| !request.dry_run) {
        await_status(admission, stored, observed_generation).await;
    }
    let carried = find_carried_edit(&write, active_stamp, &request.user_info.username);
    let statement = GovernanceStatement {
        user: super::signer::to_stamped_user(&request.user_info, &write.cluster)?,
        cluster_id: write.cluster.id,
        kubernetes_namespace: request.namespace.clone(),
        name: name.to_owned(),
        path: write.path,
        governance_digest: write.digest,
        previous: carried.or(active_stamp),
        time: super::signer::now(),
    };
    let stamp = admission.signer.attach_mac(statement, request.dry_run)?;
    Ok(patch_stamp_annotation(write.new, &stamp_to_annotation(&stamp)))
}

/// While review is off, returns the digest of the stored stamp if `write` carries along an edit by someone else that is not
/// in force. The new stamp names that one, and the nodes accept it only if they know who wrote what. Renewing the stamp
/// takes the whole spec over instead.
fn find_carried_edit<K: Resource>(
    write: &GovernanceWrite<'_, K>,
    active_stamp: Option<Digest>,
    username: &str,
) -> Option<Digest> {
    let applies = write.cluster.is_review_off && get_stamp_annotation(write.new) != Some(RESTAMP_VALUE);
    let (object, _) = write.stored.filter(|_| applies)?;
    let stored = translate::mac::parse_governance_stamp(object.meta().annotations.as_ref()?)?;
    // The user's own last edit may itself carry one.
    let is_only_own = stored.statement.user.username == username && stored.statement.previous == active_stamp;
    let digest = translate::mac::signed_digest(&stored);
    (!is_only_own && active_stamp != Some(digest)).then_some(digest)
}

/// Waits briefly for the status of the previous edit. The operator may be applying that edit's stamp, and the nodes
/// would then reject a new one that names the stamp before it. Once the stored object has changed, the API server
/// discards this write and repeats it, admission included, on the new object.
async fn await_status<K>(admission: &Admission, stored: &K, observed_generation: Option<i64>)
where
    K: Resource<DynamicType = (), Scope = NamespaceResourceScope> + Clone + Debug + DeserializeOwned,
{
    let metadata = stored.meta();
    if observed_generation >= metadata.generation {
        return;
    }
    let [namespace, name] = [&metadata.namespace, &metadata.name].map(|it| it.as_deref().unwrap_or_default());
    let changed = async {
        while let Ok(Some(current)) = admission.lookup.get_object::<K>(namespace, name).await
            && current.meta().resource_version == metadata.resource_version
        {
            tokio::time::sleep(STATUS_POLL_INTERVAL).await;
        }
    };
    let timeout = observed_generation.map_or(FIRST_STATUS_TIMEOUT, |_| STATUS_TIMEOUT);
    // An operator that is down applies nothing, so the status is right as it is.
    let _ = tokio::time::timeout(timeout, changed).await;
}

/// Serializes a stamp as canonical JSON: sorted members, no whitespace. CEL cannot parse JSON, so the policy
/// `confman-governance-stamp` finds the author by matching this exact form.
pub(super) fn stamp_to_annotation(stamp: &Signed<GovernanceStatement>) -> String {
    canonical_json(stamp)
}

pub(super) fn remove_stamp(new: &ObjectMeta) -> Vec<PatchOp> {
    Vec::from_iter(get_stamp_annotation(new).map(|_| PatchOp::remove(stamp_annotation_pointer())))
}

fn stamp_annotation_pointer() -> String {
    format!(
        "/metadata/annotations/{}",
        GOVERNANCE_STAMP_ANNOTATION.replace('/', "~1")
    )
}

/// Whether the stamp in `text` covers this cluster and these fields, and is the active stamp or its direct successor.
/// One that may name a carried edit instead need not follow the active one.
fn is_stamp_reusable<K>(text: &str, write: &GovernanceWrite<'_, K>, active_stamp: Option<Digest>) -> bool {
    let Ok(signed) = serde_json::from_str::<Signed<GovernanceStatement>>(text) else {
        return false;
    };
    let follows =
        active_stamp == Some(translate::mac::signed_digest(&signed)) || active_stamp == signed.statement.previous;
    let covers_fields = signed.statement.governance_digest == write.digest;
    signed.statement.cluster_id == write.cluster.id && covers_fields && (follows || write.cluster.is_review_off)
}

/// The governance digest in the object's stamp, if it has one.
pub(super) fn stamped_digest(metadata: &ObjectMeta) -> Option<Digest> {
    let signed = serde_json::from_str::<Signed<GovernanceStatement>>(get_stamp_annotation(metadata)?);
    Some(signed.ok()?.statement.governance_digest)
}

fn get_stamp_annotation(metadata: &ObjectMeta) -> Option<&str> {
    let annotations = metadata.annotations.as_ref()?;
    annotations.get(GOVERNANCE_STAMP_ANNOTATION).map(String::as_str)
}

/// Returns the patch that sets the stamp annotation to `stamp`, or no patch if it already has that value. A manifest
/// may omit the annotation, and any other value in it is overwritten.
fn patch_stamp_annotation(new: &ObjectMeta, stamp: &str) -> Vec<PatchOp> {
    if get_stamp_annotation(new) == Some(stamp) {
        return Vec::new();
    }
    if new.annotations.is_none() {
        let annotations = json!({ GOVERNANCE_STAMP_ANNOTATION: stamp });
        return vec![PatchOp::set("/metadata/annotations", annotations)];
    }
    vec![PatchOp::set(stamp_annotation_pointer(), json!(stamp))]
}

pub(super) enum ClusterSource<'a> {
    /// The object refers to the cluster through `spec.clusterRef`.
    Referenced(&'a ClusterRef),
    /// The object is the `ConfmanCluster` itself.
    Resolved(TargetCluster),
}

/// A status update that may add or change reviews of a pending governance change.
pub(super) struct ReviewUpdate<'a> {
    /// Plural resource name, such as `confignamespaces`.
    pub(super) resource: &'static str,
    /// Metadata of the stored object.
    pub(super) object: &'a ObjectMeta,
    pub(super) cluster: ClusterSource<'a>,
    pub(super) pending: Option<&'a PendingGovernance>,
    pub(super) old_reviews: &'a [Review],
    pub(super) new_reviews: &'a [Review],
}

/// Validates and authorizes each new or changed review, and returns the patch that stamps them.
pub(super) async fn stamp_reviews(
    admission: &Admission,
    request: &AdmissionRequest<'_>,
    update: ReviewUpdate<'_>,
) -> AdmissionResult {
    let mut patch = Vec::new();
    for (index, review) in update.new_reviews.iter().enumerate() {
        let mut old_reviews = update.old_reviews.iter();
        let previous = old_reviews.find(|previous| previous.reviewer == review.reviewer);
        if previous == Some(review) {
            continue;
        }
        if let Some(kept) = keep_stamp_if_resent(request, index, review, previous) {
            patch.push(kept);
            continue;
        }

        let pending = update
            .pending
            .ok_or_else(|| Denial::conflict("status.reviews: no governance change is pending review"))?;
        let decision = check_review(review, previous, pending, &request.user_info)?;

        let (user, name) = (&request.user_info, update.object.name.as_deref().unwrap_or_default());
        let (lookup, resource, namespace) = (&admission.lookup, update.resource, &request.namespace);
        if !lookup.is_authorized(user, "govern", resource, namespace, name).await? {
            let username = &user.username;
            let subject = Principal::from_kubernetes_username(username);
            let message = format!(
                "{username} may not govern {name}: the verb `govern` on {resource} is missing. The ClusterRole \
                 confman-governor has it; a Kubernetes cluster admin grants that with: {}",
                translate::kubectl::bind_role_command(namespace, translate::cluster_roles::GOVERNOR_ROLE, &subject)
            );
            return Err(Denial::forbidden(message));
        }

        let (cluster, object_uid) = match &update.cluster {
            ClusterSource::Referenced(reference) => (
                admission.lookup.resolve_cluster(&request.namespace, reference).await?,
                update.object.uid.clone().unwrap_or_default(),
            ),
            // Nodes know the UID of the cluster's original object, not that of an object that adopted the cluster.
            ClusterSource::Resolved(cluster) => (cluster.clone(), cluster.id.object_uid().to_owned()),
        };

        let statement = ReviewStatement {
            user: super::signer::to_stamped_user(user, &cluster)?,
            cluster_id: cluster.id,
            object_uid,
            requester: pending.requested_by.clone(),
            digest: parse_reviewed_digest(review)?,
            decision,
            comment: review.comment.clone(),
            time: super::signer::now(),
        };
        patch.push(stamp_review(admission, request, index, statement)?);
    }
    Ok(patch)
}

/// Returns the patch that keeps the stored stamp, if `review` only resends `previous`. `kubectl apply --server-side`
/// sends its patch twice to an object that client-side apply has created, and the operator may be relaying the first.
pub(super) fn keep_stamp_if_resent(
    request: &AdmissionRequest<'_>,
    index: usize,
    review: &Review,
    previous: Option<&Review>,
) -> Option<PatchOp> {
    let mut unstamped = previous?.clone();
    let stamp = unstamped.stamp.take()?;
    let stamped_at = Timestamp::parse(&stamp.time).ok()?;
    let is_recent = super::signer::now().as_millis().abs_diff(stamped_at.as_millis()) < RESEND_WINDOW_MS;
    // The plugin names no field manager, and sends each review once.
    let may_resend = request.field_manager().is_some() && review.reviewer == request.user_info.username;
    let is_same_review = may_resend && is_recent && unstamped == *review;
    is_same_review.then(|| PatchOp::set(format!("/status/reviews/{index}/stamp"), json!(stamp)))
}

/// Denies a review that a node would reject, so that the reviewer gets an immediate, clear error.
fn check_review(
    review: &Review,
    previous: Option<&Review>,
    pending: &PendingGovernance,
    user: &UserInfo,
) -> Result<Decision, Denial> {
    let name = &user.username;
    check_reviewer(review, previous, user)?;
    validate("status.reviews", review)?;
    if pending.requested_by == Principal::from_kubernetes_username(name).to_string() {
        let message = format!("{name} submitted this; nobody reviews their own request, another admin must");
        return Err(Denial::forbidden(message));
    }
    if review.reviewed_digest != pending.digest {
        let (reviewed, pending_digest) = (&review.reviewed_digest, &pending.digest);
        let message = format!("status.reviews: reviewedDigest is {reviewed}, the pending change has {pending_digest}");
        return Err(Denial::invalid(message));
    }
    match translate::parse_decision(&review.decision)? {
        decision @ (Decision::Approve | Decision::Reject) => Ok(decision),
        Decision::Withdraw | Decision::Publish | Decision::Undo => Err(Denial::invalid(
            "status.reviews: governance is approved or rejected; to withdraw it, reapply the previous spec",
        )),
    }
}

/// Denies a review in another user's name, or with a stamp that admission did not write.
pub(super) fn check_reviewer(review: &Review, previous: Option<&Review>, user: &UserInfo) -> Result<(), Denial> {
    if review.reviewer != user.username {
        let name = &user.username;
        let message = format!("status.reviews: you can review only in your own name, {name}");
        return Err(Denial::forbidden(message));
    }
    if review.stamp.is_some() && review.stamp != previous.and_then(|previous| previous.stamp.clone()) {
        let message = "status.reviews: stamps are written by admission only; leave `stamp` out";
        return Err(Denial::forbidden(message));
    }
    Ok(())
}

pub(super) fn parse_reviewed_digest(review: &Review) -> Result<Digest, Denial> {
    Digest::parse(&review.reviewed_digest)
        .map_err(|error| Denial::invalid(format!("status.reviews: reviewedDigest: {error}")))
}

/// Returns the patch that writes `statement` and its MAC into the review at `index`.
pub(super) fn stamp_review(
    admission: &Admission,
    request: &AdmissionRequest<'_>,
    index: usize,
    statement: ReviewStatement,
) -> Result<PatchOp, Denial> {
    let stamp = translate::to_review_stamp(&admission.signer.attach_mac(statement, request.dry_run)?);
    Ok(PatchOp::set(format!("/status/reviews/{index}/stamp"), json!(stamp)))
}
