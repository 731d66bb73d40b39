//! Decides whether the roles and webhooks of a missing `ConfigNamespace` end. They do if someone deleted the object, but
//! not if it went with its CRD, or has not come back to a restored or adopted cluster.

use confman_api::client::OperatorClient;
use confman_api::ids::{Period, Timestamp};
use confman_api::internal::ReleaseNamespace;
use confman_crds::{ConfigNamespace, ConfmanCluster};
use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use kube::api::ObjectMeta;
use kube::{Api, CustomResourceExt as _};

use crate::error::Error;
use crate::runtime::context::Context;

/// Long enough for one sync to replace an object. With a sweep before and after, access ends within two minutes.
const GRACE: Period = Period::from_secs(60);

/// Returns `release` with the grace period after which the object's grants end, or with none if they stay.
pub(crate) async fn with_grace(
    release: &ReleaseNamespace,
    cluster: &ConfmanCluster,
    client: &OperatorClient,
    context: &Context,
) -> Result<ReleaseNamespace, Error> {
    let ReleaseNamespace { path, claim, grace: _ } = release;
    let object = (claim.kubernetes_namespace.as_str(), claim.name.as_str());
    let namespaces = client.list_namespaces_for_object(path, object).await;
    let namespaces = namespaces.map_err(Error::node("read the namespace of a missing object"))?;
    let declared_at = namespaces.iter().find(|it| it.path == *path).map(|it| it.updated_at);

    let crds = Api::<CustomResourceDefinition>::all(context.client.clone());
    let crd = crds.get_metadata_opt(ConfigNamespace::crd_name()).await;
    let crd = crd.map_err(Error::kubernetes("read the CRD of ConfigNamespace"))?;

    let has_same_crd = crd
        .zip(declared_at)
        .is_some_and(|(crd, time)| has_lasted_since(&crd.metadata, time));
    let ends = has_same_crd && !awaits_objects(cluster);
    Ok(ReleaseNamespace {
        grace: ends.then_some(GRACE),
        ..release.clone()
    })
}

/// Whether `cluster` may have claims from before its object existed, whose objects nobody has seen since.
pub(crate) fn awaits_objects(cluster: &ConfmanCluster) -> bool {
    let has_earlier_state = cluster.spec.restore_from.is_some() || cluster.spec.adopt_cluster_id.is_some();
    // A backup tool can restore the status, but not the UID.
    let checked_for = cluster.status.as_ref().and_then(|it| it.claims_checked_for.as_ref());
    has_earlier_state && checked_for != cluster.metadata.uid.as_ref()
}

fn has_lasted_since(crd: &ObjectMeta, time: Timestamp) -> bool {
    let created = crd.creation_timestamp.as_ref();
    crd.deletion_timestamp.is_none() && created.is_some_and(|created| created.0.as_millisecond() <= time.as_millis())
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn restored_or_adopted_cluster_awaits_objects_until_its_own_claims_are_checked() {
        let awaits = |adopted: Option<&str>, checked_for: Option<&str>| {
            let cluster = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfmanCluster",
                "metadata": {"name": "demo", "uid": "new"}, "status": {"claimsCheckedFor": checked_for},
                "spec": {"image": "node", "rootAdmins": ["user:ada"], "adoptClusterId": adopted}});
            awaits_objects(&serde_json::from_value(cluster).expect("a cluster"))
        };
        assert!(!awaits(None, None));
        assert!(awaits(Some("old"), None));
        assert!(awaits(Some("old"), Some("old")));
        assert!(!awaits(Some("old"), Some("new")));
    }

    #[test]
    fn deleted_or_reinstalled_crd_has_not_lasted() {
        let (before, after) = ("2026-01-01T00:00:00Z", "2026-03-01T00:00:00Z");
        let declared_at = Timestamp::parse("2026-02-01T00:00:00Z").expect("a time");
        let has_lasted = |crd: Value| has_lasted_since(&serde_json::from_value(crd).expect("metadata"), declared_at);
        assert!(has_lasted(json!({"creationTimestamp": before})));
        assert!(!has_lasted(json!({"creationTimestamp": after})));
        assert!(!has_lasted(
            json!({"creationTimestamp": before, "deletionTimestamp": after})
        ));
    }
}
