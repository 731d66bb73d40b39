//! TLS for the client ports: which Secret holds the serving certificate, its host names, and the CA published for clients.

use confman_crds::{ConfmanCluster, SecretRef, Tls, TlsMode};
use k8s_openapi::api::core::v1::{ConfigMap, PodSpec};
use kube::ResourceExt as _;
use kube::api::{DynamicObject, ObjectMeta, TypeMeta};
use serde_json::json;

use super::is_kind;
use super::metadata::{STATEFUL_SET_KIND, metadata_with_name, with_common_metadata};
use super::ports::{HTTP_PORT, HTTPS_PORT};
use super::secrets::SERVING_ENTRIES;
use crate::controllers::cluster::model::{CaBundle, Observed, ServingCertificate};
use crate::names::ClusterNames;
use crate::node_client::clients::CA_ENTRY;

pub(crate) const CERT_MANAGER_API_VERSION: &str = "cert-manager.io/v1";
pub(crate) const CERTIFICATE_KIND: &str = "Certificate";
/// The certificate's volume if both client ports use it.
const BOTH_PORTS_VOLUME: &str = "http-tls";
/// The certificate's volume while the first port serves plain HTTP.
const SECOND_PORT_VOLUME: &str = "https-tls";
/// Annotation of the CA `ConfigMap` with [`CaBundle::earlier_until`].
const EARLIER_UNTIL_ANNOTATION: &str = "confman.io/earlier-cas-until";

/// What no `spec.tls` meant to earlier releases. A resolved spec has none only while it describes pods that have no
/// certificate.
pub(crate) static WITH_PLAIN_HTTP: Tls = Tls {
    mode: TlsMode::Managed,
    secret_ref: None,
    issuer_ref: None,
    hosts: Vec::new(),
    include_service_names: None,
    keep_plain_http: true,
};

pub(super) fn in_effect(cluster: &ConfmanCluster) -> &Tls {
    cluster.spec.tls.as_ref().unwrap_or(&WITH_PLAIN_HTTP)
}

/// Whether the first port of the resolved `cluster` serves plain HTTP rather than TLS.
pub(crate) fn serves_plain_http(cluster: &ConfmanCluster) -> bool {
    in_effect(cluster).keep_plain_http
}

pub(super) fn volume_name(tls: &Tls) -> &'static str {
    if tls.keep_plain_http {
        SECOND_PORT_VOLUME
    } else {
        BOTH_PORTS_VOLUME
    }
}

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

/// Returns the URL of the first client port. With TLS it is `None` if the certificate covers only wildcards.
pub(crate) fn client_url(cluster: &ConfmanCluster) -> Option<String> {
    if !serves_plain_http(cluster) {
        return url_with_tls(cluster, HTTP_PORT.1);
    }
    let names = ClusterNames::for_cluster(cluster);
    Some(format!(
        "http://{}.{}.svc:{}",
        names.cluster, names.namespace, HTTP_PORT.1
    ))
}

/// Returns the URL of the second client port; `None` if the certificate covers only wildcards.
pub(crate) fn https_url(cluster: &ConfmanCluster) -> Option<String> {
    url_with_tls(cluster, HTTPS_PORT.1)
}

fn url_with_tls(cluster: &ConfmanCluster, port: u16) -> Option<String> {
    let hosts = certificate_hosts(in_effect(cluster), &ClusterNames::for_cluster(cluster));
    let host = hosts.iter().find(|host| !host.starts_with('*'))?;
    Some(format!("https://{host}:{port}"))
}

/// Returns the host names for an operator-issued serving certificate; empty if the certificate has another source.
pub(crate) fn managed_hosts(cluster: &ConfmanCluster) -> Vec<String> {
    let tls = in_effect(cluster);
    if tls.mode != TlsMode::Managed {
        return Vec::new();
    }
    let mut hosts = certificate_hosts(tls, &ClusterNames::for_cluster(cluster));
    // Clients use this name through a port-forward.
    hosts.push("localhost".to_owned());
    hosts
}

/// Extracts `spec.tls.hosts` from the comma-separated result of [`managed_hosts`], by dropping the Service names and
/// `localhost`.
pub(crate) fn additional_hosts(managed_hosts: &str, names: &ClusterNames) -> Vec<String> {
    let rest = managed_hosts.split(',').skip(service_dns_names(names).len());
    let mut hosts: Vec<_> = rest.map(str::to_owned).collect();
    hosts.pop();
    hosts
}

/// Builds the `ConfigMap` that publishes `ca` to clients.
pub(super) fn server_ca_config_map(names: &ClusterNames, ca: Option<&CaBundle>) -> ConfigMap {
    let until = ca.and_then(|ca| ca.earlier_until);
    ConfigMap {
        metadata: ObjectMeta {
            annotations: until.map(|until| [(EARLIER_UNTIL_ANNOTATION.to_owned(), until.to_string())].into()),
            ..metadata_with_name(&names.server_ca_config_map())
        },
        data: Some(ca.map(|ca| (CA_ENTRY.to_owned(), ca.pem.clone())).into_iter().collect()),
        ..ConfigMap::default()
    }
}

/// The inverse of [`server_ca_config_map`].
pub(crate) fn stored_bundle(map: &ConfigMap) -> Option<CaBundle> {
    let until = map.annotations().get(EARLIER_UNTIL_ANNOTATION);
    Some(CaBundle {
        pem: map.data.as_ref()?.get(CA_ENTRY)?.clone(),
        earlier_until: until.and_then(|until| until.parse().ok()),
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

/// Reconstructs the pod-relevant part of the `spec.tls` that `pod` was built from; `None` if it has no certificate.
pub(crate) fn from_pod_spec(pod: &PodSpec, names: &ClusterNames) -> Option<Tls> {
    let mut volumes = pod.volumes.iter().flatten();
    let volume = volumes.find(|volume| [BOTH_PORTS_VOLUME, SECOND_PORT_VOLUME].contains(&volume.name.as_str()))?;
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
        keep_plain_http: volume.name == SECOND_PORT_VOLUME,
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
