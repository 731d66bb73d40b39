//! The headless Service of the pods, and the Service for clients.

use confman_crds::ConfmanCluster;
use serde_json::{Value, json};

use super::metadata::selector;
use super::tls;
use crate::names::Names;

/// Names of pods that are not ready resolve too: they must find each other to become so.
pub(crate) fn peers_service(names: &Names) -> Value {
    json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": names.peers_service()}, "spec": {
        "clusterIP": "None",
        "publishNotReadyAddresses": true,
        "selector": selector(names),
        "ports": [
            {"name": "http", "port": 8080, "targetPort": "http"},
            {"name": "internal", "port": 8444, "targetPort": "internal"},
            {"name": "peers", "port": 8445, "targetPort": "peers"},
            {"name": "metrics", "port": 9090, "targetPort": "metrics"},
        ],
    }})
}

pub(crate) fn client_service(cluster: &ConfmanCluster, names: &Names) -> Value {
    let mut port = json!({"name": "http", "port": 8080, "targetPort": "http"});
    if cluster.spec.tls.is_some() {
        port["appProtocol"] = json!(tls::scheme(cluster));
    }
    json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": names.cluster}, "spec": {
        "selector": selector(names),
        "ports": [port],
    }})
}
