//! What only GitHub does its own way: merge bases, pushes and base branch changes.

use confman_core::identity::ForgeKind;
use confman_core::ids::Timestamp;
use serde::{Deserialize, Serialize};

use super::api::{Api, Pages};
use super::model::{Account, History, Object, ObjectId, PullRequest, Review};
use super::pushes::{Push, PushKind, Pushes};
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
    before: String,
    after: String,
    timestamp: Timestamp,
    actor: Option<Account>,
}

impl Activity {
    fn into_push(self) -> Push {
        let parse = |id: &str| {
            ObjectId::parse(id)
                .ok()
                .filter(|_| id.bytes().any(|digit| digit != b'0'))
        };
        Push {
            kind: match self.kind.as_str() {
                "branch_creation" => PushKind::Creation,
                "branch_deletion" => PushKind::Deletion,
                _ => PushKind::Update,
            },
            before: parse(&self.before),
            after: parse(&self.after),
            at: self.timestamp,
            pusher: Account::to_user(self.actor.as_ref()),
            sequence: 0,
        }
    }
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

pub(super) async fn read_history(api: &Api<'_>, pull: &PullRequest) -> Result<History> {
    let number = pull.number;
    let reviews: Vec<Review> = api.list(&format!("pulls/{number}/reviews"), &[]).await?;
    let events: Vec<Event> = api.list(&format!("issues/{number}/events"), &[]).await?;
    let base_changes = events.iter().filter(|it| BASE_CHANGES.contains(&it.event.as_str()));
    let times = base_changes.map(|event| event.created_at);
    let retargeted_at = times.filter(|at| Some(*at) <= pull.merged_at).max();
    Ok(History {
        reviews: reviews.into_iter().filter_map(Review::into_decision).collect(),
        pushers: Vec::new(),
        retargeted_at,
        merged_at: pull.merged_at,
    })
}

/// Reads the activity of the head branch back to its creation, and that of the base branch back to `approved_at`.
pub(super) async fn read_pushes(
    api: &Api<'_>,
    pull: &PullRequest,
    last: &ObjectId,
    approved_at: Option<Timestamp>,
) -> Result<Pushes> {
    let mut pushes = Pushes::new(ForgeKind::Github);
    let mut pages = list_activity(api, &pull.head.name);
    while !pushes.spans_head(pull, last) && pages.can_continue() {
        prepend_page(&mut pushes.head, &mut pages).await?;
    }
    let mut pages = list_activity(api, &pull.base.name);
    while !pushes.spans_base(approved_at) && pages.can_continue() {
        prepend_page(&mut pushes.base, &mut pages).await?;
    }
    Ok(pushes)
}

fn list_activity<'a>(api: &'a Api<'_>, branch: &str) -> Pages<'a, Activity> {
    let name = format!("refs/heads/{branch}");
    api.pages("activity", &[("ref", &name), ("direction", "desc")], usize::MAX)
}

async fn prepend_page(pushes: &mut Vec<Push>, pages: &mut Pages<'_, Activity>) -> Result<()> {
    let page = pages.next().await?.unwrap_or_default();
    pushes.splice(..0, page.into_iter().rev().map(Activity::into_push));
    Ok(())
}
