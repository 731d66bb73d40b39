//! What metrics must do to pass a stage, to fail it, and to block it.

use super::simulation::{DEADLINE, OWN, Prometheus, SOAK, World, seconds};
use super::workloads::ERRORS;
use super::{stage, world};

#[test]
fn three_breaches_undo_a_change_that_crashes_nothing_with_query_and_value() {
    let mut world = world().with_checks();
    let change = world.publish(OWN, "colour", ERRORS);
    assert!(world.until(|world| world.undone() == [change]) < 30);
    let cause = "stage canary failed: check errors is 1, above max 0.5, 3 times in a row (query: canary)";
    assert_eq!(world.undone[&change], cause);
    world.until(World::is_delivered);
    assert_eq!(world.restarts(), [2, 0]);
}

#[test]
fn two_breaches_restart_the_soak_and_three_during_the_bake_undo() {
    let mut world = world().with_checks();
    let change = world.publish(OWN, "colour", "red");
    world.until(|world| stage(world, 0).soaking_since.is_some());
    world.prometheus = Prometheus::Alarming;
    world.until(|world| stage(world, 0).checks[0].breaches == 2);
    world.prometheus = Prometheus::Up;
    assert!(world.until(|world| stage(world, 0).restart.is_none()) >= 2 * SOAK);
    world.until(|world| world.said().starts_with("Baking"));
    world.prometheus = Prometheus::Alarming;
    world.until(|world| world.undone() == [change]);
}

#[test]
fn no_data_an_outage_and_an_earlier_breach_block_and_undo_nothing() {
    for (state, why) in [
        (Prometheus::Empty, "has no data"),
        (Prometheus::Down, "cannot be evaluated: connection refused"),
        (Prometheus::Alarming, "was failing before the change"),
    ] {
        let mut world = world().with_checks();
        world.prometheus = state;
        world.run(1);
        world.publish(OWN, "colour", "red");
        world.run(15);
        world.assert_says("Soaking", "canary");
        world.run(3 * DEADLINE);
        world.assert_says("RolloutBlocked", why);
        assert_eq!(world.restarts(), [1, 0]);
        world.prometheus = Prometheus::Up;
        world.until(World::is_delivered);
        assert!(world.undone.is_empty());
    }
}

#[test]
fn a_bad_change_during_an_outage_of_prometheus_is_undone_afterwards() {
    let mut world = world().with_checks();
    world.prometheus = Prometheus::Down;
    let change = world.publish(OWN, "colour", ERRORS);
    world.run(100);
    world.prometheus = Prometheus::Up;
    assert!(world.until(|world| world.undone() == [change]) <= 30);
}

#[test]
fn time_in_which_no_check_ran_is_no_soak() {
    let mut world = world().with_checks();
    world.publish(OWN, "colour", "red");
    world.until(|world| stage(world, 0).soaking_since.is_some());
    (0..100).for_each(|_| world.tick());
    assert!(world.until(|world| stage(world, 0).restart.is_none()) >= SOAK);
}

#[test]
fn a_change_that_follows_a_failed_one_waits_until_the_checks_can_judge_it() {
    for (is_undone, value) in [(true, "large"), (true, ERRORS), (false, "large")] {
        let mut world = world().with_checks();
        world.is_window_over = !is_undone;
        world.publish(OWN, "colour", ERRORS);
        world.run(5);
        let next = world.publish(OWN, "size", value);
        world.run(400);
        assert_eq!(world.undone.contains_key(&next), value == ERRORS);
        assert!(!world.values("shop-canary").values().any(|value| value == ERRORS));
        world.assert_says(if is_undone { "Delivered" } else { "RolloutFailed" }, "");
    }
}

#[test]
fn a_check_that_keeps_losing_its_data_blocks_without_flapping() {
    let mut world = world().with_checks();
    world.stages[0].soak = seconds(120);
    world.stages[0].deadline = seconds(600);
    world.publish(OWN, "colour", "red");
    for round in 0..6 {
        for state in [Prometheus::Empty, Prometheus::Up] {
            world.prometheus = state;
            world.run(40);
            if round >= 3 {
                world.assert_says("RolloutBlocked", "keeps breaching or losing its data");
            }
        }
    }
    world.until(World::is_delivered);
}
