//! Tests of the canary that `onboard` sets up, for each way to read.

use std::net::IpAddr;

use confman_crds::WorkloadKind::{Deployment, StatefulSet};
use serde_json::{Value, json};

use super::nodes::Publish;
use super::simulation::World;
use super::workloads::{BAD, FakeWorkload, Fault, HANGS, Reads};
use super::{
    DEADLINE, ENV_FROM, FORMS, RESTARTED_FORMS, SOAK, WRITE_LIMITS, onboarded, onboarded_spec, onboarded_with, web,
};

#[test]
fn crashing_value_reaches_one_of_eight_and_good_one_all() {
    for reads in FORMS {
        for (writes, kind) in WRITE_LIMITS.into_iter().zip([Deployment, Deployment, StatefulSet]) {
            let workload = FakeWorkload::new(kind, "web", reads, 8);
            let mut world = onboarded_with(vec![workload], &Value::Null).killed_after(writes);
            let bad = world.publish("colour", BAD);
            world.run_until(|world| {
                assert!(!world.delivery.starts_with("CrashLooping"), "the canary has recovered");
                world.is_delivered()
            });
            assert_eq!(world.reached(BAD), [1]);
            assert_eq!(world.restarts(), [0]);
            world.publish("colour", "red");
            world.run_until(|world| world.reached("red") == [1]);
            assert!(world.run_until(|world| world.reached("red") != [1]) >= SOAK);
            world.deliver(&[bad]);
            assert_eq!(world.restarts(), [usize::from(reads != Reads::Polling)]);
        }
    }
}

#[test]
fn good_value_survives_scale_up_and_container_restart() {
    for (reads, exposed) in FORMS.into_iter().zip([1_u8, 1, 4]) {
        let mut world = onboarded_with(vec![web(reads)], &json!({"soak": "30s"}));
        world.publish("colour", "red");
        world.run_until_status("Soaking", "");
        world.workloads[0].spec.desired = 10;
        world.workloads[0].pods[3].exit(world.now);
        world.run(SOAK);
        assert_eq!(world.reached("red"), [usize::from(exposed)]);
        assert_eq!(world.progress().workloads[0].updated, i32::from(exposed));
        world.deliver(&[]);
    }
}

#[test]
fn single_replica_uses_rolling_restart_and_stays_available() {
    for reads in RESTARTED_FORMS {
        let mut world = onboarded_with(vec![FakeWorkload::new(Deployment, "web", reads, 1)], &Value::Null);
        for (value, restarts) in [("red", 1), (BAD, 3)] {
            world.publish("colour", value);
            world.run_until(|world| {
                assert!(world.pods().any(|pod| pod.seen.is_ready));
                world.is_delivered()
            });
            assert!(world.all_have("red") && world.restarts()[0] <= restarts);
            assert_eq!(world.workloads[0].evictions, 0);
        }
    }
}

#[test]
fn three_misses_block_until_pod_is_deleted() {
    for writes in WRITE_LIMITS {
        let mut world = onboarded(Reads::AtStart).killed_after(writes);
        world.workloads[0].fault = Some(Fault::Impatient);
        world.publish("colour", "red");
        world.run_until_status("RolloutBlocked", "3 replacement pods in a row");
        world.run(DEADLINE);
        assert_eq!(world.workloads[0].evictions, 3);
        assert_eq!(world.reached("red"), [0]);
        world.workloads[0].fault = None;
        world.workloads[0].delete(0, world.now);
        world.deliver(&[]);
    }
}

#[test]
fn disruption_budget_blocks_without_flapping() {
    for reads in RESTARTED_FORMS {
        let mut world = onboarded(reads);
        world.workloads[0].fault = Some(Fault::Denied);
        world.publish("colour", "red");
        world.run_until_status("RolloutBlocked", "denied");
        world.run(2 * DEADLINE);
        assert_eq!(&world.plan().0.progress, world.progress());
        world.workloads[0].fault = None;
        world.deliver(&[]);
    }
}

#[test]
fn config_map_is_restored_before_exposed_pods_are_evicted() {
    for writes in WRITE_LIMITS {
        let mut world = onboarded(ENV_FROM).killed_after(writes);
        let bad = world.publish("colour", HANGS);
        world.run_until(|world| world.reached(HANGS) == [1]);
        world.workloads[0].pods[0].exit(world.now);
        world.run_until(|world| world.workloads[0].evictions > 1);
        assert_eq!(world.colour_in("shop"), "blue");
        world.deliver(&[bad]);
        assert_eq!(world.reached(HANGS), [2]);
        assert_eq!(world.workloads[0].evictions, 3);
        assert_eq!(world.restarts(), [0]);
    }
}

#[test]
fn pod_that_started_just_before_the_write_is_no_canary() {
    let mut world = onboarded(ENV_FROM);
    let bad = world.publish("colour", BAD);
    world.run_until(|world| world.nodes.ledger.attempt.is_some());
    world.write_limit = 1;
    world.reconcile();
    world.workloads[0].spec.desired = 9;
    world.run_without_operator(3);
    world.deliver(&[bad]);
    assert_eq!(world.reached(BAD), [1]);
}

#[test]
fn pod_that_started_unobserved_loses_aborted_value() {
    let mut world = onboarded(ENV_FROM);
    let change = world.publish("colour", "red");
    world.run_until(|world| world.colour_in("shop") == "red");
    world.workloads[0].spec.desired = 9;
    world.run_without_operator(3);
    assert_eq!(world.reached("red"), [1]);
    world.nodes.abort(change);
    world.run_until(|world| world.all_have("blue"));
}

#[test]
fn mounted_config_map_restarts_whole_workload_once() {
    let mut world = onboarded(ENV_FROM);
    world.workloads[0].spec.mounted.insert("shop".to_owned());
    world.publish("colour", "red");
    world.deliver(&[]);
    assert_eq!(world.restarts(), [1]);
    assert_eq!(world.workloads[0].evictions, 0);
}

#[test]
fn only_per_workload_gives_each_its_own_canary() {
    for reads in FORMS {
        let workloads = || vec![FakeWorkload::new(Deployment, "api", reads, 3), web(reads)];
        let mut world = onboarded_with(workloads(), &Value::Null);
        let bad = world.publish("crashes", "web");
        world.deliver(&[bad]);
        assert_eq!(world.reached("web"), [1, 1]);
        world = onboarded_with(workloads(), &json!({"perWorkload": false}));
        world.publish("colour", "red");
        world.run_until_status("Soaking", "");
        assert_eq!(world.reached("red"), [1, 0]);
    }
}

#[test]
fn misspelt_workload_blocks_only_ordinary_changes() {
    for reads in FORMS {
        let mut world = onboarded_with(
            vec![web(reads)],
            &json!({"workloads": [{"kind": "Deployment", "name": "shop"}]}),
        );
        let ordinary = world.publish("colour", BAD);
        let is_last_left = |world: &World| {
            world
                .nodes
                .ledger
                .changes
                .iter()
                .map(|change| change.index)
                .eq([ordinary])
        };
        world.run(DEADLINE);
        for how in [Publish::Urgent, Publish::Activation] {
            let change = world.publish_as(how, "switch", "on");
            world.run_until(is_last_left);
            world.nodes.undo(change);
            world.run_until(is_last_left);
        }
        world.run_until_status("RolloutBlocked", "Deployment shop");
        assert_eq!(world.reached(BAD), [0]);
    }
}

#[test]
fn first_install_passes_untested_and_restarts_nothing() {
    for reads in FORMS {
        let mut world = World::new(onboarded_spec(&[web(reads)], &Value::Null), Vec::new());
        let change = world.publish("colour", "red");
        assert!(world.run_until(|world| world.delivery_of(change) == "Untested") < SOAK);
        world.workloads.push(web(reads));
        world.deliver(&[]);
        assert_eq!(world.restarts(), [0]);
    }
}

#[test]
fn canary_with_new_address_soaks_anew() {
    let mut world = onboarded(Reads::Polling);
    world.publish("colour", "red");
    world.run_until_status("Soaking", "");
    let canary = world.workloads[0]
        .pods
        .iter_mut()
        .find(|pod| pod.has("red"))
        .expect("a canary");
    canary.seen.addresses = vec![IpAddr::from([10, 0, 0, 1])];
    world.run_without_operator(SOAK);
    assert!(world.all_have("blue"));
    world.run_until(|world| !world.all_have("blue"));
    assert!(world.run_until(|world| world.all_have("red")) >= SOAK);
}

#[test]
fn undo_of_another_change_does_not_spread_canary() {
    for (reads, writes) in FORMS.into_iter().zip(WRITE_LIMITS) {
        let mut world = onboarded_with(vec![web(reads)], &json!({"soak": "60s"})).killed_after(writes);
        let earlier = world.publish("colour", "red");
        world.deliver(&[]);
        world.publish("size", "large");
        world.run_until_status("Soaking", "");
        world.nodes.undo(earlier);
        world.run_until(|world| world.all_have("blue"));
        assert!(world.pods().filter(|pod| pod.has("large")).count() <= 1);
        world.deliver(&[]);
    }
}
