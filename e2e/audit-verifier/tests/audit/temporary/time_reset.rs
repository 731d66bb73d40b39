//! Two root admins can set the log's time back. Deadlines follow, nothing revives, and both verifiers accept the chain.

use confman_core::ids::Period;
use confman_core::outcome::{Outcome, Rejection};
use confman_core::proposal::{Command, ResetTime};
use confman_core::publish_request::{Decision, PublishingOptions};
use confman_testing::alter::rechained;
use confman_testing::builders::{caller, result_label, seconds};
use confman_testing::world::World;

use super::{approved, expiring, start, trigger};
use crate::{assert_valid, export, verify_lines};

const WRONG: i64 = 30 * 86_400;

/// `before` was published at the right time; `during` and `temporary` were published a month ahead.
fn ahead() -> World {
    let mut world = start();
    let undoable = PublishingOptions {
        undo_window: Some(Period::from_secs(600)),
        ..PublishingOptions::default()
    };
    approved(&mut world, "before", &["one"], "1", undoable);
    world.now = seconds(WRONG);
    approved(&mut world, "during", &["two"], "1", undoable);
    approved(&mut world, "temporary", &["rate"], "2", expiring());
    world.now = seconds(100);
    world
}

fn reset(world: &mut World, name: &str) -> Result<bool, Rejection> {
    let (actor, time) = (caller(name), world.now);
    let outcome = world.apply(Command::ResetTime(ResetTime { actor, time }))?;
    Ok(outcome == Outcome::TimeReset { is_done: true })
}

#[test]
fn reset_needs_two_root_admins_with_correct_clocks_within_an_hour() {
    let mut world = ahead();
    assert_eq!(reset(&mut world, "root"), Ok(false));
    assert_eq!(reset(&mut world, "root"), Ok(false));
    assert!(matches!(reset(&mut world, "ann"), Err(Rejection::Forbidden { .. })));
    let (actor, time) = (caller("ruth"), seconds(WRONG));
    let disputed = world.apply(Command::ResetTime(ResetTime { actor, time }));
    assert!(matches!(disputed, Err(Rejection::InvalidField { .. })));
    world.now = seconds(3700);
    assert_eq!(reset(&mut world, "ruth"), Ok(false));
    assert_eq!(world.audit_head().time, seconds(WRONG));
    assert_eq!(reset(&mut world, "root"), Ok(true));
    assert_eq!(world.audit_head().time, seconds(3700));
}

#[test]
fn reset_moves_expiries_ends_undo_windows_and_verifies() {
    let mut world = ahead();
    assert_eq!(reset(&mut world, "root"), Ok(false));
    assert_eq!(reset(&mut world, "ruth"), Ok(true));
    for id in ["before", "during"] {
        assert_eq!(
            result_label(&world.review("bob", id, Decision::Undo)),
            "UndoUnavailable"
        );
    }
    for (second, end) in [(159, Some(seconds(160))), (160, None)] {
        trigger(&mut world, "temporary", second);
        let live = world.live_version("/payments", "rate").expect("a value");
        assert_eq!(live.expiry.map(|expiry| expiry.at), end);
    }

    confman_core::audit::verify(world.state.audit(), &world.audit_head()).expect("an intact chain");
    let lines = export(&world, |_| true);
    assert_valid(&verify_lines(&lines, None));
    let alone: Vec<String> = lines
        .iter()
        .map(|line| line.replace("user:ruth", "user:root"))
        .collect();
    let objections = verify_lines(&rechained(&alone), None).objections;
    assert!(objections.iter().any(|it| it.what.contains("is earlier than")));
}
