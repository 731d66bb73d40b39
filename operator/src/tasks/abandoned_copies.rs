//! Releases the copies of `ConfigMap`s that are projected no longer, as `config_map::release` plans it.
//!
//! Canary pods, and the pods of a deploy's new template, refer to a copy of a `ConfigMap` instead of the original. If
//! the `ConfigNamespace` is deleted or drops the projection, no controller writes that copy any more. To *release* it
//! is to keep it equal to its original while pods use it, and then to delete it.
//!
//! Only pods with a canary's untested values are evicted, since nothing monitors them. The ledger is left alone, so a
//! recreated `ConfigNamespace` continues with a new canary. A workload's only serving pod keeps its values until
//! another pod serves, since the original's values may be the reason why the others are down.

use std::collections::{BTreeMap, BTreeSet};

use confman_crds::{CANARY_LABEL, ConfigNamespace};
use confman_translate::config_map::copies::CopyKind;
use confman_translate::config_map::standing::{has_deployer, is_projected};
use confman_translate::pod_template;
use confman_translate::workload::controller_of;
use k8s_openapi::api::core::v1::{ConfigMap, Namespace, Pod};
use kube::api::ListParams;
use kube::runtime::reflector::ObjectRef;
use kube::{Api, ResourceExt as _};
use serde_json::json;

use crate::config_map;
use crate::config_map::plan::{ConfigMapWrite, plan_copy};
use crate::config_map::release::{self, AbandonedCopy};
use crate::config_map::writer::Writer;
use crate::error::{Error, is_forbidden, with_causes};
use crate::rollout_phase::has_rollouts;
use crate::runtime::context::Context;
use crate::runtime::deletion;

/// What one sweep leaves for the next.
#[derive(Default)]
pub(super) struct AbandonedCopies {
    /// The Kubernetes namespaces to look at, each with the copies whose pods remain to be evicted.
    pending: BTreeMap<String, BTreeSet<String>>,
    has_surveyed: bool,
}

impl AbandonedCopies {
    pub(super) fn note_deletion_in(&mut self, namespace: String) {
        self.pending.entry(namespace).or_default();
    }

    pub(super) async fn sweep(&mut self, context: &Context) {
        self.note_ended_projections(context);
        if !self.has_surveyed {
            Box::pin(self.survey(context)).await;
        }
        for (namespace, mut untested) in std::mem::take(&mut self.pending) {
            let is_done = match Box::pin(release_copies(&namespace, &mut untested, context)).await {
                Ok(is_done) => is_done,
                Err(error) => {
                    tracing::warn!(
                        namespace,
                        error = with_causes(&error),
                        "cannot release the copies of a ConfigMap"
                    );
                    false
                }
            };
            if !is_done {
                self.pending.insert(namespace, untested);
            }
        }
    }

    fn note_ended_projections(&mut self, context: &Context) {
        let owners = &context.stores.namespaces;
        for owner in owners.state_filter(may_have_copies) {
            context.projections.note_originals(&owner);
        }
        context.projections.originals.lock().retain(|[namespace, owner, name]| {
            let owner = owners.get(&ObjectRef::new(owner).within(namespace));
            let is_current = owner.is_some_and(|owner| is_projected(&owner, name));
            if !is_current {
                self.note_deletion_in(namespace.clone());
            }
            is_current
        });
    }

    /// Queues every Kubernetes namespace that may have copies from before this process started. Only pod admission
    /// gives a pod a copy, and that needs the namespace label `confman.io/canary`.
    async fn survey(&mut self, context: &Context) {
        let labelled = ListParams::default().labels(CANARY_LABEL);
        let found = if let Some(namespace) = &context.watched {
            Ok(vec![namespace.clone()])
        } else {
            let api = Api::<Namespace>::all(context.client.clone());
            let listed = api.list_metadata(&labelled).await;
            listed.map(|listed| listed.iter().map(kube::ResourceExt::name_any).collect())
        };
        self.has_surveyed = found.as_ref().map_or_else(is_forbidden, |_| true);
        for namespace in found.unwrap_or_default() {
            self.note_deletion_in(namespace);
        }
    }
}

fn may_have_copies(object: &ConfigNamespace) -> bool {
    object
        .status
        .as_ref()
        .is_some_and(|status| has_rollouts(status) || has_deployer(status))
}

/// Adds the copies with untested values to `untested`, and returns whether no pod refers to any abandoned copy.
async fn release_copies(namespace: &str, untested: &mut BTreeSet<String>, context: &Context) -> Result<bool, Error> {
    let copies = match find_abandoned(namespace, context).await {
        // The operator has no access to a Kubernetes namespace that is deleted, or that never had projections.
        Err(error) if is_forbidden(&error) => Vec::new(),
        found => found.map_err(Error::kubernetes("list ConfigMaps"))?,
    };
    if copies.is_empty() {
        return Ok(true);
    }
    let pod_api = context.namespaced_api::<Pod>(namespace);
    let pods = list_unfinished(&pod_api)
        .await
        .map_err(Error::kubernetes("list pods"))?;
    let used: BTreeSet<_> = pods.iter().flat_map(config_maps_of).collect();
    untested.retain(|name| copies.iter().any(|copy| copy.name == *name));
    let writer = Writer::new(&context.client, namespace);
    // A policy or disruption budget that protects one object must not hold up the others.
    let mut results = Vec::new();
    for copy in &copies {
        let is_used = used.contains(&copy.name);
        // Even an unused copy of a deploy means that its original may still lack an edit.
        if copy.kind == CopyKind::Deploy || (is_used && copy.kind == CopyKind::Canary) {
            let followed = Box::pin(follow_original(&writer, copy, &pods, untested)).await;
            results.push(followed.map_err(Error::kubernetes("write the copy of a ConfigMap")));
        }
    }
    let unused: Vec<_> = copies
        .iter()
        .map(|copy| copy.name.as_str())
        .filter(|name| !used.contains(*name))
        .collect();
    results.push(Box::pin(config_map::delete_unless_used(namespace, &unused, context)).await);

    let canaries: Vec<_> = pods.iter().filter(|pod| is_canary(pod, untested)).collect();
    for pod in next_to_evict(&canaries, &pods) {
        let evicted = deletion::evict(&pod_api, &pod.name_any(), &pod.uid().unwrap_or_default()).await;
        results.push(evicted.map_err(Error::kubernetes("evict a pod")));
    }
    results.into_iter().collect::<Result<(), _>>()?;
    Ok(copies.iter().all(|copy| !used.contains(&copy.name)))
}

async fn find_abandoned(namespace: &str, context: &Context) -> kube::Result<Vec<AbandonedCopy>> {
    let all = ListParams::default();
    let maps = context
        .namespaced_api::<ConfigMap>(namespace)
        .list_metadata(&all)
        .await?;
    let maps: Vec<_> = maps.into_iter().map(|map| map.metadata).collect();
    if release::find_abandoned(&maps, &[]).is_empty() {
        return Ok(Vec::new());
    }
    // These are read after the copies, so that the owner of a new copy is among them.
    let owners = context.namespaced_api::<ConfigNamespace>(namespace).list(&all).await?;
    Ok(release::find_abandoned(&maps, &Vec::from_iter(&owners)))
}

async fn follow_original(
    writer: &Writer,
    abandoned: &AbandonedCopy,
    pods: &[Pod],
    untested: &mut BTreeSet<String>,
) -> kube::Result<()> {
    let (copy, original) = (
        writer.read(&abandoned.name).await?,
        writer.read(&abandoned.original).await?,
    );
    let Some((copy, mut original)) = copy.zip(original) else {
        return Ok(());
    };
    if release::finish_deploy(&mut original) {
        Box::pin(writer.write(ConfigMapWrite::store(original.clone()))).await?;
    }
    if release::has_untested_values(&copy, &original) {
        untested.insert(abandoned.name.clone());
        if is_indispensable(&abandoned.name, pods) {
            return Ok(());
        }
    }
    let write = plan_copy(&original, &abandoned.name, Some(copy));
    writer.write_copy(write, &original).await
}

fn config_maps_of(pod: &Pod) -> impl Iterator<Item = String> + use<> {
    let references = pod_template::config_maps(&json!(pod));
    references.into_iter().map(|reference| reference.name)
}

async fn list_unfinished(api: &Api<Pod>) -> kube::Result<Vec<Pod>> {
    let unfinished = ListParams::default().fields("status.phase!=Succeeded,status.phase!=Failed");
    Ok(api.list(&unfinished).await?.items)
}

/// Whether the only serving pod of a workload refers to `copy`.
fn is_indispensable(copy: &str, pods: &[Pod]) -> bool {
    let copies = BTreeSet::from([copy.to_owned()]);
    pods.iter()
        .any(|pod| is_canary(pod, &copies) && serves_alone(pod, pods))
}

fn serves_alone(pod: &Pod, pods: &[Pod]) -> bool {
    let serving = pods
        .iter()
        .filter(|other| controller_uid(other) == controller_uid(pod) && is_serving(other));
    is_serving(pod) && serving.count() == 1
}

/// Nothing would replace a pod without a controller, so it does not count.
fn is_canary(pod: &Pod, copies: &BTreeSet<String>) -> bool {
    controller_uid(pod).is_some()
        && pod.metadata.deletion_timestamp.is_none()
        && config_maps_of(pod).any(|name| copies.contains(&name))
}

/// A stage can have most pods of a workload, so those that serve go one at a time, while all the others are ready.
fn next_to_evict<'a>(canaries: &[&'a Pod], pods: &'a [Pod]) -> Vec<&'a Pod> {
    let mut disrupted: BTreeSet<_> = pods.iter().filter(|pod| !is_serving(pod)).map(controller_uid).collect();
    let mut next = Vec::new();
    for &pod in canaries {
        if !is_serving(pod) || (!serves_alone(pod, pods) && disrupted.insert(controller_uid(pod))) {
            next.push(pod);
        }
    }
    next
}

fn controller_uid(pod: &Pod) -> Option<&str> {
    controller_of(&pod.metadata).map(|owner| owner.uid.as_str())
}

fn is_serving(pod: &Pod) -> bool {
    let mut conditions = pod.status.iter().flat_map(|status| status.conditions.iter().flatten());
    pod.metadata.deletion_timestamp.is_none()
        && conditions.any(|found| found.type_ == "Ready" && found.status == "True")
}

#[cfg(test)]
mod tests {
    use super::*;

    const COPY: &str = "web-canary-0123456789ab";

    fn pod(name: &str, config_map: &str, ready: &str) -> Pod {
        let owner =
            json!({"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "web", "uid": "u", "controller": true});
        let pod = json!({"metadata": {"name": name, "ownerReferences": [owner]},
            "spec": {"containers": [{"name": "a", "envFrom": [{"configMapRef": {"name": config_map}}]}]},
            "status": {"conditions": [{"type": "Ready", "status": ready}]}});
        serde_json::from_value(pod).expect("a pod")
    }

    fn evicted(pods: &[Pod]) -> Vec<String> {
        let copies = BTreeSet::from([COPY.to_owned()]);
        let canaries: Vec<_> = pods.iter().filter(|pod| is_canary(pod, &copies)).collect();
        next_to_evict(&canaries, pods).into_iter().map(Pod::name_any).collect()
    }

    #[test]
    fn serving_canaries_are_evicted_one_at_a_time() {
        assert_eq!(
            evicted(&[pod("a", "web", "True"), pod("b", COPY, "True"), pod("c", COPY, "True")]),
            ["b"]
        );
        assert_eq!(
            evicted(&[
                pod("a", "web", "False"),
                pod("b", COPY, "True"),
                pod("c", COPY, "False")
            ]),
            ["c"]
        );
    }

    #[test]
    fn owner_that_is_no_controller_would_not_replace_a_pod() {
        let mut canary = pod("a", COPY, "False");
        canary.owner_references_mut()[0].controller = None;
        assert!(evicted(&[canary]).is_empty());
    }

    #[test]
    fn only_serving_pod_stays_and_keeps_its_copy() {
        let canary = || pod("a", COPY, "True");
        for pods in [vec![canary()], vec![canary(), pod("b", "web", "False")]] {
            assert!(evicted(&pods).is_empty());
            assert!(is_indispensable(COPY, &pods));
        }
        assert!(!is_indispensable(COPY, &[canary(), pod("b", "web", "True")]));
        assert!(!is_indispensable(COPY, &[pod("a", COPY, "False")]));
    }
}
