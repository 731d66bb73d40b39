//! Tests that a restore changes nothing for the pods, and that a workload that is down gets its repair.

use confman_crds::WorkloadKind::{Deployment, StatefulSet};
use confman_testing::seeds::seeds;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use serde_json::Value;

use super::nodes::Publish;
use super::simulation::World;
use super::workloads::{BAD, FakeWorkload, Fault, HANGS, NEEDS_CURE};
use super::{DIRECTORY, ENV_FROM, WRITE_LIMITS, admitted, onboarded, onboarded_with, projected, web};
use crate::controllers::rollout::model::observed::PodAdmission;

fn pod_uids(world: &World) -> Vec<String> {
    world.pods().map(|pod| pod.seen.uid.clone()).collect()
}

/// Runs for longer than a rollout takes, while every pod must keep running with `colour`.
#[track_caller]
fn assert_undisturbed(world: &mut World, colour: &str) {
    let pods = pod_uids(world);
    for _ in 0..120 {
        world.run(1);
        assert_eq!(world.colour_in("shop"), colour);
        assert!(world.all_have(colour));
        assert_eq!(pod_uids(world), pods);
    }
}

#[test]
fn restore_from_any_moment_disturbs_no_pod_and_later_changes_get_a_canary() {
    for seed in seeds("CONFMAN_ROLLOUT_SEEDS", 12) {
        let mut random = StdRng::seed_from_u64(seed);
        let mut world = match seed % 3 {
            0 => onboarded(ENV_FROM),
            1 => admitted(web(DIRECTORY), &Value::Null),
            _ => projected(StatefulSet),
        };
        world.seed = Some(seed);
        world.write_limit = WRITE_LIMITS[random.random_range(0..3)];
        world.publish("colour", "green");
        world.run(random.random_range(0..100));
        let backup = world.nodes.clone();
        world.publish("colour", "red");
        world.deliver(&[]);

        world.restore(backup);
        assert_undisturbed(&mut world, "red");
        let unrelated = world.publish("colour", "yellow");
        assert_undisturbed(&mut world, "red");
        assert_eq!(world.delivery_of(unrelated), "RolloutBlocked");
        world.publish("colour", "red");
        assert_undisturbed(&mut world, "red");
        assert!(world.is_delivered());

        let bad = world.publish("colour", BAD);
        world.deliver(&[bad]);
        assert!(world.all_have("red"));
        assert!(world.reached(BAD).iter().sum::<usize>() <= 2);
    }
}

#[test]
fn urgent_change_of_a_held_config_map_is_blocked_not_delivered() {
    let mut world = admitted(web(ENV_FROM), &Value::Null);
    let backup = world.nodes.clone();
    world.publish("colour", "red");
    world.deliver(&[]);
    world.restore(backup);
    let urgent = world.publish_as(Publish::Urgent, "colour", "yellow");
    assert_undisturbed(&mut world, "red");
    assert_eq!(world.delivery_of(urgent), "RolloutBlocked");
    world.publish("colour", "red");
    assert_undisturbed(&mut world, "red");
    assert!(world.is_delivered());
}

#[test]
fn recovery_during_a_bake_restarts_no_pod_again() {
    let mut world = admitted(web(ENV_FROM), &Value::Null);
    world.publish("colour", "red");
    world.run_until_status("Baking", "");
    world.run_until(|world| world.all_have("red"));
    world.run(10);
    world.restore(world.nodes.clone());
    assert_undisturbed(&mut world, "red");
    assert!(world.is_delivered());
}

#[test]
fn change_that_was_lost_in_its_canary_does_not_spread() {
    for mut world in [onboarded(ENV_FROM), admitted(web(ENV_FROM), &Value::Null)] {
        let backup = world.nodes.clone();
        world.publish("colour", "red");
        world.run_until(|world| world.reached("red") == [1]);
        world.restore(backup);
        world.run(200);
        assert_eq!(world.reached("red"), [1]);
        assert_eq!(world.restarts(), [0]);
    }
}

/// Returns a world whose last good values have `harm`, and whose pods are in a restart that cannot finish.
fn down_on_last_good_values(workload: FakeWorkload, pod_admission: PodAdmission, harm: &str) -> World {
    let mut world = onboarded_with(vec![workload], &serde_json::json!({"deadline": "10m"}));
    world.pod_admission = pod_admission;
    let mut without_pods = onboarded_with(
        vec![FakeWorkload::new(world.workloads[0].name.kind, "web", ENV_FROM, 0)],
        &serde_json::json!({"deadline": "10m"}),
    );
    without_pods.publish("colour", harm);
    without_pods.run_until(|world| world.nodes.ledger.changes.is_empty());
    world.run(30);
    world.nodes = without_pods.nodes.clone();
    world.run(10);
    let now = world.now;
    world.workloads[0].pods.iter_mut().for_each(|pod| pod.exit(now));
    world.run(70);
    assert!(world.pods().all(|pod| !pod.seen.is_ready));
    world
}

#[test]
fn repair_of_a_workload_that_is_down_starts_at_once_and_stays() {
    for kind in [Deployment, StatefulSet] {
        for pod_admission in [PodAdmission::On, PodAdmission::Off] {
            for harm in [HANGS, BAD] {
                let workload = FakeWorkload::new(kind, "web", ENV_FROM, 3);
                let mut world = down_on_last_good_values(workload, pod_admission, harm);
                world.publish("colour", "red");
                let seconds = world.run_until(|world| world.pods().any(|pod| pod.seen.is_ready));
                assert!(seconds < 15, "{seconds} s");
                world.deliver(&[]);
            }
        }
    }
}

#[test]
fn failing_repair_is_not_undone_to_values_on_which_the_workload_was_down() {
    for harm in [HANGS, BAD] {
        let mut world = down_on_last_good_values(
            FakeWorkload::new(Deployment, "web", ENV_FROM, 3),
            PodAdmission::On,
            harm,
        );
        world.publish("colour", "red");
        world.run_until(|world| world.colour_in("shop") == "red");
        world.workloads[0].fault = Some(Fault::Outage(3));
        world.run(30);
        world.workloads[0].fault = None;
        world.deliver(&[]);
    }
}

#[test]
fn repair_replaces_a_pod_that_has_never_started() {
    let mut world = admitted(FakeWorkload::new(Deployment, "web", ENV_FROM, 3), &Value::Null);
    let now = world.now;
    world.workloads[0].fault = Some(Fault::NoNode);
    (0..3).for_each(|_| world.workloads[0].delete(0, now));
    world.run(70);
    world.publish("colour", "red");
    world.run(10);
    assert_eq!(world.workloads[0].evictions, 1);
}

#[test]
fn change_that_cures_one_workload_and_harms_another_stays_in_its_stage() {
    // The value `cure` is fatal for the workload of that name.
    let harmed = FakeWorkload::new(Deployment, "cure", ENV_FROM, 3);
    let mut cured = FakeWorkload::new(Deployment, "web", ENV_FROM, 3);
    cured.deploy(NEEDS_CURE);
    let mut world = onboarded_with(vec![cured, harmed], &Value::Null);
    world.pod_admission = PodAdmission::On;
    world.run(30);
    world.publish("colour", "cure");
    world.run(200);
    assert!(world.undone.is_empty());
    assert!(world.workloads[0].pods.iter().any(|pod| pod.seen.is_ready));
    assert_eq!(world.reached("cure"), [1, 1]);
    assert!(world.delivery.starts_with("RolloutBlocked"), "{}", world.delivery);
}

#[test]
fn slow_return_after_an_undo_does_not_excuse_the_next_change() {
    let workload = FakeWorkload::new(StatefulSet, "web", ENV_FROM, 1);
    let mut world = admitted(workload, &serde_json::json!({"deadline": "10m"}));
    let first = world.publish("colour", BAD);
    world.run_until(|world| !world.undone.is_empty());
    let second = world.publish("size", BAD);
    world.workloads[0].fault = Some(Fault::NoNode);
    world.run(100);
    world.workloads[0].fault = None;
    world.deliver(&[first, second]);
}
