//! The `NetworkPolicy` and the PodDisruptionBudget.

use serde_json::{Value, json};

use super::metadata::selector;
use crate::names::Names;

/// Clients and Prometheus come from anywhere; peers are pods of this cluster, and the courier is the operator.
pub(crate) fn network_policy(names: &Names, operator_namespace: &str) -> Value {
    let ports = |ports: &[u16]| -> Vec<_> {
        ports
            .iter()
            .map(|port| json!({"port": port, "protocol": "TCP"}))
            .collect()
    };
    json!({"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": {"name": names.cluster}, "spec": {
        "podSelector": {"matchLabels": selector(names)},
        "policyTypes": ["Ingress"],
        "ingress": [
            {"ports": ports(&[8080, 9090])},
            {"ports": ports(&[8445]), "from": [{"podSelector": {"matchLabels": selector(names)}}]},
            {"ports": ports(&[8444]), "from": [
                {"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": operator_namespace}}}]},
        ],
    }})
}
