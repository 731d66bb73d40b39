//! Tests that the reviewer queries agree with what apply actually accepts.

use confman_core::outcome::Rejection;
use confman_core::publish_request::{Decision, PublishRequest, RequestState};
use confman_core::reviewers::{count_approvals, eligible_subjects, is_waiting_for};
use confman_testing::acts::{PEOPLE, any_history};
use confman_testing::builders::{KEY, path, sign, spec, stamped_review_command, user, workflow};
use confman_testing::history::play;
use confman_testing::seeds::first_seed;
use confman_testing::world::{World, lineage};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

fn waits_for_name(world: &World, request: &PublishRequest, name: &str) -> bool {
    let actor = user(name).actor();
    let lineage = lineage(&world.state, &request.namespace);
    is_waiting_for(request, &lineage, &world.cluster().identity, &actor)
}

/// Returns whether an approval by `name` would count now. A `FinalKey` rejection counts too, since it does not depend
/// on the approver.
fn would_be_counted(world: &World, request: &PublishRequest, name: &str) -> bool {
    let id = request.id.as_str();
    let statement = world.review_statement(name, id, Decision::Approve);
    let mut tried = world.clone();
    let applied = tried.propose_validated(stamped_review_command(id, sign(statement, KEY)), None);
    !applied.changes.is_empty() || matches!(applied.result, Err(Rejection::FinalKey { .. }))
}

fn eligible(world: &World, id: &str) -> String {
    let request = world.request(id).expect("a request");
    let lineage = lineage(&world.state, &request.namespace);
    let subjects = eligible_subjects(&request, &lineage, &world.cluster().identity);
    subjects.iter().map(ToString::to_string).collect::<Vec<_>>().join(" ")
}

proptest! {
    #![proptest_config(ProptestConfig {
        rng_seed: RngSeed::Fixed(first_seed()),
        cases: 64,
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn waits_for_matches_approvals_that_would_count(history in any_history()) {
        let world = play(&history);
        let open = world.state.requests().filter(|request| request.state == RequestState::PendingReview);
        for request in open.filter(|request| request.object.is_some()) {
            for name in PEOPLE {
                let predicted = waits_for_name(&world, request, name);
                let counted = would_be_counted(&world, request, name);
                prop_assert_eq!(predicted, counted, "{} and {}", name, request.id);
            }
        }
    }
}

#[test]
fn eligible_subjects_exclude_machines_and_contributors() {
    let mut world = World::with_request(workflow(2));
    assert_eq!(
        eligible(&world, "r1"),
        "user:ann user:bob user:carol user:dan user:root user:ruth"
    );
    world.submit("bob", "r2", "2").expect("publishers are editors, too");
    assert_eq!(
        eligible(&world, "r2"),
        "user:ann user:carol user:dan user:root user:ruth"
    );
    let for_carol = confman_core::publish_request::RequestSpec {
        on_behalf_of: std::iter::once("carol".to_owned()).collect(),
        ..spec("payments", "rate", "3")
    };
    world.submit_spec("ada", "r3", for_carol).expect("ada is editor");
    assert_eq!(eligible(&world, "r3"), "user:ann user:bob user:dan user:root user:ruth");
}

#[test]
fn request_does_not_wait_for_approver_or_requester() {
    let mut world = World::with_request(workflow(2));
    world.approve("bob", "r1").expect("bob is publisher");
    let request = world.request("r1").expect("a request");
    let waits = |name| waits_for_name(&world, &request, name);
    assert_eq!(
        ["ada", "bob", "carol", "eve", "root"].map(waits),
        [false, false, true, false, true]
    );
    let lineage = lineage(&world.state, &request.namespace);
    let counted = count_approvals(&request, &lineage, &world.cluster().identity);
    assert_eq!((counted.approvers.len(), counted.required), (1, 2));
    assert!(!counted.are_enough());
    assert_eq!(request.namespace, path("/payments"));
}
