//! Reads the Secrets that the spec refers to, and the recovery recorded with the CA.

use confman_crds::{ConfmanCluster, TlsMode};
use k8s_openapi::api::core::v1::Secret;
use kube::{Api, ResourceExt as _};

use crate::controllers::cluster::model::{LOST, Missing, OF, Purpose, Recovery, Shown};
use crate::controllers::cluster::resources::tls::{CERT_MANAGER, CERTIFICATE_KIND, secret_name};
use crate::error::Error;
use crate::names::Names;
use crate::node_client::courier::{CA, CERTIFICATE, KEY};
use crate::runtime::context::Context;

/// Looks for each.
pub(crate) async fn missing(cluster: &ConfmanCluster, secrets: &Api<Secret>) -> Result<Vec<Missing>, Error> {
    let api_keys = cluster
        .spec
        .auth
        .as_ref()
        .and_then(|auth| auth.api_keys_secret_ref.as_ref());
    let named = [
        (Purpose::ApiKeys, api_keys),
        (Purpose::SealingKeys, cluster.spec.encryption_key_secret_ref.as_ref()),
    ];
    let mut missing = Vec::new();
    for (purpose, secret) in named {
        let Some(secret) = secret else { continue };
        let found = secrets.get_metadata_opt(&secret.name).await;
        if found
            .map_err(Error::kubernetes("look for a Secret that the spec names"))?
            .is_none()
        {
            let name = secret.name.clone();
            missing.push(Missing { purpose, name });
        }
    }
    Ok(missing)
}

/// Looks for the certificate; `authority` is the Secret with the CA of the cluster.
pub(crate) async fn serving_certificate(
    cluster: &ConfmanCluster,
    authority: Option<&Secret>,
    context: &Context,
) -> Result<Shown, Error> {
    let Some(tls) = &cluster.spec.tls else {
        return Ok(Shown::Nothing);
    };
    let names = Names::of(cluster);
    let name = match tls.mode {
        TlsMode::Managed => return Ok(Shown::Certificate(authority.and_then(|secret| text(secret, CA)))),
        TlsMode::Secret | TlsMode::CertManager => secret_name(tls, &names),
    };
    let secrets = context.api::<Secret>(&names.namespace);
    let found = secrets.get_opt(&name).await;
    let found = found.map_err(Error::kubernetes("read the Secret with the certificate for clients"))?;
    let is_whole = |secret: &Secret| [CERTIFICATE, KEY].iter().all(|entry| text(secret, entry).is_some());
    if let Some(secret) = found.filter(is_whole) {
        return Ok(Shown::Certificate(text(&secret, CA)));
    }
    if tls.mode == TlsMode::CertManager && !has_cert_manager(context).await? {
        return Ok(Shown::NoCertManager);
    }
    Ok(Shown::Missing(name))
}

fn text(secret: &Secret, entry: &str) -> Option<String> {
    let text = crate::secret::text(secret, entry)?;
    (!text.is_empty()).then(|| text.to_owned())
}

/// Whether the API server knows the kinds of cert-manager.
async fn has_cert_manager(context: &Context) -> Result<bool, Error> {
    match context.client.list_api_group_resources(CERT_MANAGER).await {
        Ok(known) => Ok(known.resources.iter().any(|resource| resource.kind == CERTIFICATE_KIND)),
        Err(kube::Error::Api(answer)) if answer.code == 404 => Ok(false),
        Err(error) => Err(Error::kubernetes("look for cert-manager")(error)),
    }
}

/// What is written down with the CA; none for a cluster that was never lost.
pub(crate) fn recovery(authority: &Secret) -> Option<Recovery> {
    let annotation = |name| authority.annotations().get(name).cloned();
    Some(Recovery {
        lost: annotation(LOST)?,
        pod: annotation(OF)?,
    })
}
