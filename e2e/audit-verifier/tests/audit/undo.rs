//! Undos and schedules convince the verifier; a chain that was made anew around a forged one does not.

use confman_core::ids::Period;
use confman_core::publish_request::{Decision, RequestSpec, Terms};
use confman_testing::alter::rechained;
use confman_testing::builders::{seconds, spec, value, workflow};
use confman_testing::world::World;

use crate::{convinced, export, judge};

/// `r2` changes two keys at 100 s, and ada undoes it at 110 s: the last two events.
fn lines() -> Vec<String> {
    let mut world = World::with_request(workflow(1));
    world.approve("bob", "r1").expect("an approval");
    let asked = RequestSpec {
        more: spec("", "limit", "7").changes().collect(),
        terms: Terms {
            undo_window: Some(Period::parse("1d1m").expect("a duration")),
            auto_undo: false,
            publish_at: Some(seconds(100)),
        },
        ..spec("payments", "rate", "2")
    };
    world.submit_spec("ada", "r2", asked).expect("a submission");
    world.approve("bob", "r2").expect("an approval");
    world.now = seconds(100);
    world.review("bob", "r2", Decision::Publish).expect("it is due");
    world.now = seconds(110);
    world.review("ada", "r2", Decision::Undo).expect("an undo");
    export(&world, |_| true)
}

#[track_caller]
fn objects_to(lines: &[String], reason: &str) {
    let objections = format!("{:?}", judge(&rechained(lines), None).objections);
    assert!(objections.contains(reason), "{reason:?} in {objections}");
}

#[test]
fn only_the_approved_inverse_convinces() {
    let lines = lines();
    convinced(&judge(&lines, None));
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
    objects_to(&undo(&time(110), &time(100 + 86_460)), "after its undo window");
    convinced(&judge(&rechained(&undo(&time(110), &time(100 + 86_459))), None));
    objects_to(&undo(&digest("1"), &digest("666")), "with another value");
    objects_to(&undo("\"newVersion\":3", "\"newVersion\":4"), "after a later version");
    objects_to(&undo("user:ada", "user:system:confman-courier"), "without autoUndo");
    objects_to(&undo("\"r2\"", "\"r1\""), "has no undo for");
    objects_to(&replaced("\"r2\"", "1d1m", "7d"), "not what was approved");
    let at = |second| format!("\"time\":\"{}\"", time(second));
    objects_to(&replaced("config.published", &at(100), &at(99)), "before its publishAt");

    let last = lines.len() - 2;
    let mut half = lines.clone();
    half.remove(last);
    objects_to(&half, "r2");
    let mut twice = lines.clone();
    twice.insert(last + 1, lines[last].clone());
    objects_to(&twice, "has no undo for");
}
