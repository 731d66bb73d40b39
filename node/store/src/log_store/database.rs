//! Opens the log's RocksDB database, recovers its bounds and metadata, and reads entries from it.

use std::path::Path;

use rocksdb::statistics::StatsLevel;
use rocksdb::{
    BlockBasedOptions, Cache, ColumnFamily, ColumnFamilyDescriptor, DB, DBCompressionType, DBRawIterator,
    DBRecoveryMode, WriteBatch, WriteOptions,
};

use crate::codec::{self, CodecError, Record};
use crate::keys;
use crate::model::{Entry, LogId, Vote};
use crate::options::{Options, common_db_options};
use crate::record_headers::{self, DamagedHeader};

#[derive(Debug, thiserror::Error)]
pub enum LogError {
    /// RocksDB failed to open the database: a file is corrupt, missing or inaccessible.
    #[error(
        "failed to open the log; if a file of it is damaged or missing, this node may have lost acknowledged writes: \
         empty its data directory, so that it joins as a new member"
    )]
    Open(#[source] rocksdb::Error),
    /// A file has a corrupt record header, on which RocksDB would hang.
    #[error(transparent)]
    Header(#[from] DamagedHeader),
    #[error(
        "failed to access the log; if it is damaged, empty the data directory, so that this node joins as a new member"
    )]
    Access(#[source] rocksdb::Error),
    #[error("failed to decode {row} of the log")]
    Decode {
        /// A description of the row, such as `entry 7`.
        row: String,
        #[source]
        source: CodecError,
    },
    #[error(
        "the log has format {found}, this binary supports format {}; run the Confman version that wrote it",
        keys::FORMAT
    )]
    Format { found: u32 },
    #[error(
        "entry {index} of the log is missing; empty the data directory of this node, so that it joins as a new member"
    )]
    Hole { index: u64 },
    #[error("failed to purge the files of this node")]
    Purge(#[source] std::io::Error),
}

/// The log's bounds and metadata, as found on disk at startup.
#[derive(Default)]
pub(super) struct RecoveredLog {
    pub(super) vote: Option<Vote>,
    pub(super) committed: Option<LogId>,
    pub(super) purged: Option<LogId>,
    /// Index of the first entry, or of the next one if the log is empty.
    pub(super) first_index: u64,
    pub(super) last: Option<LogId>,
}

/// Returns the RocksDB options of the log database. `options.rs` explains the choices.
fn db_options(settings: &Options) -> rocksdb::Options {
    let mut options = common_db_options();
    options.set_wal_recovery_mode(DBRecoveryMode::TolerateCorruptedTailRecords);
    options.set_track_and_verify_wals_in_manifest(true);
    options.set_max_total_wal_size(4 * settings.log_write_buffer_bytes as u64);
    options.set_max_background_jobs(2);
    options.set_max_open_files(256);
    options.enable_statistics();
    options.set_statistics_level(StatsLevel::ExceptHistogramOrTimers);
    options
}

fn column_family_descriptors(settings: &Options, cache: &Cache) -> [ColumnFamilyDescriptor; 2] {
    let family = |write_buffer_bytes| {
        let mut blocks = BlockBasedOptions::default();
        blocks.set_block_cache(cache);
        blocks.set_cache_index_and_filter_blocks(true);
        blocks.set_block_size(16 << 10);
        let mut options = rocksdb::Options::default();
        options.set_write_buffer_size(write_buffer_bytes);
        options.set_max_write_buffer_number(2);
        options.set_compression_type(DBCompressionType::None);
        options.set_block_based_table_factory(&blocks);
        options
    };
    [
        ColumnFamilyDescriptor::new(keys::LOG_FAMILY, family(settings.log_write_buffer_bytes)),
        ColumnFamilyDescriptor::new(keys::META_FAMILY, family(1 << 20)),
    ]
}

/// Opens or creates the log database in `dir`. Also returns its options, which give access to RocksDB's statistics.
pub(super) fn open(dir: &Path, settings: &Options, cache: &Cache) -> Result<(DB, rocksdb::Options), LogError> {
    record_headers::check_record_headers(dir)?;
    let options = db_options(settings);
    let database =
        DB::open_cf_descriptors(&options, dir, column_family_descriptors(settings, cache)).map_err(LogError::Open)?;
    let format = database
        .get_cf(meta_family(&database), keys::LOG_FORMAT_KEY)
        .map_err(LogError::Access)?;
    if let Some(bytes) = format {
        check_format(&bytes)?;
    } else {
        let mut batch = WriteBatch::default();
        batch.put_cf(meta_family(&database), keys::LOG_FORMAT_KEY, keys::FORMAT.to_le_bytes());
        let mut synced = WriteOptions::default();
        synced.set_sync(true);
        database.write_opt(batch, &synced).map_err(LogError::Access)?;
    }
    Ok((database, options))
}

fn check_format(bytes: &[u8]) -> Result<(), LogError> {
    let found = bytes.try_into().map_or(0, u32::from_le_bytes);
    if found == keys::FORMAT {
        Ok(())
    } else {
        Err(LogError::Format { found })
    }
}

pub(crate) fn log_family(database: &DB) -> &ColumnFamily {
    database.cf_handle(keys::LOG_FAMILY).expect("opened with this family")
}

pub(crate) fn meta_family(database: &DB) -> &ColumnFamily {
    database.cf_handle(keys::META_FAMILY).expect("opened with this family")
}

pub(super) fn read_bounds_and_metadata(database: &DB) -> Result<RecoveredLog, LogError> {
    let purged: Option<LogId> = read_meta_row(database, keys::PURGED_KEY)?;
    let mut entries = database.raw_iterator_cf(log_family(database));
    // Skip the purged range, which holds only tombstones.
    let first_index = purged.map_or(0, |purged| purged.index + 1);
    entries.seek(keys::log_entry_key(first_index));
    let first = decode_current_entry(&mut entries)?.map(|entry| entry.log_id.index);
    entries.seek_to_last();
    let last = decode_current_entry(&mut entries)?.map(|entry| entry.log_id);
    if let (Some(_), Some(first)) = (purged, first)
        && first != first_index
    {
        return Err(LogError::Hole { index: first_index });
    }
    Ok(RecoveredLog {
        vote: read_meta_row(database, keys::VOTE_KEY)?,
        committed: read_meta_row(database, keys::COMMITTED_KEY)?,
        purged,
        first_index: first.unwrap_or(first_index),
        last: last.or(purged),
    })
}

pub(crate) fn read_meta_row<R: Record>(database: &DB, key: &[u8]) -> Result<Option<R>, LogError> {
    let row = database
        .get_pinned_cf(meta_family(database), key)
        .map_err(LogError::Access)?;
    row.map(|bytes| codec::decode_slice(&bytes))
        .transpose()
        .map_err(|source| LogError::Decode {
            row: String::from_utf8_lossy(key).into_owned(),
            source,
        })
}

fn decode_current_entry(entries: &mut DBRawIterator<'_>) -> Result<Option<Entry>, LogError> {
    match entries.item() {
        Some((key, value)) => decode_entry(key, value).map(Some),
        None => entries.status().map(|()| None).map_err(LogError::Access),
    }
}

fn decode_entry(key: &[u8], value: &[u8]) -> Result<Entry, LogError> {
    // Copy once: the entry's payload keeps a slice of these bytes.
    codec::decode(bytes::Bytes::copy_from_slice(value)).map_err(|source| LogError::Decode {
        row: format!("entry {}", keys::parse_log_index(key).unwrap_or_default()),
        source,
    })
}

/// Reads consecutive entries from `start..end`, stopping at a gap or at about `limit_bytes`. Returns at least one entry
/// if `start` exists.
pub(super) fn read_entries(database: &DB, start: u64, end: u64, limit_bytes: usize) -> Result<Vec<Entry>, LogError> {
    let mut found = Vec::new();
    let mut bytes = 0;
    let mut next = start;
    let mut entries = database.raw_iterator_cf(log_family(database));
    entries.seek(keys::log_entry_key(start));
    while next < end {
        let Some((key, value)) = entries.item() else {
            entries.status().map_err(LogError::Access)?;
            break;
        };
        if keys::parse_log_index(key) != Some(next) {
            break;
        }
        bytes += value.len();
        if !found.is_empty() && bytes > limit_bytes {
            break;
        }
        let entry = decode_entry(key, value)?;
        if entry.log_id.index != next {
            return Err(LogError::Hole { index: next });
        }
        found.push(entry);
        next += 1;
        entries.next();
    }
    Ok(found)
}
