//! `offboard`, for teams that were onboarded with and without `--adopt`.

use confman_operator_testing::api::ApiExt as _;
use confman_operator_testing::kubernetes;
use confman_operator_testing::wait::{ensure, eventually};
use confman_operator_testing::world::World;
use k8s_openapi::api::apps::v1::Deployment;
use k8s_openapi::api::core::v1::ConfigMap;
use serde_json::{Value, json};

use crate::cluster::Cluster;
use crate::reviews::{assert_shows, screen_and_code};
use crate::terminal::Terminal;

fn run_suggestion_as_bob(terminal: &Terminal, screen: &str, redirection: &str) -> (String, Option<i32>) {
    let command = screen.lines().find(|line| line.ends_with("--approve")).expect(screen);
    let line = format!("{command} --context bob {redirection}");
    tokio::task::block_in_place(|| screen_and_code(&terminal.run_with_input(&line, "y\ny\ny")))
}

fn saved_config_map(terminal: &Terminal) -> Value {
    serde_yaml::from_str(&terminal.capture("cat maps.yaml").0).expect("one document")
}

async fn onboard_and_offboard(flags: &str, config_map: &str) {
    let cluster = Cluster::serving().await;
    let namespace = kubernetes::create_namespace(&kubernetes::client("admin").await).await;
    let team = World { namespace };
    team.bind_role("cluster-admin", &["bob"]).await;
    cluster.world.bind_role("cluster-admin", &["bob"]).await;
    let _operator = team.run_operator_for(&cluster.world, &cluster.nodes, true).await;
    let (maps, deployments) = (
        team.api::<ConfigMap>("admin").await,
        team.api::<Deployment>("admin").await,
    );
    let (data, labels) = (json!({"LEVEL": "info", "ZIP": "01234"}), json!({"app": "web"}));
    maps.must_create(json!({"metadata": {"name": "env"}, "data": data}))
        .await;
    let container = json!({"name": "app", "image": "web", "envFrom": [{"configMapRef": {"name": "env"}}]});
    let deployment = json!({"metadata": {"name": "web"}, "spec": {"replicas": 1, "selector": {"matchLabels": labels},
        "template": {"metadata": {"labels": labels}, "spec": {"containers": [container]}}}});
    deployments.must_create(deployment).await;
    let terminal = Terminal::new(&team.namespace, cluster.nodes.http_url(0));
    let home = &cluster.world.namespace;
    let run = |line: &str| {
        terminal.capture(&format!(
            "kubectl confman --context platform --confman {home}/demo {line}"
        ))
    };
    let get = |what: &str| terminal.capture(&format!("kubectl --context admin get {what}")).0;

    assert_shows(&run("offboard /teams/shop"), 4, &["is not onboarded"]);
    let applied = run(&format!(
        "onboard /teams/shop web --editors devs --reviewers leads {flags} --apply"
    ));
    assert_shows(&run_suggestion_as_bob(&terminal, &applied.0, ""), 0, &["is onboarded"]);
    eventually("the rollout is in effect", async || {
        let stages = get("confignamespace shop -o jsonpath='{.status.rollout.stages}'");
        ensure(stages.contains("canary"), stages)
    })
    .await;
    let spec = deployments.must_get("web").await.spec;

    let preview = eventually("the onboarding has settled", async || {
        let preview = run("offboard /teams/shop > maps.yaml");
        if preview.1 == Some(3) {
            Err(preview)
        } else {
            Ok(preview)
        }
    })
    .await;
    assert_shows(&preview, 0, &["commit the printed ConfigMaps"]);
    let printed = saved_config_map(&terminal);
    assert_eq!(printed["data"], data);
    assert_eq!(
        printed["metadata"],
        json!({"name": config_map, "namespace": team.namespace})
    );

    assert_shows(&run("offboard /teams/shop --approve"), 3, &["nothing is submitted yet"]);
    let applied = run("offboard /teams/shop --apply > maps.yaml");
    assert_shows(&applied, 0, &["Waiting for approval", "patched"]);
    assert_eq!(saved_config_map(&terminal), printed);
    assert_shows(&run("offboard /teams/shop --approve"), 3, &["you submitted this"]);
    let approved = run_suggestion_as_bob(&terminal, &applied.0, "> maps.yaml");
    assert_shows(&approved, 0, &["[y/N]", "is offboarded"]);
    assert_eq!(saved_config_map(&terminal), printed);

    assert_eq!(json!(maps.must_get(config_map).await.data), data);
    assert_eq!(deployments.must_get("web").await.spec, spec);
    let marks = get("configmaps,deployments -o jsonpath='{.items[*].metadata.annotations}'");
    assert!(!marks.contains("confman.io/"), "{marks}");
    let left = get("confignamespaces,configsets,roles,rolebindings,configmaps -o name");
    for name in ["confman-configmaps-shop", "/confman-deploys\n", "env-adoption"] {
        assert!(!left.contains(name), "{left}");
    }
    assert!(
        !left.contains("confman.io/shop") && !left.contains("/confman-evict\n"),
        "{left}"
    );
    assert_eq!(
        get(&format!(
            "-n {home} confmancluster demo -o jsonpath='{{.spec.delegations}}'"
        )),
        ""
    );
    assert_shows(&run("export /teams/shop --format json"), 0, &["01234"]);
    assert_shows(&run("offboard /teams/shop --apply"), 0, &["nothing was changed"]);
    // It fails only because the operator and admission run without pods here.
    assert_shows(&run("doctor"), 1, &["no rollout that has lost its ConfigNamespace"]);

    let again = run("onboard /teams/shop web --editors devs --reviewers leads --adopt --apply");
    assert_shows(&run_suggestion_as_bob(&terminal, &again.0, ""), 0, &["is onboarded"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn adopted_config_map_is_handed_back_after_one_approval() {
    Box::pin(onboard_and_offboard("--adopt", "env")).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn config_map_that_accepts_deploys_is_handed_back() {
    Box::pin(onboard_and_offboard("--adopt --accept-deploys", "env")).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn projected_config_map_is_handed_back_after_one_approval() {
    Box::pin(onboard_and_offboard("", "shop-live")).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn temporary_value_is_not_handed_back() {
    let cluster = Cluster::serving().await;
    let terminal = cluster.terminal();
    assert_shows(
        &terminal.capture("kubectl confman submit payments/enabled false --expires-after 1h"),
        0,
        &[],
    );
    assert_shows(
        &terminal.capture_confirmed("kubectl confman approve --context bob"),
        0,
        &["published"],
    );
    let refused = terminal.capture("kubectl confman --context platform offboard /teams/payments --apply");
    assert_shows(&refused, 3, &["temporary change of enabled"]);
}
