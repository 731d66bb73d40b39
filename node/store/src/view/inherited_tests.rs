//! Compares the inherited events that readers find with the effective values before and after each log entry, on random
//! histories. Half of them start before cluster version 10, and so have rows of both kinds.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use confman_core::audit::AuditEvent;
use confman_core::cluster_version::Feature;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::memory::MemoryState;
use confman_core::namespace::Governance;
use confman_core::proposal::{Command, DeleteEntry, DeleteNamespace, OpenRequest, Precondition};
use confman_core::publish_request::{Decision, KeyChange, Operation};
use confman_core::state::{Change, StateView as _};
use confman_testing::builders::{
    UNREVIEWED, caller, http_review_command, key, path, put_entry_command, put_namespace_command, settings, spec, value,
};
use confman_testing::seeds::first_seed;
use confman_testing::world::{World, lineage};
use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};

use super::{AuditPosition, AuditRange, FilterAction, ScanOrder};
use crate::Store;
use crate::test_store::{temp_store, write};

const PATHS: [&str; 7] = ["/", "/a", "/a-b", "/a/b", "/a/c", "/a/b/c", "/a/b/d"];
const KEYS: [&str; 3] = ["k0", "k1", "k2"];
const SEEDS: u64 = 8;
const STEPS: usize = 150;
const READABLE: &str = "memory is always readable";

/// An event's log index and key. An event without a key changes settings.
type Listed = BTreeSet<(u64, Option<ConfigKey>)>;

fn change_set(at: &str, text: &str) -> Command {
    let mut wanted = spec(at, KEYS[0], text);
    wanted.more.extend(KEYS[1..].iter().map(|name| KeyChange {
        key: key(name),
        operation: Operation::Put,
        value: Some(value(text)),
        expected_version: None,
        to_version: None,
        draft: None,
    }));
    Command::OpenRequest(OpenRequest {
        actor: caller("root"),
        namespace: path(at),
        spec: wanted,
        resubmits: None,
        verdict: None,
    })
}

fn delete_key(at: &str, name: &str) -> Command {
    Command::DeleteEntry(DeleteEntry {
        actor: caller("root"),
        namespace: path(at),
        key: key(name),
        expected: Precondition::Any,
        verdict: None,
    })
}

/// Every value is new, so a view changes exactly if it shows another version.
fn random_commands(rng: &mut StdRng, world: &World) -> Vec<Command> {
    let (at, name) = (*PATHS.choose(rng).expect("a path"), *KEYS.choose(rng).expect("a key"));
    let text = format!("v{}", world.log.len());
    let governance = Governance {
        inherit: rng.random_bool(0.7),
        ..Governance::inherited()
    };
    let put_namespace = put_namespace_command("root", at, settings(governance));
    let exists = |it: &NamespacePath| world.namespace(it.as_str()).is_some();
    if !exists(&path(at)) {
        let has_parent = path(at).ancestors().all(|above| exists(&above));
        return Vec::from_iter(has_parent.then_some(put_namespace));
    }

    let has_children = !world.state.namespaces_below(&path(at)).expect(READABLE).is_empty();
    match rng.random_range(0..10) {
        0..2 if at != "/" => vec![put_namespace],
        2..4 if at != "/" && !has_children => {
            let delete = Command::DeleteNamespace(DeleteNamespace {
                actor: caller("root"),
                path: path(at),
                expected_revision: None,
                is_recursive: false,
                subtree_digest: None,
            });
            KEYS.iter().map(|name| delete_key(at, name)).chain([delete]).collect()
        }
        4..6 => vec![delete_key(at, name)],
        6..8 if has_children => vec![change_set(at, &text)],
        _ => vec![put_entry_command("root", at, name, &text)],
    }
}

fn run_history(rng: &mut StdRng, first_version: u16) -> World {
    let mut world = World::created_at(first_version, UNREVIEWED);
    for step in 0..STEPS {
        if step == STEPS / 2 && !world.cluster().has(Feature::InheritedAtSource) {
            world.raise_version(Feature::InheritedAtSource.version());
        }
        for command in random_commands(rng, &world) {
            world.propose_validated(command, None);
            for id in world.state.open_requests().expect(READABLE) {
                let statement = world.review_statement("ruth", id.as_str(), Decision::Approve);
                world.propose_validated(http_review_command(id.as_str(), caller("ruth"), &statement), None);
            }
        }
    }
    world
}

/// The namespaces whose values `at` gets, nearest first. Empty if it does not exist.
fn providers(state: &MemoryState, at: &NamespacePath) -> Vec<NamespacePath> {
    let mut found = Vec::new();
    if state.namespace(at).expect(READABLE).is_some() {
        for namespace in lineage(state, at) {
            found.push(namespace.path.clone());
            if !namespace.settings.governance.inherit {
                break;
            }
        }
    }
    found
}

fn effective_versions(state: &MemoryState, at: &NamespacePath) -> BTreeMap<ConfigKey, (NamespacePath, u64)> {
    let mut versions = BTreeMap::new();
    for provider in providers(state, at).into_iter().rev() {
        for name in KEYS.map(key) {
            let live = state.live_head(&provider, &name).expect(READABLE);
            versions.extend(live.map(|live| (name, (provider.clone(), live.number))));
        }
    }
    versions
}

/// Returns the events that `at` must inherit, and those that it may. The two differ only in changes of settings, which
/// can matter without changing a value.
fn expect_inherited(world: &World, at: &NamespacePath) -> (Listed, Listed) {
    let (mut required, mut allowed) = (Listed::new(), Listed::new());
    let mut state = MemoryState::default();
    for entry in &world.log {
        let (before, sources) = (effective_versions(&state, at), providers(&state, at));
        let lists_settings = state.has(Feature::AuditedExceptions).expect(READABLE);
        state.commit(entry.applied.changes.clone());
        let after = effective_versions(&state, at);

        for change in &entry.applied.changes {
            let Change::AppendAudit(event) = change else { continue };
            let (source, name) = (&event.resource.namespace, &event.resource.key);
            if event.change.is_none() || !at.is_below(source) {
                continue;
            }
            let is_required = match name {
                Some(name) => before.get(name) != after.get(name),
                None => lists_settings && before != after,
            };
            if is_required {
                required.insert((entry.at.index, name.clone()));
            }
            if is_required || (name.is_none() && sources.contains(source)) {
                allowed.insert((entry.at.index, name.clone()));
            }
        }
    }
    (required, allowed)
}

/// Reads every page, and returns the events oldest first.
fn read_events(store: &Store, at: &NamespacePath, order: ScanOrder, limit: usize) -> Vec<AuditEvent> {
    let mut range = AuditRange {
        from: Bound::Unbounded,
        to: Bound::Unbounded,
        order,
        limit,
        walk: usize::MAX,
    };
    let mut events = Vec::new();
    loop {
        let page = store
            .reader
            .read(|view| view.audit_events_with_inherited(at, range, |_| FilterAction::Keep));
        let page = page.expect("a page");
        events.extend(page.items);
        match (page.next, order) {
            (None, ScanOrder::OldestFirst) => return events,
            (None, ScanOrder::NewestFirst) => return events.into_iter().rev().collect(),
            (Some(next), ScanOrder::OldestFirst) => range.from = Bound::Excluded(next),
            (Some(next), ScanOrder::NewestFirst) => range.to = Bound::Excluded(next),
        }
    }
}

fn position_of(event: &AuditEvent) -> AuditPosition {
    AuditPosition {
        index: event.position.index,
        seq: event.seq,
    }
}

/// Names what is special about `change`, to show that the histories get that far.
fn special_case(change: &Change) -> Option<&'static str> {
    if let Change::PutInheritedEvents(record) = change {
        let is_partial = |(path, runs): (&NamespacePath, &Vec<_>)| *path != record.source && !runs.is_empty();
        record.subtrees.iter().any(is_partial).then_some("partly overridden")
    } else if matches!(change, Change::MarkLifetime { is_created: false, .. }) {
        Some("deleted")
    } else {
        matches!(change, Change::ListInheritedEvent { .. }).then_some("old row")
    }
}

#[test]
fn namespace_inherits_the_events_that_changed_its_values() {
    let mut cases = BTreeSet::new();
    for seed in first_seed()..first_seed() + SEEDS {
        let rng = &mut StdRng::seed_from_u64(seed);
        let world = run_history(rng, Feature::InheritedAtSource.version() - u16::from(seed % 2 == 1));
        let (_dir, store) = temp_store();
        for entry in &world.log {
            cases.extend(entry.applied.changes.iter().filter_map(special_case));
            write(&store, entry.at.index, entry.applied.changes.clone());
        }

        for at in PATHS.map(path) {
            let events = read_events(&store, &at, ScanOrder::OldestFirst, usize::MAX);
            let is_ordered = events.is_sorted_by(|one, next| position_of(one) < position_of(next));
            assert!(is_ordered, "seed {seed}, {at}");
            for order in [ScanOrder::OldestFirst, ScanOrder::NewestFirst] {
                let paged = read_events(&store, &at, order, rng.random_range(1..6));
                assert_eq!(paged, events, "seed {seed}, {at}, {order:?}");
            }

            let inherited = events
                .into_iter()
                .filter(|event| at.is_below(&event.resource.namespace));
            let found: Listed = inherited
                .map(|event| (event.position.index, event.resource.key))
                .collect();
            let (required, allowed) = expect_inherited(&world, &at);
            assert_eq!(
                required.difference(&found).next(),
                None,
                "seed {seed}: {at} lacks an event"
            );
            assert_eq!(
                found.difference(&allowed).next(),
                None,
                "seed {seed}: {at} has a foreign event"
            );
        }
    }
    assert_eq!(cases, BTreeSet::from(["deleted", "old row", "partly overridden"]));
}
