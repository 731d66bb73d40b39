//! Tests the list of what keeps a namespace from being deleted.

use confman_core::access::Role;
use confman_core::apply::list_deletion_obstacles;
use confman_core::ids::Timestamp;
use confman_core::namespace::{Governance, SchemaBinding};
use confman_core::principal::{Actor, Principal};
use confman_core::proposal::{Command, Precondition, PutDraft};
use confman_testing::builders::{
    UNREVIEWED, governance, key, path, put_entry_command, put_namespace_command, settings, value,
};
use confman_testing::world::World;

#[test]
fn all_obstacles_are_listed_and_only_readable_ones_named() {
    let mut world = World::with_floor(UNREVIEWED);
    let hidden = Governance {
        inherit: false,
        ..governance(&[])
    };
    for (at, governance) in [
        ("/shop", governance(&[(Role::Admin, &["ann"])])),
        ("/shop/eu", governance(&[])),
        ("/shop/eu/de", governance(&[])),
        ("/shop/secret", hidden),
    ] {
        let made = world.apply(put_namespace_command("root", at, settings(governance)));
        made.expect("a new namespace");
    }
    for at in ["/shop", "/shop/eu"] {
        world.apply(put_entry_command("ann", at, "rate", "1")).expect("a value");
    }
    let draft = Command::PutDraft(PutDraft {
        actor: Actor::new(Principal::user("ann")),
        namespace: path("/shop/eu"),
        key: key("rate"),
        value: value("2"),
        is_deletion: false,
        expected_version: None,
        expected: Precondition::Any,
        verdict: None,
    });
    world.apply(draft).expect("a draft");
    let list = |admin: Option<&Actor>| {
        list_deletion_obstacles(&world.state, Timestamp::from_millis(0), admin, &path("/shop")).expect("a list")
    };
    let named = [
        "keys (rate): run `kubectl confman delete /shop --all`",
        "the namespace /shop/eu/de: run `kubectl confman delete /shop/eu/de`",
        "in /shop/eu, keys (rate): run `kubectl confman delete /shop/eu --all`",
        "in /shop/eu, drafts: run `kubectl confman delete /shop/eu --drafts`",
        "the namespace /shop/eu: run `kubectl confman delete /shop/eu`",
        "a namespace below it that you may not read: ask an admin of /",
    ];
    assert_eq!(list(Some(&Actor::new(Principal::user("ann")))), named);
    let unnamed = [
        "keys: run `kubectl confman delete /shop --all`",
        "namespaces below it: see `kubectl confman tree /shop`",
    ];
    assert_eq!(list(None), unnamed);
}

#[test]
fn schema_that_requires_keys_is_listed_before_them() {
    for (schema, first) in [(r#"{"required":["rate"]}"#, "the schema of /shop"), ("{}", "keys")] {
        let mut world = World::with_floor(UNREVIEWED);
        let mut rules = governance(&[(Role::Admin, &["ann"])]);
        world
            .apply(put_namespace_command("root", "/shop", settings(rules.clone())))
            .expect("a new namespace");
        world
            .apply(put_entry_command("ann", "/shop", "rate", "1"))
            .expect("a value");
        rules.schema = Some(SchemaBinding::Inline(schema.to_owned()));
        world
            .apply(put_namespace_command("root", "/shop", settings(rules)))
            .expect("a binding");
        let listed =
            list_deletion_obstacles(&world.state, Timestamp::from_millis(0), None, &path("/shop")).expect("a list");
        assert!(listed[0].starts_with(first), "{listed:?}");
    }
}
