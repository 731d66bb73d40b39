//! Builds a cluster's headless peer Service and its client Service.

use confman_crds::ConfmanCluster;
use k8s_openapi::api::core::v1::{Service, ServicePort, ServiceSpec};
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;

use super::metadata::{component_labels, metadata_with_name, selector_labels};
use super::ports::{HTTP_PORT, HTTPS_PORT, NamedPort, PORTS};
use super::tls;
use crate::names::ClusterNames;

/// Builds the headless Service that gives each pod its DNS name. It publishes unready pods too, since nodes must find
/// each other to become ready.
pub(super) fn peers_service(cluster: &ConfmanCluster, names: &ClusterNames, offers_https: bool) -> Service {
    Service {
        metadata: metadata_with_name(&names.peers_service()),
        spec: Some(ServiceSpec {
            cluster_ip: Some("None".to_owned()),
            publish_not_ready_addresses: Some(true),
            selector: Some(selector_labels(names)),
            ports: Some(service_ports(cluster, &PORTS, offers_https)),
            ..ServiceSpec::default()
        }),
        status: None,
    }
}

pub(super) fn client_service(cluster: &ConfmanCluster, names: &ClusterNames, offers_https: bool) -> Service {
    Service {
        metadata: metadata_with_name(&names.cluster),
        spec: Some(ServiceSpec {
            selector: Some(component_labels(names)),
            ports: Some(service_ports(cluster, &[HTTP_PORT], offers_https)),
            ..ServiceSpec::default()
        }),
        status: None,
    }
}

fn service_ports(cluster: &ConfmanCluster, ports: &[NamedPort], offers_https: bool) -> Vec<ServicePort> {
    let ports = ports.iter().copied().chain(offers_https.then_some(HTTPS_PORT));
    ports.map(|port| service_port(cluster, port)).collect()
}

/// Builds a port for either Service. Both must declare the same protocol for a port, because Istio may read either
/// Service, and treats a port named `http` as plain HTTP unless `appProtocol` says otherwise.
fn service_port(cluster: &ConfmanCluster, (name, port): NamedPort) -> ServicePort {
    let is_https = name == HTTPS_PORT.0 || (name == HTTP_PORT.0 && !tls::serves_plain_http(cluster));
    ServicePort {
        app_protocol: is_https.then(|| "https".to_owned()),
        name: Some(name.to_owned()),
        port: port.into(),
        target_port: Some(IntOrString::String(name.to_owned())),
        ..ServicePort::default()
    }
}
