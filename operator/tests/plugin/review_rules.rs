//! How the plugin shows approver rules and the check of pull requests, through Kubernetes and without it.

use confman_crds::{ConfigNamespace, PublishRequest};
use confman_operator_testing::api::ApiExt as _;
use kube::ResourceExt as _;
use serde_json::{Value, json};

use crate::cluster::{Cluster, OPS_API_KEY};
use crate::reviews::assert_shows;

const RULE: &str = "1 approval from user:cleo for db.*";

#[tokio::test(flavor = "multi_thread")]
async fn unmet_rules_and_unavailable_forge_are_shown() {
    let cluster = Cluster::serving().await;
    let terminal = cluster.terminal();
    let run = |line: &str| terminal.capture(line);
    let confirm = |line: &str| terminal.capture_confirmed(&format!("kubectl confman {line}"));
    let loosen = |object: &str, spec: Value, parts: &[&str]| {
        let patch = json!({"spec": spec});
        let output = run(&format!(
            "kubectl --context platform patch {object} --type merge --patch '{patch}' && \
             kubectl --context platform wait --for condition=GovernancePending --timeout 60s {object}"
        ));
        assert_shows(&output, 0, &[]);
        assert_shows(&confirm(&format!("approve {object} --context bob")), 0, parts);
    };

    // Nothing listens at this address of the test's own network.
    let url = format!("https://{}", cluster.nodes.spare_address());
    let forges = json!({"identity": {"forges": [{"name": "git", "type": "gitea", "url": url}]}});
    loosen("confmancluster/demo", forges, &[&url, "gitea"]);
    let source = json!({"forge": "git", "repository": "shop/config", "repositoryId": 7, "branch": "main",
        "files": ["payments.yaml"], "minNativeApprovals": 1});
    let workflow = |subjects: &[&str]| json!({"workflow": {"pullRequests": source, "approvers": [{"keys": ["db.*"], "subjects": subjects}]}});
    let namespace = "confignamespace/payments";
    loosen(namespace, workflow(&["user:bob"]), &["payments.yaml"]);
    let whole_rule = ["/governance/workflow/approvers becomes:", "- \"db.*\""];
    loosen(namespace, workflow(&["user:cleo"]), &whole_rule);
    let namespaces = cluster.world.api::<ConfigNamespace>("admin").await;
    namespaces.wait_condition("payments", "Ready", "True").await;

    let set = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfigSet", "metadata": {"name": "app"},
        "spec": {"namespaceRef": {"name": "payments"}, "values": {"db.host": "db-1"}}});
    let counts = "needs 1 approval; approvals of the pull request count";
    for caller in [String::new(), format!("--api-key {OPS_API_KEY}")] {
        let plan = run(&format!("echo '{set}' | kubectl confman diff -f - {caller}"));
        assert_shows(
            &plan,
            0,
            &[counts, RULE, "1 approval in Confman", "`main` of `shop/config`"],
        );
    }

    let still_needs = format!("still needs {RULE}");
    assert_shows(&run("kubectl confman submit payments/db.host db-1"), 0, &[&still_needs]);
    let requests = cluster.world.api::<PublishRequest>("admin").await;
    let request = requests
        .list(&kube::api::ListParams::default())
        .await
        .expect("a list")
        .items
        .remove(0);
    let (name, id) = (request.name_any(), request.uid().expect("it is stored"));
    let is_unavailable = |it: &PublishRequest| {
        let mut conditions = it.status.iter().flat_map(|status| &status.conditions);
        conditions.any(|condition| condition.reason == "ForgeUnavailable")
    };
    requests
        .wait_until(&name, "the forge is unavailable", is_unavailable)
        .await;
    let (unavailable, field) = ("the forge is unavailable", format!("Still needs   {RULE}"));
    let direct = format!("--no-kubernetes --api-key {OPS_API_KEY}");
    for (line, parts) in [
        (format!("review {name}"), [unavailable, &field]),
        (format!("review {id} {direct}"), [unavailable, &field]),
        (format!("explain {name}"), [unavailable, &still_needs]),
        ("status".to_owned(), ["1 rule unmet", "ForgeUnavailable"]),
        (format!("review --all {direct}"), ["1 rule unmet", &name]),
    ] {
        assert_shows(&run(&format!("kubectl confman {line}")), 0, &parts);
    }
    assert_shows(
        &confirm("approve --context bob"),
        0,
        &["1 of 1 approvals", &still_needs],
    );
    assert_shows(&confirm("approve --context cleo"), 0, &["published as version 1"]);
}
