//! Finds out whether an unreachable node has lost its volume or its Kubernetes node.

use std::collections::BTreeSet;
use std::time::Duration;

use k8s_openapi::api::core::v1::{Node, NodeSelectorTerm, PersistentVolume};
use kube::api::ListParams;
use kube::{Api, ResourceExt as _};

use crate::controllers::cluster::model::{Loss, Observed, SILENT, lost_after};
use crate::error::Error;
use crate::runtime::context::Context;

/// Label of a machine that volumes of one machine name.
const HOST: &str = "kubernetes.io/hostname";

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
pub(crate) async fn observe(observed: &Observed, context: &Context) -> Result<Vec<Option<Loss>>, Error> {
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
