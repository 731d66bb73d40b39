//! Decodes server-sent events for `Watch`, across reconnections.

use std::convert::Infallible;
use std::pin::Pin;
use std::time::Duration;

use bytes::Bytes;
use futures::{Stream, StreamExt as _};
use sse_stream::{Sse, SseByteStream};

/// One server-sent event.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Event {
    /// The event's own `id` field; never carried over from an earlier event.
    pub(super) id: Option<String>,
    pub(super) name: String,
    pub(super) data: String,
}

type SseStream = Pin<Box<dyn Stream<Item = Result<Sse, sse_stream::Error>> + Send + Sync>>;

/// Decodes the event stream of the current connection, and remembers the server's reconnection delay across
/// connections.
#[derive(Default)]
pub(super) struct EventDecoder {
    stream: Option<SseStream>,
    retry_delay: Option<Duration>,
}

impl EventDecoder {
    /// Returns the reconnection delay that the node last sent in a `retry` field.
    pub(super) fn retry_delay(&self) -> Option<Duration> {
        self.retry_delay
    }

    /// Switches to a new connection, dropping any incomplete event of the previous one.
    pub(super) fn connect(&mut self, body: impl Stream<Item = Bytes> + Send + Sync + 'static) {
        self.stream = Some(Box::pin(SseByteStream::new(body.map(Ok::<_, Infallible>))));
    }

    pub(super) fn disconnect(&mut self) {
        self.stream = None;
    }

    /// Returns the next event that has data, or `None` if there is no connection or it has ended.
    pub(super) async fn next(&mut self) -> Option<Event> {
        while let Some(Ok(block)) = self.stream.as_mut()?.next().await {
            self.retry_delay = block.retry.map(Duration::from_millis).or(self.retry_delay);
            if let Some(data) = block.data.filter(|data| !data.is_empty()) {
                let (id, name) = (block.id, block.event.unwrap_or_default());
                return Some(Event { id, name, data });
            }
        }
        self.disconnect();
        None
    }
}

#[cfg(test)]
mod tests {
    use futures::executor::block_on;

    use super::*;

    /// Returns all events of a connection that delivers `text` in chunks of `size` bytes.
    fn receive(events: &mut EventDecoder, text: &'static str, size: usize) -> Vec<Event> {
        events.connect(futures::stream::iter(
            text.as_bytes().chunks(size).map(Bytes::from_static),
        ));
        std::iter::from_fn(|| block_on(events.next())).collect()
    }

    #[test]
    fn decoding_is_independent_of_chunk_size() {
        let text = "retry: 1500\nid: 7\nevent: ready\ndata: {\"index\":7}\n\n:\n\nid: 9.0\r\nevent: values\r\ndata: {\ndata:}\n\nevent: none\n\n";
        let expected = [("7", "ready", "{\"index\":7}"), ("9.0", "values", "{\n}")].map(|(id, name, data)| Event {
            id: Some(id.to_owned()),
            name: name.to_owned(),
            data: data.to_owned(),
        });
        for size in 1..=text.len() {
            let mut events = EventDecoder::default();
            assert_eq!(receive(&mut events, text, size), expected, "pieces of {size}");
            assert_eq!(events.retry_delay(), Some(Duration::from_millis(1_500)));
        }
    }

    #[test]
    fn incomplete_event_is_dropped_on_reconnect() {
        let mut events = EventDecoder::default();
        assert_eq!(receive(&mut events, "id: 1.0\nevent: values\ndata: {\"key\"", 64), []);
        let events = receive(&mut events, "event: ready\ndata: {}\n\n", 64);
        assert_eq!(events.len(), 1);
        assert_eq!((events[0].id.as_deref(), events[0].data.as_str()), (None, "{}"));
    }
}
