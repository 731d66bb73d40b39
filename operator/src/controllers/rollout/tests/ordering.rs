//! Which content each stage gets, and when.

use confman_api::ids::Period;
use confman_crds::WorkloadKind::{Deployment, StatefulSet};

use super::simulation::{BAKE, DEADLINE, OWN, PARENT, SECRET, SOAK, World};
use super::workloads::{BAD, BAD_IN_MAIN, LATE, SLOW};
use super::{LIFETIMES, stage, world};
use crate::controllers::rollout::facts::{Step, Workload, revision};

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
        world.until(World::is_delivered);
        world.run(SOAK);
        assert_eq!(world.restarts(), [1, 1]);
        assert_eq!(
            (world.config_maps.len(), world.plan().1.requeue),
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
    world.until(|world| world.undone() == [change] && world.is_delivered());
    assert_eq!(world.restarts(), [2, 0]);
}

#[test]
fn adoption_does_not_spread_a_leftover_config_map() {
    let mut world = world();
    let leftover = world.config_maps["shop-canary"].clone();
    world.publish(OWN, "colour", "red");
    world.until(World::is_delivered);
    let live = world.status.take().expect("it is adopted").digest;
    world.config_maps.insert("shop-canary".to_owned(), leftover);
    assert_eq!(world.plan().0.digest, live);
    world.run(1);
    world.until(World::is_delivered);
    assert_eq!(world.restarts()[1], 1);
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
                world.until(World::is_delivered);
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
        world.until(World::is_delivered);
        assert_eq!(world.restarts(), restarts);
    }
}

#[test]
fn an_undo_does_not_soak_and_gets_past_a_stuck_stateful_set_pod() {
    for lifetime in LIFETIMES {
        let mut world = World::new(StatefulSet, lifetime);
        let change = world.publish(OWN, "colour", BAD_IN_MAIN);
        world.until(|world| world.undone() == [change]);
        let cause = &world.undone[&change];
        assert!(
            cause.starts_with("stage main failed: StatefulSet main: pod main-"),
            "{cause}"
        );
        let took = world.until(World::is_delivered);
        assert!(lifetime == 1 || took < SOAK, "{took} s");
        assert_eq!(world.restarts(), [2, 2]);
    }
}

#[test]
fn an_undo_by_a_person_interrupts_the_rollout_of_another_change() {
    let mut world = world();
    let first = world.publish(OWN, "colour", "red");
    world.until(World::is_delivered);
    world.stages[0].soak = Period::from_secs(600);
    world.publish(OWN, "size", "large");
    world.run(1);
    world.undo(first);
    let took = world.until(|world| world.values("shop")["colour"] == "blue");
    assert!((30..45).contains(&took), "the other change soaks briefly: {took} s");
}

#[test]
fn a_bad_inherited_change_undoes_neither_itself_nor_a_later_one() {
    for delay in 1..20 {
        let mut world = world();
        let inherited = world.publish(PARENT, "level", BAD);
        world.run(delay);
        world.publish(OWN, "colour", "red");
        world.run(DEADLINE);
        assert!(world.said().starts_with("RolloutFailed") && world.undone.is_empty());
        world.undo(inherited);
        world.until(World::is_delivered);
        assert!(world.undone.is_empty());
    }
    let mut world = world();
    world.publish(PARENT, "level", BAD);
    world.until(|world| stage(world, 0).failure.is_some());
    world.publish(OWN, "colour", "red");
    world.run(DEADLINE);
    assert!(
        world.said().contains("an earlier change has failed here"),
        "{}",
        world.said()
    );
}

#[test]
fn a_refused_undo_is_reported_and_the_next_change_goes_on() {
    let mut world = world();
    world.is_window_over = true;
    world.publish(OWN, "colour", BAD);
    world.run(DEADLINE);
    assert!(
        world.said().contains("Request pr-2 was not undone: too late"),
        "{}",
        world.said()
    );
    world.publish(OWN, "colour", "green");
    world.until(World::is_delivered);
}

#[test]
fn a_workload_that_cannot_be_restarted_blocks_its_stage_and_says_why() {
    type Edit = fn(&mut Workload);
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
            world.said().starts_with("RolloutBlocked") && world.said().contains(why),
            "{}",
            world.said()
        );
        assert_eq!((world.restarts()[1], world.undone()), (0, Vec::new()));
        world.workloads[0].spec = before;
        world.until(World::is_delivered);
    }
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
    assert_eq!(world.plan().0.problem.expect("a problem").reason, "ContentLost");
    world.until(World::is_delivered);
}

#[test]
fn only_stateful_set_pods_with_abandoned_content_are_deleted_and_one_at_a_time() {
    let deletions = |world: &World| {
        let steps = world.plan().1.steps;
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
    world.until(World::is_delivered);
    restart_main(&mut world, "green", 2);
    world.workloads[1].is_broken = true;
    assert_eq!(deletions(&world), 0, "the old pod has content that passed");
    world.workloads[1].is_broken = false;
    world.until(|world| stage(world, 1).soaking_since.is_some());
    for pod in &mut world.workloads[1].pods {
        pod.unready_until = i64::MAX;
    }
    restart_main(&mut world, "white", 3);
    assert_eq!(deletions(&world), 1);
}

#[test]
fn changes_that_no_pod_gets_are_recorded() {
    let mut world = world();
    world.is_window_over = true;
    let replaced = world.publish(OWN, "colour", BAD);
    world.run(DEADLINE);
    world.publish(OWN, "colour", "green");
    world.until(World::is_delivered);
    let unprojected = world.publish(OWN, "colour", "green");
    world.run(1);
    let status = world.status.expect("it is adopted");
    let expected = [replaced, unprojected].map(|index| vec![revision(index)]);
    assert_eq!([status.replaced, status.unprojected], expected);
}

#[test]
fn a_denied_restart_blocks_the_rollout_but_no_later_publish() {
    let mut world = world();
    world.workloads[0].is_denied = true;
    world.publish(OWN, "colour", "red");
    world.run(2);
    assert_eq!(world.said(), "RolloutBlocked: Deployment canary (0/2): denied");
    assert_eq!(Some(world.plan().0), world.status, "the status does not flap");
    world.publish(OWN, "size", "large");
    world.run(1);
    assert_eq!(world.values("shop-canary"), world.live().data);
    world.workloads[0].is_denied = false;
    world.until(World::is_delivered);
}

#[test]
fn a_publish_waits_for_the_bake_of_an_earlier_one_which_it_then_cannot_undo() {
    let mut world = world();
    let good = world.publish(OWN, "colour", "red");
    world.until(|world| world.said().starts_with("Baking"));
    let bad = world.publish(OWN, "size", BAD);
    world.run(BAKE - 5);
    assert!(world.said_of(bad).starts_with("Queued") && world.said_of(good).starts_with("Baking"));
    world.until(|world| world.undone() == [bad] && world.is_delivered());
}

#[test]
fn a_secret_that_is_published_with_another_change_is_neither_delivered_nor_undone() {
    for value in ["red", BAD] {
        let mut world = world();
        let (secret, change) = (world.publish(OWN, SECRET, "s3"), world.publish(OWN, "colour", value));
        world.until(World::is_delivered);
        assert!(world.said_of(secret).starts_with("NotProjected"));
        assert_eq!(world.undone(), Vec::from_iter((value == BAD).then_some(change)));
    }
}

#[test]
fn a_failed_change_that_is_undone_and_published_again_unseen_gets_a_new_attempt() {
    let mut world = world();
    let first = world.publish_for_good("colour", "red");
    world.run(1);
    world.workloads[0].is_broken = true;
    world.until(|world| stage(world, 0).failure.is_some());
    world.workloads[0].is_broken = false;
    world.run(SOAK);
    world.undo(first);
    let second = world.publish(OWN, "colour", "red");
    world.until(World::is_delivered);
    assert!(world.said_of(second).starts_with("Delivered: delivered to"));
}

#[test]
fn a_rollout_before_its_workloads_exist_passes_untested() {
    let mut world = world();
    world.is_installed = false;
    let change = world.publish(OWN, "colour", "red");
    world.run(2);
    assert!(
        world.said_of(change).starts_with("Untested"),
        "{}",
        world.said_of(change)
    );
    assert_eq!((world.values("shop"), world.restarts()), (world.live().data, [0, 0]));
}

#[test]
fn a_status_of_release_0_2_continues_and_a_finished_one_does_not_bake() {
    for seconds in [0, 5, 2 * SOAK, 200] {
        let mut world = world();
        world.publish(OWN, "colour", "red");
        world.run(seconds);
        world.status.as_mut().expect("it is adopted").last_good = None;
        let took = world.until(World::is_delivered);
        assert_eq!(
            (world.restarts(), took == 0),
            ([1, 1], seconds == 200),
            "after {seconds} s"
        );
    }
}

#[test]
fn bad_content_without_a_publication_undoes_no_later_change_and_never_skips_the_soak() {
    let mut world = world();
    world.publish(OWN, SECRET, "moves the log on");
    world.overrides.insert("level".to_owned(), SLOW.to_owned());
    world.run(100);
    let later = world.publish(OWN, "colour", "red");
    world.run(100);
    world.assert_says("RolloutFailed", "an earlier change has failed here");
    world.undo(later);
    world.run(100);
    world.assert_says("RolloutFailed", "crash-looping");
    assert!(!world.values("shop-canary").contains_key("level"));
    assert_eq!((world.restarts()[1], world.undone()), (0, Vec::new()));
}

#[test]
fn a_change_is_still_watched_while_a_later_one_cannot_be_rendered() {
    let mut world = world();
    let bad = world.publish(OWN, "colour", SLOW);
    world.run(3);
    world.publish(OWN, "size", "huge");
    world.is_too_large = true;
    world.until(|world| world.undone() == [bad]);
    assert_eq!(world.values("shop-canary")["colour"], "blue");
}

#[test]
fn a_stage_whose_replaced_change_crashes_returns_and_does_not_fail_the_fix() {
    let mut world = world();
    world.publish(OWN, "colour", LATE);
    world.until(|world| world.said().starts_with("Baking"));
    world.stages[0].soak = Period::from_secs(300);
    world.publish(OWN, "colour", "green");
    world.until(|world| world.values("shop")["colour"] == "blue");
    world.until(World::is_delivered);
    assert!(world.undone.is_empty());
}
