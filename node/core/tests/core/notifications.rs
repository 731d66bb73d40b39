//! Tests which events queue webhook deliveries, the per-target queue limit, and rotation notices.

use std::collections::BTreeSet;

use confman_core::access::Role;
use confman_core::audit::{AuditAction, AuditEvent, AuditKind};
use confman_core::namespace::{NamespaceSettings, Workflow};
use confman_core::outcome::{Outcome, Rejection};
use confman_core::principal::Principal;
use confman_core::proposal::{Command, MarkRotationDue, RecordDelivery};
use confman_core::state::{Change, StateView as _};
use confman_core::webhook::{Delivery, DeliveryResult, FailureCause, TargetHealth, TargetState, WebhookEvent};
use confman_testing::builders::{UNREVIEWED, governance, key, path, settings, webhook_target, workflow};
use confman_testing::world::World;

use crate::scenario::run_at;

const DELIVERED: DeliveryResult = DeliveryResult::Delivered { status: 200 };
const DOWN: DeliveryResult = DeliveryResult::Failed {
    cause: FailureCause::ConnectFailed,
};
const GONE: DeliveryResult = DeliveryResult::Refused {
    status: 410,
    retry_after_s: None,
};

/// `/payments` with the target `hook`: editor ada, publisher bob.
fn world(floor: Workflow) -> World {
    let mut world = World::with_floor(floor);
    let roles: &[(Role, &[&str])] = &[(Role::Editor, &["ada"]), (Role::Publisher, &["bob"])];
    let settings = NamespaceSettings {
        webhooks: vec![webhook_target("hook")],
        ..settings(governance(roles))
    };
    let command = world.declaration_with_settings("root", "/payments", "payments", settings);
    world.apply(Command::DeclareNamespace(command)).expect("a declaration");
    world
}

pub(crate) fn queued_deliveries(world: &World) -> Vec<Delivery> {
    world.state.deliveries().cloned().collect()
}

fn queued_events(world: &World) -> Vec<WebhookEvent> {
    world.state.deliveries().map(|delivery| delivery.event).collect()
}

pub(crate) fn health(world: &World) -> TargetHealth {
    let found = world.state.target_health(&path("/payments"), "hook");
    found.expect("memory is always readable").expect("a health record")
}

fn record(world: &mut World, delivery: &Delivery, result: DeliveryResult) {
    let command = Command::RecordDelivery(RecordDelivery {
        delivery_id: delivery.id.clone(),
        attempt: delivery.attempts,
        result,
        jitter_permille: 0,
    });
    assert_eq!(world.apply(command), Ok(Outcome::DeliveryRecorded));
}

fn note_rotation(version: u64) -> Command {
    Command::NoteRotation(MarkRotationDue {
        namespace: path("/payments"),
        key: key("rate"),
        version,
    })
}

#[test]
fn two_events_in_one_entry_queue_two_deliveries() {
    let mut world = world(workflow(1));
    world.submit("ada", "r1", "1").expect("a submission");
    world.approve("bob", "r1").expect("a publication");
    let events: BTreeSet<_> = queued_events(&world).into_iter().collect();
    let all = [WebhookEvent::Submitted, WebhookEvent::Approved, WebhookEvent::Published];
    assert_eq!(events, BTreeSet::from(all));
    assert_eq!(health(&world).waiting, 3);
}

#[test]
fn finished_deliveries_leave_queue() {
    let mut world = world(UNREVIEWED);
    for text in ["1", "2", "3"] {
        world.put("bob", text).expect("a write");
    }
    let deliveries = queued_deliveries(&world);
    record(&mut world, &deliveries[0], DELIVERED);
    record(&mut world, &deliveries[0], DELIVERED);
    record(&mut world, &deliveries[1], GONE);
    let now = health(&world);
    assert_eq!((now.waiting, now.delivered, now.dead), (1, 1, 1), "no double count");
    assert_eq!(queued_deliveries(&world).len(), 1);
}

#[test]
fn target_is_failing_from_first_failure_until_success() {
    let mut world = world(UNREVIEWED);
    world.put("bob", "1").expect("a write");
    world.put("bob", "2").expect("a write");
    assert_eq!(health(&world).state(), TargetState::Untried);
    let deliveries = queued_deliveries(&world);
    record(&mut world, &deliveries[0], DOWN);
    let first = health(&world);
    assert_eq!(first.state(), TargetState::Failing);
    assert_eq!(first.failing_since, first.last_attempt_at);
    record(&mut world, &deliveries[0], DOWN);
    assert_eq!(health(&world), first, "a repeat counts once");
    record(&mut world, &deliveries[1], GONE);
    let second = health(&world);
    assert_eq!((second.state(), second.failures_in_a_row), (TargetState::Gone, 2));
    assert_eq!(second.failing_since, first.failing_since);
    let again = queued_deliveries(&world);
    record(&mut world, &again[0], DELIVERED);
    let third = health(&world);
    assert_eq!((third.state(), third.failures_in_a_row), (TargetState::Healthy, 0));
    assert_eq!(third.failing_since, None);
}

#[test]
fn full_queue_drops_deliveries_until_slot_frees() {
    let mut world = world(UNREVIEWED);
    world.put("bob", "1").expect("a write");
    let full = TargetHealth {
        waiting: TargetHealth::MAX_WAITING,
        ..health(&world)
    };
    world.state.commit(vec![Change::PutTargetHealth(Box::new(full))]);
    world.put("bob", "2").expect("a publish does not depend on webhooks");
    let now = health(&world);
    assert_eq!((now.waiting, now.dead), (TargetHealth::MAX_WAITING, 1));
    let deliveries = queued_deliveries(&world);
    assert_eq!(deliveries.len(), 1, "the one from before");

    record(&mut world, &deliveries[0], DELIVERED);
    world.put("bob", "3").expect("a write");
    assert_eq!(health(&world).waiting, TargetHealth::MAX_WAITING);
    assert_eq!(queued_deliveries(&world).len(), 1);
}

#[test]
fn rotation_is_audited_and_notified_once_per_version() {
    let mut world = world(UNREVIEWED);
    world.put("bob", "1").expect("a write");
    assert_eq!(world.apply(note_rotation(1)), Ok(Outcome::RotationNoted));
    assert_eq!(world.last_events(), [AuditAction::RotationDue]);
    let event = world.state.audit().last().expect("an event");
    assert_eq!(event.actor.principal, Principal::nodes());
    assert!(!event.actor.principal.is_human());
    let change = event.change.clone().expect("a change");
    assert_eq!((change.previous_version, change.new_version), (Some(1), Some(1)));
    assert_eq!(
        change.new_digest,
        world.live_version("/payments", "rate").and_then(|live| live.digest)
    );
    let notified = queued_events(&world);
    assert_eq!(notified, [WebhookEvent::Published, WebhookEvent::RotationDue]);

    assert_eq!(world.propose(note_rotation(1)).changes, [], "a repeat");
    world.put("bob", "2").expect("a write");
    assert_eq!(world.propose(note_rotation(1)).changes, [], "it is not live any more");
    assert_eq!(world.propose(note_rotation(3)).changes, [], "there is no such version");
    assert_eq!(world.apply(note_rotation(2)), Ok(Outcome::RotationNoted));
    assert_eq!(world.last_events(), [AuditAction::RotationDue], "the new version");
    let live = world.live_version("/payments", "rate").expect("it is live");
    assert_eq!(live.number, 2, "a note makes no version");
}

#[test]
fn rotation_of_missing_key_changes_nothing() {
    let mut world = world(UNREVIEWED);
    assert_eq!(world.propose(note_rotation(1)).changes, [], "no such key");
    let nowhere = Command::NoteRotation(MarkRotationDue {
        namespace: path("/nowhere"),
        key: key("rate"),
        version: 1,
    });
    assert!(matches!(world.apply(nowhere), Err(Rejection::NamespaceNotFound { .. })));
}

/// Runs `steps` in `/p`, which has a rollout and a target for all events, and lists the outcomes that are queued.
fn queued_outcomes(version: u16, steps: &str) -> Vec<AuditKind> {
    let text = format!(
        "operator initialises c1 admins=root,ruth unreviewed version={version}
        root makes /p editor=ada publisher=bob rollout hooks=ops
        {steps}; ledger /p => []"
    );
    let world = run_at(version, "outcomes", &text).expect("the scenario passes");
    let queued: BTreeSet<_> = world.state.deliveries().map(|delivery| &delivery.event_id).collect();
    let events = world.state.audit().iter().filter(|event| queued.contains(&event.id));
    let outcomes = events
        .map(AuditEvent::detail)
        .filter(|detail| detail.revision.is_some());
    outcomes.map(|detail| detail.kind).collect()
}

#[test]
fn each_attempt_of_a_rollout_queues_its_outcome_from_version_eight() {
    let failure = "operator starts /p; operator halts /p; operator retries /p";
    let success = "operator starts /p; operator advances /p; operator advances /p";
    let request = "ada asks /p/rate value=1 called=r1; bob approves r1 http";
    for publish in ["bob writes /p/rate value=1", request] {
        let steps = format!("{publish}; {failure}; {failure}; {success}");
        let expected = [
            AuditKind::RolloutFailed,
            AuditKind::RolloutFailed,
            AuditKind::RolloutSucceeded,
        ];
        assert_eq!(queued_outcomes(8, &steps), expected, "{publish}");
        assert_eq!(queued_outcomes(7, &steps), [], "{publish}");
    }
}
