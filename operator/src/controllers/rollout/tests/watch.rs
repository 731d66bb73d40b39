//! Watches of workloads that read over HTTP.

use super::simulation::{DEADLINE, OWN, PARENT, Prometheus, World};
use super::workloads::{BAD, ERRORS, FLAPS, HANGS};

#[test]
fn a_harmful_change_is_undone_without_a_restart_also_if_it_is_noticed_late() {
    for (value, why) in [
        (BAD, "crash-looping"),
        (ERRORS, "check errors is 1"),
        (HANGS, "deadline"),
        (FLAPS, "lost readiness"),
    ] {
        for unseen in [0, 90] {
            let mut world = World::watching();
            let change = world.publish(OWN, "colour", value);
            (0..unseen).for_each(|_| world.tick());
            assert!(world.until(|world| world.undone() == [change]) < 60, "{value}");
            let cause = &world.undone[&change];
            assert!(cause.starts_with("watch failed: ") && cause.contains(why), "{cause}");
            world.until(|world| world.said().starts_with("Delivered"));
            assert_eq!(world.restarts(), [0, 0]);
        }
    }
}

#[test]
fn each_change_bakes_from_its_own_publish() {
    let mut world = World::watching();
    let first = world.publish(OWN, "colour", "red");
    world.run(300);
    let second = world.publish(OWN, "size", "large");
    let took = world.until(|world| world.said_of(first).starts_with("Delivered"));
    assert!((300..305).contains(&took), "{took} s");
    assert!(world.said_of(second).starts_with("Baking"));
}

#[test]
fn an_earlier_change_is_spared_once_it_has_been_healthy_for_a_default_soak() {
    for (gap, is_spared) in [(30, false), (130, true)] {
        let mut world = World::watching();
        let good = world.publish(OWN, "colour", "red");
        world.run(gap);
        let bad = world.publish(OWN, "size", BAD);
        world.run(200);
        assert_eq!(world.undone(), if is_spared { vec![bad] } else { vec![good, bad] });
        world.until(|world| world.said().starts_with("Delivered"));
    }
}

#[test]
fn what_was_failing_before_or_is_inherited_undoes_nothing() {
    type Cause = fn(&mut World);
    let causes: [(Cause, &str, &str); 4] = [
        (
            |world| world.workloads[0].is_broken = true,
            "RolloutFailed",
            "unhealthy before",
        ),
        (
            |world| world.prometheus = Prometheus::Alarming,
            "RolloutBlocked",
            "failing before",
        ),
        (
            |world| world.prometheus = Prometheus::Down,
            "RolloutBlocked",
            "connection refused",
        ),
        (
            |world| _ = world.publish(PARENT, "level", BAD),
            "RolloutFailed",
            "unhealthy before",
        ),
    ];
    for (cause, reason, why) in causes {
        let mut world = World::watching();
        cause(&mut world);
        world.run(10);
        world.publish(OWN, "colour", "red");
        world.run(3 * DEADLINE);
        world.assert_says(reason, why);
        assert!(world.undone.is_empty());
    }
}

#[test]
fn a_failure_without_auto_undo_stays_until_the_change_is_replaced() {
    let mut world = World::watching();
    let bad = world.publish_for_good("colour", BAD);
    world.run(650);
    world.assert_says("RolloutFailed", "no change with autoUndo");
    let fix = world.publish(OWN, "colour", "green");
    world.run(200);
    world.until(|world| world.said_of(fix).starts_with("Delivered"));
    assert!(world.said_of(bad).starts_with("Replaced") && world.undone.is_empty());
}

#[test]
fn a_workload_that_is_restarted_for_the_publish_still_undoes_it() {
    let mut world = World::watching();
    let change = world.publish(OWN, "colour", ERRORS);
    (world.workloads[0].spec.restart, world.workloads[0].spec.is_observed) = (Some("2-a".to_owned()), false);
    world.until(|world| world.undone() == [change]);
}

#[test]
fn a_later_change_neither_hides_an_unproven_one_nor_is_undone_for_a_failed_one() {
    let mut world = World::watching();
    world.prometheus = Prometheus::Down;
    let first = world.publish(OWN, "colour", ERRORS);
    world.run(200);
    world.publish(OWN, "size", "large");
    world.run(5);
    world.prometheus = Prometheus::Up;
    world.until(|world| world.undone.contains_key(&first));
    for delay in 0..24 {
        let mut world = World::watching();
        world.publish_for_good("colour", FLAPS);
        world.run(60 + delay);
        world.publish(OWN, "size", "large");
        world.run(100);
        assert!(world.undone.is_empty(), "after {delay} s");
    }
}
