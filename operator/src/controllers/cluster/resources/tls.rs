//! TLS on the port for clients: whose certificate the pods get, and the CA that clients need to know.

use confman_crds::{ConfmanCluster, Tls, TlsMode};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::{DynamicObject, TypeMeta};
use serde_json::json;

use super::metadata::named;
use crate::controllers::cluster::model::Shown;
use crate::names::Names;
use crate::node_client::courier::CA;

/// Group and version of the objects that cert-manager looks after.
pub(crate) const CERT_MANAGER: &str = "cert-manager.io/v1";
/// Their kind.
pub(crate) const CERTIFICATE_KIND: &str = "Certificate";

/// Secret with the certificate.
pub(crate) fn secret_name(tls: &Tls, names: &Names) -> String {
    match (tls.mode, &tls.secret_ref) {
        (TlsMode::Managed, _) => names.nodes_secret(),
        (TlsMode::Secret, Some(secret)) => secret.name.clone(),
        (TlsMode::Secret, None) | (TlsMode::CertManager, _) => names.http_secret(),
    }
}

/// Names that clients use.
fn hosts(tls: &Tls, names: &Names) -> Vec<String> {
    let Names { cluster, namespace } = names;
    let own = [
        format!("{cluster}.{namespace}.svc"),
        format!("{cluster}.{namespace}.svc.cluster.local"),
        format!("{cluster}.{namespace}"),
        cluster.clone(),
        format!("*.{}.{namespace}.svc", names.peers_service()),
    ];
    own.into_iter().chain(tls.hosts.iter().cloned()).collect()
}

/// Names in the certificate that the operator signs; none where it signs none.
pub(crate) fn managed_hosts(cluster: &ConfmanCluster) -> Vec<String> {
    let tls = cluster.spec.tls.as_ref().filter(|tls| tls.mode == TlsMode::Managed);
    // Who forwards a port to a pod calls it so.
    let local = "localhost".to_owned();
    tls.map_or_else(Vec::new, |tls| {
        let mut hosts = hosts(tls, &Names::of(cluster));
        hosts.push(local);
        hosts
    })
}

/// The `ConfigMap` with the CA for clients, which is `ca`.
pub(super) fn server_ca(cluster: &ConfmanCluster, names: &Names, ca: Option<&str>) -> Option<ConfigMap> {
    cluster.spec.tls.is_some().then(|| ConfigMap {
        metadata: named(&names.server_ca()),
        data: Some(ca.map(|ca| (CA.to_owned(), ca.to_owned())).into_iter().collect()),
        ..ConfigMap::default()
    })
}

/// The cert-manager `Certificate`, for which k8s-openapi has no type.
pub(super) fn certificate(cluster: &ConfmanCluster, names: &Names) -> Option<DynamicObject> {
    let tls = cluster.spec.tls.as_ref()?;
    Some(DynamicObject {
        types: Some(TypeMeta {
            api_version: CERT_MANAGER.to_owned(),
            kind: CERTIFICATE_KIND.to_owned(),
        }),
        metadata: named(&names.http_secret()),
        data: json!({"spec": {
            "secretName": names.http_secret(),
            "dnsNames": hosts(tls, names),
            "issuerRef": tls.issuer_ref.as_ref()?,
            "usages": ["server auth", "digital signature", "key encipherment"],
        }}),
    })
}

/// Scheme of the URLs that clients use.
pub(crate) fn scheme(cluster: &ConfmanCluster) -> &'static str {
    if cluster.spec.tls.is_some() { "https" } else { "http" }
}

/// Of what should be applied, what can be before there is a certificate: pods without one would not start.
pub(crate) fn possible(shown: &Shown, mut objects: Vec<DynamicObject>) -> Vec<DynamicObject> {
    let is_certificate = |object: &DynamicObject| {
        object
            .types
            .as_ref()
            .is_some_and(|types| types.kind == CERTIFICATE_KIND)
    };
    match shown {
        Shown::Nothing | Shown::Certificate(_) => {}
        Shown::Missing(_) => objects.retain(is_certificate),
        Shown::NoCertManager => objects.clear(),
    }
    objects
}
