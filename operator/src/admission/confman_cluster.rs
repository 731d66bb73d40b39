//! Stamps who asked for what governs a `ConfmanCluster` as a whole, and who agrees where it gets looser. What it begins with needs
//! no stamp: whoever makes the object holds the token that the nodes begin with.

use confman_api::ids::NamespacePath;
use confman_crds::ConfmanCluster;
use kube::core::PartialObjectMeta;
use kube::core::admission::Operation;

use super::governance::{self, ClusterSource, GovernanceWrite, ReviewUpdate};
use super::lookup::TargetCluster;
use super::review::{AdmissionRequest, AdmissionResult, Denial, parse, require_object, validate};
use super::state::Admission;
use confman_translate as translate;

/// Removes the stamp that an exported cluster brings along: it names somebody other than the creator.
pub(super) fn on_create(request: &AdmissionRequest<'_>) -> AdmissionResult {
    let new: PartialObjectMeta<ConfmanCluster> = parse(require_object(request.object)?)?;
    Ok(governance::remove_stamp(&new.metadata))
}

/// Warns the creator of a cluster whose root admins could never approve a change to it.
pub(super) fn root_admins_warning(request: &AdmissionRequest<'_>) -> Option<String> {
    let is_new = request.resource.resource == "confmanclusters" && request.operation == Operation::Create;
    let cluster: ConfmanCluster = parse(request.object.filter(|_| is_new)?).ok()?;
    let mut governance = translate::cluster_governance(&cluster.spec).ok()?;
    governance.identity = governance.identity.with_defaults();
    translate::admins_warning(&governance)
}

/// Somebody changes a cluster: stamps the governance fields if they are new, and keeps the stamp if they are not.
pub(super) fn on_update(admission: &Admission, request: &AdmissionRequest<'_>) -> AdmissionResult {
    let (old, new) = parse_old_and_new(request)?;
    let status = old.status.as_ref();
    let written = GovernanceWrite {
        new: &new.metadata,
        old: Some(&old.metadata),
        active_stamp: status.and_then(|status| {
            status
                .signed_governance_stamp
                .as_deref()
                .or(status.governance_stamp.as_deref())
        }),
        // By its new groups: or who is in too many could not say which of them count.
        cluster: TargetCluster {
            group_patterns: TargetCluster::group_patterns(&new),
            ..TargetCluster::from_cluster(&old)?
        },
        path: NamespacePath::root(),
        digest: translate::cluster_governance(&new.spec)?.digest(),
    };
    validate("spec", &new.spec)?;
    governance::stamp_governance(admission, request, written)
}

/// Somebody writes status: stamps each review of looser governance that is new or changed.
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

/// The cluster as it is stored, and as it would be.
fn parse_old_and_new(request: &AdmissionRequest<'_>) -> Result<(ConfmanCluster, ConfmanCluster), Denial> {
    let old = parse(require_object(request.old_object)?)?;
    Ok((old, parse(require_object(request.object)?)?))
}
