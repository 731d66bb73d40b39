//! Approver rules for machines: a seeded law, and the cases that `scenarios/machine-rules.txt` cannot express.

use std::collections::BTreeSet;

use confman_core::audit::AuditKind;
use confman_core::identity::spiffe_subject;
use confman_core::proposal::{AddComment, Command};
use confman_core::publish_request::{Decision, RequestState};
use confman_testing::builders::{caller, http_review_command, request_id, spec};
use confman_testing::seeds::{first_seed, seeded_rng};
use confman_testing::world::World;
use proptest::prelude::*;
use proptest::test_runner::{Config, TestRunner};
use serde_json::json;

use crate::scenario::{ScenarioRunner, run, run_to_world};

fn rule(subjects: &[&str], count: usize) -> String {
    let rules = json!([{"keys": ["*"], "subjects": subjects, "count": count, "machines": true}]);
    format!("workflow.approvers={rules}")
}

/// Returns a cluster in which Ada's request `r1` needs Bob and `count` of the `machines`.
fn waiting_for(machines: &[&str], count: usize) -> World {
    let viewers = machines.join(",");
    let rule = rule(machines, count);
    let text = format!(
        "operator initialises c1 admins=root,ruth
        root makes /p min=1 viewer={viewers} editor=ada publisher=bob; root patches /p {rule}
        root declares /p/app as=payments; ada submits r1 => PendingReview *"
    );
    run_to_world("machines", &text).expect("a pending request")
}

fn state(world: &World, id: &str) -> RequestState {
    world.request(id).expect("the request exists").state
}

#[test]
fn rules_and_rejections_need_version_five() {
    let rule = rule(&["key:lint"], 1);
    let text = format!(
        "operator initialises c1 admins=root,ruth unreviewed version=4
        root makes /p unreviewed editor=ada publisher=bob,key:lint; ada asks /p/rate called=r
        key:lint rejects r http saying=no => refused NotHuman
        operator raises 5; root patches /p {rule} => declared *
        bob writes /p/size => refused ApprovalRequired
        key:lint rejects r http saying=no => Rejected *"
    );
    run_to_world("versions", &text).expect("the expected results");
}

#[test]
fn repeated_approval_after_removal_of_a_rule_changes_nothing_before_version_five() {
    let text = r#"operator initialises c1 admins=root,ruth version=4
        root makes /p min=1 editor=ada publisher=bob,carol
        root patches /p workflow.approvers=[{"keys":["*"],"subjects":["user:carol"]}]
        ada asks /p/rate called=r; bob approves r http; root patches /p workflow.approvers=[] seconded
        bob approves r http => PendingReview (unchanged)
        operator raises 5; bob approves r http => Published *"#;
    assert_eq!(run("removal", text), Ok(()));
}

#[test]
fn approval_of_a_machine_that_becomes_a_person_counts_for_nothing() {
    let rule = rule(&["user:bot"], 1);
    let text = format!(
        "operator initialises c1 admins=root,ruth; operator raises 5
        root identifies c1 humans=user:r*,user:ada,user:bob seconded
        root makes /p min=1 editor=ada publisher=bob,bot; root patches /p {rule}
        ada asks /p/rate called=r; bot approves r http => PendingReview [request.commented]
        root identifies c1 humans=user:* seconded
        status r => PendingReview with 0 of 1; needs 1 machine approval *"
    );
    assert_eq!(run("identity", &text), Ok(()));
}

#[test]
fn certificates_with_one_spiffe_id_are_one_machine() {
    let mut world = waiting_for(&["user:mtls/spiffe://corp/lint", "user:mtls/spiffe://corp/test"], 2);
    world.approve("bob", "r1").expect("an approval");
    for (name, id, expected) in [
        ("user:mtls/lint-0", "spiffe://corp/lint", RequestState::PendingReview),
        ("user:mtls/lint-1", "spiffe://corp/lint", RequestState::PendingReview),
        ("user:mtls/test-0", "spiffe://corp/test", RequestState::Published),
    ] {
        let mut actor = caller(name);
        actor.groups.extend(spiffe_subject(id));
        let statement = world.review_statement(name, "r1", Decision::Approve);
        world
            .apply(http_review_command("r1", actor, &statement))
            .expect("an approval");
        assert_eq!(state(&world, "r1"), expected, "{name}");
    }
}

#[test]
fn amendment_needs_the_machine_again() {
    let mut world = waiting_for(&["serviceaccount:ci/lint"], 1);
    world
        .approve("system:serviceaccount:ci:lint", "r1")
        .expect("an approval");
    let mut amendment = spec("payments", "rate", "2");
    amendment.amends = Some(request_id("r1"));
    world.submit_spec("ada", "r2", amendment).expect("an amendment");
    world.approve("bob", "r2").expect("an approval");
    assert_eq!(state(&world, "r2"), RequestState::PendingReview);
}

#[test]
fn comment_cannot_imitate_the_approval_of_a_machine() {
    let mut world = waiting_for(&["serviceaccount:ci/lint"], 1);
    world
        .approve("system:serviceaccount:ci:lint", "r1")
        .expect("an approval");
    let approval = world.state.audit().last().expect("an event").clone();
    assert_eq!(approval.detail().kind, AuditKind::MachineApproved);
    let comment = AddComment {
        actor: caller("serviceaccount:ci/lint"),
        request_id: request_id("r1"),
        key: None,
        text: approval.comment.expect("a comment"),
    };
    world.apply(Command::AddComment(comment)).expect("a comment");
    let imitation = world.state.audit().last().expect("an event");
    assert_eq!(imitation.detail().kind, AuditKind::RequestCommented);
}

/// The first five may submit. Ruth has issued `key:lint`, and `key:judge` is a publisher that the rule does not name.
const ACTORS: [&str; 9] = [
    "ada",
    "ann",
    "ruth",
    "key:build",
    "key:judge",
    "bob",
    "root",
    "key:lint",
    "serviceaccount:ci/lint",
];
const NAMED: [&str; 3] = ["key:build", "key:lint", "serviceaccount:ci/lint"];
const PUBLISHERS: [&str; 4] = ["ann", "ruth", "bob", "root"];

/// Says from names alone when a request is published. It shares no code with the rules.
struct Oracle {
    requester: &'static str,
    is_urgent: bool,
    machines_needed: usize,
    approved: BTreeSet<&'static str>,
}

impl Oracle {
    fn count(&self, names: &[&str]) -> usize {
        self.approved.iter().filter(|name| names.contains(*name)).count()
    }

    fn has_machines(&self) -> bool {
        self.count(&NAMED) >= self.machines_needed
    }

    /// Records a review, and returns the state that it must lead to.
    fn review(&mut self, who: &'static str, verb: &str) -> &'static str {
        let may_review = who != self.requester && (NAMED.contains(&who) || PUBLISHERS.contains(&who));
        let is_own_key = who == "key:lint" && self.requester == "ruth";
        if verb == "rejects" && (may_review || (who == "key:judge" && who != self.requester)) {
            return "Rejected";
        }
        if verb == "dismisses" {
            self.approved.remove(who);
        } else if verb == "approves" && may_review && !is_own_key {
            self.approved.insert(who);
        }
        // Any two of these admins include an admin of the parent.
        let admins = ["ann", "ruth", "root"];
        let passes = self.is_urgent && self.count(&admins) + usize::from(admins.contains(&self.requester)) >= 2;
        let has_people = self.count(&PUBLISHERS) > usize::from(self.requester.starts_with("key:"));
        if has_people && (passes || self.has_machines()) {
            "Published"
        } else {
            "PendingReview"
        }
    }
}

fn check_history(mut oracle: Oracle, reviews: &[(usize, u8)]) {
    let mut runner = ScenarioRunner::new();
    let setup = format!(
        "operator initialises c1 admins=root,ruth; ruth issues lint;
        root makes /p min=1 viewer=key:lint,serviceaccount:ci/lint editor=ada,key:build \
            publisher=bob,key:judge admin=ann;
        root patches /p {}; {} asks /p/rate called=r {}",
        rule(&NAMED, oracle.machines_needed),
        oracle.requester,
        if oracle.is_urgent { "urgent" } else { "" }
    );
    for line in setup.split(';') {
        assert!(!runner.execute_line(line).starts_with("refused"), "{line}");
    }
    for &(actor, choice) in reviews {
        let who = ACTORS[actor];
        let verb = match choice {
            0 => "rejects",
            1..=4 => "dismisses",
            _ => "approves",
        };
        let line = if verb == "dismisses" {
            format!("bob dismisses r of={who}")
        } else {
            format!("{who} {verb} r http saying=why")
        };
        runner.execute_line(&line);
        let expected = oracle.review(who, verb);
        let status = runner.execute_line("status r");
        let people = oracle.count(&PUBLISHERS);
        assert!(
            status.starts_with(&format!("{expected} with {people} of")),
            "{line}: {status}"
        );
        let mut events = runner.world.state.audit().iter();
        let is_bypassed = events.any(|event| event.detail().kind == AuditKind::MachineBypassed);
        assert_eq!(is_bypassed, expected == "Published" && !oracle.has_machines(), "{line}");
        if expected != "PendingReview" {
            break;
        }
    }
}

#[test]
fn request_is_published_exactly_when_people_and_machines_suffice() {
    let config = Config {
        cases: 200,
        failure_persistence: None,
        ..Config::default()
    };
    let mut runner = TestRunner::new_with_rng(config, seeded_rng(first_seed()));
    let reviews = prop::collection::vec((0..ACTORS.len(), 0..20_u8), 5..20);
    let histories = (0..5_usize, any::<bool>(), 1..=2_usize, reviews);
    let result = runner.run(&histories, |(requester, is_urgent, machines_needed, reviews)| {
        let oracle = Oracle {
            requester: ACTORS[requester],
            is_urgent,
            machines_needed,
            approved: BTreeSet::new(),
        };
        check_history(oracle, &reviews);
        Ok(())
    });
    result.expect("the rules agree with the oracle");
}
