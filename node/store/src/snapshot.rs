//! Snapshots as folders of files: a RocksDB checkpoint beside a manifest that says what it covers.
//!
//! Building one links the files of the state instead of copying them, and only the newest is kept. Its files are sent
//! as they are; the receiver checks them, links them into a new generation of the state, and switches to that.

mod build;
mod install;
mod receive;
#[cfg(test)]
mod tests;

pub use self::build::SnapshotBuilder;
pub(crate) use self::build::build;
pub(crate) use self::install::{install, open_state};
pub use self::receive::{SnapshotInbox, SnapshotReceiver};
pub use crate::model::{SnapshotChunk, SnapshotFile, SnapshotManifest};
pub use crate::snapshot_dir::{FILES, MANIFEST, SnapshotChunks, SnapshotDir, SnapshotError};

const BUILDING_PREFIX: &str = "building-";
const INCOMING_PREFIX: &str = "incoming-";
