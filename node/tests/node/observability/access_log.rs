//! Tests which requests a node writes to the access log. `secret_marker` checks that for every read of a secret.

use serde_json::{Value, json};

use crate::access::identity::{TokenIssuer, cluster, cluster_with_admins};
use crate::harness::cluster::Cluster;
use crate::harness::http::ApiClient;

pub(crate) fn access_lines(cluster: &Cluster, event: &str) -> Vec<Value> {
    let log = cluster.log(0);
    let lines = log.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
    lines
        .filter(|line| line["target"] == "confman::access" && line["event"] == event)
        .collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn refusals_are_logged_in_every_protocol_but_plain_and_missing_values_are_not() {
    let tokens = TokenIssuer::new();
    let cluster = cluster(&tokens).await;
    let [ada, bob, eve] = ["ada", "bob", "eve"].map(|name| tokens.api(&cluster, name));
    ada.put_namespace("/top", json!({})).await;
    ada.put_namespace("/top/app", json!({})).await;
    let change = json!({"namespace": "/top/app", "key": "port", "value": 1});
    let request = ada.post("/publish-requests", change).await.json();
    ada.decide(&request, "approve").await.assert_status(403);
    bob.decide(&request, "approve").await.assert_status(200);
    for path in [
        "/config/top/app/port",
        "/config/top/app?values=true",
        "/effective/top/app",
    ] {
        ada.get(path).await.assert_status(200);
    }
    for path in ["/config/top/app/missing", "/effective/top/app/missing"] {
        ada.get(path).await.assert_status(404);
    }
    assert!(access_lines(&cluster, "secret-read").is_empty());
    let refused = access_lines(&cluster, "refused");
    assert_eq!(refused.len(), 1, "{refused:?}");
    assert_eq!(refused[0]["reason"], "selfApproval");

    for (path, query, reason) in [
        ("/api/v1/config/top/app/port", "", "hidden"),
        ("/api/v1/watch/top/app", "", "hidden"),
        ("/api/v1/search/top/app", "?q=hunter2", "hidden"),
        ("/spring/top/app/default", "", "hidden"),
        ("/v1/kv/top/app/port", "", "forbidden"),
        ("/azure/top-app/kv", "", "forbidden"),
    ] {
        eve.get_from_root(&format!("{path}{query}")).await;
        let line = access_lines(&cluster, "refused").pop().expect("a line");
        assert_eq!(line["request"], format!("GET {path}"));
        assert_eq!(line["principal"], "user:corp/eve", "{line}");
        assert_eq!(line["reason"], reason, "{line}");
        assert!(line["address"].is_string(), "{line}");
    }
    assert!(!cluster.log(0).contains("hunter2"));
}

#[tokio::test(flavor = "multi_thread")]
async fn repeated_bad_token_is_counted_at_shutdown_and_never_shown() {
    let (mut cluster, _, _) = cluster_with_admins().await;
    let stranger = ApiClient::anonymous(cluster.http_address(0));
    for _ in 0..3 {
        stranger
            .get_from_root("/v1/kv/port?token=hunter2")
            .await
            .assert_status(403);
    }
    cluster.process(0).stop("TERM").await;
    let mut lines = access_lines(&cluster, "unauthenticated");
    lines.retain(|line| line["request"] == "GET /v1/kv/port");
    let counts: Vec<_> = lines.iter().filter_map(|line| line["count"].as_u64()).collect();
    assert_eq!(counts, [1, 2], "{lines:?}");
    assert!(!cluster.log(0).contains("hunter2"));
}
