//! Watching from a client: each change once and in order, over as many connections as it takes.

use std::time::Duration;

use bytes::Bytes;
use confman_core::ids::NamespacePath;
use futures::Stream;
use reqwest::Response;
use tokio::time::{sleep, timeout};

use crate::limits;
use crate::watch::{
    CLOSED, ChangeKind, ChangeView, ClosedReason, ClosedView, EVENT_STREAM, READY, RESET, ReadyView, ResetView,
};

use super::events::{Event, EventDecoder};
use super::public::resource_path;
use super::transport::{ClientRequest, TimeoutMode, Transport};
use super::{Client, ClientError};

const LAST_EVENT_ID: &str = "last-event-id";
/// A stream that is silent for so many heartbeats is dead.
const MAX_MISSED_HEARTBEATS: u32 = 3;
/// Pause before the first try to connect again, where the node has said nothing else; doubled from try to try.
const INITIAL_RECONNECT_DELAY: Duration = Duration::from_millis(200);
/// Longest pause.
const MAX_RECONNECT_DELAY: Duration = Duration::from_secs(10);

/// What to watch.
#[derive(Clone, Debug)]
pub struct WatchOptions {
    /// The namespace.
    pub namespace: NamespacePath,
    /// Whether those below it count.
    pub recursive: bool,
    /// About what.
    pub kinds: Vec<ChangeKind>,
    /// Whether to get the values that went live.
    pub values: bool,
    /// `Confman-Index` of a listing, or the id of an event: go on after it. None: from now on.
    pub from: Option<String>,
}

/// What a watch gives.
#[derive(Debug)]
pub enum WatchEvent {
    /// Everything up to this index is older than what follows. Said once.
    Ready(u64),
    /// A change, with its id.
    Change(String, Box<ChangeView>),
    /// Changes may have been missed: list again, with `consistency=index=INDEX`. What follows is newer.
    Reset(ResetView),
}

/// A watch. It connects when [`Watch::next`] is called first, and again whenever it has to.
pub struct Watch {
    transport: Transport,
    /// What opens the stream, but for where it goes on.
    request: ClientRequest,
    /// Id of the last event that was given out.
    last_id: Option<String>,
    /// Said once that it is ready.
    is_ready: bool,
    events: EventDecoder,
    /// Connection attempts since the last event.
    attempts: u32,
}

impl Client {
    /// Watches a namespace.
    pub fn watch(&self, options: WatchOptions) -> Watch {
        let WatchOptions {
            namespace,
            recursive,
            kinds,
            values,
            from,
        } = options;
        let types: Vec<_> = kinds.iter().map(|kind| kind.name()).collect();
        let types = if types.is_empty() {
            String::new()
        } else {
            format!("&types={}", types.join(","))
        };
        let query = format!("recursive={recursive}&values={values}{types}");
        let request = self.read_request(format!("{}?{query}", resource_path("watch", &namespace)));
        Watch::new(self.transport.clone(), request, from)
    }
}

impl Watch {
    /// A watch of what `call` asks for, from behind the event `from` on.
    pub(super) fn new(transport: Transport, mut request: ClientRequest, from: Option<String>) -> Self {
        request.timeout_mode = TimeoutMode::Stream;
        request.headers.push(("accept", EVENT_STREAM.to_owned()));
        Self {
            transport,
            request,
            last_id: from,
            is_ready: false,
            events: EventDecoder::default(),
            attempts: 0,
        }
    }

    /// Id of the last event that was given out: another watch may go on `from` it.
    pub fn last_id(&self) -> Option<&str> {
        self.last_id.as_deref()
    }

    /// What comes next. Waits as long as it takes, also for a node that answers; an error is final: the caller may not
    /// watch this (any more), or what was asked for is not valid.
    pub async fn next(&mut self) -> Result<WatchEvent, ClientError> {
        loop {
            while let Some(event) = self.events.next().await {
                self.attempts = 0;
                if let Some(decoded) = self.handle_event(event)? {
                    return Ok(decoded);
                }
            }
            self.connect().await?;
        }
    }

    /// What `event` means for the caller; nothing for what only the connection is about.
    fn handle_event(&mut self, event: Event) -> Result<Option<WatchEvent>, ClientError> {
        let decoded = if event.name == READY {
            let ReadyView { index } = parse_event(&event)?;
            let first = !std::mem::replace(&mut self.is_ready, true);
            first.then_some(WatchEvent::Ready(index))
        } else if event.name == RESET {
            self.is_ready = true;
            Some(WatchEvent::Reset(parse_event(&event)?))
        } else if event.name == CLOSED {
            let ClosedView { reason } = parse_event(&event)?;
            match reason {
                // The next connection says why, if it does not work.
                ClosedReason::AccessLost
                | ClosedReason::Unauthorized
                | ClosedReason::Stopping
                | ClosedReason::Failed => {
                    self.events.disconnect();
                    // It works, and would end the next one as soon.
                    self.attempts = self.attempts.max(1);
                }
            }
            None
        } else if ChangeKind::parse(&event.name).is_some() {
            let id = event.id.clone().unwrap_or_default();
            Some(WatchEvent::Change(id, Box::new(parse_event(&event)?)))
        } else {
            // Of a newer node: not asked for, so not missed.
            None
        };
        if event.id.is_some() {
            self.last_id = event.id;
        }
        Ok(decoded)
    }

    async fn connect(&mut self) -> Result<(), ClientError> {
        if self.attempts > 0 {
            let delay = self.events.retry().unwrap_or(INITIAL_RECONNECT_DELAY);
            sleep((delay * 2_u32.saturating_pow(self.attempts.min(8) - 1)).min(MAX_RECONNECT_DELAY)).await;
        }
        self.attempts = self.attempts.saturating_add(1);
        self.request.headers.retain(|(name, _)| *name != LAST_EVENT_ID);
        let last_id = self.last_id.iter().map(|id| (LAST_EVENT_ID, id.clone()));
        self.request.headers.extend(last_id);
        match self.transport.send(&self.request).await {
            Ok(response) => {
                self.events.connect(chunks(response));
                Ok(())
            }
            Err(error) if error.is_transient() => Ok(()),
            Err(error) => Err(error),
        }
    }
}

fn parse_event<'e, T: serde::Deserialize<'e>>(event: &'e Event) -> Result<T, ClientError> {
    let unreadable = |error| ClientError::Unreadable(format!("an event {}: {error}", event.name));
    serde_json::from_str(&event.data).map_err(unreadable)
}

/// The body, until it ends, breaks or falls silent. Heartbeats are comments, which the decoder drops, so the timeout is here.
fn chunks(response: Response) -> impl Stream<Item = Bytes> {
    futures::stream::unfold(response, |mut response| async {
        let idle_timeout = limits::HEARTBEAT.duration() * MAX_MISSED_HEARTBEATS;
        let chunk = timeout(idle_timeout, response.chunk()).await.ok()?.ok()??;
        Some((chunk, response))
    })
}
