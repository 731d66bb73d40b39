//! Nodes that do not come back by themselves: their volume, or the machine that they were on, is gone.

use std::collections::BTreeSet;
use std::time::Duration;

use confman_crds::ConfmanCluster;
use k8s_openapi::api::core::v1::{Node, NodeSelectorTerm, PersistentVolume};
use kube::api::ListParams;
use kube::{Api, ResourceExt as _};

use super::members::Members;
use super::{Act, Change};
use crate::confman_cluster::names::Names;
use crate::confman_cluster::observe::Observed;
use crate::context::{Context, Error};

/// Label of a machine that volumes of one machine name.
const HOST: &str = "kubernetes.io/hostname";

/// A pod that is replaced, or whose node restarts, is silent for less.
pub(in crate::confman_cluster) const SILENT: Duration = Duration::from_secs(10);
/// So long a machine may be away that alone has a volume, where the spec does not say; one that is repaired or set up anew comes
/// back within it.
const LOST_AFTER: Duration = Duration::from_mins(10);

/// Why a node that is silent will stay so.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::confman_cluster) enum Loss {
    /// There is nothing behind its claim any more.
    Volume,
    /// The volume is on this machine alone, which Kubernetes does not know at the moment.
    Away(String),
    /// This Kubernetes node does not answer, and its pod cannot be made elsewhere while it might.
    Machine(String),
}

/// What is known of a silent node before it is asked which machines there are.
enum Place {
    /// Nothing that it would be silent for.
    Unsuspicious,
    /// This.
    Known(Loss),
    /// Its volume is on this machine alone.
    OnlyOn(String),
}

/// Looks behind each node that has not answered for a while, in ordinal order.
pub(in crate::confman_cluster) async fn observe(
    observed: &Observed,
    context: &Context,
) -> Result<Vec<Option<Loss>>, Error> {
    let is_silent = |silence: &Option<Duration>| silence.is_some_and(|silence| silence >= SILENT);
    let places = observed.silent.iter().enumerate().map(async |(ordinal, silence)| {
        if is_silent(silence) {
            place(observed, ordinal, context).await
        } else {
            Ok(Place::Unsuspicious)
        }
    });
    let places: Vec<Place> = futures::future::join_all(places)
        .await
        .into_iter()
        .collect::<Result<_, _>>()?;
    let there = machines(&places, context).await?;
    let lost_after = lost_after(&observed.cluster);
    let loss = |(place, silence): (Place, &Option<Duration>)| match place {
        Place::Unsuspicious => None,
        Place::Known(loss) => Some(loss),
        Place::OnlyOn(host) if there.contains(&host) => None,
        Place::OnlyOn(_) if silence.is_some_and(|silence| silence >= lost_after) => Some(Loss::Volume),
        Place::OnlyOn(host) => Some(Loss::Away(host)),
    };
    Ok(places.into_iter().zip(&observed.silent).map(loss).collect())
}

async fn place(observed: &Observed, ordinal: usize, context: &Context) -> Result<Place, Error> {
    let (Some(pod), Some(claim)) = (&observed.pods[ordinal], &observed.claims[ordinal]) else {
        return Ok(Place::Unsuspicious);
    };
    if claim.is_lost {
        return Ok(Place::Known(Loss::Volume));
    }
    if let Some(machine) = &pod.machine {
        let found = Api::<Node>::all(context.client.clone()).get_opt(machine).await;
        let found = found.map_err(Error::kubernetes("look for the Kubernetes node of a pod"))?;
        // Of a machine that was removed, Kubernetes removes the pods by itself.
        return Ok(match found {
            Some(node) if !is_ready(&node) => Place::Known(Loss::Machine(machine.clone())),
            Some(_) | None => Place::Unsuspicious,
        });
    }
    let Some(volume) = &claim.volume else {
        return Ok(Place::Unsuspicious);
    };
    let volume = Api::<PersistentVolume>::all(context.client.clone())
        .get_opt(volume)
        .await;
    let volume = volume.map_err(Error::kubernetes("look for a volume"))?;
    Ok(volume
        .as_ref()
        .and_then(only_host)
        .map_or(Place::Unsuspicious, Place::OnlyOn))
}

/// Of the machines that volumes are on alone, those that Kubernetes knows: asked at once for all.
async fn machines(places: &[Place], context: &Context) -> Result<BTreeSet<String>, Error> {
    let hosts = places.iter().filter_map(|place| match place {
        Place::OnlyOn(host) => Some(host.as_str()),
        Place::Unsuspicious | Place::Known(_) => None,
    });
    let hosts: BTreeSet<_> = hosts.collect();
    if hosts.is_empty() {
        return Ok(BTreeSet::new());
    }
    let hosts: Vec<_> = hosts.into_iter().collect();
    let params = ListParams::default().labels(&format!("{HOST} in ({})", hosts.join(",")));
    let found = Api::<Node>::all(context.client.clone()).list_metadata(&params).await;
    let found = found.map_err(Error::kubernetes("look for the Kubernetes nodes of volumes"))?;
    Ok(found
        .iter()
        .filter_map(|node| node.labels().get(HOST).cloned())
        .collect())
}

/// How long a node is silent before a volume counts as lost that only a missing machine has.
fn lost_after(cluster: &ConfmanCluster) -> Duration {
    let seconds = cluster.spec.volumes.unwrap_or_default().lost_after_seconds;
    seconds.map_or(LOST_AFTER, |seconds| {
        Duration::from_secs(u64::try_from(seconds).unwrap_or(0))
    })
}

fn is_ready(node: &Node) -> bool {
    let conditions = node.status.iter().flat_map(|status| status.conditions.iter().flatten());
    let mut ready = conditions.filter(|condition| condition.type_ == "Ready");
    ready.any(|condition| condition.status == "True")
}

/// The machine that a volume is on, if it can only be used there.
fn only_host(volume: &PersistentVolume) -> Option<String> {
    let affinity = volume.spec.as_ref()?.node_affinity.as_ref()?.required.as_ref()?;
    let [
        NodeSelectorTerm {
            match_expressions: Some(expressions),
            ..
        },
    ] = affinity.node_selector_terms.as_slice()
    else {
        return None;
    };
    let host = expressions
        .iter()
        .find(|expression| expression.key == HOST && expression.operator == "In")?;
    match host.values.as_deref() {
        Some([host]) => Some(host.clone()),
        Some(_) | None => None,
    }
}

impl Loss {
    /// What it means for `pod`.
    pub(in crate::confman_cluster) fn of(&self, pod: &str) -> String {
        match self {
            Self::Volume => format!("the volume of {pod} is lost"),
            Self::Away(machine) => {
                format!("{pod} has its volume on the machine {machine} alone, which is not in this Kubernetes")
            }
            Self::Machine(machine) => format!("{pod} is on the Kubernetes node {machine}, which is not ready"),
        }
    }
}

/// Gives a node whose volume is lost an empty one, while all others do well: it comes back as a new member, and the leader
/// lets that take the place of the old one. Without a majority nothing is replaced.
pub(super) fn replace(observed: &Observed, members: Option<&Members<'_>>) -> Option<Change> {
    let members = members?;
    let mut nodes = observed.lost.iter().enumerate();
    let (ordinal, loss) = nodes.find_map(|(ordinal, loss)| Some((ordinal, loss.as_ref()?)))?;
    let pod = &observed.nodes[ordinal].pod;
    let what = loss.of(pod);
    match loss {
        Loss::Machine(machine) => {
            let message = format!(
                "{what}. If it will not come back, let Kubernetes know, and {pod} starts elsewhere: kubectl delete node {machine}"
            );
            return Some(Change::new("KubernetesNodeNotReady", Vec::new(), message));
        }
        Loss::Away(_) => {
            let names = Names::of(&observed.cluster);
            let (namespace, claim) = (&names.namespace, names.claim(ordinal));
            let seconds = lost_after(&observed.cluster).as_secs();
            let message = format!(
                "{what}. The volume counts as lost once {pod} has been silent for spec.volumes.lostAfterSeconds ({seconds}). If you \
                 know that it is: kubectl -n {namespace} delete pvc {claim} --wait=false && kubectl -n {namespace} delete pod {pod}"
            );
            return Some(Change::new("KubernetesNodeMissing", Vec::new(), message));
        }
        Loss::Volume => {}
    }
    let reason = "VolumeLost";
    // Who has lost its volume too will never catch up: it is next.
    let has_volume = |other: usize| !matches!(observed.lost[other], Some(Loss::Volume));
    let others = (0..observed.nodes.len()).filter(|other| has_volume(*other) && members.votes(*other));
    let mut ill = others.filter(|other| !members.is_well(*other));
    if let Some(ill) = ill.next() {
        let ill = &observed.nodes[ill].pod;
        let message = format!("{what}; it gets an empty one once {ill} has caught up");
        return Some(Change::new(reason, Vec::new(), message));
    }
    let renew = Act::RenewVolume {
        pod: pod.clone(),
        uid: observed.pods[ordinal].as_ref()?.uid.clone(),
        claim: Names::of(&observed.cluster).claim(ordinal),
        stranger: None,
    };
    Some(Change::new(
        reason,
        vec![renew],
        format!("{what}, and it gets an empty one"),
    ))
}
