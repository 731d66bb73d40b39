//! The verifiers must count unreviewed requests, and the independent one must spare them nothing but approvals.

mod history;

use std::io::Write as _;
use std::process::Stdio;

use confman_core::proposal::{Command, ResetTime};
use confman_core::publish_request::{Decision, PublishingOptions};
use confman_testing::builders::{caller, seconds, workflow};
use confman_testing::world::World;
use serde_json::Value;

use self::history::Step::{Activate, EnableReview, Govern, Review, Submit, Wait};
use self::history::{History, OWNER, Step, expiring, standby};
pub(crate) use self::history::{any_history, play};
use crate::{APPROVED, PUBLISHED, assert_counts, assert_valid, export, forge, other_digest, verify_lines};

const UNREVIEWED: &str = "config.unreviewed";

fn with_owner(steps: &[Step]) -> World {
    play(&History {
        has_owner: true,
        steps: steps.to_vec(),
    })
}

#[track_caller]
fn assert_objection(world: &World, reason: &str, change: impl FnMut(&mut Value) -> bool) {
    let forged = forge(&export(world, |_| true), change);
    let objections = format!("{:?}", verify_lines(&forged, None).objections);
    assert!(objections.contains(reason), "{reason:?} in {objections}");
}

/// Overwrites the member at `pointer` in the events with this action.
fn edit<'a>(action: &'a str, pointer: &'a str, text: &'a str) -> impl FnMut(&mut Value) -> bool + 'a {
    move |event: &mut Value| {
        if event["action"] == action {
            *event.pointer_mut(pointer).expect("a member") = text.into();
        }
        true
    }
}

fn without_owner() -> impl FnMut(&mut Value) -> bool {
    edit("cluster.initialised", "/comment", "nothing")
}

#[test]
fn content_change_set_and_expiry_are_checked() {
    let world = with_owner(&[Submit(OWNER, expiring()), Wait(0), Wait(60)]);
    assert_counts(&world, "/payments", 0, 1);
    let (other, early) = (other_digest(), seconds(59).to_string());
    assert_objection(
        &world,
        "not what was approved",
        edit(UNREVIEWED, "/change/newDigest", &other),
    );
    assert_objection(&world, "only a part", |event| event["workflow"]["setPosition"] != 2);
    assert_objection(&world, "before it expires", edit("config.rolled-back", "/time", &early));
    assert_objection(&world, "0 approvals of 1", edit(UNREVIEWED, "/action", PUBLISHED));
}

#[test]
fn standby_change_is_available_at_once_to_people() {
    let world = with_owner(&[Submit("bob", standby()), Activate(OWNER, 0), Wait(60)]);
    assert_counts(&world, "/payments", 0, 1);
    assert_objection(&world, "by a machine", without_owner());
}

#[test]
fn request_that_returned_to_review_needs_another_person() {
    let world = with_owner(&[
        Submit("bob", PublishingOptions::default()),
        Govern(OWNER, Some(workflow(1)), "bob"),
        Wait(0),
        Review(OWNER, 0, Decision::Approve),
    ]);
    assert_counts(&world, "/payments", 1, 0);
    assert_objection(&world, "needed approvals", edit(PUBLISHED, "/action", UNREVIEWED));
    assert_objection(
        &world,
        "approves what they made",
        edit(APPROVED, "/actor/principal", "user:bob"),
    );
    assert_objection(&world, "is no person", without_owner());
}

#[test]
fn owner_governs_and_is_a_person_only_until_review_is_on() {
    let world = with_owner(&[
        EnableReview,
        Wait(0),
        Submit("ada", PublishingOptions::default()),
        Review("bob", 0, Decision::Approve),
    ]);
    assert_counts(&world, "/payments", 1, 1);
    assert_objection(&world, "while review is on", without_owner());
    assert_objection(
        &world,
        "is no person",
        edit(APPROVED, "/actor/principal", "user:system:admin"),
    );
    assert_objection(&world, "while review is on", |event| {
        if event["action"] == "namespace.created" {
            event["action"] = "namespace.updated".into();
            event["actor"]["principal"] = "user:system:confman-node".into();
            event["comment"] = "review is on".into();
        }
        true
    });
}

/// Only an owner can do this alone.
fn with_time_reset_by_owner() -> World {
    let mut world = with_owner(&[Submit(OWNER, PublishingOptions::default()), Wait(7200)]);
    world.now = seconds(100);
    let (actor, time) = (caller(OWNER), world.now);
    world
        .apply(Command::ResetTime(ResetTime { actor, time }))
        .expect("a reset");
    world
}

#[test]
fn owner_alone_resets_the_time() {
    let world = with_time_reset_by_owner();
    assert_counts(&world, "/payments", 0, 1);
    assert_objection(&world, "is earlier than", without_owner());
}

/// Gives the first event the comment `first`, and lets `actor` name `successor` as the owner in the second.
fn succession<'a>(first: &'a str, actor: &'a str, successor: &'a str) -> impl FnMut(&mut Value) -> bool + 'a {
    move |event: &mut Value| {
        if event["action"] == "cluster.initialised" {
            event["comment"] = first.into();
        } else if event["action"] == "namespace.created" {
            event["action"] = "namespace.updated".into();
            event["resource"]["namespace"] = "/".into();
            event["actor"]["principal"] = actor.into();
            event["comment"] = format!("review is off: user:{successor} owns the cluster").into();
        }
        true
    }
}

#[test]
fn only_the_nodes_name_a_successor_and_only_while_review_is_off() {
    let world = with_time_reset_by_owner();
    let (nodes, lost) = ("user:system:confman-node", "review is off: user:lost owns the cluster");
    let inherited = forge(&export(&world, |_| true), succession(lost, nodes, OWNER));
    assert_valid(&verify_lines(&inherited, None));

    let former = format!("review is off: user:{OWNER} owns the cluster");
    assert_objection(&world, "is earlier than", succession(&former, nodes, "zoe"));
    assert_objection(&world, "is earlier than", succession(lost, "user:eve", OWNER));
    for reason in ["names an owner while review is on", "is earlier than"] {
        assert_objection(&world, reason, succession("nothing", nodes, OWNER));
    }
}

fn printed_report(lines: &[String]) -> String {
    let mut command = std::process::Command::new(env!("CARGO_BIN_EXE_audit-verifier"));
    command.arg("-").stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut verifier = command.spawn().expect("the verifier starts");
    let mut input = verifier.stdin.take().expect("a pipe");
    writeln!(input, "{}", lines.join("\n")).expect("the verifier reads");
    drop(input);
    let output = verifier.wait_with_output().expect("the verifier ends");
    String::from_utf8(output.stdout).expect("text")
}

#[test]
fn hidden_unreviewed_requests_are_not_reported_as_zero() {
    let world = with_owner(&[Submit(OWNER, PublishingOptions::default()), Wait(0)]);
    let whole = printed_report(&export(&world, |_| true));
    assert!(whole.contains("unreviewed requests: 1\n"), "{whole}");
    let partial = printed_report(&export(&world, |event| event.workflow.is_none()));
    assert!(!partial.contains(" 0 unreviewed"), "{partial}");
    for expected in ["unreviewed requests: an unknown number", "export / as a root admin"] {
        assert!(partial.contains(expected), "{partial}");
    }
}
