//! Property tests of the invariants that must hold after any random history, checked from the log rather than the
//! state.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::apply::apply;
use confman_core::audit;
use confman_core::memory::MemoryState;
use confman_core::outcome::Outcome;
use confman_core::proposal::{Command, Proposal};
use confman_core::publish_request::RequestState;
use confman_core::state::Change;
use confman_testing::acts::any_history;
use confman_testing::builders::reason;
use confman_testing::history::play_at;
use confman_testing::seeds::first_seed;
use confman_testing::versions::{Versions, any_versions};
use confman_testing::world::{LoggedProposal, World, changes_governed_state};
use proptest::prelude::*;
use proptest::strategy::ValueTree as _;
use proptest::test_runner::{RngSeed, TestRunner};

use crate::oracle::{Oracle, version_of};

fn check_log(log: &[LoggedProposal]) {
    let mut oracle = Oracle::default();
    for entry in log {
        oracle.check_entry(entry);
    }
}

fn config() -> ProptestConfig {
    ProptestConfig {
        cases: 128,
        rng_seed: RngSeed::Fixed(first_seed()),
        // A failing history is printed; a test writes no files.
        failure_persistence: None,
        ..ProptestConfig::default()
    }
}

proptest! {
    #![proptest_config(config())]

    #[test]
    fn published_had_enough_distinct_eligible_approvers(history in any_history(), versions in any_versions()) {
        check_log(&play_at(&history, versions).log);
    }

    #[test]
    fn rejected_commands_change_nothing(history in any_history(), versions in any_versions()) {
        let world = play_at(&history, versions);
        let mut state = MemoryState::default();
        for entry in &world.log {
            if entry.applied.result.is_err() {
                prop_assert!(entry.applied.changes.is_empty());
                continue;
            }
            let applied = apply(&state, entry.at, &entry.proposal).expect("memory is always readable");
            prop_assert_eq!(&applied, &entry.applied);
            state.commit(applied.changes);
        }
        prop_assert_eq!(state, world.state, "as if the refused had never been proposed");
    }

    #[test]
    fn replaying_log_gives_same_state(history in any_history(), versions in any_versions()) {
        let world = play_at(&history, versions);
        let mut state = MemoryState::default();
        for entry in &world.log {
            let text = serde_json::to_string(&entry.proposal).expect("a proposal serialises");
            let read: Proposal = serde_json::from_str(&text).expect("what was written can be read");
            prop_assert_eq!(&read, &entry.proposal);
            let applied = apply(&state, entry.at, &read).expect("memory is always readable");
            prop_assert_eq!(&applied, &entry.applied);
            state.commit(applied.changes);
        }
        prop_assert_eq!(state, world.state);
    }

    #[test]
    fn repeating_each_proposal_changes_nothing(history in any_history(), versions in any_versions()) {
        let world = play_at(&history, versions);
        let mut state = MemoryState::default();
        for entry in &world.log {
            let applied = apply(&state, entry.at, &entry.proposal).expect("memory is always readable");
            state.commit(applied.changes);
            let again = apply(&state, entry.at, &entry.proposal).expect("memory is always readable");
            prop_assert!(again.changes.is_empty(), "{:?}", entry.proposal.command);
        }
    }

    #[test]
    fn audit_log_is_complete_and_verifies(history in any_history(), versions in any_versions()) {
        let world = play_at(&history, versions);
        prop_assert_eq!(audit::verify(world.state.audit(), &world.audit_head()), Ok(()));
        let mut event_counts = BTreeMap::new();
        for event in world.state.audit() {
            *event_counts.entry(event.position.index).or_insert(0) += 1;
        }
        let mut namespaces = BTreeMap::new();
        for entry in &world.log {
            let mut updated = false;
            for change in &entry.applied.changes {
                if let Change::PutNamespace(it) = change {
                    let new = (&it.settings, &it.claim);
                    updated |= namespaces.insert(&it.path, new) != Some(new);
                }
            }
            let in_force = |change: &Change| {
                matches!(
                    change,
                    Change::PutEntry(_) | Change::PutNamespace(_) | Change::PutCluster(_)
                )
            };
            let published = entry.applied.changes.iter().any(in_force);
            let reviewed = matches!(entry.proposal.command, Command::ApproveRequest(_));
            // Newer settings also withdraw a pending governance request.
            let withdrawn = entry.applied.changes.iter().any(|change| {
                matches!(change, Change::PutRequest(request) if request.state == RequestState::Withdrawn)
            });
            let governed = matches!(entry.proposal.command, Command::DeclareNamespace(_));
            let expected = match (!changes_governed_state(&entry.applied), (published && reviewed) || (governed && withdrawn)) {
                (true, _) => 0,
                (false, false) => 1,
                (false, true) => 2,
            };
            let further_keys = entry.applied.changes.iter().filter_map(version_of).skip(1).count();
            // From version 4, part of a pending spec can apply at once, and releasing a claim withdraws its request.
            let pending = matches!(entry.applied.result, Ok(Outcome::GovernancePending { .. }));
            let released = matches!(entry.proposal.command, Command::ReleaseNamespace(_));
            let expected = expected + usize::from(versions.current >= 4 && updated && (pending || (released && withdrawn)));
            prop_assert_eq!(event_counts.get(&entry.at.index).copied().unwrap_or(0), expected + further_keys);
        }
    }

    #[test]
    fn versions_are_gapless_and_immutable(history in any_history(), versions in any_versions()) {
        let world = play_at(&history, versions);
        let mut last = BTreeMap::new();
        let mut written = Vec::new();
        for change in world.log.iter().flat_map(|entry| &entry.applied.changes) {
            if let Change::PutVersion(version) = change {
                let before = last.insert((version.namespace.clone(), version.key.clone()), version.number);
                prop_assert_eq!(version.number, before.unwrap_or(0) + 1);
                written.push(version.as_ref());
            }
        }
        written.sort_by_key(|version| (&version.namespace, &version.key, version.number));
        prop_assert_eq!(written, world.state.versions().collect::<Vec<_>>());
    }

    #[test]
    fn version_5_decides_like_version_4_while_nothing_is_unsettled(history in any_history()) {
        let [old, new] = [4, 5].map(|version| play_at(&history, Versions::upgraded_to(version)));
        for (before, after) in old.log.iter().zip(&new.log) {
            let refusal = |entry: &LoggedProposal| entry.applied.result.as_ref().err().map(reason);
            let is_rejection = matches!(before.proposal.command, confman_core::proposal::Command::RejectRequest(_));
            if is_rejection && refusal(before).as_deref() == Some("NotHuman") && refusal(before) != refusal(after) {
                // At version 5 a machine that is a publisher can reject, so the histories part here.
                return Ok(());
            }
            prop_assert_eq!(refusal(before), refusal(after), "{:?}", before.proposal.command);
        }
        prop_assert_eq!(old.state.audit(), new.state.audit());
    }

    #[test]
    fn closed_requests_never_change(history in any_history(), versions in any_versions()) {
        let mut ended: BTreeMap<String, RequestState> = BTreeMap::new();
        for change in play_at(&history, versions).log.iter().flat_map(|entry| &entry.applied.changes) {
            if let Change::PutRequest(request) = change {
                let id = request.id.to_string();
                prop_assert_eq!(ended.get(&id), None, "{} is final", id);
                if request.state.is_final() {
                    ended.insert(id, request.state);
                }
            }
        }
    }
}

/// The worlds after `count` random histories, which are the same on every run.
pub(crate) fn sample_worlds(count: usize) -> impl Iterator<Item = World> {
    sample_worlds_at(Versions::NEWEST, count)
}

fn sample_worlds_at(versions: Versions, count: usize) -> impl Iterator<Item = World> {
    let mut runner = TestRunner::deterministic();
    let strategy = any_history();
    (0..count).map(move |_| play_at(&strategy.new_tree(&mut runner).expect("a history").current(), versions))
}

/// Mutations name this test, because its histories are the same on every run.
#[test]
fn oracle_accepts_fixed_sample_of_histories() {
    // Logs from before the rules for inherited values must still replay.
    for world in sample_worlds(512).chain(sample_worlds_at(Versions::upgraded_to(1), 512)) {
        check_log(&world.log);
    }
}

#[test]
fn histories_reach_publications_and_key_rejections() {
    let mut outcomes: BTreeMap<String, usize> = BTreeMap::new();
    let mut several = 0;
    for world in sample_worlds(96) {
        for entry in &world.log {
            let name = match &entry.applied.result {
                Err(rejection) => reason(rejection),
                Ok(Outcome::Request(request)) if changes_governed_state(&entry.applied) => {
                    several += usize::from(request.state == RequestState::Published && request.required_approvals > 1);
                    request.state.to_string()
                }
                Ok(Outcome::EntryWritten { .. }) => "EntryWritten".to_owned(),
                Ok(Outcome::GovernancePending { .. }) => "GovernancePending".to_owned(),
                Ok(_) => continue,
            };
            *outcomes.entry(name).or_default() += 1;
        }
    }
    for (name, min) in [
        ("Published", 64),
        ("PendingReview", 200),
        ("Superseded", 5),
        ("Rejected", 5),
        ("Withdrawn", 5),
        ("EntryWritten", 5),
        ("SelfApproval", 20),
        ("NotHuman", 20),
        ("Forbidden", 20),
        ("DigestMismatch", 5),
        ("InvalidStamp", 20),
        ("UnknownStampKey", 5),
        ("StampReplayed", 5),
        ("GovernancePending", 5),
        ("BelowFloor", 5),
        ("VersionMismatch", 5),
        ("RequestNotPending", 20),
        ("ApprovalRequired", 5),
    ] {
        let reached = outcomes.get(name).copied().unwrap_or(0);
        assert!(reached >= min, "{name} only {reached} times: {outcomes:?}");
    }
    assert!(several >= 20, "published with several approvers only {several} times");
}

#[test]
fn histories_include_roles_revoked_after_approval() {
    let approved_and_dropped = |world: &World| {
        let versions = world.state.versions();
        let mut counted = versions.filter_map(|version| {
            let request = world.request(version.request_id.as_ref()?.as_str())?;
            Some((version.approvers.len(), request.approvers().count()))
        });
        counted.any(|(counted, given)| counted < given)
    };
    let reached = sample_worlds(2000).any(|world| approved_and_dropped(&world));
    assert!(reached, "an approval that did not count any more");
}

#[test]
fn oracle_detects_tampered_logs() {
    let worlds: Vec<World> = sample_worlds(16).collect();
    let count_failures = |change: fn(&mut Vec<LoggedProposal>)| {
        let mut caught = 0;
        for world in &worlds {
            let mut log = world.log.clone();
            change(&mut log);
            let result = std::panic::catch_unwind(|| check_log(&log));
            caught += usize::from(result.is_err());
        }
        caught
    };
    assert_eq!(count_failures(|_| {}), 0);
    let without_first_approvals = |log: &mut Vec<LoggedProposal>| {
        let mut seen = BTreeSet::new();
        log.retain(|entry| {
            let Command::ApproveRequest(review) = &entry.proposal.command else {
                return true;
            };
            let changes = &entry.applied.changes;
            let published = changes.iter().any(|change| matches!(change, Change::PutVersion(_)));
            changes.is_empty() || published || !seen.insert(review.request_id.clone())
        });
    };
    assert!(count_failures(without_first_approvals) > 0, "missing approval");
    let under_a_higher_floor = |log: &mut Vec<LoggedProposal>| {
        if let Command::InitialiseCluster(initialise) = &mut log[0].proposal.command {
            initialise.workflow.min_approvers = 16;
        }
    };
    assert!(count_failures(under_a_higher_floor) > 0, "unmet floor");
}
