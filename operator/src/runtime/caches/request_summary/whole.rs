//! Whole objects as they came, so that nobody reads them again for their turn. Large ones are not kept, nor is any more once all
//! together are large: memory must not grow with what people store in their objects.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use confman_crds::PublishRequest;
use serde_json::value::RawValue;

/// Larger objects are read when their turn comes.
const MOST_BYTES: usize = 16 << 10;
/// The same holds for every object that comes while so many bytes are kept.
const MOST_BYTES_TOGETHER: usize = 48 << 20;

static TOGETHER: AtomicUsize = AtomicUsize::new(0);

/// The JSON of one object. Cheap to clone.
#[derive(Clone)]
pub(super) struct Whole(Arc<Counted>);

/// Counts among all that are kept for as long as it is.
struct Counted {
    text: Box<RawValue>,
    together: &'static AtomicUsize,
}

impl Whole {
    /// `text`, if there is room for it.
    pub(super) fn keep(text: Box<RawValue>) -> Option<Self> {
        Self::keep_within(text, &TOGETHER)
    }

    fn keep_within(text: Box<RawValue>, together: &'static AtomicUsize) -> Option<Self> {
        let bytes = text.get().len();
        if bytes > MOST_BYTES {
            return None;
        }
        let counted = Counted { text, together };
        // What does not fit is dropped at once, and counts no more.
        let before = together.fetch_add(bytes, Ordering::Relaxed);
        let kept = Self(Arc::new(counted));
        (before + bytes <= MOST_BYTES_TOGETHER).then_some(kept)
    }

    /// The object; none if it cannot be parsed.
    pub(super) fn parse(&self) -> Option<PublishRequest> {
        serde_json::from_str(self.0.text.get()).ok()
    }
}

impl fmt::Debug for Whole {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{} bytes", self.0.text.get().len())
    }
}

impl Drop for Counted {
    fn drop(&mut self) {
        self.together.fetch_sub(self.text.get().len(), Ordering::Relaxed);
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
    fn no_more_is_kept_than_there_is_room_for() {
        static TOGETHER: AtomicUsize = AtomicUsize::new(0);
        let together = &TOGETHER;
        assert!(Whole::keep_within(text(MOST_BYTES + 1), together).is_none());
        let mut kept: Vec<_> = std::iter::from_fn(|| Whole::keep_within(text(MOST_BYTES), together)).collect();
        assert_eq!(kept.len(), MOST_BYTES_TOGETHER / MOST_BYTES);
        assert!(
            Whole::keep_within(text(MOST_BYTES), together).is_none(),
            "not even when tried again"
        );
        kept.pop();
        assert!(Whole::keep_within(text(MOST_BYTES), together).is_some());
        kept.clear();
        assert_eq!(together.load(Ordering::Relaxed), 0);
    }
}
