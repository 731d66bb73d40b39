//! Observes the serving certificate of the client ports, and defers a TLS change until its certificate exists.

use confman_crds::{ConfmanCluster, Tls, TlsMode};
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{ConfigMap, Pod, PodSpec, Secret, Service};
use kube::ResourceExt as _;
use kube::api::ListParams;

use crate::controllers::cluster::model::{PublishedTls, ServingCertificate};
use crate::controllers::cluster::resources::ports::HTTPS_PORT;
use crate::controllers::cluster::resources::secrets::HOSTS_ANNOTATION;
use crate::controllers::cluster::resources::tls::{self, CERT_MANAGER_API_VERSION, CERTIFICATE_KIND, secret_name};
use crate::error::Error;
use crate::names::{ClusterNames, has_recorded_id};
use crate::node_client::clients::{CA_ENTRY, CERTIFICATE_ENTRY, KEY_ENTRY};
use crate::runtime::context::Context;

/// Returns the certificate in effect and any deferred TLS settings. While the certificate for a new `spec.tls` is
/// missing, `cluster.spec.tls` is reset to the settings that the pods have, so that all other changes can proceed.
pub(super) async fn observe(
    cluster: &mut ConfmanCluster,
    set: Option<&StatefulSet>,
    ca_secret: Option<&Secret>,
    nodes_secret: Option<&Secret>,
    context: &Context,
) -> Result<(ServingCertificate, Option<(Tls, ServingCertificate)>), Error> {
    let names = ClusterNames::for_cluster(cluster);
    let desired = find_serving_certificate(cluster.spec.tls.as_ref(), &names, ca_secret, context).await?;
    // Never defer for a new cluster: it must not start with weaker TLS than its spec requires.
    if desired.is_usable() || !has_recorded_id(cluster) {
        return Ok((desired, None));
    }
    let Some(pod_spec) = deployed_pod_spec(set, &names, context).await? else {
        return Ok((desired, None));
    };
    let mut deployed = tls::from_pod_spec(&pod_spec, &names);
    if let Some(managed) = deployed.as_mut().filter(|tls| tls.mode == TlsMode::Managed) {
        let issued_for = nodes_secret.and_then(|secret| secret.annotations().get(HOSTS_ANNOTATION));
        managed.hosts = tls::additional_hosts(issued_for.map_or("", String::as_str), &names);
    }
    let current = find_serving_certificate(deployed.as_ref(), &names, ca_secret, context).await?;
    if !current.is_usable() {
        return Ok((desired, None));
    }
    let deferred = std::mem::replace(&mut cluster.spec.tls, deployed);
    Ok((current, deferred.map(|tls| (tls, desired))))
}

/// Reads what the client Service and the CA `ConfigMap` offer to clients.
pub(super) async fn published(cluster: &ConfmanCluster, context: &Context) -> Result<PublishedTls, Error> {
    let names = ClusterNames::for_cluster(cluster);
    let services = context.namespaced_api::<Service>(&names.namespace);
    let service = services.get_opt(&names.cluster).await;
    let service = service.map_err(Error::kubernetes("read the client Service"))?;
    let ports = service.and_then(|service| service.spec?.ports).unwrap_or_default();
    let maps = context.namespaced_api::<ConfigMap>(&names.namespace);
    let map = maps.get_opt(&names.server_ca_config_map()).await;
    let map = map.map_err(Error::kubernetes("read the CA for clients"))?;
    let uid = cluster.uid().unwrap_or_default();
    let map = map.filter(|map| map.owner_references().iter().any(|owner| owner.uid == uid));
    Ok(PublishedTls {
        has_port: ports.iter().any(|port| port.name.as_deref() == Some(HTTPS_PORT.0)),
        ca: map.as_ref().and_then(tls::stored_bundle),
    })
}

/// Returns the pod template, or the spec of any pod while the `StatefulSet` is being recreated.
async fn deployed_pod_spec(
    set: Option<&StatefulSet>,
    names: &ClusterNames,
    context: &Context,
) -> Result<Option<PodSpec>, Error> {
    if let Some(set) = set {
        return Ok(set.spec.as_ref().and_then(|spec| spec.template.spec.clone()));
    }
    let api = context.namespaced_api::<Pod>(&names.namespace);
    let listed = api
        .list(&ListParams::default().labels(&names.pod_label_selector()))
        .await;
    let listed = listed.map_err(Error::kubernetes("list the pods of the cluster"))?;
    Ok(listed.items.into_iter().find_map(|pod| pod.spec))
}

/// Looks up the serving certificate that `tls` specifies.
async fn find_serving_certificate(
    tls: Option<&Tls>,
    names: &ClusterNames,
    ca_secret: Option<&Secret>,
    context: &Context,
) -> Result<ServingCertificate, Error> {
    let tls = tls.unwrap_or(&tls::WITH_PLAIN_HTTP);
    let name = match tls.mode {
        TlsMode::Managed => {
            return Ok(ServingCertificate::Available(
                ca_secret.and_then(|secret| non_empty_entry(secret, CA_ENTRY)),
            ));
        }
        TlsMode::Secret | TlsMode::CertManager => secret_name(tls, names),
    };
    let secrets = context.namespaced_api::<Secret>(&names.namespace);
    let found = secrets.get_opt(&name).await;
    let found = found.map_err(Error::kubernetes("read the Secret with the certificate for clients"))?;
    let is_complete = |secret: &Secret| {
        [CERTIFICATE_ENTRY, KEY_ENTRY]
            .iter()
            .all(|entry| non_empty_entry(secret, entry).is_some())
    };
    if let Some(secret) = found.filter(is_complete) {
        return Ok(ServingCertificate::Available(non_empty_entry(&secret, CA_ENTRY)));
    }
    if tls.mode == TlsMode::CertManager && !has_cert_manager(context).await? {
        return Ok(ServingCertificate::NoCertManager);
    }
    Ok(ServingCertificate::Missing(name))
}

fn non_empty_entry(secret: &Secret, entry: &str) -> Option<String> {
    let text = crate::secret::entry_text(secret, entry)?;
    (!text.is_empty()).then(|| text.to_owned())
}

/// Whether cert-manager's `Certificate` CRD is installed.
async fn has_cert_manager(context: &Context) -> Result<bool, Error> {
    match context.client.list_api_group_resources(CERT_MANAGER_API_VERSION).await {
        Ok(list) => Ok(list.resources.iter().any(|resource| resource.kind == CERTIFICATE_KIND)),
        Err(kube::Error::Api(status)) if status.code == 404 => Ok(false),
        Err(error) => Err(Error::kubernetes("look for cert-manager")(error)),
    }
}
