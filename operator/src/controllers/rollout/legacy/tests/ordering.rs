//! Tests of which content each stage gets, and when.

use confman_api::ids::Period;
use confman_crds::WorkloadKind::{Deployment, StatefulSet};

use super::simulation::{BAKE, DEADLINE, OWN_PATH, PARENT_PATH, SECRET_KEY, SOAK, World};
use super::workloads::{BAD, BAD_IN_MAIN, LATE, SLOW};
use super::{WRITE_LIMITS, stage, world};
use crate::controllers::rollout::model::facts::{Step, Workload};
use crate::rollout_phase::saturating_i64;

#[test]
fn each_workload_restarts_once_in_stage_order() {
    for (write_limit, namespace) in WRITE_LIMITS.into_iter().zip([OWN_PATH, PARENT_PATH, OWN_PATH]) {
        let mut world = World::new(Deployment, write_limit);
        assert_eq!(world.restarts(), [0, 0], "adoption restarts nothing");
        world.publish(namespace, "colour", "red");
        world.run_until(|world| stage(world, 0).soaking_since.is_some());
        world.workloads[1].pods.pop();
        world.run(SOAK - 2);
        let mut main = world.workloads[1].pods.iter();
        assert!(main.all(|pod| pod.values["colour"] == "blue"), "also the recreated one");
        world.run_until(World::is_delivered);
        world.run(SOAK);
        assert_eq!(world.restarts(), [1, 1]);
        assert_eq!(world.config_maps.len(), 3, "one snapshot stays");
        assert_eq!(world.plan().1.requeue, None);
    }
}

#[test]
fn adoption_rolls_out_only_missing_content() {
    let mut world = world();
    world.status = None;
    world.config_maps.retain(|name, _| name == "shop");
    let change = world.publish(OWN_PATH, "colour", BAD);
    world.run_until(|world| world.undone() == [change] && world.is_delivered());
    assert_eq!(world.restarts(), [2, 0]);
}

#[test]
fn adoption_does_not_spread_leftover_config_map() {
    let mut world = world();
    let leftover = world.config_maps["shop-canary"].clone();
    world.publish(OWN_PATH, "colour", "red");
    world.run_until(World::is_delivered);
    let live = world.status.take().expect("it is adopted").digest;
    world.config_maps.insert("shop-canary".to_owned(), leftover);
    assert_eq!(world.plan().0.digest, live);
    world.run(1);
    world.run_until(World::is_delivered);
    assert_eq!(world.restarts()[1], 1);
}

#[test]
fn change_with_same_content_restarts_nothing() {
    let mut world = world();
    let change = world.publish(OWN_PATH, "colour", "blue");
    world.run(1);
    assert_eq!(stage(&world, 1).delivered_revision.unsigned_abs(), change);
    assert_eq!(world.restarts(), [0, 0]);
}

#[test]
fn second_publish_never_spreads_or_inherits_earlier_failure() {
    for write_limit in [1, usize::MAX] {
        for (key, value) in [("size", "large"), ("size", BAD), ("colour", "green")] {
            for delay in 0..20 {
                let mut world = World::new(Deployment, write_limit);
                let first = world.publish(OWN_PATH, "colour", BAD);
                // Wait for the first change's snapshot; before that, both would be rolled out and undone together.
                world.run_until(|world| world.config_maps.len() == 4);
                world.run(delay);
                let second = world.publish(OWN_PATH, key, value);
                world.run_until(World::is_delivered);
                let case = format!("{key}={value} after {delay} s, {write_limit} writes");
                assert_eq!(world.undone.contains_key(&second), value == BAD, "{case}");
                assert!(key == "colour" || world.undone.contains_key(&first), "{case}");
                assert_eq!(world.restarts()[1], usize::from(value != BAD), "{case}");
            }
        }
    }
}

#[test]
fn second_publish_queues_unless_it_replaces_first() {
    for (key, restarts) in [("size", [2, 2]), ("colour", [2, 1])] {
        let mut world = world();
        world.publish(OWN_PATH, "colour", "red");
        world.run(SOAK / 2);
        world.publish(OWN_PATH, key, "green");
        world.run(1);
        assert_eq!(world.values("shop-canary") == world.live().data, key == "colour");
        world.run_until(World::is_delivered);
        assert_eq!(world.restarts(), restarts);
    }
}

#[test]
fn undo_skips_soak_and_unblocks_stuck_stateful_set() {
    for write_limit in WRITE_LIMITS {
        let mut world = World::new(StatefulSet, write_limit);
        let change = world.publish(OWN_PATH, "colour", BAD_IN_MAIN);
        world.run_until(|world| world.undone() == [change]);
        let cause = &world.undone[&change];
        assert!(
            cause.starts_with("stage main failed: StatefulSet main: pod main-"),
            "{cause}"
        );
        let took = world.run_until(World::is_delivered);
        assert!(write_limit == 1 || took < SOAK, "{took} s");
        assert_eq!(world.restarts(), [2, 2]);
    }
}

#[test]
fn manual_undo_interrupts_rollout_of_other_change() {
    let mut world = world();
    let first = world.publish(OWN_PATH, "colour", "red");
    world.run_until(World::is_delivered);
    world.stages[0].soak = Period::from_secs(600);
    world.publish(OWN_PATH, "size", "large");
    world.run(1);
    world.undo(first);
    let took = world.run_until(|world| world.values("shop")["colour"] == "blue");
    assert!(took < 10, "{took} s");
    assert_eq!(world.values("shop").get("size"), None);
}

#[test]
fn bad_inherited_change_causes_no_undo() {
    for delay in 1..20 {
        let mut world = world();
        let inherited = world.publish(PARENT_PATH, "level", BAD);
        world.run(delay);
        world.publish(OWN_PATH, "colour", "red");
        world.run(DEADLINE);
        assert!(world.delivery().starts_with("RolloutFailed") && world.undone.is_empty());
        world.undo(inherited);
        world.run_until(World::is_delivered);
        assert!(world.undone.is_empty());
    }
    let mut world = world();
    world.publish(PARENT_PATH, "level", BAD);
    world.run_until(|world| stage(world, 0).failure.is_some());
    world.publish(OWN_PATH, "colour", "red");
    world.run(DEADLINE + 2 * SOAK);
    world.assert_delivery("RolloutFailed", "request pr-2 of /teams");
    assert_eq!(world.values("shop")["colour"], "red");
}

#[test]
fn rejected_undo_is_reported_and_next_change_proceeds() {
    let mut world = world();
    world.is_undo_window_expired = true;
    world.publish(OWN_PATH, "colour", BAD);
    world.run(DEADLINE);
    world.assert_delivery("", "Request pr-2 was not undone: too late");
    world.publish(OWN_PATH, "colour", "green");
    world.run_until(World::is_delivered);
}

#[test]
fn unrestartable_workload_blocks_stage_with_reason() {
    type Edit = fn(&mut Workload);
    let cases: [(Edit, &str); 4] = [
        (
            |found| found.opted_in_to = Some("other".to_owned()),
            "stages[0].workloads[0]: Deployment canary has not opted in",
        ),
        (|found| found.config_maps.clear(), "does not use ConfigMap shop-canary"),
        (
            |found| found.config_maps = ["shop".to_owned()].into(),
            "uses ConfigMap shop of stage main",
        ),
        (|found| found.update_blocker = Some("it is paused"), "it is paused"),
    ];
    for (edit, why) in cases {
        let mut world = world();
        let before = world.workloads[0].spec.clone();
        edit(&mut world.workloads[0].spec);
        world.publish(OWN_PATH, "colour", "red");
        world.run(2 * DEADLINE);
        world.assert_delivery("RolloutBlocked", why);
        assert_eq!((world.restarts()[1], world.undone()), (0, Vec::new()));
        world.workloads[0].spec = before;
        world.run_until(World::is_delivered);
    }
}

#[test]
fn config_map_edit_is_reverted_and_does_not_spread() {
    let mut world = world();
    world.publish(OWN_PATH, "colour", "red");
    world.run(2);
    world.publish(OWN_PATH, "size", "large");
    let before = world.config_maps.clone();
    for name in before.keys() {
        let edited = world.config_maps.get_mut(name).expect("a ConfigMap");
        let data = edited.data.get_or_insert_default();
        data.insert("colour".to_owned(), BAD.to_owned());
        world.reconcile();
        world.config_maps.remove(name);
        world.reconcile();
        for (restored, map) in &before {
            assert_eq!(world.config_maps[restored].data, map.data, "after editing {name}");
        }
    }
    world.config_maps.clear();
    assert_eq!(world.plan().0.problem.expect("a problem").reason, "ContentLost");
    world.run_until(World::is_delivered);
}

#[test]
fn only_abandoned_stateful_set_pods_are_deleted_singly() {
    let deletions = |world: &World| {
        let steps = world.plan().1.steps.into_iter();
        steps.filter(|step| matches!(step, Step::DeletePod { .. })).count()
    };
    let restart_main = |world: &mut World, colour, restarts| {
        world.publish(OWN_PATH, "colour", colour);
        world.run_until(|world| world.restarts()[1] == restarts);
    };
    let mut world = World::new(StatefulSet, usize::MAX);
    world.publish(OWN_PATH, "colour", "red");
    world.run_until(World::is_delivered);
    restart_main(&mut world, "green", 2);
    world.workloads[1].is_broken = true;
    assert_eq!(deletions(&world), 0, "the old pod has content that passed");
    world.workloads[1].is_broken = false;
    world.run_until(|world| stage(world, 1).soaking_since.is_some());
    for pod in &mut world.workloads[1].pods {
        pod.unready_until = i64::MAX;
    }
    restart_main(&mut world, "white", 3);
    assert_eq!(deletions(&world), 1);
}

#[test]
fn replaced_and_unprojected_changes_are_recorded() {
    let mut world = world();
    world.is_undo_window_expired = true;
    let replaced = world.publish(OWN_PATH, "colour", BAD);
    world.run(DEADLINE);
    world.publish(OWN_PATH, "colour", "green");
    world.run_until(World::is_delivered);
    let unprojected = world.publish(OWN_PATH, "colour", "green");
    world.run(1);
    let status = world.status.expect("it is adopted");
    let expected = [replaced, unprojected].map(|index| vec![saturating_i64(index)]);
    assert_eq!([status.replaced, status.unprojected], expected);
}

#[test]
fn denied_restart_blocks_rollout_but_not_later_publish() {
    let mut world = world();
    world.workloads[0].is_denied = true;
    world.publish(OWN_PATH, "colour", "red");
    world.run(2);
    assert_eq!(world.delivery(), "RolloutBlocked: Deployment canary (0/2): denied");
    assert_eq!(Some(world.plan().0), world.status, "the status does not flap");
    world.publish(OWN_PATH, "size", "large");
    world.run(1);
    assert_eq!(world.values("shop-canary"), world.live().data);
    world.workloads[0].is_denied = false;
    world.run_until(World::is_delivered);
}

#[test]
fn publish_queues_behind_bake_and_spares_earlier_change() {
    let mut world = world();
    let good = world.publish(OWN_PATH, "colour", "red");
    world.run_until(|world| world.delivery().starts_with("Baking"));
    let bad = world.publish(OWN_PATH, "size", BAD);
    world.run(BAKE - 5);
    assert!(world.delivery_of(bad).starts_with("Queued") && world.delivery_of(good).starts_with("Baking"));
    world.run_until(|world| world.undone() == [bad] && world.is_delivered());
}

#[test]
fn secret_published_alongside_is_neither_delivered_nor_undone() {
    for value in ["red", BAD] {
        let mut world = world();
        let secret = world.publish(OWN_PATH, SECRET_KEY, "s3");
        let change = world.publish(OWN_PATH, "colour", value);
        world.run_until(World::is_delivered);
        assert!(world.delivery_of(secret).starts_with("NotProjected"));
        assert_eq!(world.undone(), Vec::from_iter((value == BAD).then_some(change)));
    }
}

#[test]
fn undone_and_republished_change_gets_new_attempt() {
    let mut world = world();
    let first = world.publish_without_auto_undo("colour", "red");
    world.run(1);
    world.workloads[0].is_broken = true;
    world.run_until(|world| stage(world, 0).failure.is_some());
    world.workloads[0].is_broken = false;
    world.run(SOAK);
    world.undo(first);
    let second = world.publish(OWN_PATH, "colour", "red");
    world.run_until(World::is_delivered);
    assert!(world.delivery_of(second).starts_with("Delivered: delivered to"));
}

#[test]
fn rollout_without_installed_workloads_passes_untested() {
    let mut world = world();
    world.is_installed = false;
    let change = world.publish(OWN_PATH, "colour", "red");
    world.run(2);
    let delivery = world.delivery_of(change);
    assert!(delivery.starts_with("Untested"), "{delivery}");
    assert_eq!((world.values("shop"), world.restarts()), (world.live().data, [0, 0]));
}

#[test]
fn release_0_2_status_resumes_without_repeating_bake() {
    for seconds in [0, 5, 2 * SOAK, 200] {
        let mut world = world();
        world.publish(OWN_PATH, "colour", "red");
        world.run(seconds);
        world.status.as_mut().expect("it is adopted").last_good = None;
        let took = world.run_until(World::is_delivered);
        assert_eq!(world.restarts(), [1, 1], "after {seconds} s");
        assert_eq!(took == 0, seconds == 200, "after {seconds} s");
    }
}

#[test]
fn bad_unpublished_content_spares_later_changes_and_soaks() {
    let mut world = world();
    world.publish(OWN_PATH, SECRET_KEY, "moves the log on");
    world.overrides.insert("level".to_owned(), SLOW.to_owned());
    world.run(100);
    let later = world.publish(OWN_PATH, "colour", "red");
    world.run(100);
    world.assert_delivery("RolloutFailed", "an earlier change has failed here");
    world.undo(later);
    world.run(100);
    world.assert_delivery("RolloutFailed", "crash-looping");
    assert!(!world.values("shop-canary").contains_key("level"));
    assert_eq!((world.restarts()[1], world.undone()), (0, Vec::new()));
}

#[test]
fn change_stays_monitored_while_later_one_is_unrenderable() {
    let mut world = world();
    let bad = world.publish(OWN_PATH, "colour", SLOW);
    world.run(3);
    world.publish(OWN_PATH, "size", "huge");
    world.is_too_large = true;
    world.run_until(|world| world.undone() == [bad]);
    assert_eq!(world.values("shop-canary")["colour"], "blue");
}

#[test]
fn crashing_replaced_change_reverts_without_failing_fix() {
    let mut world = world();
    world.publish(OWN_PATH, "colour", LATE);
    world.run_until(|world| world.delivery().starts_with("Baking"));
    world.stages[0].soak = Period::from_secs(300);
    world.publish(OWN_PATH, "colour", "green");
    world.run_until(|world| world.values("shop")["colour"] == "blue");
    world.run_until(World::is_delivered);
    assert!(world.undone.is_empty());
}

#[test]
fn later_change_does_not_carry_failed_one_that_stays_published() {
    for write_limit in WRITE_LIMITS {
        let mut world = World::new(Deployment, write_limit);
        let failed = world.publish_without_auto_undo("colour", BAD);
        world.run_until(|world| stage(world, 0).failure.is_some());
        world.run(SOAK);
        let later = world.publish(OWN_PATH, "size", "large");
        world.run_until(|world| world.delivery_of(later).starts_with("Delivered"));
        let values = world.values("shop");
        assert_eq!((values["colour"].as_str(), values["size"].as_str()), ("blue", "large"));
        assert!(world.delivery_of(failed).starts_with("RolloutFailed"));
    }
}

#[test]
fn undo_overtakes_unproven_change_which_is_blamed_at_its_turn() {
    for (write_limit, value) in WRITE_LIMITS.into_iter().zip(["large", BAD_IN_MAIN, BAD_IN_MAIN]) {
        let mut world = World::new(Deployment, write_limit);
        let good = world.publish(OWN_PATH, "colour", "red");
        world.run_until(World::is_delivered);
        let unproven = world.publish(OWN_PATH, "size", value);
        world.run(2);
        world.undo(good);
        world.run_until(|world| world.values("shop")["colour"] == "blue");
        assert_eq!(world.values("shop").get("size"), None);
        assert!(!world.delivery_of(unproven).starts_with("Delivered"));
        world.run_until(World::is_delivered);
        assert_eq!(world.undone.contains_key(&unproven), value == BAD_IN_MAIN);
    }
}

#[test]
fn urgent_change_overtakes_soak_or_bake_and_carries_no_queued_change() {
    for write_limit in WRITE_LIMITS {
        for is_baking in [false, true] {
            let mut world = World::new(Deployment, write_limit);
            world.publish(OWN_PATH, "colour", "red");
            world.run_until(|world| stage(world, 0).soaking_since.is_some());
            if is_baking {
                world.run_until(|world| world.status.as_ref().is_some_and(|it| it.baking_since.is_some()));
            }
            world.stages[0].soak = Period::from_secs(120);
            let queued = world.publish(OWN_PATH, "size", BAD);
            let urgent = world.publish_urgently("level", "debug");
            let seconds = world.run_until(|world| world.values("shop").contains_key("level"));
            assert!(seconds < 30, "{seconds} s");
            let values = world.values("shop");
            assert_eq!((values["colour"] == "red", values.get("size")), (is_baking, None));
            world.run_until(|world| world.undone.contains_key(&queued));
            assert!(!world.undone.contains_key(&urgent));
        }
    }
}

#[test]
fn urgent_change_stops_at_failure() {
    let mut world = world();
    world.publish(OWN_PATH, "colour", "red");
    world.run(2);
    let urgent = world.publish_urgently("level", BAD);
    world.run_until(|world| world.undone() == [urgent] && world.is_delivered());
    assert_eq!(world.restarts()[1], 1);
}
