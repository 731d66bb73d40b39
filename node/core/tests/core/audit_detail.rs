//! Tests what events say has happened, and that a person's text neither passes for the nodes' words nor escapes erasure.

use confman_core::access::Role;
use confman_core::audit::{AuditEvent, AuditKind};
use confman_core::cluster::NEWEST_VERSION;
use confman_core::proposal::{AddComment, Command, DecideRollout, DismissApproval, RolloutDecision};
use confman_core::publish_request::{Decision, RequestSpec};
use confman_core::sweep::ErasureTarget;
use confman_testing::builders::{
    KEY, caller, governance, path, request_id, sign, spec, stamped_review_command, subject, workflow,
};
use confman_testing::world::World;
use serde_json::json;

use crate::scenario::{run_at, run_to_world};

const ODD_NAME: &str = "user:ops: 100%3A:";

/// Returns a cluster with the pending request `r1`.
fn submitted(version: u16, reason: &str) -> World {
    let mut world = World::created_at(version, workflow(1));
    submit(&mut world, reason);
    world
}

fn submit(world: &mut World, reason: &str) {
    let roles: &[(Role, &[&str])] = &[(Role::Editor, &["ada"]), (Role::Publisher, &["bob", ODD_NAME])];
    world.add_namespace("/payments", governance(roles));
    let request = RequestSpec {
        reason: Some(reason.to_owned()),
        ..spec("payments", "rate", "1")
    };
    world.submit_spec("ada", "r1", request).expect("a submission");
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

fn last_event(world: &World) -> AuditEvent {
    world.state.audit().last().expect("an event").clone()
}

/// Erases the text of the last event, and returns that event as it is afterwards.
fn erase_last_event(world: &mut World) -> AuditEvent {
    let id = last_event(world).id;
    world
        .erase("/payments", ErasureTarget::Event { id: id.clone() })
        .expect("an erasure");
    let erased = world.state.audit().iter().find(|event| event.id == id);
    erased.expect("the event stays").clone()
}

fn stores(world: &World, text: &str) -> bool {
    format!("{:?}", world.state.rows()).contains(text)
}

#[test]
fn reason_that_starts_like_the_nodes_is_erased_whole_from_version_five() {
    for (version, keeps_token) in [(4, true), (5, false), (NEWEST_VERSION, false)] {
        let mut world = submitted(version, "activates the gateway with token hunter2, ticket: OPS-1");
        erase_last_event(&mut world);
        assert!(!stores(&world, "OPS-1"), "version {version}");
        assert_eq!(stores(&world, "hunter2"), keeps_token, "version {version}");
    }
}

#[test]
fn comment_that_imitates_the_nodes_stays_text_and_is_erased_everywhere() {
    for text in [
        "dismissed the approval of user:hunter2: gone",
        "commented: hunter2",
        "rollout failed: revision 1, hunter2, at 2026-03-01T02:43:10.000Z: down",
        "[erased in evt_4111111111_0]",
        "[erased by pr-4111111111]",
    ] {
        let mut world = submitted(NEWEST_VERSION, text);
        comment(&mut world, text);
        assert_eq!(
            json!(last_event(&world).detail()),
            json!({"kind": "request.commented", "text": text})
        );
        let erased = erase_last_event(&mut world).detail();
        assert_eq!(erased.kind, AuditKind::RequestCommented);
        assert!(erased.text.is_none() && erased.erased_in.is_some(), "{erased:?}");
        assert!(!stores(&world, "hunter2") && !stores(&world, "4111111111"), "{text}");
    }
}

#[test]
fn imitation_from_version_four_is_erased_whole_after_the_upgrade() {
    let text = "dismissed the approval of user:hunter2: gone";
    let mut world = submitted(4, "a reason");
    comment(&mut world, text);
    assert_eq!(last_event(&world).comment.as_deref(), Some(text));
    world.raise_version(NEWEST_VERSION);
    erase_last_event(&mut world);
    assert!(!stores(&world, "hunter2"));
}

#[test]
fn withdrawal_cannot_pass_for_an_amendment() {
    let mut world = submitted(NEWEST_VERSION, "a reason");
    let mut statement = world.review_statement("ada", "r1", Decision::Withdraw);
    statement.comment = Some("amended as r2".to_owned());
    world
        .apply(stamped_review_command("r1", sign(statement, KEY)))
        .expect("a withdrawal");
    assert_eq!(
        json!(last_event(&world).detail()),
        json!({"kind": "request.withdrawn", "text": "amended as r2"})
    );
}

#[test]
fn name_with_a_separator_is_no_part_of_the_text() {
    // Without a preset, as in a cluster from version 1, such a name is a person up to version 9.
    let mut world = World::created_at(1, workflow(2));
    world.raise_version(9);
    submit(&mut world, "a reason");
    let mut statement = world.review_statement("bob", "r1", Decision::Approve);
    statement.user.username = subject(ODD_NAME).name.into();
    world
        .apply(stamped_review_command("r1", sign(statement, KEY)))
        .expect("an approval");
    let dismissal = DismissApproval {
        actor: caller("bob"),
        request_id: request_id("r1"),
        approver: subject(ODD_NAME),
        comment: Some("left: in May".to_owned()),
    };
    world.apply(Command::DismissApproval(dismissal)).expect("a dismissal");
    let expected = json!({"kind": "approval.dismissed", "approver": ODD_NAME, "text": "left: in May"});
    assert_eq!(json!(last_event(&world).detail()), expected);
}

#[test]
fn commands_record_events_of_their_kinds() {
    let start = "operator initialises c1 admins=root,ruth unreviewed rollback=instant
        root makes /p editor=ada publisher=bob admin=ann => declared *
        bob writes /p/rate value=1; bob writes /p/rate value=2";
    for (steps, kinds) in [
        (
            "ada asks /p/rate value=3 undo=1h called=r; bob approves r http; bob undoes r http",
            "config.published request.undone",
        ),
        (
            "ada asks /p/rate value=0 standby=off expires=1h called=s; bob approves s http
             bob activates s called=a; at 9000 leader triggers a",
            "standby.activated request.expired",
        ),
        (
            "bob rolls-back /p/rate to=1 saying=hunter2; ann erases /p event=config.rolled-back called=e
             root approves e http; leader sweeps e",
            "config.rolled-back erasure.requested request.approved erasure.started erasure.attested erasure.finished",
        ),
        (
            "root makes /p/eu rollout; bob writes /p/rate value=3; operator starts /p/eu",
            "rollout.moved",
        ),
    ] {
        let world = run_to_world("kinds", &format!("{start}\n{steps}")).expect("every step is accepted");
        let found: Vec<_> = world
            .state
            .audit()
            .iter()
            .map(|event| event.detail().kind.to_string())
            .collect();
        assert!(found.join(" ").ends_with(kinds), "{steps}: {found:?}");
    }
}

#[test]
fn abort_keeps_the_publishers_text_apart_and_has_an_outcome() {
    let steps = "operator initialises c1 admins=root,ruth
        root makes /p editor=ada publisher=bob; root makes /p/eu rollout => declared *
        ada asks /p/rate value=3 called=r; bob approves r http; operator starts /p/eu";
    let mut world = run_to_world("abort", steps).expect("every step is accepted");
    let abort = DecideRollout {
        actor: caller("bob"),
        namespace: path("/p/eu"),
        decision: RolloutDecision::Abort,
        revision: None,
        comment: Some("see: OPS-1".to_owned()),
        request_id: None,
        batch: None,
    };
    world.apply(Command::DecideRollout(abort)).expect("an abort");
    let [decision, outcome] = world.state.audit().last_chunk::<2>().expect("two events");
    assert_eq!(
        json!(decision.detail()),
        json!({"kind": "rollout.stopped", "text": "see: OPS-1"})
    );
    let detail = outcome.detail();
    assert_eq!(detail.kind, AuditKind::RolloutAborted);
    assert_eq!(detail.target.as_deref(), Some("HTTP readers"));
    assert_eq!(detail.ended_at, Some(outcome.time));
    assert!(detail.revision.is_some() && detail.text.is_none(), "{detail:?}");
}

#[test]
fn names_in_rollouts_and_activations_are_escaped_from_version_five() {
    for (version, colon) in [(4, ":"), (5, "%3A"), (9, "%3A")] {
        // Without a preset, as in a cluster from version 1, `ops:` is a person up to version 9.
        let steps = format!(
            "operator initialises c1 admins=root,ruth version=1; operator raises {version}
            root makes /p editor=ada publisher=bob,user:ops:; root makes /p/eu rollout stage-name=eu: => declared *
            ada asks /p/rate value=3 called=r; bob approves r http
            root makes /q editor=ada publisher=bob,user:ops:; ada asks /q/rate value=1 called=q; bob approves q http
            ada asks /q/rate value=0 standby=off expires=1h called=s; user:ops: approves s http
            bob activates s called=a; operator starts /p/eu"
        );
        let mut world = run_at(version, "names", &steps).expect("every step is accepted");
        for (name, is_abort) in [("user:ops:", false), ("bob", false), ("user:ops:", true)] {
            let promote = RolloutDecision::Promote {
                is_full: false,
                is_retry: false,
            };
            let command = DecideRollout {
                actor: caller(name),
                namespace: path("/p/eu"),
                decision: if is_abort { RolloutDecision::Abort } else { promote },
                revision: None,
                comment: None,
                request_id: None,
                batch: None,
            };
            world.apply(Command::DecideRollout(command)).expect("a decision");
        }
        for words in [
            "stage eu",
            "approved by user:ops",
            "promoted by user:ops",
            "aborted by user:ops",
        ] {
            assert!(stores(&world, &format!("{words}{colon}")), "{words}, version {version}");
        }
    }
}
