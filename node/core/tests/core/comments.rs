//! Tests that comments are bounded, and cannot crowd out other people's comments or other webhook events.

use confman_core::access::Role;
use confman_core::namespace::NamespaceSettings;
use confman_core::proposal::{AddComment, Command};
use confman_core::state::Change;
use confman_core::webhook::{TargetHealth, WebhookEvent};
use confman_testing::builders::{caller, governance, request_id, settings, webhook_target};
use confman_testing::world::World;

use crate::notifications::{health, queued_deliveries};

const AUTHORS: [&str; 8] = ["key:a", "key:b", "key:c", "key:d", "ada", "bob", "carol", "dan"];

fn world() -> World {
    let mut world = World::new();
    let settings = NamespaceSettings {
        webhooks: vec![webhook_target("hook")],
        ..settings(governance(&[(Role::Editor, &AUTHORS)]))
    };
    let command = world.declaration_with_settings("root", "/payments", "payments", settings);
    world.apply(Command::DeclareNamespace(command)).expect("a declaration");
    world.submit("ada", "r1", "1").expect("a submission");
    world
}

fn try_comment(world: &mut World, author: &str, text: &str) -> bool {
    let command = AddComment {
        actor: caller(author),
        request_id: request_id("r1"),
        key: None,
        text: text.to_owned(),
    };
    world.apply(Command::AddComment(command)).is_ok()
}

#[test]
fn neither_one_person_nor_machines_can_use_up_comments() {
    let mut world = world();
    let before = world.request("r1");
    assert!(!try_comment(&mut world, "ada", &"x".repeat(2049)));
    let accepted = AUTHORS.map(|author| (0..200).take_while(|_| try_comment(&mut world, author, "x")).count());
    assert_eq!(accepted, [100, 100, 50, 0, 100, 100, 50, 0]);
    assert_eq!(world.request("r1"), before);
}

#[test]
fn comments_fill_only_half_of_webhook_queue() {
    let mut world = world();
    let busy = TargetHealth {
        waiting: TargetHealth::MAX_WAITING / 2 - 1,
        ..health(&world)
    };
    world.state.commit(vec![Change::PutTargetHealth(Box::new(busy))]);
    assert!(try_comment(&mut world, "bob", "sent") && try_comment(&mut world, "bob", "dropped"));
    world.reject("root", "r1").expect("a rejection");
    let mut events: Vec<_> = queued_deliveries(&world).iter().map(|it| it.event).collect();
    events.sort();
    assert_eq!(
        events,
        [WebhookEvent::Submitted, WebhookEvent::Rejected, WebhookEvent::Commented]
    );
}
