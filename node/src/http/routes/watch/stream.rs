//! Produces the server-sent events of one watch. The next event is only produced when the client is ready for it.

use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use axum::body::Body;
use bytes::Bytes;
use confman_api::limits;
use confman_api::problem::Problem;
use confman_api::watch::{
    CLOSED_EVENT, ClosedReason, ClosedView, READY_EVENT, RESET_EVENT, ReadyView, ResetReason, ResetView,
};
use confman_core::access::Action;
use confman_core::causes::with_causes;
use confman_core::ids::NamespacePath;
use futures::stream;
use serde::Serialize;
use tokio::time::{Instant, timeout_at};

use super::staged::StagedWatch;
use crate::auth::access::is_allowed;
use crate::auth::authenticator::{Authenticator, LoginError};
use crate::auth::caller::AuthenticatedCaller;
use crate::auth::credential::Credential;
use crate::auth::issuers::TokenError;
use crate::http::App;
use crate::http::extract::context::{Caller, RequestContext, missing_credential};
use crate::tasks::watch::{Change, Feed, WatchStart, Watcher, WatcherEvent};
use crate::time::now;
use crate::validate::Validator;

const HEARTBEAT: Bytes = Bytes::from_static(b":\n\n");
/// Base reconnect delay in milliseconds. Each stream adds up to as much again as jitter, so that clients do not all
/// reconnect at once.
const RECONNECT_DELAY_MS: u64 = 1_000;

/// The recipient of a stream, whose permissions determine which events the stream may carry.
pub(super) enum StreamRecipient {
    Client(ClientSession),
    /// The operator, which sees every event and its actor, but never a value.
    Operator,
}

/// A client's credential, checked before every event, because it can expire or be revoked while the stream is open.
pub(super) struct ClientSession {
    authenticator: Arc<Authenticator>,
    /// `None` for an anonymous caller.
    credential: Option<Credential>,
    caller: Arc<AuthenticatedCaller>,
}

impl StreamRecipient {
    pub(super) fn for_request(app: &App, ctx: &RequestContext) -> Result<Self, Problem> {
        let (caller, credential) = match &ctx.caller {
            Caller::Known(caller, credential) => (caller, Some(credential.clone())),
            Caller::Anonymous(caller) => (caller, None),
            Caller::Anyone | Caller::Operator => return Err(missing_credential()),
        };
        Ok(Self::Client(ClientSession {
            authenticator: Arc::clone(&app.authenticator),
            credential,
            caller: Arc::clone(caller),
        }))
    }

    async fn authenticate(&mut self) -> Result<(), ClosedReason> {
        match self {
            Self::Client(session) => session.authenticate().await,
            Self::Operator => Ok(()),
        }
    }

    fn may_read(&self, feed: &Feed, namespace: &NamespacePath) -> bool {
        match self {
            Self::Client(session) => session.may_read(feed, namespace),
            Self::Operator => true,
        }
    }
}

impl ClientSession {
    /// Checks that the credential is still valid, and refreshes the caller's identity.
    async fn authenticate(&mut self) -> Result<(), ClosedReason> {
        let caller = match &self.credential {
            Some(credential) => self.authenticator.authenticate(credential).await,
            None => self.authenticator.anonymous_caller(),
        };
        match caller {
            Ok(caller) => {
                self.caller = caller;
                Ok(())
            }
            // An unreachable issuer does not end the stream before the token expires.
            Err(LoginError::Token(TokenError::KeysUnavailable { .. })) if !self.is_expired() => Ok(()),
            Err(_) => Err(ClosedReason::Unauthorized),
        }
    }

    fn is_expired(&self) -> bool {
        self.caller.expires_at.is_some_and(|expiry| expiry <= now())
    }

    fn may_read(&self, feed: &Feed, namespace: &NamespacePath) -> bool {
        let namespaces = feed.state().namespaces();
        is_allowed(&namespaces, &self.caller, Action::ReadPublished, namespace)
    }
}

pub(super) struct EventStream {
    watcher: Watcher,
    staged: Box<StagedWatch>,
    recipient: StreamRecipient,
    /// Tells which values are secret, if the recipient asked for values.
    with_values: Option<Box<Validator>>,
    /// The first frame, until it has been sent.
    opening_frame: Option<Bytes>,
    /// When the next heartbeat is due.
    heartbeat_at: Instant,
    is_closed: bool,
}

impl EventStream {
    pub(super) fn new(
        watcher: Watcher,
        staged: StagedWatch,
        recipient: StreamRecipient,
        with_values: Option<Box<Validator>>,
        start: WatchStart,
    ) -> Self {
        Self {
            watcher,
            staged: Box::new(staged),
            recipient,
            with_values,
            opening_frame: Some(opening_frame(start)),
            heartbeat_at: next_heartbeat(),
            is_closed: false,
        }
    }

    pub(super) fn into_body(self) -> Body {
        // Boxed, or the `unfold` future would reserve space for the stream twice.
        Body::from_stream(stream::unfold(Box::new(self), |mut stream| async move {
            let frame = stream.next().await?;
            Some((Ok::<_, Infallible>(frame), stream))
        }))
    }

    /// Returns the next frame, or `None` once the stream is closed.
    async fn next(&mut self) -> Option<Bytes> {
        if self.is_closed {
            return None;
        }
        if let Some(opening) = self.opening_frame.take() {
            return Some(opening);
        }
        match self.next_frame().await {
            Ok(frame) => Some(frame),
            Err(reason) => {
                self.is_closed = true;
                Some(format_event(None, CLOSED_EVENT, &ClosedView { reason }))
            }
        }
    }

    async fn next_frame(&mut self) -> Result<Bytes, ClosedReason> {
        loop {
            if let Some(reset) = self.reset_after_switch() {
                return Ok(reset);
            }
            let event = if Instant::now() < self.heartbeat_at {
                timeout_at(self.heartbeat_at, self.watcher.next()).await.ok()
            } else {
                None
            };
            let change = match event {
                Some(WatcherEvent::Change(change)) => change,
                Some(WatcherEvent::Closed(reason)) => return Err(reason),
                Some(WatcherEvent::Woken) => {
                    self.check_access().await?;
                    continue;
                }
                None => {
                    self.heartbeat_at = next_heartbeat();
                    self.check_access().await?;
                    return Ok(HEARTBEAT);
                }
            };

            self.check_access().await?;
            let feed = self.watcher.feed();
            if self.staged.shows(&feed.state().namespaces(), &change)
                && self.recipient.may_read(feed, &change.namespace)
            {
                let with_value = self.may_show_value(&change).await;
                return self.encode_change(&change, with_value);
            }
        }
    }

    /// Tells an application to read again once a rollout has switched its view. The event has no ID, since changes of
    /// other namespaces may still be due before its index.
    fn reset_after_switch(&mut self) -> Option<Bytes> {
        let namespaces = self.watcher.feed().state().namespaces();
        let index = self.staged.take_switch(&namespaces, self.watcher.scope())?;
        let reason = ResetReason::Unknown;
        Some(format_event(None, RESET_EVENT, &ResetView { reason, index }))
    }

    /// Checks the credential and the role, as a new request would.
    async fn check_access(&mut self) -> Result<(), ClosedReason> {
        // Boxed, to keep the future of an idle stream small.
        Box::pin(self.recipient.authenticate()).await?;

        let (feed, namespace) = (self.watcher.feed(), &self.watcher.scope().namespace);
        let exists = feed.state().namespace(namespace).is_some();
        if exists && self.recipient.may_read(feed, namespace) {
            Ok(())
        } else {
            Err(ClosedReason::AccessLost)
        }
    }

    async fn may_show_value(&self, change: &Change) -> bool {
        let (Some(validator), Some(key)) = (&self.with_values, &change.key) else {
            return false;
        };
        // Boxed, to keep the future of an idle stream small.
        !Box::pin(validator.marked_keys(&change.namespace)).await.contains(key)
    }

    /// Encodes `change`, followed by the end marker of its change set if it is the set's last value.
    fn encode_change(&self, change: &Change, with_value: bool) -> Result<Bytes, ClosedReason> {
        match &change.end_of_set {
            None => self.encode_event(change, with_value),
            Some(end) if self.staged.filter.matches(change) => {
                Ok([self.encode_event(change, with_value)?, end.clone()].concat().into())
            }
            Some(end) => Ok(end.clone()),
        }
    }

    fn encode_event(&self, change: &Change, with_value: bool) -> Result<Bytes, ClosedReason> {
        match &self.recipient {
            StreamRecipient::Operator => return Ok(change.frame_with_actor()),
            StreamRecipient::Client(_) if !with_value => return Ok(change.frame()),
            StreamRecipient::Client(_) => {}
        }
        let frame = change.frame_with_value(self.watcher.feed().state());
        frame.map_err(|error| {
            tracing::error!(error = with_causes(&error), "cannot read a value; closing a watch");
            ClosedReason::Failed
        })
    }
}

fn next_heartbeat() -> Instant {
    Instant::now() + limits::HEARTBEAT_INTERVAL.duration()
}

/// Builds the first frame: the reconnect delay, and a `ready` or `reset` event with the start position.
fn opening_frame(start: WatchStart) -> Bytes {
    static STREAM_COUNTER: AtomicU64 = AtomicU64::new(0);
    // Multiplying a counter by a number coprime to `RECONNECT_DELAY_MS` spreads the delays evenly.
    let jitter = STREAM_COUNTER.fetch_add(1, Ordering::Relaxed).wrapping_mul(617) % RECONNECT_DELAY_MS;
    let mut text = format!("retry: {}\n", RECONNECT_DELAY_MS + jitter).into_bytes();
    match start {
        WatchStart::After(position) => {
            let id = match position.seq {
                u32::MAX => position.index.to_string(),
                seq => format!("{}.{seq}", position.index),
            };
            let index = position.index;
            text.extend_from_slice(&format_event(Some(&id), READY_EVENT, &ReadyView { index }));
        }
        WatchStart::Reset(reason, index) => {
            let id = index.to_string();
            text.extend_from_slice(&format_event(Some(&id), RESET_EVENT, &ResetView { reason, index }));
        }
    }
    text.into()
}

fn format_event(id: Option<&str>, name: &str, data: &impl Serialize) -> Bytes {
    let id = id.map_or_default(|id| format!("id: {id}\n"));
    let data = serde_json::to_string(data).expect("views serialise to memory");
    format!("{id}event: {name}\ndata: {data}\n\n").into()
}

#[cfg(test)]
mod tests {
    use confman_store::AuditPosition;

    use super::*;

    #[test]
    fn first_frame_has_retry_delay_and_position() {
        let position = AuditPosition { index: 7, seq: 1 };
        let text = String::from_utf8(opening_frame(WatchStart::After(position)).to_vec()).expect("text");
        assert!(text.starts_with("retry: 1"), "{text}");
        let expected = "\nid: 7.1\nevent: ready\ndata: {\"index\":7}\n\n";
        assert!(text.ends_with(expected), "{text}");
        let reset = opening_frame(WatchStart::Reset(ResetReason::AheadOfLog, 20));
        let text = String::from_utf8(reset.to_vec()).expect("text");
        let expected = "\nid: 20\nevent: reset\ndata: {\"reason\":\"ahead-of-log\",\"index\":20}\n\n";
        assert!(text.ends_with(expected), "{text}");
    }
}
