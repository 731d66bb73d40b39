//! Tests of rollouts among lost nodes, disruption budgets, slow kubelets, pod churn and deploys.

use confman_crds::WorkloadKind::{Deployment, StatefulSet};
use confman_testing::seeds::seeds;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use serde_json::{Value, json};

use super::nodes::Publish;
use super::simulation::World;
use super::workloads::{BAD, FakeWorkload, Fault, HANGS, NEEDS_CURE, Reads};
use super::{DIRECTORY, ENV_FROM, FORMS, WRITE_LIMITS, admitted, onboarded, onboarded_with, web};

#[test]
fn ready_pods_that_lose_readiness_undo_a_change_within_a_minute() {
    let mut world = onboarded_with(vec![web(DIRECTORY)], &json!({"deadline": null}));
    let before: Vec<_> = world.pods().map(|pod| pod.seen.uid.clone()).collect();
    let bad = world.publish("colour", HANGS);
    world.run_until(|world| world.pods().any(|pod| before.contains(&pod.seen.uid) && pod.has(HANGS)));
    assert!(world.run_until(|world| world.colour_in("shop") == "blue") < 60);
    world.deliver(&[bad]);
}

#[test]
fn undo_in_a_rolling_restart_spares_the_old_pods() {
    for kind in [Deployment, StatefulSet] {
        let mut world = admitted(FakeWorkload::new(kind, "web", ENV_FROM, 24), &Value::Null);
        let change = world.publish("colour", "red");
        world.run_until(|world| world.restarts() == [1]);
        world.workloads[0].fault = Some(Fault::NoNode);
        world.run(10);
        let old: Vec<_> = world
            .pods()
            .filter(|pod| pod.has("blue"))
            .map(|pod| pod.seen.uid.clone())
            .collect();
        world.nodes.undo(change);
        world.run(10);
        world.workloads[0].fault = None;
        world.deliver(&[]);
        assert!(!old.is_empty() && old.iter().all(|uid| world.pods().any(|pod| pod.seen.uid == *uid)));
    }
}

#[test]
fn activation_does_not_wait_for_a_silent_pod() {
    let mut world = onboarded(Reads::Polling);
    world.workloads[0].fault = Some(Fault::CutOff);
    world.publish_as(Publish::Activation, "switch", "on");
    world.run(50);
    world.workloads[0].fault = None;
    world.run_without_operator(1);
    assert!(world.all_have("on"));
}

#[test]
fn lost_node_holds_up_no_change() {
    for reads in FORMS {
        for kind in [Deployment, StatefulSet] {
            let mut world = onboarded_with(vec![FakeWorkload::new(kind, "web", reads, 4)], &Value::Null);
            world.workloads[0].lose_node(0);
            world.publish("colour", "red");
            world.deliver(&[]);
        }
    }
}

#[test]
fn ordered_stateful_set_loses_no_pod_that_it_would_not_recreate() {
    let mut world = admitted(FakeWorkload::new(StatefulSet, "web", ENV_FROM, 3), &Value::Null);
    world.workloads[0].spec.is_ordered = true;
    world.workloads[0].lose_node(0);
    world.publish("colour", "red");
    world.run_until_status("RolloutBlocked", "web-0 is on a lost node");
    assert_eq!(world.workloads[0].evictions, 0);
}

#[test]
fn pod_that_is_reported_late_loses_an_undone_value() {
    let mut world = onboarded(ENV_FROM);
    world.run(60);
    world.workloads[0].report_delay = 45;
    let change = world.publish("colour", "red");
    world.run_until(|world| world.reached("red") == [1]);
    world.nodes.undo(change);
    world.deliver(&[]);
}

#[test]
fn start_up_reader_is_chosen_before_it_is_reported() {
    let mut world = onboarded(Reads::AtStart);
    world.run(60);
    world.workloads[0].report_delay = 15;
    world.publish("colour", "red");
    world.run_until(|world| world.workloads[0].evictions == 1);
    assert!(world.run_until(|world| !world.workloads[0].stored.exposed.is_empty()) < 5);
}

#[test]
fn disruption_budget_does_not_hold_up_an_undo() {
    let mut world = onboarded(ENV_FROM);
    world.workloads[0].budget = Some(1);
    let bad = world.publish("colour", HANGS);
    world.run_until(|world| world.reached(HANGS) == [1]);
    world.workloads[0].spec.desired += 1;
    world.deliver(&[bad]);
}

#[test]
fn churn_of_other_pods_does_not_restart_a_soak() {
    let mut world = onboarded_with(vec![web(ENV_FROM)], &json!({"soak": "60s"}));
    world.publish("colour", "red");
    world.run_until_status("Soaking", "");
    for _ in 0..3 {
        world.workloads[0].delete(0, world.now);
        world.run(22);
    }
    assert_eq!(world.restarts(), [1]);
}

#[test]
fn value_that_a_new_image_needs_does_not_wait_for_a_bake() {
    for kind in [Deployment, StatefulSet] {
        let mut world = admitted(FakeWorkload::new(kind, "web", ENV_FROM, 4), &Value::Null);
        world.publish("colour", "red");
        world.run_until_status("Baking", "");
        world.workloads[0].deploy(NEEDS_CURE);
        world.publish("file", "cure");
        world.deliver(&[]);
    }
}

#[test]
fn namespace_has_not_failed_once_every_pod_has_the_fix() {
    let mut world = onboarded(ENV_FROM);
    world.publish_as(Publish::WithoutAutoUndo, "colour", BAD);
    world.run_until_status("RolloutFailed", "");
    world.publish_as(Publish::Urgent, "colour", "red");
    world.run_until_status("Baking", "");
}

#[test]
fn change_leaves_the_shared_config_map_while_a_workload_is_missing() {
    let workloads = vec![web(ENV_FROM), FakeWorkload::new(Deployment, "api", ENV_FROM, 3)];
    let mut world = onboarded_with(workloads, &json!({"soak": "60s"}));
    world.publish("colour", "red");
    world.run_until_status("Soaking", "");
    world.workloads.pop();
    world.run_until(|world| world.colour_in("shop") == "blue" && world.all_have("blue"));
}

#[test]
fn template_without_replicas_is_restarted_for_the_controller_that_runs_it() {
    let mut world = onboarded_with(vec![FakeWorkload::new(Deployment, "web", ENV_FROM, 0)], &Value::Null);
    let change = world.publish("colour", "red");
    world.run_until(|world| world.delivery_of(change) == "Untested");
    assert_eq!(world.restarts(), [1]);
}

fn disturb(world: &mut World, random: &mut StdRng) {
    let workload = &mut world.workloads[0];
    let position = random.random_range(0..workload.pods.len());
    let is_intact = workload.pods.iter().all(|pod| !pod.seen.is_lost);
    let choice = random.random_range(0..7);
    match choice {
        0 => workload.spec.desired += random.random_range(1..4),
        1 if is_intact => workload.lose_node(position),
        2 if !workload.pods[position].seen.is_lost => workload.delete(position, world.now),
        3 => workload.budget = Some(random.random_range(0..3)),
        4 => workload.fault = random.random_bool(0.5).then_some(Fault::NoAdmission),
        5 => world.run_without_operator(random.random_range(1..60)),
        _ => {}
    }
    world.note(&format!("* disturbance {choice} at {position}"));
}

/// Compares the status with what the pods run. `good` are the harmless changes that nobody has undone.
fn check_laws(world: &World, good: &[(u64, String)]) {
    assert!(
        world.pods().filter(|pod| pod.has(BAD)).count() <= 1,
        "a crashing value has spread"
    );
    for (index, value) in good.iter().filter(|(index, _)| !world.undone.contains_key(index)) {
        let mut running = world.pods().filter(|pod| pod.values.is_some());
        assert!(
            world.delivery_of(*index) != "Delivered" || running.all(|pod| pod.has(value)),
            "{value} is not delivered"
        );
    }
}

#[test]
fn random_disruptions_keep_exposure_bounded_and_status_true() {
    for seed in seeds("CONFMAN_ROLLOUT_SEEDS", 16) {
        let mut random = StdRng::seed_from_u64(seed);
        let kind = if random.random() { Deployment } else { StatefulSet };
        let mut workload = FakeWorkload::new(kind, "web", if random.random() { ENV_FROM } else { DIRECTORY }, 5);
        workload.spec.reloads = random.random();
        let mut world = admitted(workload, &Value::Null).killed_after(WRITE_LIMITS[random.random_range(0..3)]);
        world.seed = Some(seed);
        world.run(20);
        world.workloads[0].report_delay = random.random_range(0..20);
        let mut good = Vec::new();
        for step in 0..8 {
            let key = format!("k{step}");
            match random.random_range(0..6) {
                0 => _ = world.publish(&key, BAD),
                1 | 2 => good.push((world.publish(&key, &key), key)),
                3 => {
                    if let Some((index, _)) = good.pop().filter(|(index, _)| !world.undone.contains_key(index)) {
                        world.note(&format!("* undo {index}"));
                        world.nodes.undo(index);
                    }
                }
                _ => {}
            }
            disturb(&mut world, &mut random);
            for _ in 0..random.random_range(2..50) {
                world.run(1);
                check_laws(&world, &good);
            }
        }
        // A budget that allows nothing, and an outage of admission, may block ordinary changes. A lost node stays lost.
        world.workloads[0].fault = None;
        world.workloads[0].budget = Some(3);
        world.run(6);
        world.run_until(|world| {
            check_laws(world, &good);
            world.nodes.ledger.changes.is_empty() && world.delivery.starts_with("Delivered")
        });
        let published = world.nodes.values(&std::collections::BTreeSet::new());
        assert!(
            world
                .pods()
                .flat_map(|pod| &pod.values)
                .all(|values| *values == published)
        );
    }
}
