//! Request and response types of `/api/v1/publish-requests/{id}/comments`.

use confman_core::comment::Comment;
use confman_core::ids::{ConfigKey, RequestId, Timestamp};
use confman_core::principal::Principal;
use garde::Validate;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Adds a comment to a publish request. It changes neither the request's digest nor its approvals.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema, Validate)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[garde(allow_unvalidated)]
pub struct CommentBody {
    /// Plain text: not blank, and at most 2 KiB.
    pub comment: String,
    /// The key of the request that the comment is about. Default: the whole request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    #[serde(deserialize_with = "ConfigKey::deserialize_typed_option")]
    pub key: Option<ConfigKey>,
}

/// A comment on a publish request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct CommentView {
    /// Number of the comment within its request, starting at 1.
    pub id: u64,
    /// ID of the request.
    #[schema(value_type = String)]
    pub request_id: RequestId,
    /// The principal that wrote the comment.
    #[schema(value_type = String)]
    pub author: Principal,
    /// Time of the comment.
    #[schema(value_type = String, format = DateTime)]
    pub at: Timestamp,
    /// The key that the comment is about; absent if it is about the whole request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub key: Option<ConfigKey>,
    /// The text as it was written. Escape it before showing it as HTML or in a terminal.
    pub comment: String,
}

impl From<Comment> for CommentView {
    fn from(comment: Comment) -> Self {
        Self {
            id: comment.number,
            request_id: comment.request_id,
            author: comment.author,
            at: comment.at,
            key: comment.key,
            comment: comment.text,
        }
    }
}
