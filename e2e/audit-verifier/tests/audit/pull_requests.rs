//! The verifier must accept requests that were published on pull requests, and reject forged evidence even if the chain
//! was rebuilt.

use confman_testing::git_history::GitAction::{Approve, Merge, Sync, ToggleSource, Verify};
use confman_testing::git_history::{GitAction, GitWorld, MACHINE, Policy};
use serde_json::{Value, json};

use crate::{APPROVED, assert_valid, export, forge, verify_lines};

fn export_after(actions: &[GitAction]) -> Vec<String> {
    let mut git = GitWorld::new(Policy {
        min_approvers: 1,
        min_native_approvals: 0,
    });
    for action in actions {
        git.perform(*action);
    }
    export(&git.world, |_| true)
}

/// Three published requests: on pull requests 1 and 2, whose authors approved each other's; on 3 and dan's approval in
/// Confman, after two verifications; and on 4, requested by a person.
fn sample_export() -> Vec<String> {
    export_after(&[
        Merge("ada", &["bob"], [1, 0]),
        Merge("bob", &["ada"], [0, 1]),
        Sync(MACHINE),
        Verify(0),
        Merge("guest", &["bob", "eve"], [1, 0]),
        Sync(MACHINE),
        GitAction::ToggleRole,
        Verify(0),
        GitAction::ToggleRole,
        Verify(0),
        Approve("dan", 0),
        Merge("eve", &["carol"], [1, 0]),
        Sync("ada"),
        Verify(0),
    ])
}

#[test]
fn publications_on_pull_requests_are_valid() {
    let lines = sample_export();
    let report = verify_lines(&lines, None);
    assert_valid(&report);
    assert_eq!(lines.concat().matches("\"pullRequest\"").count(), 5);
    assert_eq!(lines.concat().matches("config.published").count(), 6);
}

/// The leader's report, which drops the evidence, leaves no event.
#[test]
fn author_stays_barred_after_evidence_is_dropped() {
    let approvals = ["ada", "bob", "carol"].map(|who| Approve(who, 0));
    let dropped = [
        Merge("ada", &[], [1, 0]),
        Sync(MACHINE),
        Verify(0),
        ToggleSource,
        Verify(0),
    ];
    assert_valid(&verify_lines(&export_after(&[&dropped[..], &approvals].concat()), None));
}

fn objections(change: impl FnMut(&mut Value) -> bool) -> String {
    format!("{:?}", verify_lines(&forge(&sample_export(), change), None).objections)
}

#[test]
fn forged_evidence_is_detected() {
    let by = |principal: &str, login: &str| json!({"principal": principal, "login": login});
    let (bob, bob_at_home) = (by("user:bob", "user:git/2"), by("user:bob", "user:git/7"));
    for (number, member, value, expected) in [
        (1, "approvals", json!([]), "0 approvals of 1 for pull request 1"),
        (2, "approvals", json!([]), "0 approvals of 1 for pull request 2"),
        (2, "approvals", json!([bob_at_home]), "approves what they made"),
        (
            2,
            "approvals",
            json!([by("user:dan", "user:git/2")]),
            "approves what they made",
        ),
        (2, "approvals", json!([by("key:ci", "user:git/9")]), "is no person"),
        (2, "approvals", json!([{"principal": "user:dan"}]), "has no login"),
        (1, "hasHumanAuthor", json!(false), "1 approvals of 2 for pull request 1"),
        (
            3,
            "approvals",
            json!([by("user:dan", "user:git/4")]),
            "1 approvals of 2",
        ),
        (
            3,
            "contributors",
            json!(["user:dan"]),
            "user:dan approves what they made",
        ),
        (
            3,
            "approvals",
            json!([by("user:git/2", "user:git/2")]),
            "1 approvals of 2",
        ),
        (4, "approvals", json!([]), "0 approvals of 1 for pull request 4"),
        (
            4,
            "approvals",
            json!([by("user:ada", "user:git/1")]),
            "0 approvals of 1",
        ),
        (4, "number", json!(2), "pull request 2, which had published"),
    ] {
        let found = objections(|event| {
            if event["workflow"]["pullRequest"]["number"] == number {
                event["workflow"]["pullRequest"][member] = value.clone();
            }
            true
        });
        assert!(found.contains(expected), "{member} of {number} is {value}: {found}");
    }
    let two_accounts = objections(|event| {
        if event["workflow"]["pullRequest"]["number"] == 1 {
            event["workflow"]["pullRequest"]["approvals"] = json!([bob, bob_at_home]);
            event["workflow"]["pullRequest"]["hasHumanAuthor"] = false.into();
        }
        true
    });
    assert!(two_accounts.contains("1 approvals of 2"), "{two_accounts}");
}

#[test]
fn forged_verification_events_are_detected() {
    type Edit = fn(&mut Value);
    let forgeries: [(u64, Edit, &str); 5] = [
        (
            4,
            |event| event["actor"]["principal"] = "user:carol".into(),
            "only the nodes",
        ),
        (
            4,
            |event| event["workflow"]["pullRequest"] = Value::Null,
            "0 approvals of 1",
        ),
        (
            4,
            |event| event["workflow"]["operation"] = "Govern".into(),
            "cannot approve a Govern",
        ),
        (
            4,
            |event| event["workflow"]["requiredApprovals"] = 2.into(),
            "1 approvals of 2",
        ),
        // Only the earlier verification has bob's approval.
        (
            3,
            |event| {
                let approvals = &mut event["workflow"]["pullRequest"]["approvals"];
                let bob = json!([{"principal": "user:bob", "login": "user:git/2"}]);
                *approvals = if *approvals == bob { json!([]) } else { bob };
            },
            "1 approvals of 2 for pull request 3",
        ),
    ];
    for (number, edit, expected) in forgeries {
        let found = objections(|event| {
            if event["workflow"]["pullRequest"]["number"] == number {
                edit(event);
            }
            true
        });
        assert!(found.contains(expected), "{expected}: {found}");
    }
}

#[test]
fn approval_before_verification_does_not_count_for_an_author() {
    let lines = export_after(&[Merge("ada", &[], [1, 0]), Sync(MACHINE), Approve("dan", 0), Verify(0)]);
    assert_valid(&verify_lines(&lines, None));
    let forged = forge(&lines, |event| {
        if event["action"] == APPROVED && event["actor"]["principal"] == "user:dan" {
            event["actor"]["principal"] = "user:ada".into();
        }
        true
    });
    let found = format!("{:?}", verify_lines(&forged, None).objections);
    assert!(found.contains("0 approvals of 1 for pull request 1"), "{found}");
}

#[test]
fn writers_approve_only_what_others_wrote() {
    let crossed = [
        Merge("ada", &[], [1, 0]),
        Merge("bob", &[], [0, 1]),
        Sync(MACHINE),
        Verify(0),
        Approve("ada", 0),
        Approve("bob", 0),
    ];
    let pushed = [
        GitAction::Push([1, 0]),
        Sync(MACHINE),
        Verify(0),
        Approve("ada", 0),
        Approve("bob", 0),
    ];
    let adopted = [
        Merge("ada", &[], [1, 0]),
        Merge("bob", &[], [0, 1]),
        Sync("ada"),
        Verify(0),
        Approve("bob", 0),
    ];
    for actions in [&crossed[..], &pushed, &adopted] {
        let mut git = GitWorld::new(Policy {
            min_approvers: 1,
            min_native_approvals: 0,
        });
        for action in actions {
            git.perform(*action);
        }
        assert_eq!(git.live()[0], (2, 1), "{actions:?}");
        let lines = export(&git.world, |_| true);
        assert_valid(&verify_lines(&lines, None));
        let last = lines.iter().rfind(|line| line.contains(APPROVED)).expect("an approval");
        let last: Value = serde_json::from_str(last).expect("an event");
        let forged = forge(&lines, |event| {
            if event["id"] == last["id"] {
                event["actor"]["principal"] = "user:ada".into();
            }
            true
        });
        let found = format!("{:?}", verify_lines(&forged, None).objections);
        assert!(found.contains("0 approvals of 1"), "{actions:?}: {found}");
    }
}
