//! Tests of the plan, against objects held as JSON.

mod adoptions;
mod canaries;
mod deploys;
mod readers;
mod rebuilds;

use std::collections::BTreeMap;

use clap::Parser;
use confman_api::ids::{NamespacePath, Period};
use confman_api::value::ConfigValue;
use confman_crds::{ConfigSet, WorkloadKind};
use confman_translate::users::User;
use confman_translate::workload::KINDS;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::consumers::Consumers;
use super::input::{ExistingPath, Input, Onboard, TokenIssuer};
use super::observe::State;
use super::plan::Plan;
use super::planner::plan;
use super::pod_admission::PodAdmission;
use super::progress::{Step, next_step};
use super::workload::Workload;
use super::write::Write;
use super::{checks, print};
use crate::client::user::KubernetesUser;
use crate::failure::{Failure, FailureKind};

const ARGS: &str = "/teams/shop --editors devs --reviewers leads --admins owners --deployment web";
const POD: &str = "/spec/template/spec";

#[derive(Parser)]
struct CommandLine {
    #[command(flatten)]
    args: Onboard,
}

fn input(line: &str) -> Input {
    let parsed = CommandLine::try_parse_from(format!("onboard {line}").split(' '));
    Input {
        args: parsed.expect("valid arguments").args,
        namespace: "shop".to_owned(),
        name: "shop".to_owned(),
        cluster_name: "demo".to_owned(),
        cluster_namespace: "config".to_owned(),
        operator_namespace: "confman-system".to_owned(),
        user: KubernetesUser {
            name: "ann".to_owned(),
            groups: Vec::new(),
        },
        is_unreviewed: false,
        admin_paths: vec![NamespacePath::root()],
        existing_paths: Vec::new(),
        live_digests: BTreeMap::new(),
        permanent_keys: Vec::new(),
        undo_window: Some(Period::from_secs(3600)),
        must_protect_inherited: false,
        deploying_ancestor: None,
        token_issuer: TokenIssuer::Url("https://kubernetes.default.svc".to_owned()),
    }
}

/// Stands in for the API server.
struct Objects(Vec<Value>);

impl Objects {
    /// A Deployment that takes its variables from one `ConfigMap`, and mounts another.
    fn new() -> Self {
        let pod = json!({"serviceAccountName": "web",
            "containers": [{"name": "app", "envFrom": [{"secretRef": {"name": "db"}}, {"configMapRef": {"name": "env"}}],
                "env": [{"name": "L", "valueFrom": {"configMapKeyRef": {"name": "env", "key": "LEVEL"}}}]}],
            "volumes": [{"name": "etc", "configMap": {"name": "files"}}]});
        let mut objects = Self(vec![
            json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfmanCluster",
                "metadata": {"name": "demo", "namespace": "config"},
                "spec": {"image": "node", "rootAdmins": ["user:ann", "user:bob", "key:ops"],
                    "delegations": [{"kubernetesNamespace": "bank", "paths": ["/teams/bank"]}]}}),
            json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web", "namespace": "shop"},
                "spec": {"selector": {}, "template": {"spec": pod}}}),
        ]);
        objects.add_config_map("env", json!({"data": {"LEVEL": "info", "ZIP": "01234"}}));
        objects.add_config_map(
            "files",
            json!({"data": {"app.yaml": "\u{feff}a: 1\n"}, "binaryData": {"logo": "AP8="}}),
        );
        objects
    }

    fn add_config_map(&mut self, name: &str, mut map: Value) {
        (map["apiVersion"], map["kind"], map["metadata"]["name"]) = (json!("v1"), json!("ConfigMap"), json!(name));
        self.0.push(map);
    }

    /// Writes the `ConfigMap` as the operator would once the `ConfigSet` is approved.
    fn project(&mut self) {
        let spec = self.get("ConfigSet", "shop")["spec"].clone();
        let map = json!({"metadata": {"annotations": {"confman.io/config-namespace": "shop"}},
            "data": spec["values"], "binaryData": spec["binaryValues"]});
        self.add_config_map("shop-live", map);
    }

    fn get(&mut self, kind: &str, name: &str) -> &mut Value {
        let mut objects = self.0.iter_mut();
        let found = objects.find(|it| it["kind"] == kind && it["metadata"]["name"] == name);
        found.expect("the object exists")
    }

    fn pod(&mut self) -> &mut Value {
        self.get("Deployment", "web").pointer_mut(POD).expect("a pod template")
    }

    fn all<K: DeserializeOwned>(&self, kind: &str) -> Vec<K> {
        let objects = self.0.iter().filter(|it| it["kind"] == kind);
        let parse = |object: &Value| serde_json::from_value(object.clone()).expect("a valid object");
        objects.map(parse).collect()
    }

    fn state(&self) -> State {
        let maps = self.all("ConfigMap").into_iter();
        let mut workloads = Vec::new();
        for kind in KINDS {
            let last = self.all(&format!("{kind:?}")).pop();
            workloads.extend(last.map(|object| Workload { kind, object }));
        }
        let mut consumers = Consumers::default();
        for kind in [
            "Deployment",
            "StatefulSet",
            "DaemonSet",
            "Rollout",
            "Job",
            "CronJob",
            "Pod",
        ] {
            for object in self.all(kind) {
                consumers.add(User::new(kind, object));
            }
        }
        consumers.resolve_rollouts();
        let mut sets = self.all::<ConfigSet>("ConfigSet").into_iter();
        State {
            cluster: self.all("ConfmanCluster").pop(),
            bindings: self.all("RoleBinding"),
            config_map_role: self.all("Role").pop(),
            first_requests: self.all("PublishRequest"),
            config_namespace: self.all("ConfigNamespace").pop(),
            ancestors: Vec::new(),
            origin: None,
            config_set: sets.next(),
            other_sets: sets.map(|set| (set, None)).collect(),
            consumers,
            pod_admission: PodAdmission::default(),
            request: self.all("PublishRequest").pop(),
            workloads,
            argo_rollout: self.all::<Value>("Rollout").pop().map(|_| "canary".to_owned()),
            config_maps: maps.map(|map| (kube::ResourceExt::name_any(&map), map)).collect(),
        }
    }

    fn try_plan(&self, input: &Input) -> Result<Plan, Failure> {
        checks::check_input(input, &self.state())?;
        plan(input, &self.state())
    }

    fn plan(&self, line: &str) -> Plan {
        self.try_plan(&input(line)).expect("a plan")
    }

    fn write(&mut self, writes: impl IntoIterator<Item = Write>) {
        for write in writes {
            match write {
                Write::Create(_, object) => self.0.push(object),
                Write::Delete(resource, metadata) => {
                    self.0.retain(|it| {
                        it["kind"] != resource.kind || it["metadata"]["name"].as_str() != metadata.name.as_deref()
                    });
                }
                Write::Patch(patch) => {
                    let object = self.get(&patch.resource.kind, &patch.name);
                    for operation in &patch.operations {
                        apply_operation(object, operation);
                    }
                }
            }
        }
    }

    fn after_setup() -> Self {
        let mut objects = Self::new();
        objects.write(objects.plan(ARGS).setup);
        objects
    }

    fn after_switch() -> Self {
        let mut objects = Self::after_setup();
        objects.switch();
        objects
    }

    /// A team whose projection has a rollout of its own, and which therefore gets no canary.
    fn with_projection_rollout() -> Self {
        let mut objects = Self::after_setup();
        objects.spec()["projections"][0]["rollout"] = json!({"stages": [{"name": "main", "workloads": []}]});
        objects.switch();
        objects
    }

    /// Switches the Deployment, and returns the notes.
    fn switch(&mut self) -> String {
        self.project();
        let plan = self.plan(ARGS);
        self.write(plan.switch.into_iter().map(Write::Patch));
        plan.notes.join("\n")
    }

    /// Returns the workflow, and `autoUndo` of the `ConfigSet`.
    fn undo_settings(&mut self) -> Value {
        let workflow = self.get("ConfigNamespace", "shop")["spec"]["workflow"].clone();
        json!([workflow, self.get("ConfigSet", "shop")["spec"]["autoUndo"]])
    }

    fn set_condition(&mut self, kind: &str, name: &str, type_: &str, reason: &str) {
        self.get(kind, name)["status"]["conditions"] = json!([{"type": type_, "status": "True", "reason": reason,
            "message": "why", "lastTransitionTime": "2026-01-01T00:00:00Z"}]);
    }

    fn stamp_as(&mut self, username: &str) {
        let stamp = json!({"keyId": "k", "signature": "", "statement": {"clusterId": "c", "kubernetesNamespace": "shop",
            "name": "shop", "path": "/teams/shop", "governanceDigest": format!("sha256:{}", "0".repeat(64)), "previous": null,
            "user": {"username": username, "uid": null, "groups": []}, "time": "2026-01-02T03:04:05.000Z"}});
        self.get("ConfigNamespace", "shop")["metadata"]["annotations"] =
            json!({"confman.io/governance-stamp": stamp.to_string()});
    }

    #[track_caller]
    fn assert_refused(&self, input: &Input, fragment: &str) {
        let message = self.try_plan(input).expect_err("it is refused").message;
        assert!(message.contains(fragment), "{fragment:?} is not in: {message}");
    }
}

fn apply_operation(object: &mut Value, operation: &Value) {
    let (path, value) = (operation["path"].as_str().expect("a path"), &operation["value"]);
    if operation["op"] == "test" {
        return assert_eq!(object.pointer(path).unwrap_or(&Value::Null), value, "{path}");
    }
    let (parent, last) = path.rsplit_once('/').expect("a pointer");
    let parent = object.pointer_mut(parent).expect("the parent exists");
    match last {
        member if operation["op"] == "remove" => {
            assert!(
                parent.as_object_mut().expect("an object").remove(member).is_some(),
                "{path}"
            );
        }
        "-" => parent.as_array_mut().expect("an array").push(value.clone()),
        member => parent[member.replace("~1", "/")] = value.clone(),
    }
}

fn targets(writes: &[Write]) -> Vec<String> {
    writes.iter().map(Write::target).collect()
}

#[test]
fn setup_creates_everything_but_leaves_the_deployment_and_rollout_alone() {
    let plan = Objects::new().plan(ARGS);
    let bindings =
        ["edit", "reviewer", "governor", "projector", "rollout", "evict"].map(|it| format!("rolebinding/confman-{it}"));
    assert_eq!(targets(&plan.setup)[..6], bindings);
    let rest = ["confmancluster/demo", "confignamespace/shop", "configset/shop"];
    assert_eq!(targets(&plan.setup)[6..], rest);
    assert!(plan.awaits_values());
    let notes = plan.notes.join("\n");
    for fragment in [
        "logo is binaryData",
        "not read or moved: db",
        "these variables: app.yaml, logo; they override any of the same name in Secret db",
    ] {
        assert!(notes.contains(fragment), "{notes}");
    }

    let mut objects = Objects::after_setup();
    let spec = &objects.get("ConfigNamespace", "shop")["spec"];
    let roles = json!({"editor": ["group:devs"], "publisher": ["group:leads"], "admin": ["group:owners"]});
    assert_eq!(spec["roles"], roles);
    assert_eq!(
        spec["projections"],
        json!([{"configMapName": "shop-live", "format": "keys"}])
    );
    let spec = &objects.get("ConfigSet", "shop")["spec"];
    let values = json!({"LEVEL": "info", "ZIP": "01234", "app.yaml": "\u{feff}a: 1\n"});
    assert_eq!(
        (&spec["values"], &spec["binaryValues"]),
        (&values, &json!({"logo": "AP8="}))
    );
    assert_eq!(objects.plan(ARGS).setup, []);
}

#[test]
fn switch_waits_until_the_projection_has_every_byte() {
    let mut objects = Objects::after_setup();
    objects.set_condition("ConfigNamespace", "shop", "Ready", "Declared");
    let step = |objects: &Objects| next_step(&input(ARGS), &objects.state(), &objects.plan(ARGS));
    assert!(matches!(step(&objects), Step::Wait(_)), "there is no ConfigMap");
    objects.project();
    assert_eq!(step(&objects), Step::Switch);
    for (field, content) in [("binaryData", json!({"logo": "AP4="})), ("data", json!({}))] {
        let complete = std::mem::replace(&mut objects.get("ConfigMap", "shop-live")[field], content);
        assert!(matches!(step(&objects), Step::Wait(_)), "{field}");
        objects.get("ConfigMap", "shop-live")[field] = complete;
    }
}

#[test]
fn switch_renames_every_reference_and_keeps_the_files_of_a_volume() {
    let mut objects = Objects::after_switch();
    let pod = objects.pod().clone();
    let container = &pod["containers"][0];
    assert_eq!(container["envFrom"][0]["secretRef"]["name"], "db");
    assert_eq!(container["envFrom"][1]["configMapRef"]["name"], "shop-live");
    assert_eq!(container["env"][0]["valueFrom"]["configMapKeyRef"]["name"], "shop-live");
    let items = json!([{"key": "app.yaml", "path": "app.yaml"}, {"key": "logo", "path": "logo"}]);
    assert_eq!(
        pod["volumes"][0]["configMap"],
        json!({"name": "shop-live", "items": items})
    );
    let annotations = &objects.get("Deployment", "web")["metadata"]["annotations"];
    assert_eq!(annotations["confman.io/rollout"], "shop");
    let rollout = &objects.get("ConfigNamespace", "shop")["spec"]["rollout"];
    assert_eq!(
        rollout["stages"][0]["workloads"],
        json!([{"kind": "Deployment", "name": "web"}])
    );
}

#[test]
fn workload_without_a_canary_joins_the_rollout_of_its_projection() {
    let mut watched = Objects::after_setup();
    watched.spec()["watch"] = json!({"workloads": [{"kind": "Deployment", "name": "web"}]});
    watched.switch();
    for mut objects in [watched, Objects::with_projection_rollout()] {
        let workloads = &objects.spec()["projections"][0]["rollout"]["stages"][0]["workloads"];
        assert_eq!(*workloads, json!([{"kind": "Deployment", "name": "web"}]));
        assert!(objects.spec()["rollout"].is_null());
    }
}

#[test]
fn switch_gives_the_config_set_automatic_undo_if_the_teams_window_is_short() {
    let with_short_window = || {
        let mut objects = Objects::after_setup();
        objects.spec()["workflow"] = json!({"defaultUndoWindow": "5m"});
        objects
    };
    let options = |objects: &mut Objects| {
        let spec = &objects.get("ConfigSet", "shop")["spec"];
        json!([spec["undoWindow"], spec["autoUndo"], spec["reason"]])
    };
    let moving = json!([null, null, "Move Deployment web from its ConfigMaps"]);
    assert_eq!(options(&mut Objects::after_setup()), moving);
    let mut objects = with_short_window();
    objects.switch();
    assert_eq!(options(&mut objects), json!(["1h", true, null]));
    objects.get("ConfigSet", "shop")["spec"] = json!({"namespaceRef": {"name": "shop"}, "values": {"LEVEL": "info"}});
    assert_eq!(objects.plan(ARGS).switch, [], "the team may turn it off");

    let (mut objects, mut input) = (Objects::after_setup(), input(ARGS));
    input.undo_window = None;
    let plan = objects.try_plan(&input).expect("a plan");
    assert!(plan.notes.iter().any(|note| note.contains("maxUndoWindow")));
    objects.write(plan.switch.into_iter().map(Write::Patch));
    assert_eq!(options(&mut objects), json!([null, null, null]));

    let mut objects = with_short_window();
    objects.project();
    objects.get("ConfigSet", "shop")["metadata"]["labels"] = json!({"kustomize.toolkit.fluxcd.io/name": "apps"});
    let plan = objects.plan(ARGS);
    assert_eq!(plan.manifests.last().expect("the ConfigSet")["spec"]["autoUndo"], true);
    objects.write(plan.switch.into_iter().map(Write::Patch));
    assert_eq!(options(&mut objects), moving, "only Git changes it");
}

#[test]
fn switch_turns_on_undo_for_every_change_and_leaves_approvals_inherited() {
    let mut objects = Objects::after_setup();
    assert_eq!(objects.plan(ARGS).setup, [], "the move itself cannot be undone");
    objects.project();
    let workflow = json!({"autoUndo": true, "defaultUndoWindow": "1h"});
    let manifests = objects.plan(ARGS).manifests;
    assert_eq!(manifests[manifests.len() - 2]["spec"]["workflow"], workflow);
    objects.switch();
    assert_eq!(objects.undo_settings(), json!([workflow, null]));
    objects.get("ConfigNamespace", "shop")["spec"]["workflow"] = json!({"minApprovers": 2});
    let plan = objects.plan(ARGS);
    assert_eq!(
        (plan.setup, plan.switch),
        Default::default(),
        "the team may turn it off"
    );
}

#[test]
fn switch_keeps_the_workflow_of_the_team() {
    for (own, expected) in [
        (
            json!({"minApprovers": 2}),
            json!([{"minApprovers": 2, "autoUndo": true, "defaultUndoWindow": "1h"}, null]),
        ),
        (
            json!({"defaultUndoWindow": "4h"}),
            json!([{"autoUndo": true, "defaultUndoWindow": "4h"}, null]),
        ),
        (
            json!({"defaultUndoWindow": "5m"}),
            json!([{"defaultUndoWindow": "5m"}, true]),
        ),
        (json!({"autoUndo": false}), json!([{"autoUndo": false}, null])),
    ] {
        let mut objects = Objects::after_setup();
        objects.get("ConfigNamespace", "shop")["spec"]["workflow"] = own;
        objects.switch();
        assert_eq!(objects.undo_settings(), expected);
    }
}

#[test]
fn deployment_without_its_own_pods_gets_a_warning_and_no_undo() {
    let (mut idle, mut referenced) = (Objects::after_setup(), Objects::after_setup());
    idle.get("Deployment", "web")["spec"]["replicas"] = json!(0);
    referenced
        .0
        .push(json!({"kind": "Rollout", "metadata": {"name": "canary"}}));
    for (mut objects, fragment) in [(idle, "has no replicas"), (referenced, "workloadRef of Rollout canary")] {
        let notes = objects.switch();
        assert!(notes.contains(fragment), "{notes}");
        assert_eq!(objects.undo_settings(), json!([null, null]));
    }
}

#[test]
fn instance_label_means_argo_cd_unless_a_chart_sets_it() {
    for (manager, pod_instance, is_noted) in [
        ("argocd-controller", "shop", true),
        ("kubectl-client-side-apply", "other", true),
        ("kubectl-client-side-apply", "shop", false),
    ] {
        let mut objects = Objects::new();
        let web = objects.get("Deployment", "web");
        web["metadata"]["labels"] = json!({"app.kubernetes.io/instance": "shop"});
        web["metadata"]["managedFields"] = json!([{"manager": manager}]);
        web["spec"]["template"]["metadata"] = json!({"labels": {"app.kubernetes.io/instance": pod_instance}});
        let notes = objects.plan(ARGS).notes.join("\n");
        assert_eq!(notes.contains("reverts the switch"), is_noted, "{manager}: {notes}");
    }
}

#[test]
fn workload_is_found_by_kind_or_by_an_unambiguous_name() {
    let line = |name: &str| input(&format!("/teams/shop {name} --editors devs"));
    let kind = |objects: &Objects, name: &str| {
        objects
            .try_plan(&line(name))
            .expect("a plan")
            .workload
            .map(|it| it.kind)
    };
    let mut objects = Objects::new();
    assert_eq!(kind(&objects, "web"), Some(WorkloadKind::Deployment));
    objects.assert_refused(&line("sts/web"), "Name it as deployment/web");
    let mut set = objects.get("Deployment", "web").clone();
    set["kind"] = json!("StatefulSet");
    objects.0.push(set);
    objects.assert_refused(&line("web"), "both a Deployment and a StatefulSet");
    for name in ["deployment/web", "deploy/web", "deployment.apps/web"] {
        assert_eq!(kind(&objects, name), Some(WorkloadKind::Deployment), "{name}");
    }
    objects.0.retain(|it| it["kind"] != "Deployment");
    for name in ["statefulset/web", "sts/web", "web"] {
        assert_eq!(kind(&objects, name), Some(WorkloadKind::StatefulSet), "{name}");
    }
    objects.get("StatefulSet", "web")["kind"] = json!("DaemonSet");
    objects.assert_refused(&line("web"), "web is a DaemonSet");
    objects.0.retain(|it| it["kind"] != "DaemonSet");
    objects.assert_refused(&line("web"), "there is no Deployment or StatefulSet web");
}

#[test]
fn contradictory_arguments_are_refused() {
    for words in [
        "job/web",
        "sts/",
        "sts/a/b",
        "web --deployment web",
        "--reader",
        "--restart",
        "--adopt",
        "web --adopt --reader",
        "--gitops flux",
        "--gitops flux/config --apply",
        "web --soak soon",
        "web --container app",
        "web --reader --configmap env",
    ] {
        let parsed = CommandLine::try_parse_from(format!("onboard /teams/shop {words}").split(' '));
        assert!(parsed.is_err(), "{words}");
    }
}

#[test]
fn stateful_set_is_switched_and_gets_undo_only_if_it_replaces_its_pods() {
    for (strategy, warning) in [
        (json!({"rollingUpdate": {"partition": 0}}), None),
        (json!({"rollingUpdate": {"partition": 1}}), Some("lower it to 0")),
        (json!({"type": "OnDelete"}), Some("when you delete it")),
    ] {
        let (mut objects, line) = (Objects::after_setup(), "/teams/shop sts/web --restart");
        let web = objects.get("Deployment", "web");
        (web["kind"], web["spec"]["updateStrategy"]) = (json!("StatefulSet"), strategy);
        objects.project();
        let printed = print::to_yaml(&input(line), &objects.state(), &objects.plan(line)).expect("YAML");
        assert!(printed.contains("patch statefulset web"), "{printed}");
        let plan = objects.plan(line);
        assert!(
            warning.is_none_or(|it| plan.notes.join("\n").contains(it)),
            "{:?}",
            plan.notes
        );
        objects.write(plan.switch.into_iter().map(Write::Patch));
        let pod = &objects.get("StatefulSet", "web")["spec"]["template"]["spec"];
        assert_eq!(pod["volumes"][0]["configMap"]["name"], "shop-live");
        let spec = &objects.get("ConfigNamespace", "shop")["spec"];
        let workloads = &spec["rollout"]["stages"][0]["workloads"];
        assert_eq!(*workloads, json!([{"kind": "StatefulSet", "name": "web"}]));
        assert_eq!(spec["workflow"].is_object(), warning.is_none());
    }
}

#[test]
fn second_run_writes_nothing_after_later_edits() {
    let mut objects = Objects::after_switch();
    objects.0.retain(|it| it["metadata"]["name"] != "env");
    objects.get("ConfigSet", "shop")["spec"]["values"] = json!({"LEVEL": "debug"});
    let spec = &mut objects.get("ConfigNamespace", "shop")["spec"];
    spec["roles"] =
        json!({"viewer": ["user:eve"], "publisher": ["group:devs", "group:leads"], "admin": ["group:owners"]});
    spec["rollout"]["bake"] = json!("1h");
    for line in [
        ARGS,
        &format!("{ARGS} --configmap env"),
        "/teams/shop --deployment web --approve",
    ] {
        let plan = objects.plan(line);
        assert_eq!((plan.setup, plan.switch, plan.notes), Default::default(), "{line}");
    }
}

#[test]
fn other_subjects_and_delegations_are_kept() {
    let mut objects = Objects::after_switch();
    objects.write(objects.plan("/teams/shop --editors interns").setup);
    let subjects = objects.get("RoleBinding", "confman-edit")["subjects"].clone();
    let names: Vec<_> = subjects
        .as_array()
        .expect("a list")
        .iter()
        .map(|it| &it["name"])
        .collect();
    assert_eq!(names, ["owners", "leads", "devs", "interns"]);
    let spec = &objects.get("ConfigNamespace", "shop")["spec"];
    assert_eq!(spec["roles"]["editor"], json!(["group:devs", "group:interns"]));
    assert!(spec["rollout"].is_object());

    objects.0.retain(|it| it["kind"] != "ConfigNamespace");
    objects.write(objects.plan("/tools --editors devs").setup);
    let expected = json!([{"kubernetesNamespace": "bank", "paths": ["/teams/bank"]},
        {"kubernetesNamespace": "shop", "paths": ["/teams/shop", "/tools"]}]);
    assert_eq!(objects.get("ConfmanCluster", "demo")["spec"]["delegations"], expected);
}

fn with_second_deployment() -> Objects {
    let mut objects = Objects::after_switch();
    objects.add_config_map("jobs", json!({"data": {"LEVEL": "info", "QUEUE": "mail"}}));
    objects.0.push(
        json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "worker"}, "spec": {"selector": {},
        "template": {"spec": {"containers": [{"name": "app", "envFrom": [{"configMapRef": {"name": "jobs"}}]}]}}}}),
    );
    objects
}

#[test]
fn second_deployment_adds_its_keys_and_joins_the_rollout() {
    let mut objects = with_second_deployment();
    let plan = objects.plan("/teams/shop --deployment worker");
    assert!(
        plan.notes.iter().any(|note| note.ends_with("also get: QUEUE")),
        "{:?}",
        plan.notes
    );
    assert!(plan.awaits_values() && targets(&plan.setup) == ["configset/shop"]);
    objects.write(plan.setup.into_iter().chain(plan.switch.into_iter().map(Write::Patch)));
    let values = &objects.get("ConfigSet", "shop")["spec"]["values"];
    assert_eq!((&values["QUEUE"], &values["ZIP"]), (&json!("mail"), &json!("01234")));
    let rollout = &objects.get("ConfigNamespace", "shop")["spec"]["rollout"];
    assert_eq!(rollout["stages"][0]["workloads"][1]["name"], "worker");
}

#[test]
fn second_deployment_is_switched_only_after_the_rollout_of_its_keys() {
    let (mut objects, line) = (with_second_deployment(), "/teams/shop --deployment worker");
    objects.write(objects.plan(line).setup);
    objects.project();
    objects.set_condition("ConfigNamespace", "shop", "Ready", "Declared");
    objects.set_condition("ConfigSet", "shop", "Delivered", "Delivered");
    let step = |objects: &Objects| next_step(&input(line), &objects.state(), &objects.plan(line));
    assert_eq!(step(&objects), Step::Switch);
    let delivered = &mut objects.get("ConfigSet", "shop")["status"]["conditions"][0];
    (delivered["status"], delivered["reason"]) = (json!("False"), json!("Baking"));
    assert!(matches!(step(&objects), Step::Delayed(why) if why.contains("Baking")));
    let mut owner = input(line);
    owner.is_unreviewed = true;
    assert!(matches!(
        next_step(&owner, &objects.state(), &objects.plan(line)),
        Step::Wait(_)
    ));
}

#[test]
fn new_keys_go_to_the_first_lasting_set_that_has_not_drifted() {
    for (drifted, term, value, expected) in [
        (json!([]), "reason", "sale", "configset/shop"),
        (json!(["ZIP"]), "reason", "sale", "configset/shop-2025"),
        (json!(["ZIP"]), "expiresAfter", "1h", "configset/shop-2"),
        (json!(["ZIP"]), "standby", "sale", "configset/shop-2"),
        (json!(["ZIP"]), "publishAt", "2030-01-01T00:00:00Z", "configset/shop-2"),
    ] {
        let mut objects = with_second_deployment();
        let mut other = objects.get("ConfigSet", "shop").clone();
        other["metadata"]["name"] = json!("shop-2025");
        other["spec"] = json!({"namespaceRef": {"name": "shop"}, "values": {"SALE": "on"}, term: value});
        objects.0.push(other);
        objects.get("ConfigSet", "shop")["status"] = json!({"driftedKeys": drifted});
        assert_eq!(
            targets(&objects.plan("/teams/shop --deployment worker").setup),
            [expected],
            "{term}"
        );
    }
}

#[test]
fn config_maps_can_move_one_at_a_time() {
    let mut objects = Objects::new();
    objects.pod()["containers"][0]["envFrom"] =
        json!([{"configMapRef": {"name": "env"}}, {"configMapRef": {"name": "files"}}]);
    for name in ["env", "files"] {
        let line = format!("{ARGS} --configmap {name}");
        objects.write(objects.plan(&line).setup);
        objects.project();
        objects.write(objects.plan(&line).switch.into_iter().map(Write::Patch));
    }
    assert_eq!(
        objects.pod()["containers"][0]["envFrom"][1]["configMapRef"]["name"],
        "shop-live"
    );
}

#[test]
fn new_keys_do_not_resubmit_an_undone_value_or_the_edit_of_another_user() {
    let input = input("/teams/shop --deployment worker");
    let mut objects = with_second_deployment();
    objects.get("ConfigSet", "shop")["status"] = json!({"driftedKeys": ["ZIP"]});
    assert_eq!(
        targets(&objects.try_plan(&input).expect("a plan").setup),
        ["configset/shop-2"]
    );

    for (author, published, is_refused) in [("eve", "old", true), ("eve", "new", false), ("ann", "old", false)] {
        let set = objects.get("ConfigSet", "shop");
        set["status"] = json!({"publishedEdit": published});
        set["spec"]["edit"] = json!({"requestedBy": {"username": author, "groups": [], "clusterId": "c", "specDigest": "d",
            "nonce": "new", "time": "2026-01-02T03:04:05Z", "keyId": "k", "signature": ""}});
        assert_eq!(objects.try_plan(&input).is_err(), is_refused, "{author} {published}");
    }
}

#[test]
fn live_value_without_a_projection_is_not_changed() {
    let digest = |text: &str| ConfigValue::from_text(text).expect("a value").digest();
    let mut input = input(ARGS);
    input.live_digests.insert("LEVEL".to_owned(), digest("info"));
    assert!(Objects::new().try_plan(&input).is_ok());
    input.live_digests.insert("LEVEL".to_owned(), digest("warn"));
    Objects::new().assert_refused(&input, "LEVEL has another value or type in /teams/shop");
}

#[test]
fn merged_keys_do_not_change_a_variable() {
    let mut objects = Objects::new();
    objects.pod()["containers"][0]["envFrom"] =
        json!([{"configMapRef": {"name": "env"}, "prefix": "A_"}, {"configMapRef": {"name": "files"}, "prefix": "B_"}]);
    let notes = objects.plan(ARGS).notes.join("\n") + "\n";
    assert!(
        notes.contains("variables: A_app.yaml, A_logo, B_LEVEL, B_ZIP\n"),
        "{notes}"
    );

    objects.add_config_map("kept", json!({"data": {"ZIP": "99999"}}));
    objects.pod()["containers"][0]["envFrom"] =
        json!([{"configMapRef": {"name": "kept"}}, {"configMapRef": {"name": "files"}}]);
    let chosen = input(&format!("{ARGS} --configmap env --configmap files"));
    objects.assert_refused(&chosen, "would change the variable ZIP");

    let mut objects = Objects::new();
    objects.get("ConfigMap", "env")["data"]["B_ZIP"] = json!("99999");
    objects.pod()["containers"][0]["envFrom"] =
        json!([{"configMapRef": {"name": "env"}}, {"configMapRef": {"name": "files"}, "prefix": "B_"}]);
    objects.assert_refused(&input(ARGS), "would change the variable B_ZIP");

    let mut objects = Objects::new();
    objects.pod()["containers"][0]["env"][0]["valueFrom"]["configMapKeyRef"] =
        json!({"name": "files", "key": "ZIP", "optional": true});
    objects.assert_refused(&input(ARGS), "optional key ZIP is absent from ConfigMap files");
}

#[test]
fn printing_again_keeps_labels_and_the_bindings_of_the_team() {
    let mut objects = Objects::after_setup();
    let metadata =
        json!({"name": "shop", "namespace": "shop", "labels": {"team": "shop"}, "annotations": {"owner": "leads"}});
    objects.get("ConfigSet", "shop")["metadata"] = metadata.clone();
    let manifests = objects.plan("/teams/shop --deployment web").manifests;
    assert_eq!(manifests, objects.plan(ARGS).manifests);
    assert_eq!(manifests.last().expect("the ConfigSet")["metadata"], metadata);
}

#[test]
fn printed_manifests_have_no_server_fields_and_get_the_rollout_only_with_the_values() {
    let print = |objects: &Objects| print::to_yaml(&input(ARGS), &objects.state(), &objects.plan(ARGS)).expect("YAML");
    let documents = |text: String| text.split_once("---\n").expect("documents").1.to_owned();
    let first = print(&Objects::new());
    assert!(
        first.contains("approve cluster/demo") && first.contains("patch deployment web"),
        "{first}"
    );
    let first = documents(first);
    assert!(
        !first.contains("stages") && !first.contains("kind: Deployment"),
        "{first}"
    );

    let mut objects = Objects::after_setup();
    objects.stamp_as("ann");
    objects.set_condition("ConfigNamespace", "shop", "Ready", "Declared");
    objects.get("ConfigSet", "shop")["metadata"]["resourceVersion"] = json!("7");
    assert_eq!(documents(print(&objects)), first);
    objects.project();
    assert!(documents(print(&objects)).contains("stages"));
}

#[test]
fn unusable_deployment_is_refused_with_its_fix() {
    type Edit = fn(&mut Objects);
    let cases: [(Edit, &str); 9] = [
        (
            |it| it.0.retain(|it| it["kind"] != "Deployment"),
            "there is no Deployment web",
        ),
        (
            |it| it.0.retain(|it| it["metadata"]["name"] != "env"),
            "needs ConfigMap env",
        ),
        (|it| *it.pod() = json!({"containers": []}), "Add --reader"),
        (
            |it| it.add_config_map("shop-live", json!({})),
            "the projection needs that name",
        ),
        (
            |it| it.get("ConfigMap", "files")["data"]["LEVEL"] = json!("debug"),
            "LEVEL differs between ConfigMaps env and files",
        ),
        (
            |it| it.get("ConfigMap", "env")["data"]["DB_PASSWORD"] = json!("hunter2"),
            "--allow-credentials",
        ),
        (
            |it| it.get("ConfigMap", "env")["data"] = json!({"a": "x".repeat(600_000), "b": "x".repeat(600_000)}),
            "do not fit into a ConfigSet",
        ),
        (
            |it| it.get("Deployment", "web")["metadata"]["annotations"] = json!({"confman.io/rollout": "bank"}),
            "already rolled out by ConfigNamespace bank",
        ),
        (
            |it| {
                it.pod()["containers"][0]["envFrom"] = json!([{"configMapRef": {"name": "env"}},
                    {"secretRef": {"name": "db"}}, {"configMapRef": {"name": "files"}}]);
            },
            "could override its variables",
        ),
    ];
    for (edit, fragment) in cases {
        let mut objects = Objects::new();
        edit(&mut objects);
        objects.assert_refused(&input(ARGS), fragment);
    }
    Objects::new().assert_refused(
        &input(&format!("{ARGS} --configmap other")),
        "does not use ConfigMap other",
    );
    let mut objects = Objects::after_setup();
    objects.get("ConfigMap", "env")["data"]["LEVEL"] = json!("debug");
    objects.assert_refused(&input(ARGS), "LEVEL differs between ConfigMap env and ConfigSet shop");
}

#[test]
fn only_chosen_and_unmanaged_config_maps_move() {
    let mut objects = Objects::new();
    objects.get("ConfigMap", "files")["data"]["LEVEL"] = json!("debug");
    objects.get("ConfigMap", "env")["data"]["DB_PASSWORD"] = json!("hunter2");
    assert_eq!(
        objects
            .plan(&format!("{ARGS} --configmap env --allow-credentials"))
            .sources,
        ["env"]
    );

    let mut objects = Objects::new();
    objects.add_config_map("kube-root-ca.crt", json!({"data": {"ca.crt": "pem"}}));
    objects.pod()["volumes"] = json!([{"name": "all", "projected": {"sources": [{"configMap": {"name": "files"}},
        {"configMap": {"name": "kube-root-ca.crt"}}, {"configMap": {"name": "extra", "optional": true}}]}}]);
    assert_eq!(objects.plan(ARGS).sources, ["env", "files"]);
}

#[test]
fn path_of_others_and_ignored_groups_are_refused() {
    let objects = Objects::new();
    for (line, fragment) in [
        (
            "/teams/bank --editors devs",
            "already delegated to Kubernetes namespace bank",
        ),
        ("/teams --editors devs", "/teams/bank is already delegated"),
        ("/teams/shop --editors system:authenticated", "ignores the group"),
        ("/teams/shop --approve", "not fully submitted"),
    ] {
        objects.assert_refused(&input(line), fragment);
    }
    let owner = Some(("config".to_owned(), "old".to_owned()));
    for (path, owner, fragment) in [
        ("/teams/shop", owner.clone(), "belongs to ConfigNamespace old"),
        ("/teams/shop/eu", owner, "exists below /teams/shop"),
        ("/teams/shop", None, "would replace its settings"),
    ] {
        let (mut input, path) = (input(ARGS), NamespacePath::parse(path).expect("a path"));
        input.existing_paths.push(ExistingPath {
            path,
            owner,
            is_offboarded: false,
        });
        objects.assert_refused(&input, fragment);
    }
    let mut objects = Objects::new();
    objects.set_condition("ConfmanCluster", "demo", "GovernanceDiffers", "ChangedElsewhere");
    objects.assert_refused(&input(ARGS), "submits its whole spec");
}

#[test]
fn only_a_root_admin_writes_the_delegation() {
    let mut input = input(ARGS);
    input.admin_paths = vec![NamespacePath::parse("/teams").expect("a path")];
    let mut writes = Objects::new().plan(ARGS).setup;
    let refusal = checks::check_authority(&input, &writes).expect_err("ann is no root admin");
    assert!(refusal.kind == FailureKind::Rejected && refusal.message.contains("needs an admin of /,"));
    writes.retain(|write| write.kind() != "ConfmanCluster");
    assert_eq!(checks::check_authority(&input, &writes), Ok(()));
}

#[test]
fn stamp_of_a_non_admin_is_renewed_unless_it_covers_other_settings() {
    let mut objects = Objects::after_setup();
    objects.set_condition("ConfigNamespace", "shop", "Stalled", "NotDelegated");
    let renew = |objects: &Objects| checks::renew_stamp(&input(ARGS), &objects.state(), &objects.plan(ARGS));
    for (author, is_renewed) in [("ann", false), ("bob", false), ("lead", true)] {
        objects.stamp_as(author);
        assert_eq!(renew(&objects).map(|patch| patch.is_some()), Ok(is_renewed), "{author}");
    }
    objects.get("ConfigNamespace", "shop")["spec"]["roles"]["admin"] = json!(["group:owners", "user:mallory"]);
    let message = renew(&objects).expect_err("ann has not seen mallory's role").message;
    assert!(
        message.ends_with("confman.io/governance-stamp=again --overwrite"),
        "{message}"
    );
}

#[test]
fn pending_delegation_names_the_other_root_admins() {
    let mut objects = Objects::after_setup();
    let spec = &mut objects.get("ConfmanCluster", "demo")["spec"];
    spec["identity"] = json!({"preset": "EKS"});
    let session = "user:kubernetes/arn:aws:sts::1:assumed-role/AWSReservedSSO_Admin_1/ann";
    spec["rootAdmins"] = json!(["user:ann", session, "user:bob", "key:ops"]);
    objects.set_condition("ConfigNamespace", "shop", "Stalled", "NotDelegated");
    objects.get("ConfmanCluster", "demo")["status"] =
        json!({"governance": {"requestId": "pr-1", "digest": "d", "requestedBy": "user:ann", "loosens": "more"}});
    let step = next_step(&input(ARGS), &objects.state(), &objects.plan(ARGS));
    let expected = "cluster/demo, by another root admin (user:bob): more";
    assert!(
        matches!(&step, Step::Approve(it) if it.namespace == "config" && it.is_own && it.description == expected),
        "{step:?}"
    );
}

#[test]
fn members_are_users_or_groups() {
    let flags = "--editors user:eve --editors devs --reviewers group:user:odd";
    let (line, mut objects) = (format!("/teams/shop {flags}"), Objects::new());
    objects.write(objects.plan(&line).setup);
    let roles = json!({"editor": ["user:eve", "group:devs"], "publisher": ["group:user:odd"]});
    assert_eq!(objects.get("ConfigNamespace", "shop")["spec"]["roles"], roles);
    assert_eq!(
        objects.get("RoleBinding", "confman-edit")["subjects"][1]["kind"],
        "User"
    );
    assert!(input(&line).first_command("").contains(flags));
}
