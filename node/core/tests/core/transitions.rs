//! Tests the state machine of a publish request: every action in every state.

use std::fmt::Write as _;

use confman_core::publish_request::{Decision, RequestState};
use confman_core::state::Change;
use confman_testing::builders::{KEY, action_name, reason, sign, spec, stamped_review_command, workflow};
use confman_testing::world::World;

/// The expected result of each action. Ada is the requester and carol has approved; bob may review and eve may not.
const TABLE: &str = "
PendingReview
  approve by requester: refused SelfApproval
  approve by approver: PendingReview [request.approved]
  approve by editor: refused Forbidden
  reject by requester: refused SelfApproval
  reject by approver: Rejected [request.rejected]
  reject by editor: refused Forbidden
  withdraw by requester: Withdrawn [request.withdrawn]
  withdraw by other: refused InvalidStamp
  object deleted: Withdrawn [request.withdrawn]
  resubmit same: PendingReview unchanged
  resubmit other: refused RequestIdReused
  approve again: PendingReview unchanged
  reject after approving: Rejected [request.rejected]
Approved
  approve by requester: refused SelfApproval
  approve by approver: PendingReview [request.approved]
  approve by editor: refused Forbidden
  reject by requester: refused SelfApproval
  reject by approver: Rejected [request.rejected]
  reject by editor: refused Forbidden
  withdraw by requester: Withdrawn [request.withdrawn]
  withdraw by other: refused InvalidStamp
  object deleted: Withdrawn [request.withdrawn]
  resubmit same: Approved unchanged
  resubmit other: refused RequestIdReused
  approve again: Approved unchanged
  reject after approving: Rejected [request.rejected]
Published
  approve by requester: refused RequestNotPending
  approve by approver: refused RequestNotPending
  approve by editor: refused RequestNotPending
  reject by requester: refused RequestNotPending
  reject by approver: refused RequestNotPending
  reject by editor: refused RequestNotPending
  withdraw by requester: refused RequestNotPending
  withdraw by other: refused InvalidStamp
  object deleted: Published unchanged
  resubmit same: Published unchanged
  resubmit other: refused RequestIdReused
  approve again: Published unchanged
  reject after approving: refused RequestNotPending
Rejected
  approve by requester: refused RequestNotPending
  approve by approver: refused RequestNotPending
  approve by editor: refused RequestNotPending
  reject by requester: refused RequestNotPending
  reject by approver: refused RequestNotPending
  reject by editor: refused RequestNotPending
  withdraw by requester: refused RequestNotPending
  withdraw by other: refused InvalidStamp
  object deleted: Rejected unchanged
  resubmit same: Rejected unchanged
  resubmit other: refused RequestIdReused
  approve again: Rejected unchanged
  reject after approving: refused RequestNotPending
Withdrawn
  approve by requester: refused RequestNotPending
  approve by approver: refused RequestNotPending
  approve by editor: refused RequestNotPending
  reject by requester: refused RequestNotPending
  reject by approver: refused RequestNotPending
  reject by editor: refused RequestNotPending
  withdraw by requester: Withdrawn unchanged
  withdraw by other: refused InvalidStamp
  object deleted: Withdrawn unchanged
  resubmit same: Withdrawn unchanged
  resubmit other: refused RequestIdReused
  approve again: Withdrawn unchanged
  reject after approving: refused RequestNotPending
Superseded
  approve by requester: refused RequestNotPending
  approve by approver: refused RequestNotPending
  approve by editor: refused RequestNotPending
  reject by requester: refused RequestNotPending
  reject by approver: refused RequestNotPending
  reject by editor: refused RequestNotPending
  withdraw by requester: refused RequestNotPending
  withdraw by other: refused InvalidStamp
  object deleted: Superseded unchanged
  resubmit same: Superseded unchanged
  resubmit other: refused RequestIdReused
  approve again: Superseded unchanged
  reject after approving: refused RequestNotPending
";

type Attempt = fn(&mut World);

const ATTEMPTS: [(&str, Attempt); 13] = [
    ("approve by requester", |world| _ = world.approve("ada", "r1")),
    ("approve by approver", |world| _ = world.approve("bob", "r1")),
    ("approve by editor", |world| _ = world.approve("eve", "r1")),
    ("reject by requester", |world| _ = world.reject("ada", "r1")),
    ("reject by approver", |world| _ = world.reject("bob", "r1")),
    ("reject by editor", |world| _ = world.reject("eve", "r1")),
    ("withdraw by requester", |world| _ = world.withdraw("ada", "r1")),
    ("withdraw by other", |world| _ = world.withdraw("bob", "r1")),
    ("object deleted", |world| _ = world.object_deleted("r1")),
    ("resubmit same", |world| _ = world.submit("ada", "r1", "1")),
    ("resubmit other", |world| _ = world.submit("ada", "r1", "2")),
    ("approve again", |world| _ = world.approve("carol", "r1")),
    ("reject after approving", |world| _ = world.reject("carol", "r1")),
];

/// A world in which carol has approved ada's request r1, which is now in `state`.
fn world(state: RequestState) -> World {
    let mut world = World::with_request(workflow(3));
    world.approve("carol", "r1").expect("an approval");
    match state {
        RequestState::Unknown => unreachable!("no stored request has this state"),
        RequestState::PendingReview => {}
        RequestState::Approved => {
            // Automatic publishing passes through this state within one log entry, so set it directly.
            let mut request = world.request("r1").expect("it exists");
            request.state = RequestState::Approved;
            world.state.commit(vec![Change::PutRequest(Box::new(request))]);
        }
        RequestState::Published => {
            world.approve("dan", "r1").expect("an approval");
            world.approve("root", "r1").expect("a publication");
        }
        RequestState::Rejected => _ = world.reject("dan", "r1").expect("a rejection"),
        RequestState::Withdrawn => _ = world.withdraw("ada", "r1").expect("a withdrawal"),
        RequestState::Superseded => {
            world.submit("ada", "r0", "0").expect("a submission");
            for name in ["ann", "dan", "root"] {
                world.approve(name, "r0").expect("an approval");
            }
            world.approve("dan", "r1").expect("supersedes");
        }
    }
    assert_eq!(world.request("r1").expect("it exists").state, state);
    world
}

fn outcome(world: &World) -> String {
    let last = world.log.last().expect("something was tried");
    if let Err(rejection) = &last.applied.result {
        return format!("refused {}", reason(rejection));
    }
    let state = world.request("r1").expect("it exists").state;
    let events: Vec<String> = world.last_events().into_iter().map(action_name).collect();
    if last.applied.changes.is_empty() {
        return format!("{state} unchanged");
    }
    format!("{state} [{}]", events.join(" "))
}

#[test]
fn every_action_in_every_state_matches_table() {
    let mut table = String::from("\n");
    for state in RequestState::ALL {
        writeln!(table, "{state}").expect("a String grows as needed");
        for (name, attempt) in ATTEMPTS {
            let mut world = world(state);
            attempt(&mut world);
            writeln!(table, "  {name}: {}", outcome(&world)).expect("a String grows as needed");
        }
    }
    assert_eq!(table, TABLE);
}

#[test]
fn closed_request_is_unchanged_by_any_action() {
    for state in RequestState::ALL.into_iter().filter(|state| state.is_final()) {
        let before = world(state).request("r1");
        for (name, attempt) in ATTEMPTS {
            let mut world = world(state);
            attempt(&mut world);
            assert_eq!(world.request("r1"), before, "{name} when {state}");
        }
    }
}

#[test]
fn last_approval_publishes_as_last_approver() {
    let mut world = World::with_request(workflow(2));
    world.approve("carol", "r1").expect("an approval");
    assert_eq!(world.live_version("/payments", "rate"), None);
    world.approve("bob", "r1").expect("a publication");
    assert_eq!(outcome(&world), "Published [request.approved config.published]");
    let version = world.live_version("/payments", "rate").expect("it is live");
    let names: Vec<&str> = version.approvers.iter().map(|it| it.name.as_str()).collect();
    assert_eq!(names, ["carol", "bob"]);
    assert_eq!((version.number, version.published_by.name.as_str()), (1, "bob"));
    assert_eq!(version.request_id.expect("a request").as_str(), "r1");
}

#[test]
fn rejection_after_base_change_stays_rejection() {
    let mut world = World::with_request(workflow(1));
    world.submit("ada", "r2", "2").expect("a submission");
    world.approve("bob", "r2").expect("a publication");
    world.reject("carol", "r1").expect("a rejection");
    assert_eq!(outcome(&world), "Rejected [request.rejected]");
}

#[test]
fn superseded_request_drops_approval_and_names_both_versions() {
    let mut world = World::with_request(workflow(1));
    world.submit("ada", "r2", "2").expect("a submission");
    world.approve("bob", "r2").expect("a publication");
    world.approve("carol", "r1").expect("supersedes");
    let request = world.request("r1").expect("it exists");
    assert_eq!(request.approvers().count(), 0);
    let last = request.steps.last().expect("a step");
    let note = last.comment.as_deref().expect("a note");
    assert!(note.contains("version 0") && note.contains("version 1"), "{note}");
}

#[test]
fn request_digest_covers_key_value_and_base() {
    let mut world = World::with_payments(workflow(1));
    let mut digests = Vec::new();
    let specs = [
        spec("payments", "rate", "1"),
        spec("payments", "rate", "2"),
        spec("payments", "limit", "1"),
    ];
    for (at, requested) in specs.into_iter().enumerate() {
        let id = format!("r{at}");
        world.submit_spec("ada", &id, requested).expect("a submission");
        digests.push(world.request(&id).expect("it exists").digest);
    }
    world.approve("bob", "r2").expect("a publication");
    let limit = |text| spec("payments", "limit", text);
    world.submit_spec("ada", "r3", limit("2")).expect("a submission");
    world.approve("bob", "r3").expect("a publication");
    world.submit_spec("ada", "r4", limit("1")).expect("a submission");
    digests.push(world.request("r4").expect("it exists").digest);
    let mut distinct = digests.clone();
    distinct.sort();
    distinct.dedup();
    assert_eq!(distinct.len(), digests.len(), "also by the version it was made against");
    let mut statement = world.review_statement("bob", "r4", Decision::Approve);
    statement.digest = digests[2];
    let approval = stamped_review_command("r4", sign(statement, KEY));
    world.apply(approval).expect_err("r2's content");
    assert_eq!(outcome(&world), "refused DigestMismatch");
}
