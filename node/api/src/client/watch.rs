//! The client side of a watch. It delivers each change once and in order, reconnecting and resuming as needed.

use std::time::Duration;

use bytes::Bytes;
use confman_core::ids::NamespacePath;
use futures::Stream;
use reqwest::Response;
use tokio::time::{sleep, timeout};

use crate::limits;
use crate::watch::{
    CLOSED_EVENT, COMMENT_EVENT, ChangeKind, ChangeView, ClosedReason, ClosedView, EVENT_STREAM, READY_EVENT,
    RESET_EVENT, ReadyView, ResetView,
};

use super::events::{Event, EventDecoder};
use super::public::resource_path;
use super::transport::{ClientRequest, TimeoutMode, Transport};
use super::{Client, ClientError};

const LAST_EVENT_ID_HEADER: &str = "last-event-id";
/// A stream that misses this many heartbeats is considered dead.
const MAX_MISSED_HEARTBEATS: u32 = 3;
/// Delay before the first reconnection, unless the node has sent its own. It doubles with each attempt.
const INITIAL_RECONNECT_DELAY: Duration = Duration::from_millis(200);
const MAX_RECONNECT_DELAY: Duration = Duration::from_secs(10);

/// The scope and starting point of a watch.
#[derive(Clone, Debug)]
pub struct WatchOptions {
    /// The namespace to watch.
    pub namespace: NamespacePath,
    /// Whether to include descendant namespaces.
    pub recursive: bool,
    /// The kinds of change to receive. Empty means values only.
    pub kinds: Vec<ChangeKind>,
    /// Whether events include the published values.
    pub values: bool,
    /// Resume after this position: a listing's `Confman-Index`, or an event ID. `None` starts now.
    pub from: Option<String>,
}

/// An item that a [`Watch`] yields.
#[derive(Debug)]
pub enum WatchEvent {
    /// The watch is established, and later events are newer than this log index. Yielded at most once.
    Ready(u64),
    /// A change, with its event ID.
    Change(String, Box<ChangeView>),
    /// Changes may have been missed: list again with `consistency=index=INDEX`. Later events are newer than that index.
    Reset(ResetView),
}

/// A stream of changes. It connects on the first call of [`Watch::next`], and reconnects automatically.
pub struct Watch {
    transport: Transport,
    /// The request that opens the stream. `Last-Event-ID` is replaced on each connection.
    request: ClientRequest,
    /// ID of the last event received.
    last_id: Option<String>,
    /// Whether `Ready` or `Reset` was yielded, so that a reconnection does not repeat `Ready`.
    is_ready: bool,
    events: EventDecoder,
    /// Connection attempts since the last event.
    attempts: u32,
}

impl Client {
    /// Watches a namespace.
    ///
    /// ```no_run
    /// use confman_api::client::{Client, WatchEvent, WatchOptions};
    /// use confman_api::ids::NamespacePath;
    ///
    /// # async fn example(client: Client) -> Result<(), Box<dyn std::error::Error>> {
    /// let mut watch = client.watch(WatchOptions {
    ///     namespace: NamespacePath::parse("/teams/payments")?,
    ///     recursive: false,
    ///     kinds: Vec::new(),
    ///     values: true,
    ///     from: None,
    /// });
    /// loop {
    ///     match watch.next().await? {
    ///         WatchEvent::Ready(index) => println!("list the values at index {index}"),
    ///         WatchEvent::Change(_, change) => println!("{:?} is now {:?}", change.key, change.value),
    ///         WatchEvent::Reset(reset) => println!("list them again at index {}", reset.index),
    ///     }
    /// }
    /// # }
    /// ```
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
    /// Creates a watch that sends `request` and resumes after the event `from`.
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

    /// Returns the ID of the last event received, which another watch can use as `from`.
    pub fn last_id(&self) -> Option<&str> {
        self.last_id.as_deref()
    }

    /// Waits indefinitely for the next event, reconnecting until a node responds. An error is not worth retrying: the
    /// caller may not watch the namespace, the options are invalid, or an event cannot be parsed.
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

    /// Decodes `event` for the caller. Returns `None` for events that only concern the connection.
    fn handle_event(&mut self, event: Event) -> Result<Option<WatchEvent>, ClientError> {
        let decoded = if event.name == READY_EVENT {
            let ReadyView { index } = parse_event(&event)?;
            let is_first = !std::mem::replace(&mut self.is_ready, true);
            is_first.then_some(WatchEvent::Ready(index))
        } else if event.name == RESET_EVENT {
            self.is_ready = true;
            Some(WatchEvent::Reset(parse_event(&event)?))
        } else if event.name == CLOSED_EVENT {
            let ClosedView { reason } = parse_event(&event)?;
            match reason {
                // Reconnect in every case: if the cause persists, the next connection fails with the reason.
                ClosedReason::AccessLost
                | ClosedReason::Unauthorized
                | ClosedReason::Stopping
                | ClosedReason::Failed
                | ClosedReason::Unknown => {
                    self.events.disconnect();
                    // Force a delay, because the node may close the next connection just as quickly.
                    self.attempts = self.attempts.max(1);
                }
            }
            None
        } else if event.name == COMMENT_EVENT || ChangeKind::parse(&event.name).is_some() {
            let id = event.id.clone().unwrap_or_default();
            Some(WatchEvent::Change(id, Box::new(parse_event(&event)?)))
        } else {
            // An event type from a newer node. It was not requested, so ignoring it loses nothing.
            None
        };
        if event.id.is_some() {
            self.last_id = event.id;
        }
        Ok(decoded)
    }

    /// Makes one connection attempt, after a backoff delay. A transient failure returns `Ok`, so that the caller tries
    /// again.
    async fn connect(&mut self) -> Result<(), ClientError> {
        if self.attempts > 0 {
            let delay = self.events.retry_delay().unwrap_or(INITIAL_RECONNECT_DELAY);
            sleep((delay * 2_u32.saturating_pow(self.attempts.min(8) - 1)).min(MAX_RECONNECT_DELAY)).await;
        }
        self.attempts = self.attempts.saturating_add(1);
        self.request.headers.retain(|(name, _)| *name != LAST_EVENT_ID_HEADER);
        let last_id = self.last_id.iter().map(|id| (LAST_EVENT_ID_HEADER, id.clone()));
        self.request.headers.extend(last_id);
        match self.transport.send(&self.request).await {
            Ok(response) => {
                self.events.connect(stream_body(response));
                Ok(())
            }
            Err(error) if error.is_transient() => Ok(()),
            Err(error) => Err(error),
        }
    }
}

fn parse_event<'e, T: serde::Deserialize<'e>>(event: &'e Event) -> Result<T, ClientError> {
    let unreadable = |error| ClientError::Unreadable(format!("an event {}: {error}", event.name));
    crate::tolerant::from_slice(event.data.as_bytes()).map_err(unreadable)
}

/// Streams the body until it ends, fails or goes idle. The idle timeout is applied to the raw bytes, because the event
/// decoder drops heartbeat comments.
fn stream_body(response: Response) -> impl Stream<Item = Bytes> {
    futures::stream::unfold(response, |mut response| async {
        let idle_timeout = limits::HEARTBEAT_INTERVAL.duration() * MAX_MISSED_HEARTBEATS;
        let chunk = timeout(idle_timeout, response.chunk()).await.ok()?.ok()??;
        Some((chunk, response))
    })
}
