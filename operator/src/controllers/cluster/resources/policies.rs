//! The `NetworkPolicy` and the PodDisruptionBudget.

use k8s_openapi::api::networking::v1::{
    NetworkPolicy, NetworkPolicyIngressRule, NetworkPolicyPeer, NetworkPolicyPort, NetworkPolicySpec,
};
use k8s_openapi::api::policy::v1::{PodDisruptionBudget, PodDisruptionBudgetSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::LabelSelector;
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;

use super::metadata::{named, selector};
use super::pod::{HTTP, INTERNAL, METRICS, PEERS, Port};
use crate::names::Names;

pub(super) fn disruption_budget(names: &Names) -> PodDisruptionBudget {
    PodDisruptionBudget {
        metadata: named(&names.cluster),
        spec: Some(PodDisruptionBudgetSpec {
            max_unavailable: Some(IntOrString::Int(1)),
            selector: Some(selector(names)),
            ..PodDisruptionBudgetSpec::default()
        }),
        status: None,
    }
}

/// Clients and Prometheus come from anywhere; peers are pods of this cluster, and the courier is the operator.
pub(super) fn network_policy(names: &Names, operator_namespace: &str) -> NetworkPolicy {
    let peers = NetworkPolicyPeer {
        pod_selector: Some(selector(names)),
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
        metadata: named(&names.cluster),
        spec: Some(NetworkPolicySpec {
            pod_selector: Some(selector(names)),
            policy_types: Some(vec!["Ingress".to_owned()]),
            ingress: Some(vec![
                allow(&[HTTP, METRICS], None),
                allow(&[PEERS], Some(peers)),
                allow(&[INTERNAL], Some(operator)),
            ]),
            egress: None,
        }),
    }
}

fn allow(ports: &[Port], from: Option<NetworkPolicyPeer>) -> NetworkPolicyIngressRule {
    let tcp = |&(_, port): &Port| NetworkPolicyPort {
        port: Some(IntOrString::Int(port.into())),
        protocol: Some("TCP".to_owned()),
        end_port: None,
    };
    NetworkPolicyIngressRule {
        ports: Some(ports.iter().map(tcp).collect()),
        from: from.map(|peer| vec![peer]),
    }
}
