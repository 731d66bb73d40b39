//! The commands in a cluster that one owner runs, and the step that turns review on.

use confman_crds::{ConfigNamespace, ConfmanCluster};
use confman_operator_testing::api::ApiExt as _;
use confman_operator_testing::wait::{ensure, eventually};
use serde_json::json;

use crate::cluster::Cluster;
use crate::reviews::assert_shows;
use crate::terminal::Terminal;

/// Starts a cluster that `platform` owns, with the namespace `/shop`, where Ada is an editor.
pub(crate) async fn start_owned_shop() -> Cluster {
    let cluster = Box::pin(Cluster::owned_by("platform")).await;
    let spec = json!({"clusterRef": {"name": "demo"}, "path": "/shop", "roles": {"editor": ["user:ada"]}});
    let created = cluster.world.create("platform", "confignamespaces", "shop", spec).await;
    created.expect("platform governs");
    let namespaces = cluster.world.api::<ConfigNamespace>("admin").await;
    namespaces.wait_condition("shop", "Ready", "True").await;
    let clusters = cluster.world.api::<ConfmanCluster>("admin").await;
    clusters.wait_condition("demo", "ReviewOff", "True").await;
    cluster
}

#[track_caller]
fn as_owner(terminal: &Terminal, arguments: &str, code: i32, parts: &[&str]) -> String {
    let output = terminal.capture(&format!("kubectl confman --context platform {arguments}"));
    assert_shows(&output, code, parts);
    for wrong in ["0 of 0", "already published", "another admin approves"] {
        assert!(!output.0.contains(wrong), "{}", output.0);
    }
    output.0
}

#[tokio::test(flavor = "multi_thread")]
async fn owner_changes_values_alone() {
    let cluster = start_owned_shop().await;
    let terminal = &cluster.terminal();
    terminal.capture("echo colour=red > app.env");
    for (arguments, shown) in [
        ("status", "Review is off: user:platform owns"),
        ("recover", "Review is off"),
        ("whoami", "enable-review --admins"),
        ("submit shop/db pasted-by-mistake --dry-run", "would need no review"),
        ("submit shop/db pasted-by-mistake", "published as version 1"),
        ("submit shop/db harmless --wait --timeout 30s", "published as version 2"),
        ("submit shop/db harmless", "live already"),
        ("erase shop/db --version 1 --yes --timeout 2m", "Rotate the secret"),
        ("submit shop/db other", "published as version 3"),
        ("rollback shop/db --to-version 2", "published"),
        ("import shop --from-file app.env", "published"),
        ("delete shop/colour", "published"),
        ("freeze shop", "is frozen"),
        ("submit shop/db later", "frozen"),
        ("unfreeze shop", "is not frozen"),
    ] {
        as_owner(terminal, arguments, 0, &[shown]);
    }
    eventually("the end of the freeze publishes it", async || {
        let value = as_owner(terminal, "get shop/db", 0, &[]);
        ensure(value.contains("later"), value)
    })
    .await;

    // The exit code is that of a test setup without Deployments.
    let (checks, _) = terminal.capture("kubectl confman --context platform doctor");
    assert!(checks.contains("WARNING  review is off"), "{checks}");
    assert!(
        !checks.contains("break-glass") && !checks.contains("fewer than two"),
        "{checks}"
    );

    assert_shows(
        &terminal.capture("kubectl confman submit shop/limit 1"),
        0,
        &["0 of 1 approvals"],
    );
    eventually("only Ada's request is open", async || {
        let (screen, _) = terminal.capture("kubectl confman explain");
        ensure(screen.contains("grant user:ada that role"), screen)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn review_is_turned_on_once_and_the_new_admin_can_approve() {
    let cluster = start_owned_shop().await;
    let terminal = &cluster.terminal();
    as_owner(terminal, "enable-review --admins platform --yes", 3, &["two people"]);
    as_owner(
        terminal,
        "enable-review --admins kubernetes-admin --yes",
        3,
        &["not a person"],
    );
    // The name waits for approval, which `--yes` then skips.
    as_owner(
        terminal,
        "enable-review --admins dan",
        0,
        &["demo-root-admins-reviewer created", "Review is still off"],
    );
    let by_editor = terminal.capture("kubectl confman enable-review --admins ada --yes");
    assert_shows(&by_editor, 3, &["Ask the owner"]);

    let enable = "enable-review --admins dan --yes";
    let shown = [
        "three days",
        "Review is on.",
        "No ConfigMap accepts deploys",
        r#"admins: ["dan"]"#,
    ];
    as_owner(terminal, enable, 0, &shown);
    assert!(!as_owner(terminal, enable, 0, &["Review is on."]).contains("rolebinding/"));
    as_owner(terminal, "enable-review --admins cleo --yes", 3, &["nobody was added"]);
    let clusters = cluster.world.api::<ConfmanCluster>("admin").await;
    assert_eq!(clusters.must_get("demo").await.spec.root_admins, ["user:dan"]);
    assert!(!as_owner(terminal, "status", 0, &[]).contains("Review is off"));

    let binding = "rolebinding demo-root-admins-reviewer";
    let added = terminal.capture(&format!("kubectl --context admin set subject {binding} --user former"));
    assert_shows(&added, 0, &[]);
    let (checks, _) = terminal.capture("kubectl confman --context platform doctor");
    assert!(checks.contains("still include former"), "{checks}");
    as_owner(terminal, "enable-review", 0, &["demo-root-admins-reviewer patched"]);
    let (subjects, _) = terminal.capture(&format!(
        "kubectl --context admin get {binding} -o jsonpath='{{.subjects[*].name}}'"
    ));
    assert_eq!(subjects, "dan platform");

    as_owner(terminal, "submit shop/limit 1", 0, &["0 of 1 approvals"]);
    let approved = terminal.capture_confirmed("kubectl confman approve --context dan");
    assert_shows(&approved, 0, &["published as version 1"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn misspelt_admin_is_corrected_and_review_turns_on_with_the_approval() {
    let cluster = start_owned_shop().await;
    let terminal = &cluster.terminal();
    let awaited = "approved by 1 more person out of user:dann";
    as_owner(
        terminal,
        "enable-review --admins dann",
        0,
        &["Review is still off", awaited],
    );
    as_owner(terminal, "status", 0, &[awaited, "approve confmancluster/demo"]);
    as_owner(terminal, "submit shop/limit 1", 0, &["published as version 1"]);

    as_owner(terminal, "enable-review --admins dan", 0, &["out of user:dan."]);
    let clusters = cluster.world.api::<ConfmanCluster>("admin").await;
    assert_eq!(clusters.must_get("demo").await.spec.root_admins, ["user:dan"]);
    let approved = terminal.capture_confirmed("kubectl confman approve cluster/demo --context dan");
    assert_shows(&approved, 0, &["user:dan becomes admin of /"]);
    assert!(!approved.0.contains("do not show"), "{}", approved.0);

    as_owner(terminal, "enable-review", 0, &["Review is on."]);
    as_owner(terminal, "submit shop/limit 2", 0, &["0 of 1 approvals"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn verification_counts_unreviewed_requests_exactly_only_for_the_whole_log() {
    let cluster = start_owned_shop().await;
    let terminal = &cluster.terminal();
    as_owner(terminal, "submit shop/limit 1 --expires-after 1h", 0, &["published"]);
    let whole = [", 0 of them not shown", "Requests published without review: 1."];
    as_owner(terminal, "audit / --verify", 0, &whole);
    as_owner(terminal, "audit /shop/ --verify", 0, &["without review: at least 1"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn eks_owner_onboards_and_turns_review_on_with_session_arns() {
    const ROLE: &str = "arn:aws:sts::111122223333:assumed-role/AWSReservedSSO_Admin_2c3d";
    let spec = json!({"owner": format!("user:kubernetes/{ROLE}/ann-example.com"), "identity": {"preset": "EKS"}});
    let cluster = Box::pin(Cluster::starting_with(spec)).await;
    Box::pin(cluster.serve()).await;
    let terminal = cluster.terminal();
    let ann = format!("kubectl confman --context admin --as {ROLE}/ann-example.com --as-group system:masters");
    let ben = format!("kubectl confman --context admin --as {ROLE}/ben-example.com");
    let enable = format!("enable-review --admins {ROLE}/ben-example.com --yes");

    assert_shows(&terminal.capture(&format!("{ann} onboard /shop --apply")), 0, &[]);
    for (arguments, shown) in [
        ("submit shop/limit 1", "published as version 1"),
        (&enable, "Review is on."),
        ("submit shop/limit 2", "0 of 1 approvals"),
    ] {
        assert_shows(&terminal.capture(&format!("{ann} {arguments}")), 0, &[shown]);
    }
    let approved = terminal.capture_confirmed(&format!("{ben} approve"));
    assert_shows(&approved, 0, &["published as version 2"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn refused_bootstrap_stalls_the_cluster_and_ends_onboarding() {
    let cluster = Box::pin(Cluster::starting_with(
        json!({"owner": "user:minikube-user", "rootAdmins": ["user:ada"]}),
    ))
    .await;
    cluster.world.start_node(&cluster.nodes).await;
    let clusters = cluster.world.api::<ConfmanCluster>("admin").await;
    clusters.wait_condition("demo", "Stalled", "True").await;
    as_owner(
        &cluster.terminal(),
        "onboard /shop --apply --timeout 1s",
        3,
        &["cannot start", "add a second personal account"],
    );
}
