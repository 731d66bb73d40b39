//! Admission for `PublishRequest`: validates and stamps the requester on create, and each new review in the status.

use confman_api::internal::{Decision, RequestState};
use confman_api::principal::Principal;
use confman_api::publish_request::spec_digest;
use confman_api::stamp::{RequesterStatement, ReviewStatement};
use confman_crds::{PublishRequestSpec, PublishRequestStatus, RequestedBy, Review};
use confman_translate::{self as translate, FieldError, check_depth};
use futures::FutureExt as _;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use kube::core::admission::Operation;
use serde::Deserialize;
use serde_json::json;
use serde_json::value::RawValue;

use super::config_set::check_matches_latest_edit;
use super::governance::{check_reviewer, keep_stamp_if_resent, parse_reviewed_digest, stamp_review};
use super::lookup::TargetCluster;
use super::review::{
    AdmissionRequest, AdmissionResult, Denial, PatchOp, UserInfo, check_object_depth, parse, require_object, validate,
};
use super::state::Admission;
use crate::request_state;

impl From<FieldError> for Denial {
    fn from(error: FieldError) -> Self {
        Self::invalid(error.to_string())
    }
}

#[derive(Deserialize)]
struct RawSpec<'a> {
    #[serde(borrow)]
    spec: &'a RawValue,
}

#[derive(Deserialize)]
struct RawSpecValue<'a> {
    #[serde(borrow, default)]
    value: Option<&'a RawValue>,
}

#[derive(Deserialize)]
struct PublishRequestObject {
    metadata: ObjectMeta,
    spec: PublishRequestSpec,
    #[serde(default)]
    status: PublishRequestStatus,
}

/// Validates a new request and sets `spec.requestedBy`. A request from a `ConfigSet` already has its stamp, and must
/// instead match that `ConfigSet`'s latest edit.
pub(super) async fn on_create(admission: &Admission, request: &AdmissionRequest<'_>) -> AdmissionResult {
    let raw = require_object(request.object)?;
    check_nesting_depth(raw)?;
    let object: PublishRequestObject = parse(raw)?;
    let name = object.metadata.name.as_deref().unwrap_or(&request.name);
    if name.is_empty() {
        return Err(Denial::invalid(
            "metadata.generateName: give the request a name; a generated one does not exist yet when the requester is stamped",
        ));
    }
    if object.spec.config_set_ref.is_some() {
        validate("spec", &object.spec)?;
        check_matches_latest_edit(&admission.lookup, &request.namespace, name, &object.spec).await?;
        return Ok(Vec::new());
    }
    check_requested_by(object.spec.requested_by.as_ref(), &request.user_info)?;
    let spec = translate::request_spec(&object.spec)?;
    validate("spec", &object.spec)?;
    translate::object_size::check_room_for_status("spec", &object.spec)?;
    translate::publishing::check_schedule(spec.options, super::signer::now())?;
    let cluster = admission.lookup.cluster_for_request(request, &object.spec).await?;
    super::nodes::check_no_plain_secret(admission, &request.namespace, &spec).await?;
    let statement = RequesterStatement {
        user: super::signer::to_stamped_user(&request.user_info, &cluster)?,
        cluster_id: cluster.id,
        kubernetes_namespace: request.namespace.clone(),
        name: name.to_owned(),
        spec_digest: spec_digest(&spec),
        nonce: super::signer::generate_nonce()?,
        time: super::signer::now(),
    };
    let stamp = admission.signer.attach_mac(statement, request.dry_run)?;
    let requested_by = json!(translate::to_requested_by(&stamp));
    Ok(vec![PatchOp::set("/spec/requestedBy", requested_by)])
}

/// Returns a warning if a new request has a number so large that the API server may have rounded it.
pub(super) fn rounding_warnings(request: &AdmissionRequest<'_>) -> Vec<&'static str> {
    let is_new = request.resource.resource == "publishrequests" && request.operation == Operation::Create;
    let object = request.object.filter(|_| is_new);
    let object = object.and_then(|raw| serde_json::from_str::<PublishRequestObject>(raw.get()).ok());
    Vec::from_iter(object.and_then(|object| translate::warnings::rounded_number(&object.spec)))
}

/// Denies deeply nested JSON before it is parsed.
fn check_nesting_depth(raw: &RawValue) -> Result<(), Denial> {
    let object: RawSpec<'_> = serde_json::from_str(raw.get()).map_err(|error| Denial::invalid(error.to_string()))?;
    let spec: RawSpecValue<'_> =
        serde_json::from_str(object.spec.get()).map_err(|error| Denial::invalid(format!("spec: {error}")))?;
    if let Some(value) = spec.value {
        check_depth("spec.value", value.get())?;
    }
    check_object_depth(raw)
}

/// Denies a manifest whose `requestedBy` names a user other than the caller, or carries its own stamp.
fn check_requested_by(given: Option<&RequestedBy>, user: &UserInfo) -> Result<(), Denial> {
    let Some(given) = given else {
        return Ok(());
    };
    if given.username != user.username {
        return Err(Denial::forbidden(format!(
            "spec.requestedBy: it names {}, but you are {}; leave it out, admission writes it",
            given.username, user.username
        )));
    }
    if !given.signature.is_empty() || !given.nonce.is_empty() || !given.key_id.is_empty() {
        return Err(Denial::forbidden(
            "spec.requestedBy: stamps are written by admission only; leave it out",
        ));
    }
    Ok(())
}

/// Stamps each new or changed review in a status update.
pub(super) async fn on_review(admission: &Admission, request: &AdmissionRequest<'_>) -> AdmissionResult {
    let new: PublishRequestObject = parse(require_object(request.object)?)?;
    let old: PublishRequestObject = parse(require_object(request.old_object)?)?;
    let mut patch = Vec::new();
    for (index, review) in new.status.reviews.iter().enumerate() {
        let mut old_reviews = old.status.reviews.iter();
        let previous = old_reviews.find(|previous| previous.reviewer == review.reviewer);
        if previous == Some(review) {
            continue;
        }
        if let Some(kept) = keep_stamp_if_resent(request, index, review, previous) {
            patch.push(kept);
            continue;
        }
        let lookup = admission
            .lookup
            .cluster_of_namespace(&request.namespace, &old.spec.namespace_ref.name);
        // A denial of the review comes before an error of the lookup, and does not wait for it.
        let (decision, cluster) =
            tokio::try_join!(check_review(admission, request, &old, review, previous), lookup.map(Ok))?;
        let statement = build_review_statement(request, &old, review, decision, cluster?)?;
        patch.push(stamp_review(admission, request, index, statement)?);
    }
    Ok(patch)
}

/// Denies a review that a node would reject, so that the reviewer gets an immediate, clear error.
async fn check_review(
    admission: &Admission,
    request: &AdmissionRequest<'_>,
    object: &PublishRequestObject,
    review: &Review,
    previous: Option<&Review>,
) -> Result<Decision, Denial> {
    let user = &request.user_info;
    check_reviewer(review, previous, user)?;
    let decision = translate::parse_decision(&review.decision)?;
    check_separation_of_duties(object, user, decision)?;
    validate("status.reviews", review)?;
    check_digest_and_state(object, review)?;
    if matches!(decision, Decision::Approve | Decision::Publish) {
        check_matches_latest_edit(&admission.lookup, &request.namespace, &request.name, &object.spec).await?;
    }
    let config_namespace = &object.spec.namespace_ref.name;
    let (lookup, namespace) = (&admission.lookup, &request.namespace);
    let may_approve = lookup.is_authorized(user, "approve", "confignamespaces", namespace, config_namespace);
    let is_own_withdraw_or_undo = matches!(decision, Decision::Withdraw | Decision::Undo)
        && requester_username(object) == Some(user.username.as_str());
    if !is_own_withdraw_or_undo && !may_approve.await? {
        let subject = Principal::from_kubernetes_username(&user.username);
        return Err(Denial::forbidden(format!(
            "{} may not approve for config namespace {config_namespace}: the verb `approve` on \
             confignamespaces/{config_namespace} is missing. The ClusterRole confman-reviewer has it; a Kubernetes cluster \
             admin grants that with: {}",
            user.username,
            confman_translate::kubectl::bind_role_command(
                namespace,
                confman_translate::cluster_roles::REVIEWER_ROLE,
                &subject
            )
        )));
    }
    Ok(decision)
}

fn requester_username(object: &PublishRequestObject) -> Option<&str> {
    Some(&object.spec.requested_by.as_ref()?.username)
}

fn check_separation_of_duties(
    object: &PublishRequestObject,
    user: &UserInfo,
    decision: Decision,
) -> Result<(), Denial> {
    let is_requester = requester_username(object) == Some(user.username.as_str());
    let subject = Principal::from_kubernetes_username(&user.username).to_string();
    let mut co_authors = object.spec.on_behalf_of.iter();
    let is_co_author = co_authors.any(|name| *name == user.username || *name == subject);
    match decision {
        Decision::Withdraw if !is_requester => Err(Denial::forbidden("only the requester withdraws a request")),
        Decision::Approve | Decision::Reject if is_requester => Err(Denial::forbidden(format!(
            "{} submitted this change; nobody reviews their own request, somebody else must",
            user.username
        ))),
        Decision::Approve | Decision::Reject if is_co_author => Err(Denial::forbidden(format!(
            "this change was made on behalf of {}; nobody reviews a request on their own behalf",
            user.username
        ))),
        // A requester or contributor may publish or undo a change that others have approved.
        Decision::Withdraw | Decision::Approve | Decision::Reject | Decision::Publish | Decision::Undo => Ok(()),
    }
}

/// Requires the review to name the digest that the cluster accepted, and the request to be open or still undoable.
fn check_digest_and_state(object: &PublishRequestObject, review: &Review) -> Result<(), Denial> {
    let Some(digest) = &object.status.digest else {
        return Err(Denial::conflict(
            "the cluster has not accepted this request yet; try again in a moment",
        ));
    };
    if review.reviewed_digest != *digest {
        return Err(Denial::invalid(format!(
            "status.reviews: reviewedDigest is {}, the request has {digest}",
            review.reviewed_digest
        )));
    }
    if review.decision == "Undo" {
        return translate::publishing::check_undoable(&object.status, super::signer::now()).map_err(Denial::conflict);
    }
    match request_state::parse(object.status.state.as_deref()) {
        Some(state) if state.is_final() => Err(Denial::conflict(format!(
            "the request is {state}; it can no longer be reviewed"
        ))),
        Some(_) | None if review.decision == "Publish" && object.spec.standby.is_some() => Err(Denial::invalid(
            "a standby change is not published, but activated: kubectl confman activate NAME",
        )),
        Some(RequestState::Approved) => Ok(()),
        Some(_) | None if review.decision == "Publish" => Err(Denial::conflict(
            "the request is not approved yet; it can be published once it is",
        )),
        Some(_) | None => Ok(()),
    }
}

fn build_review_statement(
    request: &AdmissionRequest<'_>,
    object: &PublishRequestObject,
    review: &Review,
    decision: Decision,
    cluster: TargetCluster,
) -> Result<ReviewStatement, Denial> {
    let digest = parse_reviewed_digest(review)?;
    Ok(ReviewStatement {
        user: super::signer::to_stamped_user(&request.user_info, &cluster)?,
        cluster_id: cluster.id,
        object_uid: object.metadata.uid.clone().unwrap_or_default(),
        requester: requester_username(object).unwrap_or_default().to_owned(),
        digest,
        decision,
        comment: review.comment.clone(),
        time: super::signer::now(),
    })
}
