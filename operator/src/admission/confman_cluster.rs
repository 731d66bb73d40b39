//! Admission for `ConfmanCluster`: stamps the author of cluster-wide governance changes, and reviews of loosenings. The
//! initial governance needs no stamp, because the object's creator holds the bootstrap token.

use confman_api::ids::NamespacePath;
use confman_crds::{ConfmanCluster, REVIEW_OFF};
use kube::core::PartialObjectMeta;
use kube::core::admission::Operation;

use super::governance::{self, ClusterSource, GovernanceWrite, ReviewUpdate};
use super::lookup::TargetCluster;
use super::review::{AdmissionRequest, AdmissionResult, Denial, parse, require_object, validate};
use super::state::Admission;
use crate::runtime::conditions;
use confman_translate as translate;

/// Checks the owner. Removes any stamp carried over from an exported cluster's manifest, because that stamp does not
/// name the new object's creator.
pub(super) fn on_create(request: &AdmissionRequest<'_>) -> AdmissionResult {
    // A malformed spec is left to the API server's validation, which comes later.
    if let Some(cluster) = parse_new_cluster(request) {
        translate::check_new_owner(&cluster.spec)?;
    }
    let new: PartialObjectMeta<ConfmanCluster> = parse(require_object(request.object)?)?;
    Ok(governance::remove_stamp(&new.metadata))
}

fn parse_new_cluster(request: &AdmissionRequest<'_>) -> Option<ConfmanCluster> {
    let is_new = request.resource.resource == "confmanclusters" && request.operation == Operation::Create;
    parse(request.object.filter(|_| is_new)?).ok()
}

pub(super) fn restore_warning(request: &AdmissionRequest<'_>) -> Option<String> {
    translate::restore_warning(&parse_new_cluster(request)?.spec)
}

/// Returns a warning if a new cluster has too few root admins for a change to it ever to be approved.
pub(super) fn root_admins_warning(request: &AdmissionRequest<'_>) -> Option<String> {
    let mut governance = translate::initial_governance(&parse_new_cluster(request)?.spec).ok()?;
    governance.identity = governance.identity.with_defaults();
    translate::admins_warning(&governance)
}

/// Stamps the governance fields if they changed, and otherwise keeps the stored stamp.
pub(super) async fn on_update(admission: &Admission, request: &AdmissionRequest<'_>) -> AdmissionResult {
    let (old, new) = parse_old_and_new(request)?;
    let status = old.status.as_ref();
    let write = GovernanceWrite {
        new: &new.metadata,
        stored: (!is_owned_and_in_force(&old)).then_some((&old, status.and_then(|it| it.observed_generation))),
        old: Some(&old.metadata),
        active_stamp: status.and_then(|it| it.signed_governance_stamp.as_deref().or(it.governance_stamp.as_deref())),
        // Filter the user's groups by the new patterns. With the old ones, a user in too many groups could never write
        // the change that narrows the patterns.
        cluster: TargetCluster {
            group_patterns: TargetCluster::group_patterns(&new),
            ..TargetCluster::from_cluster(&old)?
        },
        path: NamespacePath::root(),
        digest: translate::cluster_governance(&new.spec)?.digest(),
    };
    validate("spec", &new.spec)?;
    check_owner_is_not_left_alone(&old, &new)?;
    governance::stamp_governance(admission, request, write).await
}

/// Whether review is off, and the operator has found the spec to equal the governance in force. It then holds nobody's
/// edit, even if its stamp was never applied, as after a revert.
fn is_owned_and_in_force(cluster: &ConfmanCluster) -> bool {
    let found = cluster.status.as_ref().map_or(&[][..], |status| &status.conditions);
    let review_off = conditions::find(found, REVIEW_OFF, "True");
    let obstacles = ["GovernancePending", "GovernanceDiffers", "Stalled"];
    review_off.is_some_and(|it| it.observed_generation == cluster.metadata.generation)
        && !obstacles.iter().any(|type_| conditions::is_true(found, type_))
}

/// Refuses a return to the spec from before review was on, as by `helm rollback`. Review would stay on, with nobody to
/// approve a second admin.
fn check_owner_is_not_left_alone(old: &ConfmanCluster, new: &ConfmanCluster) -> Result<(), Denial> {
    let bootstrapped = old.status.as_ref().filter(|status| status.cluster_id.is_some());
    let is_review_on = bootstrapped.is_some_and(|status| !conditions::is_true(&status.conditions, REVIEW_OFF));
    // A spec that lacked them already, as after a restore, may still change in other ways.
    let changes_admins = new.spec.root_admins != old.spec.root_admins || translate::names_two_people(&old.spec);
    if is_review_on && new.spec.owner.is_some() && changes_admins && !translate::names_two_people(&new.spec) {
        return Err(Denial::invalid(
            "spec.rootAdmins: review is on for good, so the root admins must include two people. List them (with Helm, in \
             cluster.admins); `kubectl confman enable-review` prints the current values",
        ));
    }
    Ok(())
}

/// Stamps each new or changed review of a governance loosening in a status update.
pub(super) async fn on_review(admission: &Admission, request: &AdmissionRequest<'_>) -> AdmissionResult {
    let (old, new) = parse_old_and_new(request)?;
    let cluster = ClusterSource::Resolved(TargetCluster::from_cluster(&old)?);
    let (new_status, old_status) = (new.status.unwrap_or_default(), old.status.unwrap_or_default());
    let update = ReviewUpdate {
        resource: "confmanclusters",
        object: &old.metadata,
        cluster,
        pending: old_status.governance.as_ref(),
        old_reviews: &old_status.reviews,
        new_reviews: &new_status.reviews,
    };
    governance::stamp_reviews(admission, request, update).await
}

fn parse_old_and_new(request: &AdmissionRequest<'_>) -> Result<(ConfmanCluster, ConfmanCluster), Denial> {
    let old = parse(require_object(request.old_object)?)?;
    Ok((old, parse(require_object(request.object)?)?))
}
