//! The consistency level and result of a simulated read.

use confman_core::digest::Digest;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::state::StateView as _;

use super::StoredState;

pub type KeyPath = (NamespacePath, ConfigKey);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Consistency {
    /// Served from the member's local state, which may lag.
    Stale,
    /// Sees every write acknowledged before the read began.
    Linearizable,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReadResult {
    /// The applied log index of the state that was read.
    pub index: u64,
    /// The key's latest version, or 0 if it has none.
    pub version: u64,
    /// Digest of the live value.
    pub digest: Option<Digest>,
}

impl ReadResult {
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
