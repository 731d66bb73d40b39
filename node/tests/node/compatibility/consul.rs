//! Tests the Consul KV protocol. `make clients` runs real clients, and compares replies with a real Consul.

use confman_api::problem::ProblemType;
use reqwest::Method;
use serde_json::json;

use crate::api::views::AppsTree;
use crate::api::watching::redeclare;
use crate::harness::http::{HttpRequest, HttpResponse};
use crate::inheritance::tree::{Tree, changes, encrypted, field_values, frozen, unfrozen};
use crate::observability::metrics::wait_metric;

fn index(response: &HttpResponse) -> u64 {
    response.header("x-consul-index").parse().expect("an index")
}

fn kv(tree: &AppsTree, method: Method, path: &str) -> HttpRequest {
    let url = format!("http://{}/v1/kv/{path}", tree.cluster.http_address(0));
    HttpRequest::new(method, url, None).header("x-consul-token", &tree.cluster.stranger_key)
}

#[tokio::test(flavor = "multi_thread")]
async fn folder_lists_effective_keys_and_refuses_writes() {
    let tree = AppsTree::new().await;
    let get = |path: &str| kv(&tree, Method::GET, path);
    let all = ["colour", "limit", "vat", "web-key"].map(|key| format!("apps/web/eu/{key}"));
    assert_eq!(field_values(&get("apps/web/eu?recurse").await.json(), "Key"), all);
    assert_eq!(get("apps/web/eu/?keys").await.json(), json!(all));
    assert_eq!(
        get("apps/web/eu/w?keys&separator=-").await.json(),
        json!(["apps/web/eu/web-"])
    );
    assert_eq!(get("apps/web%2Ceu/?keys").await.json(), json!(["apps/web,eu/vat"]));
    assert_eq!(get("apps/web/eu/colour").await.json()[0]["Value"], "cmVk");
    assert_eq!(get("apps/web/eu/limit?raw&index=999999").await.text, "10");
    for missing in [
        "apps/web/eu/col",
        "apps/web/eu,not%20valid/?recurse",
        "apps/web/eu/none/?recurse",
        "apps/web/eu/",
    ] {
        let response = get(missing).await;
        assert_eq!((response.status, index(&response) > 0), (404, true), "{missing}");
    }
    for hidden in ["apps/limit", "apps/web/?recurse", "none/?keys"] {
        get(hidden).await.assert_problem(ProblemType::Forbidden);
    }
    get("apps/web/eu/limit?index=1&wait=5").await.assert_field("wait");
    let write = kv(&tree, Method::PUT, "apps/web/eu/limit").await;
    write.assert_problem(ProblemType::MethodNotAllowed);
    write.assert_contains("publish request");
}

#[tokio::test(flavor = "multi_thread")]
async fn blocking_query_ends_on_change_timeout_or_lost_access() {
    let mut tree = AppsTree::new().await;
    let block = |tree: &AppsTree, index: u64, wait: &str| {
        kv(
            tree,
            Method::GET,
            &format!("apps/web/eu/limit?raw&index={index}&wait={wait}"),
        )
    };
    let first = index(&block(&tree, 0, "5m").await);
    let unchanged = block(&tree, first, "10ms").await;
    assert_eq!((unchanged.text.as_str(), index(&unchanged)), ("10", first));
    let (changed, ()) = tokio::join!(block(&tree, first, "5m"), async {
        wait_metric(&tree.cluster, 0, "confman_watchers", |watchers| watchers == 1).await;
        tree.put("/apps/colour", "\"overridden\"").await;
        tree.put("/apps/limit", "11").await;
    });
    assert_eq!(changed.text, "11");

    tree.put("/apps/colour", "\"still overridden\"").await;
    tree.cluster.kill(0);
    tree.cluster.start_ready(0).await;
    let restarted = kv(&tree, Method::GET, "apps/web/eu/limit?consistent")
        .retry_until(200, "")
        .await;
    assert_eq!(index(&restarted), index(&changed));

    let (refused, ()) = tokio::join!(block(&tree, index(&changed), "1m0.5s"), async {
        wait_metric(&tree.cluster, 0, "confman_watchers", |watchers| watchers == 1).await;
        redeclare(&tree.cluster, "eu", "/apps/web/eu", &[]).await;
    });
    refused.assert_problem(ProblemType::Forbidden);
}

#[tokio::test(flavor = "multi_thread")]
async fn index_rises_exactly_when_view_changes() {
    let tree = Tree::new(encrypted("a"), json!({})).await;
    let (parent, child, leaf) = (&tree.parent, &tree.child, format!("{}/leaf", tree.child));
    let mut last = (0, "none yet");
    let mut expect = async |value: &'static str| {
        let response = tree.user("ada").get_from_root(&format!("/v1/kv{leaf}/a?raw")).await;
        assert_eq!(response.text, value);
        assert_eq!(response.header("cache-control") == "no-store", !value.is_empty());
        assert_eq!(
            index(&response).cmp(&last.0),
            (value != last.1).cmp(&false),
            "{last:?} to {value}"
        );
        last = (index(&response), value);
    };
    tree.publish(parent, json!({"a": 1})).await;
    expect("").await;
    tree.create(&leaf, json!({})).await.assert_status(200);
    expect("1").await;
    let request = tree.publish_undoable(parent, json!({"a": 2, "b": 2})).await;
    expect("2").await;
    tree.undo(&request).await.assert_status(200);
    expect("1").await;
    for settings in [frozen(), unfrozen()] {
        tree.govern(&leaf, settings).await;
        expect("1").await;
    }
    tree.publish(child, json!({"a": 3})).await;
    expect("3").await;
    tree.write(parent, "a", json!(4)).await.assert_status(200);
    expect("3").await;
    for (is_final, value) in [(true, "4"), (false, "3")] {
        tree.approve_if_pending(tree.set_final("a", is_final).await).await;
        expect(value).await;
    }
    tree.delete(child, "a").await.assert_status(200);
    expect("4").await;
    tree.wait_finished(&tree.schedule(parent, changes(json!({"a": 5}))).await)
        .await;
    expect("5").await;
    for (inherit, value) in [(false, ""), (true, "5")] {
        tree.govern(child, json!({"inherit": inherit})).await;
        expect(value).await;
    }
    tree.delete_namespace(&leaf).await;
    expect("").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn spring_profile_omits_other_spellings_of_final_keys() {
    let tree = Tree::new(json!({}), json!({})).await;
    tree.publish(&tree.parent, json!({"tls.min-version": 3})).await;
    tree.approve_if_pending(tree.set_final("tls.min-version", true).await)
        .await;
    tree.publish(&tree.child, json!({"tls.minVersion": 1, "own": 1})).await;
    let folder = format!("{},child/", &tree.parent[1..]);
    let keys = tree.user("pat").get_from_root(&format!("/v1/kv/{folder}?keys")).await;
    assert_eq!(keys.json(), json!([format!("{folder}own")]));
}

#[tokio::test(flavor = "multi_thread")]
async fn nested_keys_are_listed_and_read_as_folders() {
    let tree = Tree::new(json!({}), json!({})).await;
    tree.publish(&tree.parent, json!({"http¦a.b¦Servers¦0¦url": "x"})).await;
    tree.publish(&tree.child, json!({"http¦": "", "http¦r¦rule": "y", "http2": "z"}))
        .await;
    let folder = &tree.child[1..];
    let get = async |path: &str| tree.user("ada").get_from_root(&format!("/v1/kv/{folder}/{path}")).await;
    let full = |names: &[&str]| -> Vec<String> { names.iter().map(|name| format!("{folder}/{name}")).collect() };
    let all = ["http/", "http/a.b/Servers/0/url", "http/r/rule", "http2"];
    assert_eq!(field_values(&get("?recurse").await.json(), "Key"), full(&all));
    for (query, names) in [
        ("?keys", &all[..]),
        ("?keys&separator=/", &["http/", "http2"][..]),
        ("http/?keys&separator=/", &["http/", "http/a.b/", "http/r/"][..]),
        ("http/a.b/Se?keys&separator=/", &["http/a.b/Servers/"][..]),
    ] {
        assert_eq!(get(query).await.json(), json!(full(names)), "{query}");
    }
    for name in all {
        assert_eq!(field_values(&get(name).await.json(), "Key"), full(&[name]));
    }
    assert_eq!(get("http/a.b/Servers/0/url?raw").await.text, "x");
    for missing in ["http", "http/r", "http/r/", "http/a.b/servers/0/url", "http/none/?keys"] {
        assert_eq!(get(missing).await.status, 404, "{missing}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn nested_key_follows_changes_and_no_namespace_hides_an_inherited_one() {
    let tree = Tree::new(encrypted("http¦r¦rule"), json!({})).await;
    let (child, shadow) = (&tree.child, format!("{}/http", tree.child));
    let mut last = 0;
    let mut expect = async |value: &'static str| {
        let path = format!("/v1/kv{child}/http/r/rule?raw&index={last}");
        let response = tree.user("ada").get_from_root(&path).await;
        assert_eq!(response.text, value);
        assert_eq!(response.header("cache-control") == "no-store", !value.is_empty());
        assert!(index(&response) > last, "{value}");
        last = index(&response);
    };
    tree.publish(&tree.parent, json!({"http¦r¦rule": 1})).await;
    expect("1").await;
    tokio::join!(expect("2"), tree.publish(child, json!({"http¦r¦rule": 2})));
    tree.create(&shadow, json!({})).await.assert_field("path");
}

#[tokio::test(flavor = "multi_thread")]
async fn folder_is_handed_over_and_taken_back_without_a_failed_read() {
    for (folder, namespace) in [("orders", "orders"), ("Orders,prod", "orders/prod"), ("a/b", "a/b")] {
        let tree = Tree::parent(json!({})).await;
        let parent = &tree.parent;
        let child = format!("{parent}/{namespace}");
        let key = format!("{folder}/limit").replace('/', "¦");
        let get = async |rest: &str| {
            tree.user("pat")
                .get_from_root(&format!("/v1/kv{parent}/{folder}{rest}"))
                .await
        };
        let expect = async |value: &str| {
            let name = format!("{}/{folder}/limit", &parent[1..]);
            assert_eq!(get("/?keys").await.json(), json!([name]));
            assert_eq!(field_values(&get("?recurse").await.json(), "Key"), [name]);
            let response = get("/limit?raw").await;
            assert_eq!(response.text, value, "{folder}");
            index(&response)
        };
        tree.publish(parent, json!({&key: 1})).await;
        tree.create(&child, json!({})).await.assert_contains("SharedFolder");
        tree.publish(&child, json!({"limit": 2})).await;
        let kept = expect("1").await;

        let blocking = format!("/limit?raw&index={kept}");
        let (woken, handover) = tokio::join!(get(&blocking), tree.publish_undoable(parent, json!({&key: null})));
        assert_eq!(woken.text, "2");
        let handed_over = expect("2").await;
        assert!(handed_over > kept);
        let refused = tree.submit(parent, json!({"key": key, "value": 3})).await;
        refused.assert_contains(&format!("write limit in {child} instead"));

        tree.undo(&handover).await.assert_status(200);
        assert!(expect("1").await > handed_over);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn handover_warns_about_what_readers_would_lose() {
    let tree = Tree::parent(encrypted("child¦pin")).await;
    let (parent, child) = (&tree.parent, &tree.child);
    tree.publish(parent, json!({"child¦a": 1, "child¦b": 1, "child¦pin": 1}))
        .await;
    tree.approve_if_pending(tree.create(child, json!({})).await).await;
    tree.publish(child, json!({"a": 2, "pin": 1})).await;
    let settings = tree.namespace(parent).await;
    assert_eq!(
        field_values(&settings["effective"]["warnings"], "code"),
        ["SharedFolder"]
    );
    let delete = async |names: &[&str]| {
        let deletion = |name: &&str| json!({"key": format!("child¦{name}"), "operation": "Delete"});
        let changes: Vec<_> = names.iter().map(deletion).collect();
        tree.dry_run(parent, json!({"changes": changes})).await
    };
    delete(&["a", "b"]).await.assert_contains("also deletes child/pin");
    let handover = delete(&["a", "b", "pin"]).await;
    for warning in [
        "another value for a",
        "has not published b",
        "does not protect the secret in pin",
    ] {
        handover.assert_contains(warning);
    }
    let temporary = tree
        .publish_body(child, json!({"key": "b", "value": 1, "expiresAfter": "1h"}))
        .await;
    let refused = delete(&["a", "b", "pin"]).await;
    refused.assert_status(409);
    let id = temporary["id"].as_str().expect("an ID");
    refused.assert_contains(&format!("`kubectl confman undo {id}`"));
}

#[tokio::test(flavor = "multi_thread")]
async fn namespace_without_inheritance_neither_takes_nor_reveals_a_folder() {
    let tree = Tree::parent(json!({})).await;
    tree.publish(&tree.parent, json!({"child¦a": 1})).await;
    let governance = json!({"inherit": false, "roles": {"viewer": ["user:corp/zoe"]}});
    tree.approve_if_pending(tree.create(&tree.child, governance).await)
        .await;
    let path = format!("/v1/kv{}/a?raw", tree.child);
    assert_eq!(tree.user("pat").get_from_root(&path).await.text, "1");
    assert_eq!(tree.user("zoe").get_from_root(&path).await.status, 404);
    let handover = json!({"key": "child/a", "operation": "Delete"});
    tree.dry_run(&tree.parent, handover)
        .await
        .assert_contains("ask its team");
}

#[tokio::test(flavor = "multi_thread")]
async fn agent_has_the_node_name_that_consul_watch_asks_for() {
    let tree = Tree::parent(json!({})).await;
    let agent = tree.user("pat").get_from_root("/v1/agent/self").await;
    assert_eq!(agent.json(), json!({"Config": {"NodeName": "confman"}}));
}

#[tokio::test(flavor = "multi_thread")]
async fn spring_profile_omits_nested_spellings_of_final_keys() {
    let tree = Tree::new(json!({}), json!({})).await;
    tree.publish(&tree.parent, json!({"tls.version": 3})).await;
    tree.approve_if_pending(tree.set_final("tls.version", true).await).await;
    tree.publish(&tree.child, json!({"tls¦version": 1, "tls¦own": 1})).await;
    let folder = format!("{},child/", &tree.parent[1..]);
    let keys = tree.user("pat").get_from_root(&format!("/v1/kv/{folder}?keys")).await;
    assert_eq!(keys.json(), json!([format!("{folder}tls/own")]));
}

#[tokio::test(flavor = "multi_thread")]
async fn final_key_is_overridden_by_no_nested_spelling_and_no_namespace() {
    let tree = Tree::new(json!({}), json!({})).await;
    tree.publish(&tree.parent, json!({"tls.version": 3, "http¦rule": 3}))
        .await;
    for key in ["tls.version", "http%C2%A6rule"] {
        tree.approve_if_pending(tree.set_final(key, true).await).await;
    }
    tree.publish(&tree.child, json!({"tls¦version": 1, "tls¦own": 1})).await;
    let folder = format!("{}/", &tree.child[1..]);
    let keys = tree.user("pat").get_from_root(&format!("/v1/kv/{folder}?keys")).await;
    let expected = ["http/rule", "tls.version", "tls/own"].map(|key| format!("{folder}{key}"));
    assert_eq!(keys.json(), json!(expected));

    let hiding = tree.create(&format!("{}/http", tree.child), json!({})).await;
    assert!(
        hiding.text.contains("would hide the final key http/rule"),
        "{}",
        hiding.text
    );
    let other = tree.create(&format!("{}/https", tree.child), json!({})).await;
    other.assert_status(200);

    tree.publish(&tree.parent, json!({"HTTPS¦rule": 3})).await;
    let hidden = tree.set_final("HTTPS%C2%A6rule", true).await;
    hidden.assert_field("final");
    hidden.assert_contains("/child/https hides HTTPS/rule");
}

#[tokio::test(flavor = "multi_thread")]
async fn concurrent_final_key_and_hiding_namespace_never_both_succeed() {
    let tree = Tree::parent(json!({})).await;
    for round in 0..20 {
        let (key, path) = (format!("f{round}%C2%A6rule"), format!("{}/f{round}", tree.parent));
        assert!(tree.write(&tree.parent, &key, json!(1)).await.status < 300);
        let (marked, created) = tokio::join!(tree.set_final(&key, true), tree.create(&path, json!({})));
        let (refused, field) = if created.status == 200 {
            (marked, "final")
        } else {
            (created, "path")
        };
        refused.assert_field(field);
    }
}
