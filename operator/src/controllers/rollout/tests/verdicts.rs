//! Tests of when a canary fails, which change is blamed, and of evidence that outlives its pod.

use confman_crds::WorkloadKind::{Deployment, StatefulSet};
use serde_json::{Value, json};

use super::workloads::{BAD, FakeWorkload, HANGS, Reads};
use super::{DEADLINE, ENV_FROM, WRITE_LIMITS, admitted, unrelated, web};

#[test]
fn unready_time_adds_up_over_canaries_that_an_autoscaler_deletes() {
    let mut world = admitted(web(ENV_FROM), &json!({"deadline": "100s"}));
    let bad = world.publish("colour", HANGS);
    for _ in 0..3 {
        assert!(world.undone.is_empty());
        world.run(45);
        world.workloads[0].spec.desired -= 1;
    }
    assert!(world.undone.contains_key(&bad));
    assert_eq!(world.reached(HANGS), [3]);
    world.deliver(&[bad]);
}

#[test]
fn scaling_to_zero_does_not_pass_a_failing_canary() {
    let mut world = admitted(web(ENV_FROM), &Value::Null);
    let bad = world.publish("colour", HANGS);
    world.run_until(|world| world.reached(HANGS) == [1]);
    world.run(20);
    world.workloads[0].spec.desired = 0;
    world.run(200);
    assert_eq!(world.delivery_of(bad), "RolloutBlocked");
    assert_eq!(world.colour_in("shop"), "blue");
    world.workloads[0].spec.desired = 3;
    world.deliver(&[bad]);
    assert_eq!(world.reached(HANGS), [2]);
}

#[test]
fn untested_change_is_monitored_when_pods_first_run_it() {
    for value in ["red", BAD, HANGS] {
        let mut world = admitted(FakeWorkload::new(Deployment, "web", ENV_FROM, 0), &Value::Null);
        let change = world.publish("colour", value);
        world.run_until(|world| world.delivery_of(change) == "Untested");
        world.run(100);
        world.workloads[0].spec.desired = 3;
        world.run(DEADLINE + 60);
        assert_eq!(world.undone.contains_key(&change), value != "red");
        world.deliver((value != "red").then_some(change).as_slice());
    }
}

#[test]
fn typo_for_one_workload_does_not_undo_the_change_of_another() {
    for writes in WRITE_LIMITS {
        let workloads = ["web", "api", "jobs"].map(|name| FakeWorkload::new(Deployment, name, Reads::EnvFrom(name), 2));
        let mut world = unrelated(workloads.into()).killed_after(writes);
        world.publish("web", "red");
        world.run_until_status("Soaking", "");
        world.publish("api", "green");
        let typo = world.publish("jobs", BAD);
        world.deliver(&[typo]);
        assert_eq!(world.reached(BAD), [0, 0, 1]);
        assert!(!world.undone[&typo].contains("failed together"));
    }
}

#[test]
fn deadline_follows_the_siblings_unless_it_is_set() {
    // The kind, the seconds that a start takes and is declared to take, the stage's deadline, and the effective one.
    for (kind, start, declared, deadline, expected) in [
        (Deployment, 1, 0, None, 60),
        (Deployment, 40, 0, None, 120),
        (Deployment, 250, 0, None, 600),
        (Deployment, 1, 150, None, 150),
        (Deployment, 1, 0, Some("200s"), 200),
        (Deployment, 40, 150, Some("50s"), 50),
        (StatefulSet, 1, 0, None, 600),
    ] {
        let mut workload = FakeWorkload::new(kind, "web", ENV_FROM, 3);
        workload.start_seconds = start;
        workload.spec.declared_start_seconds = declared;
        let mut world = admitted(workload, &json!({"deadline": deadline}));
        world.deliver(&[]);
        world.publish("colour", HANGS);
        let seconds = world.run_until(|world| !world.undone.is_empty());
        assert!(
            (expected..=expected + 15).contains(&seconds),
            "{seconds} s for a deadline of {expected} s"
        );
    }
}

#[test]
fn slow_starter_passes_the_default_deadline() {
    let mut workload = FakeWorkload::new(Deployment, "web", ENV_FROM, 2);
    workload.start_seconds = 70;
    let mut world = admitted(workload, &json!({"deadline": null}));
    world.deliver(&[]);
    world.workloads[0].start_seconds = 140;
    world.publish("colour", "red");
    world.deliver(&[]);
}
