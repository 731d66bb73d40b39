//! Tests of how Prometheus checks pass, fail or block a stage.

use super::simulation::{DEADLINE, OWN_PATH, Prometheus, SOAK, World, seconds};
use super::workloads::ERRORS;
use super::{stage, world};

#[test]
fn three_breaches_undo_change_and_report_query() {
    let mut world = world().with_checks();
    let change = world.publish(OWN_PATH, "colour", ERRORS);
    assert!(world.run_until(|world| world.undone() == [change]) < 30);
    let cause = "stage canary failed: check errors is 1, above max 0.5, 3 times in a row (query: canary)";
    assert_eq!(world.undone[&change], cause);
    world.run_until(World::is_delivered);
    assert_eq!(world.restarts(), [2, 0]);
}

#[test]
fn two_breaches_restart_soak_and_three_undo() {
    let mut world = world().with_checks();
    let change = world.publish(OWN_PATH, "colour", "red");
    world.run_until(|world| stage(world, 0).soaking_since.is_some());
    world.prometheus = Prometheus::Alarming;
    world.run_until(|world| stage(world, 0).checks[0].breaches == 2);
    world.prometheus = Prometheus::Up;
    assert!(world.run_until(|world| stage(world, 0).restart.is_none()) >= 2 * SOAK);
    world.run_until(|world| world.delivery().starts_with("Baking"));
    world.prometheus = Prometheus::Alarming;
    world.run_until(|world| world.undone() == [change]);
}

#[test]
fn no_data_outage_or_prior_breach_only_blocks() {
    for (state, why) in [
        (Prometheus::Empty, "has no data"),
        (Prometheus::Down, "cannot be evaluated: connection refused"),
        (Prometheus::Alarming, "was failing before the change"),
    ] {
        let mut world = world().with_checks();
        world.prometheus = state;
        world.run(1);
        world.publish(OWN_PATH, "colour", "red");
        world.run(15);
        world.assert_delivery("Soaking", "canary");
        world.run(3 * DEADLINE);
        world.assert_delivery("RolloutBlocked", why);
        assert_eq!(world.restarts(), [1, 0]);
        world.prometheus = Prometheus::Up;
        world.run_until(World::is_delivered);
        assert!(world.undone.is_empty());
    }
}

#[test]
fn bad_change_is_undone_after_prometheus_outage() {
    let mut world = world().with_checks();
    world.prometheus = Prometheus::Down;
    let change = world.publish(OWN_PATH, "colour", ERRORS);
    world.run(100);
    world.prometheus = Prometheus::Up;
    assert!(world.run_until(|world| world.undone() == [change]) <= 30);
}

#[test]
fn time_without_evaluation_does_not_count_as_soak() {
    let mut world = world().with_checks();
    world.publish(OWN_PATH, "colour", "red");
    world.run_until(|world| stage(world, 0).soaking_since.is_some());
    (0..100).for_each(|_| world.tick());
    assert!(world.run_until(|world| stage(world, 0).restart.is_none()) >= SOAK);
}

#[test]
fn change_after_failure_waits_for_checks_to_recover() {
    for (is_undone, value) in [(true, "large"), (true, ERRORS), (false, "large")] {
        let mut world = world().with_checks();
        world.is_undo_window_expired = !is_undone;
        world.publish(OWN_PATH, "colour", ERRORS);
        world.run(5);
        let next = world.publish(OWN_PATH, "size", value);
        world.run(400);
        assert_eq!(world.undone.contains_key(&next), value == ERRORS);
        assert!(!world.values("shop-canary").values().any(|value| value == ERRORS));
        world.assert_delivery(if is_undone { "Delivered" } else { "RolloutFailed" }, "");
    }
}

#[test]
fn check_repeatedly_losing_data_blocks_without_flapping() {
    let mut world = world().with_checks();
    world.stages[0].soak = seconds(120);
    world.stages[0].deadline = seconds(600);
    world.publish(OWN_PATH, "colour", "red");
    for round in 0..6 {
        for state in [Prometheus::Empty, Prometheus::Up] {
            world.prometheus = state;
            world.run(40);
            if round >= 3 {
                world.assert_delivery("RolloutBlocked", "keeps breaching or losing its data");
            }
        }
    }
    world.run_until(World::is_delivered);
}
