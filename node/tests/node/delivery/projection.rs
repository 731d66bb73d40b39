//! Tests what the operator can read: values of projected namespaces only, status counts, and every change event.

use confman_api::client::WatchEvent;
use confman_api::problem::{Problem, ProblemType};
use confman_api::projection::{ProjectionFormat, ProjectionQuery};
use confman_core::access::Role;
use confman_core::ids::NamespacePath;
use serde_json::json;

use crate::approval::workflow::{APPS, declare_apps, publish};
use crate::harness::cluster::{Cluster, Settings};
use crate::inheritance::tree::{Tree, schema};

fn query(path: &str, effective: bool) -> ProjectionQuery {
    ProjectionQuery {
        namespace: NamespacePath::parse(path).expect("a path"),
        format: ProjectionFormat::Keys,
        effective,
        folder: None,
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn operator_reads_values_of_projected_namespaces_only() {
    let cluster = Cluster::running(Settings::nodes(1)).await;
    declare_apps(&cluster).await;
    let node_client = cluster.operator_client(0);
    publish(&cluster, &node_client, "request-1", "colour", "\"blue\"").await;
    let rejected = node_client.get_projection(&query("/apps", false)).await;
    let rejected = rejected.expect_err("nobody has agreed to it");
    assert_eq!(rejected.problem().and_then(Problem::kind), Some(ProblemType::Forbidden));
    // A role in the child namespace gives no access to its parent.
    let readers = [(Role::Viewer, "user:system:confman-courier")];
    let below = cluster.stamper.declare("web", "/apps/web", &readers, None);
    let declared = node_client.declare_namespace(&below).await;
    declared.expect("root may declare it");
    let own = node_client.get_projection(&query("/apps/web", false)).await;
    assert_eq!(own.expect("it is projected").data.len(), 0);
    let seen = node_client.get_projection(&query("/apps/web", true)).await;
    let seen = seen.expect("it is projected");
    assert_eq!(seen.data["colour"], "blue");
    assert!(seen.index > 0);
    assert!(node_client.get_projection(&query("/apps", true)).await.is_err());
}

#[tokio::test(flavor = "multi_thread")]
async fn operator_sees_every_change_and_namespace_status() {
    let cluster = Cluster::running(Settings::nodes(1)).await;
    declare_apps(&cluster).await;
    let node_client = cluster.operator_client(0);
    let mut watch = node_client.watch(None);
    let first = watch.next().await.expect("it connects");
    assert!(matches!(first, WatchEvent::Ready(_)), "{first:?}");
    publish(&cluster, &node_client, "request-1", "colour", "\"blue\"").await;
    let submission = cluster.stamper.submit("request-2", "ada", APPS, "size", "1");
    node_client.submit(&submission).await.expect("ada may submit");
    let mut actions = Vec::new();
    while actions.len() < 4 {
        if let WatchEvent::Change(_, change) = watch.next().await.expect("it goes on") {
            assert!(change.value.is_none());
            actions.push(serde_json::to_value(change.action).expect("an action is a text"));
        }
    }
    assert_eq!(
        actions,
        [
            "request.submitted",
            "request.approved",
            "config.published",
            "request.submitted"
        ]
    );
    let path = NamespacePath::parse("/apps").expect("a path");
    let status = node_client.get_namespace_status(&path).await.expect("it is known");
    assert_eq!((status.keys, status.pending_requests, status.violations), (1, 1, None));
}

#[tokio::test(flavor = "multi_thread")]
async fn each_inherited_folder_can_fill_a_config_map() {
    let cluster = Cluster::running(Settings::nodes(1)).await;
    declare_apps(&cluster).await;
    let node_client = cluster.operator_client(0);
    // JSON escapes each of these bytes.
    let text = "\n".repeat(1 << 20);
    let json = json!(text).to_string();
    let folders = ["a", "b", "c", "web", "web-2"];
    for folder in folders {
        publish(&cluster, &node_client, folder, &format!("{folder}¦file"), &json).await;
    }
    let readers = [(Role::Viewer, "user:system:confman-courier")];
    let below = cluster.stamper.declare("shop", "/apps/shop", &readers, None);
    node_client
        .declare_namespace(&below)
        .await
        .expect("root may declare it");
    let mut wanted = query("/apps/shop", true);
    for folder in folders {
        wanted.folder = Some(folder.to_owned());
        let files = node_client.get_projection(&wanted).await.expect("it fits");
        assert_eq!((files.data.len(), files.data["file"].len()), (1, text.len()));
    }
    let listed = node_client
        .list_publications(&wanted.namespace, true, 0, u64::MAX)
        .await;
    assert_eq!(listed.expect("it is projected")[0].keys[0].as_str(), "a¦file");
}

#[tokio::test(flavor = "multi_thread")]
async fn folder_withholds_inherited_secrets() {
    let rules = json!({"web/pin": {"x-confman-sensitive": true}, "web/token": {"x-confman-encrypted": true}});
    let viewers = json!({"roles": {"viewer": ["user:system:confman-courier"]}});
    let tree = Tree::new(schema(json!({"properties": rules})), viewers).await;
    let values = json!({"web¦pin": "1234", "web¦token": "swordfish", "web¦port": "80"});
    tree.publish(&tree.parent, values).await;

    let mut wanted = query(&tree.child, true);
    wanted.folder = Some("web".to_owned());
    let files = tree.cluster().operator_client(0).get_projection(&wanted).await;
    let files = files.expect("it is projected");
    assert_eq!(json!(files.data), json!({"port": "80"}));
    assert_eq!((files.binary_data.len(), files.withheld), (0, 2));
}
