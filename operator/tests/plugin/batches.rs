//! `review` and `approve` with many requests: several names, a label selector or `-A`.

use confman_crds::{ConfigNamespace, ConfigSet, PublishRequest};
use confman_operator_testing::api::ApiExt as _;
use confman_operator_testing::wait::{ensure, eventually};
use confman_operator_testing::world::World;
use serde_json::{Value, json};

use crate::cluster::{Cluster, OPS_API_KEY};
use crate::reviews::assert_shows;
use crate::terminal::Terminal;

/// Returns the value that the nodes serve, if there is one.
fn published(terminal: &Terminal, path: &str) -> Option<String> {
    let line = format!("kubectl confman get /teams/{path} --no-kubernetes --api-key {OPS_API_KEY}");
    let (screen, code) = terminal.capture(&line);
    assert!(matches!(code, Some(0 | 4)), "{screen}");
    (code == Some(0)).then(|| screen.trim().to_owned())
}

/// Submits a change of `payments`, and returns the request's name and digest.
fn submit(terminal: &Terminal, arguments: &str) -> (String, String) {
    let (screen, _) = terminal.capture(&format!(
        "kubectl confman submit payments/{arguments} -o json 2>/dev/null"
    ));
    let object: Value = serde_json::from_str(&screen).expect("JSON");
    let text = |pointer: &str| {
        object
            .pointer(pointer)
            .and_then(Value::as_str)
            .expect("a text")
            .to_owned()
    };
    (text("/metadata/name"), text("/status/digest"))
}

/// Declares a service that needs two approvals, and applies Ada's `ConfigSet` for it.
async fn add_service(cluster: &Cluster, terminal: &Terminal, name: &str, tier: &str, port: u16) {
    let mut spec = World::payments_spec();
    spec["path"] = json!(format!("/teams/{name}"));
    spec["workflow"]["minApprovers"] = json!(2);
    let created = cluster.world.create("platform", "confignamespaces", name, spec).await;
    created.expect("platform governs");
    let namespaces = cluster.world.api::<ConfigNamespace>("admin").await;
    namespaces.wait_condition(name, "Ready", "True").await;

    let set = json!({"metadata": {"name": name, "labels": {"tier": tier}},
        "spec": {"namespaceRef": {"name": name}, "values": {"port": port}}});
    let applied = cluster.world.post("ada", "configsets", set.to_string(), "").await;
    applied.expect("ada edits");
    let sets = cluster.world.api::<ConfigSet>("admin").await;
    eventually("the set's request can be reviewed", async || {
        let request = sets.must_get(name).await.status.and_then(|status| status.request);
        let request = request.ok_or_else(|| "it has no request".to_owned())?;
        let (screen, code) = terminal.capture(&format!("kubectl confman review {request} --context bob"));
        ensure(code == Some(0), screen)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn one_command_for_each_reviewer_publishes_the_selected_config_sets() {
    let cluster = Cluster::serving().await;
    let terminal = cluster.terminal();
    let run = |line: &str| terminal.capture(&format!("kubectl confman {line}"));
    let confirm = |line: &str| terminal.capture_confirmed(&format!("kubectl confman {line}"));
    let ports = || ["cart", "shop", "search", "ledger"].map(|name| published(&terminal, &format!("{name}/port")));
    for (name, tier, port) in [
        ("cart", "web", 4317),
        ("shop", "web", 4317),
        ("search", "web", 4318),
        ("ledger", "db", 4317),
    ] {
        Box::pin(add_service(&cluster, &terminal, name, tier, port)).await;
    }

    let review = run("review -l tier=web --context bob");
    assert_shows(
        &review,
        0,
        &["Change 1 of 2, in 2 requests", "Change 2 of 2, in 1 request", "+4318"],
    );
    assert!(
        review.0.matches("+4317").count() == 1 && !review.0.contains("ledger"),
        "{}",
        review.0
    );
    let others = run("review -l tier!=web --context bob");
    assert_shows(&others, 0, &["Change 1 of 1, in 1 request", "/teams/ledger"]);
    assert_shows(&run("review -l 'a b' --context bob"), 2, &["--selector"]);

    // Nothing is approved unread, nor by the requester.
    assert_shows(&run("approve -l tier=web --context bob"), 2, &["--yes --digest"]);
    assert_shows(&run("approve -l tier=web --yes --context bob"), 2, &["--digest"]);
    assert_shows(
        &confirm("approve -l tier=web"),
        4,
        &["skipped", "no selected request awaits"],
    );

    let first = confirm("approve -l tier=web --context bob");
    assert_shows(&first, 0, &["Approve 3 requests?", "1 of 2 approvals"]);
    assert_eq!(ports(), [None, None, None, None]);
    assert_shows(&confirm("approve -l tier=web --context bob"), 4, &["skipped"]);

    // Cleo has rights in one Kubernetes namespace only, and starts from another.
    let namespace = &cluster.world.namespace;
    let second = confirm(&format!(
        "approve -A -l tier=web --context cleo -n default --confman {namespace}/demo"
    ));
    assert_shows(&second, 0, &["Approve 3 requests?", &format!("{namespace}/")]);
    let expected = [Some("4317"), Some("4317"), Some("4318"), None];
    assert_eq!(ports(), expected.map(|port| port.map(str::to_owned)));
}

#[tokio::test(flavor = "multi_thread")]
async fn refused_request_hides_no_other() {
    let cluster = Cluster::serving().await;
    let terminal = cluster.terminal();
    let value = |key: &str| published(&terminal, &format!("payments/{key}"));

    // The first request outdates the second, and the third does not exist.
    let [first, late, last] = ["limit 1", "limit 2", "size 3"].map(|change| submit(&terminal, change).0);
    let output = terminal.capture_confirmed(&format!(
        "kubectl confman approve {first} {late} typo {last} --context bob"
    ));
    assert_shows(
        &output,
        4,
        &["Approve 3 requests?", "failed typo", &format!("failed {late}")],
    );
    assert_eq!(
        (value("limit").as_deref(), value("size").as_deref()),
        (Some("1"), Some("3"))
    );

    // A script approves only the digests that it gives.
    let [(read, digest), (unread, _)] = ["read 4", "unread 5"].map(|change| submit(&terminal, change));
    let line =
        format!("kubectl confman approve {unread} {read} --yes --digest {digest} --context bob -o json 2>/dev/null");
    let (screen, code) = terminal.capture(&line);
    let report: Value = serde_json::from_str(&screen).expect("one JSON document");
    let result = |index: usize| ["name", "result"].map(|field| report["items"][index][field].clone());
    assert_eq!(
        [result(0), result(1)],
        [[json!(unread), json!("failed")], [json!(read), json!("approved")]]
    );
    assert_eq!(
        (code, value("read").as_deref(), value("unread")),
        (Some(3), Some("4"), None)
    );
}

#[tokio::test(flavor = "multi_thread")]
#[cfg_attr(not(target_os = "linux"), ignore = "it uses the options of util-linux's script")]
async fn request_that_is_replaced_during_the_prompt_is_refused() {
    let cluster = Cluster::serving().await;
    let terminal = cluster.terminal();
    let requests = cluster.world.api::<PublishRequest>("admin").await;
    let apply = async |name: &str, value: u32| {
        let spec = json!({"namespaceRef": {"name": "payments"}, "key": name, "operation": "Put", "value": value});
        eventually("the name is free", async || {
            cluster.world.create("ada", "publishrequests", name, spec.clone()).await
        })
        .await;
        let is_accepted = |request: &PublishRequest| request.status.as_ref().is_some_and(|it| it.digest.is_some());
        requests.wait_until(name, "it is accepted", is_accepted).await;
    };
    let await_screen = async |text: &str| {
        eventually(&format!("the screen shows {text}"), async || {
            let (screen, _) = terminal.capture("cat screen");
            if screen.contains(text) { Ok(screen) } else { Err(screen) }
        })
        .await
    };
    Box::pin(apply("swapped", 1)).await;
    Box::pin(apply("kept", 2)).await;

    let _approval = terminal.start(
        "mkfifo answer; exec 3<>answer; exec script --quiet --flush --command \
         'kubectl confman approve swapped kept --context bob; echo code $?' /dev/null <&3 >screen",
    );
    await_screen("Approve 2 requests?").await;
    requests.must_delete("swapped").await;
    Box::pin(apply("swapped", 666)).await;
    terminal.capture("echo y >answer");

    let screen = await_screen("code 3").await;
    assert!(screen.contains("failed swapped: you have read"), "{screen}");
    assert_eq!(published(&terminal, "payments/swapped"), None);
    assert_eq!(published(&terminal, "payments/kept").as_deref(), Some("2"));
}

/// Declares `/teams/PATH` with the roles of `payments` and these `settings`.
pub(crate) async fn declare(cluster: &Cluster, name: &str, path: &str, settings: &Value) {
    let mut spec = World::payments_spec();
    spec["path"] = json!(format!("/teams/{path}"));
    for (field, value) in settings.as_object().expect("fields") {
        spec[field] = value.clone();
    }
    let created = cluster.world.create("platform", "confignamespaces", name, spec).await;
    created.expect("platform governs");
    let namespaces = cluster.world.api::<ConfigNamespace>("admin").await;
    namespaces.wait_condition(name, "Ready", "True").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn batch_passes_no_freeze_rollout_or_protected_descendant() {
    let cluster = Cluster::serving().await;
    let terminal = cluster.terminal();
    let run = |line: &str| terminal.capture(&format!("kubectl confman {line}"));
    let confirm = |line: &str| terminal.capture_confirmed(&format!("kubectl confman {line}"));
    let await_rollout = async |parts: &[&str]| {
        eventually("the rollout gets there", async || {
            let (screen, _) = run("rollout status staged");
            ensure(parts.iter().all(|part| screen.contains(part)), screen)
        })
        .await;
    };
    let stages = json!([{"name": "canary", "readers": ["key:canary"], "soak": "1h"}]);
    for (name, path, settings) in [
        ("frozen", "frozen", json!({})),
        ("staged", "staged", json!({"rollout": {"stages": stages}})),
        ("parent", "parent", json!({})),
        ("prod", "parent/prod", json!({"workflow": {"minApprovers": 2}})),
    ] {
        Box::pin(declare(&cluster, name, path, &settings)).await;
    }
    assert_shows(&run("freeze frozen --until 2h -m sale --context platform"), 0, &[]);
    await_rollout(&["idle"]).await;
    assert_shows(&run("submit staged/colour red"), 0, &[]);
    assert_shows(&confirm("approve --context bob"), 0, &["published"]);
    await_rollout(&["stage canary"]).await;

    for name in ["payments", "frozen", "staged", "parent"] {
        assert_shows(&run(&format!("submit {name}/port 4317")), 0, &[]);
    }
    let first = confirm("approve -l tier!=db --context bob");
    assert_shows(&first, 0, &["Approve 4 requests?", "is frozen", "1 of 2 approvals"]);
    let ports = ["payments", "frozen", "parent"].map(|name| published(&terminal, &format!("{name}/port")));
    assert_eq!(ports, [Some("4317".to_owned()), None, None], "{}", first.0);
    await_rollout(&["stage canary", "colour", "port"]).await;
    assert_shows(&run("get staged/port"), 0, &["4317", "a rollout withholds"]);

    // Only the descendant still needs Cleo.
    let second = confirm("approve -l tier!=db --context cleo");
    assert_shows(&second, 0, &["Approve 1 request?", "published"]);
    assert_eq!(published(&terminal, "parent/prod/port").as_deref(), Some("4317"));
    assert_eq!(published(&terminal, "frozen/port"), None);
}
