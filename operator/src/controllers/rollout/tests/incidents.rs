//! Tests of which change is blamed when changes, outages and new images overlap.

use confman_api::rollout::RolloutStep;
use confman_crds::WorkloadKind::Deployment;
use serde_json::Value;

use super::nodes::Publish;
use super::simulation::World;
use super::workloads::{BAD, FakeWorkload, Fault, LATE, Reads};
use super::{BAKE, DEADLINE, ENV_FROM, FORMS, WRITE_LIMITS, mixed, onboarded, onboarded_with, projected, web};
use crate::controllers::rollout::model::facts::Step;

fn every_form() -> impl Iterator<Item = World> {
    FORMS
        .into_iter()
        .map(onboarded)
        .chain([Deployment].into_iter().map(projected))
}

#[track_caller]
fn deliver_with_switch_on(world: &mut World) {
    world.run_until(|world| world.all_have("on"));
    world.run_until(|world| {
        assert!(world.pods().all(|pod| pod.has("on") || pod.values.is_none()));
        world.nodes.ledger.changes.is_empty()
    });
}

#[test]
fn switch_outlasts_outage_that_it_was_activated_for() {
    for mut world in every_form() {
        for workload in &mut world.workloads {
            workload.fault = Some(Fault::Outage(40));
        }
        world.run(45);
        world.publish_as(Publish::Activation, "switch", "on");
        deliver_with_switch_on(&mut world);
        assert!(world.undone.is_empty());
    }
}

#[test]
fn activation_that_crashes_healthy_pod_stays_in_its_stage() {
    for mut world in every_form() {
        let switch = world.publish_as(Publish::Activation, "switch", BAD);
        world.run_until_status("RolloutFailed", "kubectl confman undo");
        world.run(DEADLINE);
        world.run_until(|world| world.pods().any(|pod| pod.has(BAD)));
        assert_eq!(world.reached(BAD).iter().sum::<usize>(), 1);
        world.nodes.undo(switch);
        world.deliver(&[]);
    }
}

#[test]
fn pending_undo_does_not_delay_activation() {
    let mut world = onboarded(Reads::Polling).killed_after(1);
    world.publish("colour", BAD);
    world.run_until(|world| world.nodes.ledger.changes[0].has_failed());
    assert_eq!(world.progress().pending_undos.len(), 1);
    world.publish_as(Publish::Activation, "switch", "on");
    assert!(matches!(
        world.plan().1.steps[0],
        Step::Move(RolloutStep::Select { .. })
    ));
}

#[test]
fn failing_bake_spares_urgent_fix_and_activation() {
    for mut world in every_form() {
        let harm = world.publish("colour", LATE);
        world.run_until_status("Baking", "");
        world.publish_as(Publish::Urgent, "level", "debug");
        world.publish_as(Publish::Activation, "switch", "on");
        deliver_with_switch_on(&mut world);
        world.deliver(&[harm]);
    }
}

#[test]
fn crashing_urgent_change_spares_the_one_that_it_overtook() {
    for phase in ["Soaking", "Baking"] {
        for mut world in every_form() {
            world.publish("colour", "red");
            world.run_until_status(phase, "");
            let urgent = world.publish_as(Publish::Urgent, "level", BAD);
            world.deliver(&[urgent]);
        }
    }
}

#[test]
fn urgent_soak_waits_for_first_fetch() {
    let mut world = onboarded(Reads::Polling);
    world.workloads[0].fault = Some(Fault::CutOff);
    world.publish_as(Publish::Urgent, "colour", "red");
    world.run_until_status("RolloutBlocked", "to fetch the change");
    let attempt = world.nodes.ledger.attempt.as_ref().expect("an attempt");
    assert!(!attempt.has_soaked && !attempt.is_for_everyone);
}

#[test]
fn abort_or_failure_stops_change_for_every_kind_of_reader() {
    for value in ["red", "web", "canary"] {
        let mut world = mixed();
        let change = world.publish_as(Publish::WithoutAutoUndo, "colour", value);
        if value == "red" {
            world.run_until_status("Soaking", "");
            world.nodes.abort(change);
        }
        world.run_until_status("RolloutFailed", "");
        world.run(BAKE);
        assert!(world.all_have("blue"));
        assert_eq!(world.reached(value)[1..], [0, 1]);
    }
}

#[test]
fn broken_image_undoes_nothing() {
    for phase in ["Soaking", "Baking"] {
        for mut world in every_form() {
            world.publish("colour", "red");
            world.run_until_status(phase, "");
            world.workloads[0].deploy(BAD);
            world.run(BAKE);
            world.workloads[0].deploy("");
            world.deliver(&[]);
        }
    }
}

#[test]
fn earlier_outage_blocks_and_undoes_nothing() {
    for mut world in every_form() {
        world.workloads[0].fault = Some(Fault::Outage(2));
        world.run(10);
        world.publish("colour", "red");
        world.run_until_status("RolloutBlocked", "unhealthy before");
        world.workloads[0].fault = None;
        world.deliver(&[]);
    }
}

#[test]
fn changes_that_fail_together_are_told_how_to_go_alone() {
    let mut world = onboarded(Reads::Polling);
    let innocent = world.publish("size", "large");
    let bad = world.publish("colour", BAD);
    world.deliver(&[innocent, bad]);
    let cause = &world.undone[&innocent];
    assert!(
        cause.contains("2 changes failed together") && cause.contains(&format!("resubmit pr-{innocent}")),
        "{cause}"
    );
    world.publish("size", "large");
    world.deliver(&[innocent, bad]);
}

#[test]
fn switch_stays_on_through_abort_and_urgent_fix_until_ended() {
    let restarted = || {
        onboarded_with(
            vec![FakeWorkload::new(Deployment, "api", Reads::AtStart, 3), web(ENV_FROM)],
            &Value::Null,
        )
    };
    let killed = WRITE_LIMITS.into_iter().map(|writes| mixed().killed_after(writes));
    for mut world in killed.chain(std::iter::once_with(restarted)) {
        let harm = world.publish("colour", LATE);
        world.run_until(|world| world.delivery.starts_with("Baking") && world.pods().any(|pod| pod.exits > 0));
        let switch = world.publish_as(Publish::Activation, "switch", "on");
        world.run_until(|world| world.pods().any(|pod| pod.has("on")));
        world.nodes.abort(harm);
        world.run_until(|world| world.all_have("on") && world.all_have("blue"));
        world.publish_as(Publish::Urgent, "colour", "green");
        deliver_with_switch_on(&mut world);
        world.nodes.undo(switch);
        world.deliver(&[]);
        assert!(world.pods().all(|pod| pod.has("green") && !pod.has("on")));
    }
}
