//! Tests that a team's lists have all that it may see, whatever the other teams do.

use confman_api::projection::FailedRollout;
use confman_core::ids::NamespacePath;
use futures::StreamExt as _;
use serde_json::{Value, json};

use super::approver_rules::Shop;

async fn submit(shop: &Shop, namespace: &str, key: &str) -> Value {
    let body = json!({"namespace": namespace, "key": key, "value": 1});
    let submitted = shop.user("ada").post("/publish-requests", body).await;
    submitted.assert_status(201);
    submitted.json()["id"].take()
}

#[tokio::test(flavor = "multi_thread")]
async fn requests_of_other_teams_do_not_use_up_the_inbox() {
    let shop = Shop::start(json!({})).await;
    let (ada, pat) = (shop.user("ada"), shop.user("pat"));
    ada.put_namespace("/lab", json!({"roles": {"viewer": ["user:corp/pat"]}, "workflow": {}}))
        .await;
    let own = submit(&shop, "/shop", "rate").await;
    let shop = &shop;
    let others = futures::stream::iter(0..1_000);
    let submit_other = |number| async move { drop(submit(shop, "/lab", &format!("key{number}")).await) };
    others.for_each_concurrent(8, submit_other).await;

    let inbox = pat.get("/publish-requests?waiting-for=me").await;
    assert_eq!(inbox.item_fields("id"), std::slice::from_ref(&own));
    assert_eq!(pat.get("/now").await.json()["items"][0]["request"], own);
    let all = shop.user("eve").get("/publish-requests").await;
    assert_eq!(all.item_fields("id"), [own]);
}

#[tokio::test(flavor = "multi_thread")]
async fn lists_have_exactly_what_can_be_read_one_by_one() {
    let shop = Shop::start(json!({})).await;
    let (ada, kim) = (shop.user("ada"), shop.user("kim"));
    let role = |role: &str| json!({"roles": {role: ["user:corp/kim"]}, "workflow": {}});
    let mut asking = role("publisher");
    asking["workflow"] = json!({"approvers": [{"keys": ["asked"], "subjects": ["user:corp/kim"]}]});
    let tree = [
        ("/a", role("viewer")),
        ("/a-b", role("editor")),
        ("/a-c", json!({})),
        ("/a/b", role("admin")),
        ("/a/closed", json!({"inherit": false})),
        ("/a/closed/open", role("viewer")),
        ("/shop/eu", asking),
    ];
    let mut requests = Vec::new();
    for (path, governance) in &tree {
        ada.put_namespace(path, governance.clone()).await;
        requests.push(submit(&shop, path, "own").await);
    }
    let asked = submit(&shop, "/shop", "asked").await;
    requests.extend([asked.clone(), submit(&shop, "/shop", "other").await]);

    let namespaces = kim.get("/namespaces").await.item_fields("path");
    assert_eq!(namespaces, ["/a", "/a-b", "/a/b", "/a/closed/open", "/shop/eu"]);
    let mut readable = Vec::new();
    for id in requests.into_iter().rev() {
        let read = kim
            .get(&format!("/publish-requests/{}", id.as_str().expect("an ID")))
            .await;
        readable.extend((read.json()["id"] == id).then_some(id));
    }
    assert_eq!((readable.len(), &readable[0]), (6, &asked));
    for query in ["", "?state=open"] {
        let listed = kim.get(&format!("/publish-requests{query}")).await;
        assert_eq!(listed.item_fields("id"), readable, "{query}");
    }
    assert_eq!(
        kim.get("/publish-requests?waiting-for=me").await.item_fields("id")[0],
        asked
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn events_of_other_teams_do_not_hide_an_automatic_undo() {
    let shop = Shop::start(json!({})).await;
    let (ada, bob) = (shop.user("ada"), shop.user("bob"));
    let projected = json!({"roles": {"viewer": ["user:system:confman-courier"]}});
    ada.put_namespace("/shop/eu", projected).await;
    let body = json!({"namespace": "/shop/eu", "key": "rate", "value": 1, "undoWindow": "1h", "autoUndo": true});
    let request = ada.post("/publish-requests", body).await.json();
    bob.decide(&request, "approve").await.assert_status(200);

    let (operator, eu) = (
        shop.cluster.operator_client(0),
        NamespacePath::parse("/shop/eu").expect("a path"),
    );
    let published = operator
        .list_publications(&eu, false, 0, u64::MAX)
        .await
        .expect("a list")
        .remove(0);
    let rollout = FailedRollout {
        namespace: eu,
        digest: published.digest.expect("a digest"),
        cause: "pod canary-0 is in CrashLoopBackOff".to_owned(),
    };
    let id = published.request_id.expect("an ID");
    operator.undo_after_failed_rollout(&id, rollout).await.expect("an undo");

    ada.put_namespace("/lab", json!({"workflow": {}})).await;
    let changes: Vec<_> = (0..2_000)
        .map(|it| json!({"key": format!("key{it}"), "value": 1}))
        .collect();
    let large = ada
        .post("/publish-requests", json!({"namespace": "/lab", "changes": changes}))
        .await;
    bob.decide(&large.json(), "approve").await.assert_status(200);

    let own = shop.user("pat").get("/now").await.json();
    assert_eq!(
        (&own["undone"][0]["request"], &own["truncated"]),
        (&request["id"], &Value::Null)
    );
    assert_eq!(ada.get("/now").await.json()["truncated"], true);
}
