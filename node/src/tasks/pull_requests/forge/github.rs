//! What only GitHub does its own way: merge bases, pushers and base branch changes.

use confman_core::ids::Timestamp;
use confman_core::pull_request::ForgeUser;
use serde::{Deserialize, Serialize};

use super::api::Api;
use super::model::{Account, History, Object, ObjectId, PullRequest, Review};
use crate::tasks::pull_requests::error::{CheckError, Result};

const BASE_CHANGES: [&str; 3] = [
    "base_ref_changed",
    "automatic_base_change_succeeded",
    "base_ref_force_pushed",
];

#[derive(Serialize, Deserialize)]
struct Comparison {
    merge_base_commit: Object,
}

#[derive(Serialize, Deserialize)]
struct Event {
    event: String,
    created_at: Timestamp,
}

#[derive(Serialize, Deserialize)]
struct Activity {
    #[serde(rename = "activity_type")]
    kind: String,
    after: String,
    timestamp: Timestamp,
    actor: Option<Account>,
}

pub(super) async fn merge_base(api: &Api<'_>, branch: &ObjectId, commit: &ObjectId) -> Result<ObjectId> {
    let path = format!("compare/{branch}...{commit}");
    let comparison: Comparison = match api.get(&path, &[("per_page", "1")]).await {
        // Only the first page has the patches.
        Err(CheckError::TooLarge) => api.get(&path, &[("per_page", "1"), ("page", "2")]).await?,
        comparison => comparison?,
    };
    Ok(comparison.merge_base_commit.sha)
}

pub(super) async fn read_history(api: &Api<'_>, pull: &PullRequest, repository_id: u64) -> Result<History> {
    let number = pull.number;
    let reviews: Vec<Review> = api.list(&format!("pulls/{number}/reviews"), &[]).await?;
    let events: Vec<Event> = api.list(&format!("issues/{number}/events"), &[]).await?;
    let base_changes = events.iter().filter(|it| BASE_CHANGES.contains(&it.event.as_str()));
    let times = base_changes.map(|event| event.created_at);
    let retargeted_at = times.filter(|at| Some(*at) <= pull.merged_at).max();
    let mut pushers = None;
    if pull.head.is_in(repository_id) {
        let name = format!("refs/heads/{}", pull.head.name);
        let mut pages = api.pages("activity", &[("ref", &name), ("direction", "desc")], usize::MAX);
        let mut activity = Vec::new();
        while pushers.is_none()
            && let Some(page) = pages.next().await?
        {
            activity.extend(page);
            pushers = find_pushers(&activity, pull);
        }
    }
    Ok(History {
        reviews: reviews.into_iter().filter_map(Review::into_decision).collect(),
        pushers,
        retargeted_at,
    })
}

/// Returns who pushed from the branch's creation to the merge; `None` unless the activity spans all of that.
///
/// A branch's name can be reused, and a branch can be deleted and restored while its pull request exists.
fn find_pushers(newest_first: &[Activity], pull: &PullRequest) -> Option<Vec<ForgeUser>> {
    let is_start = |it: &Activity| it.kind == "branch_creation" && it.timestamp <= pull.created_at;
    let since_creation = newest_first.get(..=newest_first.iter().position(is_start)?)?;
    let is_push = |it: &&Activity| it.kind != "branch_deletion" && Some(it.timestamp) <= pull.merged_at;
    let pushes = || since_creation.iter().filter(is_push);
    let has_last_commit = pushes().any(|push| push.after == pull.head.sha);
    has_last_commit.then(|| pushes().map(|push| Account::to_user(push.actor.as_ref())).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pushers_are_known_only_from_creation_to_merge() {
        let (create, push, delete) = ("branch_creation", "push", "branch_deletion");
        let activity = |(kind, seconds, id, after): (&str, i64, i64, &str)| {
            let json = serde_json::json!({
                "activity_type": kind, "timestamp": Timestamp::from_millis(seconds * 1000), "after": after,
                "actor": (id > 0).then(|| serde_json::json!({"id": id})),
            });
            serde_json::from_value::<Activity>(json).expect("activity")
        };
        for (case, newest_first, expected) in [
            (
                "deleted pusher",
                vec![(push, 15, 0, "last"), (create, 5, 1, "a")],
                Some(vec![0, 1]),
            ),
            ("no creation", vec![(push, 15, 1, "last")], None),
            ("no last commit", vec![(create, 5, 1, "a")], None),
            (
                "name reused",
                vec![(create, 30, 3, "b"), (create, 5, 1, "last"), (create, 1, 2, "c")],
                Some(vec![1]),
            ),
            (
                "restored",
                vec![(create, 16, 1, "last"), (delete, 15, 3, ""), (create, 5, 2, "last")],
                Some(vec![1, 2]),
            ),
        ] {
            let newest_first: Vec<_> = newest_first.into_iter().map(activity).collect();
            let pushers = find_pushers(&newest_first, &PullRequest::example(1, Some(20), 20));
            assert_eq!(
                pushers.map(|users| users.iter().map(|user| user.id).collect()),
                expected,
                "{case}"
            );
        }
    }
}
