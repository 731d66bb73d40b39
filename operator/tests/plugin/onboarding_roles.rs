//! `onboard` and `offboard` by an owner alone, and with an approver who has only Confman's roles.

use std::process::Stdio;

use confman_operator_testing::api::ApiExt as _;
use confman_operator_testing::kubernetes;
use confman_operator_testing::wait::{ensure, eventually};
use confman_operator_testing::world::World;
use k8s_openapi::api::core::v1::Pod;
use serde_json::json;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, BufReader};
use tokio_util::task::AbortOnDropHandle;

use crate::cluster::Cluster;
use crate::moving::{create_workload, deploy, wait_for};
use crate::onboarding::run_suggestion_as_bob;
use crate::reviews::{assert_shows, screen_and_code};
use crate::terminal::Terminal;

const QUICK: &str = "--soak 1s --bake 1s --apply";

/// A Kubernetes namespace without any binding, whose Deployments each have a `ConfigMap` and no replicas.
struct Shop {
    team: World,
    terminal: Terminal,
    plugin: String,
    _operator: AbortOnDropHandle<anyhow::Result<()>>,
}

impl Shop {
    async fn new(cluster: &Cluster) -> Self {
        let namespace = kubernetes::create_namespace(&kubernetes::client("admin").await).await;
        let team = World { namespace };
        let operator = team.run_operator_for(&cluster.world, &cluster.nodes, true).await;
        let terminal = Terminal::new(&team.namespace, cluster.nodes.http_url(0));
        for name in ["web", "worker", "api"] {
            deploy(&terminal, name, "1");
            create_workload(&team, name).await;
        }
        let own_account = "kubectl --context admin set serviceaccount deployment/api api";
        assert_shows(&terminal.capture(own_account), 0, &[]);
        let plugin = format!(
            "kubectl confman --context platform --confman {}/demo",
            cluster.world.namespace
        );
        Self {
            team,
            terminal,
            plugin,
            _operator: operator,
        }
    }

    #[track_caller]
    fn run(&self, arguments: &str, expected: &str) -> String {
        let result = self.terminal.capture(&format!("{} {arguments}", self.plugin));
        assert_shows(&result, 0, &[expected]);
        result.0
    }

    #[track_caller]
    fn run_with_approval(&self, arguments: &str, expected: &str) {
        let applied = self.run(arguments, "Waiting for approval");
        let approved = run_suggestion_as_bob(&self.terminal, &applied);
        assert_shows(&approved, 0, &[expected]);
        assert!(!approved.0.contains("you cannot"), "{approved:?}");
    }

    /// Bob approves, but Kubernetes forbids him the last step.
    #[track_caller]
    fn run_until_forbidden(&self, arguments: &str) {
        let approved = run_suggestion_as_bob(&self.terminal, &self.run(arguments, "Waiting for approval"));
        assert_shows(&approved, 3, &["is forbidden", "Your part is done", "--apply"]);
    }

    fn get(&self, object: &str, path: &str) -> String {
        self.terminal.capture(&query(object, path)).0
    }

    /// The preview of an offboarding is refused while any change is under way.
    async fn settle(&self, path: &str) {
        wait_for(&self.terminal, &format!("{} offboard {path}", self.plugin), "It will:").await;
    }
}

fn query(object: &str, path: &str) -> String {
    format!("kubectl --context admin get {object} -o jsonpath='{path}'")
}

#[tokio::test(flavor = "multi_thread")]
async fn owner_waits_for_a_starting_cluster_and_for_the_canary() {
    let cluster = Box::pin(Cluster::starting_for("platform")).await;
    let shop = Box::pin(Shop::new(&cluster)).await;
    assert_shows(
        &shop
            .terminal
            .capture("kubectl --context admin scale deployment web --replicas 1"),
        0,
        &[],
    );
    let pods = shop.team.api::<Pod>("admin").await;
    let ready = json!({"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}});
    wait_for(&shop.terminal, &query("pods", "{.items[*].metadata.name}"), "web-").await;
    let pod = shop.get("pods", "{.items[0].metadata.name}");
    eventually("the pod is ready", async || pods.merge_status(&pod, &ready).await).await;

    let line = format!("{} onboard /shop web --adopt --apply --timeout 10s 2>&1", shop.plugin);
    let mut running = shop.terminal.start_with(&line, Stdio::piped());
    let (mut output, mut screen) = (
        BufReader::new(running.stdout.take().expect("it is piped")),
        String::new(),
    );
    output.read_line(&mut screen).await.expect("a line");
    assert!(screen.contains("is starting"), "{screen}");
    Box::pin(cluster.serve()).await;
    output.read_to_string(&mut screen).await.expect("the rest");
    let code = running.wait().await.expect("it ends").code();
    assert_shows(
        &(screen, code),
        0,
        &["Next, edit ConfigMap web", "The canary gets", "enable-review"],
    );

    let get = |path: &str| shop.get("confignamespace shop", path);
    assert_eq!(get("{.status.watchProgress.workloads[*].name}"), "web");
    assert_eq!(get("{.status.projections[*].acceptDeploys}"), "true");
    assert_eq!(get("{.spec.workflow}"), r#"{"autoUndo":true,"defaultUndoWindow":"1h"}"#);
    shop.run("onboard /shop web --adopt --apply", "nothing was changed");
}

#[tokio::test(flavor = "multi_thread")]
async fn owner_adds_moves_and_offboards_in_one_run_each() {
    let cluster = Cluster::owned_by("platform").await;
    let shop = Box::pin(Shop::new(&cluster)).await;
    for name in ["web", "worker"] {
        shop.run(
            &format!("onboard /shop {name} --adopt {QUICK} --timeout 10s"),
            "is onboarded",
        );
        shop.settle("/shop").await;
    }
    shop.run(
        "onboard /shop/worker worker --adopt --apply --timeout 10s",
        "/shop/worker is onboarded",
    );
    assert_eq!(shop.get("configmap worker", "{.data.LEVEL} {.data.SIZE}"), "info 1");
    assert_eq!(
        shop.get("confignamespace worker", "{.status.rollout..workloads[*].name}"),
        "worker"
    );
    shop.run(
        "onboard /shop api --reader --apply --timeout 10s",
        "restarts with the address",
    );
    for path in ["/shop/worker", "/shop"] {
        shop.settle(path).await;
        shop.run(&format!("offboard {path} --apply"), "is offboarded");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_protected_child_blocks_deploys_and_is_announced_before_review_is_on() {
    let cluster = Cluster::owned_by("platform").await;
    let shop = Box::pin(Shop::new(&cluster)).await;
    let adopt = format!("onboard /shop web --adopt {QUICK} --timeout 10s");
    shop.run(&adopt, "is onboarded");
    let reader = "onboard /shop/api api --reader --apply --timeout 10s";
    shop.run(reader, "deploys to /shop pass");

    let child = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfigNamespace", "metadata": {"name": "jobs"},
        "spec": {"clusterRef": {"name": "demo", "namespace": cluster.world.namespace}, "path": "/shop/jobs"}});
    let apply = format!("echo '{child}' | kubectl --context platform create -f -");
    assert_shows(&shop.terminal.capture(&apply), 0, &[]);
    let condition = |field: &str| {
        let path = format!(r#"{{.status.conditions[?(@.type=="DeploysBlocked")].{field}}}"#);
        query("confignamespace shop", &path)
    };
    wait_for(&shop.terminal, &condition("message"), "/shop/jobs").await;

    let screen = shop.run("enable-review --admins bob --yes", "Review is on.");
    assert_eq!(screen.matches("/shop/jobs inherits").count(), 2, "{screen}");
    assert!(!screen.contains("/shop/api"), "{screen}");
    wait_for(&shop.terminal, &condition("status"), "True").await;
    let doctor = format!("{} doctor", shop.plugin);
    wait_for(&shop.terminal, &doctor, "/shop/jobs inherits").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn approver_needs_only_confmans_roles() {
    let cluster = Cluster::serving().await;
    let shop = Box::pin(Shop::new(&cluster)).await;
    shop.run_with_approval(
        &format!("onboard /shop web --adopt --accept-deploys {QUICK}"),
        "is onboarded",
    );
    for access in [
        "patch deployment/web",
        "get deployment/worker",
        "list deployments",
        "patch configmap/web",
        "get configmap/worker",
        "list pods",
        "create rolebindings",
        "impersonate serviceaccounts",
    ] {
        assert_shows(
            &shop
                .terminal
                .capture(&format!("kubectl --context bob auth can-i {access}")),
            1,
            &["no"],
        );
    }
    for arguments in [
        "onboard /shop/web web --adopt --apply",
        "onboard /shop api --reader --apply",
        "onboard /tools worker --editors user:dan --apply",
    ] {
        shop.settle("/shop").await;
        shop.run_until_forbidden(arguments);
        shop.run(arguments, "is onboarded");
    }
    for path in ["/tools", "/shop/web", "/shop"] {
        shop.settle(path).await;
        let arguments = format!("offboard {path} --apply");
        shop.run_until_forbidden(&arguments);
        shop.run(&arguments, "is offboarded");
    }
    let left = shop.get("roles,rolebindings", "{.items[*].metadata.name}");
    assert!(
        !left.contains("root-admins") && !left.contains("confman-approve"),
        "{left}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn edit_neither_blocks_the_next_onboarding_nor_is_reverted() {
    let cluster = Cluster::serving().await;
    let shop = Box::pin(Shop::new(&cluster)).await;
    shop.run_with_approval(&format!("onboard /shop web --adopt {QUICK}"), "is onboarded");
    // The team has no members, so the root admins submit and approve.
    let edit = "TMPDIR=. KUBE_EDITOR='sed -i s/info/debug/' kubectl confman --context bob edit shop";
    assert_shows(&shop.terminal.capture(edit), 0, &[]);
    assert_shows(
        &shop.terminal.capture_confirmed(&format!("{} approve", shop.plugin)),
        0,
        &["published"],
    );
    wait_for(&shop.terminal, &query("configmap web", "{.data.LEVEL}"), "debug").await;
    shop.settle("/shop").await;

    let before = shop.get("configset shop", "{.spec}");
    shop.run_with_approval("onboard /shop worker --adopt --apply", "published");
    let finish = format!("{} onboard /shop worker --adopt --apply", shop.plugin);
    wait_for(&shop.terminal, &finish, "is onboarded").await;
    assert_eq!(shop.get("configset shop", "{.spec}"), before);
    shop.run("get shop/web/LEVEL", "debug");
}

#[tokio::test(flavor = "multi_thread")]
async fn shared_login_needs_two_approvals_once_review_is_on() {
    let cluster = Cluster::owned_by("kubernetes-admin").await;
    let mut shop = Box::pin(Shop::new(&cluster)).await;
    shop.plugin = shop.plugin.replace(
        "--context platform",
        "--context admin --as kubernetes-admin --as-group system:masters",
    );
    shop.run(
        &format!("onboard /shop web --adopt {QUICK} --timeout 10s"),
        "is onboarded",
    );
    shop.settle("/shop").await;
    shop.run("enable-review --admins bob,dan --yes", "need two approvals");
    assert_eq!(
        shop.get("rolebinding confman-reviewer-root-admins", "{.subjects[*].name}"),
        "bob dan"
    );

    let second = "onboard /shop worker --adopt --accept-deploys --apply";
    let applied = shop.run(second, "need two approvals");
    assert_shows(
        &run_suggestion_as_bob(&shop.terminal, &applied),
        0,
        &["Waiting for approval"],
    );
    let approve = applied
        .lines()
        .find(|line| line.ends_with("--approve"))
        .expect("a command");
    eventually("the admins finish by taking turns", async || {
        let screens = ["dan", "bob"].map(|admin| {
            let line = format!("{approve} --context {admin}");
            tokio::task::block_in_place(|| screen_and_code(&shop.terminal.run_with_input(&line, "y\ny\ny"))).0
        });
        ensure(screens.iter().any(|it| it.contains("is onboarded")), screens.concat())
    })
    .await;
    shop.run("get shop/worker/LEVEL", "info");
}

#[tokio::test(flavor = "multi_thread")]
async fn owner_waits_only_briefly_for_unready_pods_or_a_freeze() {
    let cluster = Cluster::owned_by("platform").await;
    let shop = Box::pin(Shop::new(&cluster)).await;
    let scaled = shop
        .terminal
        .capture("kubectl --context admin scale deployment web --replicas 1");
    assert_shows(&scaled, 0, &[]);
    shop.run(
        &format!("onboard /shop web --adopt {QUICK} --timeout 5s"),
        "warning: a deploy gets no canary",
    );
    shop.run("freeze shop", "is frozen");
    let line = format!("{} onboard /shop worker --adopt --apply --timeout 5s", shop.plugin);
    assert_shows(&shop.terminal.capture(&line), 3, &["frozen"]);
}
