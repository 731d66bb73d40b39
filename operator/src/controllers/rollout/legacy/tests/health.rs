//! Tests of how pod health passes, fails or blocks a stage.

use confman_crds::ROLLOUT_RETRY_ANNOTATION;
use confman_crds::WorkloadKind::Deployment;
use kube::ResourceExt as _;

use super::simulation::{BAKE, DEADLINE, OWN_PATH, SOAK, World};
use super::workloads::{BAD, FLAPS, HANGS, LATE, SLOW, SchedulingFault, at};
use super::{WRITE_LIMITS, stage, world};
use crate::controllers::rollout::model::facts::PodState;

#[test]
fn missed_deadline_undoes_but_operator_downtime_is_excluded() {
    let mut world = World::new(Deployment, 1);
    world.publish(OWN_PATH, "colour", "red");
    world.run(1);
    (0..2 * DEADLINE).for_each(|_| world.tick());
    world.run_until(World::is_delivered);
    let change = world.publish(OWN_PATH, "colour", HANGS);
    assert!(world.run_until(|world| world.undone() == [change]) > DEADLINE);
    assert!(world.undone[&change].contains("deadline of 30s; pod canary-"));
}

#[test]
fn already_unhealthy_workload_stops_rollout_without_undo() {
    let mut world = world();
    world.workloads[0].is_broken = true;
    world.run(5);
    world.publish(OWN_PATH, "colour", "red");
    world.run(3 * DEADLINE);
    world.assert_delivery("", "Nothing is undone: the workload was unhealthy before");
    assert_eq!(world.values("shop")["colour"], "blue");
    world.workloads[0].is_broken = false;
    assert!(world.run_until(World::is_delivered) > 60);
    assert!(world.undone.is_empty());
}

#[test]
fn slow_rollout_with_progress_meets_deadline() {
    let mut world = world();
    world.workloads[0].spec.desired = 40;
    world.run(45);
    world.publish(OWN_PATH, "colour", "red");
    assert!(world.run_until(World::is_delivered) > DEADLINE);
    assert!(world.undone.is_empty());
}

#[test]
fn initially_blocked_or_scaling_workload_still_undoes() {
    for is_blocked in [true, false] {
        let mut world = world();
        if !is_blocked {
            world.workloads[0].spec.desired = 3;
            world.tick();
        }
        let opt_in = world.workloads[0].spec.opted_in_to.take_if(|_| is_blocked);
        let change = world.publish(OWN_PATH, "colour", BAD);
        world.run(2);
        if is_blocked {
            world.workloads[0].spec.opted_in_to = opt_in;
        }
        world.run_until(|world| world.undone() == [change]);
    }
}

#[test]
fn healthy_workload_undoes_after_unhealthy_one_failed() {
    for value in [BAD, HANGS] {
        let mut world = world();
        let canary = world.stages.remove(0);
        world.stages[0].workloads.extend(canary.workloads);
        world.workloads[0].spec.config_maps = ["shop".to_owned()].into();
        world.workloads[0].is_broken = true;
        world.workloads[1].is_denied = true;
        world.run(5);
        let change = world.publish(OWN_PATH, "colour", value);
        for second in 0..2 * DEADLINE {
            world.workloads[1].is_denied = second < 10;
            world.reconcile();
            world.tick();
            if second == 9 {
                world.assert_delivery("", "unhealthy before");
            }
        }
        assert_eq!(world.undone(), [change], "{value}");
    }
}

#[test]
fn slow_crash_or_flapping_is_undone_in_canary() {
    for (value, why) in [(SLOW, "crash-looping"), (FLAPS, "lost readiness 3 times")] {
        let mut world = world();
        let change = world.publish(OWN_PATH, "colour", value);
        world.run_until(|world| world.undone() == [change] && world.is_delivered());
        assert!(world.undone[&change].contains(why), "{:?}", world.undone);
        assert_eq!(world.restarts(), [2, 0]);
    }
}

#[test]
fn readiness_loss_between_polls_restarts_soak() {
    for is_seen in [true, false] {
        let mut world = world();
        world.publish(OWN_PATH, "colour", "red");
        world.run_until(|world| stage(world, 0).soaking_since.is_some());
        world.run(SOAK - 5);
        world.workloads[0].pods[0].unready_until = world.now + 3;
        (0..4).for_each(|_| if is_seen { world.run(1) } else { world.tick() });
        assert!(world.run_until(|world| stage(world, 0).restart.is_none()) >= SOAK);
        world.run_until(World::is_delivered);
        assert!(world.undone.is_empty());
    }
}

#[test]
fn autoscaled_pod_does_not_restart_soak() {
    let mut world = world();
    world.publish(OWN_PATH, "colour", "red");
    world.run_until(|world| stage(world, 0).soaking_since.is_some());
    world.run(2);
    world.workloads[0].spec.desired = 3;
    assert!(world.run_until(|world| stage(world, 0).restart.is_none()) < SOAK);
}

#[test]
fn default_soak_covers_two_liveness_failures() {
    for (is_default, expected) in [(true, 140..150), (false, SOAK..SOAK + 10)] {
        let mut world = world();
        world.stages[0].has_default_soak = is_default;
        world.workloads[0].spec.min_default_soak_seconds = 140;
        world.publish(OWN_PATH, "colour", "red");
        let took = world.run_until(|world| world.restarts()[1] == 1);
        assert!(expected.contains(&took), "{took} s");
    }
}

#[test]
fn crash_loop_during_bake_reverts_every_stage() {
    for write_limit in WRITE_LIMITS {
        let mut world = World::new(Deployment, write_limit);
        let change = world.publish(OWN_PATH, "colour", LATE);
        world.run_until(|world| {
            assert!(!world.delivery_of(change).starts_with("Delivered"));
            world.undone() == [change]
        });
        world.run_until(World::is_delivered);
        if write_limit == usize::MAX {
            assert_eq!(world.restarts(), [2, 2]);
        }
    }
}

#[test]
fn crash_loop_after_bake_is_reported_without_undo() {
    let mut world = world();
    let change = world.publish(OWN_PATH, "colour", "red");
    assert!(world.run_until(World::is_delivered) > 2 * SOAK + BAKE);
    world.workloads[1].is_broken = true;
    world.run(SOAK);
    world.assert_delivery("CrashLooping", "Deployment main: pod main-");
    assert!(world.delivery_of(change).starts_with("CrashLooping"));
    assert_eq!((world.restarts(), world.undone()), ([1, 1], Vec::new()));
}

#[test]
fn unstartable_pods_block_and_undo_only_on_crash() {
    for (obstacle, cause) in [
        (SchedulingFault::Quota, "exceeded quota"),
        (SchedulingFault::NoNode, "not scheduled"),
    ] {
        for value in ["red", BAD] {
            let mut world = world();
            world.workloads[0].fault = Some(obstacle);
            let change = world.publish(OWN_PATH, "colour", value);
            world.run(DEADLINE / 2);
            world.assert_delivery("RollingOut", cause);
            world.run(3 * DEADLINE);
            world.assert_delivery("RolloutBlocked", cause);
            assert!(world.undone.is_empty());
            world.workloads[0].fault = None;
            world.run_until(World::is_delivered);
            assert_eq!(world.undone.contains_key(&change), value == BAD);
        }
    }
}

#[test]
fn old_pod_crashing_with_reloaded_change_causes_undo() {
    let mut world = world();
    world.workloads[0].fault = Some(SchedulingFault::Quota);
    let change = world.publish(OWN_PATH, "colour", BAD);
    world.run(SOAK);
    world.workloads[0].is_broken = true;
    world.run(1);
    world.workloads[0].is_broken = false;
    world.run_until(|world| world.undone() == [change]);
    assert_eq!(world.values("shop-canary")["colour"], "blue");
}

#[test]
fn stage_without_replicas_passes_as_untested() {
    let mut world = world();
    world.workloads[0].spec.desired = 0;
    world.publish(OWN_PATH, "colour", "red");
    world.run_until(World::is_delivered);
    world.assert_delivery("Untested", "stage canary ran no pod");
}

#[test]
fn failed_stage_without_auto_undo_reverts_until_retried() {
    for write_limit in WRITE_LIMITS {
        let mut world = World::new(Deployment, write_limit);
        let change = world.publish_without_auto_undo("colour", BAD);
        for attempt in 1..=2 {
            world.run(200);
            world.workloads[0].pods.pop();
            world.run(5);
            world.assert_delivery("RolloutFailed", "published without autoUndo");
            assert!(world.delivery_of(change).starts_with("RolloutFailed"));
            let mut canary = world.workloads[0].pods.iter();
            assert!(canary.all(|pod| pod.is_ready && pod.values["colour"] == "blue"));
            assert_eq!(world.restarts(), [2 * attempt, 0]);
            let annotations = world.owner.annotations_mut();
            annotations.insert(ROLLOUT_RETRY_ANNOTATION.to_owned(), attempt.to_string());
        }
    }
}

#[test]
fn failure_with_new_image_reverts_and_retries_when_fixed() {
    for (is_before, why) in [(true, "still replacing its pods"), (false, "pod template was changed")] {
        for value in ["red", BAD] {
            let mut world = world();
            let change = world.publish(OWN_PATH, "colour", value);
            world.workloads[0].spec.is_generation_observed = !is_before;
            world.run(1);
            if !is_before {
                world.workloads[0].spec.template_digest = "another image".to_owned();
            }
            world.workloads[0].is_broken = true;
            world.run(200);
            world.assert_delivery("RolloutFailed", why);
            assert_eq!(world.values("shop-canary")["colour"], "blue");
            assert!(world.undone.is_empty());
            world.workloads[0].is_broken = false;
            world.run_until(World::is_delivered);
            assert_eq!(world.undone.contains_key(&change), value == BAD);
        }
    }
}

#[test]
fn bad_image_during_bake_neither_undoes_nor_restores() {
    let mut world = world();
    world.publish(OWN_PATH, "colour", "red");
    world.run_until(|world| world.delivery().starts_with("Baking"));
    world.workloads[1].spec.template_digest = "another image".to_owned();
    world.workloads[1].is_broken = true;
    world.run(2 * BAKE);
    world.assert_delivery("RolloutFailed", "pod template was changed");
    world.workloads[1].is_broken = false;
    world.run_until(World::is_delivered);
    assert_eq!((world.restarts(), world.undone()), ([1, 1], Vec::new()));
}

#[test]
fn three_storage_limit_evictions_fail_stage() {
    let mut world = world();
    let change = world.publish(OWN_PATH, "colour", "red");
    for _ in 0..3 {
        world.run_until(|world| stage(world, 0).soaking_since.is_some());
        let canary = &mut world.workloads[0];
        let mut pod = canary.observed(world.now).pods.expect("pods").remove(0);
        (pod.state, pod.message, pod.changed_at) = (PodState::Evicted, "it was evicted".to_owned(), at(world.now));
        canary.spec.evicted.push(pod);
        canary.pods.remove(0);
        world.run(2);
    }
    assert!(world.undone[&change].ends_with("it was evicted"), "{:?}", world.undone);
}
