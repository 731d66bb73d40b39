//! The verifier must accept what sweeps write, with erased events shown or hidden, and reject a forged erasure.

use confman_audit_verifier::{Anchor, Report};
use confman_core::access::Role;
use confman_core::audit::{AuditAction, AuditEvent};
use confman_core::namespace::{RollbackMode, Workflow};
use confman_core::principal::Principal;
use confman_core::proposal::{
    AddComment, Command, FinishSweep, MoveRollout, Precondition, PutDraft, RollBackEntry, RolloutOutcome,
    RolloutResult, RolloutStep, StartReencryption,
};
use confman_core::publish_request::{Decision, RequestSpec};
use confman_core::state::Change;
use confman_core::sweep::{ErasureTarget, Sweep};
use confman_testing::alter::edits;
use confman_testing::builders::{
    KEY, caller, governance, key, path, request_id, sign, spec, stamped_review_command, value, workflow,
};
use confman_testing::world::World;

use crate::{assert_detected, assert_valid, export, verify_lines};

const SECRET: &str = "hunter2-hunter2";

/// A history with the secret in a reason, a comment, an approval and a rollback, and a publish after them all.
fn leaked() -> World {
    let mut world = World::with_floor(Workflow {
        rollback: Some(RollbackMode::Instant),
        ..workflow(1)
    });
    let roles: &[(Role, &[&str])] = &[
        (Role::Editor, &["ada"]),
        (Role::Publisher, &["bob"]),
        (Role::Viewer, &["user:system:confman-courier"]),
    ];
    world.add_namespace("/payments", governance(roles));
    let with_reason = RequestSpec {
        reason: Some(SECRET.to_owned()),
        ..spec("payments", "rate", "1")
    };
    world.submit_spec("ada", "r1", with_reason).expect("a submission");
    comment(&mut world, SECRET);
    world.approve("bob", "r1").expect("an approval");
    world.submit("ada", "r2", "2").expect("a submission");
    let mut approval = world.review_statement("bob", "r2", Decision::Approve);
    approval.comment = Some(SECRET.to_owned());
    let approval = stamped_review_command("r2", sign(approval, KEY));
    world.apply(approval).expect("an approval");
    let rollback = RollBackEntry {
        actor: caller("bob"),
        namespace: path("/payments"),
        key: key("rate"),
        to_version: 1,
        comment: Some(SECRET.to_owned()),
        verdict: None,
    };
    world.apply(Command::RollBackEntry(rollback)).expect("a rollback");
    world.submit("ada", "r3", "3").expect("a submission");
    world.approve("bob", "r3").expect("an approval");
    world
}

fn comment(world: &mut World, text: &str) {
    let command = AddComment {
        actor: caller("bob"),
        request_id: request_id("r1"),
        key: None,
        text: text.to_owned(),
    };
    world.apply(Command::AddComment(command)).expect("a comment");
}

pub(crate) fn erased() -> World {
    let (mut world, request_id) = (leaked(), request_id("r1"));
    let target = ErasureTarget::Reason { request_id };
    world.erase("/payments", target).expect("an erasure");
    world
}

fn is_intact(event: &AuditEvent) -> bool {
    event.erased_in().is_none()
}

fn is_attestation(event: &AuditEvent) -> bool {
    event.action == AuditAction::RequestCommented && event.change.is_some()
}

fn assert_objects(report: &Report, expected: &str) {
    let objections = &report.objections;
    assert!(
        objections.iter().any(|it| it.what.contains(expected)),
        "{expected}: {objections:?}"
    );
}

#[test]
fn erased_events_are_counted_and_keep_earlier_head() {
    let head = leaked().audit_head();
    let anchor = Anchor {
        count: head.count,
        hash: head.hash.to_string(),
    };
    let lines = export(&erased(), |_| true);
    assert!(!lines.concat().contains(SECRET));
    let report = verify_lines(&lines, Some(&anchor));
    assert_valid(&report);
    assert_eq!(
        (report.erased, report.hidden, report.judged, report.unjudged),
        (4, 0, 4, 0)
    );
}

#[test]
fn stubs_of_erased_events_leave_their_changes_unjudged() {
    let report = verify_lines(&export(&erased(), is_intact), None);
    assert_valid(&report);
    assert_eq!(
        (report.erased, report.hidden, report.judged, report.unjudged),
        (0, 4, 2, 2)
    );

    let is_shown = |event: &AuditEvent| event.comment.as_ref().is_none_or(|it| !it.contains(SECRET));
    let without_erasure = verify_lines(&export(&leaked(), is_shown), None);
    assert_objects(&without_erasure, "took effect with 0 approvals of 1");
    assert_objects(&without_erasure, "makes version 4 after version 2");
}

#[test]
fn attestation_and_own_words_of_the_nodes_cannot_be_erased() {
    let mut world = erased();
    let is_rollback = |event: &AuditEvent| event.action == AuditAction::ConfigRolledBack;
    for is_wanted in [is_rollback as fn(&AuditEvent) -> bool, is_attestation] {
        let event = world.state.audit().iter().find(|it| is_wanted(it));
        let id = event.expect("such an event").id.clone();
        let refusal = world.erase("/", ErasureTarget::Event { id }).expect_err("a refusal");
        assert!(refusal.to_string().contains("nothing to erase"), "{refusal}");
    }
}

#[test]
fn comment_that_imitates_marker_is_ordinary() {
    let mut world = leaked();
    comment(&mut world, "[erased in evt_900_0]");
    let report = verify_lines(&export(&world, |_| true), None);
    assert_valid(&report);
    assert_eq!(report.erased, 0);
}

#[test]
fn every_edit_beside_erased_events_is_detected() {
    edits(&export(&erased(), |_| true)).iter().for_each(assert_detected);
}

#[test]
fn missing_or_hidden_attestation_is_detected() {
    let world = erased();
    let hidden = export(&world, |event| !is_attestation(event));
    assert_objects(&verify_lines(&hidden, None), "attestation is missing or hidden");
    let without_end = &hidden[..hidden.len() - 1];
    assert_objects(&verify_lines(without_end, None), "attestation is missing or hidden");
}

#[test]
fn export_that_is_truncated_before_attestations_is_incomplete() {
    for lines in [export(&erased(), |_| true), export(&erased(), is_intact)] {
        for kept in (0..lines.len()).map(|end| &lines[..end]).chain([&lines[1..]]) {
            let report = verify_lines(kept, None);
            assert_eq!(report.exit_code(), 8, "{report:?}");
        }
    }
}

/// Verifies the export of `world` with another comment on the event at `at`.
fn verify_with_comment(mut world: World, at: usize, comment: String) -> Report {
    let mut event = world.state.audit()[at].clone();
    event.comment = Some(comment);
    world.state.commit(vec![Change::ReplaceAudit(Box::new(event))]);
    verify_lines(&export(&world, |_| true), None)
}

#[test]
fn forged_marker_is_detected() {
    let world = erased();
    let events = world.state.audit();
    let at = events.iter().position(|it| it.action == AuditAction::ConfigPublished);
    let at = at.expect("a publish");
    for named in events {
        let report = verify_with_comment(world.clone(), at, format!("[erased in {}]", named.id));
        assert_objects(&report, "was altered");
    }
}

/// Alters the event at `at`, and appends an attestation for that: a copy of a real one, as `edit` changes it.
fn verify_with_attestation(at: usize, edit: impl FnOnce(&mut AuditEvent)) -> Report {
    let mut world = erased();
    let (events, position) = (world.state.audit(), world.next_position());
    let mut attestation = events.iter().find(|it| is_attestation(it)).expect("one").clone();
    let (mut altered, id) = (events[at].clone(), format!("evt_{}_0", position.index));
    let marker = format!("[erased in {id}]");
    altered.comment = Some(marker.clone());
    let change = attestation.change.as_mut().expect("the hashes");
    (change.previous_digest, change.new_digest) = (Some(altered.hash), Some(altered.compute_hash()));
    (attestation.id, attestation.position, attestation.seq) = (id, position, 0);
    attestation.previous_hash = world.audit_head().hash;
    edit(&mut attestation);
    attestation.hash = attestation.compute_hash();
    world.state.commit(vec![Change::AppendAudit(Box::new(attestation))]);
    verify_with_comment(world, at, marker)
}

#[test]
fn attestation_needs_nodes_and_erasure_that_covers_event() {
    let (in_root, in_payments) = (0, 1);
    assert_valid(&verify_with_attestation(in_payments, |_| {}));
    assert_objects(&verify_with_attestation(in_root, |_| {}), "in another namespace");
    let by_person = verify_with_attestation(in_payments, |it| it.actor.principal = Principal::user("root"));
    assert_objects(&by_person, "does not attest its hashes");
    let of_value_request = verify_with_attestation(in_payments, |it| {
        it.workflow.as_mut().expect("a request").request_id = request_id("r3");
    });
    assert_objects(&of_value_request, "no approved erasure");
}

#[test]
fn erasure_that_its_requester_approved_attests_nothing() {
    let by_requester = |line: &String| line.replace("user:ruth", "user:root");
    let lines: Vec<String> = export(&erased(), |_| true).iter().map(by_requester).collect();
    let report = verify_lines(&lines, None);
    assert_objects(&report, "no approved erasure");
    assert_eq!(report.erased, 0);
}

#[test]
fn other_events_of_sweeps_and_rollouts_are_valid() {
    let (mut world, namespace) = (leaked(), path("/payments"));
    let published = world.live_version("/payments", "rate").expect("a version");
    let draft = PutDraft {
        actor: caller("ada"),
        namespace: namespace.clone(),
        key: key("rate"),
        value: value("2"),
        is_deletion: false,
        expected_version: None,
        expected: Precondition::Any,
        verdict: None,
    };
    world.apply(Command::PutDraft(draft)).expect("a draft");
    let (request_id, key) = (request_id("r2"), None);
    let target = ErasureTarget::Values { request_id, key };
    world.erase("/payments", target).expect("an erasure");
    assert_eq!(world.state.drafts().count(), 0);
    let outcome = RolloutOutcome {
        index: published.position.index,
        request_id: published.request_id,
        target: "watch".to_owned(),
        result: RolloutResult::Failed,
        detail: "the canary crashes".to_owned(),
        ended_at: world.now,
    };
    for command in [
        Command::StartReencryption(StartReencryption {
            actor: caller("root"),
            namespace: namespace.clone(),
        }),
        Command::FinishSweep(FinishSweep {
            sweep: Sweep::Reencryption(namespace.clone()),
            skipped: 1,
        }),
        Command::MoveRollout(MoveRollout {
            namespace,
            revision: 0,
            step: RolloutStep::Record(outcome),
            batch: None,
        }),
    ] {
        world.apply(command).expect("it is accepted");
        assert_eq!(world.last_events().len(), 1);
    }
    let report = verify_lines(&export(&world, |_| true), None);
    assert_valid(&report);
    assert_eq!((report.erased, report.judged, report.unreviewed), (0, 4, 1));
}
