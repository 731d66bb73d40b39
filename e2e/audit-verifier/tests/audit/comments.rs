//! The verifier must accept comments at any time, and never count one as an approval.

use confman_core::access::Role;
use confman_core::proposal::{AddComment, Command};
use confman_testing::alter::rechained;
use confman_testing::builders::{caller, governance, request_id, spec, workflow};
use confman_testing::world::World;

use crate::{assert_valid, export, verify_lines};

#[test]
fn comment_is_valid_but_is_no_approval() {
    let mut world = World::with_request(workflow(1));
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
    let mut amendment = spec("payments", "rate", "2");
    amendment.amends = Some(request_id("r1"));
    world.submit_spec("eve", "r2", amendment).expect("an amendment");
    world.approve("bob", "r2").expect("an approval");
    assert_valid(&verify_lines(&export(&world, |_| true), None));
}

#[test]
fn approval_of_a_machine_and_passing_it_are_valid_but_replace_no_person() {
    let mut world = World::new();
    let mut settings = governance(&[(Role::Viewer, &["serviceaccount:ci/lint"])]);
    settings.workflow = Some(workflow(1));
    let rules = r#"[{"keys": ["*"], "subjects": ["serviceaccount:ci/lint"], "machines": true}]"#;
    settings.review_rules.approvers = serde_json::from_str(rules).expect("rules");
    world.add_namespace("/payments", settings);
    world.submit("root", "r1", "1").expect("a submission");
    world.approve("ruth", "r1").expect("an approval");
    world
        .approve("system:serviceaccount:ci:lint", "r1")
        .expect("an approval");
    let forged: Vec<String> = export(&world, |_| true)
        .iter()
        .map(|line| line.replace("request.approved", "request.commented"))
        .collect();
    assert!(!verify_lines(&rechained(&forged), None).objections.is_empty());

    let mut urgent = spec("payments", "rate", "2");
    urgent.options.urgent = true;
    world.submit_spec("root", "r2", urgent).expect("a submission");
    world.approve("ruth", "r2").expect("an approval");
    assert_eq!(world.live_version("/payments", "rate").expect("a value").number, 2);
    assert_valid(&verify_lines(&export(&world, |_| true), None));
}
