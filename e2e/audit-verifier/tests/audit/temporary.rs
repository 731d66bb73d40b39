//! The verifier must accept expiries, activations and requests that follow later versions, and reject forged ones even
//! if the chain was rebuilt.

mod layers;
mod time_reset;

use confman_core::cluster::NEWEST_VERSION;
use confman_core::ids::{Period, StandbyName};
use confman_core::proposal::{ActivateStandby, Command, PublishWaiting};
use confman_core::publish_request::{Decision, PublishingOptions, RequestSpec};
use confman_testing::builders::{caller, request_id, seconds, spec, value, workflow};
use confman_testing::world::World;
use serde_json::Value;

use crate::{APPROVED, PUBLISHED, assert_valid, export, forge, is_event, other_digest, set, verify_lines};

const ROLLED_BACK: &str = "config.rolled-back";
const BOTH: &[&str] = &["rate", "limit"];

/// A cluster in which `rate` is 1 and `limit` does not exist.
fn start() -> World {
    start_at(NEWEST_VERSION)
}

fn start_at(version: u16) -> World {
    let mut world = World::with_payments_at(version, workflow(1));
    world.submit("ada", "r1", "1").expect("a submission");
    world.approve("bob", "r1").expect("an approval");
    world
}

fn submit(world: &mut World, id: &str, keys: &[&str], text: &str, options: PublishingOptions) {
    let change = |name: &&str| spec("", name, text).changes().next();
    let requested = RequestSpec {
        more: keys[1..].iter().filter_map(change).collect(),
        options,
        ..spec("payments", keys[0], text)
    };
    world.submit_spec("ada", id, requested).expect("a submission");
}

fn approved(world: &mut World, id: &str, keys: &[&str], text: &str, options: PublishingOptions) {
    submit(world, id, keys, text, options);
    world.approve("bob", id).expect("an approval");
}

fn expiring() -> PublishingOptions {
    PublishingOptions {
        urgent: true,
        expires_after: Some(Period::from_secs(60)),
        ..PublishingOptions::default()
    }
}

fn standby() -> PublishingOptions {
    PublishingOptions {
        standby: Some(StandbyName::parse("off").expect("a name")),
        available_for: Some(Period::from_secs(1000)),
        ..expiring()
    }
}

fn trigger(world: &mut World, id: &str, second: i64) {
    world.now = seconds(second);
    let command = PublishWaiting {
        request_id: request_id(id),
        refusal: None,
        verdict: None,
    };
    world
        .apply(Command::PublishWaiting(command))
        .expect("the leader's step");
}

/// Activates the standby change `id` for 30 s, and returns the ID of the activation.
fn activate(world: &mut World, id: &str) -> String {
    let command = ActivateStandby {
        actor: caller("carol"),
        request_id: request_id(id),
        duration: Some(Period::from_secs(30)),
        is_end: false,
        comment: None,
        verdict: None,
    };
    world.apply(Command::ActivateStandby(command)).expect("an activation");
    let request = world.request(id).expect("a standby change");
    request.last_activation().expect("an activation").to_string()
}

#[track_caller]
fn valid_export(world: &World, judged: u64) -> Vec<String> {
    let lines = export(world, |_| true);
    let report = verify_lines(&lines, None);
    assert_valid(&report);
    assert_eq!((report.judged, report.unjudged), (judged, 0));
    lines
}

#[track_caller]
fn assert_objection(lines: &[String], reason: &str, change: impl FnMut(&mut Value) -> bool) {
    let objections = format!("{:?}", verify_lines(&forge(lines, change), None).objections);
    assert!(objections.contains(reason), "{reason:?} in {objections}");
}

/// Overwrites the member at `pointer` in the events with this action and request ID.
fn edit<'a>(action: &'a str, id: &'a str, pointer: &'a str, text: &'a str) -> impl FnMut(&mut Value) -> bool + 'a {
    move |event: &mut Value| {
        if is_event(event, action, id) {
            *event.pointer_mut(pointer).expect("a member") = text.into();
        }
        true
    }
}

#[test]
fn expiry_restores_every_key_and_not_early() {
    let mut world = start();
    approved(&mut world, "t", BOTH, "2", expiring());
    trigger(&mut world, "t", 60);
    let lines = valid_export(&world, 2);
    let (early, other) = (seconds(59).to_string(), other_digest());
    assert_objection(&lines, "before it expires", edit(ROLLED_BACK, "t", "/time", &early));
    assert_objection(&lines, "with another value", |event| {
        set(event, ROLLED_BACK, "t", ["change", "newDigest"], other.as_str())
    });
    assert_objection(&lines, "only a part", |event| {
        !(is_event(event, ROLLED_BACK, "t") && event["resource"]["key"] == "limit")
    });
    let longer = edit(PUBLISHED, "t", "/workflow/terms/expiresAfter", "1h");
    assert_objection(&lines, "not what was approved", longer);
}

#[test]
fn expiry_leaves_replaced_keys_alone() {
    let mut world = start();
    approved(&mut world, "t", BOTH, "2", expiring());
    approved(&mut world, "p", &["limit"], "3", PublishingOptions::default());
    let mut partly = world.clone();
    trigger(&mut partly, "t", 60);
    let lines = valid_export(&partly, 3);
    assert_objection(&lines, "after a later version", |event| {
        set(event, ROLLED_BACK, "t", ["resource", "key"], "limit")
            && set(event, ROLLED_BACK, "t", ["change", "newVersion"], 3)
    });

    approved(&mut world, "q", &["rate"], "3", PublishingOptions::default());
    trigger(&mut world, "t", 60);
    let lines = valid_export(&world, 4);
    assert_objection(&lines, "temporary values are live", |event| {
        !is_event(event, PUBLISHED, "q")
    });
}

#[test]
fn undo_never_restores_a_temporary_value_before_version_five() {
    let undoable = PublishingOptions {
        undo_window: Some(Period::from_secs(60)),
        ..PublishingOptions::default()
    };
    for options in [undoable, expiring()] {
        let mut world = start_at(4);
        approved(&mut world, "t", &["rate"], "2", expiring());
        approved(&mut world, "u", &["rate"], "3", options);
        world.review("carol", "u", Decision::Undo).expect("an undo");
        let (lines, temporary) = (valid_export(&world, 3), value("2").digest().to_string());
        assert_objection(
            &lines,
            "with another value",
            edit(ROLLED_BACK, "u", "/change/newDigest", &temporary),
        );
    }
}

#[test]
fn extended_activation_expires_later() {
    let mut world = start();
    approved(&mut world, "s", BOTH, "2", standby());
    let id = activate(&mut world, "s");
    world.now = seconds(20);
    assert_eq!(activate(&mut world, "s"), id);
    trigger(&mut world, &id, 50);
    valid_export(&world, 2);
}

#[test]
fn activation_needs_an_available_standby_change() {
    for (version, keys) in [4, NEWEST_VERSION]
        .into_iter()
        .flat_map(|it| [(it, &["rate"][..]), (it, BOTH)])
    {
        let mut world = start_at(version);
        approved(&mut world, "s", keys, "2", standby());
        let first = activate(&mut world, "s");
        // From version 6, activating again only extends an activation that has not ended.
        let end = if version >= 6 {
            trigger(&mut world, &first, 30);
            60
        } else {
            30
        };
        let id = activate(&mut world, "s");
        trigger(&mut world, &first, 30);
        trigger(&mut world, &id, end);
        let lines = valid_export(&world, 3);
        let (late, other) = (seconds(1000).to_string(), other_digest());
        for (reason, pointer, text) in [
            ("for longer than was approved", "/workflow/terms/expiresAfter", "61s"),
            ("under another name", "/workflow/terms/standby", "on"),
            ("by a machine", "/actor/principal", "key:robot"),
            ("after its availability", "/time", late.as_str()),
            ("not what was approved", "/change/newDigest", other.as_str()),
            ("which nobody submitted", "/workflow/digest", other.as_str()),
            ("standby change s itself", "/workflow/requestId", "s"),
            ("again", "/workflow/requestId", first.as_str()),
        ] {
            assert_objection(&lines, reason, edit(PUBLISHED, &id, pointer, text));
        }
        assert_objection(&lines, "0 approvals of 1", |event| !is_event(event, APPROVED, "s"));
    }
}

#[test]
fn replaced_standby_change_is_not_activated() {
    let mut world = start();
    approved(&mut world, "old", &["rate"], "2", standby());
    approved(&mut world, "new", &["rate"], "3", standby());
    let id = activate(&mut world, "new");
    let lines = valid_export(&world, 2);
    let digest = world.request("old").expect("a request").digest.to_string();
    assert_objection(
        &lines,
        "which had ended",
        edit(PUBLISHED, &id, "/workflow/digest", &digest),
    );
}

#[test]
fn scheduled_request_follows_requests_but_no_direct_write() {
    let at = |second| PublishingOptions {
        publish_at: Some(seconds(second)),
        ..PublishingOptions::default()
    };
    for keys in [&["rate"][..], BOTH] {
        let mut world = start();
        approved(&mut world, "a", keys, "10", at(100));
        approved(&mut world, "b", keys, "50", at(200));
        trigger(&mut world, "a", 100);
        trigger(&mut world, "b", 200);
        assert_objection(&valid_export(&world, 3), "not what was approved", |event| {
            if is_event(event, PUBLISHED, "a") {
                event["action"] = "config.unreviewed".into();
                event.as_object_mut().expect("an object").remove("workflow");
            }
            true
        });
    }
}

#[test]
fn request_follows_only_temporary_changes_that_ended() {
    let mut world = start();
    submit(&mut world, "p", BOTH, "3", PublishingOptions::default());
    approved(&mut world, "t", &["rate"], "2", expiring());
    trigger(&mut world, "t", 60);
    world.approve("bob", "p").expect("an approval");
    assert_objection(&valid_export(&world, 3), "not what was approved", |event| {
        if is_event(event, ROLLED_BACK, "t") {
            event["workflow"].as_object_mut().expect("an object").remove("terms");
        }
        true
    });
}
