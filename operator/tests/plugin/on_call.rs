//! What an on-call engineer does with the plugin: standby changes, urgent requests and freezes.

use confman_operator_testing::kubernetes;
use confman_operator_testing::wait::{ensure, eventually};
use confman_operator_testing::world::World;
use serde_json::json;

use crate::cluster::Cluster;
use crate::reviews::{assert_shows, screen_and_code};

#[tokio::test(flavor = "multi_thread")]
async fn standby_change_is_activated_alone_and_urgent_request_passes_freeze() {
    let cluster = Cluster::serving().await;
    let terminal = cluster.terminal();
    let run = |line: &str| terminal.capture(&format!("kubectl confman {line}"));
    let confirm = |line: &str| terminal.capture_confirmed(&format!("kubectl confman {line}"));
    let binding = "kubectl --context admin create rolebinding platform-edit --clusterrole confman-edit --user platform";
    assert_shows(&terminal.capture(binding), 0, &[]);
    assert_shows(&run("submit payments/enabled true"), 0, &[]);
    assert_shows(&confirm("approve --context bob"), 0, &["published"]);

    let standby = "submit payments/enabled false --standby payments-off --expires-after 2h --available-for 30d";
    assert_shows(&run(standby), 0, &["0 of 1 approvals"]);
    assert_shows(
        &run("activate payments-off --context cleo"),
        4,
        &["no approved standby change"],
    );
    let approved = confirm("approve --context bob");
    assert_shows(
        &approved,
        0,
        &["any reviewer can activate it alone", "activate payments-off"],
    );
    assert_eq!(run("get payments/enabled").0, "true");
    assert_shows(&run("status"), 0, &["No request is open", "STANDBY", "payments-off"]);

    assert_shows(
        &run("activate payments-off --for 3h --context cleo"),
        3,
        &["give 1s to 2h"],
    );
    assert_shows(&run("withdraw"), 4, &["no request of yours is open"]);
    let active = run("activate payments-off --for 30m -m outage --context cleo");
    assert_shows(
        &active,
        0,
        &[
            "is active in /teams/payments until",
            "payments-off --end",
            "changes enabled",
            "+false",
        ],
    );
    assert_shows(
        &run("status --context cleo"),
        0,
        &["Now:", "Switch", "needs nobody else"],
    );
    let until = active.0.lines().find(|line| line.contains("is active in"));
    let shorter = run("activate payments-off --for 10m --context cleo");
    assert_shows(&shorter, 0, &[until.expect("it names the end")]);
    assert_shows(&run("get payments/enabled"), 0, &["false", "expires at"]);
    assert_shows(&run("history payments/enabled --context bob"), 0, &["EXPIRES"]);
    assert_shows(&run("activate --in payments"), 0, &["payments-off", "enabled", "2h"]);
    assert_shows(&run("activate payments-off --end --context cleo"), 0, &["has ended"]);
    assert_eq!(run("get payments/enabled").0, "true");

    let printed = run("activate payments-off -o json --context cleo").0;
    let id = printed.split('"').find(|word| word.starts_with("pr-")).expect("an ID");
    assert_shows(&confirm(&format!("undo {id} --context cleo")), 0, &["has ended"]);
    assert_eq!(run("get payments/enabled").0, "true");

    let frozen = run("freeze payments --until 2h -m sale --context platform");
    assert_shows(&frozen, 0, &["/teams/payments is frozen until"]);
    // Its requester and its approver are the two admins who could lift the freeze.
    assert_shows(&run("submit payments/limit 5 --urgent --context platform"), 0, &[]);
    assert_shows(
        &confirm("approve --context bob"),
        0,
        &["urgent: ", "published as version 1"],
    );

    assert_shows(&run("submit payments/retries 3 --urgent"), 0, &[]);
    let held = confirm("approve --context bob");
    assert_shows(&held, 0, &["1 other person must approve", "is frozen"]);
    assert_shows(&run("explain"), 0, &["To let it pass the freeze", "approve retries-"]);
    assert_shows(&run("review --context platform"), 0, &["retries-"]);
    assert_shows(&confirm("approve --context platform"), 0, &["published as version 1"]);
    assert_shows(
        &run("activate payments-off --context cleo"),
        3,
        &["is frozen", "unfreeze"],
    );

    let (changes, _) = run("audit payments --values --limit 1 --context bob");
    assert!(changes.contains("/retries") && changes.contains("REQUEST"), "{changes}");
    assert!(
        changes.contains("user:ada") && changes.contains("(none) → 3"),
        "{changes}"
    );
    let row = changes.lines().find(|line| line.contains("/retries")).expect("a row");
    let name = row.split_whitespace().last().expect("a request");
    assert_shows(&run(&format!("explain {name}")), 0, &["retries-", "published"]);

    let lifting = run("unfreeze payments --context platform");
    assert_shows(&lifting, 0, &["user:bob", "must approve", "approve namespace/payments"]);
    assert_shows(&lifting, 0, &["an admin of the config namespace above"]);
    assert_shows(&run("approve --context bob"), 4, &["give its name: namespace/payments"]);
    let lifted = confirm("approve namespace/payments --context bob");
    assert_shows(&lifted, 0, &["its spec is applied"]);
    eventually("the freeze is gone", async || {
        let (screen, _) = run("unfreeze payments --context platform");
        ensure(screen.contains("is not frozen"), screen)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn activation_outside_the_named_namespace_asks_or_warns() {
    let cluster = Cluster::serving().await;
    let terminal = cluster.terminal();
    let submit = "kubectl confman submit payments/enabled false --standby off --expires-after 2h";
    assert_shows(&terminal.capture(submit), 0, &[]);
    assert_shows(
        &terminal.capture_confirmed("kubectl confman approve --context bob"),
        0,
        &[],
    );
    let home = &cluster.world.namespace;
    let other = kubernetes::create_namespace(&kubernetes::client("admin").await).await;
    let activate = |namespace: &str| {
        format!("kubectl confman --context platform --confman {home}/demo -n {namespace} activate off")
    };

    let declined = tokio::task::block_in_place(|| screen_and_code(&terminal.run_with_input(&activate(&other), "n")));
    assert_shows(&declined, 1, &["nothing was changed", "--in /teams/payments"]);
    assert_shows(
        &terminal.capture(&activate(&other)),
        0,
        &["outside Kubernetes namespace", "is active"],
    );
    let ended = terminal.capture(&format!("{} --end", activate(home)));
    assert_shows(&ended, 0, &["has ended"]);
    assert!(!ended.0.contains("outside"), "{ended:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn named_namespace_chooses_among_standby_changes_of_one_name() {
    let cluster = Cluster::serving().await;
    let terminal = cluster.terminal();
    let mut spec = World::payments_spec();
    spec["path"] = json!("/search");
    let created = cluster.world.create("platform", "confignamespaces", "search", spec);
    created.await.expect("platform governs");
    let ready = "kubectl --context admin wait confignamespace/search --for condition=Ready --timeout 60s";
    assert_shows(&terminal.capture(ready), 0, &[]);
    for name in ["search", "payments"] {
        let submit = format!("kubectl confman submit {name}/enabled false --standby off --expires-after 2h");
        assert_shows(&terminal.capture(&submit), 0, &[]);
        let approved = terminal.capture_confirmed("kubectl confman approve --context bob");
        assert_shows(&approved, 0, &[]);
    }
    // The nodes retain /search, which this Kubernetes namespace then no longer declares.
    let deletion = "kubectl --context platform delete confignamespace search --timeout 60s";
    assert_shows(&terminal.capture(deletion), 0, &[]);

    let run = |line: &str| terminal.capture(&format!("kubectl confman --context platform {line}"));
    assert_shows(&run("activate off"), 2, &["more than one standby change"]);
    let activated = run(&format!("-n {} activate off", cluster.world.namespace));
    assert_shows(&activated, 0, &["is active"]);
    assert_shows(&run("get /teams/payments/enabled"), 0, &["false", "is temporary"]);
    assert_shows(&run("get /search/enabled"), 4, &[]);
}
