//! What a read asks for and what it returns.

use confman_core::digest::Digest;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::state::StateView as _;

use super::StoredState;

/// A key and its namespace.
pub type KeyPath = (NamespacePath, ConfigKey);

/// How fresh a read must be.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Consistency {
    /// As the member is.
    Stale,
    /// All that was acknowledged before.
    Linearizable,
}

/// What a read saw.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReadResult {
    /// Everything up to this log index.
    pub index: u64,
    /// The last version of the key, 0 before the first.
    pub version: u64,
    /// Digest of the live value.
    pub digest: Option<Digest>,
}

impl ReadResult {
    /// What `state` says about `place`.
    pub fn from_state(state: &StoredState, key_path: &KeyPath) -> Self {
        let Ok(entry) = state.memory.entry(&key_path.0, &key_path.1);
        let live = entry.as_ref().and_then(|entry| entry.live);
        let digest = live.and_then(|number| {
            let Ok(version) = state.memory.version(&key_path.0, &key_path.1, number);
            version.and_then(|version| version.digest)
        });
        Self {
            index: state.index(),
            version: entry.map_or(0, |entry| entry.last_version),
            digest,
        }
    }
}
