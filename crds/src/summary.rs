//! `status.summary`, which the printer columns show. A column has one JSON path, and cannot choose among conditions.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// What `kubectl get` shows. It is derived from the conditions, which programs should read instead.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StatusSummary {
    /// `True` if the `Ready` condition is, otherwise `False`.
    #[schemars(length(max = 8))]
    pub ready: String,
    /// The reason of the condition that says what is wrong or awaited, or else that of `Ready`.
    #[schemars(length(max = 1024))]
    pub reason: String,
    /// Only for a `PublishRequest`: `status.state`, or `Waiting` or `Refused` while the nodes do not have the request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 32))]
    pub state: Option<String>,
}
