//! Tests of `spec.watch`, which withholds nothing.

use confman_crds::WorkloadKind::Deployment;
use serde_json::json;

use super::nodes::Publish;
use super::simulation::{Prometheus, World};
use super::workloads::{BAD, ERRORS, FLAPS, FakeWorkload, Fault, HANGS, Reads};
use super::{DEADLINE, checks};

fn watched() -> World {
    let web = FakeWorkload::new(Deployment, "web", Reads::Polling, 2);
    let watch =
        json!({"workloads": [web.name], "deadline": format!("{DEADLINE}s"), "bake": "200s", "checks": checks("web")});
    World::new(json!({"watch": watch}), vec![web])
}

#[test]
fn harmful_change_is_undone_even_if_noticed_late() {
    for (value, why) in [
        (BAD, "crash-looping"),
        (ERRORS, "check errors is 1"),
        (HANGS, "deadline"),
        (FLAPS, "lost readiness"),
    ] {
        for downtime in [0, 90] {
            let mut world = watched();
            let change = world.publish("colour", value);
            world.run_without_operator(downtime);
            world.deliver(&[change]);
            let cause = &world.undone[&change];
            assert!(cause.starts_with("watch failed: ") && cause.contains(why), "{cause}");
            assert_eq!(world.restarts(), [0]);
        }
    }
}

#[test]
fn each_change_bakes_from_its_own_publish() {
    let mut world = watched();
    let first = world.publish("colour", "red");
    world.run(100);
    let second = world.publish("size", "large");
    for change in [first, second] {
        let took = world.run_until(|world| world.delivery_of(change) == "Delivered");
        assert!((90..110).contains(&took), "{took} s");
    }
}

#[test]
fn earlier_change_healthy_for_default_soak_is_not_undone() {
    for (gap, spared) in [(30, 0), (130, 1)] {
        let mut world = watched();
        let good = world.publish("colour", "red");
        world.run(gap);
        let bad = world.publish("size", BAD);
        world.deliver(&[good, bad][spared..]);
    }
}

#[test]
fn prior_or_inherited_failure_undoes_nothing() {
    type Cause = fn(&mut World);
    let causes: [(Cause, &str); 5] = [
        (
            |world| world.workloads[0].fault = Some(Fault::Outage(2)),
            "unhealthy before",
        ),
        (|world| world.prometheus = Prometheus::Alarming, "failing before"),
        (|world| world.prometheus = Prometheus::Down, "connection refused"),
        (
            |world| _ = world.publish_as(Publish::InParent, "level", BAD),
            "in an ancestor",
        ),
        (
            |world| _ = world.publish_as(Publish::WithoutAutoUndo, "level", FLAPS),
            "without autoUndo",
        ),
    ];
    for (cause, why) in causes {
        let mut world = watched();
        cause(&mut world);
        world.run(2 * DEADLINE);
        world.publish("colour", "red");
        world.run(2 * DEADLINE);
        assert!(world.delivery.contains(why) && world.undone.is_empty(), "{why}");
    }
}

#[test]
fn failure_without_auto_undo_persists_until_replaced() {
    let mut world = watched();
    let bad = world.publish_as(Publish::WithoutAutoUndo, "colour", BAD);
    world.run(250);
    assert_eq!(world.delivery_of(bad), "RolloutFailed");
    world.publish("colour", "green");
    world.deliver(&[]);
    assert_eq!(world.delivery_of(bad), "Replaced");
}

#[test]
fn workload_restarted_for_publish_still_undoes_it() {
    let mut world = watched();
    let change = world.publish("colour", ERRORS);
    world.workloads[0].spec.restart_annotation = Some("reloader".to_owned());
    world.deliver(&[change]);
}

#[test]
fn later_change_does_not_mask_earlier_failure() {
    let mut world = watched();
    world.prometheus = Prometheus::Down;
    let first = world.publish("colour", ERRORS);
    world.run(150);
    world.publish("size", "large");
    world.run(5);
    world.prometheus = Prometheus::Up;
    world.run_until(|world| world.undone.contains_key(&first));
}
