//! Caches the raw JSON of watched requests, which saves a read when they are reconciled. Per-object and total size
//! limits keep memory use independent of what users store.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use confman_crds::PublishRequest;
use serde_json::value::RawValue;

/// Size limit of one cached object. Larger objects are read from the API server when they are reconciled.
const MAX_OBJECT_BYTES: usize = 16 << 10;
const MAX_TOTAL_BYTES: usize = 48 << 20;

static TOTAL_BYTES: AtomicUsize = AtomicUsize::new(0);

/// The cached JSON of one `PublishRequest`. Cheap to clone.
#[derive(Clone)]
pub(super) struct RawObject(Arc<CountedJson>);

/// JSON text whose size counts towards `total_bytes` until it is dropped.
struct CountedJson {
    text: Box<RawValue>,
    total_bytes: &'static AtomicUsize,
}

impl RawObject {
    /// Wraps `text` for caching. Returns `None` if that would exceed the per-object or total size limit.
    pub(super) fn try_new(text: Box<RawValue>) -> Option<Self> {
        Self::try_with_counter(text, &TOTAL_BYTES)
    }

    fn try_with_counter(text: Box<RawValue>, total_bytes: &'static AtomicUsize) -> Option<Self> {
        let bytes = text.get().len();
        if bytes > MAX_OBJECT_BYTES {
            return None;
        }
        let counted = CountedJson { text, total_bytes };
        // If the total is exceeded, dropping the value subtracts its size again.
        let before = total_bytes.fetch_add(bytes, Ordering::Relaxed);
        let cached = Self(Arc::new(counted));
        (before + bytes <= MAX_TOTAL_BYTES).then_some(cached)
    }

    pub(super) fn parse(&self) -> Option<PublishRequest> {
        serde_json::from_str(self.0.text.get()).ok()
    }
}

impl fmt::Debug for RawObject {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{} bytes", self.0.text.get().len())
    }
}

impl Drop for CountedJson {
    fn drop(&mut self) {
        self.total_bytes.fetch_sub(self.text.get().len(), Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn text(bytes: usize) -> Box<RawValue> {
        let text = format!("\"{}\"", "x".repeat(bytes - 2));
        RawValue::from_string(text).expect("a JSON text")
    }

    #[test]
    fn cache_enforces_object_and_total_size_limits() {
        static TOTAL_BYTES: AtomicUsize = AtomicUsize::new(0);
        let total_bytes = &TOTAL_BYTES;
        assert!(RawObject::try_with_counter(text(MAX_OBJECT_BYTES + 1), total_bytes).is_none());
        let mut cached: Vec<_> =
            std::iter::from_fn(|| RawObject::try_with_counter(text(MAX_OBJECT_BYTES), total_bytes)).collect();
        assert_eq!(cached.len(), MAX_TOTAL_BYTES / MAX_OBJECT_BYTES);
        assert!(
            RawObject::try_with_counter(text(MAX_OBJECT_BYTES), total_bytes).is_none(),
            "not even when tried again"
        );
        cached.pop();
        assert!(RawObject::try_with_counter(text(MAX_OBJECT_BYTES), total_bytes).is_some());
        cached.clear();
        assert_eq!(total_bytes.load(Ordering::Relaxed), 0);
    }
}
