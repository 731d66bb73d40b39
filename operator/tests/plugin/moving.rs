//! `onboard` gives a workload a path of its own.

use confman_api::setting_name::to_stored;
use confman_operator_testing::api::ApiExt as _;
use confman_operator_testing::kubernetes;
use confman_operator_testing::wait::{ensure, eventually};
use confman_operator_testing::world::World;
use k8s_openapi::api::apps::v1::Deployment;
use serde_json::json;

use crate::cluster::Cluster;
use crate::onboarding::run_suggestion_as_bob;
use crate::reviews::assert_shows;
use crate::terminal::Terminal;

/// No kubelet runs here, so only a workload without replicas lets a rollout pass.
pub(crate) async fn create_workload(team: &World, name: &str) {
    let labels = json!({"app": name});
    let container = json!({"name": "app", "image": "app", "envFrom": [{"configMapRef": {"name": name}}]});
    let deployment = json!({"metadata": {"name": name}, "spec": {"replicas": 0, "selector": {"matchLabels": labels},
        "template": {"metadata": {"labels": labels}, "spec": {"containers": [container]}}}});
    team.api::<Deployment>("admin").await.must_create(deployment).await;
}

pub(crate) fn deploy(terminal: &Terminal, name: &str, size: &str) {
    let map = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name},
        "data": {"LEVEL": "info", "SIZE": size}});
    assert_shows(
        &terminal.capture(&format!("echo '{map}' | kubectl --context admin apply -f -")),
        0,
        &[],
    );
}

pub(crate) async fn wait_for(terminal: &Terminal, line: &str, text: &str) {
    eventually(text, async || {
        let (screen, _) = terminal.capture(line);
        ensure(screen.contains(text), screen)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn workload_moves_to_its_own_path_with_its_hotfix_and_merge_base() {
    let cluster = Cluster::serving().await;
    let namespace = kubernetes::create_namespace(&kubernetes::client("admin").await).await;
    let team = World { namespace };
    team.bind_role("cluster-admin", &["bob"]).await;
    let _operator = team.run_operator_for(&cluster.world, &cluster.nodes, true).await;
    let terminal = Terminal::new(&team.namespace, cluster.nodes.http_url(0));
    let run = |line: &str| terminal.capture(line);
    let get = |object: &str, path: &str| format!("kubectl --context admin get {object} -o jsonpath='{path}'");
    let plugin = format!(
        "kubectl confman --context platform --confman {}/demo",
        cluster.world.namespace
    );
    let status = format!("{plugin} rollout status shop");
    for name in ["web", "worker"] {
        deploy(&terminal, name, "1");
        create_workload(&team, name).await;
        let applied = run(&format!(
            "{plugin} onboard /teams/shop {name} --admins owners --adopt --accept-deploys --soak 1s --bake 1s --apply"
        ));
        assert_shows(&applied, 0, &["has no readiness probe", "only crashes"]);
        assert_eq!(applied.0.contains("a path of its own"), name == "worker", "{applied:?}");
        assert_shows(&run_suggestion_as_bob(&terminal, &applied.0), 0, &["is onboarded"]);
        wait_for(&terminal, &status, "idle").await;
    }

    let onboard = format!("{plugin} onboard /teams/shop/worker worker --adopt");
    assert_shows(&run(&onboard), 0, &["moves from /teams/shop", "--apply"]);
    let applied = run(&format!("{onboard} --apply"));
    assert_shows(&applied, 0, &["Waiting for approval", "user:bob", "for acceptDeploys"]);

    // The old path still delivers a hotfix, and the move does not go on without it.
    let hotfix = json!({"apiVersion": "confman.io/v1alpha1", "kind": "PublishRequest", "metadata": {"name": "hotfix"},
        "spec": {"namespaceRef": {"name": "shop"}, "key": to_stored("worker/LEVEL"), "operation": "Put", "value": "hotfix"}});
    assert_shows(
        &run(&format!("echo '{hotfix}' | kubectl --context platform create -f -")),
        0,
        &[],
    );
    wait_for(&terminal, &get("publishrequest hotfix", "{.status}"), "PendingReview").await;
    assert_shows(
        &run_suggestion_as_bob(&terminal, &applied.0),
        3,
        &["would no longer reach it"],
    );
    assert_shows(
        &terminal.capture_confirmed("kubectl confman --context bob approve hotfix"),
        0,
        &[],
    );
    let content = get("configmap worker", "{.data.LEVEL} {.data.SIZE}");
    wait_for(&terminal, &content, "hotfix 1").await;
    wait_for(&terminal, &status, "idle").await;
    assert_shows(
        &run_suggestion_as_bob(&terminal, &applied.0),
        3,
        &["values have changed"],
    );

    let template = get("deployment worker", "{.spec.template}");
    let before = run(&template);
    assert_shows(&run(&format!("{onboard} --apply")), 0, &["Waiting for approval"]);
    assert_shows(
        &run_suggestion_as_bob(&terminal, &applied.0),
        0,
        &["/teams/shop/worker is onboarded"],
    );
    let path = get("configmap worker", r"{.metadata.annotations.confman\.io/path}");
    wait_for(&terminal, &path, "/teams/shop/worker").await;
    wait_for(
        &terminal,
        &get("configmap worker-adoption", "{..ownerReferences[0].name}"),
        "worker",
    )
    .await;
    let settings = "{.spec.projections[*].configMapName} {.spec.rollout..workloads[*].name} {.spec.rollout.bake}";
    assert_eq!(run(&get("confignamespace shop", settings)).0, "web web 1s");
    assert_eq!(run(&get("confignamespace worker", settings)).0, "worker worker 1s");
    assert_shows(&run(&format!("{onboard} --apply")), 0, &["nothing was changed"]);
    assert_eq!(run(&template), before);

    deploy(&terminal, "worker", "2");
    wait_for(&terminal, &content, "hotfix 2").await;

    // The new path inherits the keys of the old one, and does not block its deploys.
    deploy(&terminal, "web", "2");
    wait_for(&terminal, &get("configmap web", "{.data.LEVEL} {.data.SIZE}"), "info 2").await;
}
