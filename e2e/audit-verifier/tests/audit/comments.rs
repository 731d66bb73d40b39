//! The verifier must accept comments at any time, and never count one as an approval.

use confman_core::proposal::{AddComment, Command, RaiseClusterVersion};
use confman_testing::alter::rechained;
use confman_testing::builders::{caller, request_id, spec, workflow};
use confman_testing::world::World;

use crate::{assert_valid, export, verify_lines};

#[test]
fn comment_is_valid_but_is_no_approval() {
    let mut world = World::with_request(workflow(1));
    let raise = Command::RaiseClusterVersion(RaiseClusterVersion { to: 3 });
    world.apply(raise).expect("a supported version");
    let comment = Command::AddComment(AddComment {
        actor: caller("bob"),
        request_id: request_id("r1"),
        key: None,
        text: "Looks good".to_owned(),
    });
    world.apply(comment.clone()).expect("on an open request");
    world.approve("bob", "r1").expect("an approval");
    world.apply(comment).expect("on a published request");
    let lines = export(&world, |_| true);
    assert_valid(&verify_lines(&lines, None));
    let forged: Vec<String> = lines
        .iter()
        .map(|line| line.replace("request.approved", "request.commented"))
        .collect();
    assert!(!verify_lines(&rechained(&forged), None).objections.is_empty());
}

#[test]
fn request_amended_by_another_person_is_valid() {
    let mut world = World::with_request(workflow(1));
    let raise = Command::RaiseClusterVersion(RaiseClusterVersion { to: 4 });
    world.apply(raise).expect("a supported version");
    let mut amendment = spec("payments", "rate", "2");
    amendment.amends = Some(request_id("r1"));
    world.submit_spec("eve", "r2", amendment).expect("an amendment");
    world.approve("bob", "r2").expect("an approval");
    assert_valid(&verify_lines(&export(&world, |_| true), None));
}
