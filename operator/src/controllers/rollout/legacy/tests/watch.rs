//! Tests of `spec.watch`, which monitors workloads that read over HTTP.

use super::simulation::{DEADLINE, OWN_PATH, PARENT_PATH, Prometheus, World};
use super::workloads::{BAD, ERRORS, FLAPS, HANGS};

#[test]
fn harmful_change_is_undone_even_if_noticed_late() {
    for (value, why) in [
        (BAD, "crash-looping"),
        (ERRORS, "check errors is 1"),
        (HANGS, "deadline"),
        (FLAPS, "lost readiness"),
    ] {
        for downtime in [0, 90] {
            let mut world = World::watching();
            let change = world.publish(OWN_PATH, "colour", value);
            (0..downtime).for_each(|_| world.tick());
            assert!(world.run_until(|world| world.undone() == [change]) < 60, "{value}");
            let cause = &world.undone[&change];
            assert!(cause.starts_with("watch failed: ") && cause.contains(why), "{cause}");
            world.run_until(|world| world.delivery().starts_with("Delivered"));
            assert_eq!(world.restarts(), [0, 0]);
        }
    }
}

#[test]
fn each_change_bakes_from_its_own_publish() {
    let mut world = World::watching();
    let first = world.publish(OWN_PATH, "colour", "red");
    world.run(300);
    let second = world.publish(OWN_PATH, "size", "large");
    let took = world.run_until(|world| world.delivery_of(first).starts_with("Delivered"));
    assert!((300..305).contains(&took), "{took} s");
    assert!(world.delivery_of(second).starts_with("Baking"));
}

#[test]
fn earlier_change_healthy_for_default_soak_is_not_undone() {
    for (gap, is_spared) in [(30, false), (130, true)] {
        let mut world = World::watching();
        let good = world.publish(OWN_PATH, "colour", "red");
        world.run(gap);
        let bad = world.publish(OWN_PATH, "size", BAD);
        world.run(200);
        assert_eq!(world.undone(), if is_spared { vec![bad] } else { vec![good, bad] });
        world.run_until(|world| world.delivery().starts_with("Delivered"));
    }
}

#[test]
fn prior_or_inherited_failure_undoes_nothing() {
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
            |world| _ = world.publish(PARENT_PATH, "level", BAD),
            "RolloutFailed",
            "unhealthy before",
        ),
    ];
    for (cause, reason, why) in causes {
        let mut world = World::watching();
        cause(&mut world);
        world.run(10);
        world.publish(OWN_PATH, "colour", "red");
        world.run(3 * DEADLINE);
        world.assert_delivery(reason, why);
        assert!(world.undone.is_empty());
    }
}

#[test]
fn failure_without_auto_undo_persists_until_replaced() {
    let mut world = World::watching();
    let bad = world.publish_without_auto_undo("colour", BAD);
    world.run(650);
    world.assert_delivery("RolloutFailed", "published without autoUndo");
    let fix = world.publish(OWN_PATH, "colour", "green");
    world.run(200);
    world.run_until(|world| world.delivery_of(fix).starts_with("Delivered"));
    assert!(world.delivery_of(bad).starts_with("Replaced") && world.undone.is_empty());
}

#[test]
fn workload_restarted_for_publish_still_undoes_it() {
    let mut world = World::watching();
    let change = world.publish(OWN_PATH, "colour", ERRORS);
    (
        world.workloads[0].spec.restart_annotation,
        world.workloads[0].spec.is_generation_observed,
    ) = (Some("2-a".to_owned()), false);
    world.run_until(|world| world.undone() == [change]);
}

#[test]
fn later_change_neither_masks_nor_inherits_earlier_failure() {
    let mut world = World::watching();
    world.prometheus = Prometheus::Down;
    let first = world.publish(OWN_PATH, "colour", ERRORS);
    world.run(200);
    world.publish(OWN_PATH, "size", "large");
    world.run(5);
    world.prometheus = Prometheus::Up;
    world.run_until(|world| world.undone.contains_key(&first));
    for delay in 0..24 {
        let mut world = World::watching();
        world.publish_without_auto_undo("colour", FLAPS);
        world.run(60 + delay);
        world.publish(OWN_PATH, "size", "large");
        world.run(100);
        assert!(world.undone.is_empty(), "after {delay} s");
    }
}
