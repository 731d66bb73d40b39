//! Per-request trace context: reads and writes the W3C `traceparent` and `X-Correlation-Id` headers.
//!
//! Code running inside [`Trace::scope`] gets the context from [`Trace::current`], to tag log lines and create child
//! spans.

use std::ops::Range;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use confman_api::limits;
use http::{HeaderMap, HeaderName, HeaderValue};

use super::spans::{Span, TraceIds};

const TRACEPARENT: HeaderName = HeaderName::from_static("traceparent");
const CORRELATION_ID: HeaderName = HeaderName::from_static("x-correlation-id");
const TRACEPARENT_BYTES: usize = 55;
/// Where the trace ID is in a `traceparent`.
const TRACE_ID_RANGE: Range<usize> = 3..35;

tokio::task_local! {
    static CURRENT: Trace;
}

/// The trace context of one HTTP request.
#[derive(Clone)]
pub struct Trace {
    /// The `traceparent` header value, `00-TRACE-SPAN-FLAGS`, with this node's span ID. Inline, because the context is
    /// cloned for every request.
    traceparent: [u8; TRACEPARENT_BYTES],
    correlation_id: Option<HeaderValue>,
    span: Span,
}

impl Trace {
    /// Continues the caller's trace or starts a new one. `route` is a route pattern, never a concrete path.
    pub(crate) fn from_headers(headers: &HeaderMap, method: &'static str, route: &'static str) -> Self {
        let caller_ids = headers
            .get(TRACEPARENT)
            .and_then(|value| parse_traceparent(value.to_str().ok()?));
        let correlation_id = headers
            .get(CORRELATION_ID)
            .filter(|value| is_valid_correlation_id(value))
            .cloned();
        let span = Span::server(
            || format!("{method} {route}"),
            caller_ids,
            &[("http.request.method", method), ("http.route", route)],
        );
        let ids = span.ids().unwrap_or_else(|| TraceIds {
            trace: caller_ids.map_or_else(
                || u128::from(next_random_id()) << 64 | u128::from(next_random_id()),
                |ids| ids.trace,
            ),
            span: next_random_id(),
            flags: caller_ids.map_or(0, |ids| ids.flags),
        });
        Self {
            traceparent: encode_traceparent(ids),
            correlation_id,
            span,
        }
    }

    /// Returns the current request's trace context, or `None` outside a request.
    pub fn current() -> Option<Self> {
        CURRENT.try_with(Self::clone).ok()
    }

    /// Returns the current request's span, or a no-op span outside a request.
    pub(crate) fn current_span() -> Span {
        CURRENT.try_with(|trace| trace.span.clone()).unwrap_or_default()
    }

    pub(crate) fn scope<T>(self, work: impl Future<Output = T>) -> impl Future<Output = T> {
        CURRENT.scope(self, work)
    }

    /// The trace ID, as 32 hex digits.
    pub fn id(&self) -> &str {
        std::str::from_utf8(&self.traceparent[TRACE_ID_RANGE]).unwrap_or_default()
    }

    /// The caller's `X-Correlation-Id`, or the trace ID if the caller sent none.
    pub(crate) fn correlation_id(&self) -> &str {
        let given = self.correlation_id.as_ref().and_then(|value| value.to_str().ok());
        given.unwrap_or_else(|| self.id())
    }

    pub(crate) fn span(&self) -> &Span {
        &self.span
    }

    pub(crate) fn add_response_headers(&self, headers: &mut HeaderMap) {
        // The two headers share one allocation.
        let traceparent = Bytes::from_owner(self.traceparent);
        let correlation_id = match &self.correlation_id {
            // A copy, because HTTP/2's header table would otherwise keep the request's read buffer alive.
            Some(given) => HeaderValue::from_bytes(given.as_bytes()),
            None => HeaderValue::from_maybe_shared(traceparent.slice(TRACE_ID_RANGE)),
        };
        if let Ok(value) = correlation_id {
            headers.insert(CORRELATION_ID, value);
        }
        if let Ok(value) = HeaderValue::from_maybe_shared(traceparent) {
            headers.insert(TRACEPARENT, value);
        }
    }
}

pub(crate) fn format_traceparent(ids: TraceIds) -> String {
    String::from_utf8_lossy(&encode_traceparent(ids)).into_owned()
}

fn encode_traceparent(ids: TraceIds) -> [u8; TRACEPARENT_BYTES] {
    let mut text = [b'-'; TRACEPARENT_BYTES];
    let mut start = 0;
    for field in [
        &[0][..],
        &ids.trace.to_be_bytes(),
        &ids.span.to_be_bytes(),
        &[ids.flags],
    ] {
        let end = start + 2 * field.len();
        // This fails only if the lengths do not match.
        let _ = hex::encode_to_slice(field, &mut text[start..end]);
        start = end + 1;
    }
    text
}

/// Parses a `traceparent` header. Returns `None` if it is malformed, in which case W3C Trace Context says to ignore it.
pub(crate) fn parse_traceparent(text: &str) -> Option<TraceIds> {
    let mut parts = text.split('-');
    let (version, trace, span, flags) = (parts.next()?, parts.next()?, parts.next()?, parts.next()?);
    let is_hex = |text: &str, length: usize| {
        text.len() == length && text.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'))
    };
    let well_formed =
        is_hex(version, 2) && version != "ff" && is_hex(trace, 32) && is_hex(span, 16) && is_hex(flags, 2);
    let has_valid_length = version != "00" || parts.next().is_none();
    if !well_formed || !has_valid_length {
        return None;
    }
    let ids = TraceIds {
        trace: u128::from_str_radix(trace, 16).ok()?,
        span: u64::from_str_radix(span, 16).ok()?,
        // Keep only the "sampled" flag, the only one that Trace Context Level 1 defines.
        flags: u8::from_str_radix(flags, 16).ok()? & 1,
    };
    (ids.trace != 0 && ids.span != 0).then_some(ids)
}

fn is_valid_correlation_id(value: &HeaderValue) -> bool {
    !value.is_empty()
        && value.len() <= limits::CORRELATION_ID.value
        && value.as_bytes().iter().all(u8::is_ascii_graphic)
}

/// Returns an ID that is unique in this process and, thanks to a random seed, very likely unique across processes. IDs
/// are not secret, so a PRNG is used to avoid a system call per ID.
fn next_random_id() -> u64 {
    static STATE: AtomicU64 = AtomicU64::new(0);
    const STEP: u64 = 0x9e37_79b9_7f4a_7c15;
    if STATE.load(Ordering::Relaxed) == 0 {
        let mut seed = [0; 8];
        // If seeding fails, IDs are merely more likely to collide across processes.
        let _ = getrandom::fill(&mut seed);
        let seed = u64::from_le_bytes(seed) | 1;
        let _ = STATE.compare_exchange(0, seed, Ordering::Relaxed, Ordering::Relaxed);
    }
    // SplitMix64 (Steele, Lea, Flood 2014).
    let mut mixed = STATE.fetch_add(STEP, Ordering::Relaxed);
    mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    mixed ^ (mixed >> 31)
}

#[cfg(test)]
mod tests {
    use super::*;

    const PARENT: &str = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";

    #[test]
    fn caller_trace_is_continued() {
        let headers = HeaderMap::from_iter([
            (TRACEPARENT, HeaderValue::from_static(PARENT)),
            (CORRELATION_ID, HeaderValue::from_static("order-17")),
        ]);
        let trace = Trace::from_headers(&headers, "GET", "/");
        assert_eq!(trace.id(), "4bf92f3577b34da6a3ce929d0e0e4736");
        let mut response_headers = HeaderMap::new();
        trace.add_response_headers(&mut response_headers);
        assert_eq!(response_headers[CORRELATION_ID], "order-17");
        let parent = response_headers[TRACEPARENT].to_str().expect("ASCII");
        assert!(parent.starts_with("00-4bf92f3577b34da6a3ce929d0e0e4736-") && parent.ends_with("-01"));
        assert_ne!(parent, PARENT, "this node's part is a span of its own");
    }

    #[test]
    fn invalid_correlation_id_is_ignored() {
        let long = "x".repeat(limits::CORRELATION_ID.value + 1);
        for bad in ["", "two words", "tab\there", "caf\u{e9}", &long] {
            let value = HeaderValue::from_bytes(bad.as_bytes()).expect("a header may carry it");
            let trace = Trace::from_headers(&HeaderMap::from_iter([(CORRELATION_ID, value)]), "GET", "/");
            assert_eq!(trace.correlation_id(), trace.id(), "{bad:?}");
        }
        let longest = &long[1..];
        let value = HeaderValue::from_str(longest).expect("text");
        let trace = Trace::from_headers(&HeaderMap::from_iter([(CORRELATION_ID, value)]), "GET", "/");
        assert_eq!(trace.correlation_id(), longest);
    }

    #[test]
    fn traceparent_round_trips() {
        let ids = parse_traceparent(PARENT).expect("well formed");
        assert_eq!(format_traceparent(ids), PARENT);
    }

    #[test]
    fn malformed_traceparent_is_ignored() {
        let long = format!("{PARENT}-more");
        let bad = [
            "",
            "00-0-0-00",
            "00-00000000000000000000000000000000-00f067aa0ba902b7-01",
            "00-4BF92F3577B34DA6A3CE929D0E0E4736-00f067aa0ba902b7-01",
            "ff-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01",
            &long,
        ];
        for text in bad {
            assert_eq!(parse_traceparent(text), None, "{text:?}");
        }
        let first = Trace::from_headers(&HeaderMap::new(), "GET", "/");
        let second = Trace::from_headers(&HeaderMap::new(), "GET", "/");
        assert_ne!(first.id(), second.id());
        assert_eq!(first.correlation_id(), first.id(), "a caller without an id gets one");
        assert_eq!(first.id().len(), 32);
        let mut response_headers = HeaderMap::new();
        first.add_response_headers(&mut response_headers);
        assert_eq!(response_headers[CORRELATION_ID], first.id());
    }
}
