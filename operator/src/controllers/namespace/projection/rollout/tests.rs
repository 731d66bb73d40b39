//! Rollouts in the simulation.

use confman_api::ids::Period;
use confman_crds::StageStatus;
use confman_crds::WorkloadKind::{Deployment, StatefulSet};

use super::model::Step;
use super::simulation::{BAD, BAD_IN_MAIN, DEADLINE, HANGS, OWN, PARENT, SOAK, World};
use crate::controllers::delivery::of_rollouts;

/// The operator is killed after each write, after every other one, or never.
const LIFETIMES: [usize; 3] = [1, 2, usize::MAX];

fn world() -> World {
    World::new(Deployment, usize::MAX)
}

fn stage(world: &World, place: usize) -> &StageStatus {
    &world.status.as_ref().expect("it is adopted").stages[place]
}

/// Reason and message of the namespace's `Delivered` condition.
fn said(world: &World) -> String {
    let condition = of_rollouts(world.status.as_slice()).expect("it is adopted").condition;
    format!("{}: {}", condition.reason, condition.message)
}

fn is_delivered(world: &World) -> bool {
    world.runs_live() && said(world).starts_with("Delivered") && world.plan().steps.is_empty()
}

fn undone(world: &World) -> Vec<u64> {
    world.undone.keys().copied().collect()
}

#[test]
fn each_workload_is_restarted_once_and_in_its_turn() {
    for (lifetime, namespace) in LIFETIMES.into_iter().zip([OWN, PARENT, OWN]) {
        let mut world = World::new(Deployment, lifetime);
        assert_eq!(world.restarts(), [0, 0], "adoption restarts nothing");
        world.publish(namespace, "colour", "red");
        world.until(|world| stage(world, 0).soaking_since.is_some());
        world.workloads[1].pods.pop();
        world.run(SOAK - 2);
        let mut main = world.workloads[1].pods.iter();
        assert!(main.all(|pod| pod.values["colour"] == "blue"), "also the recreated one");
        world.until(is_delivered);
        world.run(SOAK);
        assert_eq!(world.restarts(), [1, 1]);
        assert_eq!(
            (world.config_maps.len(), world.plan().again),
            (3, None),
            "one snapshot stays"
        );
    }
}

#[test]
fn adoption_rolls_out_only_what_the_config_map_lacks() {
    let mut world = world();
    world.status = None;
    world.config_maps.retain(|name, _| name == "shop");
    let change = world.publish(OWN, "colour", BAD);
    world.until(|world| undone(world) == [change] && is_delivered(world));
    assert_eq!(world.restarts(), [2, 0]);
}

#[test]
fn a_change_that_leaves_the_content_restarts_nothing() {
    let mut world = world();
    let change = world.publish(OWN, "colour", "blue");
    world.run(1);
    assert_eq!(stage(&world, 1).delivered_revision.unsigned_abs(), change);
    assert_eq!(world.restarts(), [0, 0]);
}

#[test]
fn a_second_publish_at_any_moment_neither_spreads_a_bad_value_nor_is_blamed_for_it() {
    for lifetime in [1, usize::MAX] {
        for (key, value) in [("size", "large"), ("size", BAD), ("colour", "green")] {
            for delay in 0..20 {
                let mut world = World::new(Deployment, lifetime);
                let first = world.publish(OWN, "colour", BAD);
                // Before the first has its snapshot, both would roll out and be undone together.
                world.until(|world| world.config_maps.len() == 4);
                world.run(delay);
                let second = world.publish(OWN, key, value);
                world.until(is_delivered);
                let case = format!("{key}={value} after {delay} s, {lifetime} writes");
                assert_eq!(world.undone.contains_key(&second), value == BAD, "{case}");
                assert!(key == "colour" || world.undone.contains_key(&first), "{case}");
                assert_eq!(world.restarts()[1], usize::from(value != BAD), "{case}");
            }
        }
    }
}

#[test]
fn a_second_publish_waits_unless_it_replaces_the_first() {
    for (key, restarts) in [("size", [2, 2]), ("colour", [2, 1])] {
        let mut world = world();
        world.publish(OWN, "colour", "red");
        world.run(SOAK / 2);
        world.publish(OWN, key, "green");
        world.run(1);
        assert_eq!(world.values("shop-canary") == world.live().data, key == "colour");
        world.until(is_delivered);
        assert_eq!(world.restarts(), restarts);
    }
}

#[test]
fn an_undo_does_not_soak_and_gets_past_a_stuck_stateful_set_pod() {
    for lifetime in LIFETIMES {
        let mut world = World::new(StatefulSet, lifetime);
        let change = world.publish(OWN, "colour", BAD_IN_MAIN);
        world.until(|world| undone(world) == [change]);
        let cause = &world.undone[&change];
        assert!(
            cause.starts_with("stage main failed: StatefulSet main: pod main-"),
            "{cause}"
        );
        let took = world.until(is_delivered);
        assert!(lifetime == 1 || took < SOAK, "{took} s");
        assert_eq!(world.restarts(), [2, 2]);
    }
}

#[test]
fn an_undo_by_a_person_interrupts_the_rollout_of_another_change() {
    let mut world = world();
    let first = world.publish(OWN, "colour", "red");
    world.until(is_delivered);
    world.stages[0].soak = Period::from_secs(600);
    world.publish(OWN, "size", "large");
    world.run(1);
    world.undo(first);
    let took = world.until(|world| world.values("shop")["colour"] == "blue");
    assert!((30..45).contains(&took), "the other change soaks briefly: {took} s");
}

#[test]
fn a_missed_deadline_undoes_but_time_without_the_operator_does_not_count() {
    let mut world = World::new(Deployment, 1);
    world.publish(OWN, "colour", "red");
    world.run(1);
    (0..2 * DEADLINE).for_each(|_| world.tick());
    world.until(is_delivered);
    let change = world.publish(OWN, "colour", HANGS);
    assert!(world.until(|world| undone(world) == [change]) > DEADLINE);
    assert!(world.undone[&change].contains("deadline of 30s; pod canary-"));
}

#[test]
fn a_workload_that_was_unhealthy_stops_the_rollout_without_an_undo_until_it_recovers() {
    let mut world = world();
    world.workloads[0].is_broken = true;
    world.run(5);
    world.publish(OWN, "colour", "red");
    world.run(3 * DEADLINE);
    assert!(said(&world).contains("Nothing is undone: the workload was unhealthy before"));
    assert_eq!(world.values("shop")["colour"], "blue");
    world.workloads[0].is_broken = false;
    assert!(world.until(is_delivered) > 60);
    assert!(world.undone.is_empty());
}

#[test]
fn a_bad_inherited_change_undoes_neither_itself_nor_a_later_one() {
    for delay in 1..20 {
        let mut world = world();
        let inherited = world.publish(PARENT, "level", BAD);
        world.run(delay);
        world.publish(OWN, "colour", "red");
        world.run(DEADLINE);
        assert!(said(&world).starts_with("RolloutFailed") && world.undone.is_empty());
        world.undo(inherited);
        world.until(is_delivered);
        assert!(world.undone.is_empty());
    }
    // Its pods may look healthy between two crashes.
    let mut world = world();
    world.publish(PARENT, "level", BAD);
    world.until(|world| stage(world, 0).failure.is_some());
    world.workloads[0].pods.iter_mut().for_each(|pod| pod.values.clear());
    world.publish(OWN, "colour", "red");
    world.run(DEADLINE);
    assert!(
        said(&world).contains("an earlier change has failed here"),
        "{}",
        said(&world)
    );
}

#[test]
fn a_refused_undo_is_reported_and_the_next_change_goes_on() {
    let mut world = world();
    world.is_window_over = true;
    world.publish(OWN, "colour", BAD);
    world.run(DEADLINE);
    assert!(
        said(&world).contains("Request pr-2 was not undone: too late"),
        "{}",
        said(&world)
    );
    world.publish(OWN, "colour", "green");
    world.until(is_delivered);
}

#[test]
fn a_workload_that_cannot_be_restarted_blocks_its_stage_and_says_why() {
    type Edit = fn(&mut super::model::Workload);
    let cases: [(Edit, &str); 4] = [
        (
            |found| found.opt_in = Some("other".to_owned()),
            "stages[0].workloads[0]: Deployment canary has not opted in",
        ),
        (|found| found.config_maps.clear(), "does not use ConfigMap shop-canary"),
        (
            |found| found.config_maps = ["shop".to_owned()].into(),
            "uses ConfigMap shop of stage main",
        ),
        (|found| found.hold = Some("it is paused"), "it is paused"),
    ];
    for (edit, why) in cases {
        let mut world = world();
        let before = world.workloads[0].spec.clone();
        edit(&mut world.workloads[0].spec);
        world.publish(OWN, "colour", "red");
        world.run(2 * DEADLINE);
        assert!(
            said(&world).starts_with("RolloutBlocked") && said(&world).contains(why),
            "{}",
            said(&world)
        );
        assert_eq!((world.restarts()[1], undone(&world)), (0, Vec::new()));
        world.workloads[0].spec = before;
        world.until(is_delivered);
    }
}

#[test]
fn a_workload_without_replicas_passes_and_says_so() {
    let mut world = world();
    world.workloads[0].spec.desired = 0;
    world.publish(OWN, "colour", "red");
    world.until(is_delivered);
    assert!(
        said(&world).contains("Deployment canary (0/0): it has no replicas"),
        "{}",
        said(&world)
    );
}

#[test]
fn an_edit_of_any_config_map_is_reverted_and_does_not_spread() {
    let mut world = world();
    world.publish(OWN, "colour", "red");
    world.run(2);
    world.publish(OWN, "size", "large");
    let before = world.config_maps.clone();
    for name in before.keys() {
        let edited = world.config_maps.get_mut(name).expect("it is there");
        edited
            .data
            .get_or_insert_default()
            .insert("colour".to_owned(), BAD.to_owned());
        world.reconcile();
        world.config_maps.remove(name);
        world.reconcile();
        assert!(
            before
                .iter()
                .all(|(name, map)| map.data == world.config_maps[name].data),
            "{name}"
        );
    }
    world.config_maps.clear();
    assert_eq!(world.plan().troubles[0].0, "ContentLost");
    world.until(is_delivered);
}

#[test]
fn random_publishes_undos_kills_and_evictions_end_with_every_pod_on_the_live_values() {
    for seed in 0..20_u64 {
        let mut state = seed;
        let mut random = |below: usize| {
            state = state
                .wrapping_mul(6_364_136_223_846_793_005)
                .wrapping_add(1_442_695_040_888_963_407);
            usize::try_from(state >> 40).expect("24 bits") % below
        };
        let mut world = World::new([Deployment, StatefulSet][random(2)], 1);
        let mut last = 1;
        for _ in 0..12 {
            world.lifetime = random(4) + 1;
            let key = ["colour", "size"][random(2)];
            match random(6) {
                0 => drop(world.workloads[random(2)].pods.pop()),
                1 => drop(world.undo(last)),
                2 => last = world.publish(OWN, key, [BAD, BAD_IN_MAIN, HANGS][random(3)]),
                _ => last = world.publish(OWN, key, ["red", "green", "blue"][random(3)]),
            }
            for _ in 0..random(2 * SOAK) {
                world.reconcile();
                world.tick();
            }
        }
        world.publish(OWN, "colour", "white");
        world.publish(OWN, "size", "small");
        world.is_window_over = true;
        for _ in 0..150 {
            world.reconcile();
            world.tick();
        }
        assert!(is_delivered(&world), "seed {seed}: {:#?}", world.status);
    }
}

#[test]
fn only_stateful_set_pods_with_abandoned_content_are_deleted_and_one_at_a_time() {
    let deletions = |world: &World| {
        let steps = world.plan().steps;
        steps
            .iter()
            .filter(|step| matches!(step, Step::DeletePod { .. }))
            .count()
    };
    let restart_main = |world: &mut World, colour, restarts| {
        world.publish(OWN, "colour", colour);
        world.until(|world| world.restarts()[1] == restarts);
    };
    let mut world = World::new(StatefulSet, usize::MAX);
    world.publish(OWN, "colour", "red");
    world.until(is_delivered);
    restart_main(&mut world, "green", 2);
    world.workloads[1].is_broken = true;
    assert_eq!(deletions(&world), 0, "the old pod has content that passed");
    world.workloads[1].is_broken = false;
    world.until(|world| stage(world, 1).soaking_since.is_some());
    world.workloads[1].is_broken = true;
    restart_main(&mut world, "white", 3);
    assert_eq!(deletions(&world), 1);
}

#[test]
fn a_slow_rollout_that_makes_progress_meets_its_deadline() {
    let mut world = world();
    world.workloads[0].spec.desired = 40;
    world.run(45);
    world.publish(OWN, "colour", "red");
    assert!(world.until(is_delivered) > DEADLINE);
    assert!(world.undone.is_empty());
}

#[test]
fn an_image_rollout_before_or_during_the_turn_undoes_nothing() {
    for (is_before, why) in [(true, "unhealthy before"), (false, "pod template was changed")] {
        let mut world = world();
        world.publish(OWN, "colour", "red");
        if is_before {
            world.workloads[0].spec.is_observed = false;
        }
        world.run(1);
        if !is_before {
            world.workloads[0].spec.template = "another image".to_owned();
        }
        world.workloads[0].is_broken = true;
        world.run(2 * DEADLINE);
        assert!(
            world.undone.is_empty() && said(&world).contains(why),
            "{}",
            said(&world)
        );
    }
}

#[test]
fn a_pod_without_a_node_undoes_nothing_unless_it_crashes_later() {
    for value in ["red", BAD] {
        let mut world = world();
        let change = world.publish(OWN, "colour", value);
        world.run(1);
        world.workloads[0].lacks_nodes = true;
        world.run(2 * DEADLINE);
        assert!(said(&world).contains("a node or an image"), "{}", said(&world));
        world.workloads[0].lacks_nodes = false;
        world.workloads[0].pods.iter_mut().for_each(|pod| pod.age = 0);
        world.until(is_delivered);
        assert_eq!(world.undone.contains_key(&change), value == BAD);
    }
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
        world.until(|world| undone(world) == [change]);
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
                second != 9 || said(&world).contains("unhealthy before"),
                "{}",
                said(&world)
            );
        }
        assert_eq!(undone(&world), [change], "{value}");
    }
}

#[test]
fn adoption_does_not_spread_a_leftover_config_map() {
    let mut world = world();
    let leftover = world.config_maps["shop-canary"].clone();
    world.publish(OWN, "colour", "red");
    world.until(is_delivered);
    let live = world.status.take().expect("it is adopted").digest;
    world.config_maps.insert("shop-canary".to_owned(), leftover);
    assert_eq!(world.plan().status.digest, live);
    world.run(1);
    world.until(is_delivered);
    assert_eq!(world.restarts()[1], 1);
}

#[test]
fn changes_that_no_pod_gets_are_recorded() {
    let mut world = world();
    world.is_window_over = true;
    let replaced = world.publish(OWN, "colour", BAD);
    world.run(DEADLINE);
    world.publish(OWN, "colour", "green");
    world.until(is_delivered);
    let unprojected = world.publish(OWN, "colour", "green");
    world.run(1);
    let status = world.status.expect("it is adopted");
    let expected = [replaced, unprojected].map(|index| vec![super::model::revision(index)]);
    assert_eq!([status.replaced, status.unprojected], expected);
}

#[test]
fn a_denied_restart_blocks_the_rollout_but_no_later_publish() {
    let mut world = world();
    world.workloads[0].is_denied = true;
    world.publish(OWN, "colour", "red");
    world.run(2);
    assert_eq!(said(&world), "RolloutBlocked: Deployment canary (0/2): denied");
    let plan = world.plan();
    assert_eq!(Some(plan.status), world.status, "the status does not flap");
    assert_eq!(plan.again.map(|again| again.as_secs()), Some(15));
    world.publish(OWN, "size", "large");
    world.run(1);
    assert_eq!(world.values("shop-canary"), world.live().data);
    world.workloads[0].is_denied = false;
    world.until(is_delivered);
}
