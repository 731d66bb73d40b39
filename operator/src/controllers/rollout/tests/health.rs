//! What pods must do to pass a stage, to fail it, and to block it.

use confman_crds::ROLLOUT_RETRY;
use confman_crds::WorkloadKind::Deployment;
use kube::ResourceExt as _;

use super::simulation::{BAKE, DEADLINE, OWN, SOAK, World};
use super::workloads::{BAD, FLAPS, HANGS, LATE, Obstacle, SLOW, at};
use super::{LIFETIMES, stage, world};
use crate::controllers::rollout::facts::PodState;

#[test]
fn a_missed_deadline_undoes_but_time_without_the_operator_does_not_count() {
    let mut world = World::new(Deployment, 1);
    world.publish(OWN, "colour", "red");
    world.run(1);
    (0..2 * DEADLINE).for_each(|_| world.tick());
    world.until(World::is_delivered);
    let change = world.publish(OWN, "colour", HANGS);
    assert!(world.until(|world| world.undone() == [change]) > DEADLINE);
    assert!(world.undone[&change].contains("deadline of 30s; pod canary-"));
}

#[test]
fn a_workload_that_was_unhealthy_stops_the_rollout_without_an_undo_until_it_recovers() {
    let mut world = world();
    world.workloads[0].is_broken = true;
    world.run(5);
    world.publish(OWN, "colour", "red");
    world.run(3 * DEADLINE);
    assert!(
        world
            .said()
            .contains("Nothing is undone: the workload was unhealthy before")
    );
    assert_eq!(world.values("shop")["colour"], "blue");
    world.workloads[0].is_broken = false;
    assert!(world.until(World::is_delivered) > 60);
    assert!(world.undone.is_empty());
}

#[test]
fn a_slow_rollout_that_makes_progress_meets_its_deadline() {
    let mut world = world();
    world.workloads[0].spec.desired = 40;
    world.run(45);
    world.publish(OWN, "colour", "red");
    assert!(world.until(World::is_delivered) > DEADLINE);
    assert!(world.undone.is_empty());
}

#[test]
fn a_workload_that_was_blocked_or_scaling_up_at_first_still_undoes() {
    for is_blocked in [true, false] {
        let mut world = world();
        if !is_blocked {
            world.workloads[0].spec.desired = 3;
            world.tick();
        }
        let opt_in = world.workloads[0].spec.opt_in.take_if(|_| is_blocked);
        let change = world.publish(OWN, "colour", BAD);
        world.run(2);
        if is_blocked {
            world.workloads[0].spec.opt_in = opt_in;
        }
        world.until(|world| world.undone() == [change]);
    }
}

#[test]
fn a_healthy_workload_undoes_also_after_an_unhealthy_one_has_failed() {
    for value in [BAD, HANGS] {
        let mut world = world();
        let canary = world.stages.remove(0);
        world.stages[0].workloads.extend(canary.workloads);
        world.workloads[0].spec.config_maps = ["shop".to_owned()].into();
        world.workloads[0].is_broken = true;
        world.workloads[1].is_denied = true;
        world.run(5);
        let change = world.publish(OWN, "colour", value);
        for second in 0..2 * DEADLINE {
            world.workloads[1].is_denied = second < 10;
            world.reconcile();
            world.tick();
            assert!(
                second != 9 || world.said().contains("unhealthy before"),
                "{}",
                world.said()
            );
        }
        assert_eq!(world.undone(), [change], "{value}");
    }
}

#[test]
fn a_slow_crash_or_flapping_readiness_is_undone_in_the_canary() {
    for (value, why) in [(SLOW, "crash-looping"), (FLAPS, "lost readiness 3 times")] {
        let mut world = world();
        let change = world.publish(OWN, "colour", value);
        world.until(|world| world.undone() == [change] && world.is_delivered());
        assert!(world.undone[&change].contains(why), "{:?}", world.undone);
        assert_eq!(world.restarts(), [2, 0]);
    }
}

#[test]
fn one_loss_of_readiness_restarts_the_soak_even_if_no_poll_sees_it() {
    for is_seen in [true, false] {
        let mut world = world();
        world.publish(OWN, "colour", "red");
        world.until(|world| stage(world, 0).soaking_since.is_some());
        world.run(SOAK - 5);
        world.workloads[0].pods[0].unready_until = world.now + 3;
        (0..4).for_each(|_| if is_seen { world.run(1) } else { world.tick() });
        assert!(world.until(|world| stage(world, 0).restart.is_none()) >= SOAK);
        world.until(World::is_delivered);
        assert!(world.undone.is_empty());
    }
}

#[test]
fn a_pod_that_an_autoscaler_adds_does_not_restart_the_soak() {
    let mut world = world();
    world.publish(OWN, "colour", "red");
    world.until(|world| stage(world, 0).soaking_since.is_some());
    world.run(2);
    world.workloads[0].spec.desired = 3;
    assert!(world.until(|world| stage(world, 0).restart.is_none()) < SOAK);
}

#[test]
fn the_default_soak_covers_two_liveness_failures() {
    for (is_default, expected) in [(true, 140..150), (false, SOAK..SOAK + 10)] {
        let mut world = world();
        (
            world.stages[0].has_default_soak,
            world.workloads[0].spec.liveness_seconds,
        ) = (is_default, 140);
        world.publish(OWN, "colour", "red");
        let took = world.until(|world| world.restarts()[1] == 1);
        assert!(expected.contains(&took), "{took} s");
    }
}

#[test]
fn a_crash_loop_during_the_bake_is_undone_in_every_stage_and_never_delivered() {
    for lifetime in LIFETIMES {
        let mut world = World::new(Deployment, lifetime);
        let change = world.publish(OWN, "colour", LATE);
        world.until(|world| {
            assert!(!world.said_of(change).starts_with("Delivered"));
            world.undone() == [change]
        });
        world.until(World::is_delivered);
        assert!(
            lifetime < usize::MAX || world.restarts() == [2, 2],
            "{:?}",
            world.restarts()
        );
    }
}

#[test]
fn a_crash_loop_after_the_bake_is_reported_and_undoes_nothing() {
    let mut world = world();
    let change = world.publish(OWN, "colour", "red");
    assert!(world.until(World::is_delivered) > 2 * SOAK + BAKE);
    world.workloads[1].is_broken = true;
    world.run(SOAK);
    world.assert_says("CrashLooping", "Deployment main: pod main-");
    assert!(world.said_of(change).starts_with("CrashLooping"));
    assert_eq!((world.restarts(), world.undone()), ([1, 1], Vec::new()));
}

#[test]
fn pods_that_cannot_run_block_with_the_cause_and_undo_only_once_they_crash() {
    for (obstacle, cause) in [(Obstacle::Quota, "exceeded quota"), (Obstacle::NoNode, "not scheduled")] {
        for value in ["red", BAD] {
            let mut world = world();
            world.workloads[0].obstacle = Some(obstacle);
            let change = world.publish(OWN, "colour", value);
            world.run(DEADLINE / 2);
            world.assert_says("RollingOut", cause);
            world.run(3 * DEADLINE);
            world.assert_says("RolloutBlocked", cause);
            assert!(world.undone.is_empty());
            world.workloads[0].obstacle = None;
            world.until(World::is_delivered);
            assert_eq!(world.undone.contains_key(&change), value == BAD);
        }
    }
}

#[test]
fn an_old_pod_that_restarts_with_the_change_is_evidence_too() {
    let mut world = world();
    world.workloads[0].obstacle = Some(Obstacle::Quota);
    let change = world.publish(OWN, "colour", BAD);
    world.run(SOAK);
    world.workloads[0].is_broken = true;
    world.run(1);
    world.workloads[0].is_broken = false;
    world.until(|world| world.undone() == [change]);
    assert_eq!(world.values("shop-canary")["colour"], "blue");
}

#[test]
fn a_stage_without_replicas_passes_and_says_so() {
    let mut world = world();
    world.workloads[0].spec.desired = 0;
    world.publish(OWN, "colour", "red");
    world.until(World::is_delivered);
    world.assert_says("Untested", "stage canary ran no pod");
}

#[test]
fn a_failed_stage_returns_to_the_last_good_content_without_an_undo_until_it_is_retried() {
    for lifetime in LIFETIMES {
        let mut world = World::new(Deployment, lifetime);
        let change = world.publish_for_good("colour", BAD);
        for attempt in 1..=2 {
            world.run(200);
            world.workloads[0].pods.pop();
            world.run(5);
            world.assert_says("RolloutFailed", "no change with autoUndo");
            assert!(world.said_of(change).starts_with("RolloutFailed"));
            let mut canary = world.workloads[0].pods.iter();
            assert!(canary.all(|pod| pod.is_ready && pod.values["colour"] == "blue"));
            assert_eq!(world.restarts(), [2 * attempt, 0]);
            let annotations = world.owner.annotations_mut();
            annotations.insert(ROLLOUT_RETRY.to_owned(), attempt.to_string());
        }
    }
}

#[test]
fn a_failure_with_a_new_image_returns_the_stage_and_is_retried_once_the_image_is_fixed() {
    for (is_before, why) in [(true, "unhealthy before"), (false, "pod template was changed")] {
        for value in ["red", BAD] {
            let mut world = world();
            let change = world.publish(OWN, "colour", value);
            world.workloads[0].spec.is_observed = !is_before;
            world.run(1);
            if !is_before {
                world.workloads[0].spec.template = "another image".to_owned();
            }
            world.workloads[0].is_broken = true;
            world.run(200);
            world.assert_says("RolloutFailed", why);
            assert_eq!(
                (world.values("shop-canary")["colour"].as_str(), world.undone()),
                ("blue", Vec::new())
            );
            world.workloads[0].is_broken = false;
            world.until(World::is_delivered);
            assert_eq!(world.undone.contains_key(&change), value == BAD);
        }
    }
}

#[test]
fn a_bad_image_during_the_bake_neither_undoes_nor_restores() {
    let mut world = world();
    world.publish(OWN, "colour", "red");
    world.until(|world| world.said().starts_with("Baking"));
    world.workloads[1].spec.template = "another image".to_owned();
    world.workloads[1].is_broken = true;
    world.run(2 * BAKE);
    world.assert_says("RolloutFailed", "pod template was changed");
    world.workloads[1].is_broken = false;
    world.until(World::is_delivered);
    assert_eq!((world.restarts(), world.undone()), ([1, 1], Vec::new()));
}

#[test]
fn pods_that_exceed_their_storage_limit_three_times_fail_the_stage() {
    let mut world = world();
    let change = world.publish(OWN, "colour", "red");
    for _ in 0..3 {
        world.until(|world| stage(world, 0).soaking_since.is_some());
        let canary = &mut world.workloads[0];
        let mut pod = canary.observed(world.now).pods.expect("pods").remove(0);
        (pod.state, pod.why, pod.changed) = (PodState::Evicted, "it was evicted".to_owned(), at(world.now));
        canary.spec.evicted.push(pod);
        canary.pods.remove(0);
        world.run(2);
    }
    assert!(world.undone[&change].ends_with("it was evicted"), "{:?}", world.undone);
}
