//! Puts erasures and retention between the actions of seeded random histories.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::apply::apply;
use confman_core::audit;
use confman_core::digest::Digest;
use confman_core::entry::Version;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::memory::MemoryState;
use confman_core::namespace::HistoryRetention;
use confman_core::outcome::Rejection;
use confman_core::proposal::Proposal;
use confman_core::publish_request::PublishRequest;
use confman_core::sweep::{ErasureTarget, Row, RowId, Sweep};
use confman_core::value::ConfigValue;
use confman_testing::acts::any_history;
use confman_testing::builders::{path, put_namespace_command};
use confman_testing::history::play_with;
use confman_testing::seeds::{first_seed, seeded_rng};
use confman_testing::versions::Versions;
use confman_testing::world::World;
use proptest::strategy::{Strategy as _, ValueTree as _};
use proptest::test_runner::{Config, TestRunner};

type Place = (NamespacePath, ConfigKey, Digest);

fn values_of(request: &PublishRequest) -> impl Iterator<Item = (Place, ConfigValue)> {
    request.changes().filter_map(|change| {
        let place = (request.namespace.clone(), change.key.clone(), change.value?.digest());
        Some((place, change.value?.clone()))
    })
}

fn value_of(version: &Version) -> Option<(Place, ConfigValue)> {
    let place = (version.namespace.clone(), version.key.clone(), version.digest?);
    Some((place, version.value.clone()?))
}

/// The values that are live or await a decision.
fn values_in_use(world: &World) -> BTreeMap<Place, ConfigValue> {
    let live = |it: &Version| world.live_version(it.namespace.as_str(), it.key.as_str());
    let live = world.state.versions().filter_map(live).filter_map(|it| value_of(&it));
    let open = world.state.requests().filter(|it| !it.state.is_final());
    live.chain(open.flat_map(values_of)).collect()
}

fn digests(world: &World) -> BTreeMap<RowId, Vec<Digest>> {
    let of_row = |row: &Row| -> Vec<Digest> {
        match row {
            Row::Version(it) => it
                .digest
                .into_iter()
                .chain(it.value.iter().map(ConfigValue::digest))
                .collect(),
            Row::Request(it) => {
                let values = values_of(it).map(|(_, value)| value.digest());
                values.chain([it.digest, it.spec_digest]).collect()
            }
            Row::Event(it) => vec![it.hash],
            Row::Draft(_) | Row::Comment(_) | Row::Idempotency(_) | Row::Namespace(_) | Row::Settings(_) => Vec::new(),
        }
    };
    world.state.rows().iter().map(|row| (row.id(), of_row(row))).collect()
}

/// Everything that can be named, each with its values.
fn targets(world: &World, scope: &NamespacePath) -> Vec<(ErasureTarget, Vec<Place>)> {
    let is_inside = |it: &NamespacePath| it == scope || it.is_below(scope);
    let mut targets = Vec::new();
    for version in world.state.versions().filter(|it| is_inside(&it.namespace)) {
        let target = ErasureTarget::Version {
            namespace: version.namespace.clone(),
            key: version.key.clone(),
            version: version.number,
        };
        targets.extend(value_of(version).map(|(place, _)| (target, vec![place])));
    }
    for request in world.state.requests().filter(|it| is_inside(&it.namespace)) {
        let places: Vec<Place> = values_of(request).map(|(place, _)| place).collect();
        let (request_id, index) = (request.id.clone(), request.steps.len() - 1);
        if request.steps[index]
            .comment
            .as_ref()
            .is_some_and(|it| !it.contains("[erased"))
        {
            targets.push((ErasureTarget::Step { request_id, index }, Vec::new()));
        } else if !places.is_empty() {
            targets.push((ErasureTarget::Values { request_id, key: None }, places));
        }
    }
    targets
}

/// Erases the target that `choice` picks, and says what came of it.
fn erase_any(world: &mut World, choice: usize) -> &'static str {
    let scope = path(if choice.is_multiple_of(2) { "/" } else { "/pay" });
    let mut targets = targets(world, &scope);
    if targets.is_empty() {
        return "no target";
    }
    let ((target, places), in_use) = (targets.swap_remove(choice % targets.len()), values_in_use(world));
    let result = world.erase(scope.as_str(), target);
    if places.iter().any(|it| in_use.contains_key(it)) {
        assert!(matches!(result, Err(Rejection::ValueInUse { .. })), "{result:?}");
        return "refused";
    }
    result.expect("an erasure");
    for mut row in world.state.rows() {
        let (id, namespace) = (row.id(), row.namespace_within(&world.state, &scope));
        let Some(namespace) = namespace.expect("memory is always readable") else {
            continue;
        };
        for (key, value) in row.values_mut() {
            let is_copy = places.iter().any(|it| it.1 == key && it.2 == value.digest());
            let is_in_use = in_use.contains_key(&(namespace.clone(), key, value.digest()));
            assert!(!is_copy || is_in_use, "{id:?} keeps a copy");
        }
    }
    if places.is_empty() { "text" } else { "value" }
}

fn opt_in_to_retention(world: &mut World) {
    let mut settings = world.namespace("/").expect("the root").settings.clone();
    settings.governance.history_retention = Some(HistoryRetention {
        versions: 2,
        days: 0,
        all_copies: true,
    });
    let command = put_namespace_command("root", "/", settings);
    world.apply_seconded(command).expect("a shorter retention");
}

fn expire_all(world: &mut World) -> &'static str {
    let before = world.state.rows();
    world.sweep(&Sweep::Retention);
    if world.state.rows() == before {
        "nothing expired"
    } else {
        "expired"
    }
}

fn check_replay(world: &World) {
    let mut state = MemoryState::default();
    for entry in &world.log {
        let text = serde_json::to_string(&entry.proposal).expect("a proposal serialises");
        let read: Proposal = serde_json::from_str(&text).expect("what was written can be read");
        let applied = apply(&state, entry.at, &read).expect("memory is always readable");
        state.commit(applied.changes);
    }
    assert_eq!(state, world.state);
}

/// Runs `sweep`, and checks what no sweep may change.
fn checked(world: &mut World, sweep: impl FnOnce(&mut World) -> &'static str) -> &'static str {
    let (in_use, before) = (values_in_use(world), digests(world));
    let result = sweep(world);
    assert_eq!(values_in_use(world), in_use, "what is served has changed");
    for (id, after) in digests(world) {
        assert!(
            before.get(&id).is_none_or(|it| *it == after),
            "{id:?} has another digest"
        );
    }
    assert_eq!(audit::verify(world.state.audit(), &world.audit_head()), Ok(()));
    result
}

#[test]
fn sweeps_change_no_served_value_or_digest_and_leave_no_copy() {
    sweep_histories(Versions::NEWEST);
    // Logs with the sweeps of these versions must still replay.
    for version in [4, 5] {
        sweep_histories(Versions::upgraded_to(version));
    }
}

fn sweep_histories(versions: Versions) {
    let (mut runner, mut seen) = (
        TestRunner::new_with_rng(Config::default(), seeded_rng(first_seed())),
        BTreeSet::new(),
    );
    for round in 0..32_usize {
        let history = any_history().new_tree(&mut runner).expect("a history").current();
        let has_retention = round.is_multiple_of(2);
        let world = play_with(&history, versions, |world, step| {
            if step == 0 && has_retention {
                opt_in_to_retention(world);
            } else if step.is_multiple_of(7) {
                seen.insert(checked(world, |world| erase_any(world, round * 31 + step)));
            } else if step.is_multiple_of(20) {
                let result = checked(world, expire_all);
                assert!(has_retention || result != "expired", "nobody has opted in");
                seen.insert(result);
            }
        });
        check_replay(&world);
    }
    let wanted = BTreeSet::from(["expired", "refused", "text", "value"]);
    assert!(wanted.is_subset(&seen), "the histories are too tame: {seen:?}");
}
