//! Plans volume expansion, where the storage class allows it, and recreating unused claims. Volumes never shrink.

use confman_api::internal::NodeStatus;
use confman_translate::quantity::parse_quantity;

use crate::controllers::cluster::model::{Observed, Operation, PendingChange};
use crate::controllers::cluster::resources::statefulset;
use crate::names::ClusterNames;
use crate::reason::Reason;

/// Before bootstrap, while the volumes are empty, recreates the claims whose size or class differs from the spec.
pub(crate) fn recreate_unused_claims(observed: &Observed) -> Option<PendingChange> {
    let spec = &observed.cluster.spec;
    if spec.adopt_cluster_id.is_some() {
        return None;
    }
    let differs = |size: &str, class: Option<&String>| {
        let (desired_size, desired_class) = (&spec.storage.size, spec.storage.storage_class_name.as_ref());
        // If the spec has no storage class, Kubernetes fills in the default one, which does not count as a difference.
        let is_other_class = desired_class.is_some() && class != desired_class;
        is_other_size(size, desired_size) || is_other_class
    };
    let template = observed.stateful_set.as_ref().and_then(statefulset::template_storage)?;
    let message = "the volume claims are being recreated to match spec.storage".to_owned();
    if differs(&template.size, template.storage_class_name.as_ref()) {
        let operations = vec![Operation::RecreateStatefulSet];
        return Some(PendingChange::new(Reason::VolumesRenewed, operations, message));
    }
    let needs_recreation = |ordinal: &usize| {
        let is_fresh = |status: &NodeStatus| status.cluster_id.is_none();
        observed.claims[*ordinal].as_ref().is_some_and(|claim| {
            let is_empty = claim.capacity.is_none() || observed.node_statuses[*ordinal].as_ref().is_some_and(is_fresh);
            is_empty && differs(&claim.requested_size, claim.storage_class.as_ref())
        })
    };
    let mismatched = (0..observed.nodes.len()).filter(needs_recreation);
    let operations: Vec<_> = mismatched
        .filter_map(|ordinal| recreate_volume(observed, ordinal))
        .collect();
    (!operations.is_empty()).then(|| PendingChange::new(Reason::VolumesRenewed, operations, message))
}

/// Returns the operation that gives a node an empty volume. `None` while its pod is terminating, because the claim may
/// already belong to the next pod.
pub(crate) fn recreate_volume(observed: &Observed, ordinal: usize) -> Option<Operation> {
    let names = ClusterNames::for_cluster(&observed.cluster);
    let pod = observed.pods.get(ordinal)?.as_ref().filter(|pod| !pod.is_terminating)?;
    Some(Operation::RecreateVolume {
        pod: names.pod(ordinal),
        uid: pod.uid.clone(),
        claim: names.claim(ordinal),
        removed_node_id: None,
    })
}

/// Expands storage to `spec.storage.size`: first the claim template, then the existing claims. A size that never
/// took effect is taken back in the same way.
pub(crate) fn plan_expansion(observed: &Observed) -> Option<PendingChange> {
    let desired = &observed.cluster.spec.storage.size;
    let template = observed.stateful_set.as_ref().and_then(statefulset::template_storage);
    if template.is_some_and(|template| is_other_size(&template.size, desired)) {
        let message = format!("new volumes get {desired}");
        let operations = vec![Operation::RecreateStatefulSet];
        return Some(PendingChange::new(Reason::VolumesGrow, operations, message));
    }
    let names = ClusterNames::for_cluster(&observed.cluster);
    let claims = observed.claims.iter().enumerate();
    let claims = claims.filter_map(|(ordinal, claim)| Some((names.claim(ordinal), claim.as_ref()?)));
    let (mut operations, mut undersized) = (Vec::new(), Vec::new());
    for (claim, observed_claim) in claims {
        // An unbound claim cannot be resized.
        let capacity = observed_claim.capacity.as_ref();
        let Some(capacity) = capacity.filter(|capacity| quantity_to_bytes(capacity) < quantity_to_bytes(desired))
        else {
            continue;
        };
        undersized.push(format!("{claim} has {capacity}"));
        if is_other_size(&observed_claim.requested_size, desired) {
            let size = desired.clone();
            operations.push(Operation::GrowVolume { claim, size });
        }
    }
    if undersized.is_empty() {
        return None;
    }
    let message = format!("volumes grow to {desired}: {}", undersized.join(", "));
    Some(PendingChange::new(Reason::VolumesGrow, operations, message))
}

/// Returns the size that every bound volume has reached. Storage that a provisioner adds by rounding up does not count.
pub(crate) fn size_in_effect(observed: &Observed) -> Option<String> {
    let claims = observed.claims.iter().flatten();
    let sizes = claims.filter_map(|claim| Some([&claim.requested_size, claim.capacity.as_ref()?]));
    let by_bytes = |left: &&String, right: &&String| quantity_to_bytes(left).total_cmp(&quantity_to_bytes(right));
    sizes.flatten().min_by(by_bytes).cloned()
}

fn is_other_size(left: &str, right: &str) -> bool {
    (quantity_to_bytes(left) - quantity_to_bytes(right)).abs() >= 1.0
}

/// Returns 0 if `quantity` is malformed. An `f64` is precise enough for every size that the CRD schema allows.
fn quantity_to_bytes(quantity: &str) -> f64 {
    parse_quantity(quantity).unwrap_or(0.0)
}
