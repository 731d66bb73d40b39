//! Tests of the planner, with `ConfigMap`s of one file each that the Deployment `web` uses.

use confman_api::deploy::{DeployProgress, FileContent};
use confman_crds::DeployState::{self, Pending, RollingOut, Undone, Unrecorded, Updating};
use confman_translate::adoption;
use confman_translate::config_map::deploys::{Content, Deploys, Event};
use confman_translate::config_map::standing::Standing;
use confman_translate::config_map::templates::Users;
use confman_translate::users::User;
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;
use serde_json::{Value, json};

use super::observe::{Observed, ObservedMap, Rollout, Store};
use super::plan::{NodeRequest, Planned, plan};
use crate::config_map::backup::Backup;
use crate::config_map::plan::plan_copy;

const FILE: &str = "app.conf";

fn with_text(map: &ConfigMap, text: &str) -> ConfigMap {
    ConfigMap {
        data: Some([(FILE.to_owned(), text.to_owned())].into()),
        ..map.clone()
    }
}

fn text_of(map: &ConfigMap) -> &str {
    &map.data.as_ref().expect("files")[FILE]
}

fn content(text: &str) -> Content {
    [(FILE.to_owned(), FileContent::Text(text.to_owned()))].into()
}

fn user(kind: &str, object: Value, config_maps: &[&str]) -> User {
    User {
        kind: kind.to_owned(),
        object: serde_json::from_value(object).expect("an object"),
        config_maps: config_maps.iter().copied().map(str::to_owned).collect(),
    }
}

fn pod(hash: &str, config_maps: &[&str]) -> User {
    let owner = json!({"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": format!("web-{hash}"), "uid": hash,
        "controller": true});
    let metadata = json!({"labels": {"pod-template-hash": hash}, "ownerReferences": [owner]});
    user("Pod", json!({"metadata": metadata}), config_maps)
}

struct World {
    maps: Vec<ConfigMap>,
    /// The Deployment, and then its pods.
    users: Vec<User>,
    now: Timestamp,
    /// `None` while the nodes are down.
    progress: Option<DeployProgress>,
    /// The text that the nodes have for all pods.
    published: &'static str,
    rollout: Rollout,
    is_below_floor: bool,
    plans: Vec<Planned>,
}

impl World {
    /// Every `ConfigMap` has the text `old`, and a deploy of `new` has just reached the first.
    fn new(names: &[&str]) -> Self {
        let adopt = |name: &&str| {
            let mut map = with_text(&ConfigMap::default(), "old");
            map.metadata.name = Some((*name).to_owned());
            adoption::adopt(&mut map, "shop");
            Deploys::read(&map).expect("it is readable").store(&mut map);
            map
        };
        let template = json!({"spec": {"containers": [{"name": "app", "image": "app:1"}]}});
        let deployment = json!({"metadata": {"name": "web"}, "spec": {"replicas": 2, "template": template},
            "status": {"replicas": 2, "updatedReplicas": 2, "readyReplicas": 2}});
        let mut world = Self {
            maps: names.iter().map(adopt).collect(),
            users: vec![user("Deployment", deployment, names), pod("first", names)],
            now: Timestamp::UNIX_EPOCH,
            progress: Some(DeployProgress::Unknown),
            published: "old",
            rollout: Rollout::default(),
            is_below_floor: false,
            plans: Vec::new(),
        };
        world.deploy(0, "new");
        world
    }

    fn in_canary() -> Self {
        let mut world = Self::new(&["shop"]);
        assert_eq!(world.reconcile_after(10), "stage");
        world.progress = Some(DeployProgress::RollingOut);
        world.assert_step("", "old", Some(RollingOut));
        world
    }

    fn in_bake() -> Self {
        let mut world = Self::in_canary();
        world.project("new");
        world.assert_step("", "new", Some(RollingOut));
        world
    }

    fn edit(&mut self, position: usize, change: impl FnOnce(&mut Deploys, &ConfigMap)) {
        let map = &mut self.maps[position];
        let mut deploys = Deploys::read(map).expect("it is readable");
        change(&mut deploys, map);
        deploys.store(map);
    }

    /// Makes a deploy pending, as admission does.
    fn deploy(&mut self, position: usize, text: &str) {
        let (users, now) = (self.users.clone(), self.now);
        self.edit(position, |deploys, map| {
            let update = deploys.interpret(&map.metadata, &with_text(map, text), "helm");
            let (deploy, _) = deploys.prepare(&update.expect("a deploy"), None, now);
            let templates = Users::of(&map.name_any(), &users).templates(&deploy.copy_id);
            deploys.on(Event::Postponed(deploy, templates));
        });
    }

    /// Gives `text` to all pods, as the rollout does.
    fn project(&mut self, text: &'static str) {
        self.published = text;
        self.edit(0, |deploys, map| {
            deploys.on(Event::Projected {
                map: &with_text(map, text),
                permanent: content(text),
            });
        });
    }

    fn fail(&mut self) {
        let cause = "a pod has crashed".to_owned();
        self.progress = Some(DeployProgress::Failed { cause });
    }

    fn set_updated_pods(&mut self, count: u8) {
        self.users[0].object.data["status"]["updatedReplicas"] = json!(count);
    }

    fn set_image(&mut self, image: &str) {
        self.users[0].object.data["spec"]["template"]["spec"]["containers"][0]["image"] = json!(image);
        self.set_updated_pods(1);
    }

    fn restart(&mut self) {
        let metadata = json!({"annotations": {"kubectl.kubernetes.io/restartedAt": "now"}});
        self.users[0].object.data["spec"]["template"]["metadata"] = metadata;
        self.set_updated_pods(1);
    }

    fn copy(&self) -> ConfigMap {
        let name = Deploys::find_pending(&self.maps[0])
            .expect("a pending deploy")
            .copy_name("shop");
        plan_copy(&self.maps[0], &name, None).into_map().expect("a copy")
    }

    fn observe(&self, map: &ConfigMap) -> ObservedMap {
        let projection = json!({"configMapName": map.name_any(), "format": "keys", "acceptDeploys": true});
        let owner = json!({"metadata": {"name": "shop"},
            "spec": {"clusterRef": {"name": "demo"}, "path": "/shop", "projections": [projection]}});
        ObservedMap {
            map: map.clone(),
            deploys: Deploys::read(map).expect("it is readable"),
            backup: Backup::default(),
            standing: Standing::of(&serde_json::from_value(owner).expect("a namespace"), map),
            store: self.progress.clone().map(|progress| Store {
                is_busy: progress == DeployProgress::RollingOut,
                temporary: Content::new(),
                rollout: Rollout {
                    is_running: progress == DeployProgress::RollingOut,
                    ..self.rollout.clone()
                },
                permanent: vec![content(self.published)],
                progress,
            }),
        }
    }

    /// Stores the plans, and names their requests to the nodes.
    fn reconcile_after(&mut self, seconds: i64) -> String {
        self.now += SignedDuration::from_secs(seconds);
        self.plans = plan(&Observed {
            maps: self.maps.iter().map(|map| self.observe(map)).collect(),
            users: self.users.clone(),
            is_below_floor: self.is_below_floor,
            now: self.now,
            ..Observed::default()
        });
        let mut requests = Vec::new();
        for (map, planned) in self.maps.iter_mut().zip(&mut self.plans) {
            match planned.request {
                None => {}
                Some(NodeRequest::Stage(..)) => requests.push("stage"),
                Some(NodeRequest::EndBake(_)) => requests.push("end-bake"),
                Some(NodeRequest::Record(_)) => requests.push("record"),
                Some(NodeRequest::Withdraw(..)) => {
                    planned.deploys.on(Event::Withdrawn);
                    requests.push("withdraw");
                }
            }
            planned.deploys.store(map);
        }
        requests.join(" ")
    }

    /// Reconciles a second later, and checks the requests and the first `ConfigMap`.
    #[track_caller]
    fn assert_step(&mut self, requests: &str, text: &str, state: Option<DeployState>) {
        let sent = self.reconcile_after(1);
        let reported = adoption::deploy_status(&self.maps[0].metadata).map(|status| status.state);
        assert_eq!(
            (sent.as_str(), text_of(&self.maps[0]), reported),
            (requests, text, state)
        );
    }
}

#[test]
fn deploy_without_a_new_template_is_staged_after_the_grace_period() {
    let mut world = World::new(&["shop"]);
    assert_eq!(world.reconcile_after(9), "");
    assert!(world.plans[0].requeue(Timestamp::UNIX_EPOCH).is_some());
    // The request is repeated until the nodes know the deploy.
    world.assert_step("stage", "old", Some(Pending));
    world.assert_step("stage", "old", Some(Pending));
}

#[test]
fn delivered_deploy_is_not_recorded_again_and_its_rollback_needs_no_canary() {
    let mut world = World::in_bake();
    world.progress = Some(DeployProgress::Delivered);
    world.assert_step("", "new", None);
    world.deploy(0, "old");
    world.reconcile_after(10);
    world.assert_step("record", "old", Some(RollingOut));
    assert_eq!(world.plans[0].deploys.applied(), None, "the pods must restart again");
}

#[test]
fn template_that_arrives_during_the_canary_withdraws_it() {
    let mut world = World::in_canary();
    world.set_image("app:2");
    world.assert_step("withdraw", "old", Some(Updating));
    assert_eq!(text_of(&world.copy()), "new");
    world.set_updated_pods(2);
    world.assert_step("record", "new", Some(Unrecorded));
    assert!(world.plans[0].deploys.applied().is_some(), "nothing must restart");
    world.project("new");
    world.assert_step("", "new", None);
}

#[test]
fn failure_in_canary_or_bake_is_not_resent_but_its_fix_is_staged() {
    for mut world in [World::in_canary(), World::in_bake()] {
        world.fail();
        assert_eq!(world.reconcile_after(1), "");
        world.project("old");
        world.assert_step("", "old", Some(Undone));
        assert_eq!(world.reconcile_after(3600), "");
        world.deploy(0, "fixed");
        world.assert_step("withdraw", "old", Some(Pending));
        world.progress = Some(DeployProgress::Unknown);
        assert_eq!(world.reconcile_after(10), "stage");
    }
}

#[test]
fn undone_edit_reaches_a_new_image_but_no_restart() {
    for mut world in [World::in_canary(), World::in_bake()] {
        world.fail();
        world.project("old");
        world.assert_step("", "old", Some(Undone));
        world.restart();
        world.assert_step("", "old", Some(Undone));
        world.set_image("app:2");
        world.assert_step("withdraw", "old", Some(Updating));
        assert_eq!(text_of(&world.copy()), "new");
        world.set_updated_pods(2);
        world.assert_step("record", "new", Some(Unrecorded));
    }
}

#[test]
fn restart_by_the_pipeline_gets_an_edit_that_has_not_failed() {
    let mut world = World::new(&["shop"]);
    world.restart();
    world.assert_step("", "old", Some(Updating));
}

#[test]
fn edit_gets_a_canary_after_the_return_to_the_earlier_template() {
    let mut world = World::new(&["shop"]);
    world.set_image("app:2");
    assert_eq!(world.reconcile_after(60), "");
    world.set_image("app:1");
    world.assert_step("", "old", Some(Pending));
    assert_eq!(world.reconcile_after(10), "stage");
}

#[test]
fn siblings_are_staged_in_one_pass() {
    let mut world = World::new(&["shop", "env"]);
    world.reconcile_after(5);
    world.deploy(1, "new");
    assert_eq!(world.reconcile_after(5), "");
    assert_eq!(world.reconcile_after(5), "stage stage");
}

#[test]
fn deploy_follows_a_sibling_that_has_changed_at_once() {
    let mut world = World::new(&["shop", "env"]);
    world.deploy(1, "new");
    world.edit(1, |deploys, _| {
        let pending = deploys.pending().cloned().expect("a pending deploy");
        deploys.on(Event::LetThrough(pending));
    });
    world.assert_step("record record", "new", Some(Unrecorded));
    assert!(world.plans[0].skipped_canary.is_some());
}

#[test]
fn pod_that_admission_has_missed_lets_the_deploy_through() {
    let mut world = World::new(&["shop"]);
    world.set_image("app:2");
    let copy = world.copy().name_any();
    world.users.push(pod("second", &[&copy]));
    world.assert_step("", "old", Some(Updating));
    world.users.push(pod("second", &["shop"]));
    world.assert_step("record", "new", Some(Unrecorded));
    assert_eq!(world.plans[0].wrong_since, Some(Timestamp::UNIX_EPOCH));
}

#[test]
fn deploy_goes_through_without_the_nodes_and_is_recorded_later() {
    let mut world = World::new(&["shop"]);
    world.progress = None;
    world.reconcile_after(10);
    world.reconcile_after(118);
    world.assert_step("", "old", Some(Pending));
    world.assert_step("", "new", Some(Unrecorded));
    assert!(world.plans[0].skipped_canary.is_some());
    world.progress = Some(DeployProgress::Unknown);
    world.assert_step("record", "new", Some(Unrecorded));
}

#[test]
fn blocked_canary_passes_after_two_minutes_but_a_slow_or_failing_one_does_not() {
    let mut world = World::in_canary();
    for _ in 0..2 {
        world.reconcile_after(3600);
    }
    world.assert_step("", "old", Some(RollingOut));
    let mut canary = pod("first", &["shop-canary-0123456789ab"]);
    canary.object.data["spec"] = json!({"nodeName": "node"});
    world.users.push(canary);
    world.progress = None;
    for _ in 0..2 {
        world.reconcile_after(3600);
    }
    world.assert_step("", "old", Some(RollingOut));

    world.users.pop();
    world.progress = Some(DeployProgress::RollingOut);
    world.rollout.block = Some("a budget refuses the eviction".to_owned());
    world.reconcile_after(1);
    world.reconcile_after(118);
    world.assert_step("", "old", Some(RollingOut));
    let status = adoption::deploy_status(&world.maps[0].metadata).expect("a status");
    assert!(status.message.contains("a budget refuses"), "{}", status.message);
    world.assert_step("withdraw", "new", Some(Unrecorded));
    assert!(world.plans[0].skipped_canary.is_some());
}

#[test]
fn canary_is_not_skipped_while_the_cluster_waits_for_its_upgrade() {
    for (is_below_floor, content) in [(true, "old"), (false, "new")] {
        let mut world = World::in_canary();
        (world.progress, world.is_below_floor) = (None, is_below_floor);
        for _ in 0..2 {
            world.reconcile_after(3600);
        }
        world.assert_step("", content, Some(if is_below_floor { RollingOut } else { Unrecorded }));
    }
}

#[test]
fn newer_deploy_ends_a_healthy_bake_and_takes_back_any_other() {
    for (endable_bake, request) in [(Some(7), "end-bake"), (None, "withdraw")] {
        let mut world = World::in_bake();
        world.rollout.endable_bake = endable_bake;
        world.assert_step("", "new", Some(RollingOut));
        world.deploy(0, "fixed");
        assert_eq!(world.reconcile_after(10), request);
    }
}

/// Observes the objects that release 0.7.0 has left in one state, unless its `ConfigMap` is not adopted.
fn observe_recording(path: &std::path::Path) -> Option<Observed> {
    let file = std::fs::File::open(path).expect("a recording");
    let objects: Vec<Value> = serde_json::from_reader(flate2::read::GzDecoder::new(file)).expect("objects");
    let find_map = |name: &str| {
        let mut maps = objects.iter().filter(|it| it["kind"] == "ConfigMap");
        let found = maps.find(|it| it["metadata"]["name"] == name)?;
        serde_json::from_value::<ConfigMap>(found.clone()).ok()
    };
    let owner = objects.iter().find(|it| it["kind"] == "ConfigNamespace")?;
    let owner = serde_json::from_value(owner.clone()).expect("a namespace");
    let map = find_map("web-files").filter(|map| adoption::is_adopted(&map.metadata))?;
    let mut users = Vec::new();
    for kind in ["Deployment", "Pod"] {
        let listed = objects.iter().filter(|it| it["kind"] == kind);
        users.extend(listed.map(|it| User::new(kind, serde_json::from_value(it.clone()).expect("an object"))));
    }
    let found = ObservedMap {
        deploys: Deploys::read(&map).expect("it is readable"),
        backup: Backup(find_map("web-files-adoption")),
        standing: Standing::of(&owner, &map),
        store: None,
        map,
    };
    Some(Observed {
        maps: vec![found],
        users,
        now: Timestamp::MAX - SignedDuration::from_hours(1),
        ..Observed::default()
    })
}

#[test]
fn every_state_of_release_0_7_keeps_its_content_and_its_edit() {
    let folder = std::path::Path::new("../e2e/testdata/0.7.0/deploys");
    let paths = std::fs::read_dir(folder).expect("the recordings");
    let paths = paths.map(|entry| entry.expect("a file").path());
    let describe = |map: &ConfigMap| {
        let deploys = Deploys::read(map).expect("it is readable");
        let copy = deploys
            .pending()
            .map(|it| plan_copy(map, &it.copy_name("web-files"), None));
        let edit = copy.and_then(|copy| copy.into_map()?.data);
        // These two decide whether the pods restart.
        let restarts = (deploys.applied().map(|it| it.id.clone()), deploys.restarting_since());
        let state = adoption::deploy_status(&map.metadata).map(|status| status.state);
        (map.data.clone(), edit, restarts, state)
    };
    let mut checked = 0;
    for (observed, path) in paths.filter_map(|path| observe_recording(&path).zip(Some(path))) {
        let (found, mut planned) = (&observed.maps[0], plan(&observed).remove(0));
        let mut upgraded = found.map.clone();
        planned.deploys.store(&mut upgraded);
        if found.standing.is_overwritten {
            // The merge brings back the hotfix that the deploy has overwritten.
            let [merged, deployed] = [&upgraded, &found.map].map(|map| json!(map.data).to_string());
            assert_eq!(
                merged,
                deployed.replace("$fix unfixed", "$fix fixed"),
                "{}",
                path.display()
            );
        } else {
            assert_eq!(describe(&upgraded), describe(&found.map), "{}", path.display());
        }
        checked += 1;
    }
    assert!(checked > 20, "{checked}");
}
