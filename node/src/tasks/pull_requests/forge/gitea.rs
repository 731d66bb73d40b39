//! What only Gitea and Forgejo do their own way: merge bases, and a pull request's timeline.

use std::collections::BTreeSet;

use confman_core::ids::Timestamp;
use serde::{Deserialize, Serialize};

use super::api::{Api, MAX_PAGES};
use super::model::{Account, Commit, History, ObjectId, PullRequest, Review};
use crate::tasks::pull_requests::error::{CheckError, Result};

/// Without these, Gitea computes a diff and checks a signature for every commit.
pub(super) const WITHOUT_DIFFS: [(&str, &str); 3] = [("stat", "false"), ("files", "false"), ("verification", "false")];

#[derive(Serialize, Deserialize)]
struct Event {
    #[serde(rename = "type")]
    kind: String,
    user: Option<Account>,
    created_at: Timestamp,
    #[serde(default)]
    review_id: u64,
}

/// Gitea has no endpoint for a merge base. It is the newest parent at which the commits that `branch` lacks end.
pub(super) async fn merge_base(api: &Api<'_>, branch: &ObjectId, commit: &ObjectId) -> Result<ObjectId> {
    let commits = list_commits(api, commit, branch).await?;
    let parents = commits.iter().flat_map(|commit| &commit.parents).map(|it| &it.sha);
    let shared: BTreeSet<_> = parents.filter(|id| commits.iter().all(|it| it.sha != **id)).collect();
    let mut newest = *shared.first().ok_or(CheckError::NotFound)?;
    for other in shared.into_iter().skip(1) {
        if list_commits(api, newest, other).await?.is_empty() {
            newest = other;
        } else if !list_commits(api, other, newest).await?.is_empty() {
            // Neither contains the other, so it is unknown which one the reviewer's diff started from.
            return Err(CheckError::NotFound);
        }
    }
    Ok(newest.clone())
}

async fn list_commits(api: &Api<'_>, from: &ObjectId, without: &ObjectId) -> Result<Vec<Commit>> {
    let range = [("sha", from.as_str()), ("not", without.as_str())];
    api.list("commits", &[&range[..], &WITHOUT_DIFFS].concat()).await
}

pub(super) async fn read_history(api: &Api<'_>, pull: &PullRequest, repository_id: u64) -> Result<History> {
    let reviews: Vec<Review> = api.list(&format!("pulls/{}/reviews", pull.number), &[]).await?;
    let timeline = read_timeline(api, pull.number).await?;
    let events = |kind: &'static str| timeline.iter().filter(move |event| event.kind == kind);
    let reviews = reviews.into_iter().filter_map(|mut review| {
        // `submitted_at` is when the reviewer began a draft, and `updated_at` also moves on a dismissal.
        let submissions = events("review").filter(|event| event.review_id == review.id);
        review.submitted_at = submissions.map(|it| it.created_at).max().max(review.submitted_at);
        review.into_decision()
    });
    let pushers = events("pull_push").map(|event| Account::to_user(event.user.as_ref()));
    Ok(History {
        reviews: reviews.collect(),
        pushers: pull.head.is_in(repository_id).then(|| pushers.collect()),
        retargeted_at: events("change_target_branch").map(|event| event.created_at).max(),
    })
}

/// The timeline has neither links nor a total, and Gitea drops code comments from a page after filling it. An empty
/// page therefore marks the end only after the merge.
async fn read_timeline(api: &Api<'_>, number: u32) -> Result<Vec<Event>> {
    let (path, mut timeline) = (format!("issues/{number}/timeline"), Vec::<Event>::new());
    for page in 1..=MAX_PAGES {
        let events: Option<Vec<Event>> = api.get(&path, &[("limit", "50"), ("page", &page.to_string())]).await?;
        let events = events.unwrap_or_default();
        if events.is_empty() && timeline.iter().any(|event| event.kind == "merge_pull") {
            return Ok(timeline);
        }
        timeline.extend(events);
    }
    Err(CheckError::unavailable(format!(
        "does not list the whole timeline of pull request {number}; review the request in Confman"
    )))
}
