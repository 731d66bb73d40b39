//! What a backup holds: a snapshot, unless there was none yet, and the log entries after it; and how both become files and come back from them.
//!
//! The state can be rebuilt as of any entry between the two ends.

use std::fs::{self, File};
use std::io::{self, BufReader, BufWriter, Read};
use std::path::Path;
use std::sync::Arc;

use crate::codec::{self, CodecError};
pub use crate::compat::backup::*;
use crate::log_store::LogStore;
use crate::model::{Entry, LogId};
use crate::snapshot::{SnapshotDir, SnapshotError, build};
use crate::state::SharedState;

/// Most bytes of one entry in a file: more than any proposal has.
const MAX_ENTRY_BYTES: u32 = 64 << 20;

/// Gathers what a backup holds. Cheap to clone.
#[derive(Clone)]
pub struct BackupSource {
    state: Arc<SharedState>,
    log: LogStore,
}

/// What a backup holds besides the file of log entries. The files of the snapshot stay as long as this lives.
pub struct BackupContents {
    /// The newest snapshot; none before the first, and then the log is whole.
    pub snapshot: Option<SnapshotDir>,
    /// The last applied entry.
    pub last: LogId,
}

/// Why nothing can be backed up, or a backup cannot be read.
#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    /// Nothing was ever applied.
    #[error("the state of this node is empty")]
    Empty,
    /// The snapshot.
    #[error(transparent)]
    Snapshot(#[from] SnapshotError),
    /// The log cannot be read.
    #[error("failed to read the log")]
    Log(#[source] io::Error),
    /// A file cannot be read or written.
    #[error("failed to access the file of log entries")]
    File(#[source] io::Error),
    /// An entry cannot be decoded.
    #[error("failed to decode the log entry after index {after}")]
    Entry {
        /// The entry before it; 0 before the first.
        after: u64,
        /// What is wrong with it.
        #[source]
        source: CodecError,
    },
}

impl BackupSource {
    pub(crate) fn new(state: Arc<SharedState>, log: LogStore) -> Self {
        Self { state, log }
    }

    /// The newest snapshot; every entry that was applied after it is written to a new file at `log`, in order. Blocking.
    ///
    /// # Errors
    /// If the state is empty, or something cannot be read or written.
    pub fn gather(&self, log: &Path) -> Result<BackupContents, BackupError> {
        let last = self.state.visible().applied.last_applied.ok_or(BackupError::Empty)?;
        let snapshot = self.state.snapshot.lock().clone();
        let last = last_log_id_of(snapshot.as_ref()).map_or(last, |covered| covered.max(last));
        match self.write_entries(log, snapshot.as_ref(), last) {
            Ok(()) => return Ok(BackupContents { snapshot, last }),
            // A newer snapshot was made meanwhile, and what lies before it was purged.
            Err(BackupError::Log(_)) => {}
            Err(error) => return Err(error),
        }
        let snapshot = build(&self.state)?;
        let last = last_log_id_of(Some(&snapshot)).map_or(last, |covered| covered.max(last));
        self.write_entries(log, Some(&snapshot), last)?;
        Ok(BackupContents {
            snapshot: Some(snapshot),
            last,
        })
    }

    /// Writes the entries after `snapshot` up to `last` to a new file: a length (u32, little-endian) before each record.
    fn write_entries(&self, path: &Path, snapshot: Option<&SnapshotDir>, last: LogId) -> Result<(), BackupError> {
        let mut file = BufWriter::new(File::create(path).map_err(BackupError::File)?);
        let mut next = last_log_id_of(snapshot).map_or(0, |covered| covered.index + 1);
        while next <= last.index {
            for entry in self.log.read_batch(next, last.index + 1).map_err(BackupError::Log)? {
                write_entry(&mut file, &entry).map_err(BackupError::File)?;
                next += 1;
            }
        }
        let file = file
            .into_inner()
            .map_err(|error| BackupError::File(error.into_error()))?;
        file.sync_all().map_err(BackupError::File)
    }
}

/// The last entry in `snapshot`.
fn last_log_id_of(snapshot: Option<&SnapshotDir>) -> Option<LogId> {
    snapshot.and_then(|snapshot| snapshot.manifest().meta.last_log_id)
}

fn write_entry(file: &mut impl io::Write, entry: &Entry) -> io::Result<()> {
    let bytes = codec::encode(entry);
    let length = u32::try_from(bytes.len()).map_err(io::Error::other)?;
    file.write_all(&length.to_le_bytes())?;
    file.write_all(&bytes)
}

/// The entries in the file at `path`, as [`BackupSource::gather`] wrote them.
///
/// # Errors
/// Each item says what is wrong with the file; the first error is the last item.
pub fn read_entries(path: &Path) -> Result<impl Iterator<Item = Result<Entry, BackupError>> + use<>, BackupError> {
    let mut remaining = fs::metadata(path).map_err(BackupError::File)?.len();
    let mut file = BufReader::new(File::open(path).map_err(BackupError::File)?);
    let mut after = 0;
    Ok(std::iter::from_fn(move || {
        if remaining == 0 {
            return None;
        }
        let entry = read_entry(&mut file, after);
        match &entry {
            Ok((entry, bytes)) => {
                after = entry.log_id.index;
                remaining = remaining.saturating_sub(*bytes);
            }
            Err(_) => remaining = 0,
        }
        Some(entry.map(|(entry, _)| entry))
    }))
}

/// The next entry, and how many bytes it took.
fn read_entry(file: &mut impl Read, after: u64) -> Result<(Entry, u64), BackupError> {
    let mut length = [0; 4];
    file.read_exact(&mut length).map_err(BackupError::File)?;
    let length = u32::from_le_bytes(length);
    if length > MAX_ENTRY_BYTES {
        let detail = format!("an entry of {length} bytes after index {after}");
        return Err(BackupError::File(io::Error::new(io::ErrorKind::InvalidData, detail)));
    }
    let mut bytes = vec![0; length as usize];
    file.read_exact(&mut bytes).map_err(BackupError::File)?;
    let entry = codec::decode_slice(&bytes).map_err(|source| BackupError::Entry { after, source })?;
    Ok((entry, u64::from(length) + 4))
}
