//! Builds a cluster's headless peer Service and its client Service.

use confman_crds::ConfmanCluster;
use k8s_openapi::api::core::v1::{Service, ServicePort, ServiceSpec};
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;

use super::metadata::{metadata_with_name, selector_labels};
use super::pod::{HTTP_PORT, NamedPort, PORTS};
use super::tls;
use crate::names::ClusterNames;

/// Builds the headless Service that gives each pod its DNS name. It publishes unready pods too, since nodes must find
/// each other to become ready.
pub(super) fn peers_service(cluster: &ConfmanCluster, names: &ClusterNames) -> Service {
    Service {
        metadata: metadata_with_name(&names.peers_service()),
        spec: Some(ServiceSpec {
            cluster_ip: Some("None".to_owned()),
            publish_not_ready_addresses: Some(true),
            selector: Some(selector_labels(names)),
            ports: Some(PORTS.map(|port| service_port(cluster, port)).into()),
            ..ServiceSpec::default()
        }),
        status: None,
    }
}

pub(super) fn client_service(cluster: &ConfmanCluster, names: &ClusterNames) -> Service {
    Service {
        metadata: metadata_with_name(&names.cluster),
        spec: Some(ServiceSpec {
            selector: Some(selector_labels(names)),
            ports: Some(vec![service_port(cluster, HTTP_PORT)]),
            ..ServiceSpec::default()
        }),
        status: None,
    }
}

/// Builds a port for either Service. Both must declare the same protocol for a port, because Istio may read either
/// Service, and treats a port named `http` as plain HTTP unless `appProtocol` says otherwise.
fn service_port(cluster: &ConfmanCluster, (name, port): NamedPort) -> ServicePort {
    let is_https = name == HTTP_PORT.0 && cluster.spec.tls.is_some();
    ServicePort {
        app_protocol: is_https.then(|| tls::scheme(cluster).to_owned()),
        name: Some(name.to_owned()),
        port: port.into(),
        target_port: Some(IntOrString::String(name.to_owned())),
        ..ServicePort::default()
    }
}
