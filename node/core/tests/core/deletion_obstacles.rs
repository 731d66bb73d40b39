//! Tests the list of what keeps a namespace from being deleted.

use confman_core::access::Role;
use confman_core::apply::list_deletion_obstacles;
use confman_core::ids::Timestamp;
use confman_core::namespace::Governance;
use confman_core::principal::{Actor, Principal};
use confman_testing::builders::{UNREVIEWED, governance, path, put_entry_command, put_namespace_command, settings};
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
    let list = |admin: Option<&Actor>| {
        list_deletion_obstacles(&world.state, Timestamp::from_millis(0), admin, &path("/shop")).expect("a list")
    };
    let named = [
        "keys (rate): run `kubectl confman delete /shop --all`",
        "the namespace /shop/eu/de: run `kubectl confman delete /shop/eu/de`",
        "the namespace /shop/eu with its keys: run `kubectl confman delete /shop/eu --all`, then \
         `kubectl confman delete /shop/eu`",
        "a namespace below it that you may not read: ask an admin of /",
    ];
    assert_eq!(list(Some(&Actor::new(Principal::user("ann")))), named);
    let unnamed = [
        "keys: run `kubectl confman delete /shop --all`",
        "namespaces below it: see `kubectl confman tree /shop`",
    ];
    assert_eq!(list(None), unnamed);
}
