//! Tests that a revision replaces its predecessor in one step, and takes over nothing but the contributors.

use confman_core::audit::AuditAction;
use confman_core::config_set::request_name;
use confman_core::proposal::{Command, SubmitRequest};
use confman_core::publish_request::{Operation, RequestSpec, RequestState};
use confman_testing::builders::{KEY, request_id, seconds, sign, spec, subject, workflow};
use confman_testing::world::World;

fn world(approvers: u8) -> World {
    World::with_request(workflow(approvers))
}

fn amending(id: &str, key: &str, value: &str) -> RequestSpec {
    RequestSpec {
        amends: Some(request_id(id)),
        ..spec("payments", key, value)
    }
}

#[track_caller]
fn assert_refused(world: &mut World, name: &str, requested: RequestSpec, advice: &str) {
    let earlier = requested.amends.clone().expect("an amendment");
    let before = world.request(earlier.as_str());
    let message = world
        .submit_spec(name, "refused", requested)
        .expect_err("a refusal")
        .to_string();
    assert!(message.contains(advice), "{message}");
    assert_eq!(world.request(earlier.as_str()), before);
}

#[test]
fn amendment_withdraws_request_and_needs_new_approvals_from_others() {
    let mut world = world(2);
    world.approve("bob", "r1").expect("an approval");
    world
        .submit_spec("carol", "r2", amending("r1", "rate", "2"))
        .expect("an amendment");
    assert_eq!(
        world.last_events(),
        [AuditAction::RequestWithdrawn, AuditAction::RequestSubmitted]
    );
    let earlier = world.request("r1").expect("a request");
    assert_eq!(
        (earlier.state, earlier.revised_by),
        (RequestState::Withdrawn, Some(request_id("r2")))
    );
    assert_eq!(earlier.steps.last().expect("a step").actor, subject("carol"));
    assert_refused(&mut world, "ada", amending("r1", "rate", "3"), "later revision, r2");

    world
        .submit_spec("eve", "r3", amending("r2", "rate", "3"))
        .expect("an amendment");
    let last = world.request("r3").expect("a request");
    assert_eq!(last.contributors, ["ada", "carol", "eve"].map(subject).into());
    assert_eq!(last.approvers().count(), 0);
    world.approve("carol", "r3").expect_err("a contributor");
    world.approve("bob", "r3").expect("an approval");
    world.approve("dan", "r3").expect("the last approval");
    assert_refused(&mut world, "ada", amending("r3", "rate", "4"), "is published");
}

#[test]
fn refused_amendment_leaves_request_open() {
    let mut world = world(1);
    assert_refused(&mut world, "nobody", amending("r1", "rate", "2"), "may not");
    assert_refused(&mut world, "eve", amending("r1", "other", "2"), "other keys");
    world.submit("eve", "fix", "5").expect("a submission");
    world.approve("bob", "fix").expect("an approval");
    assert_refused(&mut world, "eve", amending("r1", "rate", "5"), "changes nothing");
    assert_refused(&mut world, "ada", amending("r1", "rate", "2"), "merge version 1");
    let merged = RequestSpec {
        expected_version: Some(1),
        ..amending("r1", "rate", "2")
    };
    world.submit_spec("ada", "r2", merged).expect("an amendment");
}

#[test]
fn only_requester_amends_approved_request() {
    let mut world = world(1);
    let mut scheduled = spec("payments", "limit", "1");
    scheduled.options.publish_at = Some(seconds(86_400));
    world.submit_spec("ada", "s1", scheduled).expect("a submission");
    world.approve("bob", "s1").expect("an approval");
    assert_refused(&mut world, "eve", amending("s1", "limit", "2"), "only user:ada");
    world
        .submit_spec("ada", "s2", amending("s1", "limit", "2"))
        .expect("an amendment");
    assert_eq!(world.request("s1").expect("a request").state, RequestState::Withdrawn);
    assert_eq!(
        world.request("s2").expect("a request").state,
        RequestState::PendingReview
    );
}

#[test]
fn rejection_stays_on_its_revision() {
    let mut world = world(1);
    world.reject("bob", "r1").expect("a rejection");
    world
        .submit_spec("ada", "r2", amending("r1", "rate", "2"))
        .expect("an amendment");
    assert_eq!(world.request("r1").expect("a request").state, RequestState::Rejected);
    assert_eq!(
        world.request("r2").expect("a request").resubmits,
        Some(request_id("r1"))
    );
}

#[test]
fn edits_of_config_set_are_revisions_until_one_is_published() {
    let mut world = world(1);
    let edit = |world: &mut World, id: &str, value: &str| {
        let spec = spec("payments", "limit", value);
        let mut statement = world.requester_statement("ada", id, &spec);
        statement.name = request_name("shop-eu", &statement.nonce);
        let command = SubmitRequest {
            request_id: request_id(id),
            requester: sign(statement, KEY),
            spec,
            verdict: None,
        };
        world.apply(Command::SubmitRequest(command)).expect("a submission");
        world.request(id).expect("a request").resubmits
    };
    assert_eq!(edit(&mut world, "e1", "1"), None);
    assert_refused(&mut world, "eve", amending("e1", "limit", "2"), "ConfigSet shop-eu");
    world.object_deleted("e1").expect("a withdrawal");
    assert_eq!(edit(&mut world, "e2", "2"), Some(request_id("e1")));
    assert_eq!(
        world.request("e1").expect("a request").revised_by,
        Some(request_id("e2"))
    );
    world.approve("bob", "e2").expect("an approval");
    assert_eq!(edit(&mut world, "e3", "3"), None);
}

#[test]
fn config_set_may_prune_a_key_that_its_cluster_never_had() {
    let mut world = world(1);
    let mut spec = spec("payments", "lost", "1");
    (spec.operation, spec.value) = (Operation::Delete, None);
    let mut command = world.submission("ada", "e1", spec);
    let mut statement = command.requester.statement;
    statement.name = request_name("shop", &statement.nonce);
    command.requester = sign(statement, KEY);
    world.apply(Command::SubmitRequest(command)).expect("a submission");
    assert_eq!(world.request("e1").expect("a request").state, RequestState::Published);
}
