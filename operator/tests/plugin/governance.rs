//! Reviewing a governance loosening with the plugin. As for a publish request, the reviewer first sees what changes.

use crate::cluster::Cluster;
use crate::reviews::assert_shows;
use crate::terminal::Terminal;

#[tokio::test(flavor = "multi_thread")]
async fn second_admin_reviews_loosening_after_seeing_it() {
    let cluster = Cluster::serving().await;
    let terminal = Terminal::new(&cluster.world.namespace, cluster.nodes.http_url(0));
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
    assert!(
        screen.contains("cluster/demo") && screen.contains("user:cleo becomes admin of /"),
        "{screen}"
    );
    let output = run("kubectl confman approve cluster/demo --context bob --yes --digest sha256:0");
    assert_shows(&output, 3, &["you have read sha256:0"]);
    let output = confirm("kubectl confman approve cluster/demo --context platform");
    assert_shows(&output, 3, &["nobody reviews their own request"]);
    // A user whom the nodes do not authenticate sees only what the object's status says.
    let (screen, code) = confirm("CONFMAN_API_KEY=revoked kubectl confman approve cluster/demo --context bob");
    let is_shown =
        screen.contains("user:cleo becomes admin of /") && screen.contains("The nodes do not show what else changes");
    assert!(
        is_shown && screen.contains("its spec is applied") && code == Some(0),
        "{code:?} {screen}"
    );
    let output = confirm("kubectl confman approve cluster/demo --context bob");
    assert_shows(&output, 4, &["cluster/demo has no pending governance change"]);

    // Add an editor, and reject that.
    request_change(
        "confignamespace/payments",
        r#"{"roles": {"editor": ["user:ada", "user:mallory"]}}"#,
    );
    let (screen, code) = confirm("kubectl confman reject namespace/payments --context bob --comment 'Not her'");
    assert!(
        screen.contains("user:mallory becomes editor") && screen.contains('+'),
        "{screen}"
    );
    assert!(
        screen.contains("rejected; the current settings still apply") && code == Some(0),
        "{code:?} {screen}"
    );
    let output = run("kubectl confman withdraw namespace/payments");
    assert_shows(&output, 2, &["reapplying the previous spec"]);
}
