//! Released tools must accept a cluster with an owner or with `minApprovers: 0`, and their updates must erase neither.

use reqwest::Method;
use serde_json::json;

use super::shop::Shop;
use super::{PLUGIN, run_tools};
use crate::cluster::OPS_API_KEY;
use crate::reviews::assert_shows;

/// Starts a shop in which ada has published `colour` by an unreviewed request.
async fn start(has_owner: bool) -> Shop {
    let workflow = json!({"requireApproval": false, "minApprovers": 0});
    let spec = if has_owner {
        json!({"owner": "user:platform", "rootAdmins": ["key:ops"]})
    } else {
        json!({"rootAdmins": ["user:platform", "user:bob", "key:ops"],
            "defaults": {"workflow": {"requireApproval": false, "minApprovers": 1}}})
    };
    let shop = Shop::empty(spec, None).await;
    for workflow in [json!({"requireApproval": true, "minApprovers": 1}), workflow] {
        shop.set_settings(json!({"governance": {"workflow": workflow}})).await;
    }
    assert_eq!(shop.submit(json!({"value": "blue"})).await["state"], "Published");
    shop
}

async fn change_temporarily_and_undo(shop: &Shop) {
    let temporary = shop.submit(json!({"value": "red", "expiresAfter": "1h"})).await;
    shop.ada.decide(&temporary, "undo").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the released binaries, which `make upgrades` builds"]
async fn every_tool_accepts_unreviewed_requests() {
    for has_owner in [true, false] {
        let shop = start(has_owner).await;
        let mut runs = run_tools(&shop).await;
        change_temporarily_and_undo(&shop).await;
        shop.submit(json!({"value": "green"})).await;
        // Early plugins cannot list a temporary change, reviewed or not.
        let later = run_tools(&shop).await.into_iter();
        runs.extend(later.filter(|run| !run.command.starts_with(PLUGIN) || run.command.contains("--verify")));
        for run in runs {
            assert_eq!(run.code, Some(0), "{}: {}", run.command, run.screen);
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the released binaries, which `make upgrades` builds"]
async fn update_by_released_client_keeps_owner_and_zero_approvers() {
    let shop = start(true).await;
    let terminal = shop.cluster.terminal();
    let (printed, _) = terminal.capture(&format!("{PLUGIN} --version"));
    let client = shop
        .ada
        .with_client_of(printed.split_whitespace().last().expect("a version"));

    let mut identity = client.get("/admin/identity").await;
    identity.as_object_mut().expect("an object").remove("owner");
    identity["aliases"]["user:corp/eve"] = json!("user:eve");
    client.send(Method::PUT, "/admin/identity", identity).await;
    let mut settings = client.get("/namespaces/shop").await["settings"].take();
    settings["description"] = json!("the shop");
    client.send(Method::PUT, "/namespaces/shop", settings).await;
    if terminal.capture(&format!("{PLUGIN} freeze --help")).1 == Some(0) {
        let freeze = format!("{PLUGIN} freeze /shop -m sale --no-kubernetes --api-key {OPS_API_KEY}");
        assert_shows(&terminal.capture(&freeze), 0, &["is frozen"]);
    }

    assert_eq!(shop.settings().await["governance"]["workflow"]["minApprovers"], 0);
    assert_eq!(shop.ada.get("/whoami").await["clusterOwner"], "user:platform");
}

#[tokio::test(flavor = "multi_thread")]
async fn only_current_clients_get_every_event_of_unreviewed_requests() {
    let shop = start(true).await;
    change_temporarily_and_undo(&shop).await;
    let export = shop.export("/audit?full=true&allTimes=true").await;
    assert!(export.contains(r#""filtered":true}"#), "{export}");
    for shown in ["requestId", "config.unreviewed"] {
        assert_eq!(export.matches(shown).count(), 1, "{export}");
    }
    let verify = format!("kubectl confman audit / --verify --api-key {OPS_API_KEY}");
    let expected = [", 0 of them not shown", "Requests published without review: 3."];
    assert_shows(&shop.cluster.terminal().capture(&verify), 0, &expected);
}

#[tokio::test(flavor = "multi_thread")]
async fn partial_verification_does_not_report_zero_unreviewed_requests() {
    let shop = start(true).await;
    let empty = json!({"governance": {}});
    shop.ada.send(Method::PUT, "/namespaces/other", empty).await;
    for (arguments, expected) in [
        ("/shop/", "without review: at least "),
        ("/other/ -o json", r#""unreviewedRequests": null"#),
    ] {
        let verify = format!("kubectl confman audit {arguments} --verify --api-key {OPS_API_KEY}");
        assert_shows(&shop.cluster.terminal().capture(&verify), 0, &[expected]);
    }
}
