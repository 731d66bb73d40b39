//! What a cluster does with finished `PublishRequest` objects: the operator archives them, and may delete them.

use std::time::Duration;

use garde::Validate;
use jiff::{Span, SpanRelativeTo};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The field selector for the `PublishRequest`s that are not archived. A CRD before release 0.9 refuses it with 400.
pub const UNARCHIVED_REQUESTS: &str = "status.archived!=true";

/// The last time that the operator compared a cluster's finished `PublishRequest` objects with the nodes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ArchiveCheck {
    /// When the check began, in RFC 3339 format.
    #[schemars(length(max = 64))]
    pub time: String,
    /// The cluster's ID at that time. A restore changes it.
    #[schemars(length(max = 64))]
    pub cluster_id: String,
    /// The check covered every erasure up to this log index.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub purge_index: Option<i64>,
}

/// Cleanup of a cluster's finished `PublishRequest` objects.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
pub struct Requests {
    /// Time after which the operator deletes a finished request, as a whole number of `s`, `m`, `h` or `d`, such as
    /// `72h`. The audit log keeps its history. Objects that Argo CD, Flux or Helm track are never deleted. Default:
    /// keep all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(regex(pattern = r"^[1-9][0-9]{0,5}[smhd]$"))]
    #[garde(length(chars, max = 8))]
    pub ttl_after_finished: Option<String>,
}

impl Requests {
    /// Parses `ttlAfterFinished`. `None` means keep forever: the field is unset or malformed.
    pub fn ttl(&self) -> Option<Duration> {
        let span: Span = self.ttl_after_finished.as_deref()?.parse().ok()?;
        let duration = span.to_duration(SpanRelativeTo::days_are_24_hours()).ok()?;
        Duration::try_from(duration).ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ttl_parses_number_and_unit() {
        let seconds = |text: &str| {
            let requests = Requests {
                ttl_after_finished: Some(text.to_owned()),
            };
            requests.ttl().map(|ttl| ttl.as_secs())
        };
        assert_eq!(
            ["90s", "5m", "72h", "30d", "999999d"].map(seconds),
            [90, 300, 259_200, 2_592_000, 86_399_913_600].map(Some)
        );
        assert_eq!(["", "5", "h", "5hh", "-1h"].map(seconds), [None; 5]);
    }
}
