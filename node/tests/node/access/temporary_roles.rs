//! Tests that reads follow roles that end, and roles that are no longer inherited.

use confman_core::ids::Timestamp;
use confman_launcher::wait::{ensure, eventually};
use confman_node::time::now;
use serde_json::{Value, json};

use crate::harness::http::streaming_client;
use crate::inheritance::tree::{Tree, encrypted, users};

/// The governance fields that give Carl a role for so long.
fn ending_in(millis: i64) -> Value {
    let until = Timestamp::from_millis(now().as_millis() + millis);
    json!({"temporaryRoles": [{"role": "secretReader", "subject": "user:corp/carl", "until": until}]})
}

#[tokio::test(flavor = "multi_thread")]
async fn reads_end_with_a_temporary_role_without_a_further_write() {
    let tree = Tree::new(encrypted("pw"), json!({})).await;
    tree.publish(&tree.parent, json!({"pw": "swordfish", "port": 80})).await;
    let read = |key: &str| tree.user("carl").get(&format!("/effective{}/{key}", tree.child));

    let granted = tree.update(&tree.child, ending_in(3_600_000)).await;
    granted.assert_status(202);
    tree.approve_if_pending(granted).await;
    read("pw").await.assert_contains("swordfish");
    // Other tests share the node, and give Carl roles too.
    let find_role = async || {
        let caller = tree.user("carl").get("/whoami").await.json();
        let mut roles = caller["roles"].as_array().expect("roles").iter();
        roles.find(|role| role["namespace"] == tree.child.as_str()).cloned()
    };
    assert!(find_role().await.expect("a role")["until"].is_string());

    tree.update(&tree.child, ending_in(1_000)).await.assert_status(200);
    eventually("the role has ended", async || {
        let status = read("port").await.status;
        ensure(status == 404, status)
    })
    .await;
    read("pw").await.assert_status(404);
    assert_eq!(find_role().await, None);
}

#[tokio::test(flavor = "multi_thread")]
async fn open_streams_long_polls_and_stale_reads_end_with_a_temporary_role() {
    let tree = Tree::new(json!({}), json!({})).await;
    let (carl, child) = (tree.user("carl"), &tree.child);
    tree.publish(child, json!({"colour": "teal"})).await;
    tree.govern(child, ending_in(3_600_000)).await;

    let address = tree.cluster().http_address(0);
    let stream = streaming_client().get(format!("http://{address}/api/v1/watch{child}?values=true"));
    let stream = stream.bearer_auth(tree.token("carl")).send().await.expect("an answer");
    let first = carl.get(&format!("/config{child}/colour")).await;
    first.assert_contains("teal");
    let long_poll = format!("/config{child}/colour?wait=20s&index={}", first.index());
    let stale = format!("/effective{child}?consistency=stale");
    carl.get(&stale).await.assert_contains("teal");

    let polling = async { carl.get(&long_poll).await };
    let ending = async {
        tree.update(child, ending_in(500)).await.assert_status(200);
        eventually("a stale read is refused", async || {
            let status = carl.get(&stale).await.status;
            ensure(status == 404, status)
        })
        .await;
        tree.publish(child, json!({"colour": "crimson"})).await;
    };
    let (polled, ()) = tokio::join!(Box::pin(polling), Box::pin(ending));

    // A 304 would move the client's index past a change that it never got.
    polled.assert_status(404);
    let events = stream.text().await.expect("the stream ends");
    assert!(
        events.contains("access-lost") && !events.contains("crimson"),
        "{events}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn namespace_with_its_own_roles_keeps_inherited_values_and_hides_from_the_old_team() {
    let tree = Tree::new(json!({}), json!({})).await;
    tree.publish(&tree.parent, json!({"port": 8080})).await;
    let handover = json!({"inheritRoles": false, "roles": {"admin": users(&["nia"])}});
    tree.govern(&tree.child, handover).await;

    let read = |name: &str| tree.user(name).get(&format!("/effective{}/port", tree.child));
    for name in ["nia", "bob"] {
        read(name).await.assert_contains("8080");
    }
    read("amy").await.assert_status(404);
    let listed = tree.user("amy").get("/namespaces").await;
    listed.assert_status(200);
    listed.assert_omits(&tree.child);
}

#[tokio::test(flavor = "multi_thread")]
async fn dry_run_names_who_loses_access_and_changes_nothing() {
    let own_roles = json!({"editor": users(&["dan", "eve"]), "secretReader": users(&["dan"])});
    let tree = Tree::new(json!({}), json!({})).await;
    tree.govern(&tree.child, json!({"roles": own_roles})).await;
    tree.govern(&tree.child, ending_in(3_600_000)).await;
    let before = tree.namespace(&tree.child).await;
    let path = format!("/namespaces{}?dryRun=true", tree.child);

    // Eve is an editor of the parent too, so she loses nothing.
    let body = json!({"governance": {"roles": {"editor": users(&["dan"])}}});
    let report = tree.user("amy").put(&path, body).await.json();
    assert_eq!(
        report["accessLosses"],
        json!([
            {"subject": "user:corp/carl", "role": "secretReader", "losesSecrets": true, "waitsForApproval": false},
            {"subject": "user:corp/dan", "role": "editor", "remainingRole": "editor", "losesSecrets": true,
                "waitsForApproval": false},
        ]),
        "{report}"
    );

    let mut body = json!({"governance": before["settings"]["governance"]});
    body["governance"]["inheritRoles"] = json!(false);
    let report = tree.user("amy").put(&path, body).await.json();
    assert_eq!(
        report["accessLosses"][0],
        json!({"subject": "user:corp/amy", "role": "admin", "losesSecrets": false, "waitsForApproval": true}),
        "{report}"
    );
    assert_eq!(tree.namespace(&tree.child).await["revision"], before["revision"]);
}
