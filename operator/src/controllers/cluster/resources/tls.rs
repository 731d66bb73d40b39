//! TLS for the HTTP port: which Secret holds the serving certificate, its host names, and the CA published for clients.

use confman_crds::{ConfmanCluster, SecretRef, Tls, TlsMode};
use k8s_openapi::api::core::v1::{ConfigMap, PodSpec};
use kube::ResourceExt as _;
use kube::api::{DynamicObject, TypeMeta};
use serde_json::json;

use super::is_kind;
use super::metadata::{STATEFUL_SET_KIND, metadata_with_name, with_common_metadata};
use super::secrets::SERVING_ENTRIES;
use crate::controllers::cluster::model::{Observed, ServingCertificate};
use crate::names::ClusterNames;
use crate::node_client::clients::CA_ENTRY;

pub(crate) const CERT_MANAGER_API_VERSION: &str = "cert-manager.io/v1";
pub(crate) const CERTIFICATE_KIND: &str = "Certificate";
pub(super) const VOLUME_NAME: &str = "http-tls";

pub(crate) fn secret_name(tls: &Tls, names: &ClusterNames) -> String {
    match (tls.mode, &tls.secret_ref) {
        (TlsMode::Managed, _) => names.nodes_secret(),
        (TlsMode::Secret, Some(secret)) => secret.name.clone(),
        (TlsMode::Secret, None) | (TlsMode::CertManager, _) => names.http_secret(),
    }
}

/// Returns the in-cluster DNS names of the Services and the pods.
fn service_dns_names(names: &ClusterNames) -> [String; 5] {
    let ClusterNames { cluster, namespace } = names;
    [
        format!("{cluster}.{namespace}.svc"),
        format!("{cluster}.{namespace}.svc.cluster.local"),
        format!("{cluster}.{namespace}"),
        cluster.clone(),
        format!("*.{}.{namespace}.svc", names.peers_service()),
    ]
}

fn certificate_hosts(tls: &Tls, names: &ClusterNames) -> Vec<String> {
    if tls.include_service_names == Some(false) {
        return tls.hosts.clone();
    }
    [&service_dns_names(names)[..], &tls.hosts].concat()
}

/// Returns the URL for clients, with a host name that the certificate covers; `None` if it covers only wildcards.
pub(crate) fn client_url(cluster: &ConfmanCluster) -> Option<String> {
    let names = ClusterNames::for_cluster(cluster);
    let host = match &cluster.spec.tls {
        Some(tls) => certificate_hosts(tls, &names)
            .into_iter()
            .find(|host| !host.starts_with('*'))?,
        None => format!("{}.{}.svc", names.cluster, names.namespace),
    };
    Some(format!("{}://{host}:8080", scheme(cluster)))
}

/// Returns the host names for an operator-issued serving certificate; empty unless `tls.mode` is `managed`.
pub(crate) fn managed_hosts(cluster: &ConfmanCluster) -> Vec<String> {
    let tls = cluster.spec.tls.as_ref().filter(|tls| tls.mode == TlsMode::Managed);
    // Include `localhost`, which clients use through a port-forward.
    let localhost = "localhost".to_owned();
    tls.map_or_else(Vec::new, |tls| {
        let mut hosts = certificate_hosts(tls, &ClusterNames::for_cluster(cluster));
        hosts.push(localhost);
        hosts
    })
}

/// Extracts `spec.tls.hosts` from the comma-separated result of [`managed_hosts`], by dropping the Service names and
/// `localhost`.
pub(crate) fn additional_hosts(managed_hosts: &str, names: &ClusterNames) -> Vec<String> {
    let rest = managed_hosts.split(',').skip(service_dns_names(names).len());
    let mut hosts: Vec<_> = rest.map(str::to_owned).collect();
    hosts.pop();
    hosts
}

/// Builds the `ConfigMap` that publishes `ca` to clients, or `None` if TLS is off.
pub(super) fn server_ca_config_map(
    cluster: &ConfmanCluster,
    names: &ClusterNames,
    ca: Option<&str>,
) -> Option<ConfigMap> {
    cluster.spec.tls.is_some().then(|| ConfigMap {
        metadata: metadata_with_name(&names.server_ca_config_map()),
        data: Some(ca.map(|ca| (CA_ENTRY.to_owned(), ca.to_owned())).into_iter().collect()),
        ..ConfigMap::default()
    })
}

/// Builds the cert-manager `Certificate`, or `None` if `tls` names no issuer. It is a dynamic object, since
/// `k8s-openapi` has no type for it.
pub(super) fn cert_manager_certificate(tls: &Tls, names: &ClusterNames) -> Option<DynamicObject> {
    Some(DynamicObject {
        types: Some(TypeMeta {
            api_version: CERT_MANAGER_API_VERSION.to_owned(),
            kind: CERTIFICATE_KIND.to_owned(),
        }),
        metadata: metadata_with_name(&names.http_secret()),
        data: json!({"spec": {
            "secretName": names.http_secret(),
            "dnsNames": certificate_hosts(tls, names),
            "issuerRef": tls.issuer_ref.as_ref()?,
            "usages": ["server auth", "digital signature", "key encipherment"],
        }}),
    })
}

pub(crate) fn scheme(cluster: &ConfmanCluster) -> &'static str {
    if cluster.spec.tls.is_some() { "https" } else { "http" }
}

/// Reconstructs the pod-relevant part of the `spec.tls` that `pod` was built from; `None` for plain HTTP.
pub(crate) fn from_pod_spec(pod: &PodSpec, names: &ClusterNames) -> Option<Tls> {
    let volume = pod.volumes.iter().flatten().find(|volume| volume.name == VOLUME_NAME)?;
    let source = volume.secret.as_ref()?;
    let name = source.secret_name.clone()?;
    let (mode, secret_ref) = if source.items.iter().flatten().any(|item| item.key == SERVING_ENTRIES[0]) {
        (TlsMode::Managed, None)
    } else if name == names.http_secret() {
        (TlsMode::CertManager, None)
    } else {
        (TlsMode::Secret, Some(SecretRef { name }))
    };
    Some(Tls {
        mode,
        secret_ref,
        issuer_ref: None,
        hosts: Vec::new(),
        include_service_names: None,
    })
}

/// Adjusts `objects` to the state of the serving certificate. While the certificate is missing, leaves out the
/// `StatefulSet` (whose pods could not start) and the CA `ConfigMap`, so that the existing ones stay unchanged. For a
/// deferred TLS change, adds the cert-manager `Certificate` that it waits for.
pub(crate) fn adjust_for_certificate(observed: &Observed, mut objects: Vec<DynamicObject>) -> Vec<DynamicObject> {
    let names = ClusterNames::for_cluster(&observed.cluster);
    if !observed.serving_certificate.is_usable() {
        objects
            .retain(|object| !is_kind(object, STATEFUL_SET_KIND) && object.name_any() != names.server_ca_config_map());
    }
    if observed.serving_certificate == ServingCertificate::NoCertManager {
        objects.retain(|object| !is_kind(object, CERTIFICATE_KIND));
    }
    if let Some((tls, ServingCertificate::Missing(_))) = &observed.deferred_tls {
        let requested = cert_manager_certificate(tls, &names);
        objects.extend(requested.map(|object| with_common_metadata(&observed.cluster, &names, object)));
    }
    objects
}
