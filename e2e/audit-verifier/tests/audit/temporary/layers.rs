//! The verifier must check the events of cluster version 5 that look past other changes, and accept their stubs.

mod beneath;

use confman_core::audit::AuditEvent;
use confman_core::cluster::NEWEST_VERSION;
use confman_core::ids::Period;
use confman_core::proposal::{ActivateStandby, Command, PublishWaiting};
use confman_core::publish_request::{Decision, PublishingOptions};
use confman_core::rollout_settings::SAFEGUARDS_LABEL;
use confman_testing::builders::{caller, request_id, seconds, value};
use confman_testing::seeds::first_seed;
use confman_testing::world::World;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use serde_json::Value;

use super::{
    BOTH, ROLLED_BACK, activate, approved, assert_objection, edit, expiring, standby, start, start_at, submit, trigger,
    valid_export,
};
use crate::{PUBLISHED, assert_valid, export, is_event, other_digest, set, verify_lines};

fn undoable() -> PublishingOptions {
    PublishingOptions {
        undo_window: Some(Period::from_secs(3600)),
        ..PublishingOptions::default()
    }
}

fn undo(world: &mut World, id: &str) {
    world.review("carol", id, Decision::Undo).expect("an undo");
}

fn rests_on(event: &AuditEvent) -> Option<u64> {
    event.change.as_ref()?.rests_on
}

fn marks(world: &World) -> Vec<u64> {
    world.state.audit().iter().filter_map(rests_on).collect()
}

/// Makes the undo of request `id` restore `version`, whose value is that same number.
fn restoring(id: &str, version: u64) -> impl FnMut(&mut Value) -> bool + '_ {
    move |event: &mut Value| {
        if is_event(event, ROLLED_BACK, id) {
            event["change"]["restsOn"] = version.into();
            event["change"]["newDigest"] = value(&version.to_string()).digest().to_string().into();
        }
        true
    }
}

fn remove_mark(event: &mut Value) -> bool {
    if let Some(change) = event.get_mut("change").and_then(Value::as_object_mut) {
        change.remove("restsOn");
    }
    true
}

/// Turns the undo of request `id` into a direct write of the same value, so that the request has not ended.
fn without_undo(id: &str) -> impl FnMut(&mut Value) -> bool + '_ {
    move |event: &mut Value| {
        if is_event(event, ROLLED_BACK, id) {
            event["action"] = "config.unreviewed".into();
            event.as_object_mut().expect("an object").remove("workflow");
        }
        true
    }
}

#[test]
fn undo_follows_only_changes_that_have_ended() {
    for options in [undoable(), expiring()] {
        let mut world = start();
        approved(&mut world, "p", BOTH, "2", undoable());
        approved(&mut world, "q", &["rate"], "3", options);
        undo(&mut world, "q");
        undo(&mut world, "p");
        assert_eq!(marks(&world), [1, 0]);
        let lines = valid_export(&world, 3);
        assert_objection(&lines, "after a later version", without_undo("q"));
        assert_objection(&lines, "after a later version", remove_mark);
        assert_objection(&lines, "with another value", restoring("p", 3));
        assert_objection(&lines, "with another value", restoring("p", 99));
        let other = other_digest();
        assert_objection(&lines, "with another value", |event| {
            set(event, ROLLED_BACK, "p", ["change", "newDigest"], other.as_str())
        });
    }
}

#[test]
fn temporary_value_returns_until_it_expires() {
    let mut world = start();
    approved(&mut world, "t", &["limit", "rate"], "2", expiring());
    approved(&mut world, "u", &["rate"], "3", undoable());
    undo(&mut world, "u");
    trigger(&mut world, "t", 60);
    assert_eq!(marks(&world), [2, 0, 1]);
    let lines = valid_export(&world, 3);
    assert_objection(&lines, "u with another value", restoring("u", 1));
    assert_objection(&lines, "only a part", |event| {
        !(is_event(event, ROLLED_BACK, "t") && event["resource"]["key"] == "rate")
    });
}

#[test]
fn value_that_was_ended_while_covered_does_not_return() {
    let mut world = start();
    approved(&mut world, "t", &["rate"], "2", expiring());
    approved(&mut world, "u", &["rate"], "3", expiring());
    undo(&mut world, "t");
    undo(&mut world, "u");
    let lines = valid_export(&world, 3);
    assert!(lines.concat().contains("ended early by user:carol"));
    assert_objection(&lines, "with another value", restoring("u", 2));
    assert_objection(&lines, "temporary values are live", |event| {
        !is_event(event, PUBLISHED, "u")
    });
}

#[test]
fn request_follows_an_undone_one() {
    let mut world = start();
    submit(&mut world, "p", BOTH, "3", PublishingOptions::default());
    approved(&mut world, "q", &["rate"], "2", undoable());
    undo(&mut world, "q");
    world.approve("bob", "p").expect("an approval");
    assert_eq!(marks(&world), [1, 0]);
    let lines = valid_export(&world, 3);
    assert_objection(&lines, "not what was approved", without_undo("q"));
    assert_objection(&lines, "not what was approved", remove_mark);
    assert_objection(&lines, "not what was approved", |event| {
        set(event, PUBLISHED, "p", ["change", "restsOn"], 2)
    });
}

#[test]
fn activation_over_unfinished_change_has_the_approved_value() {
    let mut world = start();
    let mut settings = world.namespace("/payments").expect("a namespace").settings.clone();
    let rules = r#"{"rollout":{"stages":[{"name":"canary","readers":["key:canary"]}]}}"#;
    settings.labels.insert(SAFEGUARDS_LABEL.to_owned(), rules.to_owned());
    let declaration = world.declaration_with_settings("root", "/payments", "payments", settings);
    world.apply_declaration(&declaration).expect("a rollout");
    approved(&mut world, "s", &["rate"], "0", standby());
    approved(&mut world, "p", &["rate"], "2", PublishingOptions::default());
    let id = activate(&mut world, "s");
    assert_eq!(marks(&world), [1]);
    let (lines, other) = (valid_export(&world, 3), other_digest());
    assert_objection(&lines, "not what was approved", remove_mark);
    assert_objection(
        &lines,
        "not what was approved",
        edit(PUBLISHED, &id, "/change/newDigest", &other),
    );
}

/// Takes step `number` of a random history. `choice` picks the keys of a new request, or an earlier request.
fn take_step(world: &mut World, number: u8, action: u8, choice: u8) {
    world.now = seconds(i64::from(number) * 10);
    let (new, text) = (format!("n{number}"), format!("10{number}"));
    let earlier = format!("n{}", number.saturating_sub(choice + 1));
    let keys = [BOTH, &BOTH[..1], &BOTH[1..]][usize::from(choice % 3)];
    // The nodes refuse many steps on earlier requests, which leaves no event.
    match action {
        0 => approved(world, &new, keys, &text, undoable()),
        1 | 2 => approved(world, &new, keys, &text, expiring()),
        3 => submit(world, &new, keys, &text, undoable()),
        4 => _ = world.approve("bob", &earlier),
        5 => {
            _ = world.apply(Command::PublishWaiting(PublishWaiting {
                request_id: request_id(&earlier),
                refusal: None,
                verdict: None,
            }));
        }
        6 => {
            _ = world.apply(Command::ActivateStandby(ActivateStandby {
                actor: caller("carol"),
                request_id: request_id("s"),
                duration: None,
                is_end: choice > 3,
                comment: None,
                verdict: None,
            }));
        }
        _ => _ = world.review("carol", &earlier, Decision::Undo),
    }
}

proptest! {
    #![proptest_config(ProptestConfig {
        rng_seed: RngSeed::Fixed(first_seed()),
        cases: 128,
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn overlapping_changes_verify_across_the_upgrade(
        steps in prop::collection::vec((0..16_u8, 0..8_u8), 60),
        upgrade in 0..20_u8,
        version in 5..=NEWEST_VERSION,
    ) {
        // Version 4 has temporary changes without layers, and they must survive the upgrade.
        let mut world = start_at(4);
        approved(&mut world, "s", &["rate"], "0", standby());
        for (number, (action, choice)) in (0_u8..).zip(steps) {
            if number == upgrade {
                world.raise_version(version);
            }
            take_step(&mut world, number, action, choice);
        }
        assert_valid(&verify_lines(&export(&world, |_| true), None));
        let mut stubbed = export(&world, |event| rests_on(event).is_none());
        stubbed[0] = stubbed[0].replace(r#""filtered":false"#, r#""filtered":true"#);
        assert_valid(&verify_lines(&stubbed, None));
        beneath::assert_no_objection_if_unknown(&world);
    }
}
