//! `erase`: two admins who have only Kubernetes logins remove a pasted secret.

use confman_crds::{PublishRequest, PublishRequestStatus};
use confman_operator_testing::api::ApiExt as _;
use confman_operator_testing::wait::{ensure, eventually};

use crate::cluster::{Cluster, OPS_API_KEY};
use crate::reviews::assert_shows;

const SECRET: &str = "pasted-hunter2";

/// The name or ID with which the output of `submit` starts.
fn request_name((screen, _): &(String, Option<i32>)) -> String {
    screen.split(':').next().expect("a name").to_owned()
}

/// The ID in the command that `erase` suggests to the second admin.
fn erasure_id((screen, _): &(String, Option<i32>)) -> String {
    let (_, rest) = screen.split_once(" approve pr-").expect("a command");
    format!("pr-{}", rest.split_whitespace().next().expect("a number"))
}

#[tokio::test(flavor = "multi_thread")]
async fn two_admins_erase_pasted_value_and_comments() {
    let cluster = Cluster::serving().await;
    let terminal = cluster.terminal();
    let run = |line: &str| terminal.capture(&format!("kubectl confman {line}"));
    let confirm = |line: &str| terminal.capture_confirmed(&format!("kubectl confman {line}"));
    let pasted = request_name(&run(&format!("submit payments/db {SECRET}")));
    assert_shows(&run(&format!("comment {pasted} also-{SECRET}")), 0, &[]);
    let approved = confirm(&format!("approve {pasted} -m saw-{SECRET} --context bob"));
    assert_shows(&approved, 0, &["published"]);

    let erase = "erase payments/db --version 1 --context platform";
    assert_shows(&run(erase), 3, &["it is the live value"]);
    let fixed = request_name(&run("submit payments/db harmless"));
    assert_shows(&confirm(&format!("approve {fixed} --context bob")), 0, &["version 2"]);
    assert_shows(&run("erase payments/db --version 1 --dry-run"), 3, &["cannot erase"]);
    let plan = run(&format!("{erase} --dry-run"));
    assert_shows(&plan, 0, &["version 1 of db", "Rotate the secret", &pasted]);
    for wrong in [SECRET, "delete publishrequest"] {
        assert!(!plan.0.contains(wrong), "{}", plan.0);
    }
    assert_shows(&run(erase), 2, &["add --yes"]);
    assert_shows(&run("review --all"), 0, &["No request is open"]);

    let requests = cluster.world.api::<PublishRequest>("admin").await;
    let uid = requests.must_get(&pasted).await.metadata.uid.expect("a UID");
    let requested = confirm(erase);
    assert_shows(
        &requested,
        0,
        &["version 1 of db", "user:bob", "another admin approves"],
    );
    let id = erasure_id(&requested);
    for line in ["status --context bob", "review --context bob"] {
        assert_shows(&run(line), 0, &[&id, "erase every copy"]);
    }
    assert_shows(&run(&format!("review {id} --context bob")), 0, &["Beyond reach"]);
    assert_shows(&confirm(&format!("approve {id} --context platform")), 3, &[]);
    let approved = confirm(&format!("approve {id} --context bob"));
    assert_shows(&approved, 0, &["version 1 of db", "the erasure has finished"]);
    assert_shows(&run("history payments/db"), 0, &["(erased)", "harmless"]);
    assert_shows(&run("rollback payments/db --to-version 1"), 3, &["was erased"]);
    assert_shows(&run(&format!("revert {fixed}")), 3, &["was erased"]);

    // From here on only the nodes have the request.
    requests.wait_gone(&pasted).await;
    let numbered = ["#1 user:ada", "step 1: Approved by user:bob", "Erased values"];
    assert_shows(&run(&format!("review {uid}")), 0, &numbered);
    let erase = format!("erase --request {uid} --comment 1 --step 1 --yes --context platform");
    let rejected = confirm(&format!("reject {} --context bob", erasure_id(&run(&erase))));
    assert_shows(&rejected, 0, &["comment 1 on request", "rejected"]);
    let withdrawn = run(&format!("withdraw {} --context platform", erasure_id(&run(&erase))));
    assert_shows(&withdrawn, 0, &["withdrawn"]);
    let id = erasure_id(&run(&erase));
    let direct = run(&format!("review {id} --no-kubernetes --api-key {OPS_API_KEY}"));
    assert_shows(&direct, 0, &["comment 1 on request", "audit event"]);
    assert_shows(&confirm(&format!("approve {id} --context bob")), 0, &["has finished"]);

    for line in [
        format!("review {uid}").as_str(),
        "audit payments -o json",
        "history payments/db -o json",
    ] {
        let output = run(line);
        assert_shows(&output, 0, &["erased"]);
        assert!(!output.0.contains(SECRET), "{}", output.0);
    }
    assert_shows(&run("audit --verify"), 0, &["is intact"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn applying_manifests_again_after_an_erasure_publishes_nothing() {
    let cluster = Cluster::serving().await;
    let terminal = cluster.terminal();
    let run = |line: &str| terminal.capture(&format!("kubectl confman {line}"));
    let confirm = |line: &str| terminal.capture_confirmed(&format!("kubectl confman {line}"));
    let requests = cluster.world.api::<PublishRequest>("admin").await;
    let apply = |name: &str, label: &str| {
        let request = serde_json::json!({"apiVersion": "confman.io/v1alpha1", "kind": "PublishRequest",
            "metadata": {"name": name, "labels": {label: "apps"}},
            "spec": {"namespaceRef": {"name": "payments"}, "key": "db", "text": SECRET}});
        assert_shows(
            &terminal.capture(&format!("echo '{request}' | kubectl apply -f -")),
            0,
            &[],
        );
    };
    for (name, label, decision) in [
        ("tracked", "kustomize.toolkit.fluxcd.io/name", "reject"),
        ("rejected", "team", "reject"),
        ("published", "team", "approve"),
    ] {
        apply(name, label);
        let is_accepted = |it: &PublishRequest| it.status.as_ref().is_some_and(|status| status.state.is_some());
        requests.wait_until(name, "it awaits review", is_accepted).await;
        assert_shows(&confirm(&format!("{decision} {name} --context bob")), 0, &[]);
    }
    let fixed = request_name(&run("submit payments/db harmless"));
    assert_shows(&confirm(&format!("approve {fixed} --context bob")), 0, &["version 2"]);

    let requested = run("erase payments/db --version 1 --yes --context platform");
    assert_shows(
        &requested,
        0,
        &["delete publishrequest tracked", "delete publishrequest rejected"],
    );
    assert!(
        !requested.0.contains("delete publishrequest published"),
        "{}",
        requested.0
    );
    let approved = confirm(&format!("approve {} --context bob", erasure_id(&requested)));
    assert_shows(&approved, 0, &["has finished"]);
    requests.wait_gone("published").await;
    // A request is archived only after the reconcile that could have deleted it.
    let is_settled = |status: &PublishRequestStatus| status.archived && !format!("{status:?}").contains(SECRET);
    for name in ["tracked", "rejected", fixed.as_str()] {
        let is_kept = |it: &PublishRequest| it.status.as_ref().is_some_and(is_settled);
        requests.wait_until(name, "its status is rewritten", is_kept).await;
    }

    apply("published", "team");
    requests.wait_reason("published", "AlreadyApplied").await;
    assert_shows(&run("get payments/db"), 0, &["harmless"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn retention_deletes_the_request_whose_version_it_has_removed() {
    let cluster = Cluster::serving().await;
    let terminal = cluster.terminal();
    let confirm = |line: &str| terminal.capture_confirmed(&format!("kubectl confman {line} --context bob"));
    let [pasted, previous, _] = [SECRET, "previous", "live"].map(|value| {
        let name = request_name(&terminal.capture(&format!("kubectl confman submit payments/db {value}")));
        assert_shows(&confirm(&format!("approve {name}")), 0, &["published"]);
        name
    });

    let patch = serde_json::json!({"spec": {"historyRetention": {"versions": 2, "days": 0}}});
    let patch = format!("kubectl --context platform patch confignamespace/payments --type merge --patch '{patch}'");
    assert_shows(&terminal.capture(&patch), 0, &[]);
    eventually("the retention is approved", async || {
        let (screen, code) = confirm("approve namespace/payments");
        ensure(code == Some(0), screen)
    })
    .await;

    let requests = cluster.world.api::<PublishRequest>("admin").await;
    requests.wait_gone(&pasted).await;
    requests.must_get(&previous).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn config_set_with_erased_value_is_not_resubmitted() {
    let cluster = Cluster::serving().await;
    let terminal = cluster.terminal();
    let run = |line: &str| terminal.capture(&format!("kubectl confman {line}"));
    let confirm = |line: &str| terminal.capture_confirmed(&format!("kubectl confman {line}"));
    let set = serde_json::json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfigSet", "metadata": {"name": "app"},
        "spec": {"namespaceRef": {"name": "payments"}, "values": {"db": SECRET}}});
    assert_shows(&terminal.capture(&format!("echo '{set}' | kubectl apply -f -")), 0, &[]);
    let status = |field: &str| {
        terminal
            .capture(&format!("kubectl get configset app -o jsonpath={{.status.{field}}}"))
            .0
    };
    eventually("the edit awaits review", async || {
        let state = status("requestState");
        ensure(state == "PendingReview", state)
    })
    .await;
    let name = status("request");
    let erase = format!("erase --request {name} --yes --context platform");
    assert_shows(&run(&erase), 3, &["withdraw or reject that first"]);
    assert_shows(&confirm(&format!("reject {name} --context bob")), 0, &[]);
    let approved = confirm(&format!("approve {} --context bob", erasure_id(&run(&erase))));
    assert_shows(&approved, 0, &["has finished"]);
    assert_shows(&run("resubmit app"), 3, &["values that were erased", ": db"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn text_from_standard_input_leaves_every_object_of_the_operator() {
    let cluster = Cluster::serving().await;
    let terminal = cluster.terminal();
    let confirm = |line: &str| terminal.capture_confirmed(&format!("kubectl confman {line}"));
    let status = |field: &str| {
        terminal
            .capture(&format!("kubectl get configset app -o jsonpath={{.status.{field}}}"))
            .0
    };
    let mut request = String::new();
    let mut kept = Vec::new();
    // A reviewer who types what an erasure leaves has erased nothing.
    let imitation = "fine [erased by pr-1]".to_owned();
    for value in [
        imitation,
        format!("one {SECRET}"),
        format!("two {SECRET}"),
        "harmless".to_owned(),
    ] {
        let set = serde_json::json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfigSet", "metadata": {"name": "app"},
            "spec": {"namespaceRef": {"name": "payments"}, "values": {"db": value}}});
        assert_shows(&terminal.capture(&format!("echo '{set}' | kubectl apply -f -")), 0, &[]);
        eventually("the edit awaits review", async || {
            let name = status("request");
            ensure(name != request && status("requestState") == "PendingReview", name)
        })
        .await;
        request = status("request");
        if !value.contains(SECRET) {
            kept.push(request.clone());
        }
        assert_shows(
            &confirm(&format!("approve {request} -m '{value}' --context bob")),
            0,
            &[],
        );
    }
    let objects = || {
        terminal.capture(
            "kubectl get publishrequests,configsets,confignamespaces,configmaps,events -o json --context admin",
        )
    };
    assert_shows(&objects(), 0, &[SECRET]);

    let erase = format!("echo {SECRET} | kubectl confman erase --stdin --within payments --yes --context platform");
    let requested = terminal.capture(&erase);
    assert_shows(
        &requested,
        0,
        &["version 2 of db", "version 3 of db", "the comment on step 1"],
    );
    assert!(!requested.0.contains(SECRET), "{}", requested.0);
    let approved = confirm(&format!("approve {} --context bob", erasure_id(&requested)));
    assert_shows(&approved, 0, &["has finished"]);
    eventually("no object has the text", async || {
        let (listed, code) = objects();
        ensure(code == Some(0) && !listed.contains(SECRET), listed)
    })
    .await;
    assert_shows(
        &terminal.capture(&format!("kubectl get publishrequest {}", kept.join(" "))),
        0,
        &["Published"],
    );
    assert_shows(&terminal.capture(&erase), 3, &["nothing that you can read unmasked"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn erasure_during_operator_outage_reaches_archived_requests() {
    let cluster = Cluster::serving().await;
    let terminal = cluster.terminal();
    let run = |line: &str| terminal.capture(&format!("kubectl confman {line}"));
    let confirm = |line: &str| terminal.capture_confirmed(&format!("kubectl confman {line}"));
    let [pasted, _] = [SECRET, "harmless"].map(|value| {
        let name = request_name(&run(&format!("submit payments/db {value}")));
        assert_shows(&confirm(&format!("approve {name} --context bob")), 0, &["published"]);
        name
    });
    // This object stays, so its status must be rewritten.
    let name = request_name(&run("submit payments/other fine"));
    let track = format!("kubectl label publishrequest {name} kustomize.toolkit.fluxcd.io/name=apps --context admin");
    assert_shows(&terminal.capture(&track), 0, &[]);
    assert_shows(
        &confirm(&format!("reject {name} -m not-{SECRET} --context bob")),
        0,
        &[],
    );
    let statuses = || terminal.capture("kubectl get publishrequests -o 'jsonpath={.items[*].status.diff} {..message}'");
    let wait_until_archived = async || {
        eventually("every request is archived", async || {
            let (listed, _) = terminal.capture("kubectl get publishrequests --field-selector 'status.archived!=true'");
            ensure(listed.contains("No resources found"), listed)
        })
        .await;
    };
    wait_until_archived().await;
    assert_shows(&statuses(), 0, &[&format!("not-{SECRET}")]);

    let erase = format!("echo {SECRET} | kubectl confman erase --stdin --within payments --yes --context platform");
    let id = erasure_id(&terminal.capture(&erase));
    let approve = async { assert_shows(&confirm(&format!("approve {id} --context bob")), 0, &["has finished"]) };
    cluster.without_operator(approve).await;
    let requests = cluster.world.api::<PublishRequest>("admin").await;
    requests.wait_gone(&pasted).await;
    eventually("no status has the text", async || {
        let (listed, code) = statuses();
        ensure(code == Some(0) && !listed.contains(SECRET), listed)
    })
    .await;
    wait_until_archived().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn config_set_deletes_archived_requests_beyond_its_history() {
    let cluster = Cluster::serving().await;
    let terminal = cluster.terminal();
    let mut names: Vec<String> = Vec::new();
    for edit in 0..5 {
        if edit == 4 {
            let is_archived = |it: &PublishRequest| it.status.as_ref().is_some_and(|status| status.archived);
            let requests = cluster.world.api::<PublishRequest>("admin").await;
            requests.wait_until(&names[3], "it is archived", is_archived).await;
        }
        let set = serde_json::json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfigSet", "metadata": {"name": "app"},
            "spec": {"namespaceRef": {"name": "payments"}, "values": {"size": edit}}});
        assert_shows(&terminal.capture(&format!("echo '{set}' | kubectl apply -f -")), 0, &[]);
        let name = eventually("the edit awaits review", async || {
            let (status, _) =
                terminal.capture("kubectl get configset app -o 'jsonpath={.status.request} {.status.requestState}'");
            let name = status.trim().strip_suffix(" PendingReview").map(str::to_owned);
            name.filter(|name| !names.contains(name)).ok_or(status)
        })
        .await;
        let approve = format!("kubectl confman approve {name} --context bob");
        assert_shows(&terminal.capture_confirmed(&approve), 0, &[]);
        names.push(name);
    }
    let requests = cluster.world.api::<PublishRequest>("admin").await;
    requests.wait_gone(&names[0]).await;
    requests.must_get(&names[1]).await;
}
