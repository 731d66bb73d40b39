//! Tests the list of recent readers, and the masked reads that it leaves out.

use confman_core::access::Role;
use confman_oidc_testing::Signer;
use serde_json::{Value, json};

use crate::harness::cluster::{Cluster, Settings};
use crate::inheritance::tree::{Tree, changes, schema, users};

#[tokio::test(flavor = "multi_thread")]
async fn readers_are_merged_across_nodes_by_pod() {
    let (signer, dir) = (Signer::es256("one"), tempfile::tempdir().expect("a directory"));
    let issuer = confman_oidc_testing::Server::start(&[&signer]).await;
    for (name, text) in [
        ("issuer", issuer.url()),
        ("jwks", json!({"keys": [signer.jwk()]}).to_string()),
    ] {
        std::fs::write(dir.path().join(name), text).expect("a file");
    }
    let settings = Settings::nodes(3)
        .direct_writes()
        .with_env("CONFMAN_SERVICE_ACCOUNT_ISSUER_DIR", dir.path().display().to_string());
    let mut cluster = Cluster::running(settings).await;
    let roles = [
        (Role::Publisher, "key:reader"),
        (Role::Viewer, "serviceaccount:apps/web"),
    ];
    cluster
        .wait_all_applied(cluster.declare("apps", "/apps", &roles).await)
        .await;
    let write = async |value: u8| {
        let written = cluster.api(0).put("/config/apps/a", value).retry_until(200, "").await;
        cluster.wait_all_applied(written.index()).await;
    };
    let read = async |node: u8, pod: &str, path: &str| {
        let mut claims = issuer.claims();
        claims["sub"] = json!("system:serviceaccount:apps:web");
        claims["kubernetes.io"] = json!({"pod": {"name": pod}});
        cluster
            .api(node)
            .with_token(&signer.token(&claims))
            .get_from_root(path)
            .retry_until(200, "")
            .await;
    };
    write(1).await;
    read(0, "a", "/v1/kv/apps/a").await;
    read(1, "b", "/spring/-/apps/default").await;
    read(2, "c", "/api/v1/config/apps/a").await;
    write(2).await;
    read(1, "a", "/v1/kv/apps/a").await;
    read(2, "d", "/azure/apps/kv").await;
    let listed = cluster
        .api(0)
        .get("/readers/apps")
        .retry_until(200, "\"unreachableNodes\":0")
        .await
        .json();
    let items = listed["items"].as_array().expect("a list").iter();
    let mut rows: Vec<_> = items.map(|it| [&it["pod"], &it["protocol"], &it["current"]]).collect();
    rows.sort_by_key(|row| row[0].as_str());
    assert_eq!(
        json!(rows),
        json!([
            ["a", "consul", true],
            ["b", "spring", false],
            ["c", "http", false],
            ["d", "azure", true]
        ])
    );
    cluster.kill(2);
    let partial = cluster
        .api(0)
        .get("/readers/apps")
        .retry_until(200, "\"unreachableNodes\":1")
        .await;
    assert_eq!(partial.json()["count"], 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn request_reaches_only_readers_of_views_that_change() {
    let roles = json!({"publisher": users(&["pat", "pam", "pia"]), "editor": users(&["eve"]),
        "viewer": ["key:reader", "key:stranger"]});
    let tree = Tree::new(json!({"roles": roles}), json!({})).await;
    let (parent, child) = (&tree.parent, &tree.child);
    tree.publish(child, json!({"own": 1})).await;
    let api = || tree.cluster().api(0);
    let stranger = || api().with_key(&tree.cluster().stranger_key);
    for (reader, path) in [
        (api(), format!("/effective{parent}")),
        (stranger(), format!("/config{child}/own")),
        (stranger(), format!("/effective{child}?secrets=masked")),
    ] {
        reader.get(&path).await.assert_status(200);
    }
    tree.spring("pam").await.assert_status(200);
    let count =
        async |query: &str| tree.user("pat").get(&format!("/readers{parent}?{query}")).await.json()["count"].take();
    assert_eq!([count("").await, count("descendants=true").await], [1, 3]);
    for (key, reached) in [("own", 1), ("shared", 2)] {
        let request = tree.open(parent, changes(json!({key: 2}))).await;
        assert_eq!(
            count(&format!("request={}", request["id"].as_str().expect("an ID"))).await,
            reached,
            "{key}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn masked_reads_omit_current_and_former_secrets() {
    let tree = Tree::new(json!({}), json!({})).await;
    tree.grant_secrets("pat").await;
    let (parent, child, pat) = (&tree.parent, &tree.child, tree.user("pat"));
    tree.publish(parent, json!({"old": "hunter1", "plain": 1})).await;
    let secrets = json!({"properties": {"old": {"x-confman-sensitive": true}, "new": {"x-confman-encrypted": true}}});
    tree.govern(parent, schema(secrets)).await;
    tree.publish(parent, json!({"new": "hunter2"})).await;
    let view = format!("/effective{child}");
    for path in [
        format!("{view}?"),
        format!("{view}/new?"),
        format!("/history{parent}/old?values=true&"),
        format!("/history{parent}/old:diff?"),
    ] {
        // History masks secrets without being asked.
        let unmasked = pat.get(&path).await;
        assert_eq!(unmasked.text.contains("hunter"), path.starts_with(&view), "{path}");
        let masked = pat.get(&format!("{path}secrets=masked")).await;
        masked.assert_status(200);
        masked.assert_omits("hunter");
    }
    let masked = || pat.get(&format!("{view}?secrets=masked"));
    assert_eq!(
        masked().await.item_fields("value"),
        [Value::Null, Value::Null, json!(1)]
    );
    masked().header("accept", "text/x-dotenv").await.assert_field("secrets");
}

#[tokio::test(flavor = "multi_thread")]
async fn masked_reads_omit_key_that_only_descendant_marks_secret() {
    let tree = Tree::new(json!({}), json!({})).await;
    let (parent, pat) = (&tree.parent, tree.user("pat"));
    let sibling = format!("{parent}/sibling");
    tree.create(&sibling, json!({})).await.assert_status(200);
    tree.publish(parent, json!({"pin": "hunter1"})).await;
    let paths = [
        format!("/effective{parent}?secrets=masked"),
        format!("/effective{parent}/pin?secrets=masked"),
        format!("/effective{sibling}?secrets=masked"),
        format!("/history{parent}/pin?values=true&secrets=masked"),
        format!("/history{parent}/pin:diff?secrets=masked"),
    ];
    // This also fills the view cache.
    for path in &paths {
        pat.get(path).await.assert_contains("hunter");
    }
    tree.govern(&tree.child, sensitive_pin()).await;
    for path in &paths {
        let masked = pat.get(path).await;
        masked.assert_status(200);
        masked.assert_omits("hunter");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn draft_is_masked_while_live_value_is_secret() {
    let tree = Tree::parent(sensitive_pin()).await;
    let (parent, eve) = (&tree.parent, tree.user("eve"));
    tree.publish(parent, json!({"pin": "hunter1"})).await;
    tree.govern(parent, json!({"schema": null})).await;
    let draft = format!("/drafts{parent}/pin");
    eve.put(&draft, "hunter2").await.assert_status(200);
    for path in [draft, format!("/drafts{parent}")] {
        let masked = eve.get(&format!("{path}?secrets=masked")).await;
        masked.assert_contains(r#""sensitive":true"#);
        masked.assert_omits("hunter");
    }
}

fn sensitive_pin() -> Value {
    schema(json!({"properties": {"pin": {"x-confman-sensitive": true}}}))
}
