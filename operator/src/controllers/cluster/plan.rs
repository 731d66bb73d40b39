//! From what is there to what is to be done, without doing it.

pub(crate) mod change;
mod lost;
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
use super::model::{CLUSTER_ID, Change, Kept, Observed, Plan, Standing, Step, Tracked};
use crate::names::{Names, has_recorded_id};
use crate::runtime::guards::NOT_ENFORCED;

/// Decides.
pub(super) fn plan(observed: &Observed) -> Plan {
    let nothing = |standing| Plan {
        steps: Vec::new(),
        standing,
    };
    if observed.cluster.meta().deletion_timestamp.is_some() {
        return nothing(Standing::Deleting);
    }
    if let Some(other) = anothers_secrets(observed) {
        return nothing(Standing::Stalled("SecretsOfAnotherCluster", other));
    }
    // Certificates and stamp keys run out, whatever else is in the way.
    let stamp_keys = observed.new_stamp_keys.iter().cloned().map(Step::RegisterStampKey);
    let stamp_keys = stamp_keys.chain(observed.stamp_keys_to_retire.iter().cloned().map(Step::RetireStampKey));
    let only_upkeep = |standing| Plan {
        steps: renewals(observed)
            .into_iter()
            .chain(stamp_keys.clone())
            .chain(signing_keys(observed))
            .collect(),
        standing,
    };
    let initialise = match initialise(observed) {
        Ok(initialise) => initialise,
        Err(error) => return only_upkeep(Standing::Stalled("InvalidSpec", error)),
    };
    if !observed.taken.is_empty() {
        return only_upkeep(Standing::Stalled("NameTaken", name_taken(observed)));
    }
    if let Some(standing) = without_authority(observed) {
        let steps = signing_keys(observed).into_iter().collect();
        return Plan { steps, standing };
    }
    let mut steps = make_secrets(observed);
    steps.extend(tracked(observed).into_iter().map(Step::Untrack));
    steps.extend(stamp_keys);
    // A node that starts without the token restores nothing.
    if can_begin(observed) {
        steps.extend(observed.due.clone().map(Step::Apply));
    }
    let standing = if observed.cluster.spec.paused {
        Standing::Paused
    } else if let Some(standing) = secrets::tls_standing(observed) {
        standing
    } else if let Some(standing) = recovery::go_on(observed, &mut steps) {
        standing
    } else if observed.is_bootstrapped() {
        if observed.token.is_some() && has_recorded_id(&observed.cluster) {
            steps.push(Step::DeleteToken);
        }
        exists(observed, &mut steps)
    } else {
        form(observed, initialise, &mut steps)
    };
    Plan { steps, standing }
}

/// Refreshes the `ServiceAccount` signing keys of a stalled cluster.
fn signing_keys(observed: &Observed) -> Option<Step> {
    let name = Names::of(&observed.cluster).service_accounts();
    let keys = observed.due.iter().flatten().find(|object| object.name_any() == name)?;
    let is_taken = observed.taken.contains(&format!("ConfigMap {name}"));
    (observed.is_bootstrapped() && !is_taken).then(|| Step::Apply(vec![keys.clone()]))
}

/// Leaves that are ours, of the CA that is there, and end soon.
fn renewals(observed: &Observed) -> Vec<Step> {
    let mut steps = Vec::new();
    if observed.authority == Kept::Ours && observed.nodes_certificate == Kept::Due {
        steps.push(Step::MakeNodesCertificates);
    }
    if observed.authority == Kept::Ours && observed.courier_certificate == Kept::Due {
        steps.push(Step::MakeCourierCertificate);
    }
    steps
}

/// Secrets outlive the object, since volumes do: another object under the name must not take them for its own.
fn anothers_secrets(observed: &Observed) -> Option<String> {
    let names = Names::of(&observed.cluster);
    let ((Kept::Anothers(other), _) | (_, Kept::Anothers(other))) =
        (&observed.authority, &observed.courier_certificate)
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

fn name_taken(observed: &Observed) -> String {
    let Names { namespace, cluster } = Names::of(&observed.cluster);
    let taken = observed.taken.join(", ");
    format!(
        "objects in Kubernetes namespace {namespace} have names that this cluster needs, but are not owned by it: {taken}. Nothing \
         is changed while they exist. Remove them, or give the ConfmanCluster a name other than {cluster}; a Secret of this \
         cluster that was restored needs its annotation {CLUSTER_ID}: {} back",
        observed.id
    )
}

/// A cluster that exists trusts one CA: with another one, what is made anew could not talk to what runs.
fn without_authority(observed: &Observed) -> Option<Standing> {
    if !observed.is_bootstrapped() {
        return None;
    }
    let Names { namespace, cluster } = Names::of(&observed.cluster);
    let restore = format!(
        "the node certificates expire within a day, and the nodes will then reject each other. Restore Secret {cluster}-ca in Kubernetes namespace \
         {namespace} from a backup: entries ca.crt (the one in Secret {cluster}-nodes) and ca.key, annotation {CLUSTER_ID}: {}",
        observed.id
    );
    let are_nodes_of_another = match observed.nodes_certificate {
        Kept::Outdated => true,
        Kept::Ours | Kept::Due => false,
        Kept::Missing | Kept::Anothers(_) | Kept::Foreign => observed.courier_certificate == Kept::Outdated,
    };
    match observed.authority {
        Kept::Missing => {
            let message = format!("the CA of the cluster is gone; {restore}");
            Some(Standing::Stalled("AuthorityMissing", message))
        }
        Kept::Ours if are_nodes_of_another => {
            let message = format!("the CA did not issue the nodes' certificate; {restore}");
            Some(Standing::Stalled("AuthorityMismatch", message))
        }
        Kept::Ours | Kept::Due | Kept::Outdated | Kept::Anothers(_) | Kept::Foreign => None,
    }
}

fn make_secrets(observed: &Observed) -> Vec<Step> {
    let mut steps = Vec::new();
    if observed.authority == Kept::Missing {
        steps.push(Step::MakeAuthority);
    }
    // Leaves of a CA that is gone are worth nothing.
    if observed.authority == Kept::Missing || observed.nodes_certificate != Kept::Ours {
        steps.push(Step::MakeNodesCertificates);
    }
    if observed.authority == Kept::Missing || observed.courier_certificate != Kept::Ours {
        steps.push(Step::MakeCourierCertificate);
    }
    let is_new = observed.recovery.is_none() && observed.cluster.spec.adopt_cluster_id.is_none();
    if observed.token.is_none() && !observed.is_bootstrapped() && is_new && can_begin(observed) {
        steps.push(Step::MakeToken);
    }
    steps
}

/// A backup knows who signed where it is from. Who signs here has to be known before it is restored.
fn can_begin(observed: &Observed) -> bool {
    observed.is_bootstrapped()
        || observed.token.is_some()
        || observed.cluster.spec.restore_from.is_none()
        || matches!(observed.stamp_key, Some(Ok(_)))
}

fn exists(observed: &Observed, steps: &mut Vec<Step>) -> Standing {
    steps.extend(recovery::begin(observed));
    let changes = change::next(observed);
    steps.extend(changes.iter().cloned().flat_map(Change::into_steps));
    if let Some(standing) = recovery::standing(observed).or_else(|| secrets::keys_standing(observed)) {
        return standing;
    }
    let messages: Vec<_> = changes.iter().map(|change| change.message.as_str()).collect();
    match changes.first() {
        Some(first) => Standing::Changing(first.reason, messages.join("; ")),
        None => secrets::deferred_tls_standing(observed).unwrap_or(Standing::Exists),
    }
}

/// Bootstraps once every node answers: the first one asks the others, and begins only if all of them agree.
fn form(observed: &Observed, initialise: InitialiseFor, steps: &mut Vec<Step>) -> Standing {
    let change = pods::replace_idle(observed).or_else(|| volumes::renew_unused(observed));
    if let Some(change) = change {
        steps.extend(change.clone().into_steps());
        return Standing::Forming(change.reason, change.message);
    }
    if let Some(standing) = adopt(observed) {
        return standing;
    }
    // The first stamp key is believed for what the policies let into its ConfigMap.
    if let Some(Err(why)) = &observed.admission {
        return Standing::Forming(NOT_ENFORCED, why.clone());
    }
    let stamp_key = match &observed.stamp_key {
        Some(Ok(key)) => key,
        Some(Err(why)) => return Standing::Forming("StampKeysMissing", why.clone()),
        None => return Standing::Forming("StampKeysMissing", "there is no stamp key".to_owned()),
    };
    // The first node says who the cluster is once it has restored its volume, and the others join it.
    if observed.cluster.spec.restore_from.is_some() {
        let names = Names::of(&observed.cluster);
        let (namespace, pod) = (&names.namespace, names.pod(0));
        // The backup may not fit.
        steps.extend(volumes::grow(observed).into_iter().flat_map(Change::into_steps));
        // It began before the spec named a backup, and restores nothing into a volume that is in use.
        if matches!(observed.answers.first(), Some(Some(answer)) if answer.cluster_id.is_none()) {
            steps.extend(volumes::renew(observed, 0).map(Step::Change));
        }
        let message = format!("{pod} restores the backup: kubectl -n {namespace} logs {pod} -c restore");
        return Standing::Forming("Restoring", message);
    }
    if let Some(message) = identity::missing_preset(&observed.cluster).filter(|_| observed.is_eks) {
        return Standing::Stalled("PresetRequired", message);
    }
    let missing = observed.pods_where(|answer| answer.is_none());
    let Some(token) = observed.token.clone().filter(|_| missing.is_empty()) else {
        let (all, up) = (observed.nodes.len(), observed.nodes.len() - missing.len());
        let waiting = if missing.is_empty() {
            "the bootstrap token".to_owned()
        } else {
            missing.join(", ")
        };
        return Standing::Forming(
            "NodesStarting",
            format!("{up} of {all} nodes answer; waiting for {waiting}"),
        );
    };
    steps.push(Step::Initialise(Box::new(initialise(token, stamp_key.clone()))));
    Standing::Forming(
        "Bootstrapping",
        "all nodes answer; the cluster is bootstrapped".to_owned(),
    )
}

/// A cluster that was adopted is on its volumes. Where nothing is on them it is gone, and none is begun in its name.
fn adopt(observed: &Observed) -> Option<Standing> {
    let id = observed.cluster.spec.adopt_cluster_id.as_ref()?;
    if observed.answers.iter().any(Option::is_none) {
        let Names { namespace, cluster } = Names::of(&observed.cluster);
        let message = format!(
            "the nodes start on the volumes of cluster {id}; one that does not says why: kubectl -n {namespace} logs {cluster}-0"
        );
        return Some(Standing::Forming("Adopting", message));
    }
    let message = format!(
        "spec.adoptClusterId: nothing is left of cluster {id} on the volumes. Restore a backup into a new cluster: docs/operations/backup-and-recovery.md"
    );
    Some(Standing::Stalled("NothingToAdopt", message))
}

type InitialiseFor = Box<dyn FnOnce(String, confman_api::internal::StampKey) -> InitialiseRequest>;

/// What bootstrap says, but for token and key; or which field is wrong.
fn initialise(observed: &Observed) -> Result<InitialiseFor, String> {
    let (cluster, names) = (&observed.cluster, Names::of(&observed.cluster));
    let governance = translate::cluster_governance(&cluster.spec).map_err(|error| error.to_string())?;
    let (workflow, history_retention) = translate::defaults(&cluster.spec).map_err(|error| error.to_string())?;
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
pub(crate) fn tracked(observed: &Observed) -> Vec<Tracked> {
    let names = Names::of(&observed.cluster);
    let claims = observed.claims.iter().enumerate();
    let claims = claims.filter(|(_, claim)| claim.as_ref().is_some_and(|claim| claim.is_tracked));
    let claims = claims.map(|(ordinal, _)| Tracked::Claim(names.claim(ordinal)));
    observed.tracked_secrets.iter().cloned().chain(claims).collect()
}

#[cfg(test)]
pub(crate) mod tests;
