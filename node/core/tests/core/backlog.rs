//! Tests what a namespace at one of its backlog limits refuses, and what it still accepts.

use std::sync::Arc;

use confman_core::backlog::{MAX_QUEUED_CHANGES, MAX_QUEUED_VALUES, MAX_STANDBY_CHANGES, find_refusal};
use confman_core::ids::StandbyName;
use confman_core::proposal::Command;
use confman_core::publish_request::RequestSpec;
use confman_core::rollout::{ChangeState, Rollout, WithheldChange};
use confman_core::state::Change;
use confman_testing::builders::{key, path, put_entry_command, request_id, spec, workflow};
use confman_testing::world::World;

fn payments() -> World {
    World::with_request(workflow(1))
}

/// The rollout of `owner` withholds `changes` changes of `source` with `keys` keys each. The one with `k0-0` has failed.
fn with_queue(owner: &str, source: &str, changes: usize, keys: usize) -> World {
    let mut world = payments();
    let mut rollout = Rollout {
        enabled_at: Some(1),
        ..Rollout::default()
    };
    for index in (0..).take(changes) {
        let mut change = WithheldChange::new(path(source), index);
        change.versions = (0..keys)
            .map(|number| (key(&format!("k{index}-{number}")), 0))
            .collect();
        rollout.changes.push(change);
    }
    rollout.changes[0].state = ChangeState::Failed("aborted".to_owned());
    let mut namespace = Arc::unwrap_or_clone(world.namespace(owner).expect("a namespace"));
    namespace.rollout = Some(rollout.into());
    world.state.commit(vec![Change::PutNamespace(Box::new(namespace))]);
    world
}

fn verdict(world: &World, command: &Command) -> String {
    let refusal = find_refusal(&world.state, command, None).expect("memory is always readable");
    refusal.map_or_else(|| "ok".to_owned(), |rejection| rejection.to_string())
}

fn submit(world: &World, id: &str, change: impl FnOnce(&mut RequestSpec)) -> String {
    let mut wanted = spec("payments", "rate", "1");
    change(&mut wanted);
    verdict(world, &Command::SubmitRequest(world.submission("ada", id, wanted)))
}

#[test]
fn full_queue_refuses_only_new_ordinary_changes() {
    for (changes, keys, limit) in [
        (MAX_QUEUED_CHANGES, 1, "queued-changes"),
        (10, MAX_QUEUED_VALUES / 10, "queued-values"),
    ] {
        let below = with_queue("/payments", "/payments", changes - 1, keys);
        assert_eq!(submit(&below, "new", |_| ()), "ok");
        let world = with_queue("/payments", "/payments", changes, keys);
        assert!(submit(&world, "new", |_| ()).contains(limit));
        assert_eq!(submit(&world, "r1", |_| ()), "ok", "a retry");
        assert_eq!(submit(&world, "new", |spec| spec.options.urgent = true), "ok");
        assert_eq!(submit(&world, "new", |spec| spec.key = key("k0-0")), "ok", "a fix");
        assert_eq!(submit(&world, "new", |spec| spec.amends = Some(request_id("r1"))), "ok");
        let write = |name| verdict(&world, &put_entry_command(name, "/payments", "rate", "1"));
        assert!(write("ann").contains(limit));
        assert!(!write("stranger").contains(limit));
    }
}

#[test]
fn queue_of_one_namespace_blocks_no_other() {
    for (owner, source, written, is_accepted) in [
        ("/payments", "/", "/", true),
        ("/payments", "/", "/payments", true),
        ("/", "/payments", "/", true),
        ("/", "/payments", "/payments", false),
    ] {
        let world = with_queue(owner, source, MAX_QUEUED_CHANGES, 1);
        let found = verdict(&world, &put_entry_command("root", written, "rate", "1"));
        assert_eq!(found == "ok", is_accepted, "{owner} {source} {written}: {found}");
    }
}

#[test]
fn standby_changes_at_their_limit_can_be_amended() {
    let mut world = payments();
    let name = Some(StandbyName::parse("off").expect("a name"));
    let mut standby = world.request("r1").expect("a request");
    standby.options.standby = name;
    for number in 1..=MAX_STANDBY_CHANGES {
        if number == MAX_STANDBY_CHANGES {
            assert_eq!(submit(&world, "new", |spec| spec.options.standby = name), "ok");
        }
        standby.id = request_id(&format!("s{number}"));
        world.state.commit(vec![Change::PutRequest(Box::new(standby.clone()))]);
    }
    let amend = |id| {
        submit(&world, "new", |spec| {
            spec.options.standby = name;
            spec.amends = Some(request_id(id));
        })
    };
    assert!(amend("r1").contains("standby-changes"));
    assert_eq!(amend("s1"), "ok");
    assert_eq!(submit(&world, "new", |_| ()), "ok");
}
