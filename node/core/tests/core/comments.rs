//! Tests that comments are bounded, and cannot crowd out other people's comments or other webhook events.

use confman_core::access::Role;
use confman_core::namespace::NamespaceSettings;
use confman_core::proposal::{AddComment, Command};
use confman_core::state::Change;
use confman_core::webhook::{TargetHealth, WebhookEvent};
use confman_testing::builders::{
    caller, governance, put_namespace_command, request_id, settings, value, webhook_target,
};
use confman_testing::world::World;
use serde_json::json;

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

#[test]
fn comments_and_new_draft_fields_need_cluster_version_3() {
    let actor = caller("ada");
    let draft = |is_deletion: bool, expected: Option<u64>| {
        json!({"putDraft": {"actor": actor, "namespace": "/a", "key": "k", "value": value("1"), "expected": "any",
            "isDeletion": is_deletion, "expectedVersion": expected}})
    };
    let mut subscribed = settings(governance(&[]));
    subscribed.webhooks.push(webhook_target("hook"));
    subscribed.webhooks[0].events.insert(WebhookEvent::Commented);
    for (command, version) in [
        (
            json!({"addComment": {"actor": actor, "requestId": "r1", "text": "x"}}),
            3,
        ),
        (json!(put_namespace_command("root", "/a", subscribed)), 3),
        (draft(true, None), 3),
        (draft(false, Some(0)), 3),
        (draft(false, None), 1),
    ] {
        let command: Command = serde_json::from_str(&command.to_string()).expect("a command");
        assert_eq!(command.min_cluster_version(), version, "{command:?}");
    }
}
