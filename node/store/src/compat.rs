//! Names from releases 0.1.0 and 0.2.0, kept so that dependent crates still compile. Nothing in this workspace uses them.

#![allow(missing_docs, clippy::pedantic, clippy::wrong_self_convention, reason = "released signatures")]

pub(crate) mod backup { pub use crate::backup::BackupContents as Gathered; }
pub(crate) mod keys { pub use crate::keys::parse_idempotency_by_end as ended_idempotency; }
pub(crate) mod root {
    pub use crate::{EntryResult as Answer, FilterAction as Take, PageBudget as Room, RebuildSummary as Rebuilt};
    pub mod planted {
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Mistake { AcknowledgedBeforeSync, AppliedOutsideTheBatch, LeaderReadsAlone, UnknownCalledRefused, WatchSkipsChanges }
        impl Mistake {
            pub const fn name(self) -> &'static str { ["acknowledged-before-sync", "applied-outside-the-batch", "leader-reads-alone", "unknown-called-refused", "watch-skips-changes"][self as usize] }
        }
        pub const fn is_planted(_: Mistake) -> bool { false }
    }
}
pub(crate) mod types { pub use crate::types::EntryResult as Answer; }

#[deprecated = "renamed; use the item that it forwards to"]
mod methods {
    use crate::{EncodedProposal, Restore, SnapshotInbox, SnapshotManifest, StateReader, StoreStats};
    use crate::codec::InlineLiveRow;
    use crate::keys::Family;
    use crate::types::NodeId;
    use std::path::PathBuf;
    use std::time::Duration;

    impl EncodedProposal {
        pub fn is_empty(&self) -> bool { self.as_bytes().is_empty() }
    }
    impl Family {
        pub fn of(key: &[u8]) -> Self { Self::for_key(key) }
    }
    impl InlineLiveRow {
        pub fn of(version: &[u8]) -> Self { Self::from_encoded_version(version) }
    }
    impl Restore {
        pub fn place(&self) -> PathBuf { self.download_dir() }
    }
    impl SnapshotInbox {
        pub fn there(&self, manifest: &SnapshotManifest) -> Vec<u32> { self.existing_files(manifest) }
    }
    impl StateReader {
        pub fn kept_by(&self, id: NodeId) -> u64 { self.durable_index_of(id) }
    }
    impl StoreStats {
        pub fn writes_for(&self) -> Duration { self.current_write_duration() }
    }
}
