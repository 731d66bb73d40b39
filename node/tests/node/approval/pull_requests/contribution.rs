//! Who wrote a change and who is a person, as the leader finds it on the forge. Eve and Pat are a team of two.

use std::collections::{BTreeMap, BTreeSet};

use confman_api::problem::ProblemType;
use proptest::prelude::*;
use proptest::sample::select;
use proptest::strategy::ValueTree as _;
use proptest::test_runner::TestRunner;
use serde_json::{Value, json};

use super::harness::Harness;
use super::repository::MergeMethod::{Merge, Rebase, Squash};
use super::repository::Repository;
use super::{Act, PENDING, UNAVAILABLE, merge_approved, sync_approved};
use crate::observability::audit::assert_verify;

const TEAM: [&str; 2] = ["eve", "pat"];

type Name = &'static str;

/// What happens to a branch. Every key starts as 0, so writing that is a revert.
#[derive(Clone, Copy, Debug)]
enum Action {
    Push(Name, (Name, i64)),
    /// A pull request into the branch, its author, and who merges it.
    Merge(Name, Name, (Name, i64)),
    Update(Name),
}

#[derive(Debug)]
struct History {
    opener: Name,
    actions: Vec<Action>,
    reviewer: Option<Name>,
    /// Who updates the branch after the review.
    updater: Option<Name>,
}

fn any_history() -> impl Strategy<Value = History> {
    let who = || select(TEAM.to_vec());
    let change = || (select(vec!["a", "b"]), 0..3_i64);
    let action = prop_oneof![
        (who(), change()).prop_map(|(who, change)| Action::Push(who, change)),
        (who(), who(), change()).prop_map(|(author, merger, change)| Action::Merge(author, merger, change)),
        who().prop_map(Action::Update),
    ];
    let parts = (
        who(),
        prop::collection::vec(action, 1..7),
        prop::option::weighted(0.7, who()),
        prop::option::of(who()),
    );
    let histories = parts.prop_map(|(opener, actions, reviewer, updater)| History {
        opener,
        actions,
        reviewer,
        updater,
    });
    histories.prop_filter("it changes a value", |history| !history.writers().is_empty())
}

impl History {
    /// Replays the history forwards, where the leader follows it back.
    fn writers(&self) -> BTreeSet<Name> {
        let mut keys = BTreeMap::<Name, (i64, BTreeSet<Name>)>::new();
        for action in &self.actions {
            let (Action::Push(who, (key, value)) | Action::Merge(who, _, (key, value))) = *action else {
                continue;
            };
            let (current, writers) = keys.entry(key).or_default();
            if value == 0 {
                writers.clear();
            } else if value != *current {
                writers.insert(who);
                writers.extend(matches!(action, Action::Push(..)).then_some(self.opener));
            }
            *current = value;
        }
        keys.into_values().flat_map(|(_, writers)| writers).collect()
    }

    fn perform(&self, repository: &mut Repository) {
        let number = repository.open(self.opener, &[]);
        let update = |repository: &mut Repository, who| {
            repository.push_to_main(&[]);
            repository.update_branch(number, who);
        };
        for action in &self.actions {
            match *action {
                Action::Push(who, change) => repository.push_own(number, who, &[change]),
                Action::Merge(author, merger, change) => repository.merge_into(number, author, merger, &[change]),
                Action::Update(who) => update(repository, who),
            }
        }
        if let Some(reviewer) = self.reviewer {
            repository.review(number, reviewer, "APPROVED");
        }
        if let Some(updater) = self.updater {
            update(repository, updater);
        }
        repository.merge(&[number], Merge);
    }
}

async fn assert_barred(harness: &Harness, name: &str, request: &Value) {
    let refused = harness.user(name).decide(request, "approve").await;
    refused.assert_problem(ProblemType::SelfApproval);
}

/// The histories are the same on every run.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs GitHub's API description; run `make github`"]
async fn random_git_histories_need_a_second_person_and_can_always_finish() {
    let harness = Harness::start(1).await;
    let (mut runner, mut endings) = (TestRunner::deterministic(), BTreeSet::new());
    for _ in 0..40 {
        let history = any_history().new_tree(&mut runner).expect("a history").current();
        eprintln!("{history:?}");
        let id = harness.add_repository().await;
        let first = harness.sync(id, |repository| {
            let number = repository.open_approved(&[("a", 0), ("b", 0)]);
            repository.merge(&[number], Squash);
        });
        harness.wait_published(&first.await).await;
        let (mut request, writers) = (harness.sync(id, |it| history.perform(it)).await, history.writers());
        if history.reviewer.is_some_and(|reviewer| !writers.contains(reviewer)) {
            endings.insert("on the forge");
        } else {
            harness.wait(&request, PENDING, &["Verified"]).await;
            for writer in &writers {
                assert_barred(&harness, writer, &request).await;
            }
            let other = TEAM.into_iter().find(|name| !writers.contains(name));
            if other.is_none() {
                request = harness.sync_as(&harness.user("eve"), id, |_| {}).await;
                harness.wait(&request, PENDING, &["Verified"]).await;
                assert_barred(&harness, "eve", &request).await;
            }
            endings.insert(other.map_or("resubmitted", |_| "in Confman"));
            let approved = harness.user(other.unwrap_or("pat")).decide(&request, "approve").await;
            approved.assert_status(200);
        }
        harness.wait_published(&request).await;
    }
    assert_eq!(endings.len(), 3, "{endings:?}");
    let export = harness
        .user("ada")
        .get("/audit")
        .header("accept", "application/jsonl")
        .await;
    assert_verify(&["-"], &export.text, 0, "verified");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs GitHub's API description; run `make github`"]
async fn direct_pusher_is_barred_and_one_other_approval_publishes() {
    let harness = Harness::start(1).await;
    let id = harness.add_repository().await;
    let request = harness.sync(id, |it| it.push_to_main(&[("a", 1)])).await;
    let parts = [
        "NotCovered",
        "config/shop.yaml",
        "pushed directly",
        "written by user:corp/eve",
    ];
    harness.wait(&request, PENDING, &parts).await;
    assert_barred(&harness, "eve", &request).await;
    harness.user("pat").decide(&request, "approve").await.assert_status(200);
    harness.wait(&request, "Published", &[]).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs GitHub's API description; run `make github`"]
async fn keeping_an_old_value_in_an_update_is_writing_it() {
    let harness = Harness::start(1).await;
    let id = harness.add_repository().await;
    let first = harness.sync(id, |it| merge_approved(it, "a", 1)).await;
    harness.wait_published(&first).await;
    let second = harness.sync(id, |repository| {
        // Pull request 2 changes no value.
        repository.open("eve", &[]);
        merge_approved(repository, "a", 2);
    });
    harness.wait_published(&second.await).await;
    let request = harness.sync(id, |repository| {
        repository.update_branch_keeping_values(2, "pat");
        repository.review(2, "pat", "APPROVED");
        repository.merge(&[2], Merge);
    });
    let request = request.await;
    harness.wait(&request, PENDING, &["not counted: pat wrote"]).await;
    assert_barred(&harness, "pat", &request).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs GitHub's API description; run `make github`"]
async fn later_push_does_not_hide_the_writer_of_an_unpublished_value() {
    let harness = Harness::start(1).await;
    let id = harness.add_repository().await;
    let first = harness.sync(id, |it| merge_approved(it, "a", 1)).await;
    harness.wait_published(&first).await;
    let request = harness.sync(id, |repository| {
        let number = repository.open("pat", &[("a", 2)]);
        repository.merge(&[number], Squash);
        repository.push_to_main(&[("a", 3)]);
    });
    let request = request.await;
    harness
        .wait(&request, PENDING, &["written by user:corp/eve, user:corp/pat"])
        .await;
    assert_barred(&harness, "pat", &request).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs GitHub's API description; run `make github`"]
async fn rejected_push_keeps_the_extra_approval() {
    let harness = Harness::start(1).await;
    let id = harness.add_repository().await;
    let rejected = harness.sync(id, |it| it.push_to_main(&[("a", 1)])).await;
    harness.user("pam").decide(&rejected, "reject").await.assert_status(200);
    let request = harness.sync(id, |_| {}).await;
    harness.wait(&request, PENDING, &["written by user:corp/eve"]).await;
    let approved = harness.user("pat").decide(&request, "approve").await;
    assert_eq!(approved.json()["state"], PENDING);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs GitHub's API description; run `make github`"]
async fn teams_make_people_without_aliases_or_ids() {
    let harness = Harness::start_with(1, |identity| {
        identity["aliases"] = json!({});
        identity["forges"][0]["teams"] = json!({"acme/leads": "group:leads"});
    })
    .await;
    harness.forge().team = (1, vec!["eve"]);
    let id = harness.add_repository().await;
    harness.pin(id, 0).await;
    let request = harness.sync(id, |it| merge_approved(it, "a", 1)).await;
    harness.wait(&request, PENDING, &["pat is in none of"]).await;
    harness.forge().team.1.push("pat");
    harness.wait(&request, "Published", &["user:github/2"]).await;

    harness.forge().team.0 = 2;
    let request = harness.sync(id, |it| merge_approved(it, "a", 2)).await;
    harness.wait(&request, PENDING, &["team acme/leads has ID 2"]).await;

    harness.forge().team.1.pop();
    harness
        .wait(&sync_approved(&harness).await, PENDING, &["pat is in none of"])
        .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs GitHub's API description; run `make github`"]
async fn promotion_of_a_queue_group_counts_only_those_who_wrote_none_of_it() {
    let harness = Harness::start(1).await;
    for (reviewer, state, note) in [
        ("pam", "Published", "Verified"),
        ("pat", PENDING, "not counted: pat wrote"),
    ] {
        let request = harness.sync(harness.add_repository().await, |repository| {
            let promotion = repository.open("eve", &[]);
            repository.queue_into(promotion, &[("pat", ("a", 1)), ("eve", ("b", 1))]);
            repository.review(promotion, reviewer, "APPROVED");
            repository.merge(&[promotion], Merge);
        });
        harness.wait(&request.await, state, &[note]).await;
    }
}

/// Opens pull requests 1 and 2 as Eve. Only the record of pushes shows that Pat wrote the first.
fn open_group(repository: &mut Repository) {
    repository.open("eve", &[]);
    repository.push(1, "pat", &[("a", 1)]);
    repository.open("eve", &[("b", 1)]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs GitHub's API description; run `make github`"]
async fn pusher_inside_a_group_of_merges_is_barred_in_ordinary_review() {
    let harness = Harness::start(1).await;
    let merges: [Act; 4] = [
        |repository| repository.merge(&[1, 2], Merge),
        |repository| repository.merge(&[1, 2], Squash),
        |repository| repository.merge(&[1, 2], Rebase),
        |repository| repository.merge_as("eve", "push", &[1, 2], Merge),
    ];
    for merge in merges {
        let request = harness.sync(harness.add_repository().await, |repository| {
            open_group(repository);
            merge(repository);
            repository.push_to_main(&[("c", 1)]);
        });
        let request = request.await;
        harness.wait(&request, PENDING, &["NotCovered", "written by"]).await;
        assert_barred(&harness, "pat", &request).await;
        harness.user("pam").decide(&request, "approve").await.assert_status(200);
        harness.wait(&request, "Published", &[]).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs GitHub's API description; run `make github`"]
async fn partly_listed_queue_group_keeps_the_extra_approval() {
    let harness = Harness::start(1).await;
    let request = harness.sync(harness.add_repository().await, |repository| {
        open_group(repository);
        repository.merge_as("eve", "merge_queue_merge", &[1, 2], Squash);
        repository.pull(1).is_unlisted = true;
    });
    let request = request.await;
    harness.wait(&request, PENDING, &["written by user:corp/eve"]).await;
    let approved = harness.user("pat").decide(&request, "approve").await;
    assert_eq!(approved.json()["state"], PENDING);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs GitHub's API description; run `make github`"]
async fn unrelated_teams_are_read_once_and_may_be_missing() {
    let harness = Harness::start_with(1, |identity| {
        identity["forges"][0]["teams"] = json!({"acme/other": "group:other", "acme/renamed": "group:other"});
    })
    .await;
    for _ in 0..2 {
        harness.wait_published(&sync_approved(&harness).await).await;
    }
    let readings = harness.exchanges(|exchange| exchange.uri.contains("/teams/other/members"));
    assert_eq!(readings.len(), 1);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs GitHub's API description; run `make github`"]
async fn missing_team_of_reviewers_is_named_and_the_writer_is_barred() {
    let harness = Harness::start_with(1, |identity| {
        identity["forges"][0]["teams"] = json!({"acme/renamed": "group:leads"});
    })
    .await;
    let request = sync_approved(&harness).await;
    harness
        .wait(&request, PENDING, &[UNAVAILABLE, "team acme/renamed", "written by"])
        .await;
    assert_barred(&harness, "eve", &request).await;
}
