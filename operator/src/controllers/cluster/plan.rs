//! From what is there to what is to be done, without doing it.

pub(crate) mod change;
mod node_loss;
mod pods;
pub(crate) mod recovery;
mod scaling;
mod secrets;
mod volumes;

use confman_api::ids::ClusterId;
use confman_api::internal::InitialiseRequest;
use confman_translate as translate;
use kube::{Resource as _, ResourceExt as _};

use super::identity;
use super::model::{
    CLUSTER_ID_ANNOTATION, ClusterPhase, Observed, PendingChange, Plan, PrunableObject, SecretState, Step,
};
use crate::names::{ClusterNames, has_recorded_id};
use crate::runtime::guards::NOT_ENFORCED;

/// Decides.
pub(super) fn plan(observed: &Observed) -> Plan {
    let no_steps = |phase| Plan {
        steps: Vec::new(),
        phase,
    };
    if observed.cluster.meta().deletion_timestamp.is_some() {
        return no_steps(ClusterPhase::Deleting);
    }
    if let Some(other) = other_cluster_secrets_message(observed) {
        return no_steps(ClusterPhase::Stalled("SecretsOfAnotherCluster", other));
    }
    // Certificates and stamp keys run out, whatever else is in the way.
    let stamp_keys = observed.new_stamp_keys.iter().cloned().map(Step::RegisterStampKey);
    let stamp_keys = stamp_keys.chain(observed.stamp_keys_to_retire.iter().cloned().map(Step::RetireStampKey));
    let only_renewals = |phase| Plan {
        steps: certificate_renewals(observed)
            .into_iter()
            .chain(stamp_keys.clone())
            .chain(refresh_token_issuer(observed))
            .collect(),
        phase,
    };
    let initialise = match prepare_bootstrap(observed) {
        Ok(initialise) => initialise,
        Err(error) => return only_renewals(ClusterPhase::Stalled("InvalidSpec", error)),
    };
    if !observed.name_conflicts.is_empty() {
        return only_renewals(ClusterPhase::Stalled("NameTaken", name_conflict_message(observed)));
    }
    if let Some(phase) = check_ca(observed) {
        let steps = refresh_token_issuer(observed).into_iter().collect();
        return Plan { steps, phase };
    }
    let mut steps = secret_steps(observed);
    steps.extend(prunable_objects(observed).into_iter().map(Step::ProtectFromPruning));
    steps.extend(stamp_keys);
    // A node that starts without the token restores nothing.
    if can_create_pods(observed) {
        steps.extend(observed.resources_to_apply.clone().map(Step::Apply));
    }
    let phase = if observed.cluster.spec.paused {
        ClusterPhase::Paused
    } else if let Some(phase) = secrets::tls_phase(observed) {
        phase
    } else if let Some(phase) = recovery::continue_recovery(observed, &mut steps) {
        phase
    } else if observed.is_bootstrapped() {
        if observed.bootstrap_token.is_some() && has_recorded_id(&observed.cluster) {
            steps.push(Step::DeleteBootstrapToken);
        }
        plan_running_cluster(observed, &mut steps)
    } else {
        plan_new_cluster(observed, initialise, &mut steps)
    };
    Plan { steps, phase }
}

/// Refreshes the `ServiceAccount` signing keys of a stalled cluster.
fn refresh_token_issuer(observed: &Observed) -> Option<Step> {
    let name = ClusterNames::for_cluster(&observed.cluster).service_accounts();
    let keys = observed
        .resources_to_apply
        .iter()
        .flatten()
        .find(|object| object.name_any() == name)?;
    let is_taken = observed.name_conflicts.contains(&format!("ConfigMap {name}"));
    (observed.is_bootstrapped() && !is_taken).then(|| Step::Apply(vec![keys.clone()]))
}

/// Leaves that are ours, of the CA that is there, and end soon.
fn certificate_renewals(observed: &Observed) -> Vec<Step> {
    let mut steps = Vec::new();
    if observed.ca_secret == SecretState::Current && observed.node_certificates == SecretState::RenewalDue {
        steps.push(Step::IssueNodeCertificates);
    }
    if observed.ca_secret == SecretState::Current && observed.client_certificate == SecretState::RenewalDue {
        steps.push(Step::IssueClientCertificate);
    }
    steps
}

/// Secrets outlive the object, since volumes do: another object under the name must not take them for its own.
fn other_cluster_secrets_message(observed: &Observed) -> Option<String> {
    let names = ClusterNames::for_cluster(&observed.cluster);
    let ((SecretState::OtherCluster(other), _) | (_, SecretState::OtherCluster(other))) =
        (&observed.ca_secret, &observed.client_certificate)
    else {
        return None;
    };
    let (cluster, namespace) = (&names.cluster, &names.namespace);
    Some(format!(
        "cluster {other} had this name, and its Secrets and volumes are kept. To adopt it: kubectl -n {namespace} patch \
         confmancluster {cluster} --type=merge -p '{{\"spec\":{{\"adoptClusterId\":\"{other}\"}}}}'. To start over, losing its data: kubectl -n \
         {namespace} delete pvc -l {} && kubectl -n {namespace} delete secret {cluster}-ca {cluster}-courier \
         --ignore-not-found",
        names.pod_labels()
    ))
}

fn name_conflict_message(observed: &Observed) -> String {
    let ClusterNames { namespace, cluster } = ClusterNames::for_cluster(&observed.cluster);
    let taken = observed.name_conflicts.join(", ");
    format!(
        "objects in Kubernetes namespace {namespace} have names that this cluster needs, but are not owned by it: {taken}. Nothing \
         is changed while they exist. Remove them, or give the ConfmanCluster a name other than {cluster}; a Secret of this \
         cluster that was restored needs its annotation {CLUSTER_ID_ANNOTATION}: {} back",
        observed.id
    )
}

/// A cluster that exists trusts one CA: with another one, what is made anew could not talk to what runs.
fn check_ca(observed: &Observed) -> Option<ClusterPhase> {
    if !observed.is_bootstrapped() {
        return None;
    }
    let ClusterNames { namespace, cluster } = ClusterNames::for_cluster(&observed.cluster);
    let restore = format!(
        "the node certificates expire within a day, and the nodes will then reject each other. Restore Secret {cluster}-ca in Kubernetes namespace \
         {namespace} from a backup: entries ca.crt (the one in Secret {cluster}-nodes) and ca.key, annotation {CLUSTER_ID_ANNOTATION}: {}",
        observed.id
    );
    let is_ca_replaced = match observed.node_certificates {
        SecretState::WrongCa => true,
        SecretState::Current | SecretState::RenewalDue => false,
        SecretState::Missing | SecretState::OtherCluster(_) | SecretState::Unmanaged => {
            observed.client_certificate == SecretState::WrongCa
        }
    };
    match observed.ca_secret {
        SecretState::Missing => {
            let message = format!("the CA of the cluster is gone; {restore}");
            Some(ClusterPhase::Stalled("AuthorityMissing", message))
        }
        SecretState::Current if is_ca_replaced => {
            let message = format!("the CA did not issue the nodes' certificate; {restore}");
            Some(ClusterPhase::Stalled("AuthorityMismatch", message))
        }
        SecretState::Current
        | SecretState::RenewalDue
        | SecretState::WrongCa
        | SecretState::OtherCluster(_)
        | SecretState::Unmanaged => None,
    }
}

fn secret_steps(observed: &Observed) -> Vec<Step> {
    let mut steps = Vec::new();
    if observed.ca_secret == SecretState::Missing {
        steps.push(Step::CreateCa);
    }
    // Leaves of a CA that is gone are worth nothing.
    if observed.ca_secret == SecretState::Missing || observed.node_certificates != SecretState::Current {
        steps.push(Step::IssueNodeCertificates);
    }
    if observed.ca_secret == SecretState::Missing || observed.client_certificate != SecretState::Current {
        steps.push(Step::IssueClientCertificate);
    }
    let is_new = observed.recovery.is_none() && observed.cluster.spec.adopt_cluster_id.is_none();
    if observed.bootstrap_token.is_none() && !observed.is_bootstrapped() && is_new && can_create_pods(observed) {
        steps.push(Step::CreateBootstrapToken);
    }
    steps
}

/// A backup knows who signed where it is from. Who signs here has to be known before it is restored.
fn can_create_pods(observed: &Observed) -> bool {
    observed.is_bootstrapped()
        || observed.bootstrap_token.is_some()
        || observed.cluster.spec.restore_from.is_none()
        || matches!(observed.stamp_key, Some(Ok(_)))
}

fn plan_running_cluster(observed: &Observed, steps: &mut Vec<Step>) -> ClusterPhase {
    steps.extend(recovery::start_step(observed));
    let changes = change::pending_changes(observed);
    steps.extend(changes.iter().cloned().flat_map(PendingChange::into_steps));
    if let Some(phase) = recovery::quorum_loss_phase(observed).or_else(|| secrets::key_secrets_phase(observed)) {
        return phase;
    }
    let messages: Vec<_> = changes.iter().map(|change| change.message.as_str()).collect();
    match changes.first() {
        Some(first) => ClusterPhase::Changing(first.reason, messages.join("; ")),
        None => secrets::deferred_tls_phase(observed).unwrap_or(ClusterPhase::Exists),
    }
}

/// Bootstraps once every node answers: the first one asks the others, and begins only if all of them agree.
fn plan_new_cluster(observed: &Observed, initialise: BootstrapBuilder, steps: &mut Vec<Step>) -> ClusterPhase {
    let change = pods::replace_idle_pods(observed).or_else(|| volumes::recreate_unused(observed));
    if let Some(change) = change {
        steps.extend(change.clone().into_steps());
        return ClusterPhase::Forming(change.reason, change.message);
    }
    if let Some(phase) = adoption_phase(observed) {
        return phase;
    }
    // The first stamp key is believed for what the policies let into its ConfigMap.
    if let Some(Err(why)) = &observed.admission {
        return ClusterPhase::Forming(NOT_ENFORCED, why.clone());
    }
    let stamp_key = match &observed.stamp_key {
        Some(Ok(key)) => key,
        Some(Err(why)) => return ClusterPhase::Forming("StampKeysMissing", why.clone()),
        None => return ClusterPhase::Forming("StampKeysMissing", "there is no stamp key".to_owned()),
    };
    // The first node says who the cluster is once it has restored its volume, and the others join it.
    if observed.cluster.spec.restore_from.is_some() {
        let names = ClusterNames::for_cluster(&observed.cluster);
        let (namespace, pod) = (&names.namespace, names.pod(0));
        // The backup may not fit.
        steps.extend(
            volumes::expand(observed)
                .into_iter()
                .flat_map(PendingChange::into_steps),
        );
        // It began before the spec named a backup, and restores nothing into a volume that is in use.
        if matches!(observed.node_statuses.first(), Some(Some(status)) if status.cluster_id.is_none()) {
            steps.extend(volumes::recreate_volume(observed, 0).map(Step::Change));
        }
        let message = format!("{pod} restores the backup: kubectl -n {namespace} logs {pod} -c restore");
        return ClusterPhase::Forming("Restoring", message);
    }
    if let Some(message) = identity::missing_preset_message(&observed.cluster).filter(|_| observed.is_eks) {
        return ClusterPhase::Stalled("PresetRequired", message);
    }
    let missing = observed.pods_where(|status| status.is_none());
    let Some(token) = observed.bootstrap_token.clone().filter(|_| missing.is_empty()) else {
        let (all, up) = (observed.nodes.len(), observed.nodes.len() - missing.len());
        let waiting = if missing.is_empty() {
            "the bootstrap token".to_owned()
        } else {
            missing.join(", ")
        };
        return ClusterPhase::Forming(
            "NodesStarting",
            format!("{up} of {all} nodes answer; waiting for {waiting}"),
        );
    };
    steps.push(Step::Initialise(Box::new(initialise(token, stamp_key.clone()))));
    ClusterPhase::Forming(
        "Bootstrapping",
        "all nodes answer; the cluster is bootstrapped".to_owned(),
    )
}

/// A cluster that was adopted is on its volumes. Where nothing is on them it is gone, and none is begun in its name.
fn adoption_phase(observed: &Observed) -> Option<ClusterPhase> {
    let id = observed.cluster.spec.adopt_cluster_id.as_ref()?;
    if observed.node_statuses.iter().any(Option::is_none) {
        let ClusterNames { namespace, cluster } = ClusterNames::for_cluster(&observed.cluster);
        let message = format!(
            "the nodes start on the volumes of cluster {id}; one that does not says why: kubectl -n {namespace} logs {cluster}-0"
        );
        return Some(ClusterPhase::Forming("Adopting", message));
    }
    let message = format!(
        "spec.adoptClusterId: nothing is left of cluster {id} on the volumes. Restore a backup into a new cluster: docs/operations/backup-and-recovery.md"
    );
    Some(ClusterPhase::Stalled("NothingToAdopt", message))
}

type BootstrapBuilder = Box<dyn FnOnce(String, confman_api::internal::StampKey) -> InitialiseRequest>;

/// What bootstrap says, but for token and key; or which field is wrong.
fn prepare_bootstrap(observed: &Observed) -> Result<BootstrapBuilder, String> {
    let (cluster, names) = (&observed.cluster, ClusterNames::for_cluster(&observed.cluster));
    let governance = translate::cluster_governance(&cluster.spec).map_err(|error| error.to_string())?;
    let (workflow, history_retention) =
        translate::cluster_defaults(&cluster.spec).map_err(|error| error.to_string())?;
    let cluster_id =
        ClusterId::parse(&cluster.uid().unwrap_or_default()).map_err(|error| format!("metadata.uid: {error}"))?;
    let members = observed.nodes.iter().map(|node| node.peer_address.clone()).collect();
    Ok(Box::new(move |token, stamp_key| InitialiseRequest {
        token,
        cluster_id,
        kubernetes_namespace: names.namespace,
        name: names.cluster,
        members,
        root_admins: governance.root_admins.into_iter().collect(),
        workflow,
        history_retention,
        stamp_key,
        identity: governance.identity,
        delegations: governance.delegations,
    }))
}

/// Everything of the cluster that could be taken for a part of an Application.
pub(crate) fn prunable_objects(observed: &Observed) -> Vec<PrunableObject> {
    let names = ClusterNames::for_cluster(&observed.cluster);
    let claims = observed.claims.iter().enumerate();
    let claims = claims.filter(|(_, claim)| claim.as_ref().is_some_and(|claim| claim.is_prunable));
    let claims = claims.map(|(ordinal, _)| PrunableObject::Claim(names.claim(ordinal)));
    observed.prunable_secrets.iter().cloned().chain(claims).collect()
}

#[cfg(test)]
pub(crate) mod tests;
