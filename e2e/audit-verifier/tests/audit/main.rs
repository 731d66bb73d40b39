//! The verifier must accept the export of any history, and reject every export that is altered or breaks a rule.

mod admin_recovery;
mod comments;
mod erasures;
mod pull_requests;
mod recursive_deletion;
mod temporary;
mod undo;
mod unknown;
mod unreviewed;
mod workflows;

use confman_api::audit::{AuditBegin, AuditEnd, AuditLine};
use confman_audit_verifier::{Anchor, Report, verify};
use confman_core::access::Role;
use confman_core::audit::{AuditAction, AuditEvent, AuditKind, VerifiedChain};
use confman_core::digest::Digest;
use confman_core::ids::NamespacePath;
use confman_testing::acts::any_history;
use confman_testing::alter::{TamperedExport, edits, moves, rechained, rehash};
use confman_testing::builders::{UNREVIEWED, cluster_id, governance, path, seconds, spec, workflow};
use confman_testing::seeds::first_seed;
use confman_testing::world::World;
use confman_testing::{acts, history};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use serde_json::Value;

/// Exports the audit log of `world`; events for which `is_shown` is false become hidden stubs.
fn export(world: &World, is_shown: impl Fn(&AuditEvent) -> bool) -> Vec<String> {
    let (events, head) = (world.state.audit(), world.audit_head());
    let hidden = events.iter().filter(|event| !is_shown(event)).count() as u64;
    let begin = AuditLine::Begin(AuditBegin {
        format: AuditBegin::FORMAT,
        cluster_id: cluster_id("c1"),
        namespace: NamespacePath::root(),
        filtered: false,
        all_versions: false,
    });
    let shown = events.iter().map(|event| {
        if is_shown(event) {
            AuditLine::Event(Box::new(event.clone()))
        } else {
            AuditLine::Hidden(event.to_stub())
        }
    });
    let end = AuditLine::End(AuditEnd {
        count: head.count,
        hidden,
        hash: head.hash,
    });
    let lines = [begin].into_iter().chain(shown).chain([end]);
    let text = |line: AuditLine| {
        let mut bytes = Vec::new();
        line.write(&mut bytes).expect("a line is written");
        let text = String::from_utf8(bytes).expect("JSON is text");
        text.trim_end().to_owned()
    };
    lines.map(text).collect()
}

fn verify_lines(lines: &[String], anchor: Option<&Anchor>) -> Report {
    let text = lines.join("\n") + "\n";
    verify(text.as_bytes(), anchor).expect("memory can be read")
}

/// A history with reviewed, superseded, rejected, withdrawn and unreviewed changes in two namespaces.
fn sample_world() -> World {
    let mut world = World::with_payments(workflow(2));
    let roles: &[(Role, &[&str])] = &[(Role::Editor, &["ada"]), (Role::Publisher, &["bob", "carol"])];
    world
        .declare("root", "/other", "other", governance(roles))
        .expect("a declaration");
    for (at, id) in [(10, "r1"), (20, "r2"), (30, "r3"), (40, "r4")] {
        world.now = seconds(at);
        let mut request_spec = spec("payments", "rate", id);
        request_spec.reason = Some(format!("\"{id}\" \u{1f980} \u{7}\n"));
        request_spec.on_behalf_of = ["eve".to_owned()].into();
        world.submit_spec("ada", id, request_spec).expect("a submission");
    }
    world.now = seconds(50);
    world.approve("bob", "r1").expect("an approval");
    world.approve("carol", "r1").expect("the last approval");
    world.approve("bob", "r2").expect("supersedes");
    world.reject("bob", "r3").expect("a rejection");
    world.object_deleted("r4").expect("a withdrawal");
    world.now = seconds(60);
    world.submit("eve", "r5", "5").expect("a submission");
    world.approve("bob", "r5").expect("an approval");
    world.approve("dan", "r5").expect("the last approval");
    world
}

fn full_export() -> Vec<String> {
    export(&sample_world(), |_| true)
}

fn assert_valid(report: &Report) {
    assert_eq!(report.objections, [], "nothing is wrong");
    assert_eq!(report.only_hashed, 0, "every event is understood");
    assert!(report.has_end);
}

/// Checks the counts of requests, and that the export is valid, also with only the events of the namespace `shown`.
#[track_caller]
fn assert_counts(world: &World, shown: &str, reviewed: u64, unreviewed: u64) {
    let report = verify_lines(&export(world, |_| true), None);
    assert_valid(&report);
    assert_eq!((report.judged, report.unreviewed_requests), (reviewed, unreviewed));

    let mut chain = VerifiedChain::default();
    for event in world.state.audit() {
        chain.push(event).expect("an intact chain");
    }
    assert_eq!(chain.unreviewed_requests(), unreviewed);

    let partial = export(world, |event| event.resource.namespace == path(shown));
    assert_valid(&verify_lines(&partial, None));
}

fn assert_detected(altered: &TamperedExport) {
    let report = verify_lines(&altered.lines, None);
    assert!(!report.objections.is_empty(), "{} is not detected", altered.what);
}

#[test]
fn unaltered_export_is_valid() {
    let report = verify_lines(&full_export(), None);
    assert_valid(&report);
    assert_eq!((report.judged, report.unreviewed, report.unjudged), (2, 0, 0));
    assert_eq!((report.events, report.hidden), (full_export().len() as u64 - 2, 0));
}

#[test]
fn every_event_edit_is_detected() {
    let altered = edits(&full_export());
    assert!(altered.len() > 500, "{} edits", altered.len());
    altered.iter().for_each(assert_detected);
}

#[test]
fn every_drop_insertion_and_move_is_detected() {
    moves(&full_export()).iter().for_each(assert_detected);
}

#[test]
fn partial_export_is_valid_and_tamper_evident() {
    let lines = export(&sample_world(), |event| event.resource.namespace == path("/payments"));
    let report = verify_lines(&lines, None);
    assert_valid(&report);
    assert_eq!((report.hidden, report.judged), (2, 2));
    let text = lines.concat();
    assert!(!text.contains("/other") && text.contains("/payments"), "nothing leaks");
    moves(&lines).iter().for_each(assert_detected);
    edits(&lines).iter().for_each(assert_detected);
}

#[test]
fn truncation_is_detected_by_end_line_or_anchor() {
    let lines = full_export();
    let head = sample_world().audit_head();
    let anchor = Anchor {
        count: head.count,
        hash: head.hash.to_string(),
    };
    assert_valid(&verify_lines(&lines, Some(&anchor)));
    for end in 1..lines.len() {
        let cut = &lines[..end];
        let report = verify_lines(cut, None);
        assert!(!report.has_end, "cut behind line {end}");
        let missing = verify_lines(cut, Some(&anchor)).objections;
        let is_whole = end + 1 == lines.len();
        assert_eq!(missing.is_empty(), is_whole, "cut behind line {end}");
    }
    let mut edited = lines.clone();
    edited[1] = edited[1].replace("cluster.initialised", "namespace.created");
    let rewritten = rechained(&edited);
    assert_valid(&verify_lines(&rewritten, None));
    let anchored = verify_lines(&rewritten, Some(&anchor));
    assert!(!anchored.objections.is_empty(), "the anchor exposes a rebuilt chain");
}

fn documented_blocks(language: &str) -> Vec<String> {
    let page = include_str!("../../../../docs/reference/audit-format.md");
    let opening = format!("```{language}\n");
    let blocks = page.split(opening.as_str()).skip(1);
    let body = |block: &str| block.split("```").next().unwrap_or_default().trim_end().to_owned();
    blocks.map(body).collect()
}

#[test]
fn documented_example_verifies_with_documented_hashes() {
    let [example] = documented_blocks("jsonl").try_into().expect("one example");
    let lines: Vec<String> = example.lines().map(str::to_owned).collect();
    let report = verify_lines(&lines, None);
    assert_valid(&report);
    assert_eq!((report.events, report.hidden, report.judged), (6, 1, 1));
    let [canonical] = documented_blocks("json").try_into().expect("one canonical form");
    let third: Value = serde_json::from_str(&lines[2]).expect("an event");
    assert_eq!(third["hash"], Digest::of(canonical.as_bytes()).to_string());
    let fourth: Value = serde_json::from_str(&lines[3]).expect("a stub");
    assert_eq!(fourth["hidden"]["previousHash"], third["hash"]);
}

#[test]
fn every_kind_is_documented() {
    let page = include_str!("../../../../docs/reference/audit-format.md");
    for kind in AuditKind::known() {
        let is_action = serde_json::from_value::<AuditAction>(kind.to_string().into()).is_ok();
        assert!(is_action || page.contains(&format!("`{kind}`")), "{kind}");
    }
}

/// Edits or drops events (`change` returns `false` to drop), then renumbers and rechains them, so that only the rules
/// can detect the forgery.
fn forge(lines: &[String], mut change: impl FnMut(&mut Value) -> bool) -> Vec<String> {
    let mut kept = Vec::new();
    let (mut index, mut seq) = (0, 0);
    for line in lines {
        let mut event: Value = serde_json::from_str(line).expect("a line is JSON");
        if event.get("action").is_some() {
            if !change(&mut event) {
                continue;
            }
            let at = event["position"]["index"].as_u64().expect("an index");
            seq = if at == index { seq + 1 } else { 0 };
            index = at;
            event["seq"] = seq.into();
            event["id"] = format!("evt_{index}_{seq}").into();
            event = rehash(event);
        }
        kept.push(event.to_string());
    }
    rechained(&kept)
}

fn is_event(event: &Value, action: &str, id: &str) -> bool {
    event["action"] == action && event["workflow"]["requestId"] == id
}

/// Overwrites a field of `event` if it has this action and request ID. Returns `true`, so that [`forge`] keeps it.
fn set(event: &mut Value, action: &str, id: &str, path: [&str; 2], value: impl Into<Value>) -> bool {
    if is_event(event, action, id) {
        event[path[0]][path[1]] = value.into();
    }
    true
}

fn other_digest() -> String {
    format!("sha256:{}", "5".repeat(64))
}

const APPROVED: &str = "request.approved";
const PUBLISHED: &str = "config.published";

/// A forgery's description, the expected objection, and the edit by an attacker who can rewrite the whole export.
type Forgery = (&'static str, &'static str, fn(&mut Value) -> bool);

const FORGERIES: &[Forgery] = &[
    (
        "an approval is taken out",
        "took effect with 1 approvals of 2",
        |event| !(is_event(event, APPROVED, "r1") && event["actor"]["principal"] == "user:bob"),
    ),
    (
        "both approvals are one person's",
        "took effect with 1 approvals of 2",
        |event| set(event, APPROVED, "r1", ["actor", "principal"], "user:bob"),
    ),
    (
        "both approvals are by one login",
        "took effect with 1 approvals of 2",
        |event| set(event, APPROVED, "r1", ["actor", "login"], "user:deputy"),
    ),
    ("the requester approves", "approves what they made", |event| {
        set(event, APPROVED, "r1", ["actor", "principal"], "user:ada")
    }),
    ("a contributor approves", "approves what they made", |event| {
        set(event, APPROVED, "r1", ["actor", "principal"], "user:eve")
    }),
    (
        "a contributor approves by another name",
        "approves what they made",
        |event| set(event, APPROVED, "r1", ["actor", "login"], "user:eve"),
    ),
    ("a robot approves", "is no person", |event| {
        set(event, APPROVED, "r5", ["actor", "principal"], "serviceaccount:ci/bot")
    }),
    ("other content is approved", "about other content", |event| {
        set(event, APPROVED, "r5", ["workflow", "digest"], other_digest())
    }),
    ("other content is published", "not what was approved", |event| {
        set(event, PUBLISHED, "r5", ["change", "newDigest"], other_digest())
    }),
    (
        "fewer approvals are asked for at the end",
        "took effect with 1 approvals of 2",
        |event| {
            if is_event(event, PUBLISHED, "r1") {
                event["workflow"]["requiredApprovals"] = 1.into();
            }
            !(is_event(event, APPROVED, "r1") && event["actor"]["principal"] == "user:carol")
        },
    ),
    ("a rejected request is published", "which had ended", |event| {
        set(event, PUBLISHED, "r5", ["workflow", "requestId"], "r3")
    }),
    ("nobody asked", "which nobody submitted", |event| {
        !is_event(event, "request.submitted", "r5")
    }),
    ("it belongs to no request", "belongs to no request", |event| {
        if is_event(event, PUBLISHED, "r5") {
            event.as_object_mut().expect("an object").remove("workflow");
        }
        true
    }),
    ("a version is left out", "after version 1", |event| {
        set(event, PUBLISHED, "r5", ["change", "newVersion"], 3)
    }),
    ("a version is used again", "after version 1", |event| {
        set(event, PUBLISHED, "r5", ["change", "newVersion"], 1)
    }),
    (
        "the first publication is taken out",
        "makes version 2 after version 0",
        |event| !is_event(event, PUBLISHED, "r1"),
    ),
    ("a machine asks for one approval", "too few", |event| {
        if event["workflow"]["requestId"] == "r5" {
            event["workflow"]["requiredApprovals"] = 1.into();
        }
        if is_event(event, "request.submitted", "r5") {
            event["actor"]["principal"] = "key:robot".into();
        }
        true
    }),
];

#[test]
fn rechained_forgery_is_detected_by_rules() {
    let lines = full_export();
    assert_valid(&verify_lines(&forge(&lines, |_| true), None));
    for (what, expected, change) in FORGERIES {
        let report = verify_lines(&forge(&lines, change), None);
        let objections = &report.objections;
        let is_reported = objections.iter().any(|objection| objection.what.contains(expected));
        assert!(is_reported, "{what}: {objections:?}");
    }
}

#[test]
fn unreviewed_writes_are_counted_separately() {
    let mut world = World::with_payments(UNREVIEWED);
    world.put("bob", "1").expect("a write");
    world.put("bob", "2").expect("a write");
    let report = verify_lines(&export(&world, |_| true), None);
    assert_valid(&report);
    assert_eq!((report.judged, report.unreviewed), (0, 2));
}

proptest! {
    // Failing histories are printed, not persisted: tests write no files. `PROPTEST_CASES` sets the number of cases.
    #![proptest_config(ProptestConfig {
        rng_seed: RngSeed::Fixed(first_seed()),
        failure_persistence: None,
        ..ProptestConfig::with_cases(cases())
    })]

    #[test]
    fn random_history_is_valid_and_alterations_are_detected(
        history in any_history(),
        hidden in 0..4_usize,
        which in any::<prop::sample::Index>(),
    ) {
        let world = history::play(&history);
        let shown = |event: &AuditEvent| {
            acts::NAMESPACES.get(hidden).is_none_or(|(at, _)| event.resource.namespace != path(at))
        };
        let lines = export(&world, shown);
        let report = verify_lines(&lines, None);
        prop_assert_eq!(&report.objections, &[]);
        prop_assert_eq!(report.only_hashed, 0);
        let reviewed_actions = [
            AuditAction::ConfigPublished,
            AuditAction::EntryDescribed,
            AuditAction::IdentityUpdated,
            AuditAction::NamespaceUpdated,
        ];
        // A change set is one decision.
        let is_reviewed = |event: &AuditEvent| {
            reviewed_actions.contains(&event.action)
                && event.workflow.as_ref().is_some_and(|workflow| workflow.set_position.unwrap_or(1) == 1)
        };
        let reviewed = world.state.audit().iter().filter(|event| is_reviewed(event) && shown(event));
        prop_assert_eq!(report.judged, reviewed.count() as u64);
        let altered = moves(&lines);
        let altered = which.get(&altered);
        prop_assert!(!verify_lines(&altered.lines, None).objections.is_empty(), "{}", altered.what);
    }
}

fn cases() -> u32 {
    let wanted = std::env::var("PROPTEST_CASES").ok();
    wanted.and_then(|cases| cases.parse().ok()).unwrap_or(64)
}
