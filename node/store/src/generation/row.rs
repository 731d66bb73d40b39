//! A row in memory: its stored bytes and, for the rows that a write reads many times, their decoded form.
//!
//! The decoded form must equal what the bytes decode to. Otherwise a replica that has restarted would decide differently
//! from one that has not. Debug builds check that for every row.

use std::any::Any;
use std::sync::Arc;

use confman_core::entry::Version;
use confman_core::publish_request::{PublishRequest, Subject};

use crate::codec::{self, LiveRowHead, PermanentLiveVersion, Record, decode_slice};
use crate::keys;

/// An allowance for one element of a request's lists and sets, without its text. The first one allocates room for up
/// to eleven.
const ELEMENT_BYTES: usize = 1 << 10;
/// A request whose decoded form may be larger is kept only as bytes.
const MAX_DECODED_BYTES: usize = 32 << 10;

/// A record that can be read from a row in memory.
pub trait StateRecord: Record + Clone + 'static {}

impl<R: Record + Clone + 'static> StateRecord for R {}

pub(crate) struct Row {
    bytes: Vec<u8>,
    decoded: Option<Decoded>,
    is_read_back: bool,
}

enum Decoded {
    Live(LiveSummary),
    Request {
        request: Arc<PublishRequest>,
        memory_bytes: usize,
    },
}

/// What the rules need of a live version. The head has the value's digest, so the value is neither kept nor hashed.
#[derive(Clone, Debug, PartialEq, Eq)]
struct LiveSummary {
    head: LiveRowHead,
    permanent: PermanentLiveVersion,
}

impl LiveSummary {
    fn decode(bytes: &[u8]) -> Option<Self> {
        Some(Self {
            head: decode_slice(bytes).ok()?,
            permanent: decode_slice(bytes).ok()?,
        })
    }
}

impl Row {
    pub(crate) fn from_bytes(bytes: Vec<u8>) -> Self {
        Self {
            is_read_back: !bytes.is_empty(),
            bytes,
            decoded: None,
        }
    }

    /// Wraps an encoded namespace. Namespaces are read from memory, so caching their rows would only evict others.
    pub(crate) fn from_namespace(bytes: Vec<u8>) -> Self {
        Self {
            is_read_back: false,
            ..Self::from_bytes(bytes)
        }
    }

    /// Wraps a row from the database. A damaged one stays undecoded, so that reading it reports the damage.
    pub(super) fn from_stored(key: &[u8], bytes: Vec<u8>) -> Self {
        let mut row = Self::from_bytes(bytes);
        if key.first() == Some(&keys::LIVE_VALUES_PREFIX) {
            row.decoded = LiveSummary::decode(&row.bytes).map(Decoded::Live);
        }
        row
    }

    /// Encodes a row of the history, and keeps the summary for [`Self::to_inline_live_row`].
    pub(crate) fn from_version(version: &Version) -> Self {
        let mut row = Self::from_bytes(codec::encode(version));
        row.decoded = Some(Decoded::Live(LiveSummary {
            head: LiveRowHead::Inline(version.head()),
            permanent: PermanentLiveVersion(version.expiry.is_none().then_some(version.number)),
        }));
        row
    }

    /// Returns the live row that has a copy of this version's row.
    pub(crate) fn to_inline_live_row(&self) -> Self {
        let mut row = Self::from_bytes(codec::encode_inline_live_row(&self.bytes));
        if let Some(Decoded::Live(summary)) = &self.decoded {
            debug_assert_eq!(LiveSummary::decode(&row.bytes).as_ref(), Some(summary));
            row.decoded = Some(Decoded::Live(summary.clone()));
        }
        row
    }

    pub(crate) fn from_request(request: Box<PublishRequest>) -> Self {
        let mut row = Self::from_bytes(codec::encode(&*request));
        row.is_read_back = !request.state.is_final();
        if row.is_read_back
            && let Some(memory_bytes) = decoded_request_bytes(&request, row.bytes.len())
        {
            // The message leaves the request out, because it may have a secret.
            debug_assert!(
                decode_slice::<PublishRequest>(&row.bytes).is_ok_and(|stored| stored == *request),
                "request {} changes when it is stored",
                request.id
            );
            let request = Arc::from(request);
            row.decoded = Some(Decoded::Request { request, memory_bytes });
        }
        row
    }

    pub(crate) fn bytes(&self) -> &[u8] {
        &self.bytes
    }

    /// Returns false for rows that are rarely read after their write: index rows, namespaces and closed requests.
    pub(super) fn is_read_back(&self) -> bool {
        self.is_read_back
    }

    /// Returns the heap memory of both forms.
    pub(crate) fn memory_bytes(&self) -> usize {
        let decoded = match &self.decoded {
            None | Some(Decoded::Live(_)) => 0,
            Some(Decoded::Request { memory_bytes, .. }) => *memory_bytes,
        };
        self.bytes.capacity() + decoded
    }

    /// Returns the row as an `R`, if it is kept in that form.
    pub(super) fn decoded<R: StateRecord>(&self) -> Option<&R> {
        match self.decoded.as_ref()? {
            Decoded::Live(summary) => downcast(&summary.head).or_else(|| downcast(&summary.permanent)),
            Decoded::Request { request, .. } => downcast(request).or_else(|| downcast(&**request)),
        }
    }
}

fn downcast<R: Any>(record: &dyn Any) -> Option<&R> {
    record.downcast_ref()
}

/// Estimates the memory of `request` from above. Returns `None` if it is too large to keep, or has nested documents,
/// whose memory their encoded size says little about.
fn decoded_request_bytes(request: &PublishRequest, encoded_bytes: usize) -> Option<usize> {
    let Subject::Key(spec) = &request.subject else {
        return None;
    };
    let has_documents = !request.requirements.rules.is_empty()
        || !request.requirements.co_authors.is_empty()
        || request.pull_request_check.is_some()
        || request.temporary.is_some()
        || request.undone.is_some();
    if has_documents {
        return None;
    }
    let mut elements =
        spec.more.len() + spec.on_behalf_of.len() + request.key_states.len() + request.contributors.len();
    for step in &request.steps {
        elements += 1 + step.groups.len() + step.key_issuers.len();
    }
    if let Some(inheritance) = &request.inheritance {
        let reach = &inheritance.reach;
        elements +=
            1 + inheritance.inherited.len() + reach.overridden.len() + reach.merged.len() + reach.patterns.len();
    }
    // Text and values count twice, for spare capacity.
    let bytes = size_of::<PublishRequest>() + 2 * encoded_bytes + elements * ELEMENT_BYTES;
    (bytes <= MAX_DECODED_BYTES).then_some(bytes)
}

#[cfg(test)]
mod tests {
    use confman_core::entry::Expiry;
    use confman_core::principal::Principal;
    use confman_core::publish_request::RequestState;
    use confman_store_samples as samples;

    use super::*;

    #[test]
    fn written_and_loaded_live_rows_have_the_same_summary() {
        let expiry = Expiry {
            at: samples::time(9),
            returns_to: 6,
        };
        for (expiry, permanent) in [(None, Some(7)), (Some(expiry), None)] {
            let version = Version {
                expiry,
                ..samples::version("/a", "K", 7, "value")
            };
            let written = Row::from_version(&version).to_inline_live_row();
            let loaded = Row::from_stored(&[keys::LIVE_VALUES_PREFIX], written.bytes().to_vec());
            for row in [written, loaded] {
                assert_eq!(row.decoded::<LiveRowHead>(), Some(&LiveRowHead::Inline(version.head())));
                assert_eq!(
                    row.decoded::<PermanentLiveVersion>(),
                    Some(&PermanentLiveVersion(permanent))
                );
            }
        }
    }

    #[test]
    fn only_small_open_request_is_kept_decoded() {
        let open = samples::request("r1", RequestState::PendingReview, 1);
        let row = Row::from_request(Box::new(open.clone()));
        assert_eq!(row.decoded::<PublishRequest>(), Some(&open));
        assert_eq!(row.decoded::<Arc<PublishRequest>>(), Some(&Arc::new(open.clone())));
        assert!(row.memory_bytes() > 2 * row.bytes().len() + size_of::<PublishRequest>());

        let mut crowded = open;
        for number in 0..100 {
            crowded.contributors.insert(Principal::user(&format!("u{number}")));
        }
        for request in [crowded, samples::request("r1", RequestState::Published, 1)] {
            assert_eq!(Row::from_request(Box::new(request)).decoded::<PublishRequest>(), None);
        }
    }
}
