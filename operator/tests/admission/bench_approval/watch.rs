//! A watch on the API server or on a node, which records when each line arrives.

use confman_operator_testing::wait::DEADLINE;
use futures::{AsyncBufReadExt as _, StreamExt as _};
use http::Request;
use jiff::Timestamp;
use kube::Client;
use serde_json::Value;
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};
use tokio_util::task::AbortOnDropHandle;

use crate::bench_fanout::installation::API_KEY;

pub(super) struct Event {
    /// This is wall-clock time, so that it can be compared with the leader's timestamps.
    pub arrived: Timestamp,
    line: String,
}

impl Event {
    /// Returns the time at which the leader proposed the change in this event of a node.
    pub(super) fn leader_timestamp(&self) -> Timestamp {
        let data = self.line.strip_prefix("data: ").expect("a server-sent event");
        let change: Value = serde_json::from_str(data).expect("JSON");
        change["time"].as_str().expect("a time").parse().expect("RFC 3339")
    }
}

pub(super) struct Watch {
    events: UnboundedReceiver<Event>,
    _reader: AbortOnDropHandle<()>,
}

impl Watch {
    pub(super) async fn on_api_server(client: &Client, collection: &str) -> Self {
        let path = format!("{collection}?watch=true&resourceVersion=0&timeoutSeconds=86400");
        Self::open(client, Request::get(path).body(Vec::new()).expect("a request")).await
    }

    pub(super) async fn on_node(client: &Client, namespace: &str) -> Self {
        let request = Request::get(format!("/api/v1/watch/{namespace}?values=true")).header("x-api-key", API_KEY);
        let mut watch = Self::open(client, request.body(Vec::new()).expect("a request")).await;
        watch.find("event: ready").await;
        watch
    }

    async fn open(client: &Client, request: Request<Vec<u8>>) -> Self {
        let stream = client.request_stream(request).await.expect("a watch");
        let mut lines = Box::pin(stream.lines());
        let (sender, events) = unbounded_channel();
        let reader = tokio::spawn(async move {
            while let Some(Ok(line)) = lines.next().await {
                let arrived = Timestamp::now();
                if sender.send(Event { arrived, line }).is_err() {
                    break;
                }
            }
        });
        Self {
            events,
            _reader: AbortOnDropHandle::new(reader),
        }
    }

    /// Returns the next line that contains `marker`, and discards the lines before it.
    pub(super) async fn find(&mut self, marker: &str) -> Event {
        let search = async {
            loop {
                let event = self.events.recv().await.expect("the watch stays open");
                if event.line.contains(marker) {
                    return event;
                }
            }
        };
        let found = tokio::time::timeout(DEADLINE, search).await;
        found.map_err(|_| marker).expect("an event has the marker")
    }
}
