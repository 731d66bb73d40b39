//! Executes one membership, pod or volume operation, and records an Event for most of them.

use confman_api::client::{ClientError, OperatorClient};
use confman_api::cluster::{MembershipBody, TransferBody};
use confman_api::internal::MemberRole;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{PersistentVolumeClaim, Pod};
use kube::Api;
use kube::api::{DeleteParams, Patch, PatchParams};
use serde_json::json;

use crate::controllers::cluster::members::Membership;
use crate::controllers::cluster::model::{ExecutionResult, Observed, Operation};
use crate::error::{Error, with_causes};
use crate::names::{ClusterNames, FIELD_MANAGER};
use crate::reason::Reason;
use crate::runtime::context::{Context, EventSpec};
use crate::runtime::deletion::{delete, with_uid};

pub(super) const DELETE_ACTION: &str = "delete an object of the cluster";
/// Part of the API server's error for a claim whose storage class does not allow expansion.
const EXPANSION_UNSUPPORTED_MESSAGE: &str = "must support resize";

/// Performs `operation`. A node's error is stored in `result` for the status, and the next reconcile retries.
pub(crate) async fn execute(
    operation: &Operation,
    observed: &Observed,
    context: &Context,
    result: &mut ExecutionResult,
) -> Result<(), Error> {
    let client = context.node_clients.get(&observed.cluster).await?;
    let names = ClusterNames::for_cluster(&observed.cluster);
    let pods = context.namespaced_api::<Pod>(&names.namespace);
    let claims = context.namespaced_api::<PersistentVolumeClaim>(&names.namespace);

    let event = match operation {
        Operation::AddMember { pod, address } => {
            let body = MembershipBody {
                add: Some(address.clone()),
                remove: None,
            };
            let added = ok_or_record_error(client.change_membership(&body).await, result);
            added.map(|_| ("MemberJoins", pod, "joins, and votes once it has caught up"))
        }
        Operation::RemoveMember { pod, node_id } => {
            let body = MembershipBody {
                add: None,
                remove: Some(node_id.clone()),
            };
            let removed = ok_or_record_error(client.change_membership(&body).await, result);
            removed.map(|_| ("MemberLeft", pod, "is no longer a member"))
        }

        Operation::TransferLeadership { pod } => {
            let transferred = ok_or_record_error(client.transfer_leader(&TransferBody::default()).await, result);
            transferred.map(|_| ("LeaderMoved", pod, "has transferred leadership"))
        }
        Operation::ReplacePod { pod, uid } => {
            delete(&pods, pod, with_uid(Some(uid.clone())), DELETE_ACTION).await?;
            Some(("PodReplaced", pod, "is replaced to apply the current settings"))
        }

        Operation::RecreateVolume {
            pod,
            uid,
            claim,
            removed_node_id,
        } => {
            if let Some(removed_node_id) = removed_node_id
                && !is_confirmed_non_member(removed_node_id, observed, &client).await
            {
                return Ok(());
            }
            // Delete the claim first. Kubernetes then removes it as soon as the pod is gone, and the next pod gets a
            // new claim.
            delete(&claims, claim, DeleteParams::default(), DELETE_ACTION).await?;
            delete(&pods, pod, with_uid(Some(uid.clone())), DELETE_ACTION).await?;
            let note = "gets an empty volume: it had none, or that of a removed member";
            Some(("VolumeRenewed", pod, note))
        }
        Operation::GrowVolume { claim, size } => {
            if let Some(error) = expand_claim(&claims, claim, size).await? {
                result.stalled =
                    Some(Reason::VolumesCannotGrow.with(expansion_denied_message(claim, &error, observed)));
            }
            None
        }
        Operation::RecreateStatefulSet => {
            let api = context.namespaced_api::<StatefulSet>(&names.namespace);
            delete(&api, &names.cluster, DeleteParams::orphan(), DELETE_ACTION).await?;
            None
        }
    };

    if let Some((reason, pod, note)) = event {
        let (action, note) = (format!("{reason} {pod}"), format!("{pod} {note}"));
        result.events.push(EventSpec::normal(reason, action, note));
    }
    Ok(())
}

fn ok_or_record_error<T>(response: Result<T, ClientError>, result: &mut ExecutionResult) -> Option<T> {
    response
        .map_err(|error| result.node_error = Some(with_causes(&error)))
        .ok()
}

/// Re-checks with the leader that `node_id` is not a member; it may have joined since the statuses were observed.
async fn is_confirmed_non_member(node_id: &str, observed: &Observed, client: &OperatorClient) -> bool {
    let leader = Membership::from_observed(observed).and_then(|members| members.leader_url());
    let Some(Ok(leader)) = leader.map(|url| client.for_endpoint(url)) else {
        return false;
    };
    let may_be_member = |status: &confman_api::internal::NodeStatus| {
        status.role != MemberRole::Leader || status.members.iter().any(|member| member.node_id == node_id)
    };
    leader.get_status().await.is_ok_and(|status| !may_be_member(&status))
}

/// Requests `size` for the claim. Returns the API server's message if it denies the expansion.
async fn expand_claim(api: &Api<PersistentVolumeClaim>, claim: &str, size: &str) -> Result<Option<String>, Error> {
    let patch = Patch::Merge(json!({"spec": {"resources": {"requests": {"storage": size}}}}));
    let params = PatchParams::apply(FIELD_MANAGER);
    match api.patch(claim, &params, &patch).await {
        Ok(_) => Ok(None),
        Err(kube::Error::Api(status)) if matches!(status.code, 403 | 422) => Ok(Some(status.message)),
        Err(error) => Err(Error::kubernetes("expand a volume")(error)),
    }
}

/// Explains a denied expansion and the fix. Replacing the volume is advised only if the storage class cannot expand; a
/// quota or missing permission would block a new volume too.
fn expansion_denied_message(claim: &str, denial: &str, observed: &Observed) -> String {
    if !denial.contains(EXPANSION_UNSUPPORTED_MESSAGE) {
        return format!("spec.storage.size: Kubernetes refuses to expand the volume; retrying: {denial}");
    }
    let ClusterNames { namespace, .. } = ClusterNames::for_cluster(&observed.cluster);
    let pod = claim.strip_prefix("data-").unwrap_or(claim);
    let alternative = if Membership::from_observed(observed).is_some_and(|members| members.can_lose_one_volume()) {
        format!(
            "replace them one at a time, this one now: kubectl -n {namespace} delete pvc {claim} --wait=false && kubectl -n {namespace} \
             delete pod {pod}. The node comes back with a new volume and copies everything; then this message names the next one"
        )
    } else if observed.cluster.spec.replicas > 2 {
        format!(
            "wait until all members vote and have everything: then this message says how to replace the volumes one at a time. Do not \
             delete {claim} now: its data could be lost"
        )
    } else {
        format!(
            "set spec.replicas to 3: once three members vote, this message says how to replace the volumes one at a time. Or back \
             up, and restore into a new cluster: docs/operations/backup-and-recovery.md. Do not delete {claim} now: its data could be lost"
        )
    };
    format!(
        "spec.storage.size: {denial}. Let the storage class expand volumes (allowVolumeExpansion: true), set the size back, or {alternative}"
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::controllers::cluster::plan::change::tests::{modified, running_cluster};

    #[test]
    fn volume_replacement_is_advised_only_when_safe_and_useful() {
        let no_expansion = "only dynamically provisioned pvc can be resized and the storageclass that provisions the pvc must support resize";
        let quota = "exceeded quota: disks, requested: requests.storage=10Gi";
        for (members, desired, denial, advises_delete) in [
            (3, 3, no_expansion, true),
            (1, 1, no_expansion, false),
            (1, 3, no_expansion, false),
            (3, 1, no_expansion, false),
            (3, 3, quota, false),
        ] {
            let message = expansion_denied_message("data-demo-0", denial, &running_cluster(members, desired));
            let deletes = message.contains("kubectl -n apps delete pvc data-demo-0");
            assert_eq!(deletes, advises_delete, "{members} of {desired}: {message}");
            assert!(message.contains(denial), "{message}");
        }
        let one_unreachable = modified(running_cluster(3, 3), |observed| observed.node_statuses[1] = None);
        let message = expansion_denied_message("data-demo-0", no_expansion, &one_unreachable);
        assert!(message.contains("wait until all members vote"), "{message}");
    }
}
