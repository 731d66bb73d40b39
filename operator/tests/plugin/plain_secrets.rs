//! Admission keeps the plain value of a marked key out of Kubernetes.

use confman_crds::{ConfigNamespace, PublishRequest};
use confman_operator_testing::api::ApiExt as _;
use confman_operator_testing::world::{World, assert_denied};
use serde_json::{Value, json};

use crate::cluster::Cluster;

fn request(key: &str, field: &str, value: &str) -> Value {
    json!({"namespaceRef": {"name": "vault"}, "key": key, field: value})
}

#[tokio::test(flavor = "multi_thread")]
async fn plain_secret_is_refused_before_it_is_stored() {
    let cluster = Cluster::serving().await;
    let world = &cluster.world;
    let marks = json!({"password": {"x-confman-encrypted": true}, "token": {"x-confman-secret-ref": true}});
    let mut spec = World::payments_spec();
    spec["path"] = json!("/teams/vault");
    spec["schema"] = json!({"inline": json!({"properties": marks}).to_string()});
    let created = world.create("platform", "confignamespaces", "vault", spec).await;
    created.expect("platform governs");
    let namespaces = world.api::<ConfigNamespace>("admin").await;
    namespaces.wait_condition("vault", "Ready", "True").await;

    // No Service leads to the node here, so admission cannot ask it, and the node refuses what Kubernetes has stored.
    let requests = world.api::<PublishRequest>("admin").await;
    for key in ["password", "token"] {
        let created = world
            .create("ada", "publishrequests", key, request(key, "text", "hunter2"))
            .await;
        created.expect("it is let in");
        let message = requests.wait_reason(key, "PlainSecretInObject").await;
        assert!(message.contains("Rotate the secret"), "{message}");
    }

    let with_reachable_node = async {
        let connection = json!({"url": cluster.nodes.http_url(0), "caConfigMap": null});
        let patch = json!({"status": {"connection": connection}});
        namespaces
            .merge_status("vault", &patch)
            .await
            .expect("an admin may write it");

        let set = json!({"namespaceRef": {"name": "vault"}, "values": {"port": 80, "password": "hunter2"}});
        for (plural, spec) in [
            ("publishrequests", request("token", "text", "hunter2")),
            ("configsets", set),
        ] {
            for query in ["dryRun=All", ""] {
                let object = json!({"metadata": {"name": "leak"}, "spec": spec}).to_string();
                assert_denied(world.post("ada", plural, object, query).await, "rotate the secret");
            }
        }
        for (name, spec) in [
            ("reference", request("password", "secretRef", "env://PASSWORD")),
            ("unmarked", request("colour", "text", "red")),
        ] {
            world
                .create("ada", "publishrequests", name, spec)
                .await
                .expect("it is no plain secret");
        }
    };
    Box::pin(cluster.without_operator(with_reachable_node)).await;
}
