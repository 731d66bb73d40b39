//! One test for each guarantee that users rely on. Most run scenario files; the rest check what scenarios cannot
//! express.

use confman_core::access::Role;
use confman_core::digest::Digest;
use confman_core::effect::{Edit, Effect};
use confman_core::namespace::Governance;
use confman_core::outcome::{Outcome, Rejection};
use confman_core::principal::Principal;
use confman_core::proposal::Command;
use confman_core::publish_request::{Decision, Operation, RequestSpec};
use confman_core::schema::KeyRules;
use confman_core::value::ConfigValue;
use confman_core::verdict::Verdict;
use confman_testing::builders::{
    UNREVIEWED, caller, governance, http_review_command, put_entry_command, result_label, spec, subject, value,
    workflow,
};
use confman_testing::verdicts::verdict_on_views;
use confman_testing::world::{LoggedProposal, World, lineage};

use crate::scenario::{run, run_to_world};
use crate::scenarios;

fn scenario(name: &str) -> String {
    let found = scenarios::all().into_iter().find(|(file, _)| file == name);
    found.expect("a scenario of that name").1
}

fn run_scenarios(names: &[&str]) {
    for name in names {
        assert_eq!(run(name, &scenario(name)), Ok(()));
    }
}

#[test]
fn contributor_cannot_approve_under_any_login_or_role() {
    run_scenarios(&[
        "four-eyes.txt",
        "aliases.txt",
        "on-behalf-of.txt",
        "drafts.txt",
        "machines.txt",
    ]);
}

#[test]
fn approval_of_other_digest_is_rejected() {
    run_scenarios(&["binding.txt", "manual-publish.txt"]);
}

#[test]
fn request_reason_does_not_affect_digest() {
    let mut world = World::with_payments(workflow(2));
    for (id, reason) in [("r1", None), ("r2", Some("in other words"))] {
        let requested = RequestSpec {
            reason: reason.map(str::to_owned),
            ..spec("payments", "rate", "1")
        };
        world.submit_spec("ada", id, requested).expect("a submission");
    }
    let digest = |world: &World, id| world.request(id).expect("a request").digest;
    assert_eq!(digest(&world, "r1"), digest(&world, "r2"));
    world.approve("bob", "r1").expect("an approval");
    world.approve("carol", "r1").expect("the last approval");
    assert_eq!(world.live_version("/payments", "rate").expect("it is live").number, 1);
}

#[test]
fn request_with_changed_base_is_superseded() {
    run_scenarios(&["superseded.txt", "expected-version.txt", "governance-base.txt"]);
}

#[test]
fn schema_violation_is_rejected_on_every_path() {
    run_scenarios(&["verdicts.txt", "schema-on-every-path.txt"]);
}

/// The verdict attached to the last approval in `world` that had one.
fn last_verdict(world: &World) -> Option<Verdict> {
    let carried = |entry: &LoggedProposal| {
        if let Command::ApproveRequest(review) = &entry.proposal.command {
            review.verdict.clone()
        } else {
            None
        }
    };
    world.log.iter().rev().find_map(carried)
}

#[test]
fn schema_edit_outdates_verdict_but_keeps_approvals() {
    let text = scenario("schema-edited.txt");
    let (before, edited) = text.split_once("# A new revision").expect("the schema is edited");
    let old_verdict = last_verdict(&run_to_world("before", before).expect("the scenario passes"));
    let mut world = run_to_world("edited", &format!("{before}# {edited}")).expect("the scenario passes");
    let current_verdict = last_verdict(&world);
    let mut approve = |verdict: Option<Verdict>| {
        let statement = world.review_statement("carol", "pr-4", Decision::Approve);
        let mut command = http_review_command("pr-4", caller("carol"), &statement);
        if let Command::ApproveRequest(review) = &mut command {
            review.verdict = verdict;
        }
        world.apply(command)
    };
    assert_eq!(approve(old_verdict), Err(Rejection::VerdictOutdated), "old schema");
    let passing_verdict = current_verdict.map(|verdict| Verdict {
        violations: Vec::new(),
        ..verdict
    });
    approve(passing_verdict).expect("the last approval");
    let live = world.live_version("/payments", "rate").expect("it is live");
    assert_eq!(
        live.approvers,
        ["bob", "carol"].map(Principal::user),
        "earlier approval"
    );
}

#[test]
fn ancestors_write_outdates_verdict_on_views() {
    let mut world = World::with_payments(UNREVIEWED);
    let validated_write = |world: &World| {
        let mut command = put_entry_command("ann", "/payments", "rate", "2");
        if let Command::PutEntry(write) = &mut command {
            let edit = Edit::single_value(&write.key, Some(&write.value));
            let effect = Effect::compute(&world.state, &lineage(&world.state, &write.namespace), &edit);
            write.verdict = Some(verdict_on_views(world, effect));
        }
        command
    };
    let validated_early = validated_write(&world);
    world
        .apply(put_entry_command("root", "/", "rate", "1"))
        .expect("the ancestor's write");
    assert_eq!(world.apply(validated_early), Err(Rejection::VerdictOutdated));
    world
        .apply(validated_write(&world))
        .expect("the write, validated again");
}

#[test]
fn loosening_needs_approval_under_old_rules() {
    run_scenarios(&[
        "governance-requests.txt",
        "governance-by-object.txt",
        "verdicts.txt",
        "tightening.txt",
    ]);
}

#[test]
fn releasing_namespace_keeps_published_values() {
    run_scenarios(&["release.txt", "claims.txt"]);
}

/// A scenario that takes one value through draft, review and publication, with a webhook target.
const CANARY: &str = "
    at 0 operator initialises c1 admins=root
      => initialised c1 [cluster.initialised]
    at 1 root makes /payments editor=ada publisher=bob,carol hooks=hook
      => declared /payments [namespace.created]
    at 10 ada drafts /payments/rate value=canary
      => drafted [draft.updated]
    at 11 ada asks /payments/rate draft=canary called=r1
      => PendingReview [request.submitted]
    at 12 bob approves r1 http
      => Published 1 [request.approved config.published]
    live /payments rate
      => \"canary\" version 1
";

#[test]
fn audit_events_and_deliveries_contain_no_values() {
    let world = run_to_world("canary", CANARY).expect("the scenario passes");
    let deliveries: Vec<_> = world.state.deliveries().collect();
    assert_eq!(deliveries.len(), 3, "of the request, the approval and the publication");
    let dump = format!("{deliveries:?} {:?}", world.state.audit());
    assert!(!dump.contains("canary"), "{dump}");
}

#[test]
fn rollback_restores_exact_bytes_even_after_deletion() {
    let texts = ["1", "{\"b\": [1, 2.50], \"a\": null}", "plain \u{1f980} text", "", "1"];
    let mut world = World::with_payments(workflow(1));
    let change = |world: &mut World, operation, value, to_version| {
        let id = format!("r{}", world.log.len());
        let requested = RequestSpec {
            operation,
            value,
            to_version,
            ..spec("payments", "rate", "0")
        };
        world.submit_spec("ada", &id, requested).expect("a submission");
        world.approve("bob", &id).expect("an approval");
        world.live_version("/payments", "rate")
    };
    let values = texts.map(value);
    for value in &values {
        change(&mut world, Operation::Put, Some(value.clone()), None).expect("it is live");
    }
    let gone = change(&mut world, Operation::Delete, None, None);
    assert!(gone.is_none_or(|version| version.value.is_none()), "the key is deleted");
    for (number, value) in (1..).zip(&values) {
        let live = change(&mut world, Operation::Rollback, None, Some(number)).expect("it is live");
        let bytes = live.value.as_ref().map(ConfigValue::canonical_bytes);
        assert_eq!(bytes, Some(value.canonical_bytes()), "version {number}");
        assert_eq!(live.number, values.len() as u64 + 1 + number, "a new version");
    }
}

#[test]
fn sensitive_version_stays_sensitive_after_rollback() {
    let mut world = World::with_payments(UNREVIEWED);
    let Command::PutEntry(mut secret) = put_entry_command("bob", "/payments", "rate", "1") else {
        unreachable!("it is a direct write")
    };
    let keyed = secret.value.with_keyed_digest("first", Digest::of(b"keyed"));
    secret.value = keyed.expect("a digest");
    secret.verdict = Some(Verdict {
        rules: KeyRules {
            sensitive: true,
            ..KeyRules::default()
        },
        ..Verdict::default()
    });
    world.apply(Command::PutEntry(secret)).expect("a direct write");
    // No schema marks the key as sensitive any more.
    world.put("bob", "2").expect("a direct write");
    let back = RequestSpec {
        operation: Operation::Rollback,
        value: None,
        to_version: Some(1),
        ..spec("payments", "rate", "0")
    };
    world.submit_spec("ada", "r1", back).expect("a submission");
    world.approve("bob", "r1").expect("an approval");
    let live = world.live_version("/payments", "rate").expect("it is live");
    assert!(live.number == 3 && live.is_sensitive);
}

#[test]
fn approved_settings_are_attributed_to_requester() {
    let payments = |approvers| Governance {
        workflow: Some(workflow(approvers)),
        ..governance(&[(Role::Admin, &["ann"])])
    };
    let mut world = World::new();
    let declared = world.declare("root", "/payments", "payments", payments(2));
    assert_eq!(result_label(&declared), "ok");
    let declared = world.declare("ann", "/payments", "payments", payments(1));
    let Ok(Outcome::GovernancePending { request_id, .. }) = declared else {
        unreachable!("{declared:?}");
    };
    let statement = world.review_statement("root", request_id.as_str(), Decision::Approve);
    let approval = http_review_command(request_id.as_str(), caller("root"), &statement);
    assert_eq!(result_label(&world.apply(approval)), "ok");
    let namespace = world.namespace("/payments").expect("it was declared");
    assert_eq!(namespace.updated_by, subject("ann"));
}
