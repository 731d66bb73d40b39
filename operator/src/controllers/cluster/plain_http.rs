//! Decides whether port 8080 serves plain HTTP in a cluster that omits `spec.tls`.
//!
//! It does not, unless the cluster has that port open from a release in which this was the default. Such a cluster keeps
//! the port until it sets `spec.tls`. As with the image, the status records this, and the spec is never mutated.

use confman_crds::{ConfmanCluster, ConfmanClusterSpec, ConfmanClusterStatus, Tls};
use k8s_openapi::api::apps::v1::StatefulSet;

use super::model::Observed;
use super::resources::pod::cluster_id_from_pod;
use super::resources::{settings, tls};
use crate::names::{self, ClusterNames};

/// Whether plain HTTP is the default of `cluster`, whose spec must be as stored.
pub(super) fn is_default(cluster: &ConfmanCluster, set: Option<&StatefulSet>) -> bool {
    let status = cluster.status.as_ref();
    let recorded = status.and_then(|status| status.plain_http_by_default);
    // Without a record, the cluster is new or an earlier release ran it.
    let has_old_default = cluster.spec.tls.is_none() && recorded.unwrap_or(true);
    // The status stands in while the `StatefulSet` is being recreated.
    let is_open = set.and_then(|set| is_in_template(cluster, set));
    has_old_default && is_open.unwrap_or_else(|| status.is_some_and(ConfmanClusterStatus::serves_plain_http))
}

/// Whether the pod template serves plain HTTP; `None` if it is that of another cluster of the same name.
fn is_in_template(cluster: &ConfmanCluster, set: &StatefulSet) -> Option<bool> {
    let pod = set.spec.as_ref()?.template.spec.as_ref()?;
    names::incarnation_number(&cluster_id_from_pod(pod)?, &names::original_uid(cluster))?;
    let deployed = tls::from_pod_spec(pod, &ClusterNames::for_cluster(cluster));
    Some(deployed.is_none_or(|tls| tls.keep_plain_http))
}

/// Fills in an omitted `spec.tls`.
pub(super) fn resolve(spec: &mut ConfmanClusterSpec, is_default: bool) {
    spec.tls.get_or_insert_with(|| Tls {
        keep_plain_http: is_default,
        ..Tls::default()
    });
}

/// Records the port only once the `StatefulSet` has it, which a paused or stalled cluster delays.
pub(super) fn apply_to_status(observed: &Observed, status: &mut ConfmanClusterStatus) {
    let (cluster, set) = (&observed.cluster, observed.stateful_set.as_ref());
    if set.is_some_and(|set| settings::template_matches_spec(&cluster.spec, set)) {
        status.endpoint = tls::client_url(cluster);
        status.plain_http_by_default = Some(observed.plain_http_by_default);
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::controllers::cluster::plan::change::tests::running_cluster;

    const PLAIN: &str = "http://demo.apps.svc:8080";
    const SECURE: &str = "https://demo.apps.svc:8080";

    fn cluster(tls: &Value, status: &Value) -> ConfmanCluster {
        let object = json!({"metadata": {"name": "demo", "namespace": "apps", "uid": "own"}, "status": status,
            "spec": {"image": "confman-node:1", "rootAdmins": ["user:platform"], "tls": tls}});
        serde_json::from_value(object).expect("a cluster")
    }

    /// The `StatefulSet` of the cluster `id`, whose pods mount a Secret as `volume`.
    fn stateful_set(id: &str, volume: &str) -> StatefulSet {
        let pod = json!({"containers": [{"name": "node", "env": [{"name": "CONFMAN_CLUSTER_ID", "value": id}]}],
            "volumes": [{"name": volume, "secret": {"secretName": "demo-nodes"}}]});
        let set = json!({"spec": {"selector": {}, "template": {"spec": pod}}});
        serde_json::from_value(set).expect("a StatefulSet")
    }

    fn resolved(mut cluster: ConfmanCluster, set: Option<&StatefulSet>) -> ConfmanCluster {
        let by_default = is_default(&cluster, set);
        resolve(&mut cluster.spec, by_default);
        cluster
    }

    #[test]
    fn plain_http_is_open_only_if_asked_for_or_never_closed() {
        let (open, closed) = (stateful_set("own", "https-tls"), stateful_set("own", "http-tls"));
        let (one_port, recovered) = (stateful_set("own", "tls"), stateful_set("own-2", "https-tls"));
        let foreign = stateful_set("other", "https-tls");
        let (none, hosts) = (Value::Null, json!({"hosts": ["config.example.com"]}));
        let (keep, close) = (json!({"keepPlainHttp": true}), json!({"keepPlainHttp": false}));
        let old = json!({"endpoint": PLAIN});
        let kept = json!({"endpoint": PLAIN, "plainHttpByDefault": true});
        let asked = json!({"endpoint": PLAIN, "plainHttpByDefault": false});
        for (case, settings, status, set, is_open) in [
            ("new", &none, &none, None, false),
            ("new, and asked for", &keep, &none, None, true),
            ("no longer asked for", &none, &asked, Some(&open), false),
            ("recreated under the same name", &none, &none, Some(&foreign), false),
            ("upgraded", &none, &old, Some(&open), true),
            (
                "upgraded from before the second port",
                &none,
                &old,
                Some(&one_port),
                true,
            ),
            ("upgraded while it was to be closed", &hosts, &old, Some(&open), false),
            ("status lost", &none, &none, Some(&recovered), true),
            ("StatefulSet recreated", &none, &kept, None, true),
            ("another field set", &hosts, &kept, Some(&open), false),
            ("closed", &close, &kept, Some(&open), false),
            ("closed earlier", &none, &kept, Some(&closed), false),
        ] {
            let cluster = resolved(cluster(settings, status), set);
            assert_eq!(tls::serves_plain_http(&cluster), is_open, "{case}");
        }
    }

    /// Existing pods have these digests stored in an annotation, and another would restart them.
    #[test]
    fn operator_upgrade_keeps_the_settings_digest() {
        let digest = |stored: &Value, volume: &str| {
            let set = stateful_set("own", volume);
            settings::digest(&resolved(cluster(stored, &Value::Null), Some(&set)).spec)
        };
        assert_eq!(digest(&Value::Null, "https-tls"), "acc40c9f835c08c8");
        let closed = settings::digest(&cluster(&json!({"mode": "managed"}), &Value::Null).spec);
        let explicit = json!({"mode": "managed", "keepPlainHttp": false});
        assert_eq!(digest(&explicit, "http-tls"), closed);
    }

    #[test]
    fn endpoint_changes_only_with_the_stateful_set() {
        let mut observed = running_cluster(3, 3);
        let mut status = ConfmanClusterStatus::default();
        apply_to_status(&observed, &mut status);
        assert_eq!(status.endpoint.as_deref(), Some(PLAIN));

        resolve(&mut observed.cluster.spec, false);
        apply_to_status(&observed, &mut status);
        assert_eq!(status.endpoint.as_deref(), Some(PLAIN));

        let annotations = json!({settings::SETTINGS_ANNOTATION: settings::digest(&observed.cluster.spec)});
        let set = json!({"spec": {"selector": {}, "template": {"metadata": {"annotations": annotations}}}});
        observed.stateful_set = Some(serde_json::from_value(set).expect("a StatefulSet"));
        apply_to_status(&observed, &mut status);
        assert_eq!(status.endpoint.as_deref(), Some(SECURE));
    }
}
