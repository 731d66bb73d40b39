//! One RocksDB of the state: its rows, and the folder that goes when its last user has gone.

mod database;
mod live_values;
mod queue;
mod recent;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;
use rocksdb::{Cache, ColumnFamily, DB, ReadOptions, WriteBatch, WriteOptions};

use self::database::{families, options};
use self::live_values::LiveValues;
use self::queue::Queue;
use self::recent::RecentRows;
use crate::codec::{self, AppliedRow, CodecError, Record};
use crate::keys::{self, Family};
use crate::options::Options;
use crate::record_headers::{self, DamagedHeader};

/// Why a row of the state could not be read.
#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    /// RocksDB failed.
    #[error(
        "failed to read the state; if it is damaged, empty the data directory, so that this node joins as a new member"
    )]
    Access(#[source] rocksdb::Error),
    /// This process, or the system, has as many open files as it may have.
    #[error(
        "the state cannot be read because the node may not open more files; nothing is damaged: raise its limit of open files (`ulimit -n`)"
    )]
    TooManyFiles(#[source] rocksdb::Error),
    /// A row cannot be decoded.
    #[error(
        "failed to decode a row of the state with prefix {prefix:#04x}; if it is damaged, empty the data directory, so that this node joins as a new member"
    )]
    Decode {
        /// First byte of the row's key.
        prefix: u8,
        /// What is wrong with it.
        #[source]
        source: CodecError,
    },
    /// A row that another one points to is not there.
    #[error(
        "a row of the state with prefix {prefix:#04x} is missing; empty the data directory, so that this node joins as a new member"
    )]
    Missing {
        /// First byte of the row's key.
        prefix: u8,
    },
}

impl From<rocksdb::Error> for ReadError {
    fn from(error: rocksdb::Error) -> Self {
        // RocksDB passes on what the system says as text only.
        if error.as_ref().contains("Too many open files") {
            Self::TooManyFiles(error)
        } else {
            Self::Access(error)
        }
    }
}

impl ReadError {
    /// False where it is the system that is short of something, and not the state that is damaged.
    pub(crate) fn is_damage(&self) -> bool {
        match self {
            Self::TooManyFiles(_) => false,
            Self::Access(_) | Self::Decode { .. } | Self::Missing { .. } => true,
        }
    }
}

/// Why the state could not be opened.
#[derive(Debug, thiserror::Error)]
pub enum GenerationError {
    /// RocksDB cannot open it.
    #[error("failed to open the state in {}", folder.display())]
    Open {
        /// Its folder.
        folder: PathBuf,
        /// What RocksDB says.
        #[source]
        source: rocksdb::Error,
    },
    /// RocksDB must not try to.
    #[error(transparent)]
    Header(#[from] DamagedHeader),
    /// Its format cannot be written.
    #[error("failed to write the format of the state")]
    Write(#[source] rocksdb::Error),
    /// Another format.
    #[error(
        "the state has format {found}, this binary supports format {}; run the Confman version that wrote it",
        keys::FORMAT
    )]
    Format {
        /// The format found.
        found: u32,
    },
    /// A row of it cannot be read.
    #[error(transparent)]
    Read(#[from] ReadError),
}

/// Removes the folder of a generation after its database is closed, if it was replaced.
#[derive(Debug)]
struct Folder {
    path: PathBuf,
    replaced: AtomicBool,
}

impl Drop for Folder {
    fn drop(&mut self) {
        if self.replaced.load(Ordering::Relaxed)
            && let Err(error) = std::fs::remove_dir_all(&self.path)
        {
            tracing::warn!(folder = %self.path.display(), %error, "failed to remove a replaced state; the next start will");
        }
    }
}

/// Rows that are about to be written, by key; none is a deleted one.
pub(crate) type Changed = BTreeMap<Vec<u8>, Option<Vec<u8>>>;

/// An open state.
pub(crate) struct Generation {
    // Fields are dropped in this order: the database closes before its folder goes.
    database: DB,
    folder: Folder,
    /// For apply, which alone writes here.
    recent: Mutex<RecentRows>,
    /// For apply, too.
    idempotency_by_end: Mutex<Queue>,
    /// For readers.
    live_values: LiveValues,
}

/// What a row takes in a batch at most, beside key and value.
const BATCH_ROW_BYTES: usize = 16;

/// Values from this size on are kept once, in blob files of the history; smaller ones also beside the live key.
pub(crate) const LARGE_VALUE_BYTES: usize = 4 << 10;

impl Generation {
    /// Opens the state in `folder`, or makes an empty one.
    pub(crate) fn open(folder: &Path, settings: &Options, cache: &Cache) -> Result<Self, GenerationError> {
        record_headers::check(folder)?;
        let database =
            DB::open_cf_descriptors(&options(settings), folder, families(settings, cache)).map_err(|source| {
                GenerationError::Open {
                    folder: folder.to_owned(),
                    source,
                }
            })?;
        let opened = Self::of(database, folder);
        if let Some(bytes) = opened.row(Family::State, keys::STATE_FORMAT)? {
            check_format(&bytes)?;
        } else {
            let mut batch = WriteBatch::default();
            let format = keys::FORMAT.to_le_bytes();
            batch.put_cf(opened.family(Family::State), keys::STATE_FORMAT, format);
            opened.write(batch).map_err(GenerationError::Write)?;
        }
        Ok(opened)
    }

    /// Reads how far the state in `folder` is, without changing it.
    pub(crate) fn peek(folder: &Path) -> Result<AppliedRow, GenerationError> {
        record_headers::check(folder)?;
        let names = Family::ALL.map(Family::name);
        let options = rocksdb::Options::default();
        let database =
            DB::open_cf_for_read_only(&options, folder, names, false).map_err(|source| GenerationError::Open {
                folder: folder.to_owned(),
                source,
            })?;
        let opened = Self::of(database, folder);
        if let Some(bytes) = opened.row(Family::State, keys::STATE_FORMAT)? {
            check_format(&bytes)?;
        }
        Ok(opened.applied()?)
    }

    fn of(database: DB, folder: &Path) -> Self {
        Self {
            database,
            folder: Folder {
                path: folder.to_owned(),
                replaced: AtomicBool::new(false),
            },
            recent: Mutex::default(),
            idempotency_by_end: Mutex::new(Queue::new(keys::IDEMPOTENCY_BY_END)),
            live_values: LiveValues::default(),
        }
    }

    /// The folder is removed as soon as nobody reads this generation any more.
    pub(crate) fn replaced(&self) {
        self.folder.replaced.store(true, Ordering::Relaxed);
    }

    pub(crate) fn database(&self) -> &DB {
        &self.database
    }

    pub(crate) fn family(&self, family: Family) -> &ColumnFamily {
        self.database.cf_handle(family.name()).expect("opened with this family")
    }

    /// What readers have asked for lately.
    pub(crate) fn live_values(&self) -> &LiveValues {
        &self.live_values
    }

    /// How far this state is.
    pub(crate) fn applied(&self) -> Result<AppliedRow, ReadError> {
        Ok(self.record(Family::State, keys::APPLIED)?.unwrap_or_default())
    }

    pub(crate) fn row(&self, family: Family, key: &[u8]) -> Result<Option<Vec<u8>>, ReadError> {
        Ok(self.database.get_cf(self.family(family), key)?)
    }

    pub(crate) fn record<R: Record>(&self, family: Family, key: &[u8]) -> Result<Option<R>, ReadError> {
        let row = self.database.get_pinned_cf(self.family(family), key)?;
        row.map(|bytes| decode_row(key, &bytes)).transpose()
    }

    /// The same for apply, which asks for few rows again and again.
    pub(crate) fn recent_record<R: Record>(&self, family: Family, key: &[u8]) -> Result<Option<R>, ReadError> {
        if !is_read_again(family) {
            return self.record(family, key);
        }
        let mut recent = self.recent.lock();
        if let Some(known) = recent.get(key) {
            return known.map(|bytes| decode_row(key, bytes)).transpose();
        }
        let bytes = self.row(family, key)?;
        let record = bytes.as_deref().map(|bytes| decode_row(key, bytes)).transpose();
        recent.set(key.to_vec(), bytes);
        record
    }

    /// Writes `rows` in one batch, without a WAL: the Raft log has every change already.
    pub(crate) fn write_rows(&self, rows: Changed) -> Result<(), rocksdb::Error> {
        let row_bytes =
            |(key, row): (&Vec<u8>, &Option<Vec<u8>>)| BATCH_ROW_BYTES + key.len() + row.as_ref().map_or(0, Vec::len);
        let mut batch = WriteBatch::with_capacity_bytes(BATCH_ROW_BYTES + rows.iter().map(row_bytes).sum::<usize>());
        for (key, row) in &rows {
            let family = self.family(Family::of(key));
            match row {
                Some(bytes) => batch.put_cf(family, key, bytes),
                None => batch.delete_cf(family, key),
            }
        }
        self.idempotency_by_end.lock().note(&rows);
        let live = rows.keys().filter(|key| key.first() == Some(&keys::LIVE));
        self.live_values.change(live.map(Vec::as_slice), || self.write(batch))?;
        let mut recent = self.recent.lock();
        for (key, row) in rows.into_iter().filter(|(key, _)| is_read_again(Family::of(key))) {
            recent.set(key, row);
        }
        Ok(())
    }

    /// The first keys that begin with `prefix`, at most `limit`.
    pub(crate) fn keys(
        &self,
        family: Family,
        prefix: &[u8],
        limit: usize,
        mut options: ReadOptions,
    ) -> Result<Vec<Vec<u8>>, ReadError> {
        if let Some(end) = keys::end_of_prefix(prefix) {
            options.set_iterate_upper_bound(end);
        }
        let mut rows = self.database.raw_iterator_cf_opt(self.family(family), options);
        rows.seek(prefix);
        let mut found = Vec::new();
        while found.len() < limit
            && let Some(key) = rows.key()
        {
            found.push(key.to_vec());
            rows.next();
        }
        rows.status()?;
        Ok(found)
    }

    /// The same for apply.
    pub(crate) fn recent_keys(&self, family: Family, prefix: &[u8], limit: usize) -> Result<Vec<Vec<u8>>, ReadError> {
        if prefix == [keys::IDEMPOTENCY_BY_END] {
            return self.idempotency_by_end.lock().first(self, limit);
        }
        self.keys(family, prefix, limit, ReadOptions::default())
    }

    fn write(&self, batch: WriteBatch) -> Result<(), rocksdb::Error> {
        let mut options = WriteOptions::default();
        options.disable_wal(true);
        self.database.write_opt(batch, &options)
    }
}

/// Every write adds a version, and apply hardly ever looks at one again: they would only push out the others.
fn is_read_again(family: Family) -> bool {
    match family {
        Family::State => true,
        Family::History | Family::Audit => false,
    }
}

fn check_format(bytes: &[u8]) -> Result<(), GenerationError> {
    let found = bytes.try_into().map_or(0, u32::from_le_bytes);
    if found == keys::FORMAT {
        Ok(())
    } else {
        Err(GenerationError::Format { found })
    }
}

/// Decodes the row of `key`.
pub(crate) fn decode_row<R: Record>(key: &[u8], bytes: &[u8]) -> Result<R, ReadError> {
    codec::decode_slice(bytes).map_err(|source| ReadError::Decode {
        prefix: key.first().copied().unwrap_or_default(),
        source,
    })
}

#[cfg(test)]
mod tests {
    use confman_core::causes::with_causes;

    use super::*;

    #[test]
    fn who_may_not_open_more_files_is_told_so_and_not_to_empty_anything() {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let refused = |name| {
            // RocksDB's errors cannot be made by hand; this one names the folder.
            let opened = DB::open(&rocksdb::Options::default(), folder.path().join(name));
            ReadError::from(opened.expect_err("there is no database"))
        };
        let error = refused("Too many open files");
        assert!(!error.is_damage());
        let told = with_causes(&error);
        assert!(
            told.contains("Too many open files") && !told.contains("empty"),
            "{told}"
        );
        assert!(refused("Corruption").is_damage());
    }
}
