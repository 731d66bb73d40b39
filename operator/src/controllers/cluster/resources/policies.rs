//! Builds a cluster's `NetworkPolicy` and `PodDisruptionBudget`.

use k8s_openapi::api::networking::v1::{
    NetworkPolicy, NetworkPolicyIngressRule, NetworkPolicyPeer, NetworkPolicyPort, NetworkPolicySpec,
};
use k8s_openapi::api::policy::v1::{PodDisruptionBudget, PodDisruptionBudgetSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::LabelSelector;
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;

use super::metadata::{metadata_with_name, pod_selector};
use super::ports::{HTTP_PORT, HTTPS_PORT, INTERNAL_API_PORT, METRICS_PORT, NamedPort, RAFT_PORT};
use crate::names::ClusterNames;

/// Istio's ambient mode tunnels every connection to a pod through this port. Outside a mesh, nothing listens on it.
const MESH_TUNNEL_PORT: NamedPort = ("hbone", 15008);

pub(super) fn disruption_budget(names: &ClusterNames) -> PodDisruptionBudget {
    PodDisruptionBudget {
        metadata: metadata_with_name(&names.cluster),
        spec: Some(PodDisruptionBudgetSpec {
            max_unavailable: Some(IntOrString::Int(1)),
            selector: Some(pod_selector(names)),
            ..PodDisruptionBudgetSpec::default()
        }),
        status: None,
    }
}

/// Opens the client, metrics and mesh ports to all, the peer port to the cluster's pods, and the internal port to the operator.
pub(super) fn network_policy(names: &ClusterNames, operator_namespace: &str) -> NetworkPolicy {
    let peers = NetworkPolicyPeer {
        pod_selector: Some(pod_selector(names)),
        ..NetworkPolicyPeer::default()
    };
    let operator = NetworkPolicyPeer {
        namespace_selector: Some(LabelSelector {
            match_labels: Some([("kubernetes.io/metadata.name".to_owned(), operator_namespace.to_owned())].into()),
            match_expressions: None,
        }),
        ..NetworkPolicyPeer::default()
    };
    NetworkPolicy {
        metadata: metadata_with_name(&names.cluster),
        spec: Some(NetworkPolicySpec {
            pod_selector: Some(pod_selector(names)),
            policy_types: Some(vec!["Ingress".to_owned()]),
            ingress: Some(vec![
                ingress_rule(&[HTTP_PORT, HTTPS_PORT, METRICS_PORT, MESH_TUNNEL_PORT], None),
                ingress_rule(&[RAFT_PORT], Some(peers)),
                ingress_rule(&[INTERNAL_API_PORT], Some(operator)),
            ]),
            egress: None,
        }),
    }
}

fn ingress_rule(ports: &[NamedPort], from: Option<NetworkPolicyPeer>) -> NetworkPolicyIngressRule {
    let tcp = |&(_, port): &NamedPort| NetworkPolicyPort {
        port: Some(IntOrString::Int(port.into())),
        protocol: Some("TCP".to_owned()),
        end_port: None,
    };
    NetworkPolicyIngressRule {
        ports: Some(ports.iter().map(tcp).collect()),
        from: from.map(|peer| vec![peer]),
    }
}
