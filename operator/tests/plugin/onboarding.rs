//! `onboard` and `doctor` in a team's own Kubernetes namespace.

use confman_operator_testing::api::ApiExt as _;
use confman_operator_testing::kubernetes;
use confman_operator_testing::wait::eventually;
use confman_operator_testing::world::World;
use k8s_openapi::api::apps::v1::{Deployment, StatefulSet};
use k8s_openapi::api::batch::v1::CronJob;
use k8s_openapi::api::core::v1::ConfigMap;
use serde_json::json;

use crate::cluster::Cluster;
use crate::reviews::{assert_shows, screen_and_code};
use crate::terminal::Terminal;

const ONBOARD: &str = "kubectl confman --context platform onboard";
const SHOP: &str = "/teams/shop --editors devs --reviewers leads --admins owners --deployment web";

async fn create_application(team: &World) {
    let maps = team.api::<ConfigMap>("admin").await;
    maps.must_create(json!({"metadata": {"name": "env"}, "data": {"LEVEL": "info", "ZIP": "01234", "EMPTY": ""}}))
        .await;
    maps.must_create(
        json!({"metadata": {"name": "files"}, "data": {"app.yaml": "a: no\n"}, "binaryData": {"logo": "AP8="}}),
    )
    .await;
    let labels = json!({"app": "web"});
    let pod = json!({"containers": [{"name": "app", "image": "web", "envFrom": [{"configMapRef": {"name": "env"}}]}],
        "volumes": [{"name": "etc", "configMap": {"name": "files"}}]});
    let deployment = json!({"metadata": {"name": "web"}, "spec": {"replicas": 1, "selector": {"matchLabels": labels},
        "template": {"metadata": {"labels": labels}, "spec": pod}}});
    let mut stateful_set = json!({"metadata": {"name": "db"}, "spec": {"replicas": 0, "serviceName": "db",
        "selector": {"matchLabels": {"app": "db"}}, "template": {"metadata": {"labels": {"app": "db"}}, "spec": pod}}});
    // The account that the Deployment gets when it becomes a reader.
    stateful_set["spec"]["template"]["spec"]["serviceAccountName"] = json!("web");
    team.api::<Deployment>("admin").await.must_create(deployment).await;
    team.api::<StatefulSet>("admin").await.must_create(stateful_set).await;
}

/// Runs the command that `screen` suggests as bob, and confirms up to three prompts.
pub(crate) fn run_suggestion_as_bob(terminal: &Terminal, screen: &str) -> (String, Option<i32>) {
    let command = screen
        .lines()
        .find(|line| line.ends_with("--approve"))
        .expect("a command");
    let line = format!("{command} --context bob");
    tokio::task::block_in_place(|| screen_and_code(&terminal.run_with_input(&line, "y\ny\ny")))
}

/// Builds what `onboard` prints together with `web.yaml`, the Deployment from before the onboarding.
fn assert_printout_switches_the_manifest(terminal: &Terminal, onboard: &str) {
    let built = terminal.capture(&format!(
        "{onboard} > shop.yaml && sed -n 's/^#namespace| //p' shop.yaml > namespace.yaml && \
         echo 'resources: [namespace.yaml, shop.yaml, web.yaml]' > kustomization.yaml && \
         sed -n 's/^#kustomization| //p' shop.yaml >> kustomization.yaml && kubectl kustomize ."
    ));
    let expected = [
        "confman.io/canary: \"true\"",
        "confman.io/rollout: shop",
        " name: shop-live",
        "image: web",
    ];
    assert_shows(&built, 0, &expected);
}

#[tokio::test(flavor = "multi_thread")]
async fn two_commands_move_a_deployment_and_a_stalled_team_resumes() {
    let cluster = Cluster::serving().await;
    let namespace = kubernetes::create_namespace(&kubernetes::client("admin").await).await;
    let team = World { namespace };
    team.bind_role("cluster-admin", &["bob"]).await;
    let _operator = team.run_operator_for(&cluster.world, &cluster.nodes, true).await;
    create_application(&team).await;
    let terminal = Terminal::new(&team.namespace, cluster.nodes.http_url(0));
    // Other tests have clusters on this API server.
    let onboard = format!("{ONBOARD} --confman {}/demo", cluster.world.namespace);
    let run = |line: &str| terminal.capture(line);
    let uses = "kubectl --context admin get deployment web -o jsonpath='{..configMapRef.name} {..configMap.name}'";

    let printed = run(&format!(
        "{onboard} {SHOP} > shop.yaml && kubectl config use-context platform && kubectl apply --dry-run=server -f shop.yaml && \
         sed -En 's/^# +(kubectl .* patch (confmancluster|deployment) .*)/\\1 --dry-run=server/p' shop.yaml | bash -e && \
         kubectl config use-context ada"
    ));
    let accepted = ["configset.confman.io/shop created", "demo patched", "web patched"];
    assert_shows(&printed, 0, &accepted);

    let refused = run(&format!("{onboard} /teams/shop --editors devs --deployment db"));
    assert!(refused.0.contains("db is a StatefulSet"), "{refused:?}");

    assert_shows(
        &run("kubectl --context admin get deployment web -o yaml > web.yaml"),
        0,
        &[],
    );
    let applied = run(&format!("{onboard} {SHOP} --apply"));
    assert_shows(&applied, 0, &["cluster/demo, by another root admin (user:bob)"]);
    assert_eq!(run(uses).0, "env files");
    let own = run(&format!("{onboard} /teams/shop --deployment web --approve"));
    assert!(own.1 != Some(0) && own.0.contains("you submitted this"), "{own:?}");
    let outsider = run(&format!("{} {SHOP} --apply", onboard.replace("platform", "mallory")));
    assert!(outsider.0.contains("Ask a root admin"), "{outsider:?}");
    let approved = run_suggestion_as_bob(&terminal, &applied.0);
    assert_shows(&approved, 0, &["published 5 keys", "/teams/shop is onboarded"]);
    assert_eq!(run(uses).0, "shop-live shop-live");
    let options = "kubectl --context admin get confignamespace shop -o jsonpath='{.spec.workflow}'";
    assert_eq!(run(options).0.trim(), r#"{"autoUndo":true,"defaultUndoWindow":"1h"}"#);
    let projected = json!(team.api::<ConfigMap>("admin").await.must_get("shop-live").await);
    let data = json!({"LEVEL": "info", "ZIP": "01234", "EMPTY": "", "app.yaml": "a: no\n"});
    assert_eq!(
        (&projected["data"], &projected["binaryData"]),
        (&data, &json!({"logo": "AP8="}))
    );

    assert_printout_switches_the_manifest(&terminal, &format!("{onboard} {SHOP}"));
    let again = run(&format!("{onboard} {SHOP} --apply"));
    assert_shows(&again, 0, &["nothing was changed"]);
    let doctor = "kubectl confman --context platform doctor";
    let healthy = [
        "have their Kubernetes roles",
        "Deployment web mounts ConfigMap shop-live",
        "minReadySeconds: 15",
        "only crashes and the readiness probe count",
        "no rollout that has lost its ConfigNamespace",
    ];
    // It fails only because the operator and admission run without pods here.
    assert_shows(&run(doctor), 1, &healthy);

    // A team lead, who is no admin of Confman, declares another path on their own.
    let lead = "--context admin --as lead --as-group owners";
    let spec = json!({"clusterRef": {"name": "demo", "namespace": cluster.world.namespace}, "path": "/teams/tools",
        "roles": {"editor": ["group:interns"]}});
    let object = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfigNamespace", "metadata": {"name": "tools"}, "spec": spec});
    let stalled = run(&format!(
        "echo '{object}' | kubectl {lead} create -f - && kubectl {lead} wait --for condition=Stalled confignamespace/tools && \
         kubectl --context admin annotate deployment web confman.io/rollout- && \
         kubectl --context admin delete rolebinding confman-rollout confman-evict && {doctor}"
    ));
    let fixes = [
        "patch confmancluster demo",
        "annotate confignamespace tools confman.io/governance-stamp=again",
        "--clusterrole=confman-edit --group=interns",
        "--clusterrole=confman-rollout --serviceaccount=confman-system:confman-operator",
        "--clusterrole=confman-evict",
        "annotate deployment web confman.io/rollout=shop",
    ];
    assert_shows(&stalled, 1, &fixes);
    let (_, objects) = stalled.0.split_once("\nNamespace").expect("the last section");
    assert!(!objects.contains("FAILED"), "missing pieces only warn: {objects}");
    let applied = run(&format!("{onboard} /teams/tools --editors interns --apply"));
    assert_shows(&applied, 0, &["confignamespace/tools patched"]);
    assert_shows(
        &run_suggestion_as_bob(&terminal, &applied.0),
        0,
        &["/teams/tools is onboarded"],
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn stateful_set_moves_and_a_team_admin_adds_a_reader() {
    let cluster = Cluster::serving().await;
    let namespace = kubernetes::create_namespace(&kubernetes::client("admin").await).await;
    let team = World { namespace };
    team.bind_role("cluster-admin", &["bob"]).await;
    let _operator = team.run_operator_for(&cluster.world, &cluster.nodes, true).await;
    create_application(&team).await;
    let terminal = Terminal::new(&team.namespace, cluster.nodes.http_url(0));
    let run = |line: &str| terminal.capture(line);
    let get = |object: &str, path: &str| run(&format!("kubectl --context admin get {object} -o jsonpath='{path}'")).0;

    let onboard = format!("{ONBOARD} --confman {}/demo /teams/shop", cluster.world.namespace);
    let missing = run(&format!("{onboard} cache --admins owners"));
    assert!(missing.0.contains("no Deployment or StatefulSet cache"), "{missing:?}");
    let applied = run(&format!("{onboard} db --admins owners --apply"));
    assert_shows(&applied, 0, &["StatefulSet db is unchanged so far"]);
    let approved = run_suggestion_as_bob(&terminal, &applied.0);
    assert_shows(&approved, 0, &["StatefulSet db restarts with ConfigMap shop-live"]);
    assert_eq!(get("statefulset db", "{..configMap.name}"), "shop-live");

    // The lead is an admin of the path. The deployer has no Confman role, and so cannot read the cluster.
    let deployer = "--context admin --as deployer";
    team.bind_role("confman-view", &["deployer"]).await;
    let lead = "--context admin --as lead --as-group owners";
    let allow = "kubectl --context admin create role workloads --verb get,patch --resource deployments,configmaps && \
                 kubectl --context admin create rolebinding workloads --role workloads --group owners --user deployer";
    assert_shows(&run(allow), 0, &[]);
    let hidden = run(&format!(
        "kubectl {deployer} -n {} get confmancluster demo",
        cluster.world.namespace
    ));
    assert_shows(&hidden, 1, &["is forbidden"]);
    let reader = format!("kubectl confman {lead} onboard /teams/shop deploy/web --reader");
    let deploying = reader.replace(lead, deployer);
    assert_shows(&run(&format!("{reader} --apply")), 3, &["ServiceAccount default"]);
    assert_eq!(get("confignamespace shop", "{.spec.roles.viewer[*]}"), "");
    let follow_advice = format!("{reader} 2>&1 | sed -n 's/^  kubectl -n /kubectl --context admin -n /p' | bash -e");
    assert_shows(&run(&follow_advice), 0, &["serviceaccount/web created"]);
    let subject = format!("serviceaccount:{}/web", team.namespace);
    assert_shows(&run(&deploying), 0, &[&subject, "approve namespace/shop"]);
    let waiting = ["another admin of /teams/shop", "Deployment web is unchanged so far"];
    assert_shows(&run(&format!("{reader} --apply")), 0, &waiting);
    assert_eq!(get("deployment web", "{..volumes[*].name}"), "etc");

    let approved = terminal.capture_confirmed("kubectl confman --context bob approve namespace/shop");
    assert_shows(&approved, 0, &["its spec is applied"]);
    assert_shows(
        &run(&format!("{deploying} --apply")),
        0,
        &["Deployment web restarts with the address"],
    );
    assert_eq!(get("deployment web", "{..serviceAccountToken.audience}"), "confman");
    let url = get("confignamespace shop", "{.status.connection.url}");
    let variables = get("deployment web", "{..env[*].value}");
    assert!(
        url.starts_with("http") && variables.ends_with(&url),
        "{url} {variables}"
    );
    let ca = get("confignamespace shop", "{.status.connection.caConfigMap}");
    assert_eq!(get("deployment web", "{..sources[*].configMap.name}"), ca);
    assert_shows(&run(&format!("{reader} --apply")), 0, &["nothing was changed"]);

    // The deployer could add no canary. Appending its stage needs no approval.
    assert_shows(
        &run(&format!("{reader} --soak 1m --apply")),
        0,
        &["confignamespace/shop patched", "is onboarded"],
    );
    assert_eq!(
        get("confignamespace shop", "{.status.rollout.stages[*].name}"),
        "canary canary-2"
    );

    // The account has its role now, so the printed patch of a second workload is due.
    let printed = run(&format!(
        "{onboard} sts/db --reader | sed -En 's/^# +(kubectl .* patch statefulset .*)/\\1 --context admin/p' | bash -e"
    ));
    assert_shows(&printed, 0, &["db patched"]);
    assert_shows(
        &run(&format!("{onboard} sts/db --reader --apply")),
        0,
        &["nothing was changed"],
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn adopted_config_maps_keep_their_bytes_and_get_later_keys() {
    let cluster = Cluster::serving().await;
    let namespace = kubernetes::create_namespace(&kubernetes::client("admin").await).await;
    let team = World { namespace };
    team.bind_role("cluster-admin", &["bob"]).await;
    let _operator = team.run_operator_for(&cluster.world, &cluster.nodes, true).await;
    let maps = team.api::<ConfigMap>("admin").await;
    let originals = [
        json!({"metadata": {"name": "env"}, "data": {"LEVEL": "info", "MOTD": "hello ".repeat(5000)}}),
        json!({"metadata": {"name": "files"}, "data": {"LEVEL": "debug", "hosts": "allow 192.0.2.1\n".repeat(65_000)},
            "binaryData": {"logo": "AP8="}}),
    ];
    for original in &originals {
        maps.must_create(original.clone()).await;
    }
    let labels = json!({"app": "web"});
    let containers = json!([{"name": "app", "image": "web", "envFrom": [{"configMapRef": {"name": "env"}}]}]);
    let pod = json!({"containers": containers, "volumes": [{"name": "etc", "configMap": {"name": "files"}}]});
    // No kubelet runs here, so only a workload without replicas lets a rollout pass.
    let web = json!({"metadata": {"name": "web"}, "spec": {"replicas": 0, "selector": {"matchLabels": labels},
        "template": {"metadata": {"labels": labels}, "spec": pod}}});
    let report = json!({"metadata": {"name": "report"}, "spec": {"schedule": "@daily", "suspend": true,
        "jobTemplate": {"spec": {"template": {"spec": {"containers": containers, "restartPolicy": "Never"}}}}}});
    team.api::<Deployment>("admin").await.must_create(web).await;
    team.api::<CronJob>("admin").await.must_create(report).await;
    let terminal = Terminal::new(&team.namespace, cluster.nodes.http_url(0));
    let run = |line: &str| terminal.capture(line);
    let get_template = "kubectl --context admin get deployment web -o jsonpath='{.spec.template}'";
    let template = run(get_template);

    let onboard = format!("{ONBOARD} --confman {}/demo {SHOP} --adopt", cluster.world.namespace);
    assert_shows(&run(&format!("{onboard} -o json | grep -c confman.io/adopt")), 0, &[]);
    let applied = run(&format!("{onboard} --soak 1s --bake 1s --apply"));
    assert_shows(
        &applied,
        0,
        &["used by Deployment web, CronJob report", "configset/shop-2 created"],
    );
    let approved = run_suggestion_as_bob(&terminal, &applied.0);
    assert_shows(&approved, 0, &["ConfigMap env is adopted", "files/KEY"]);
    assert_eq!(run(get_template), template);
    for (name, original) in ["env", "files"].into_iter().zip(&originals) {
        let stored = json!(maps.must_get(name).await);
        let is_same = stored["data"] == original["data"] && stored["binaryData"] == original["binaryData"];
        assert!(is_same, "the content of {name} has changed");
    }

    let edited = run(
        r#"kubectl --context platform patch configset shop --type merge -p '{"spec": {"values": {"env/NEW": "on"}}}' &&
           kubectl --context admin wait --for jsonpath='{.status.requestState}'=PendingReview configset/shop"#,
    );
    assert_shows(&edited, 0, &[]);
    let request = run("kubectl --context admin get configset shop -o jsonpath='{.status.request}'").0;
    assert_shows(
        &terminal.capture_confirmed(&format!("kubectl confman --context bob approve {request}")),
        0,
        &[],
    );
    eventually("the new key is in its ConfigMap", async || {
        let value = json!(maps.must_get("env").await)["data"]["NEW"].clone();
        if value == "on" { Ok(()) } else { Err(value) }
    })
    .await;
    assert!(json!(maps.must_get("files").await)["data"]["NEW"].is_null());
    assert_shows(&run(&format!("{onboard} --apply")), 0, &["nothing was changed"]);
}
