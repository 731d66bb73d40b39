//! Tests of which changes each stage of a projection gets, and when.

use confman_crds::ROLLOUT_RETRY_ANNOTATION;
use confman_crds::WorkloadKind::{Deployment, StatefulSet};
use kube::ResourceExt as _;

use super::nodes::{Publish, SECRET_KEY};
use super::workloads::BAD;
use super::{DEADLINE, SOAK, WRITE_LIMITS, projected};

#[test]
fn each_workload_restarts_once_in_stage_order() {
    for (writes, how) in WRITE_LIMITS
        .into_iter()
        .zip([Publish::Ordinary, Publish::InParent, Publish::Ordinary])
    {
        let mut world = projected(Deployment).killed_after(writes);
        world.publish_as(how, "colour", "red");
        world.run_until_status("Soaking", "");
        world.workloads[1].delete(0, world.now);
        world.run(SOAK - 2);
        assert_eq!(world.reached("red"), [2, 0]);
        world.deliver(&[]);
        assert_eq!(world.restarts(), [1, 1]);
        assert_eq!(world.plan().1.requeue, None);
    }
}

#[test]
fn same_content_or_secret_restarts_nothing() {
    for (key, outcome) in [("colour", "Delivered"), (SECRET_KEY, "NotProjected")] {
        let mut world = projected(Deployment);
        let change = world.publish(key, "blue");
        world.run(SOAK);
        assert_eq!(world.delivery_of(change), outcome);
        assert_eq!(world.restarts(), [0, 0]);
    }
}

#[test]
fn secret_is_not_undone_with_crashing_change() {
    let mut world = projected(Deployment);
    world.publish(SECRET_KEY, "s3");
    let bad = world.publish("colour", BAD);
    world.deliver(&[bad]);
}

#[test]
fn second_publish_never_spreads_or_inherits_earlier_failure() {
    for (key, value) in [("size", "large"), ("size", BAD), ("colour", "green")] {
        for (writes, delay) in WRITE_LIMITS.into_iter().zip([2, 9, 6]) {
            let mut world = projected(Deployment).killed_after(writes);
            world.publish("colour", BAD);
            world.run(delay);
            let second = world.publish(key, value);
            world.run_until(super::World::is_delivered);
            assert_eq!(world.undone.contains_key(&second), value == BAD);
            assert_eq!(world.restarts()[1], usize::from(value != BAD));
        }
    }
}

#[test]
fn second_publish_queues_unless_it_replaces_first() {
    for (key, restarts, outcome) in [("size", 2, "Delivered"), ("colour", 1, "Replaced")] {
        let mut world = projected(Deployment);
        let first = world.publish("colour", "red");
        world.run_until_status("Soaking", "");
        world.publish(key, "green");
        world.deliver(&[]);
        assert_eq!(world.restarts()[1], restarts);
        assert_eq!(world.delivery_of(first), outcome);
    }
}

#[test]
fn unrelated_change_does_not_join_a_canary_that_has_a_replaced_change() {
    let mut world = projected(Deployment);
    world.publish("colour", "red");
    world.run_until_status("Soaking", "");
    world.publish("colour", "green");
    world.run_until(|world| world.reached("green") == [2, 0]);
    world.publish("size", "large");
    world.run_until(|world| world.reached("green")[1] > 0);
    assert_eq!(world.reached("large"), [0, 0]);
    world.deliver(&[]);
}

#[test]
fn undo_unblocks_stuck_stateful_set() {
    for writes in WRITE_LIMITS {
        let mut world = projected(StatefulSet).killed_after(writes);
        let change = world.publish("crashes", "main");
        world.run_until(|world| world.reached("main")[1] == 1);
        // The pod cannot recover by itself, as in a long back-off.
        world.workloads[1].pods[1].image = BAD.to_owned();
        world.deliver(&[change]);
        assert!(world.undone[&change].starts_with("stage main failed: StatefulSet main"));
        assert_eq!(world.restarts(), [2, 2]);
        assert_eq!(world.workloads[1].evictions, 1);
    }
}

#[test]
fn undo_overtakes_unproven_change_which_is_blamed_at_its_turn() {
    let mut world = projected(Deployment);
    let good = world.publish("colour", "red");
    world.deliver(&[]);
    let unproven = world.publish("crashes", "main");
    world.run(3);
    world.nodes.undo(good);
    assert!(world.run_until(|world| world.colour_in("shop") == "blue") < SOAK);
    assert_eq!(world.reached("main")[1], 0);
    world.deliver(&[unproven]);
}

#[test]
fn failed_change_that_stays_published_is_withheld_until_retried() {
    for (how, why, writes) in [
        (Publish::WithoutAutoUndo, "without autoUndo", 1),
        (Publish::InParent, "in an ancestor", 2),
    ] {
        let mut world = projected(Deployment).killed_after(writes);
        let failed = world.publish_as(how, "colour", BAD);
        world.run_until_status("RolloutFailed", why);
        let later = world.publish("size", "large");
        world.run_until(|world| world.delivery_of(later) == "Delivered");
        assert!(world.all_have("blue") && world.all_have("large"));
        world
            .owner
            .annotations_mut()
            .insert(ROLLOUT_RETRY_ANNOTATION.to_owned(), "1".to_owned());
        world.run(3 * DEADLINE);
        assert_eq!(world.reached(BAD), [2, 0]);
        world.nodes.undo(failed);
        world.deliver(&[]);
    }
}

#[test]
fn urgent_change_overtakes_soak_or_bake_and_carries_no_queued_change() {
    for (phase, colour) in [("Soaking", "blue"), ("Baking", "red")] {
        let mut world = projected(Deployment);
        world.publish("colour", "red");
        world.run_until_status(phase, "");
        world.publish("size", BAD);
        world.publish_as(Publish::Urgent, "level", "debug");
        assert!(world.run_until(|world| world.reached("debug")[1] > 0) < DEADLINE);
        assert_eq!(world.colour_in("shop"), colour);
        assert_eq!(world.reached(BAD), [0, 0]);
    }
}

#[test]
fn edited_or_deleted_config_map_is_restored() {
    let mut world = projected(Deployment);
    world.publish("colour", "red");
    world.run_until_status("Soaking", "");
    world.config_maps.remove("shop-canary");
    world.config_maps.get_mut("shop").expect("a ConfigMap").data = None;
    world.reconcile();
    assert_eq!(
        [world.colour_in("shop-canary"), world.colour_in("shop")],
        ["red", "blue"]
    );
    world.deliver(&[]);
    assert_eq!(world.restarts(), [1, 1]);
}
