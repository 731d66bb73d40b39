//! Tests the webhook outbox: one delivery per event and target, and each attempt counts once.

use std::collections::BTreeSet;

use confman_core::access::Role;
use confman_core::namespace::NamespaceSettings;
use confman_core::outcome::Outcome;
use confman_core::proposal::{Command, RecordDelivery};
use confman_core::webhook::{Delivery, DeliveryResult, WebhookEvent, WebhookTarget};
use confman_testing::builders::{UNREVIEWED, governance, put_namespace_command, settings, webhook_target};
use confman_testing::world::World;

use crate::notifications::{health, queued_deliveries};

const REFUSED: DeliveryResult = DeliveryResult::Refused {
    status: 500,
    retry_after_s: None,
};
const DELIVERED: DeliveryResult = DeliveryResult::Delivered { status: 204 };

/// An unreviewed namespace whose target `hook` subscribes to publish events.
fn world() -> World {
    let mut world = World::with_floor(UNREVIEWED);
    let target = WebhookTarget {
        events: BTreeSet::from([WebhookEvent::Published]),
        ..webhook_target("hook")
    };
    let settings = NamespaceSettings {
        webhooks: vec![target],
        ..settings(governance(&[(Role::Publisher, &["bob"])]))
    };
    world
        .apply(put_namespace_command("root", "/payments", settings))
        .expect("a namespace");
    world
}

/// Returns whether the attempt changed anything.
fn record(world: &mut World, delivery: &Delivery, attempt: u32, result: DeliveryResult) -> bool {
    let applied = world.propose(Command::RecordDelivery(RecordDelivery {
        delivery_id: delivery.id.clone(),
        attempt,
        result,
        jitter_permille: 0,
    }));
    assert_eq!(applied.result, Ok(Outcome::DeliveryRecorded));
    !applied.changes.is_empty()
}

#[test]
fn each_publish_queues_one_delivery() {
    let mut world = world();
    assert_eq!(queued_deliveries(&world), []);
    world.put("bob", "1").expect("a write");
    world.put("bob", "1").expect("the same again");
    assert_eq!(queued_deliveries(&world).len(), 1);
    world.put("bob", "2").expect("a write");
    let ids: BTreeSet<_> = world.state.deliveries().map(|delivery| &delivery.id).collect();
    assert_eq!(ids.len(), 2);
}

#[test]
fn duplicate_attempt_counts_once() {
    let mut world = world();
    world.put("bob", "1").expect("a write");
    let delivery = queued_deliveries(&world).remove(0);
    assert!(record(&mut world, &delivery, 0, REFUSED));
    assert!(!record(&mut world, &delivery, 0, REFUSED), "the same attempt");
    assert!(!record(&mut world, &delivery, 0, DELIVERED), "another sender");
    assert!(!record(&mut world, &delivery, 2, DELIVERED), "a future attempt");
    assert_eq!(queued_deliveries(&world)[0].attempts, 1);
    assert!(record(&mut world, &delivery, 1, DELIVERED));
    assert_eq!(queued_deliveries(&world), [], "it was delivered");
    assert!(!record(&mut world, &delivery, 1, DELIVERED));
    let health = health(&world);
    assert_eq!((health.delivered, health.dead, health.failures_in_a_row), (1, 0, 0));
}

#[test]
fn delivery_attempts_are_not_audited() {
    let mut world = world();
    world.put("bob", "1").expect("a write");
    let delivery = queued_deliveries(&world).remove(0);
    let before = world.audit_head().count;
    record(&mut world, &delivery, 0, REFUSED);
    assert_eq!(world.audit_head().count, before);
}
