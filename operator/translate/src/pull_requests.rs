//! Converts and describes the pull requests behind a request, for its status and for the plugin.

use confman_api::approval_status::PullRequestView;
use confman_crds::PullRequestStatus;

use crate::text::truncate;

/// Keeps the notes of 32 pull requests well within the size limit of an object.
const MAX_NOTE_BYTES: usize = 512;

pub fn to_status(pull: &PullRequestView) -> PullRequestStatus {
    PullRequestStatus {
        url: pull.url.clone(),
        repository: pull.repository.clone(),
        number: pull.number.into(),
        commit: pull.commit.clone(),
        approvers: pull.approvers.iter().map(ToString::to_string).collect(),
        notes: pull.notes.iter().map(|note| truncate(note, MAX_NOTE_BYTES)).collect(),
    }
}

pub fn describe(url: &str, approvers: impl IntoIterator<Item = impl ToString>) -> String {
    let approvers: Vec<String> = approvers.into_iter().map(|name| name.to_string()).collect();
    if approvers.is_empty() {
        return format!("{url} has no approval that counts");
    }
    format!("{url} was approved by {}", approvers.join(", "))
}
