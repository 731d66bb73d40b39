//! Reviewing a governance loosening with the plugin. As for a publish request, the reviewer first sees what changes.

use confman_operator_testing::api::assert_contains;

use crate::cluster::Cluster;
use crate::reviews::assert_shows;

#[tokio::test(flavor = "multi_thread")]
async fn second_admin_reviews_loosening_after_seeing_it() {
    let cluster = Cluster::serving().await;
    let terminal = cluster.terminal();
    let run = |line: &str| terminal.capture(line);
    let confirm = |line: &str| terminal.capture_confirmed(line);
    let request_change = |object: &str, spec: &str| {
        let (screen, code) = run(&format!(
            "kubectl --context platform patch {object} --type merge --patch '{{\"spec\": {spec}}}' && \
             kubectl --context platform wait --for condition=GovernancePending --timeout 60s {object}"
        ));
        assert_eq!(code, Some(0), "{screen}");
    };

    // Add a root admin.
    request_change(
        "confmancluster/demo",
        r#"{"rootAdmins": ["user:platform", "user:bob", "user:cleo", "key:ops"]}"#,
    );
    let (screen, _) = run("kubectl confman review --context bob");
    assert_contains(&screen, "cluster/demo");
    assert_contains(&screen, "user:cleo becomes admin of /");
    let output = run("kubectl confman approve cluster/demo --context bob --yes --digest sha256:0");
    assert_shows(&output, 3, &["you have read sha256:0"]);
    let output = confirm("kubectl confman approve cluster/demo --context platform");
    assert_shows(&output, 3, &["nobody reviews their own request"]);
    // A user whom the nodes do not authenticate sees only what the object's status says.
    let output = confirm("CONFMAN_API_KEY=revoked kubectl confman approve cluster/demo --context bob");
    assert_shows(&output, 0, &["user:cleo becomes admin of /", "its spec is applied"]);
    assert_shows(&output, 0, &["The nodes do not show what else changes"]);
    let output = confirm("kubectl confman approve cluster/demo --context bob");
    assert_shows(&output, 4, &["cluster/demo has no pending governance change"]);

    // Add an editor, and reject that.
    request_change(
        "confignamespace/payments",
        r#"{"roles": {"editor": ["user:ada", "user:mallory"]}}"#,
    );
    let output = confirm("kubectl confman reject namespace/payments --context bob --comment 'Not her'");
    assert_shows(&output, 0, &["user:mallory becomes editor", "+"]);
    assert_shows(&output, 0, &["rejected; the current settings still apply"]);
    let output = run("kubectl confman withdraw namespace/payments");
    assert_shows(&output, 2, &["reapplying the previous spec"]);
}
