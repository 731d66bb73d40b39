//! Undo windows, schedules and freezes, from the command line through admission and the operator to a node.

use confman_crds::{ConfigNamespace, ConfigSet, PublishRequest};
use confman_operator_testing::api::{ApiExt as _, assert_contains};
use confman_operator_testing::wait::{ensure, eventually};
use confman_operator_testing::world::assert_denied;
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use serde_json::{Value, json};

use crate::cluster::{Cluster, OPS_API_KEY};
use crate::reviews::assert_shows;
use crate::terminal::Terminal;

/// Changes the spec of `payments`, and waits until the change is applied.
async fn tighten(cluster: &Cluster, spec: Value) {
    let namespaces = cluster.world.api::<ConfigNamespace>("platform").await;
    let changed = namespaces.merge("payments", &json!({"spec": spec})).await;
    let generation = changed.expect("platform governs").metadata.generation;
    let is_declared = |it: &Condition| it.reason == "Declared" && it.observed_generation == generation;
    namespaces.wait_message("payments", "it is in force", is_declared).await;
}

/// Runs `submit` as Ada, and returns the name of the request.
fn submit(terminal: &Terminal, arguments: &str) -> String {
    let output = terminal.capture(&format!("kubectl confman submit {arguments}"));
    assert_shows(&output, 0, &["0 of 1 approvals"]);
    output.0.split(':').next().expect("a name").to_owned()
}

#[tokio::test(flavor = "multi_thread")]
async fn publisher_rolls_back_alone_under_instant_rollback() {
    let cluster = Cluster::serving().await;
    let terminal = cluster.terminal();
    let confirm = |command: &str| terminal.capture_confirmed(&format!("kubectl confman {command}"));
    for value in [100, 200] {
        let name = submit(&terminal, &format!("payments/limit {value}"));
        assert_shows(&confirm(&format!("approve {name} --context bob")), 0, &["published"]);
    }
    let namespaces = cluster.world.api::<ConfigNamespace>("platform").await;
    let instant = json!({"spec": {"workflow": {"rollback": "instant"}}});
    namespaces.merge("payments", &instant).await.expect("platform governs");
    namespaces.wait_condition("payments", "GovernancePending", "True").await;
    assert_shows(&confirm("approve namespace/payments --context bob"), 0, &[]);
    namespaces.wait_condition("payments", "Ready", "True").await;

    let rollback = "kubectl confman rollback payments/limit --to-version 1";
    assert_shows(&terminal.capture(rollback), 0, &["0 of 1 approvals"]);
    assert_shows(
        &terminal.capture(&format!("{rollback} --context bob")),
        0,
        &["version 3"],
    );
    assert_shows(&terminal.capture("kubectl confman get payments/limit"), 0, &["100"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn one_user_undoes_change_within_undo_window() {
    let cluster = Cluster::serving().await;
    let terminal = cluster.terminal();
    let run = |line: &str| terminal.capture(line);
    let confirm = |command: &str| terminal.capture_confirmed(&format!("kubectl confman {command}"));
    let requests = cluster.world.api::<PublishRequest>("admin").await;
    let workflow = json!({"defaultUndoWindow": "1h", "maxUndoWindow": "2h"});
    tighten(&cluster, json!({"workflow": workflow})).await;
    let too_long = run("kubectl confman submit payments/limit 1 --undo-window 3h");
    let expected = "spec.undoWindow: 3h is longer than workflow.maxUndoWindow";
    assert_shows(&too_long, 3, &[expected]);
    let undelivered = run("kubectl confman submit payments/limit 1 --wait=delivered");
    assert_shows(&undelivered, 2, &["has no spec.projections[].rollout"]);

    // The approver undoes the second request. The first can no longer be undone, because its key has changed.
    let first = submit(&terminal, "payments/limit 1");
    let output = confirm("approve --context bob");
    assert_shows(&output, 0, &["undo window 1h", "can be undone until"]);
    let second = submit(&terminal, "payments/limit 2 --undo-window 90m --auto-undo");
    let output = confirm("approve --context bob");
    assert_shows(&output, 0, &["undo window 1h30m, automatic undo"]);
    assert_shows(&confirm(&format!("undo {first}")), 3, &["limit has changed since"]);
    let undone = confirm(&format!("undo {second} --context bob -m 'too high'"));
    assert_shows(&undone, 0, &["-2\r\n+1", "undone by user:bob", "too high"]);
    let history = run("kubectl confman history payments/limit --context bob");
    assert_shows(&history, 0, &["3 (live, undo)"]);
    assert_eq!(history.0.matches("undo").count(), 1, "{}", history.0);
    assert_eq!(run("kubectl confman get payments/limit").0, "1");
    assert_shows(&confirm(&format!("undo {second}")), 3, &["undone already"]);
    eventually("there is an Event", async || {
        let (events, _) = run("kubectl --context admin get events --field-selector reason=Undone");
        ensure(events.contains("undone by user:bob: too high"), events)
    })
    .await;

    // The status follows an undo that bypasses Kubernetes.
    let third = submit(&terminal, "payments/limit 3");
    assert_shows(&confirm("approve --context bob"), 0, &[]);
    let id = requests.must_get(&third).await.metadata.uid.expect("a UID");
    let unnamed = run(&format!("kubectl confman undo --no-kubernetes --api-key {OPS_API_KEY}"));
    // It lists the candidates, or shows the only one and cannot prompt.
    assert_shows(&unnamed, 2, &[third.as_str()]);
    let direct = confirm(&format!("undo {id} --no-kubernetes --api-key {OPS_API_KEY}"));
    assert_shows(&direct, 0, &["-3\r\n+1", "undone by key:ops"]);
    assert!(requests.wait_reason(&third, "Undone").await.contains("key:ops"));

    // The editor of a ConfigSet undoes its request, which leaves it drifted.
    let sets = cluster.world.api::<ConfigSet>("ada").await;
    let spec = json!({"namespaceRef": {"name": "payments"}, "values": {"limit": 4, "new": 1}});
    sets.must_create(json!({"metadata": {"name": "app"}, "spec": spec}))
        .await;
    sets.wait_reason("app", "WaitingForReviews").await;
    let shorter = sets.merge("app", &json!({"spec": {"undoWindow": "5m"}})).await;
    shorter.expect("ada edits");
    sets.wait_message("app", "the request is replaced", |it| {
        it.message.contains("undo window 5m")
    })
    .await;
    let name = sets.must_get("app").await.status.and_then(|status| status.request);
    let name = name.expect("a request");
    let output = confirm(&format!("approve {name} --context bob"));
    assert_shows(&output, 0, &["undo window 5m"]);
    assert_shows(&confirm(&format!("undo {name}")), 0, &["undone by user:ada"]);
    assert_contains(&sets.wait_reason("app", "Undone").await, "was undone by user:ada");
    let status = sets.must_get("app").await.status.expect("a status");
    assert_eq!(status.request.as_ref(), Some(&name));
    assert_eq!(status.drifted_keys, ["limit", "new"]);

    // One command submits an undone request again, with or without a ConfigSet.
    for undone in [&second, &name] {
        assert_shows(
            &run(&format!("kubectl confman resubmit {undone}")),
            0,
            &["0 of 1 approvals"],
        );
    }
    sets.wait_reason("app", "WaitingForReviews").await;
    assert_shows(
        &run(&format!("kubectl confman resubmit {first}")),
        3,
        &["was not undone"],
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn approved_requests_wait_for_schedule_and_freeze() {
    let cluster = Cluster::serving().await;
    let terminal = cluster.terminal();
    let run = |line: &str| terminal.capture(line);
    let confirm = |command: &str| terminal.capture_confirmed(&format!("kubectl confman {command}"));
    let requests = cluster.world.api::<PublishRequest>("admin").await;
    let namespaces = cluster.world.api::<ConfigNamespace>("platform").await;
    let past = json!({"namespaceRef": {"name": "payments"}, "key": "a", "operation": "Delete", "publishAt": "2020-01-01T00:00:00Z"});
    let refused = cluster.world.create("ada", "publishrequests", "past", past).await;
    assert_denied(refused, "spec.publishAt: 2020-01-01T00:00:00.000Z is in the past");

    let tomorrow = Timestamp::now() + SignedDuration::from_hours(24);
    let later = submit(&terminal, &format!("payments/later 1 --publish-at {tomorrow}"));
    assert_shows(&confirm("approve --context bob"), 0, &["approved; it is scheduled for"]);
    let output = run("kubectl confman review --context cleo");
    assert_shows(&output, 0, &["No request awaits your review"]);
    let output = confirm(&format!("publish {later} --context cleo"));
    assert_shows(&output, 3, &["it is scheduled for"]);

    tighten(&cluster, json!({"freeze": {"reason": "sale"}})).await;
    assert!(namespaces.wait_reason("payments", "Frozen").await.ends_with("sale"));
    requests.wait_reason(&later, "Frozen").await;
    let held = submit(&terminal, "payments/held 1");
    let output = confirm("approve --context bob");
    assert_shows(&output, 0, &["approved; /teams/payments is frozen"]);

    // Lifting the freeze needs another admin. The leader then publishes, and the statuses follow.
    let lifted = namespaces.merge("payments", &json!({"spec": {"freeze": null}})).await;
    lifted.expect("platform governs");
    namespaces.wait_condition("payments", "GovernancePending", "True").await;
    let output = confirm("approve namespace/payments --context bob");
    assert_shows(&output, 0, &["@ /governance/freeze", "its spec is applied"]);
    requests.wait_reason(&held, "Published").await;
    requests.wait_reason(&later, "Scheduled").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn reviewer_sees_and_approves_the_default_automatic_undo() {
    let cluster = Cluster::serving().await;
    let terminal = cluster.terminal();
    tighten(&cluster, json!({"workflow": {"autoUndo": true}})).await;
    for (change, has_undo) in [("payments/limit 1", true), ("payments/limit 2 --undo-window 0s", false)] {
        let name = submit(&terminal, change);
        let approved = terminal.capture_confirmed(&format!("kubectl confman approve {name} --context bob"));
        assert_shows(&approved, 0, &["published as version"]);
        assert_eq!(approved.0.contains("automatic undo"), has_undo, "{}", approved.0);
    }
}
