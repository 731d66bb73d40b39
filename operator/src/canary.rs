//! What admission and the rollout controller must agree on: which pods are a workload's, and how a canary's copy of a
//! `ConfigMap` is named.

use confman_crds::{WorkloadKind, WorkloadRef};
use kube::api::ObjectMeta;

const COPY_INFIX: &str = "-canary-";
const VALUES_ID_LEN: usize = 12;
/// Object names are limited to 253 characters.
const MAX_PREFIX_LEN: usize = 253 - COPY_INFIX.len() - VALUES_ID_LEN;

/// Returns the name of the copy of `config_map` that has the values with this ID.
pub(crate) fn copy_name(config_map: &str, values: &str) -> String {
    let prefix: String = config_map.chars().take(MAX_PREFIX_LEN).collect();
    format!("{}{COPY_INFIX}{values}", prefix.trim_end_matches('.'))
}

/// Returns the ID of its values if `name` is that of a copy of `config_map`.
pub(crate) fn copied_values<'a>(config_map: &str, name: &'a str) -> Option<&'a str> {
    let values = name.strip_prefix(&copy_name(config_map, ""))?;
    (values.len() == VALUES_ID_LEN && values.bytes().all(|byte| byte.is_ascii_hexdigit())).then_some(values)
}

/// If `name` is that of a copy, returns as much of its `ConfigMap`'s name as it holds.
pub(crate) fn original_name(name: &str) -> Option<&str> {
    let (original, _) = name.rsplit_once(COPY_INFIX)?;
    copied_values(original, name).map(|_| original)
}

/// Whether `workload` owns `pod`. Its selector would not tell, since that can match the pods of other workloads too.
pub(crate) fn owns(workload: &WorkloadRef, pod: &ObjectMeta) -> bool {
    let replica_set = |label: &str| Some(format!("{}-{}", workload.name, pod.labels.as_ref()?.get(label)?));
    let (kind, name) = match workload.kind {
        WorkloadKind::Deployment => ("ReplicaSet", replica_set("pod-template-hash")),
        WorkloadKind::Rollout => ("ReplicaSet", replica_set("rollouts-pod-template-hash")),
        WorkloadKind::StatefulSet => ("StatefulSet", Some(workload.name.clone())),
        WorkloadKind::DaemonSet => ("DaemonSet", Some(workload.name.clone())),
    };
    let mut owners = pod.owner_references.iter().flatten();
    owners.any(|owner| owner.controller == Some(true) && owner.kind == kind && Some(&owner.name) == name.as_ref())
}
