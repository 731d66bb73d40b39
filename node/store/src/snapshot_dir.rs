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

/// Name of the file that says what a snapshot covers.
pub const MANIFEST: &str = "manifest";
/// Name of the folder with the files of a snapshot.
pub const FILES: &str = "files";
/// Most files that a snapshot may have.
const MAX_FILES: usize = 100_000;

/// Why a snapshot could not be made, sent, received or installed.
#[derive(Debug, thiserror::Error)]
pub enum SnapshotError {
    /// A file or folder could not be read or written.
    #[error("failed to {step} {}", path.display())]
    File {
        /// What was attempted.
        step: &'static str,
        /// The file or folder.
        path: PathBuf,
        /// What the system says.
        #[source]
        source: io::Error,
    },
    /// RocksDB could not make a checkpoint.
    #[error("failed to make a checkpoint of the state")]
    Checkpoint(#[source] rocksdb::Error),
    /// The state in the snapshot cannot be opened.
    #[error("failed to open the state of a snapshot")]
    Open(#[from] GenerationError),
    /// The state in the snapshot cannot be read.
    #[error("failed to read the state of a snapshot")]
    Read(#[from] ReadError),
    /// The manifest cannot be decoded.
    #[error("failed to decode the manifest of a snapshot")]
    Manifest(#[from] CodecError),
    /// The manifest names what no snapshot has.
    #[error("the manifest of the snapshot is refused: {detail}")]
    Refused {
        /// What is wrong with it.
        detail: String,
    },
    /// A piece came that does not follow the one before.
    #[error("a piece of file {file} at {offset} came where file {expected_file} at {expected_offset} was expected")]
    OutOfOrder {
        /// Number of the file.
        file: u32,
        /// Offset in it.
        offset: u64,
        /// Number of the expected file.
        expected_file: u32,
        /// Expected offset.
        expected_offset: u64,
    },
    /// A received file is not the one that was sent.
    #[error("the checksum of {name} does not match its manifest")]
    Damaged {
        /// The file.
        name: String,
    },
    /// The transfer ended early.
    #[error("the snapshot ended early, in file {file}")]
    Incomplete {
        /// Number of the file.
        file: u32,
    },
    /// The files hold another state than the manifest or the leader says.
    #[error("the snapshot holds the state as of {found}, not as of {announced}")]
    OtherState {
        /// What the files hold.
        found: String,
        /// What was announced.
        announced: String,
    },
    /// `CURRENT` names no generation, and there is more than one.
    #[error(
        "{} is missing or damaged, so it is unknown which state is the live one; empty the data directory, so that this \
         node joins as a new member",
        path.display()
    )]
    NoCurrent {
        /// The file.
        path: PathBuf,
    },
}

impl SnapshotError {
    pub(crate) fn file(step: &'static str, path: &Path) -> impl FnOnce(io::Error) -> Self {
        move |source| Self::File {
            step,
            path: path.to_owned(),
            source,
        }
    }
}

impl SnapshotManifest {
    /// Refuses names that would leave the folder, and lists that no snapshot has.
    pub(crate) fn check(&self) -> Result<(), SnapshotError> {
        let reject = |detail: String| Err(SnapshotError::Refused { detail });
        if self.files.len() > MAX_FILES {
            return reject(format!("{} files, the limit is {MAX_FILES}", self.files.len()));
        }
        let mut names = BTreeSet::new();
        for SnapshotFile { name, .. } in &self.files {
            if !is_state_file(name) {
                return reject(format!(
                    "{:?} is no file of a state",
                    name.chars().take(64).collect::<String>()
                ));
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

/// True for the files of a RocksDB that belong to its content (its info log and its lock do not).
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

/// A snapshot: what it covers, and its files.
pub type Snapshot = openraft::alias::SnapshotOf<TypeConfig, SnapshotDir>;

/// What a transfer that broke off has left. Its folder goes with it.
pub(crate) struct PartialSnapshot {
    pub(crate) snapshot: SnapshotDir,
    /// Numbers of the files that are whole.
    pub(crate) complete: BTreeSet<u32>,
}

/// A snapshot on disk. Its files stay as long as a clone of this lives, also when a newer one takes its place.
#[derive(Clone, Debug)]
pub struct SnapshotDir(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    dir: PathBuf,
    manifest: SnapshotManifest,
    /// Removed when the last handle goes.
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

    /// Reads the snapshot in `folder`; its files must have the lengths that the manifest says.
    ///
    /// # Errors
    /// If a file is missing or has another length, or the manifest is refused.
    pub fn load(dir: &Path) -> Result<Self, SnapshotError> {
        let path = dir.join(MANIFEST);
        let bytes = std::fs::read(&path).map_err(SnapshotError::file("read", &path))?;
        let manifest: SnapshotManifest = codec::decode_slice(&bytes)?;
        manifest.check()?;
        for SnapshotFile { name, length, .. } in &manifest.files {
            let path = dir.join(FILES).join(name);
            let found = std::fs::metadata(&path)
                .map_err(SnapshotError::file("read", &path))?
                .len();
            if found != *length {
                return Err(SnapshotError::Damaged { name: name.clone() });
            }
        }
        Ok(Self::new(dir.to_owned(), manifest))
    }

    /// What it covers, and its files.
    pub fn manifest(&self) -> &SnapshotManifest {
        &self.0.manifest
    }

    /// The content of its files but for those with the numbers `without`, in pieces of at most `chunk_bytes`. Blocking.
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

    /// Where its manifest is.
    pub fn manifest_path(&self) -> PathBuf {
        self.0.dir.join(MANIFEST)
    }

    /// Where its file `name` is.
    pub fn file_path(&self, name: &str) -> PathBuf {
        self.files_dir().join(name)
    }

    pub(crate) fn dir(&self) -> &Path {
        &self.0.dir
    }

    pub(crate) fn files_dir(&self) -> PathBuf {
        self.0.dir.join(FILES)
    }

    /// The folder goes with the last handle.
    pub(crate) fn mark_for_deletion(&self) {
        self.0.delete_on_drop.store(true, Ordering::Relaxed);
    }
}

/// Name of the folder of a snapshot as of `last`.
pub(crate) fn dir_name(last: Option<&LogId>) -> String {
    let (index, term, node) = last.map_or((0, 0, 0), |last| {
        (last.index, last.leader_id.term, last.leader_id.node_id)
    });
    format!("{index}-{term}-{node}")
}

/// Reads the files of a snapshot from first to last. Ends after the first error: also if a file is not what it was when the snapshot was
/// made, for a disk forgets.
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

/// A file of this node is not what was written.
fn corruption_error(path: &Path) -> io::Error {
    let detail = format!(
        "{} is damaged; empty the data directory of this node, so that it joins as a new member",
        path.display()
    );
    io::Error::new(io::ErrorKind::InvalidData, detail)
}

/// Writes the manifest into `folder`, whose files are in place, and makes all of it durable.
pub(crate) fn write_manifest(dir: &Path, manifest: &SnapshotManifest) -> Result<(), SnapshotError> {
    let files = dir.join(FILES);
    durable::sync_dir(&files).map_err(SnapshotError::file("sync", &files))?;
    crash_point::reach("snapshot-before-manifest");
    durable::replace_file(dir, MANIFEST, &codec::encode(manifest))
        .map_err(SnapshotError::file("write the manifest of", dir))
}
