//! Tests of the canary that a workload gets.

use serde_json::{Value, json};

use super::{ARGS, Objects, Write, input, print};

const READER: &str = "/teams/shop web --reader";

impl Objects {
    /// Runs the setup and the switch, checks that nothing is left, and returns the notes.
    pub(super) fn onboard(&mut self, line: &str) -> String {
        self.write(self.plan(line).setup);
        let plan = self.plan(line);
        self.write(plan.switch.into_iter().map(Write::Patch));
        let again = self.plan(line);
        assert_eq!((again.setup, again.switch), Default::default(), "{line}");
        plan.notes.join("\n")
    }

    pub(super) fn spec(&mut self) -> &mut Value {
        &mut self.get("ConfigNamespace", "shop")["spec"]
    }
}

#[test]
fn config_map_workload_gets_its_canary_after_the_switch() {
    let mut objects = Objects::after_setup();
    let line = format!("{ARGS} --soak 30s --bake 5m");
    assert!(
        input(&line)
            .command("--approve")
            .ends_with("--soak 30s --bake 5m --approve")
    );
    let plan = objects.plan(&line);
    assert_eq!(plan.setup, []);
    assert!(!json!(plan.manifests).to_string().contains("stages"));
    assert_eq!(plan.switch.last().expect("a patch").resource.kind, "ConfigNamespace");

    objects.project();
    let printed = print::to_yaml(&input(&line), &objects.state(), &objects.plan(&line)).expect("YAML");
    let (before, after) = printed.split_once("applies the objects below").expect("a step");
    assert!(
        before.contains("patch deployment web") && after.contains("perWorkload"),
        "{printed}"
    );
    assert!(objects.onboard(&line).contains("kubectl label namespace shop"));
    let stage = json!({"name": "canary", "workloads": [{"kind": "Deployment", "name": "web"}], "pods": 1,
        "perWorkload": true, "restart": true, "soak": "30s"});
    assert_eq!(objects.spec()["rollout"], json!({"stages": [stage], "bake": "5m"}));
    assert_eq!(objects.spec()["workflow"]["autoUndo"], true);
    assert!(objects.spec()["projections"][0]["rollout"].is_null());
}

#[test]
fn readers_share_a_stage_unless_only_one_restarts() {
    let mut objects = Objects::with_role();
    let mut other = objects.get("Deployment", "web").clone();
    objects.onboard(READER);
    assert_eq!(objects.spec()["workflow"]["autoUndo"], true);
    assert!(objects.get("RoleBinding", "confman-rollout").is_object());
    assert!(!json!(objects.0).to_string().contains("confman-evict"));
    for (name, flags) in [("spring", "--reader --restart"), ("api", "--reader")] {
        other["metadata"]["name"] = json!(name);
        objects.0.push(other.clone());
        objects.onboard(&format!("/teams/shop {name} {flags}"));
    }
    let [web, spring, api] = ["web", "spring", "api"].map(|name| json!({"kind": "Deployment", "name": name}));
    let stages = json!([{"name": "canary", "workloads": [web, api], "pods": 1, "perWorkload": true},
        {"name": "canary-2", "workloads": [spring], "pods": 1, "perWorkload": true, "restart": true}]);
    assert_eq!(objects.spec()["rollout"]["stages"], stages);
    assert!(objects.get("RoleBinding", "confman-evict").is_object());
    assert_eq!(
        objects.get("Deployment", "spring")["metadata"]["annotations"]["confman.io/rollout"],
        "shop"
    );
}

#[test]
fn existing_teams_keep_their_objects_and_learn_what_they_lack() {
    let mut reading = Objects::with_role();
    reading.onboard(READER);
    reading.spec()["rollout"] = Value::Null;
    for (objects, line) in [(Objects::with_projection_rollout(), ARGS), (reading, READER)] {
        let plan = objects.plan(line);
        assert!(plan.notes.concat().contains("adds no canary"), "{line}");
        assert_eq!((plan.setup, plan.switch), Default::default(), "{line}");
    }
}

#[test]
fn watch_and_final_stage_of_the_team_are_kept() {
    for (field, own) in [
        ("watch", json!({"workloads": [{"kind": "Deployment", "name": "web"}]})),
        ("rollout", json!({"stages": [{"name": "all"}]})),
    ] {
        let mut objects = Objects::with_role();
        objects.spec()[field] = own;
        let before = objects.spec().clone();
        assert!(objects.onboard(READER).contains("For a canary, "), "{field}");
        assert_eq!(*objects.spec(), before);
    }
}
