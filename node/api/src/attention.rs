//! What a request needs from its authors, for their inbox.

use confman_core::ids::Timestamp;
use confman_core::principal::Principal;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Something that happened to a request, and that its authors have not dealt with.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AttentionView {
    /// `question`, `outdated`, `rejected`, `amended`, `superseded`, `rolloutFailed`, `undone` or `standby`.
    #[schema(example = "question")]
    pub kind: String,
    /// Who asked, rejected, amended or undid.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub by: Option<Principal>,
    /// When it happened; absent for `outdated` and `standby`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime)]
    pub at: Option<Timestamp>,
    /// The comment or the cause.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub text: Option<String>,
}
