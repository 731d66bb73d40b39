//! Builds, receives and installs Raft snapshots. A snapshot is a directory with a RocksDB checkpoint and a manifest.
//!
//! Building one hard-links the state's files instead of copying them, and only the newest is kept. The files are sent
//! unchanged; the receiver verifies them, links them into a new generation of the state, and switches to it.

mod build;
mod install;
mod receive;
#[cfg(test)]
mod tests;

pub use self::build::SnapshotBuilder;
pub(crate) use self::build::{build, build_unless};
pub(crate) use self::install::{install_snapshot, open_state};
pub use self::receive::{SnapshotInbox, SnapshotReceiver};
pub use crate::model::{SnapshotChunk, SnapshotFile, SnapshotManifest};
pub use crate::snapshot_dir::{FILES_DIR_NAME, MANIFEST_FILE_NAME, SnapshotChunks, SnapshotDir, SnapshotError};

const BUILDING_PREFIX: &str = "building-";
const INCOMING_PREFIX: &str = "incoming-";
