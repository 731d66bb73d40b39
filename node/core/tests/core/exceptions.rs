//! Compares the exceptions with an oracle, which knows nothing of audit events. It watches what applications get before
//! and after each log entry, and who took part.

use std::collections::BTreeSet;

use confman_core::audit::{AuditEvent, VerifiedChain};
use confman_core::cluster::NEWEST_VERSION;
use confman_core::cluster_version::Feature;
use confman_core::digest::Digest;
use confman_core::exception::Exception;
use confman_core::memory::MemoryState;
use confman_core::principal::Principal;
use confman_core::proposal::{Command, ManualAction, RecordManualChange, RolloutDecision};
use confman_core::publish_request::PublishRequest;
use confman_core::state::{Change, StateView as _};
use confman_testing::builders::{KUBERNETES_NAMESPACE, key, path, result_label, seconds, workflow};
use confman_testing::seeds::first_seed;
use confman_testing::world::World;
use serde_json::json;

use crate::mixed_histories::{CHILD, FILE, PARENT, run_history};
use crate::scenario::ScenarioRunner;

const SEEDS_PER_VERSION: u64 = 12;
const READABLE: &str = "memory is always readable";

/// The published value of each key for the readers of the parent, and for those of the child.
fn published_values(state: &MemoryState) -> Vec<Option<Digest>> {
    let mut values = Vec::new();
    for name in ["rate", "size", "other", FILE].map(key) {
        let own = |at: &str| state.live_head(&path(at), &name).expect(READABLE)?.digest;
        let entry = state.entry(&path(PARENT), &name).expect(READABLE);
        let imposed = own(PARENT).filter(|_| entry.is_some_and(|it| it.meta.is_final));
        values.extend([own(PARENT), imposed.or(own(CHILD)).or(own(PARENT))]);
    }
    values
}

/// For each view that a rollout serves, the published changes that its readers lack.
fn withheld_changes(state: &MemoryState) -> Vec<Vec<u64>> {
    let mut withheld = Vec::new();
    for at in [PARENT, CHILD] {
        let namespace = state.namespace(&path(at)).expect(READABLE);
        if let Some(rollout) = namespace.as_ref().and_then(|it| it.active_rollout()) {
            for view in rollout.views() {
                withheld.push(view.iter().map(|change| change.index).collect());
            }
        }
    }
    withheld
}

/// Whether the values, and the time at which they apply, had the consent of someone besides the requester.
fn has_second_person(request: &PublishRequest) -> bool {
    request.options.standby.is_none() && request.approvers().any(|it| *it != request.requested_by)
}

/// Says whether `command` must be listed or must not. `None` allows both.
#[expect(clippy::wildcard_enum_match_arm, reason = "one party issues every other command")]
fn expectation(command: &Command, before: &MemoryState, after: &MemoryState) -> Option<bool> {
    let has_new_values = published_values(before) != published_values(after);
    let request_id = match command {
        Command::RecoverCluster(_) => return Some(true),
        Command::ApproveRequest(review) => &review.request_id,
        Command::PublishWaiting(due) => &due.request_id,
        Command::OpenRequest(_) | Command::AddComment(_) if !has_new_values => return Some(false),
        Command::DecideRollout(decision) => {
            let namespace = before.namespace(&decision.namespace).expect(READABLE)?;
            let asked = namespace.active_rollout()?.promotion.as_ref();
            let partner: Option<&Principal> = asked.map(|it| &it.by).filter(|it| **it != decision.actor.principal);
            let is_alone = partner.is_none() || decision.decision == RolloutDecision::Abort;
            return (is_alone && withheld_changes(before) != withheld_changes(after)).then_some(true);
        }
        _ => return has_new_values.then_some(true),
    };
    let request = after.request(request_id).expect(READABLE)?;
    if has_second_person(&request) {
        return Some(false);
    }
    has_new_values.then_some(true)
}

fn events_in(changes: &[Change]) -> impl Iterator<Item = &AuditEvent> {
    changes.iter().filter_map(|change| {
        let Change::AppendAudit(event) = change else {
            return None;
        };
        Some(event.as_ref())
    })
}

fn exceptions_in(world: &World, changes: &[Change]) -> Vec<Exception> {
    let exception = |event: &AuditEvent| event.exception(&world.state).expect(READABLE);
    events_in(changes).filter_map(exception).collect()
}

/// Whether an exception among `changes` is the child's own, or is listed in its audit view.
fn child_sees_exception(world: &World, changes: &[Change]) -> bool {
    let child = path(CHILD);
    let is_listed = |wanted: u32| {
        changes.iter().any(|change| {
            matches!(change, Change::PutInheritedEvents(record)
                if record.reaching(&child).iter().any(|run| run.contains(&wanted)))
        })
    };
    events_in(changes).any(|event| {
        event.exception(&world.state).expect(READABLE).is_some()
            && (event.resource.namespace == child || is_listed(event.seq))
    })
}

fn concerns_child(command: &Command, before: &MemoryState, after: &MemoryState) -> bool {
    let of_child = |state: &MemoryState| {
        published_values(state)
            .into_iter()
            .skip(1)
            .step_by(2)
            .collect::<Vec<_>>()
    };
    matches!(command, Command::DecideRollout(_) | Command::RecoverCluster(_)) || of_child(before) != of_child(after)
}

#[test]
fn change_is_an_exception_unless_a_second_person_approved() {
    let (mut reasons, mut unreviewed_requests) = (BTreeSet::new(), 0);
    for version in Feature::StagedReads.version()..=NEWEST_VERSION {
        for seed in first_seed()..first_seed() + SEEDS_PER_VERSION {
            let world = run_history(version, seed);
            let (mut state, mut chain) = (MemoryState::default(), VerifiedChain::default());
            for entry in world.log.iter().filter(|entry| !entry.applied.changes.is_empty()) {
                let before = state.clone();
                state.commit(entry.applied.changes.clone());
                let (command, listed) = (&entry.proposal.command, exceptions_in(&world, &entry.applied.changes));
                let expected = expectation(command, &before, &state);
                let case = || format!("seed {seed} at cluster version {version} lists {listed:?} for {command:?}");
                assert!(
                    expected.is_none_or(|must_list| must_list != listed.is_empty()),
                    "{}",
                    case()
                );

                let has_rows = version >= Feature::AuditedExceptions.version();
                if has_rows && expected == Some(true) && concerns_child(command, &before, &state) {
                    assert!(
                        child_sees_exception(&world, &entry.applied.changes),
                        "{}, but not for the child",
                        case()
                    );
                }

                let counted = chain.unreviewed_requests();
                for event in events_in(&entry.applied.changes) {
                    chain.push(event).expect("an intact chain");
                }
                let is_counted = chain.unreviewed_requests() > counted;
                assert!(!is_counted || !listed.is_empty(), "{}, which --verify counts", case());
                reasons.extend(listed);
            }
            unreviewed_requests += chain.unreviewed_requests();
        }
    }
    assert!(unreviewed_requests > 0, "no history has a request that --verify counts");
    for reason in [
        Exception::DirectWrite,
        Exception::UnreviewedRequest,
        Exception::UnreviewedDeploy,
        Exception::InstantRollback,
        Exception::Restore,
        Exception::Undo,
        Exception::AutomaticRollback,
        Exception::StandbyActivation,
        Exception::RolloutDecision,
    ] {
        assert!(reasons.contains(&reason), "no history has {reason}");
    }
}

#[test]
fn ancestors_direct_change_of_final_is_listed_for_the_child() {
    let mut runner = ScenarioRunner::new();
    runner.play("operator initialises c1 admins=root,ruth unreviewed; root makes /p publisher=bob; root makes /p/c");
    runner.play("bob writes /p/rate value=1; root describes /p/rate final viewed");
    let changes = &runner.world.log.last().expect("an entry").applied.changes;
    assert_eq!(exceptions_in(&runner.world, changes), [Exception::UnreviewedSettings]);
    assert!(child_sees_exception(&runner.world, changes));
}

#[test]
fn hand_edit_is_audited_once_and_only_for_the_claimed_path() {
    let mut world = World::with_payments(workflow(1));
    let report = |owner: &str| {
        Command::RecordManualChange(RecordManualChange {
            kubernetes_namespace: KUBERNETES_NAMESPACE.to_owned(),
            owner: owner.to_owned(),
            config_map: "web".to_owned(),
            action: ManualAction::Edited,
            seen_at: seconds(0),
            field_manager: Some("tool: x".to_owned()),
            keys: vec!["rate".to_owned(), "size".to_owned()],
            repeats: 2,
        })
    };
    assert_eq!(result_label(&world.apply(report("other"))), "InvalidField");

    let changes = world.propose(report("payments")).changes;
    assert_eq!(exceptions_in(&world, &changes), [Exception::HandEdit]);
    let event = world.state.audit().last().expect("an event");
    let expected = json!({"kind": "configmap.edited", "configMap": format!("{KUBERNETES_NAMESPACE}/web"),
        "fieldManager": "tool%3A x", "note": "rate, size"});
    assert_eq!(json!(event.detail()), expected);
    assert_eq!(event.resource.namespace, path("/payments"));
    assert!(
        event
            .comment
            .as_ref()
            .is_some_and(|it| it.contains("and 2 more times before"))
    );

    assert_eq!(world.propose(report("payments")).changes, []);
}
