//! Lists the roles and logins that the manifests allow, so that a restore or a quorum recovery brings back no revoked access.

use std::io::Read as _;

use confman_api::internal::{DeclaredAccess, DeclaredLogins, DeclaredRoles};
use confman_crds::{ConfigNamespace, ConfmanCluster};
use confman_translate as translate;
use flate2::Compression;
use flate2::bufread::GzEncoder;
use k8s_openapi::ByteString;
use kube::ResourceExt as _;
use serde_json::json;

use crate::error::Error;
use crate::names::ClusterNames;
use crate::runtime::context::Context;

/// Returns the list for `cluster` as compressed JSON, since a Secret holds only 1 MiB.
pub(super) async fn encode(cluster: &ConfmanCluster, context: &Context) -> Result<ByteString, Error> {
    let incomplete = || Error::Incomplete("list of declared roles");
    let objects = context.stores.namespaces.clone();
    objects.wait_until_ready().await.map_err(|_| incomplete())?;
    let (objects, names) = (objects.state(), ClusterNames::for_cluster(cluster));
    let governance = translate::cluster_governance(&cluster.spec).map_err(|_| incomplete())?;
    let identity = governance.identity;
    let declared = DeclaredAccess {
        root_admins: governance.root_admins,
        logins: DeclaredLogins {
            anonymous_reads: identity.anonymous_reads,
            issuer_urls: identity.issuers.into_iter().map(|issuer| issuer.url).collect(),
            client_certificates: identity.client_ca_pem.is_some(),
        },
        namespaces: objects
            .iter()
            .filter_map(|object| declared_roles(object, &names))
            .collect(),
    };
    let (text, mut compressed) = (json!(declared).to_string(), Vec::new());
    let mut encoder = GzEncoder::new(text.as_bytes(), Compression::default());
    encoder.read_to_end(&mut compressed).map_err(|_| incomplete())?;
    Ok(ByteString(compressed))
}

/// Also covers the objects of other clusters in the same Kubernetes namespace, whose backup may be restored under a new
/// name.
fn declared_roles(object: &ConfigNamespace, cluster: &ClusterNames) -> Option<DeclaredRoles> {
    let target = ClusterNames::referred_to_by(object);
    if target.namespace != cluster.namespace {
        return None;
    }
    let governance = translate::namespace_settings(&object.spec).ok()?.governance;
    Some(DeclaredRoles {
        path: translate::namespace_path(&object.spec).ok()?,
        kubernetes_namespace: object.namespace()?,
        name: object.name_any(),
        was_accepted: target == *cluster && object.status.as_ref().is_some_and(|status| status.revision.is_some()),
        blocks_inherited_roles: !governance.gets_roles_from_above(),
        roles: governance.roles,
        temporary_roles: governance.temporary_roles,
    })
}
