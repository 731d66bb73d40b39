//! A merged pull request, as the nodes record it when they verify a request.

use std::collections::BTreeSet;

use serde_json::Value;

use super::json::Members as _;

/// The forge, the repository's numeric ID and the number. The repository's name is left out, since it can change.
pub(super) type PullRequestId = (String, u64, u64);

#[derive(Clone)]
pub(super) struct PullRequest {
    pub(super) id: PullRequestId,
    pub(super) contributors: BTreeSet<String>,
    pub(super) has_human_author: bool,
    /// Each approver's principal and login.
    pub(super) approvals: Vec<[String; 2]>,
}

impl PullRequest {
    pub(super) fn from_json(pull: &Value) -> Result<Self, String> {
        let approvals = pull.member("approvals").and_then(Value::as_array);
        let approvals = approvals.ok_or("has no list of approvals")?.iter();
        let approvals = approvals.map(|approval| Ok([approval.text("principal")?, approval.text("login")?]));
        Ok(Self {
            id: (
                pull.text("forge")?,
                pull.number("repositoryId")?,
                pull.number("number")?,
            ),
            contributors: pull.text_set("contributors")?,
            has_human_author: pull.member("hasHumanAuthor") == Some(&Value::Bool(true)),
            approvals: approvals.collect::<Result<_, String>>()?,
        })
    }

    pub(super) const fn number(&self) -> u64 {
        self.id.2
    }
}
