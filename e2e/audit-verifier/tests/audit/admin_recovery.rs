//! The verifier must accept new root admins without approval only from the nodes, and only after the delay.

use confman_core::outcome::Outcome;
use confman_core::principal::Principal;
use confman_core::proposal::{Command, PublishWaiting, RecoverAdmins};
use confman_testing::alter::rechained;
use confman_testing::world::World;

use crate::{assert_valid, export, verify_lines};

#[test]
fn recovery_is_valid_only_from_nodes_and_after_delay() {
    let mut world = World::new();
    let recovery = Command::RecoverAdmins(RecoverAdmins {
        admins: [Principal::user("zoe")].into(),
        reason: "the others left".to_owned(),
    });
    let Ok(Outcome::GovernancePending { request_id, .. }) = world.apply(recovery) else {
        unreachable!("a recovery waits")
    };
    let asked_at = world.now.to_string();
    world.now = RecoverAdmins::DELAY.end_from(world.now);
    let publish = Command::PublishWaiting(PublishWaiting {
        request_id,
        verdict: None,
        refusal: None,
    });
    world.apply(publish).expect("the delay has passed");
    let lines = export(&world, |_| true);
    let report = verify_lines(&lines, None);
    assert_valid(&report);
    for (from, to) in [
        ("user:system:confman-node", "user:root"),
        (&world.now.to_string(), &asked_at),
    ] {
        let forged: Vec<String> = lines.iter().map(|line| line.replace(from, to)).collect();
        assert!(!verify_lines(&rechained(&forged), None).objections.is_empty(), "{to}");
    }
}
