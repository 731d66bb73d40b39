//! One snapshot on disk: its directory, its manifest, and reading its files in chunks.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use crate::codec::{self, CodecError};
use crate::generation::{GenerationError, ReadError};
use crate::model::{LogId, SnapshotChunk, SnapshotFile, SnapshotManifest, TypeConfig};
use crate::{crash_point, durable};

pub const MANIFEST_FILE_NAME: &str = "manifest";
pub const FILES_DIR_NAME: &str = "files";
const MAX_FILES: usize = 100_000;

#[derive(Debug, thiserror::Error)]
pub enum SnapshotError {
    #[error("failed to {step} {}", path.display())]
    File {
        /// The operation, such as `read` or `rename`.
        step: &'static str,
        path: PathBuf,
        #[source]
        source: io::Error,
    },
    #[error("failed to make a checkpoint of the state")]
    Checkpoint(#[source] rocksdb::Error),
    #[error("failed to open the state of a snapshot")]
    Open(#[from] GenerationError),
    #[error("failed to read the state of a snapshot")]
    Read(#[from] ReadError),
    #[error("failed to decode the manifest of a snapshot")]
    Manifest(#[from] CodecError),
    /// The manifest's file list is invalid.
    #[error("the manifest of the snapshot is refused: {detail}")]
    Refused { detail: String },
    /// A chunk arrived out of order, or extends past the end of its file.
    #[error("a piece of file {file} at {offset} came where file {expected_file} at {expected_offset} was expected")]
    OutOfOrder {
        file: u32,
        offset: u64,
        expected_file: u32,
        expected_offset: u64,
    },
    /// A file's checksum or length does not match the manifest.
    #[error("the checksum of {name} does not match its manifest")]
    Damaged { name: String },
    #[error("the snapshot ended early, in file {file}")]
    Incomplete {
        /// Index of the first incomplete file.
        file: u32,
    },
    /// The snapshot's files do not match the log ID and membership that the manifest or the leader announced.
    #[error("the snapshot holds the state as of {found}, not as of {announced}")]
    OtherState {
        /// The log ID and membership found in the snapshot.
        found: String,
        /// The log ID and membership that were expected.
        announced: String,
    },
    /// `CURRENT` is missing or corrupt, so the live generation is unknown.
    #[error(
        "{} is missing or damaged, so it is unknown which state is the live one; empty the data directory, so that this \
         node joins as a new member",
        path.display()
    )]
    NoCurrent { path: PathBuf },
}

impl SnapshotError {
    pub(crate) fn file_error(step: &'static str, path: &Path) -> impl FnOnce(io::Error) -> Self {
        move |source| Self::File {
            step,
            path: path.to_owned(),
            source,
        }
    }
}

impl SnapshotManifest {
    /// Validates the file list: only RocksDB file names (which rules out path traversal), no duplicates, at most
    /// `MAX_FILES`, and a `CURRENT` file.
    pub(crate) fn validate_files(&self) -> Result<(), SnapshotError> {
        let reject = |detail: String| Err(SnapshotError::Refused { detail });
        if self.files.len() > MAX_FILES {
            return reject(format!("{} files, the limit is {MAX_FILES}", self.files.len()));
        }
        let mut names = BTreeSet::new();
        for SnapshotFile { name, .. } in &self.files {
            if !is_state_file(name) {
                let name: String = name.chars().take(64).collect();
                return reject(format!("{name:?} is no file of a state"));
            }
            if !names.insert(name) {
                return reject(format!("{name} is listed twice"));
            }
        }
        if names.iter().any(|name| *name == "CURRENT") {
            Ok(())
        } else {
            reject("there is no CURRENT".to_owned())
        }
    }
}

/// Returns true for the names of RocksDB's data and metadata files, which excludes its info log and lock file.
pub(crate) fn is_state_file(name: &str) -> bool {
    let numbered = |stem: &str| !stem.is_empty() && stem.len() <= 20 && stem.bytes().all(|byte| byte.is_ascii_digit());
    name == "CURRENT"
        || name == "IDENTITY"
        || name.strip_prefix("MANIFEST-").is_some_and(numbered)
        || name.strip_prefix("OPTIONS-").is_some_and(numbered)
        || ["sst", "blob", "log"].iter().any(|extension| {
            name.strip_suffix(extension)
                .and_then(|stem| stem.strip_suffix('.'))
                .is_some_and(numbered)
        })
}

pub type Snapshot = openraft::alias::SnapshotOf<TypeConfig, SnapshotDir>;

/// The files received by an interrupted transfer. Dropping this value deletes their directory.
pub(crate) struct PartialSnapshot {
    pub(crate) snapshot: SnapshotDir,
    /// Indexes of the complete files.
    pub(crate) complete_files: BTreeSet<u32>,
}

/// A shared handle to a snapshot on disk. Its files are kept while any clone exists, even after it is superseded.
#[derive(Clone, Debug)]
pub struct SnapshotDir(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    dir: PathBuf,
    manifest: SnapshotManifest,
    delete_on_drop: AtomicBool,
}

impl Drop for Inner {
    fn drop(&mut self) {
        if self.delete_on_drop.load(Ordering::Relaxed)
            && let Err(error) = std::fs::remove_dir_all(&self.dir)
        {
            tracing::warn!(folder = %self.dir.display(), %error, "failed to remove a snapshot; the next start will");
        }
    }
}

impl SnapshotDir {
    pub(crate) fn new(dir: PathBuf, manifest: SnapshotManifest) -> Self {
        Self(Arc::new(Inner {
            dir,
            manifest,
            delete_on_drop: AtomicBool::new(false),
        }))
    }

    /// Loads the snapshot in `dir`, and checks its files' lengths against the manifest.
    ///
    /// # Errors
    /// If the manifest is invalid, or a file is missing or has the wrong length.
    pub fn load(dir: &Path) -> Result<Self, SnapshotError> {
        let path = dir.join(MANIFEST_FILE_NAME);
        let bytes = std::fs::read(&path).map_err(SnapshotError::file_error("read", &path))?;
        let manifest: SnapshotManifest = codec::decode_slice(&bytes)?;
        manifest.validate_files()?;
        for SnapshotFile { name, length, .. } in &manifest.files {
            let path = dir.join(FILES_DIR_NAME).join(name);
            let metadata = std::fs::metadata(&path).map_err(SnapshotError::file_error("read", &path))?;
            if metadata.len() != *length {
                return Err(SnapshotError::Damaged { name: name.clone() });
            }
        }
        Ok(Self::new(dir.to_owned(), manifest))
    }

    pub fn manifest(&self) -> &SnapshotManifest {
        &self.0.manifest
    }

    /// Iterates over the files in chunks of at most `chunk_bytes`, skipping the file indexes in `skip`. The iterator
    /// does blocking I/O.
    pub fn chunks(&self, chunk_bytes: usize, skip: &[u32]) -> SnapshotChunks {
        SnapshotChunks {
            snapshot: self.clone(),
            skip: skip.iter().map(|number| *number as usize).collect(),
            chunk_bytes: chunk_bytes.max(1),
            file_index: 0,
            offset: 0,
            crc32c: 0,
            current_file: None,
        }
    }

    pub fn manifest_path(&self) -> PathBuf {
        self.0.dir.join(MANIFEST_FILE_NAME)
    }

    pub fn file_path(&self, name: &str) -> PathBuf {
        self.files_dir().join(name)
    }

    pub(crate) fn dir(&self) -> &Path {
        &self.0.dir
    }

    pub(crate) fn files_dir(&self) -> PathBuf {
        self.0.dir.join(FILES_DIR_NAME)
    }

    pub(crate) fn mark_for_deletion(&self) {
        self.0.delete_on_drop.store(true, Ordering::Relaxed);
    }
}

/// Returns the name of a snapshot's directory, `INDEX-TERM-NODE`, from its last log ID.
pub(crate) fn snapshot_dir_name(last: Option<&LogId>) -> String {
    let (index, term, node) = last.map_or((0, 0, 0), |last| {
        (last.index, last.leader_id.term, last.leader_id.node_id)
    });
    format!("{index}-{term}-{node}")
}

/// Iterates over the chunks of a snapshot's files, in manifest order. Verifies each file's checksum to catch disk
/// corruption, and stops after the first error.
#[derive(Debug)]
pub struct SnapshotChunks {
    snapshot: SnapshotDir,
    skip: BTreeSet<usize>,
    chunk_bytes: usize,
    file_index: usize,
    offset: u64,
    crc32c: u32,
    current_file: Option<File>,
}

impl Iterator for SnapshotChunks {
    type Item = io::Result<SnapshotChunk>;

    fn next(&mut self) -> Option<Self::Item> {
        let chunk = self.next_chunk();
        if !matches!(chunk, Some(Ok(_))) {
            self.file_index = usize::MAX;
        }
        chunk
    }
}

impl SnapshotChunks {
    fn next_chunk(&mut self) -> Option<io::Result<SnapshotChunk>> {
        loop {
            let SnapshotFile { name, length, crc32c } = self.snapshot.manifest().files.get(self.file_index)?;
            let remaining = length - self.offset;
            if remaining == 0 || self.skip.contains(&self.file_index) {
                self.file_index += 1;
                self.offset = 0;
                self.crc32c = 0;
                self.current_file = None;
                continue;
            }
            let path = self.snapshot.files_dir().join(name);
            let size = usize::try_from(remaining).unwrap_or(usize::MAX).min(self.chunk_bytes);
            let (is_last, expected) = (size as u64 == remaining, *crc32c);
            let chunk = self.read_chunk(&path, size);
            if chunk.is_ok() && is_last && self.crc32c != expected {
                return Some(Err(corruption_error(&path)));
            }
            return Some(chunk);
        }
    }

    fn read_chunk(&mut self, path: &Path, size: usize) -> io::Result<SnapshotChunk> {
        let file = match &mut self.current_file {
            Some(file) => file,
            None => self.current_file.insert(File::open(path)?),
        };
        let mut bytes = vec![0; size];
        file.read_exact(&mut bytes)?;
        self.crc32c = crc32c::crc32c_append(self.crc32c, &bytes);
        let chunk = SnapshotChunk {
            file: u32::try_from(self.file_index).map_err(io::Error::other)?,
            offset: self.offset,
            bytes: bytes.into(),
        };
        self.offset += size as u64;
        Ok(chunk)
    }
}

fn corruption_error(path: &Path) -> io::Error {
    let detail = format!(
        "{} is damaged; empty the data directory of this node, so that it joins as a new member",
        path.display()
    );
    io::Error::new(io::ErrorKind::InvalidData, detail)
}

/// Completes a snapshot whose files are in place: syncs their directory, then durably writes the manifest.
pub(crate) fn write_manifest(dir: &Path, manifest: &SnapshotManifest) -> Result<(), SnapshotError> {
    let files = dir.join(FILES_DIR_NAME);
    durable::sync_dir(&files).map_err(SnapshotError::file_error("sync", &files))?;
    crash_point::reach("snapshot-before-manifest");
    durable::replace_file(dir, MANIFEST_FILE_NAME, &codec::encode(manifest))
        .map_err(SnapshotError::file_error("write the manifest of", dir))
}
