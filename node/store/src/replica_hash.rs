//! Detects divergence between replicas with a rolling hash of the rows that each entry writes.
//!
//! Replicas that applied the same entries have the same hash. A replica whose hash differs from the majority's is
//! corrupt or has applied an entry differently, and stops.
//!
//! Another binary version may encode the same content differently. Each hash therefore records the version that
//! produced it, only hashes of the same version are compared, and each comparison starts a new hash.

use confman_core::digest::Digest;
use confman_core::proposal::{Checkpoint, CompareReplicas};
use sha2::{Digest as _, Sha256};

/// This binary's version. A build that changes the encoding of any row, as pinned by the golden files, must have a
/// different version.
const BINARY_VERSION: &str = env!("CARGO_PKG_VERSION");

/// The rolling hash since the last replica comparison, and the checkpoint taken at that comparison.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReplicaHash {
    /// Hash of the rows written since the last comparison.
    pub rolling: Digest,
    /// The binary version that wrote all those rows. Empty if several versions did, or nothing was written yet.
    pub version: String,
    /// The hash recorded at the last comparison.
    pub checkpoint: Option<Checkpoint>,
}

impl Default for ReplicaHash {
    fn default() -> Self {
        Self {
            rolling: Digest::ZERO,
            version: String::new(),
            checkpoint: None,
        }
    }
}

#[derive(Debug, thiserror::Error)]
#[error(
    "this replica has diverged from the majority of the members: its hash of the entries up to index {index} is \
     {own}, theirs {agreed}. Its state cannot be trusted. Empty the data directory, so that this node joins as a new member"
)]
pub(super) struct DivergenceError {
    index: u64,
    own: Digest,
    agreed: Digest,
}

impl ReplicaHash {
    /// Mixes in the rows written by the entry at `index`.
    pub(super) fn add_entry(&mut self, index: u64, rows: RowHash) {
        if self.rolling == Digest::ZERO {
            BINARY_VERSION.clone_into(&mut self.version);
        } else if self.version != BINARY_VERSION {
            self.version.clear();
        }
        let mut hash = rows.0;
        hash.update(self.rolling.as_bytes());
        hash.update(index.to_be_bytes());
        self.rolling = Digest::from_bytes(hash.finalize().into());
    }

    /// Compares the previous checkpoint with the majority's, then takes a new checkpoint at `index`.
    pub(super) fn compare_and_checkpoint(
        &mut self,
        index: u64,
        comparison: CompareReplicas,
    ) -> Result<(), DivergenceError> {
        // A replica that started from a snapshot with a later checkpoint has nothing to compare.
        if let (Some(own), Some(agreed)) = (&self.checkpoint, comparison.agreed)
            && own.index == agreed.index
            && own.version == agreed.version
            && own.hash != agreed.hash
        {
            return Err(DivergenceError {
                index: own.index,
                own: own.hash,
                agreed: agreed.hash,
            });
        }
        self.take_checkpoint(index);
        Ok(())
    }

    /// Takes a checkpoint at `index` and resets the rolling hash, without comparing.
    pub(super) fn take_checkpoint(&mut self, index: u64) {
        self.checkpoint = Some(Checkpoint {
            index,
            hash: std::mem::replace(&mut self.rolling, Digest::ZERO),
            version: std::mem::take(&mut self.version),
        });
    }
}

/// Hash of the rows that one entry writes.
#[derive(Default)]
pub(crate) struct RowHash(Sha256);

impl RowHash {
    /// Adds a row; `None` is a deletion. Hashes the CRC of the value instead of the value, which may be large.
    pub(super) fn add_row(&mut self, key: &[u8], bytes: Option<&[u8]>) {
        self.0.update([u8::from(bytes.is_some())]);
        self.0.update((key.len() as u64).to_be_bytes());
        self.0.update(key);
        if let Some(bytes) = bytes {
            self.0.update((bytes.len() as u64).to_be_bytes());
            self.0.update(crc32c::crc32c(bytes).to_be_bytes());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hash_after(index: u64, rows: &[(&[u8], Option<&[u8]>)]) -> ReplicaHash {
        let mut replica = ReplicaHash::default();
        let mut hash = RowHash::default();
        for (key, bytes) in rows {
            hash.add_row(key, *bytes);
        }
        replica.add_entry(index, hash);
        replica
    }

    #[test]
    fn hash_depends_on_index_key_and_value() {
        let one = hash_after(1, &[(b"key", Some(b"value"))]);
        assert_eq!(one, hash_after(1, &[(b"key", Some(b"value"))]));
        for other in [
            hash_after(2, &[(b"key", Some(b"value"))]),
            hash_after(1, &[(b"kez", Some(b"value"))]),
            hash_after(1, &[(b"key", Some(b"valuf"))]),
            hash_after(1, &[(b"key", None)]),
            hash_after(1, &[(b"keyv", Some(b"alue"))]),
            hash_after(1, &[]),
        ] {
            assert_ne!(one, other);
        }
    }

    fn checkpointed(rows: &[(&[u8], Option<&[u8]>)]) -> ReplicaHash {
        let mut replica = hash_after(4, rows);
        replica.take_checkpoint(5);
        replica
    }

    fn agreed_on(agreed: Option<Checkpoint>) -> CompareReplicas {
        CompareReplicas {
            agreed,
            ..CompareReplicas::default()
        }
    }

    #[test]
    fn only_different_hash_at_same_index_diverges() {
        let one = checkpointed(&[(b"key", Some(b"1"))]);
        let other = checkpointed(&[(b"key", Some(b"2"))]);
        let agreed = agreed_on(one.checkpoint.clone());
        assert!(one.clone().compare_and_checkpoint(9, agreed.clone()).is_ok());
        assert!(other.clone().compare_and_checkpoint(9, agreed.clone()).is_err());
        let elsewhere = Checkpoint {
            index: 6,
            hash: Digest::of(b"another"),
            version: BINARY_VERSION.to_owned(),
        };
        assert!(
            other
                .clone()
                .compare_and_checkpoint(9, agreed_on(Some(elsewhere)))
                .is_ok()
        );
        assert!(
            ReplicaHash::default().compare_and_checkpoint(9, agreed.clone()).is_ok(),
            "a newcomer"
        );
        let mut again = one;
        again.compare_and_checkpoint(9, agreed).expect("it agrees");
        assert_eq!(again.checkpoint.map(|checkpoint| checkpoint.index), Some(9));
        assert_eq!(again.rolling, Digest::ZERO);
    }

    #[test]
    fn hashes_of_different_versions_are_not_compared() {
        let agreed = agreed_on(checkpointed(&[(b"key", Some(b"1"))]).checkpoint);
        let mut upgraded = hash_after(3, &[(b"key", Some(b"2"))]);
        "0.0.1".clone_into(&mut upgraded.version);
        upgraded.add_entry(4, RowHash::default());
        upgraded.take_checkpoint(5);
        assert_eq!(upgraded.checkpoint.as_ref().expect("a checkpoint").version, "");
        assert!(upgraded.compare_and_checkpoint(9, agreed).is_ok());
    }
}
