//! A minimal server-sent events client that reads one raw connection, so that tests can disconnect at any point.

use confman_launcher::wait::DEADLINE;
use reqwest::Response;
use serde_json::json;
use tokio::time::timeout;

use crate::harness::cluster::Cluster;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Event {
    pub(crate) id: Option<String>,
    pub(crate) name: String,
    pub(crate) data: serde_json::Value,
}

impl Event {
    pub(crate) fn id(&self) -> &str {
        self.id.as_deref().expect("the event has an id")
    }
}

pub(crate) struct EventStream {
    response: Response,
    text: String,
    pub(crate) heartbeats: usize,
}

#[derive(Clone)]
pub(crate) struct WatchRequest<'a> {
    pub(crate) node: u8,
    pub(crate) path: &'a str,
    pub(crate) last_id: Option<String>,
    pub(crate) key: &'a str,
}

impl<'a> WatchRequest<'a> {
    pub(crate) fn new(cluster: &'a Cluster, path: &'a str) -> Self {
        Self {
            node: 0,
            path,
            last_id: None,
            key: &cluster.reader_key,
        }
    }

    pub(crate) async fn send(&self, cluster: &Cluster) -> Response {
        let url = format!("http://{}/api/v1/watch{}", cluster.http_address(self.node), self.path);
        let mut request = crate::harness::http::streaming_client()
            .get(url)
            .header("x-api-key", self.key);
        if let Some(id) = &self.last_id {
            request = request.header("last-event-id", id);
        }
        request.send().await.expect("an answer")
    }

    /// Also returns the first event.
    pub(crate) async fn open(&self, cluster: &Cluster) -> (EventStream, Event) {
        let response = self.send(cluster).await;
        assert_eq!(response.status().as_u16(), 200, "{:?}", response.text().await);
        assert_eq!(response.headers()["content-type"], "text/event-stream");
        let mut stream = EventStream {
            response,
            text: String::new(),
            heartbeats: 0,
        };
        let first = stream.next().await.expect("a first event");
        (stream, first)
    }
}

impl EventStream {
    /// Returns the next event, or `None` at the end of the stream. Panics after `DEADLINE`, even if heartbeats arrive.
    pub(crate) async fn next(&mut self) -> Option<Event> {
        timeout(DEADLINE, self.read_event()).await.expect("an event")
    }

    pub(crate) async fn assert_closed(&mut self, reason: &str) {
        let last = self.next().await.expect("a last event");
        assert_eq!((last.name.as_str(), last.data), ("closed", json!({"reason": reason})));
    }

    async fn read_event(&mut self) -> Option<Event> {
        loop {
            if let Some((block, rest)) = self.text.split_once("\n\n") {
                let event = parse_event(block);
                let read = self.text.len() - rest.len();
                self.text.drain(..read);
                match event {
                    Some(event) => return Some(event),
                    None => self.heartbeats += 1,
                }
                continue;
            }
            if !self.read_chunk().await {
                return None;
            }
        }
    }

    /// Returns `false` at the end of the stream.
    async fn read_chunk(&mut self) -> bool {
        let chunk = timeout(DEADLINE, self.response.chunk()).await.expect("data arrives");
        let Ok(Some(bytes)) = chunk else { return false };
        self.text.push_str(std::str::from_utf8(&bytes).expect("text"));
        true
    }

    pub(crate) async fn wait_heartbeat(&mut self) {
        while !self.text.contains(":\n\n") {
            assert!(self.read_chunk().await, "the stream has ended");
        }
    }
}

fn parse_event(block: &str) -> Option<Event> {
    let field = |name: &str| {
        let mut lines = block
            .lines()
            .filter_map(|line| line.strip_prefix(name)?.strip_prefix(": "));
        let value = lines.next().map(str::to_owned);
        assert!(lines.next().is_none(), "one line each: {block}");
        value
    };
    let data = field("data")?;
    Some(Event {
        id: field("id"),
        name: field("event").expect("every event has a name"),
        data: serde_json::from_str(&data).expect("data is JSON"),
    })
}
