//! Finds out whether an unreachable node has lost its volume or its Kubernetes node.

use std::collections::BTreeSet;
use std::time::Duration;

use k8s_openapi::api::core::v1::{Node, PersistentVolume};
use kube::api::ListParams;
use kube::{Api, ResourceExt as _};

use crate::controllers::cluster::model::{NodeLoss, Observed, UNREACHABLE_GRACE_PERIOD, volume_loss_timeout};
use crate::error::Error;
use crate::runtime::context::Context;

const HOSTNAME_LABEL: &str = "kubernetes.io/hostname";

/// What an unreachable node's pod and volume show, before the operator has checked whether the volume's host exists.
enum Diagnosis {
    /// Nothing suggests that the node is lost.
    NoEvidence,
    Confirmed(NodeLoss),
    /// The pod is unscheduled and its volume is local to this host, which may no longer exist.
    LocalVolumeOn(String),
}

/// Returns, by pod ordinal, why each node that has been unreachable beyond the grace period cannot come back by itself;
/// `None` if nothing shows that.
pub(crate) async fn observe(observed: &Observed, context: &Context) -> Result<Vec<Option<NodeLoss>>, Error> {
    let is_overdue =
        |downtime: &Option<Duration>| downtime.is_some_and(|downtime| downtime >= UNREACHABLE_GRACE_PERIOD);
    let downtimes = observed.unreachable_for.iter().enumerate();
    let diagnoses = downtimes.map(async |(ordinal, downtime)| {
        if is_overdue(downtime) {
            diagnose(observed, ordinal, context).await
        } else {
            Ok(Diagnosis::NoEvidence)
        }
    });
    let diagnoses = futures::future::join_all(diagnoses).await;
    let diagnoses: Vec<Diagnosis> = diagnoses.into_iter().collect::<Result<_, _>>()?;
    let existing = find_existing_hosts(&diagnoses, context).await?;
    let loss_timeout = volume_loss_timeout(&observed.cluster);
    let loss = |(diagnosis, downtime): (Diagnosis, &Option<Duration>)| match diagnosis {
        Diagnosis::NoEvidence => None,
        Diagnosis::Confirmed(loss) => Some(loss),
        Diagnosis::LocalVolumeOn(host) if existing.contains(&host) => None,
        Diagnosis::LocalVolumeOn(_) if downtime.is_some_and(|downtime| downtime >= loss_timeout) => {
            Some(NodeLoss::VolumeLost)
        }
        Diagnosis::LocalVolumeOn(host) => Some(NodeLoss::HostMissing(host)),
    };
    Ok(diagnoses.into_iter().zip(&observed.unreachable_for).map(loss).collect())
}

async fn diagnose(observed: &Observed, ordinal: usize, context: &Context) -> Result<Diagnosis, Error> {
    let (Some(pod), Some(claim)) = (&observed.pods[ordinal], &observed.claims[ordinal]) else {
        return Ok(Diagnosis::NoEvidence);
    };
    if claim.is_lost {
        return Ok(Diagnosis::Confirmed(NodeLoss::VolumeLost));
    }
    if let Some(node_name) = &pod.kubernetes_node {
        let found = Api::<Node>::all(context.client.clone()).get_opt(node_name).await;
        let found = found.map_err(Error::kubernetes("look for the Kubernetes node of a pod"))?;
        // A deleted Kubernetes node is no loss: Kubernetes removes its pods, which are then recreated.
        return Ok(match found {
            Some(node) if !is_ready(&node) => Diagnosis::Confirmed(NodeLoss::HostNotReady(node_name.clone())),
            Some(_) | None => Diagnosis::NoEvidence,
        });
    }
    let Some(volume) = &claim.volume else {
        return Ok(Diagnosis::NoEvidence);
    };
    let volume = Api::<PersistentVolume>::all(context.client.clone())
        .get_opt(volume)
        .await;
    let volume = volume.map_err(Error::kubernetes("look for a volume"))?;
    let host = volume.as_ref().and_then(pinned_host);
    Ok(host.map_or(Diagnosis::NoEvidence, Diagnosis::LocalVolumeOn))
}

/// Returns those hosts of local volumes that exist as Kubernetes nodes, using a single list request.
async fn find_existing_hosts(diagnoses: &[Diagnosis], context: &Context) -> Result<BTreeSet<String>, Error> {
    let hosts = diagnoses.iter().filter_map(|diagnosis| match diagnosis {
        Diagnosis::LocalVolumeOn(host) => Some(host.as_str()),
        Diagnosis::NoEvidence | Diagnosis::Confirmed(_) => None,
    });
    let hosts: BTreeSet<_> = hosts.collect();
    if hosts.is_empty() {
        return Ok(BTreeSet::new());
    }
    let hosts: Vec<_> = hosts.into_iter().collect();
    let params = ListParams::default().labels(&format!("{HOSTNAME_LABEL} in ({})", hosts.join(",")));
    let found = Api::<Node>::all(context.client.clone()).list_metadata(&params).await;
    let found = found.map_err(Error::kubernetes("look for the Kubernetes nodes of volumes"))?;
    let labels = found.iter().filter_map(|node| node.labels().get(HOSTNAME_LABEL));
    Ok(labels.cloned().collect())
}

fn is_ready(node: &Node) -> bool {
    let conditions = node.status.iter().flat_map(|status| status.conditions.iter().flatten());
    let mut ready = conditions.filter(|condition| condition.type_ == "Ready");
    ready.any(|condition| condition.status == "True")
}

/// Returns the host that `volume` is pinned to, if its node affinity allows exactly one.
fn pinned_host(volume: &PersistentVolume) -> Option<String> {
    let affinity = volume.spec.as_ref()?.node_affinity.as_ref()?.required.as_ref()?;
    let [term] = affinity.node_selector_terms.as_slice() else {
        return None;
    };
    let mut expressions = term.match_expressions.iter().flatten();
    let host = expressions.find(|expression| expression.key == HOSTNAME_LABEL && expression.operator == "In")?;
    match host.values.as_deref() {
        Some([host]) => Some(host.clone()),
        Some(_) | None => None,
    }
}
