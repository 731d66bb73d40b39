//! Receives a snapshot into its own directory. Chunks must arrive in order and within the manifest's sizes, and each
//! file's checksum is verified.
//!
//! Files that the node already has, from an interrupted transfer or its newest snapshot, are not sent again. A transfer
//! therefore completes even if the state keeps growing.

use std::collections::{BTreeSet, HashMap};
use std::fs::{self, File};
use std::io::Write as _;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use super::INCOMING_PREFIX;
use crate::model::{SnapshotChunk, SnapshotFile, SnapshotManifest};
use crate::snapshot_dir::{FILES_DIR_NAME, PartialSnapshot, SnapshotDir, SnapshotError, write_manifest};
use crate::state::SharedState;

/// Accepts snapshots from the leader. Cheap to clone.
#[derive(Clone)]
pub struct SnapshotInbox {
    shared: Arc<SharedState>,
    transfer_count: Arc<AtomicU64>,
}

impl SnapshotInbox {
    pub(crate) fn new(shared: Arc<SharedState>) -> Self {
        Self {
            shared,
            transfer_count: Arc::default(),
        }
    }

    /// Returns the indexes of the files in `manifest` that this node already has, and that need not be sent.
    pub fn existing_files(&self, manifest: &SnapshotManifest) -> Vec<u32> {
        let existing = self.find_existing(manifest);
        existing.into_iter().map(|(number, _)| number).collect()
    }

    /// Finds the files of `manifest` in an interrupted transfer or in the newest snapshot, which may have come from the
    /// same sender. Returns each file's index in the manifest and its local path.
    fn find_existing(&self, manifest: &SnapshotManifest) -> Vec<(u32, PathBuf)> {
        let partial = self.shared.partial_snapshot.lock();
        let newest = self.shared.snapshot.lock().clone();
        let from_partial = partial.iter().flat_map(
            |PartialSnapshot {
                 snapshot,
                 complete_files,
             }| {
                let files = (0..).zip(&snapshot.manifest().files);
                let finished = files.filter(|(number, _)| complete_files.contains(number));
                finished.map(move |(_, file)| (file, snapshot))
            },
        );
        let from_newest = newest
            .iter()
            .flat_map(|newest| newest.manifest().files.iter().map(move |file| (file, newest)));
        let available: HashMap<_, _> = from_partial
            .chain(from_newest)
            .map(|(file, source)| (file_identity(file), source))
            .collect();
        let wanted = (0..).zip(&manifest.files);
        wanted
            .filter_map(|(number, file)| Some((number, available.get(&file_identity(file))?.file_path(&file.name))))
            .collect()
    }

    /// Starts receiving the snapshot that `manifest` describes. Blocking.
    ///
    /// # Errors
    /// If the manifest is invalid, or the directory cannot be prepared.
    pub fn begin(&self, manifest: SnapshotManifest) -> Result<SnapshotReceiver, SnapshotError> {
        manifest.validate_files()?;
        let number = self.transfer_count.fetch_add(1, Ordering::Relaxed);
        let dir = self.shared.snapshots_dir.join(format!("{INCOMING_PREFIX}{number}"));
        let files = dir.join(FILES_DIR_NAME);
        fs::create_dir_all(&files).map_err(SnapshotError::file_error("create", &files))?;
        let snapshot = SnapshotDir::new(dir, manifest);
        // The directory is temporary, whether the snapshot is installed or abandoned.
        snapshot.mark_for_deletion();
        let mut complete_files = BTreeSet::new();
        for (number, from) in self.find_existing(snapshot.manifest()) {
            let to = files.join(from.file_name().unwrap_or_default());
            // Not every file system supports hard links.
            let linked = fs::hard_link(&from, &to).or_else(|_| fs::copy(&from, &to).map(drop));
            linked.map_err(SnapshotError::file_error("copy", &from))?;
            complete_files.insert(number);
        }
        *self.shared.partial_snapshot.lock() = None;
        Ok(SnapshotReceiver {
            shared: Arc::clone(&self.shared),
            snapshot,
            complete_files,
            file_index: 0,
            offset: 0,
            crc32c: 0,
            current_file: None,
        })
    }
}

/// Returns the name, length and checksum of `file`. Two files that agree on all three are considered equal.
fn file_identity(file: &SnapshotFile) -> (&str, u64, u32) {
    (&file.name, file.length, file.crc32c)
}

/// An incoming snapshot transfer. If it is dropped before [`Self::finish`], its complete files are kept for the next
/// transfer.
pub struct SnapshotReceiver {
    shared: Arc<SharedState>,
    snapshot: SnapshotDir,
    /// Indexes of the complete files, including those that the node already had.
    complete_files: BTreeSet<u32>,
    file_index: usize,
    offset: u64,
    crc32c: u32,
    current_file: Option<File>,
}

impl SnapshotReceiver {
    /// Writes the next chunk. Blocking.
    ///
    /// # Errors
    /// If the chunk is out of order, a file does not match the manifest, or on an I/O error. The caller must then
    /// abandon the transfer.
    pub fn write(&mut self, chunk: &SnapshotChunk) -> Result<(), SnapshotError> {
        self.finish_completed_files()?;
        let file = index_to_u32(self.file_index);
        let length = self.expected_file().map_or(0, |file| file.length);
        let fits = self.offset + chunk.bytes.len() as u64 <= length;
        if chunk.file != file || chunk.offset != self.offset || !fits {
            return Err(SnapshotError::OutOfOrder {
                file: chunk.file,
                offset: chunk.offset,
                expected_file: file,
                expected_offset: self.offset,
            });
        }
        let path = self.current_file_path();
        let open = self.open_file()?;
        open.write_all(&chunk.bytes)
            .map_err(SnapshotError::file_error("write", &path))?;
        self.crc32c = crc32c::crc32c_append(self.crc32c, &chunk.bytes);
        self.offset += chunk.bytes.len() as u64;
        Ok(())
    }

    /// Verifies and syncs the received snapshot, and returns it for installation. Blocking.
    ///
    /// # Errors
    /// If a file is incomplete or corrupt.
    pub fn finish(mut self) -> Result<SnapshotDir, SnapshotError> {
        self.finish_completed_files()?;
        if self.expected_file().is_some() {
            return Err(SnapshotError::Incomplete {
                file: index_to_u32(self.file_index),
            });
        }
        write_manifest(self.snapshot.dir(), self.snapshot.manifest())?;
        self.complete_files.clear();
        Ok(self.snapshot.clone())
    }

    fn expected_file(&self) -> Option<&SnapshotFile> {
        self.snapshot.manifest().files.get(self.file_index)
    }

    fn current_file_path(&self) -> PathBuf {
        let name = self.expected_file().map_or("", |file| &file.name);
        self.snapshot.files_dir().join(name)
    }

    fn open_file(&mut self) -> Result<&mut File, SnapshotError> {
        let path = self.current_file_path();
        match &mut self.current_file {
            Some(file) => Ok(file),
            closed @ None => {
                let file = File::create_new(&path).map_err(SnapshotError::file_error("create", &path))?;
                Ok(closed.insert(file))
            }
        }
    }

    /// Syncs, verifies and closes the current file if it is complete, and advances past any empty or existing files.
    fn finish_completed_files(&mut self) -> Result<(), SnapshotError> {
        while let Some(expected) = self.expected_file().cloned() {
            if self.complete_files.contains(&index_to_u32(self.file_index)) {
                self.file_index += 1;
                continue;
            }
            if self.offset < expected.length {
                return Ok(());
            }
            let path = self.current_file_path();
            self.open_file()?
                .sync_all()
                .map_err(SnapshotError::file_error("sync", &path))?;
            if self.crc32c != expected.crc32c {
                return Err(SnapshotError::Damaged { name: expected.name });
            }
            self.current_file = None;
            self.complete_files.insert(index_to_u32(self.file_index));
            self.file_index += 1;
            self.offset = 0;
            self.crc32c = 0;
        }
        Ok(())
    }
}

impl Drop for SnapshotReceiver {
    fn drop(&mut self) {
        if !self.complete_files.is_empty() {
            *self.shared.partial_snapshot.lock() = Some(PartialSnapshot {
                snapshot: self.snapshot.clone(),
                complete_files: std::mem::take(&mut self.complete_files),
            });
        }
    }
}

fn index_to_u32(file: usize) -> u32 {
    u32::try_from(file).expect("a manifest has at most MAX_FILES files")
}
