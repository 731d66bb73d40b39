//! How the planners treat activations.

use confman_api::rollout::{RolloutState, RolloutStep};
use confman_crds::{ReaderRollout, WatchProgress};
use jiff::SignedDuration;
use serde_json::{Value, json};

use super::simulation::BAKE;
use super::workloads::BAD;
use super::{stage, world};
use crate::controllers::rollout::facts::{ContainerExit, Facts, Pod, PodState, Step, Workload};
use crate::controllers::rollout::readers;

/// A rollout whose only stage monitors one pod.
struct Shop {
    state: Value,
    pod: Pod,
    facts: Facts,
    progress: WatchProgress,
}

fn change(index: u64, is_activation: bool) -> Value {
    json!({"index": index, "namespace": "/shop", "requestId": format!("pr-{index}"), "keys": [],
        "state": "RollingOut", "isActivation": is_activation})
}

impl Shop {
    fn new() -> Self {
        let view = json!({"namespace": "/shop", "revision": 1, "stages": ["all"], "changes": [], "readers": []});
        let mut shop = Self {
            state: json!({"view": view, "enabledAt": 1, "contentRevision": 9, "canStart": false, "undos": []}),
            pod: Pod {
                uid: "web-0".to_owned(),
                state: PodState::Ready,
                ..Pod::default()
            },
            facts: Facts::default(),
            progress: WatchProgress::default(),
        };
        shop.plan();
        shop
    }

    fn start(&mut self, id: u64, changes: &[Value]) {
        self.state["view"]["changes"] = json!(changes);
        self.state["view"]["attempt"] = json!({"id": id, "stage": "all", "since": "1970-01-01T00:00:00Z",
            "hasSoaked": false, "isForEveryone": true, "isUrgent": true, "readers": [], "namespaces": [], "pods": []});
        self.plan();
    }

    /// Plans a minute later, and returns the first step.
    fn plan(&mut self) -> Option<Step> {
        let spec = json!({"stages": [{"name": "all", "workloads": [{"kind": "Deployment", "name": "web"}]}]});
        let spec: ReaderRollout = serde_json::from_value(spec).expect("a spec");
        let rules = confman_translate::reader_rollout::convert(&spec, "/shop").expect("it is valid");
        let state: RolloutState = serde_json::from_value(self.state.clone()).expect("a state");
        let workload = Workload {
            desired: 1,
            pods: Some(vec![self.pod.clone()]),
            ..Workload::default()
        };
        self.facts
            .workloads
            .insert(spec.stages[0].workloads[0].clone(), Ok(workload));
        self.facts.now += SignedDuration::from_mins(1);
        let observed = readers::Observed {
            spec: &spec,
            rules: &rules,
            state: &state,
            stored_progress: self.progress.clone(),
            canaries: Vec::new(),
            retry_annotation: None,
        };
        let (progress, actions) = readers::plan(&observed, &self.facts);
        self.progress = progress;
        actions.steps.into_iter().next()
    }

    fn crash(&mut self) -> Option<Step> {
        self.pod.state = PodState::Crashing;
        self.plan()
    }
}

#[test]
fn activation_fails_on_pod_that_was_healthy() {
    let mut shop = Shop::new();
    shop.start(5, &[change(5, true)]);
    assert!(matches!(shop.crash(), Some(Step::Move(RolloutStep::Fail { .. }))));
    assert!(shop.progress.failure.expect("it has failed").ends_with("undo pr-5"));
}

#[test]
fn activation_passes_pod_that_had_exited_before() {
    let mut shop = Shop::new();
    shop.pod.last_exit = Some(ContainerExit {
        started_at: shop.pod.created_at,
        message: String::new(),
    });
    shop.start(5, &[change(5, true)]);
    assert_eq!(shop.crash(), Some(Step::Move(RolloutStep::Advance)));
}

#[test]
fn activation_goes_on_after_change_beside_it_has_failed() {
    let mut shop = Shop::new();
    shop.start(5, &[change(4, false), change(5, true)]);
    shop.crash();
    assert_eq!(shop.progress.failed, [4]);
    shop.start(6, &[change(5, true)]);
    assert_eq!(shop.plan(), Some(Step::Move(RolloutStep::Advance)));
}

#[test]
fn pending_undo_does_not_delay_activation() {
    let mut shop = Shop::new();
    shop.progress.pending_undos = vec!["pr-4".to_owned()];
    shop.state["canStart"] = json!(true);
    shop.state["startsActivation"] = json!(true);
    assert_eq!(shop.plan(), Some(Step::Move(RolloutStep::Start)));
}

#[test]
fn failed_activation_stays_in_its_stage_of_projection() {
    let mut world = world();
    world.activate("colour", BAD);
    world.run_until(|world| stage(world, 0).failure.is_some());
    world.run(BAKE);
    assert_eq!(world.values("shop-canary")["colour"], BAD);
    assert_eq!(world.values("shop")["colour"], "blue");
}
