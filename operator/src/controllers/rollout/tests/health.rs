//! Tests of how pods and checks pass, fail or block a stage.

use confman_crds::WorkloadKind::Deployment;
use serde_json::json;

use super::simulation::{Prometheus, World};
use super::workloads::{BAD, ERRORS, FLAPS, FakeWorkload, Fault, HANGS, LATE, Reads, SLOW};
use super::{DEADLINE, FORMS, SOAK, WRITE_LIMITS, checks, onboarded_with, projected, projection_parts, web};

fn checked(reads: Reads) -> World {
    onboarded_with(vec![web(reads)], &json!({"checks": checks("web")}))
}

fn checked_projection() -> World {
    let (mut spec, workloads) = projection_parts(Deployment);
    spec["projections"][0]["rollout"]["stages"][0]["checks"] = checks("canary");
    World::new(spec, workloads)
}

#[test]
fn each_kind_of_harm_is_undone_in_canary() {
    for (value, why) in [
        (SLOW, "pod"),
        (FLAPS, "lost readiness 3 times"),
        (HANGS, "deadline of 30s"),
        (ERRORS, "check errors is 1"),
    ] {
        for mut world in FORMS
            .into_iter()
            .map(checked)
            .chain(std::iter::once_with(checked_projection))
        {
            let change = world.publish("colour", value);
            world.deliver(&[change]);
            let cause = &world.undone[&change];
            assert!(
                cause.starts_with("stage canary failed") && cause.contains(why),
                "{cause}"
            );
        }
    }
}

#[test]
fn crash_loop_during_bake_reverts_every_stage() {
    for writes in WRITE_LIMITS {
        let mut world = projected(Deployment).killed_after(writes);
        let change = world.publish("colour", LATE);
        world.deliver(&[change]);
        assert_eq!(world.restarts(), [2, 2]);
    }
}

#[test]
fn neither_operator_downtime_nor_later_crash_loop_undoes() {
    let mut world = projected(Deployment);
    world.publish("colour", "red");
    world.run(2);
    world.run_without_operator(2 * DEADLINE);
    world.deliver(&[]);
    world.workloads[1].fault = Some(Fault::Outage(2));
    world.run_until_status("CrashLooping", "Deployment main: pod main-");
    assert!(world.undone.is_empty());
}

#[test]
fn obstacle_blocks_with_reason_and_does_not_excuse_later_crash() {
    type Edit = fn(&mut FakeWorkload);
    let cases: [(Edit, &str); 7] = [
        (|canary| canary.spec.opted_in_to = None, "has not opted in"),
        (
            |canary| canary.spec.config_maps.clear(),
            "does not use ConfigMap shop-canary",
        ),
        (
            |canary| canary.spec.config_maps = ["shop".to_owned()].into(),
            "of another stage",
        ),
        (
            |canary| canary.spec.update_blocker = Some("it is paused"),
            "it is paused",
        ),
        (|canary| canary.fault = Some(Fault::Quota), "exceeded quota"),
        (|canary| canary.fault = Some(Fault::NoNode), "not scheduled"),
        (|canary| canary.fault = Some(Fault::Denied), "denied"),
    ];
    for (edit, why) in cases {
        let mut world = projected(Deployment);
        let before = world.workloads[0].spec.clone();
        edit(&mut world.workloads[0]);
        let change = world.publish("colour", BAD);
        world.run_until_status("RolloutBlocked", why);
        world.run(DEADLINE);
        assert!(world.undone.is_empty());
        world.workloads[0].spec = before;
        world.workloads[0].fault = None;
        world.deliver(&[change]);
        assert_eq!(world.restarts()[1], 0);
    }
}

#[test]
fn old_pod_that_crashes_with_reloaded_change_undoes_it() {
    let mut world = projected(Deployment);
    world.workloads[0].fault = Some(Fault::Quota);
    let change = world.publish("colour", BAD);
    world.run(SOAK);
    world.workloads[0].pods[0].exit(world.now);
    world.run_until(|world| world.undone.contains_key(&change));
}

#[test]
fn container_restart_begins_soak_anew_but_autoscaling_does_not() {
    for is_restart in [true, false] {
        let mut world = projected(Deployment);
        world.publish("colour", "red");
        world.run_until_status("Soaking", "");
        if is_restart {
            world.workloads[0].pods[0].exit(world.now);
        } else {
            world.workloads[0].spec.desired = 3;
        }
        world.run_without_operator(SOAK / 2);
        assert_eq!(
            world.run_until(|world| world.colour_in("shop") == "red") >= SOAK,
            is_restart
        );
    }
}

#[test]
fn default_soak_covers_two_liveness_failures() {
    let mut world = onboarded_with(vec![web(Reads::Polling)], &json!({"soak": null}));
    world.workloads[0].spec.min_default_soak_seconds = 140;
    world.publish("colour", "red");
    assert!((140..150).contains(&world.run_until(|world| world.all_have("red"))));
}

#[test]
fn stage_without_replicas_passes_as_untested() {
    let mut world = projected(Deployment);
    world.workloads[0].spec.desired = 0;
    world.publish("colour", "red");
    world.run_until(|world| world.nodes.ledger.changes.is_empty());
    world.run_until_status("Untested", "stage canary ran no pod");
}

#[test]
fn no_data_outage_or_prior_breach_only_blocks() {
    for (state, why) in [
        (Prometheus::Empty, "has no data"),
        (Prometheus::Down, "connection refused"),
        (Prometheus::Alarming, "was failing before the change"),
    ] {
        let mut world = checked_projection();
        world.prometheus = state;
        world.run(1);
        world.publish("colour", "red");
        world.run_until_status("RolloutBlocked", why);
        world.run(DEADLINE);
        assert_eq!(world.restarts(), [1, 0]);
        world.prometheus = Prometheus::Up;
        world.deliver(&[]);
    }
}

#[test]
fn change_after_failure_waits_for_checks_to_recover() {
    let mut world = checked_projection();
    let first = world.publish("colour", ERRORS);
    world.run(5);
    let second = world.publish("size", ERRORS);
    world.deliver(&[first, second]);
}
