//! Client methods for the audit log: filtered pages, streamed exports and hash chain verification.

use std::time::Duration;

use confman_core::audit::{AuditAction, AuditKind};
use confman_core::ids::{ClusterId, ConfigKey, NamespacePath, RequestId, Timestamp};
use confman_core::principal::Principal;
use reqwest::Response;
use tokio::time::timeout;

use super::public::{required_header, resource_path};
use super::query::Query;
use super::transport::{INDEX_HEADER, RequestKind, TimeoutMode, read_json};
use super::{Client, ClientError};
use crate::audit::{
    AuditBookmark, AuditEventView, AuditEventWithDetail, AuditEventWithValues, AuditLine, AuditVerifyView,
};
use crate::limits;
use crate::listing::{Page, Paging};

/// An export fails if it delivers no data for this long.
const EXPORT_IDLE_TIMEOUT: Duration = Duration::from_secs(30);

/// Filters for audit events. An event must match every filter that is set.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AuditQuery {
    /// Only events caused by this principal.
    pub actor: Option<Principal>,
    /// Only events about this key.
    pub key: Option<ConfigKey>,
    /// Only events with this action.
    pub action: Option<AuditAction>,
    /// Only events of this kind.
    pub kind: Option<AuditKind>,
    /// Only events of this publish request.
    pub request: Option<RequestId>,
    /// Only events at or after this time.
    pub from: Option<Timestamp>,
    /// Only events before this time.
    pub to: Option<Timestamp>,
    /// Only the changes that no second person approved.
    pub exceptions: bool,
}

/// The sort order of a page of audit events.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AuditOrder {
    /// Reverse chronological order.
    NewestFirst,
    /// Chronological order.
    OldestFirst,
}

impl AuditQuery {
    fn add_to_query(&self, query: Query) -> Query {
        let Self {
            actor,
            key,
            action,
            kind,
            request,
            from,
            to,
            exceptions,
        } = self;
        let action = action.and_then(|action| serde_json::to_value(action).ok());
        query
            .with("actor", actor.as_ref())
            .with("key", key.as_ref())
            .with("action", action.as_ref().and_then(serde_json::Value::as_str))
            .with("kind", *kind)
            .with("request", request.as_ref())
            .with("from", *from)
            .with("to", *to)
            .with("exceptions", exceptions.then_some(true))
    }
}

/// A page of the events after an [`AuditBookmark`].
#[derive(Debug)]
pub struct AuditTail {
    /// The events, oldest first. They are plain JSON, which keeps the members that a later release adds.
    pub page: Page<serde_json::Value>,
    /// The cluster whose log this is. A bookmark means nothing in another one.
    pub cluster_id: ClusterId,
    /// The last page has every matching event up to this log index.
    pub index: u64,
}

/// A streaming audit export, which is read one line at a time to bound memory use.
#[derive(Debug)]
pub struct AuditExport {
    response: Response,
    buffer: Vec<u8>,
}

impl AuditExport {
    /// Returns the next line, or `None` at the end of the stream. An export without [`AuditLine::End`] was truncated.
    ///
    /// # Errors
    /// If the connection breaks, or a line is malformed or longer than [`limits::AUDIT_LINE`].
    pub async fn next_line(&mut self) -> Result<Option<AuditLine>, ClientError> {
        let Some(line) = self.next_raw_line().await? else {
            return Ok(None);
        };
        let text = std::str::from_utf8(&line).map_err(|error| parse_error(&error))?;
        AuditLine::parse(text).map(Some).map_err(|error| parse_error(&error))
    }

    /// Like [`Self::next_line`], but returns the line as the node sent it, with its newline. Use it to save an export.
    pub async fn next_raw_line(&mut self) -> Result<Option<Vec<u8>>, ClientError> {
        loop {
            if let Some(end) = self.buffer.iter().position(|byte| *byte == b'\n') {
                return Ok(Some(self.buffer.drain(..=end).collect()));
            }
            if self.buffer.len() > limits::AUDIT_LINE.value {
                return Err(ClientError::Unreadable("a line of the export is too long".to_owned()));
            }
            let chunk = timeout(EXPORT_IDLE_TIMEOUT, self.response.chunk()).await;
            match chunk
                .map_err(|error| connection_error(&error))?
                .map_err(|error| connection_error(&error))?
            {
                Some(chunk) => self.buffer.extend_from_slice(&chunk),
                None if self.buffer.is_empty() => return Ok(None),
                None => return Err(ClientError::Unreachable("the export was cut off".to_owned())),
            }
        }
    }
}

fn parse_error(error: &dyn std::error::Error) -> ClientError {
    ClientError::Unreadable(format!("a line of the export: {error}"))
}

fn connection_error(error: &dyn std::error::Error) -> ClientError {
    ClientError::Unreachable(format!("the export is broken: {error}"))
}

impl Client {
    /// Returns one page of the events of a namespace and its descendants. An empty page is not necessarily the last.
    pub async fn list_audit_events(
        &self,
        namespace: &NamespacePath,
        query: &AuditQuery,
        order: AuditOrder,
        paging: &Paging,
    ) -> Result<Page<AuditEventView>, ClientError> {
        let query = self.audit_page_query(query, order, paging);
        self.get(query.into_path(&resource_path("audit", namespace))).await
    }

    /// Like [`Self::list_audit_events`], but includes the published values. Large values make a page shorter.
    pub async fn list_audit_events_with_values(
        &self,
        namespace: &NamespacePath,
        query: &AuditQuery,
        order: AuditOrder,
        paging: &Paging,
    ) -> Result<Page<AuditEventWithValues>, ClientError> {
        let query = self.audit_page_query(query, order, paging).with_flag("values", true);
        self.get(query.into_path(&resource_path("audit", namespace))).await
    }

    /// Like [`Self::list_audit_events`], but says what each event records.
    pub async fn list_audit_events_with_detail(
        &self,
        namespace: &NamespacePath,
        query: &AuditQuery,
        order: AuditOrder,
        paging: &Paging,
    ) -> Result<Page<AuditEventWithDetail>, ClientError> {
        let query = self.audit_page_query(query, order, paging).with_flag("detail", true);
        self.get(query.into_path(&resource_path("audit", namespace))).await
    }

    /// Returns one page of the events after `after`, oldest first.
    pub async fn list_audit_events_after(
        &self,
        namespace: &NamespacePath,
        query: &AuditQuery,
        after: AuditBookmark,
        paging: &Paging,
    ) -> Result<AuditTail, ClientError> {
        let query = self.audit_page_query(query, AuditOrder::OldestFirst, paging);
        let path = query
            .with("after", Some(after))
            .into_path(&resource_path("audit", namespace));
        let response = self.transport.send(&self.read_request(path)).await?;
        Ok(AuditTail {
            cluster_id: required_header(&response, "confman-cluster-id", |id| ClusterId::parse(id).ok())?,
            index: required_header(&response, INDEX_HEADER, |index| index.parse().ok())?,
            page: read_json(response, RequestKind::Read).await?,
        })
    }

    fn audit_page_query(&self, query: &AuditQuery, order: AuditOrder, paging: &Paging) -> Query {
        let order = match order {
            AuditOrder::NewestFirst => None,
            AuditOrder::OldestFirst => Some("oldest"),
        };
        query
            .add_to_query(self.read_query())
            .with("order", order)
            .with_paging(paging)
    }

    /// Starts an export of the whole chain, oldest first, in which the events of `namespace` and its descendants are
    /// shown.
    pub async fn export_audit(
        &self,
        namespace: &NamespacePath,
        query: &AuditQuery,
    ) -> Result<AuditExport, ClientError> {
        let query = query.add_to_query(self.read_query());
        let mut request = self.read_request(query.into_path(&resource_path("audit", namespace)));
        request.headers.push(("accept", "application/x-ndjson".to_owned()));
        // A full export can take arbitrarily long, so the body has no overall timeout.
        request.timeout_mode = TimeoutMode::Stream;
        let response = self.transport.send(&request).await?;
        Ok(AuditExport {
            response,
            buffer: Vec::new(),
        })
    }

    /// Verifies the audit hash chain on the responding node, starting at the first event or at `cursor`.
    pub async fn verify_audit(&self, cursor: Option<&str>) -> Result<AuditVerifyView, ClientError> {
        let query = self.read_query().with("cursor", cursor);
        self.get(query.into_path("/api/v1/audit:verify")).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn audit_query_parameters_are_percent_encoded() {
        let query = AuditQuery {
            actor: Some(Principal::user("ada+b&c")),
            action: Some(AuditAction::ConfigPublished),
            from: Some(Timestamp::from_millis(0)),
            ..AuditQuery::default()
        };
        let path = query.add_to_query(Query::default()).into_path("/api/v1/audit");
        let expected =
            "/api/v1/audit?actor=user%3Aada%2Bb%26c&action=config.published&from=1970-01-01T00%3A00%3A00.000Z";
        assert_eq!(path, expected);
    }
}
