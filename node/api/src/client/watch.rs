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

use super::events::{Event, Events};
use super::public::path;
use super::transport::{Call, Patience, Transport};
use super::{Client, ClientError};

const LAST_EVENT_ID: &str = "last-event-id";
/// A stream that is silent for so many heartbeats is dead.
const SILENT_BEATS: u32 = 3;
/// Pause before the first try to connect again, where the node has said nothing else; doubled from try to try.
const PAUSE: Duration = Duration::from_millis(200);
/// Longest pause.
const LONGEST_PAUSE: Duration = Duration::from_secs(10);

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
pub enum Watched {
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
    call: Call,
    /// Id of the last event that was given out.
    last_id: Option<String>,
    /// Said once that it is ready.
    is_ready: bool,
    events: Events,
    /// Connection attempts since the last event.
    tries: u32,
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
        let call = self.call(format!("{}?{query}", path("watch", &namespace)));
        Watch::over(self.transport.clone(), call, from)
    }
}

impl Watch {
    /// A watch of what `call` asks for, from behind the event `from` on.
    pub(super) fn over(transport: Transport, mut call: Call, from: Option<String>) -> Self {
        call.patience = Patience::Stream;
        call.headers.push(("accept", EVENT_STREAM.to_owned()));
        Self {
            transport,
            call,
            last_id: from,
            is_ready: false,
            events: Events::default(),
            tries: 0,
        }
    }

    /// Id of the last event that was given out: another watch may go on `from` it.
    pub fn last_id(&self) -> Option<&str> {
        self.last_id.as_deref()
    }

    /// What comes next. Waits as long as it takes, also for a node that answers; an error is final: the caller may not
    /// watch this (any more), or what was asked for is not valid.
    pub async fn next(&mut self) -> Result<Watched, ClientError> {
        loop {
            while let Some(event) = self.events.next().await {
                self.tries = 0;
                if let Some(watched) = self.take(event)? {
                    return Ok(watched);
                }
            }
            self.connect().await?;
        }
    }

    /// What `event` means for the caller; nothing for what only the connection is about.
    fn take(&mut self, event: Event) -> Result<Option<Watched>, ClientError> {
        let watched = if event.name == READY {
            let ReadyView { index } = read(&event)?;
            let first = !std::mem::replace(&mut self.is_ready, true);
            first.then_some(Watched::Ready(index))
        } else if event.name == RESET {
            self.is_ready = true;
            Some(Watched::Reset(read(&event)?))
        } else if event.name == CLOSED {
            let ClosedView { reason } = read(&event)?;
            match reason {
                // The next connection says why, if it does not work.
                ClosedReason::AccessLost
                | ClosedReason::Unauthorized
                | ClosedReason::Stopping
                | ClosedReason::Failed => {
                    self.events.disconnect();
                    // It works, and would end the next one as soon.
                    self.tries = self.tries.max(1);
                }
            }
            None
        } else if ChangeKind::parse(&event.name).is_some() {
            let id = event.id.clone().unwrap_or_default();
            Some(Watched::Change(id, Box::new(read(&event)?)))
        } else {
            // Of a newer node: not asked for, so not missed.
            None
        };
        if event.id.is_some() {
            self.last_id = event.id;
        }
        Ok(watched)
    }

    async fn connect(&mut self) -> Result<(), ClientError> {
        if self.tries > 0 {
            let pause = self.events.retry().unwrap_or(PAUSE);
            sleep((pause * 2_u32.saturating_pow(self.tries.min(8) - 1)).min(LONGEST_PAUSE)).await;
        }
        self.tries = self.tries.saturating_add(1);
        self.call.headers.retain(|(name, _)| *name != LAST_EVENT_ID);
        let last_id = self.last_id.iter().map(|id| (LAST_EVENT_ID, id.clone()));
        self.call.headers.extend(last_id);
        match self.transport.send(&self.call).await {
            Ok(response) => {
                self.events.connect(chunks(response));
                Ok(())
            }
            Err(error) if error.is_transient() => Ok(()),
            Err(error) => Err(error),
        }
    }
}

fn read<'e, T: serde::Deserialize<'e>>(event: &'e Event) -> Result<T, ClientError> {
    let unreadable = |error| ClientError::Unreadable(format!("an event {}: {error}", event.name));
    serde_json::from_str(&event.data).map_err(unreadable)
}

/// The body, until it ends, breaks or falls silent. Heartbeats are comments, which the decoder drops, so the timeout is here.
fn chunks(response: Response) -> impl Stream<Item = Bytes> {
    futures::stream::unfold(response, |mut response| async {
        let silence = limits::HEARTBEAT.time() * SILENT_BEATS;
        let chunk = timeout(silence, response.chunk()).await.ok()?.ok()??;
        Some((chunk, response))
    })
}
