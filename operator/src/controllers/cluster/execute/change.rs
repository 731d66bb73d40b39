//! Does one thing in a cluster that works, and tells what was done.

use std::fmt::Debug;

use confman_api::client::{ClientError, OperatorClient};
use confman_api::cluster::{MembershipBody, TransferBody};
use confman_api::internal::MemberRole;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{PersistentVolumeClaim, Pod};
use kube::Api;
use kube::api::{DeleteParams, Patch, PatchParams, Preconditions};
use serde::de::DeserializeOwned;
use serde_json::json;

use crate::controllers::cluster::members::Members;
use crate::controllers::cluster::model::{Act, Done, Observed};
use crate::error::{Error, with_causes};
use crate::names::{FIELD_MANAGER, Names};
use crate::runtime::context::{Context, Happened};

/// What Kubernetes says of a claim whose storage class expands no volumes.
const NO_EXPANSION: &str = "must support resize";

/// Does it. What a node refuses is tried again with the next look, and said until then.
pub(crate) async fn execute(act: &Act, observed: &Observed, context: &Context, done: &mut Done) -> Result<(), Error> {
    let courier = context.couriers.get(&observed.cluster).await?;
    let names = Names::of(&observed.cluster);
    let (pods, claims) = (context.api::<Pod>(&names.namespace), context.api(&names.namespace));
    let happened = match act {
        Act::AddMember { pod, address } => {
            let body = MembershipBody {
                add: Some(address.clone()),
                remove: None,
            };
            let joined = accepted(courier.change_membership(&body).await, done);
            joined.map(|_| ("MemberJoins", pod, "joins, and votes once it has caught up"))
        }
        Act::RemoveMember { pod, node_id } => {
            let body = MembershipBody {
                add: None,
                remove: Some(node_id.clone()),
            };
            let left = accepted(courier.change_membership(&body).await, done);
            left.map(|_| ("MemberLeft", pod, "is no longer a member"))
        }
        Act::MoveLeader { pod } => {
            let led = accepted(courier.transfer_leader(&TransferBody::default()).await, done);
            led.map(|_| ("LeaderMoved", pod, "has transferred leadership"))
        }
        Act::ReplacePod { pod, uid } => {
            delete(&pods, pod, Some(uid)).await?;
            Some(("PodReplaced", pod, "is replaced to apply the current settings"))
        }
        Act::RenewVolume {
            pod,
            uid,
            claim,
            stranger,
        } => {
            if let Some(stranger) = stranger
                && !is_stranger(stranger, observed, &courier).await
            {
                return Ok(());
            }
            // The claim first: it goes with the pod, and the next pod gets a new one.
            delete(&claims, claim, None).await?;
            delete(&pods, pod, Some(uid)).await?;
            Some((
                "VolumeRenewed",
                pod,
                "gets an empty volume: it had none, or that of a removed member",
            ))
        }
        Act::GrowVolume { claim, size } => {
            if let Some(said) = grow(&claims, claim, size).await? {
                done.stuck = Some(("VolumesCannotGrow", cannot_grow(claim, &said, observed)));
            }
            None
        }
        Act::RemakeStatefulSet => {
            let api = context.api::<StatefulSet>(&names.namespace);
            gone(api.delete(&names.cluster, &DeleteParams::orphan()).await.map(drop))?;
            None
        }
    };
    done.happened.extend(happened.map(|(reason, pod, what)| Happened {
        is_warning: false,
        reason: reason.to_owned(),
        action: format!("{reason} {pod}"),
        note: format!("{pod} {what}"),
    }));
    Ok(())
}

fn accepted<T>(answer: Result<T, ClientError>, done: &mut Done) -> Option<T> {
    answer.map_err(|error| done.refused = Some(with_causes(&error))).ok()
}

/// Whether the leader does not know `node_id` now: it and the node were asked at once, and it may have joined in between.
async fn is_stranger(node_id: &str, observed: &Observed, courier: &OperatorClient) -> bool {
    let leader = Members::of(observed).and_then(|members| members.leader_url());
    let Some(Ok(leader)) = leader.map(|url| courier.for_endpoint(url)) else {
        return false;
    };
    let is_known = |status: &confman_api::internal::NodeStatus| {
        status.role != MemberRole::Leader || status.members.iter().any(|member| member.node_id == node_id)
    };
    leader.status().await.is_ok_and(|status| !is_known(&status))
}

/// Deletes the object `name`, if it still is the one with this UID.
async fn delete<K: Clone + DeserializeOwned + Debug>(
    api: &Api<K>,
    name: &str,
    uid: Option<&String>,
) -> Result<(), Error> {
    let preconditions = uid.map(|uid| Preconditions {
        uid: Some(uid.clone()),
        resource_version: None,
    });
    let params = DeleteParams {
        preconditions,
        ..DeleteParams::default()
    };
    gone(api.delete(name, &params).await.map(drop))
}

/// Asks for a larger volume; what Kubernetes says if it refuses.
async fn grow(api: &Api<PersistentVolumeClaim>, claim: &str, size: &str) -> Result<Option<String>, Error> {
    let patch = Patch::Merge(json!({"spec": {"resources": {"requests": {"storage": size}}}}));
    let params = PatchParams::apply(FIELD_MANAGER);
    match api.patch(claim, &params, &patch).await {
        Ok(_) => Ok(None),
        Err(kube::Error::Api(answer)) if matches!(answer.code, 403 | 422) => Ok(Some(answer.message)),
        Err(error) => Err(Error::kubernetes("expand a volume")(error)),
    }
}

/// Why a volume does not grow, and what to do. Only a new volume helps where the storage class expands none; a quota or a missing
/// right is in its way too.
fn cannot_grow(claim: &str, said: &str, observed: &Observed) -> String {
    if !said.contains(NO_EXPANSION) {
        return format!("spec.storage.size: Kubernetes refuses to expand the volume; retrying: {said}");
    }
    let Names { namespace, .. } = Names::of(&observed.cluster);
    let pod = claim.strip_prefix("data-").unwrap_or(claim);
    let instead = if Members::of(observed).is_some_and(|members| members.can_lose_one()) {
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
        "spec.storage.size: {said}. Let the storage class expand volumes (allowVolumeExpansion: true), or {instead}"
    )
}

/// Not there, or another one by now: what was to be deleted is gone.
pub(crate) fn gone(deleted: kube::Result<()>) -> Result<(), Error> {
    match deleted {
        Ok(()) => Ok(()),
        Err(kube::Error::Api(answer)) if matches!(answer.code, 404 | 409) => Ok(()),
        Err(error) => Err(Error::kubernetes("delete an object of the cluster")(error)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::controllers::cluster::plan::change::tests::{cluster, with};

    #[test]
    fn a_volume_is_given_up_only_where_others_have_its_data_and_a_new_one_helps() {
        let no_expansion = "only dynamically provisioned pvc can be resized and the storageclass that provisions the pvc must support resize";
        let quota = "exceeded quota: disks, requested: requests.storage=10Gi";
        for (members, wanted, said, is_given_up) in [
            (3, 3, no_expansion, true),
            (1, 1, no_expansion, false),
            (1, 3, no_expansion, false),
            (3, 1, no_expansion, false),
            (3, 3, quota, false),
        ] {
            let message = cannot_grow("data-demo-0", said, &cluster(members, wanted));
            let deletes = message.contains("kubectl -n apps delete pvc data-demo-0");
            assert_eq!(deletes, is_given_up, "{members} of {wanted}: {message}");
            assert!(message.contains(said), "{message}");
        }
        let one_is_away = with(cluster(3, 3), |observed| observed.answers[1] = None);
        let message = cannot_grow("data-demo-0", no_expansion, &one_is_away);
        assert!(message.contains("wait until all members vote"), "{message}");
    }
}
