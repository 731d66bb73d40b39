//! The verifiers must take a recursive deletion for one request, and check its approvals.

use confman_core::cluster::NEWEST_VERSION;
use confman_core::ids::RequestId;
use confman_core::outcome::Outcome;
use confman_core::proposal::{Command, DeleteNamespace, PublishWaiting};
use confman_core::publish_request::Decision;
use confman_testing::builders::{
    UNREVIEWED, caller, governance, http_review_command, initialise_at, path, put_entry_command, put_namespace_command,
    settings, subject,
};
use confman_testing::world::World;

use crate::{assert_counts, export, forge, verify_lines};

/// Gives `/shop` and `/shop/eu` a value each, and asks for their deletion.
fn request_deletion(world: &mut World) -> RequestId {
    for at in ["/shop", "/shop/eu"] {
        let creation = put_namespace_command("root", at, settings(governance(&[])));
        world.apply(creation).expect("a namespace");
        let write = put_entry_command("root", at, "rate", "1");
        world.apply(write).expect("a direct write");
    }
    let deletion = Command::DeleteNamespace(DeleteNamespace {
        actor: caller("root"),
        path: path("/shop"),
        expected_revision: None,
        is_recursive: true,
        subtree_digest: None,
    });
    let Ok(Outcome::GovernancePending { request_id, .. }) = world.apply(deletion) else {
        unreachable!("a recursive deletion opens a request")
    };
    request_id
}

#[track_caller]
fn assert_deleted(world: &World, reviewed: u64, unreviewed: u64) {
    assert!(world.namespace("/shop").is_none(), "it is deleted");
    assert_counts(world, "/shop/eu", reviewed, unreviewed);
}

#[test]
fn reviewed_deletion_is_valid_only_with_its_approval() {
    let mut world = World::with_floor(UNREVIEWED);
    let id = request_deletion(&mut world);
    let statement = world.review_statement("ruth", id.as_str(), Decision::Approve);
    let approval = http_review_command(id.as_str(), caller("ruth"), &statement);
    world.apply(approval).expect("an approval");
    assert_deleted(&world, 1, 0);

    let forged = forge(&export(&world, |_| true), |event| event["action"] != "request.approved");
    let objections = format!("{:?}", verify_lines(&forged, None).objections);
    assert!(objections.contains("with 0 approvals of 1"), "{objections}");
}

#[test]
fn deletion_by_the_owner_is_one_unreviewed_request() {
    let mut world = World::empty();
    let mut start = initialise_at(NEWEST_VERSION, "c1", &["root"], UNREVIEWED, None);
    if let Command::InitialiseCluster(initialise) = &mut start {
        initialise.identity.owner = Some(subject("root"));
    }
    world.apply(start).expect("a cluster");
    let publish = Command::PublishWaiting(PublishWaiting {
        request_id: request_deletion(&mut world),
        verdict: None,
        refusal: None,
    });
    world.apply(publish).expect("it needs no approval");
    assert_deleted(&world, 0, 1);
}
