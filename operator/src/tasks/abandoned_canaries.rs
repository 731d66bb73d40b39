//! Takes canary pods off their untested values once their `ConfigNamespace` is deleted, and nothing monitors them.
//!
//! Each copy gets the content of its shared `ConfigMap`, and its pods are evicted, since they may read it only at their
//! start. The ledger is left alone, so a recreated `ConfigNamespace` continues with a new canary.
//! A workload's only serving pod keeps its values until another serves, since the shared ones may be why none does.

use std::collections::{BTreeMap, BTreeSet};

use confman_crds::{ConfigNamespace, PROJECTION_DIGEST_ANNOTATION, PROJECTION_LABEL, PROJECTION_OWNER_ANNOTATION};
use confman_translate::config_map::copies::CopyKind;
use confman_translate::pod_template;
use k8s_openapi::api::core::v1::{ConfigMap, Pod};
use kube::api::{ListParams, PostParams};
use kube::runtime::reflector::ObjectRef;
use kube::{Api, ResourceExt as _};
use serde_json::{Value, json};

use crate::config_map::plan::ConfigMapWrite;
use crate::config_map::writer::Writer;
use crate::error::{is_forbidden, with_causes};
use crate::rollout_phase::ledger_progress;
use crate::runtime::context::Context;

/// What one sweep leaves for the next.
#[derive(Default)]
pub(super) struct AbandonedCanaries {
    /// The objects that had copies. Their deletion shows even while their cluster cannot release a claim.
    owners: Vec<ObjectRef<ConfigNamespace>>,
    /// The Kubernetes namespaces to look at, each with the copies whose pods remain to be evicted.
    pending: BTreeMap<String, BTreeSet<String>>,
}

impl AbandonedCanaries {
    pub(super) fn note_deletion_in(&mut self, namespace: String) {
        self.pending.entry(namespace).or_default();
    }

    pub(super) async fn sweep(&mut self, context: &Context) {
        self.note_deleted_owners(context);
        for (namespace, mut untested) in std::mem::take(&mut self.pending) {
            let is_done = match Box::pin(end_canaries(&namespace, &mut untested, context)).await {
                Ok(is_done) => is_done,
                Err(error) => {
                    let error = with_causes(&error);
                    tracing::warn!(namespace, error, "cannot end the canary of a deleted ConfigNamespace");
                    false
                }
            };
            if !is_done {
                self.pending.insert(namespace, untested);
            }
        }
    }

    fn note_deleted_owners(&mut self, context: &Context) {
        let store = &context.stores().namespaces;
        let current = store.state_filter(has_copies);
        let current = current.iter().map(|owner| ObjectRef::from_obj(owner.as_ref()));
        for owner in std::mem::replace(&mut self.owners, current.collect()) {
            if store.get(&owner).is_none() {
                self.note_deletion_in(owner.namespace.unwrap_or_default());
            }
        }
    }
}

fn has_copies(object: &ConfigNamespace) -> bool {
    let progress = object.status.as_ref().and_then(ledger_progress);
    progress.is_some_and(|progress| !progress.copies.is_empty())
}

/// Adds the copies that differ to `untested`, and returns whether no pod refers to any of those.
async fn end_canaries(namespace: &str, untested: &mut BTreeSet<String>, context: &Context) -> kube::Result<bool> {
    // The operator has no access to a Kubernetes namespace that is deleted, or that never had projections.
    let found = find_abandoned_copies(namespace, context).await;
    if found.as_ref().is_err_and(is_forbidden) {
        return Ok(true);
    }
    let copies = found?;
    if copies.is_empty() {
        return Ok(true);
    }
    untested.retain(|name| copies.contains_key(name));
    let pod_api = context.namespaced_api::<Pod>(namespace);
    let maps = context.namespaced_api::<ConfigMap>(namespace);
    for (name, shared) in copies {
        let (copy, shared) = (maps.get_opt(&name).await?, maps.get_opt(&shared).await?);
        if let Some(reset) = copy.zip(shared).and_then(|(copy, shared)| reset_copy(copy, shared)) {
            untested.insert(name.clone());
            if is_indispensable(&name, &list_unfinished(&pod_api).await?) {
                continue;
            }
            Box::pin(Writer::new(&context.client, namespace).write(ConfigMapWrite::store(reset))).await?;
        }
    }
    if untested.is_empty() {
        return Ok(true);
    }
    Box::pin(evict_canaries(&pod_api, untested)).await
}

/// Maps the name of each copy whose `ConfigNamespace` is gone to that of its shared `ConfigMap`.
async fn find_abandoned_copies(namespace: &str, context: &Context) -> kube::Result<BTreeMap<String, String>> {
    let maps = context.namespaced_api::<ConfigMap>(namespace);
    let owners = context.namespaced_api::<ConfigNamespace>(namespace);
    let projected = maps
        .list_metadata(&ListParams::default().labels(PROJECTION_LABEL))
        .await?
        .items;
    let mut copies = BTreeMap::new();
    for map in &projected {
        let name = map.name_any();
        if let Some((CopyKind::Canary, original)) = CopyKind::parse(&name)
            && let Some(owner) = map.annotations().get(PROJECTION_OWNER_ANNOTATION)
            && owners.get_metadata_opt(owner).await?.is_none()
        {
            // A long name is shortened in that of its copy, and an adopted `ConfigMap` may have lost its label by now.
            let mut names = projected.iter().filter_map(|other| other.metadata.name.as_deref());
            let listed = names.find(|other| CopyKind::of(other).is_none() && CopyKind::Canary.is_copy(other, &name));
            copies.insert(name.clone(), listed.unwrap_or(original).to_owned());
        }
    }
    Ok(copies)
}

/// Returns `copy` with the content of `shared`; `None` if it has that.
fn reset_copy(mut copy: ConfigMap, shared: ConfigMap) -> Option<ConfigMap> {
    if copy.data == shared.data && copy.binary_data == shared.binary_data {
        return None;
    }
    // With its digest, a recreated `ConfigNamespace` would report this write as an edit by hand.
    copy.annotations_mut().remove(PROJECTION_DIGEST_ANNOTATION);
    copy.data = shared.data;
    copy.binary_data = shared.binary_data;
    Some(copy)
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
        .filter(|other| owner_uid(other) == owner_uid(pod) && is_serving(other));
    is_serving(pod) && serving.count() == 1
}

/// Evicts the next pods that refer to one of `copies`, and returns whether there were none left.
async fn evict_canaries(api: &Api<Pod>, copies: &BTreeSet<String>) -> kube::Result<bool> {
    let pods = list_unfinished(api).await?;
    let canaries: Vec<_> = pods.iter().filter(|pod| is_canary(pod, copies)).collect();
    let mut result = Ok(canaries.is_empty());
    for pod in next_to_evict(&canaries, &pods) {
        let name = pod.name_any();
        let eviction = json!({
            "apiVersion": "policy/v1",
            "kind": "Eviction",
            "metadata": {"name": name},
            "deleteOptions": {"preconditions": {"uid": pod.uid()}},
        });
        let response: kube::Result<Value> = api
            .create_subresource("eviction", &name, &PostParams::default(), &eviction)
            .await;
        // One workload's disruption budget must not hold up the others.
        if let Err(error) = response {
            result = Err(error);
        }
    }
    result
}

/// Nothing would replace a pod without an owner, so it does not count.
fn is_canary(pod: &Pod, copies: &BTreeSet<String>) -> bool {
    let references = pod_template::config_maps(&json!(pod));
    owner_uid(pod).is_some()
        && pod.metadata.deletion_timestamp.is_none()
        && references.iter().any(|reference| copies.contains(&reference.name))
}

/// A stage can have most pods of a workload, so those that serve go one at a time, while all the others are ready.
fn next_to_evict<'a>(canaries: &[&'a Pod], pods: &'a [Pod]) -> Vec<&'a Pod> {
    let mut disrupted: BTreeSet<_> = pods.iter().filter(|pod| !is_serving(pod)).map(owner_uid).collect();
    let mut next = Vec::new();
    for &pod in canaries {
        if !is_serving(pod) || (!serves_alone(pod, pods) && disrupted.insert(owner_uid(pod))) {
            next.push(pod);
        }
    }
    next
}

fn owner_uid(pod: &Pod) -> Option<&str> {
    pod.owner_references().first().map(|owner| owner.uid.as_str())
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
        let owner = json!({"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "web", "uid": "u"});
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
    fn only_serving_pod_stays_and_keeps_its_copy() {
        let canary = || pod("a", COPY, "True");
        for pods in [vec![canary()], vec![canary(), pod("b", "web", "False")]] {
            assert!(evicted(&pods).is_empty());
            assert!(is_indispensable(COPY, &pods));
        }
        assert!(!is_indispensable(COPY, &[canary(), pod("b", "web", "True")]));
        assert!(!is_indispensable(COPY, &[pod("a", COPY, "False")]));
    }

    #[test]
    fn only_a_differing_copy_is_reset() {
        let map = |colour: &str| ConfigMap {
            data: Some([("colour".to_owned(), colour.to_owned())].into()),
            ..ConfigMap::default()
        };
        assert_eq!(reset_copy(map("blue"), map("blue")), None);
        let reset = reset_copy(map("red"), map("blue")).expect("it differs");
        assert_eq!(reset.data, map("blue").data);
    }
}
