//! The verifier must check an undo beneath a temporary value, and the expiry after it.

use confman_core::publish_request::PublishingOptions;
use confman_testing::alter::rechained;
use confman_testing::world::World;
use serde_json::{Value, json};

use super::{restoring, start, undo, undoable};
use crate::temporary::{BOTH, ROLLED_BACK, approved, assert_objection, expiring, trigger, valid_export};
use crate::{PUBLISHED, assert_valid, export, forge, is_event, other_digest, set, verify_lines};

/// Request `p` writes version 2 of `rate`, and is undone beneath version 3 of `t`, which then expires.
fn undone_and_expired(keys: &[&str]) -> Vec<String> {
    let mut world = start();
    approved(&mut world, "p", keys, "2", undoable());
    approved(&mut world, "t", &["rate"], "3", expiring());
    undo(&mut world, "p");
    trigger(&mut world, "t", 60);
    valid_export(&world, 3)
}

/// Overwrites one member of `change` in the undo beneath the temporary value.
fn with_change(member: &'static str, forged: Value) -> impl FnMut(&mut Value) -> bool {
    move |event: &mut Value| {
        if event.pointer("/change/undoes").is_some() {
            event["change"][member] = forged.clone();
        }
        true
    }
}

/// Checks the export as a verifier that does not know `undoes` would see it.
pub(super) fn assert_no_objection_if_unknown(world: &World) {
    let mut lines = export(world, |_| true);
    for line in &mut lines {
        *line = line.replace("\"undoes\"", "\"unknown\"");
    }
    assert_eq!(verify_lines(&rechained(&lines), None).objections, []);
}

#[test]
fn undo_keeps_the_temporary_value_and_expiry_skips_the_undone_one() {
    let mut lines = undone_and_expired(BOTH);
    lines[0] = lines[0].replace(r#""filtered":false"#, r#""filtered":true,"allVersions":true"#);
    assert_objection(
        &lines,
        "p with another value",
        with_change("newDigest", json!(other_digest())),
    );
    assert_objection(&lines, "p with another value", with_change("restsOn", json!(1)));
    for version in [0, 1, 3, 99] {
        assert_objection(&lines, "p after a later version", with_change("undoes", json!(version)));
    }
    assert_objection(&lines, "t with another value", restoring("t", 2));
    assert_objection(&lines, "is no undo", |event| {
        set(event, PUBLISHED, "t", ["change", "undoes"], 2)
    });
    assert_objection(&lines, "only a part", |event| {
        !(is_event(event, ROLLED_BACK, "p") && event["resource"]["key"] == "limit")
    });
    assert_objection(&lines, "p after a later version", |event| {
        if is_event(event, PUBLISHED, "t") {
            event["workflow"].as_object_mut().expect("an object").remove("terms");
        }
        true
    });
}

#[test]
fn operator_undoes_only_a_direct_write_without_a_request() {
    let by_operator = |event: &mut Value| {
        if is_event(event, ROLLED_BACK, "p") {
            event["actor"] = json!({"principal": "user:system:confman-courier"});
            event.as_object_mut().expect("an object").remove("workflow");
        }
        true
    };
    let (lines, reason) = (undone_and_expired(&["rate"]), "what a direct write replaced");
    assert_objection(&lines, reason, by_operator);
    let direct = forge(&lines, |event| {
        if is_event(event, PUBLISHED, "p") {
            event["action"] = "config.unreviewed".into();
            event.as_object_mut().expect("an object").remove("workflow");
        }
        by_operator(event)
    });
    assert_valid(&verify_lines(&direct, None));
    assert_objection(&direct, reason, with_change("newDigest", json!(other_digest())));
    assert_objection(&direct, reason, with_change("undoes", json!(0)));
    assert_objection(&direct, "t with another value", restoring("t", 2));
}

#[test]
fn expiry_may_leave_out_a_key_that_was_only_hashed() {
    let mut world = start();
    approved(&mut world, "p", &["rate"], "2", undoable());
    approved(&mut world, "t", BOTH, "3", expiring());
    undo(&mut world, "p");
    approved(&mut world, "q", &["rate"], "4", PublishingOptions::default());
    trigger(&mut world, "t", 60);
    valid_export(&world, 4);
    assert_no_objection_if_unknown(&world);
}
