//! Tests of the outcomes that are queued for the audit log.

use confman_crds::{PendingOutcome, WorkloadKind};

use super::WRITE_LIMITS;
use super::simulation::{OWN_PATH, SECRET_KEY, World};
use super::workloads::BAD;

fn queued(world: &World) -> &[PendingOutcome] {
    match &world.watch {
        Some((_, progress)) => &progress.pending_outcomes,
        None => &world.status.as_ref().expect("it is adopted").pending_outcomes,
    }
}

fn reasons(world: &World, index: u64) -> Vec<&str> {
    let own = queued(world).iter().filter(|it| it.revision.unsigned_abs() == index);
    own.map(|it| it.reason.as_str()).collect()
}

#[test]
fn each_outcome_is_queued_once_even_if_operator_is_killed() {
    let rollouts = WRITE_LIMITS.map(|limit| World::new(WorkloadKind::Deployment, limit));
    for mut world in rollouts.into_iter().chain([World::watching()]) {
        let good = world.publish(OWN_PATH, "colour", "red");
        world.run(20);
        assert_eq!(queued(&world), [], "it has not ended");
        world.run(700);
        let bad = world.publish(OWN_PATH, "size", BAD);
        world.run(700);
        assert_eq!(world.undone(), [bad]);
        assert_eq!(
            [reasons(&world, good), reasons(&world, bad)],
            [["Delivered"], ["RolloutFailed"]]
        );
        let failure = queued(&world).last().expect("it has failed");
        assert!(failure.message.contains("crash-looping"), "{failure:?}");
        assert_eq!(failure.request_id, Some(format!("pr-{bad}")));
    }
}

#[test]
fn failed_change_does_not_succeed_with_later_ones() {
    let mut world = super::world();
    let bad = world.publish_without_auto_undo("size", BAD);
    world.run(200);
    let later = world.publish(OWN_PATH, "colour", "red");
    world.run(300);
    assert_eq!(
        [reasons(&world, bad), reasons(&world, later)],
        [["RolloutFailed"], ["Delivered"]]
    );
    world.publish(OWN_PATH, "size", "large");
    world.run(300);
    assert_eq!(reasons(&world, bad), ["RolloutFailed", "Replaced"]);
}

#[test]
fn secret_is_not_reported_as_delivered() {
    let mut world = super::world();
    let secret = world.publish(OWN_PATH, SECRET_KEY, "x");
    world.run(100);
    assert_eq!(reasons(&world, secret), ["NotProjected"]);
}
