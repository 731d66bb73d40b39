//! The verifier must accept valid undos and scheduled publications, and reject forged ones even if the chain was
//! rebuilt.

use confman_core::ids::Period;
use confman_core::proposal::{Command, FailedRollout, MoveRollout, RolloutStep, UndoRollout};
use confman_core::publish_request::{Decision, PublishingOptions, RequestSpec};
use confman_core::rollout::Batch;
use confman_testing::alter::rechained;
use confman_testing::builders::{path, seconds, spec, value, workflow};
use confman_testing::world::World;

use crate::{assert_valid, export, verify_lines};

/// An export in which `r2` changes two keys at 100 s and ada undoes it at 110 s, in the last two events.
fn export_with_undo() -> Vec<String> {
    let mut world = World::with_request(workflow(1));
    world.approve("bob", "r1").expect("an approval");
    let request_spec = RequestSpec {
        more: spec("", "limit", "7").changes().collect(),
        options: PublishingOptions {
            undo_window: Some(Period::parse("1d1m").expect("a duration")),
            auto_undo: false,
            publish_at: Some(seconds(100)),
            ..PublishingOptions::default()
        },
        ..spec("payments", "rate", "2")
    };
    world.submit_spec("ada", "r2", request_spec).expect("a submission");
    world.approve("bob", "r2").expect("an approval");
    world.now = seconds(100);
    world.review("bob", "r2", Decision::Publish).expect("it is due");
    world.now = seconds(110);
    world.review("ada", "r2", Decision::Undo).expect("an undo");
    export(&world, |_| true)
}

#[track_caller]
fn assert_objection(lines: &[String], reason: &str) {
    let objections = format!("{:?}", verify_lines(&rechained(lines), None).objections);
    assert!(objections.contains(reason), "{reason:?} in {objections}");
}

#[test]
fn undo_must_be_exact_approved_inverse() {
    let lines = export_with_undo();
    assert_valid(&verify_lines(&lines, None));
    let replaced = |action: &str, from: &str, to: &str| -> Vec<String> {
        let edit = |line: &String| {
            if line.contains(action) {
                line.replace(from, to)
            } else {
                line.clone()
            }
        };
        lines.iter().map(edit).collect()
    };
    let (time, digest) = (|at| seconds(at).to_string(), |text| value(text).digest().to_string());
    let undo = |from: &str, to: &str| replaced("config.rolled-back", from, to);
    assert_objection(&undo(&time(110), &time(100 + 86_460)), "after its undo window");
    assert_valid(&verify_lines(&rechained(&undo(&time(110), &time(100 + 86_459))), None));
    assert_objection(&undo(&digest("1"), &digest("666")), "with another value");
    assert_objection(&undo("\"newVersion\":3", "\"newVersion\":4"), "after a later version");
    assert_objection(&undo("user:ada", "user:system:confman-courier"), "without autoUndo");
    assert_objection(&undo("\"r2\"", "\"r1\""), "has no undo for");
    assert_objection(&replaced("\"r2\"", "1d1m", "7d"), "not what was approved");
    let at = |second| format!("\"time\":\"{}\"", time(second));
    assert_objection(&replaced("config.published", &at(100), &at(99)), "before its publishAt");

    let last = lines.len() - 2;
    let mut half = lines.clone();
    half.remove(last);
    assert_objection(&half, "r2");
    let mut twice = lines.clone();
    twice.insert(last + 1, lines[last].clone());
    assert_objection(&twice, "has no undo for");
}

#[test]
fn only_operator_undoes_late_and_not_after_a_successful_rollout() {
    let mut world = World::with_payments(workflow(1));
    let mut settings = world.namespace("/payments").expect("a namespace").settings.clone();
    let rules = r#"{"rollout":{"stages":[{"name":"canary","readers":["key:canary"]}]}}"#;
    settings
        .labels
        .insert("confman.io/safeguards".to_owned(), rules.to_owned());
    let declaration = world.declaration_with_settings("root", "/payments", "payments", settings);
    world.apply_declaration(&declaration).expect("a rollout");
    let mut request_spec = spec("payments", "rate", "2");
    request_spec.options.undo_window = Period::parse("1m").ok();
    request_spec.options.auto_undo = true;
    world.submit_spec("ada", "r1", request_spec).expect("a submission");
    world.approve("bob", "r1").expect("an approval");
    let request = world.request("r1").expect("a request");
    let cause = "the canary crashes".to_owned();
    for step in [RolloutStep::Start, RolloutStep::Fail { cause: cause.clone() }] {
        let owner = world.namespace("/payments").expect("a namespace");
        let revision = owner.active_rollout().expect("a rollout").revision;
        let changes = request.published_index().into_iter().collect();
        let command = MoveRollout {
            namespace: path("/payments"),
            revision,
            step,
            batch: Some(Batch { revision, changes }),
        };
        world.apply(Command::MoveRollout(command)).expect("it moves");
    }
    world.now = seconds(1000);
    let undo = UndoRollout {
        request_id: request.id,
        rollout: FailedRollout {
            namespace: path("/payments"),
            digest: request.digest,
            cause,
        },
        verdict: None,
    };
    world.apply(Command::UndoRollout(undo)).expect("a late undo");
    let lines = export(&world, |_| true);
    assert_valid(&verify_lines(&lines, None));
    let times = [1000, 700_000].map(|at| seconds(at).to_string());
    for (from, to) in [
        ("rollout failed:", "rollout succeeded:"),
        ("user:system:confman-courier", "user:ada"),
        (times[0].as_str(), times[1].as_str()),
    ] {
        let forged: Vec<_> = lines.iter().map(|line| line.replace(from, to)).collect();
        assert_objection(&forged, "after its undo window");
    }
}
