//! Tests of `--adopt`.

use confman_api::setting_name::FOLDER_SEPARATOR;
use confman_api::value::ConfigValue;
use confman_translate::adoption;
use k8s_openapi::api::core::v1::ConfigMap;
use serde_json::{Value, json};

use super::{ARGS, ExistingPath, Input, Objects, Step, Write, input, next_step, print, targets};

pub(super) const ADOPT: &str = "/teams/shop web --editors devs --reviewers leads --adopt";

impl Objects {
    pub(super) fn add_sharer(&mut self, kind: &str, metadata: &Value) {
        let mut spec = json!({"template": {"spec": {"volumes": [{"name": "v", "configMap": {"name": "env"}}]}}});
        if kind == "CronJob" {
            spec = json!({"jobTemplate": {"spec": spec}});
        }
        self.0.insert(
            0,
            json!({"apiVersion": "v1", "kind": kind, "metadata": metadata, "spec": spec}),
        );
    }

    pub(super) fn adopt_as_operator(&mut self) {
        for name in ["env", "files"] {
            let stored = self.get("ConfigMap", name);
            let mut map: ConfigMap = serde_json::from_value(stored.clone()).expect("a ConfigMap");
            adoption::adopt(&mut map, "shop");
            *stored = json!(map);
        }
    }

    /// Switches without `--adopt`, publishes a change, and deploys the original manifest.
    fn disconnect(mut self) -> Self {
        let original = self.get("Deployment", "web").clone();
        self.write(self.plan(ARGS).setup);
        self.switch();
        self.get("ConfigMap", "shop-live")["data"]["LEVEL"] = json!("debug");
        *self.get("Deployment", "web") = original;
        self
    }

    pub(super) fn adoption_step(&self) -> Step {
        next_step(&input(ADOPT), &self.state(), &self.plan(ADOPT))
    }

    #[track_caller]
    pub(super) fn assert_noted(&self, line: &str, fragment: &str) {
        let notes = self.plan(line).notes.join("\n");
        assert!(notes.contains(fragment), "{fragment:?} is not in: {notes}");
    }

    #[track_caller]
    fn assert_settled(&self, line: &str) {
        let plan = self.plan(line);
        assert_eq!((plan.setup, plan.repairs, plan.switch), Default::default());
    }
}

#[test]
fn adoption_keeps_config_maps_apart_and_changes_no_pod_template() {
    let mut objects = Objects::new();
    objects.get("ConfigMap", "files")["data"]["LEVEL"] = json!("debug");
    let printed = print::to_yaml(&input(ADOPT), &objects.state(), &objects.plan(ADOPT)).expect("YAML");
    assert!(
        printed.contains("patch configmap env") && !printed.contains("shop-live"),
        "{printed}"
    );
    objects.write(objects.plan(ADOPT).setup);
    assert_eq!(objects.plan(ADOPT).setup, []);
    let values = &objects.get("ConfigSet", "shop")["spec"]["values"];
    assert_eq!([&values["env/LEVEL"], &values["files/LEVEL"]], ["info", "debug"]);
    objects.assert_refused(&input("/teams/shop web --configmap env"), "Add --adopt");

    objects.set_condition("ConfigNamespace", "shop", "Reconciling", "AdoptionPending");
    assert!(matches!(objects.adoption_step(), Step::Wait(_)));
    objects.adopt_as_operator();
    assert_eq!(objects.adoption_step(), Step::Switch);
    let plan = objects.plan(ADOPT);
    assert!(!plan.changes_pod_template());
    objects.write(plan.switch.into_iter().map(Write::Patch));
    assert_eq!(objects.spec()["workflow"]["autoUndo"], true);

    objects.get("ConfigMap", "env")["data"] = json!({"LEVEL": "warn", "NEW": "1"});
    objects.assert_settled(ADOPT);
    objects.assert_settled("/teams/shop web");
    assert!(objects.plan(ADOPT).notes.is_empty());
}

#[test]
fn sharers_are_named_and_join_the_rollout() {
    let mut objects = Objects::new();
    let owner = json!({"apiVersion": "batch/v1", "kind": "CronJob", "name": "report", "uid": "1"});
    objects.add_sharer("CronJob", &json!({"name": "report"}));
    objects.add_sharer("Job", &json!({"name": "report-1", "ownerReferences": [owner]}));
    objects.add_sharer(
        "DaemonSet",
        &json!({"name": "agent", "annotations": {"reloader.stakater.com/auto": "true"}}),
    );
    objects.add_sharer(
        "StatefulSet",
        &json!({"name": "db", "annotations": {"confman.io/rollout": "bank"}}),
    );
    objects.assert_noted(
        ARGS,
        "no published value: StatefulSet db, DaemonSet agent, CronJob report.",
    );
    let line = "/teams/shop ds/agent --editors devs --adopt";
    objects.assert_noted(line, "Reloader watches DaemonSet agent");
    objects.assert_noted(line, "ConfigNamespace bank rolls it out");
    objects.write(objects.plan(line).setup);
    objects.write(objects.plan(line).switch.into_iter().map(Write::Patch));
    let expected = json!([{"kind": "DaemonSet", "name": "agent"}, {"kind": "Deployment", "name": "web"}]);
    assert_eq!(objects.spec()["rollout"]["stages"][0]["workloads"], expected);
}

#[test]
fn move_names_who_keeps_the_old_config_map_and_reloader() {
    let mut objects = Objects::new();
    objects.add_sharer("Deployment", &json!({"name": "worker"}));
    objects.get("Deployment", "web")["metadata"]["annotations"] = json!({"reloader.stakater.com/auto": "true"});
    objects.assert_noted(ARGS, "get no published value: Deployment worker.");
    objects.assert_noted(ARGS, "Reloader watches Deployment web");
}

#[test]
fn values_overflow_into_further_config_sets() {
    let mut objects = Objects::new();
    for number in 0..2000 {
        objects.get("ConfigMap", "env")["data"][format!("K{number}")] = json!("1");
    }
    objects.get("ConfigMap", "files")["data"] = json!({"page": "<p>\n".repeat(262_143)});
    objects.assert_noted(ADOPT, "files/page is too large");
    objects.write(objects.plan(ADOPT).setup);
    assert_eq!(objects.get("ConfigSet", "shop-2")["spec"]["values"]["env/ZIP"], "01234");
    assert!(objects.get("ConfigSet", "shop-3")["spec"]["binaryValues"]["files/page"].is_string());
    assert!(objects.plan(ADOPT).setup.is_empty());
}

#[test]
fn unadoptable_config_map_gets_the_change_for_its_repository() {
    for (name, map, fragment) in [
        ("app-5g7hk2m9bt", json!({}), "disableNameSuffixHash: true"),
        ("app", json!({"immutable": true}), "Remove `immutable: true`"),
        (
            "app",
            json!({"metadata": {"annotations": {"helm.sh/hook": "pre-install"}}}),
            "Helm hook",
        ),
        ("app", json!({"data": {"k".repeat(249): ""}}), "Shorten either"),
    ] {
        let mut objects = Objects::new();
        objects.add_config_map(name, map);
        objects.pod()["volumes"][0]["configMap"]["name"] = json!(name);
        objects.assert_noted(ADOPT, fragment);
        objects.assert_refused(&input(&format!("{ADOPT} --configmap {name}")), fragment);
    }
}

#[test]
fn deployers_are_noted() {
    let mut objects = Objects::new();
    objects.get("ConfigMap", "env")["metadata"]["managedFields"] = json!([{"manager": "argocd-controller"}]);
    objects.assert_noted(ADOPT, "name: env, jsonPointers: [/data, /binaryData]");
    objects.assert_noted(ADOPT, "only at the next sync");
    assert!(!objects.plan(ADOPT).notes.concat().contains("RespectIgnoreDifferences"));
    objects.get("Deployment", "web")["metadata"]["managedFields"] = json!([{"operation": "Apply"}]);
    objects.assert_noted(ARGS, "Use --adopt");
}

#[test]
fn disconnected_workload_gets_the_published_values_without_an_import() {
    let mut objects = Objects::new().disconnect();
    objects.assert_noted(ADOPT, "these keys change: LEVEL");
    let setup = objects.plan(ADOPT).setup;
    assert_eq!(
        targets(&setup),
        [
            "configmap/env",
            "configmap/files",
            "confignamespace/shop",
            "role/confman-configmaps-shop",
            "rolebinding/confman-configmaps-shop"
        ]
    );
    objects.write(setup);
    let projections = objects.spec()["projections"].clone();
    assert_eq!(
        projections[1],
        json!({"configMapName": "env", "format": "keys", "effective": true, "files": ["LEVEL", "ZIP"]})
    );
    objects.get("ConfigNamespace", "shop")["status"] = json!({"projections": projections});
    assert_eq!(objects.adoption_step(), Step::Repair);
    let repairs: Vec<_> = objects.plan(ADOPT).repairs.into_iter().map(Write::Patch).collect();
    assert_eq!(
        targets(&repairs),
        ["deployment/web", "configmap/env", "configmap/files"]
    );
    objects.write(repairs);
    objects.assert_settled(ADOPT);
}

#[test]
fn only_source_gets_later_keys_and_loses_none() {
    let mut objects = Objects::new();
    objects.pod()["volumes"] = json!([]);
    let mut objects = objects.disconnect();
    objects.get("ConfigMap", "shop-live")["data"]["OFF"] = json!("true");
    objects.assert_noted(ADOPT, "these keys change: LEVEL, OFF");
    objects.get("ConfigMap", "env")["data"]["NEW"] = json!("1");
    objects.assert_refused(&input(ADOPT), "does not deliver: NEW");
}

#[test]
fn workload_of_a_projection_rollout_is_pointed_back() {
    let mut objects = Objects::with_projection_rollout();
    *objects.get("Deployment", "web") = Objects::new().get("Deployment", "web").clone();
    objects.get("ConfigMap", "shop-live")["data"]["LEVEL"] = json!("debug");
    objects.write(objects.plan(ADOPT).repairs.into_iter().map(Write::Patch));
    assert_eq!(objects.pod()["volumes"][0]["configMap"]["name"], "shop-live");
    objects.assert_settled(ADOPT);
}

#[test]
fn only_adoption_labels_the_namespace_also_for_an_existing_team() {
    for objects in [Objects::new(), Objects::with_projection_rollout()] {
        assert!(!objects.plan(ARGS).labels_namespace);
        let mut state = objects.state();
        let printed = print::to_yaml(&input(ADOPT), &state, &objects.plan(ADOPT)).expect("YAML");
        assert!(
            printed.contains("label namespace shop confman.io/canary=true"),
            "{printed}"
        );
        state.pod_admission.is_labelled = true;
        assert!(!super::plan(&input(ADOPT), &state).expect("a plan").labels_namespace);
    }
}

#[test]
fn only_a_directory_without_pod_admission_lacks_a_canary() {
    for (is_disabled, sub_path, is_noted) in [(true, "", true), (true, "logo", false), (false, "", false)] {
        let mut objects = Objects::new();
        objects.pod()["containers"][0]["volumeMounts"] = json!([{"name": "etc", "subPath": sub_path}]);
        let mut state = objects.state();
        state.pod_admission.is_disabled = is_disabled;
        let notes = super::plan(&input(ADOPT), &state).expect("a plan").notes.concat();
        assert_eq!(notes.contains("admission.pods=true"), is_noted, "{notes}");
    }
}

impl Objects {
    pub(super) fn finish_adoption(&mut self, line: &str) {
        self.write(self.plan(line).setup);
        self.adopt_as_operator();
        self.onboard(line);
    }
}

#[test]
fn reload_marks_only_the_named_workload_and_needs_a_directory() {
    let line = format!("{ADOPT} --reload");
    assert!(input(&line).command("--approve").ends_with("--reload --approve"));
    let mut objects = Objects::new();
    objects.add_sharer("Deployment", &json!({"name": "api"}));
    objects.assert_refused(&input(&format!("{line} --configmap env")), "mounts no directory");
    objects.assert_noted(&line, "refuses a reload");
    objects.finish_adoption(&line);
    let expected = json!({"confman.io/reload": "true", "confman.io/rollout": "shop"});
    assert_eq!(objects.get("Deployment", "web")["metadata"]["annotations"], expected);
    assert!(objects.get("Deployment", "api")["metadata"]["annotations"]["confman.io/reload"].is_null());
}

#[test]
fn restart_with_downtime_is_turned_on_only_on_request() {
    for (kind, replicas, strategy, has_downtime) in [
        ("Deployment", 3, json!({"type": "Recreate"}), true),
        ("Deployment", 1, json!({"rollingUpdate": {"maxSurge": "0%"}}), true),
        ("Deployment", 1, Value::Null, false),
        ("StatefulSet", 1, Value::Null, true),
        ("StatefulSet", 2, Value::Null, false),
        ("Rollout", 1, Value::Null, false),
    ] {
        let mut objects = Objects::new();
        let web = objects.get("Deployment", "web");
        web["kind"] = json!(kind);
        web["spec"]["replicas"] = json!(replicas);
        web["spec"]["strategy"] = strategy;
        for (flags, is_noted, joins) in [
            ("", has_downtime, !has_downtime),
            (" --restart", has_downtime, true),
            (" --reload", has_downtime, !has_downtime),
            (" --reload --restart", has_downtime, true),
            (" --reload --configmap files", false, true),
        ] {
            let plan = objects.plan(&format!("{ADOPT}{flags}"));
            let has_rollout = plan.switch.iter().any(|patch| patch.resource.kind == "ConfigNamespace");
            let found = (plan.notes.concat().contains("downtime"), has_rollout);
            assert_eq!(found, (is_noted, joins), "{kind}{flags}");
        }
    }
}

#[test]
fn sharer_with_downtime_stays_out_of_the_rollout() {
    let mut objects = Objects::new();
    objects.add_sharer("StatefulSet", &json!({"name": "db"}));
    objects.finish_adoption("/teams/shop deployment/web --editors devs --adopt --restart");
    let expected = json!([{"kind": "Deployment", "name": "web"}]);
    assert_eq!(objects.spec()["rollout"]["stages"][0]["workloads"], expected);
    assert!(objects.get("StatefulSet", "db")["metadata"]["annotations"].is_null());
}

#[test]
fn move_turns_on_no_restart_with_downtime() {
    let mut objects = Objects::after_setup();
    objects.get("Deployment", "web")["spec"]["strategy"] = json!({"type": "Recreate"});
    assert!(objects.switch().contains("--restart to accept the downtime"));
    assert!(objects.spec()["rollout"].is_null());
}

#[test]
fn argo_rollout_joins_the_stage_instead_of_its_deployment() {
    for target in ["rollout/web", "deployment/web", "web", "ds/agent"] {
        let mut objects = Objects::new();
        objects.get("Deployment", "web")["spec"]["replicas"] = json!(0);
        objects.0.push(
            json!({"apiVersion": "argoproj.io/v1alpha1", "kind": "Rollout", "metadata": {"name": "web"},
            "spec": {"workloadRef": {"kind": "Deployment", "name": "web"}}}),
        );
        let mut expected = vec![json!({"kind": "Deployment", "argoRollout": true, "name": "web"})];
        if target == "ds/agent" {
            objects.add_sharer("DaemonSet", &json!({"name": "agent"}));
            expected.insert(0, json!({"kind": "DaemonSet", "name": "agent"}));
        }
        objects.finish_adoption(&format!("/teams/shop {target} --editors devs --adopt"));
        assert_eq!(objects.spec()["rollout"]["stages"][0]["workloads"], json!(expected));
        assert_eq!(objects.spec()["workflow"]["autoUndo"], true);
        assert_eq!(
            objects.get("Rollout", "web")["metadata"]["annotations"]["confman.io/rollout"],
            "shop"
        );
    }
}

impl Objects {
    /// Mounts a `ConfigMap` that has never moved, and has only `key`.
    fn add_sidecar(&mut self, key: &str) {
        self.add_config_map("sidecar", json!({"data": {key: "other"}}));
        let volumes = self.pod()["volumes"].as_array_mut().expect("volumes");
        volumes.push(json!({"name": "sidecar", "configMap": {"name": "sidecar"}}));
    }
}

#[test]
fn unmoved_config_map_of_a_connected_workload_keeps_its_content() {
    let mut objects = Objects::after_setup();
    objects.switch();
    objects.add_sidecar("app.yaml");
    assert_eq!(objects.plan(ADOPT).awaited_maps, ["sidecar"]);
    assert!(objects.plan(ADOPT).repairs.is_empty());
}

#[test]
fn config_maps_that_differ_in_a_shared_key_are_reconnected_only_by_name() {
    let mut objects = Objects::new().disconnect();
    objects.add_sidecar("app.yaml");
    objects.assert_refused(&input(ADOPT), "app.yaml differs between ConfigMaps files and sidecar");
    let line = format!("{ADOPT} --configmap env --configmap files");
    objects.write(objects.plan(&line).setup);
    objects.write(objects.plan(&line).repairs.into_iter().map(Write::Patch));
    assert_eq!(objects.plan(ADOPT).awaited_maps, ["sidecar"]);
}

#[test]
fn new_folder_limits_no_projection_to_its_files() {
    let mut objects = Objects::new();
    objects.pod()["volumes"] = json!([]);
    let mut objects = objects.disconnect();
    objects.add_sidecar("proxy.yaml");
    objects.write(objects.plan(ADOPT).setup);
    objects.write(objects.plan(ADOPT).repairs.into_iter().map(Write::Patch));
    objects.write(objects.plan(ADOPT).setup);
    let state = objects.state();
    assert_eq!(state.projections().len(), 3);
    assert!(state.projections().iter().all(|it| it.files.is_empty()));
}

fn with_published_level(level: &str) -> Input {
    let mut published = input(ADOPT);
    for (key, text) in [("LEVEL", level), ("ZIP", "01234")] {
        let digest = ConfigValue::from_text(text).expect("a value").digest();
        published
            .live_digests
            .insert(format!("env{FOLDER_SEPARATOR}{key}"), digest);
    }
    published
}

#[test]
fn published_folder_wins_only_for_a_workload_in_the_rollout() {
    let published = with_published_level("debug");
    let mut objects = Objects::new();
    objects.assert_refused(&published, "env/LEVEL has another value");
    let original = objects.get("ConfigMap", "env").clone();
    objects.finish_adoption(ADOPT);
    objects.get("ConfigMap", "env").clone_from(&original);
    let unchanged = objects.try_plan(&with_published_level("info")).expect("a plan");
    assert_eq!(unchanged.awaited_maps, ["env"]);

    objects.get("ConfigSet", "shop")["spec"]["values"]["env/LEVEL"] = json!("debug");
    objects.get("ConfigMap", "env")["data"]["NEW"] = json!("1");
    objects.assert_refused(&published, "does not deliver: NEW");
    *objects.get("ConfigMap", "env") = original;
    let plan = objects.try_plan(&published).expect("a plan");
    assert!(plan.notes.iter().any(|note| note.ends_with("these keys change: LEVEL")));
    assert_eq!(targets(&plan.setup), ["configmap/env"]);
    objects.write(plan.setup);
    objects.write(plan.repairs.into_iter().map(Write::Patch));
    objects.assert_settled(ADOPT);
}

#[test]
fn removed_projection_is_added_back_only_if_onboarding_made_it() {
    let mut objects = Objects::after_setup();
    objects.switch();
    objects.get("ConfigNamespace", "shop")["spec"]["projections"] = json!([]);
    objects.write(objects.plan(ADOPT).setup);
    assert_eq!(
        objects.spec()["projections"],
        json!([{"configMapName": "shop-live", "format": "keys"}])
    );
    objects.add_sidecar("proxy.yaml");
    objects.get("ConfigMap", "sidecar")["metadata"]["annotations"] = json!({"confman.io/config-namespace": "shop"});
    objects.assert_refused(&input(ADOPT), "kubectl -n shop edit confignamespace shop");
}

#[test]
fn offboarded_path_is_adopted_again_unless_it_has_settings() {
    let objects = Objects::new();
    let mut returning = with_published_level("info");
    let path = returning.args.path.clone();
    returning.existing_paths.push(ExistingPath {
        path,
        owner: None,
        is_offboarded: true,
    });
    let plan = objects.try_plan(&returning).expect("a plan");
    assert_eq!(plan.awaited_maps, ["env", "files"]);
    returning.existing_paths[0].is_offboarded = false;
    objects.assert_refused(&returning, "| kubectl create -f -");
    objects.assert_refused(&returning, "web --adopt --editors devs --reviewers leads --apply");
}
