//! Audit events as returned with `detail=true`, which adds what each one records. The detail is not hashed.

use confman_core::audit::{AuditDetail, AuditEvent};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::tolerant;

/// An event with its detail. It serializes to what the node sent, including whatever a later release has added.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(try_from = "Map<String, Value>", into = "Map<String, Value>")]
pub struct AuditEventWithDetail {
    /// The hashed members that this release knows.
    pub event: AuditEvent,
    /// What the event records. It is derived from the event if the node sent none.
    pub detail: AuditDetail,
    members: Map<String, Value>,
}

impl AuditEventWithDetail {
    /// The name of the event's kind, even if this release does not know it.
    pub fn kind_name(&self) -> &str {
        let kind = self.members.get("detail").and_then(|detail| detail.get("kind"));
        kind.and_then(Value::as_str).unwrap_or_default()
    }
}

impl TryFrom<Map<String, Value>> for AuditEventWithDetail {
    type Error = serde_json::Error;

    fn try_from(mut members: Map<String, Value>) -> Result<Self, Self::Error> {
        let event: AuditEvent = tolerant::from_slice(&serde_json::to_vec(&members)?)?;
        let detail_json = match members.remove("detail") {
            Some(sent) => sent,
            None => serde_json::to_value(event.detail())?,
        };
        let detail = AuditDetail::deserialize(&detail_json)?;
        members.insert("detail".to_owned(), detail_json);
        Ok(Self { event, detail, members })
    }
}

impl From<AuditEventWithDetail> for Map<String, Value> {
    fn from(detailed: AuditEventWithDetail) -> Self {
        detailed.members
    }
}

#[cfg(test)]
mod tests {
    use confman_core::audit::{AuditAction, AuditKind};
    use confman_core::digest::Digest;
    use serde_json::json;

    use super::*;

    fn event(action: &str) -> Value {
        json!({"id": "evt_1_0", "position": {"term": 1, "index": 1}, "seq": 0, "time": "2026-03-01T02:43:10.000Z",
            "action": action, "actor": {"principal": "user:ada"}, "resource": {"namespace": "/"},
            "comment": "to version 3: too slow", "previousHash": Digest::ZERO, "hash": Digest::ZERO})
    }

    #[test]
    fn detail_is_derived_if_the_node_sends_none() {
        let read: AuditEventWithDetail = serde_json::from_value(event("config.rolled-back")).expect("an event");
        let expected = json!({"kind": "config.rolled-back", "toVersion": 3, "text": "too slow"});
        assert_eq!(json!(read)["detail"], expected);
    }

    #[test]
    fn event_of_a_later_release_is_kept_whole() {
        let mut sent = event("config.moved");
        sent["actor"]["device"] = json!("laptop");
        sent["detail"] = json!({"kind": "config.renamed", "from": "rate"});
        let read: AuditEventWithDetail = serde_json::from_value(sent.clone()).expect("an event");
        assert_eq!(read.event.action, AuditAction::Unknown);
        assert_eq!(read.detail.kind, AuditKind::Unknown);
        assert_eq!(read.kind_name(), "config.renamed");
        assert_eq!(json!(read), sent);
    }
}
