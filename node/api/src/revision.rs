//! Response types of `/api/v1/publish-requests/{id}/revisions`.

use confman_core::ids::{ConfigKey, RequestId};
use confman_core::publish_request::{PublishRequest, RequestState};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::diff::DiffView;
use crate::names::object_name;
use crate::publish_request::StepView;

/// The revisions of a request, and what it changes compared with an earlier one.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct RevisionsView {
    /// The request and up to 50 revisions on either side, oldest first.
    pub revisions: Vec<RevisionView>,
    /// The comparison with an earlier revision; absent for the first.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub since: Option<RevisionDiffView>,
}

/// One revision: a request of its own, without its values.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct RevisionView {
    /// ID of the request.
    #[schema(value_type = String)]
    pub id: RequestId,
    /// Name of the request's `PublishRequest` object, if it has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// State of the request.
    #[schema(value_type = String, example = "Withdrawn")]
    pub state: RequestState,
    /// The request's state transitions, oldest first.
    pub steps: Vec<StepView>,
}

impl From<&PublishRequest> for RevisionView {
    fn from(request: &PublishRequest) -> Self {
        Self {
            id: request.id.clone(),
            name: object_name(request),
            state: request.state,
            steps: request.steps.iter().cloned().map(StepView::from_step).collect(),
        }
    }
}

/// What a request does differently from an earlier revision. Changes that others published in between are left out,
/// unless the request takes them back.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct RevisionDiffView {
    /// ID of the earlier revision.
    #[schema(value_type = String)]
    pub id: RequestId,
    /// True if the caller has reviewed it or commented on it.
    pub seen: bool,
    /// True if the publishing options differ, such as `publishAt`.
    #[serde(rename = "termsChanged")]
    pub options_changed: bool,
    /// The keys that differ.
    pub keys: Vec<KeyDiffView>,
}

/// The difference in one key.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct KeyDiffView {
    /// Name of the key.
    #[schema(value_type = String)]
    pub key: ConfigKey,
    /// The diff, which is masked for a secret.
    pub diff: DiffView,
}
