//! A generation of the state: one RocksDB database in `state/gen-N`, with its caches.
//!
//! Installing a snapshot creates a new generation. The old one stays readable until its last user drops it, and then
//! its directory is deleted.

mod database;
mod live_values;
mod queue;
mod row;
mod row_cache;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::{Mutex, RwLock};
use rocksdb::{Cache, ColumnFamily, DB, ReadOptions, WriteBatch, WriteOptions};

use self::database::{column_family_descriptors, db_options};
use self::live_values::LiveValueCache;
use self::queue::QueueHead;
pub(crate) use self::row::{Row, StateRecord};
use self::row_cache::RowCache;
use crate::codec::{self, AppliedRow, CodecError, Record};
use crate::keys::{self, Family, RowKey};
use crate::options::Options;
use crate::record_headers::{self, DamagedHeader};

#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    #[error(
        "failed to read the state; if it is damaged, empty the data directory, so that this node joins as a new member"
    )]
    Access(#[source] rocksdb::Error),
    /// The process or the system has reached its limit of open files.
    #[error(
        "the state cannot be read because the node may not open more files; nothing is damaged: raise its limit of open files (`ulimit -n`)"
    )]
    TooManyFiles(#[source] rocksdb::Error),
    #[error(
        "failed to decode a row of the state with prefix {prefix:#04x}; if it is damaged, empty the data directory, so that this node joins as a new member"
    )]
    Decode {
        /// First byte of the row's key.
        prefix: u8,
        #[source]
        source: CodecError,
    },
    /// A row that another row refers to is missing.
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
        // RocksDB exposes OS errors only as text, so match on the message.
        if error.as_ref().contains("Too many open files") {
            Self::TooManyFiles(error)
        } else {
            Self::Access(error)
        }
    }
}

impl ReadError {
    /// Returns false if the cause is a system resource limit rather than corrupt data.
    pub(crate) fn is_corruption(&self) -> bool {
        match self {
            Self::TooManyFiles(_) => false,
            Self::Access(_) | Self::Decode { .. } | Self::Missing { .. } => true,
        }
    }
}

#[derive(Debug, thiserror::Error)]
pub enum GenerationError {
    #[error("failed to open the state in {}", folder.display())]
    Open {
        folder: PathBuf,
        #[source]
        source: rocksdb::Error,
    },
    /// A file has a corrupt record header, on which RocksDB would hang.
    #[error(transparent)]
    Header(#[from] DamagedHeader),
    /// The format marker of a new database could not be written.
    #[error("failed to write the format of the state")]
    Write(#[source] rocksdb::Error),
    #[error(
        "the state has format {found}, this binary supports format {}; run the Confman version that wrote it",
        keys::FORMAT
    )]
    Format { found: u32 },
    #[error(transparent)]
    Read(#[from] ReadError),
}

/// A generation's directory. Deleted on drop if the generation has been replaced.
#[derive(Debug)]
struct GenerationDir {
    path: PathBuf,
    replaced: AtomicBool,
}

impl Drop for GenerationDir {
    fn drop(&mut self) {
        if self.replaced.load(Ordering::Relaxed)
            && let Err(error) = std::fs::remove_dir_all(&self.path)
        {
            tracing::warn!(folder = %self.path.display(), %error, "failed to remove a replaced state; the next start will");
        }
    }
}

/// Pending row changes by key. `None` deletes the row.
pub(crate) type RowChanges = BTreeMap<RowKey, Option<Row>>;

pub(crate) struct Generation {
    // Field order matters: the database must close before its directory is deleted.
    database: DB,
    dir: GenerationDir,
    /// Only the state machine, which is the only writer of rows, changes this cache.
    row_cache: RwLock<RowCache>,
    /// Cached start of the expiry index, where the state machine starts its search for expired idempotency keys.
    idempotency_expiry_head: Mutex<QueueHead>,
    /// Cache of decoded live values, for readers.
    live_values: LiveValueCache,
}

/// Upper bound on the overhead of one row in a write batch, beyond its key and value.
const BATCH_ROW_OVERHEAD_BYTES: usize = 16;

/// Values of at least this size are stored only in the history's blob files. Smaller values are also copied into the
/// key's live row.
pub(crate) const LARGE_VALUE_BYTES: usize = 4 << 10;

impl Generation {
    /// Opens the state database in `dir`, creating an empty one if there is none.
    pub(crate) fn open(dir: &Path, settings: &Options, cache: &Cache) -> Result<Self, GenerationError> {
        record_headers::check_record_headers(dir)?;
        let database = DB::open_cf_descriptors(&db_options(settings), dir, column_family_descriptors(settings, cache));
        let opened = Self::new(database, dir)?;
        if let Some(bytes) = opened.get_row(Family::State, keys::STATE_FORMAT_KEY)? {
            check_format(&bytes)?;
        } else {
            let mut batch = WriteBatch::default();
            let format = keys::FORMAT.to_le_bytes();
            batch.put_cf(opened.column_family(Family::State), keys::STATE_FORMAT_KEY, format);
            opened.write_without_wal(batch).map_err(GenerationError::Write)?;
        }
        Ok(opened)
    }

    /// Opens the state in `dir` read-only and returns its `AppliedRow`.
    pub(crate) fn peek_applied_row(dir: &Path) -> Result<AppliedRow, GenerationError> {
        record_headers::check_record_headers(dir)?;
        let names = Family::ALL.map(Family::name);
        let options = rocksdb::Options::default();
        let database = DB::open_cf_for_read_only(&options, dir, names, false);
        let opened = Self::new(database, dir)?;
        if let Some(bytes) = opened.get_row(Family::State, keys::STATE_FORMAT_KEY)? {
            check_format(&bytes)?;
        }
        Ok(opened.read_applied_row()?)
    }

    fn new(opened: Result<DB, rocksdb::Error>, dir: &Path) -> Result<Self, GenerationError> {
        let database = opened.map_err(|source| GenerationError::Open {
            folder: dir.to_owned(),
            source,
        })?;
        Ok(Self {
            database,
            dir: GenerationDir {
                path: dir.to_owned(),
                replaced: AtomicBool::new(false),
            },
            row_cache: RwLock::default(),
            idempotency_expiry_head: Mutex::new(QueueHead::new(keys::IDEMPOTENCY_BY_EXPIRY_PREFIX)),
            live_values: LiveValueCache::default(),
        })
    }

    /// Schedules the directory for deletion once the last user drops this generation.
    pub(crate) fn mark_replaced(&self) {
        self.dir.replaced.store(true, Ordering::Relaxed);
    }

    pub(crate) fn database(&self) -> &DB {
        &self.database
    }

    pub(crate) fn column_family(&self, family: Family) -> &ColumnFamily {
        self.database.cf_handle(family.name()).expect("opened with this family")
    }

    pub(crate) fn live_values(&self) -> &LiveValueCache {
        &self.live_values
    }

    pub(crate) fn read_applied_row(&self) -> Result<AppliedRow, ReadError> {
        Ok(self
            .get_record(Family::State, keys::APPLIED_ROW_KEY)?
            .unwrap_or_default())
    }

    pub(crate) fn get_row(&self, family: Family, key: &[u8]) -> Result<Option<Vec<u8>>, ReadError> {
        Ok(self.database.get_cf(self.column_family(family), key)?)
    }

    pub(crate) fn get_record<R: Record>(&self, family: Family, key: &[u8]) -> Result<Option<R>, ReadError> {
        let row = self.database.get_pinned_cf(self.column_family(family), key)?;
        row.map(|bytes| decode_row(key, &bytes)).transpose()
    }

    /// Like `get_record`, but through the row cache. For the state machine, which reads the same few rows repeatedly.
    pub(crate) fn get_cached_record<R: StateRecord>(&self, family: Family, key: &[u8]) -> Result<Option<R>, ReadError> {
        if !is_cached_family(family) {
            return self.get_record(family, key);
        }
        let cached = self.row_cache.read().get(key);
        if let Some(cached) = cached {
            return read_row(key, cached.row.as_deref());
        }
        let row = self.get_row(family, key)?.map(|bytes| Row::from_stored(key, bytes));
        let record = read_row(key, row.as_ref());
        self.row_cache.write().set(key, row);
        record
    }

    /// Reads a record as of RocksDB's `sequence` number from the row cache. Returns `None` if the cache cannot tell, or is
    /// being written: readers never wait for the writer.
    pub(crate) fn get_cached_record_at<R: StateRecord>(
        &self,
        family: Family,
        key: &[u8],
        sequence: u64,
    ) -> Option<Result<Option<R>, ReadError>> {
        if !is_cached_family(family) {
            return None;
        }
        let cached = self.row_cache.try_read()?.get_at(key, sequence)?;
        Some(read_row(key, cached.row.as_deref()))
    }

    #[cfg(test)]
    pub(crate) fn clear_row_cache(&self) {
        self.row_cache.write().clear();
    }

    /// Writes `rows` atomically and updates the caches. Skips the WAL, because the Raft log already has every change.
    pub(crate) fn write_rows(&self, mut rows: RowChanges) -> Result<(), rocksdb::Error> {
        let row_bytes = |(key, row): (&RowKey, &Option<Row>)| {
            BATCH_ROW_OVERHEAD_BYTES + key.len() + row.as_ref().map_or(0, |row| row.bytes().len())
        };
        let mut batch =
            WriteBatch::with_capacity_bytes(BATCH_ROW_OVERHEAD_BYTES + rows.iter().map(row_bytes).sum::<usize>());
        for (key, row) in &mut rows {
            let family = self.column_family(Family::for_key(key));
            match row {
                Some(row) => batch.put_cf(family, &key[..], row.bytes()),
                None => batch.delete_cf(family, &key[..]),
            }
            // Free what the cache will not keep, before the database makes another copy.
            drop(row.take_if(|row| !row.is_read_back()));
        }
        self.idempotency_expiry_head.lock().record_writes(&rows);
        let live = rows.keys().filter(|key| {
            matches!(
                key.first().copied(),
                Some(keys::LIVE_VALUES_PREFIX | keys::VERSIONS_PREFIX)
            )
        });
        self.live_values
            .invalidate_during(live.map(|key| &key[..]), || self.write_without_wal(batch))?;
        let mut cache = self.row_cache.write();
        cache.advance_to(self.database.latest_sequence_number());
        for (key, row) in rows {
            if is_cached_family(Family::for_key(&key)) {
                cache.record_write(&key, row);
            }
        }
        Ok(())
    }

    /// Returns the first `limit` row keys that start with `prefix`.
    pub(crate) fn list_row_keys(
        &self,
        family: Family,
        prefix: &[u8],
        limit: usize,
        mut options: ReadOptions,
    ) -> Result<Vec<Vec<u8>>, ReadError> {
        if let Some(end) = keys::prefix_upper_bound(prefix) {
            options.set_iterate_upper_bound(end);
        }
        let mut rows = self.database.raw_iterator_cf_opt(self.column_family(family), options);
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

    /// Like `list_row_keys`, for the state machine. A scan of the idempotency expiry index skips its leading
    /// tombstones.
    pub(crate) fn list_row_keys_for_apply(
        &self,
        family: Family,
        prefix: &[u8],
        limit: usize,
    ) -> Result<Vec<Vec<u8>>, ReadError> {
        if prefix == [keys::IDEMPOTENCY_BY_EXPIRY_PREFIX] {
            return self.idempotency_expiry_head.lock().first_keys(self, limit);
        }
        self.list_row_keys(family, prefix, limit, ReadOptions::default())
    }

    fn write_without_wal(&self, batch: WriteBatch) -> Result<(), rocksdb::Error> {
        let mut options = WriteOptions::default();
        options.disable_wal(true);
        self.database.write_opt(batch, &options)
    }
}

/// Returns true if rows of `family` go into the row cache. History and audit rows are rarely read back, and would only
/// displace useful ones.
fn is_cached_family(family: Family) -> bool {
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

/// Returns the record in `row`, which is decoded only if the row does not have it in that form.
pub(crate) fn read_row<R: StateRecord>(key: &[u8], row: Option<&Row>) -> Result<Option<R>, ReadError> {
    let Some(row) = row else {
        return Ok(None);
    };
    match row.decoded::<R>() {
        Some(record) => Ok(Some(record.clone())),
        None => decode_row(key, row.bytes()).map(Some),
    }
}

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
    fn open_file_limit_is_not_reported_as_damage() {
        let dir = tempfile::tempdir().expect("a temporary folder");
        let open_error = |name| {
            // A `rocksdb::Error` cannot be constructed directly. This one includes the directory name in its text.
            let opened = DB::open(&rocksdb::Options::default(), dir.path().join(name));
            ReadError::from(opened.expect_err("there is no database"))
        };
        let error = open_error("Too many open files");
        assert!(!error.is_corruption());
        let message = with_causes(&error);
        assert!(message.contains("Too many open files"), "{message}");
        assert!(!message.contains("empty"), "{message}");
        assert!(open_error("Corruption").is_corruption());
    }
}
