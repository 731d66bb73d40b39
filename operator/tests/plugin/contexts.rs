//! `compare` and `promote` between two clusters. They share an API server, their name and their users, so that nothing but
//! the context's Kubernetes namespace tells them apart.

use confman_crds::ConfigNamespace;
use confman_operator_testing::api::ApiExt as _;
use serde_json::{Value, json};
use tokio::net::TcpListener;

use crate::cluster::Cluster;
use crate::failures::publish;
use crate::port_forward::start_proxy;
use crate::reviews::assert_shows;

/// Starts a cluster with the sensitive key `token` and these values.
async fn cluster_with(values: &[&str]) -> Cluster {
    let cluster = Cluster::serving().await;
    cluster.world.bind_role("confman-reach-nodes", &["ada", "bob"]).await;
    let schema = json!({"properties": {"token": {"x-confman-sensitive": true}}});
    let namespaces = cluster.world.api::<ConfigNamespace>("platform").await;
    let patch = json!({"spec": {"schema": {"inline": schema.to_string()}}});
    let generation = namespaces
        .merge("payments", &patch)
        .await
        .expect("platform governs")
        .metadata
        .generation;
    let is_bound = |it: &ConfigNamespace| it.status.iter().any(|it| it.observed_generation == generation);
    namespaces.wait_until("payments", "the schema is bound", is_bound).await;
    let terminal = cluster.terminal();
    for value in values {
        assert_shows(
            &terminal.capture(&format!("kubectl confman submit payments/{value}")),
            0,
            &[],
        );
        let approved = terminal.capture_confirmed("kubectl confman approve --context bob");
        assert_shows(&approved, 0, &["published"]);
    }
    cluster
}

#[tokio::test(flavor = "multi_thread")]
async fn values_are_compared_and_promoted_between_contexts() {
    let token = "token vault://payments/db#token --secret-ref";
    let staging = Box::pin(cluster_with(&["limit 2000", "host db-1", token])).await;
    let prod = Box::pin(cluster_with(&["limit 1000", token])).await;
    let (server, _proxy) = start_proxy(&[&staging, &prod]).await;
    let silent = TcpListener::bind("127.0.0.1:0").await.expect("a port is free");
    let silent_server = format!("http://{}", silent.local_addr().expect("it is bound"));
    let terminal = prod.terminal();
    for (context, server, user, cluster) in [
        ("staging", &server, "ada", &staging),
        ("prod", &server, "ada", &prod),
        ("prod-bob", &server, "bob", &prod),
        ("prod-mallory", &server, "mallory", &prod),
        ("silent", &silent_server, "ada", &prod),
    ] {
        terminal.add_context(context, server, user, &cluster.world.namespace);
    }
    let run = |line: &str| terminal.capture(&format!("env -u CONFMAN_URL kubectl confman {line}"));
    let not_compared = "Sensitive values are not compared between clusters: token";

    let pair = "payments --from-context staging --to-context prod";
    let output = run(&format!("compare {pair} --exit-code"));
    assert_shows(
        &output,
        7,
        &[
            "+++ /teams/payments in context prod",
            "@ limit\n-2000\n+1000",
            not_compared,
        ],
    );
    let output = run("compare /teams/payments --contexts staging,prod --exit-code");
    assert_shows(
        &output,
        7,
        &["host    \"db-1\"    (no value)", "limit   2000      1000", not_compared],
    );

    #[rustfmt::skip]
    let failures: [(&str, i32, &[&str]); 9] = [
        ("compare payments --contexts staging,typo,prod", 2, &["2000      1000", "(not read)", "context typo: "]),
        ("compare payments --contexts staging,prod-mallory --exit-code", 3, &["context prod-mallory: ", "\"mallory\""]),
        ("compare payments --contexts silent,typo --timeout 100ms", 5, &["2 of 2", "context silent: no answer"]),
        ("compare payments --contexts prod,prod", 2, &["each once"]),
        ("compare payments --contexts staging,prod --token t", 2, &["cannot be used with --token"]),
        (&format!("compare {pair} --url {server}"), 2, &["cannot be used with --url"]),
        (&format!("promote {pair} --no-kubernetes"), 2, &["cannot be used with --no-kubernetes"]),
        ("promote payments shop --context staging --to-context prod", 4, &["context prod: shop: "]),
        ("promote payments payments token --context staging --to-context prod", 3, &["neither compared nor copied"]),
    ];
    for (line, code, parts) in failures {
        assert_shows(&run(line), code, parts);
    }

    // The suggestion is for the cluster that has the request.
    let output = run("promote payments --context staging --to-context prod -r Sale --wait --timeout 1ms");
    assert_shows(
        &output,
        5,
        &["skipped: token", "`kubectl confman --context prod explain payments-"],
    );
    let approved = terminal.capture_confirmed("env -u CONFMAN_URL kubectl confman approve --context prod-bob");
    let source = "Sale; promoted from /teams/payments in context staging, cluster demo (";
    assert_shows(&approved, 0, &[source, "), at index ", "published 2 keys"]);

    let output = run("compare payments --contexts staging,prod --exit-code");
    assert_shows(
        &output,
        0,
        &["staging, prod serve the same non-sensitive values", not_compared],
    );
    let output = run("compare payments --from-context prod --to-context prod-bob");
    assert_shows(&output, 0, &["are in the same cluster", "see the same values"]);
    for (contexts, is_same) in [("staging,prod", true), ("staging,prod,prod-mallory", false)] {
        let (json, code) = run(&format!("compare payments --contexts {contexts} -o json 2>/dev/null"));
        let json: Value = serde_json::from_str(&json).expect("JSON");
        assert_eq!((&json["same"], code == Some(0)), (&json!(is_same), is_same), "{json}");
        assert_eq!((&json["items"], &json["notCompared"]), (&json!([]), &json!(["token"])));
    }
    let source_terminal = staging.terminal();
    let raise = publish(&source_terminal, "submit payments/limit 3000");
    let output = run(&format!("promote {pair} --request {raise}"));
    assert_shows(&output, 0, &["-2000", "+3000", "0 of 1 approvals"]);
    let completed = terminal.capture("exec -a kubectl_complete-confman kubectl-confman compare a --contexts prod,st");
    assert_shows(&completed, 0, &["prod,staging"]);
}
