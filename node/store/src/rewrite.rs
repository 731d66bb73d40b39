//! Rewrites a RocksDB database without its replaced rows, and checks the result by listing its files.
//!
//! A manual compaction proves nothing: the C API drops its status, and a lack of space is a soft error, after which
//! flushes still succeed. File numbers only grow, so a file is old if its number is at most the last one from before.

use std::ffi::CStr;
use std::path::Path;
use std::time::{Duration, Instant};
use std::{fs, io};

use rocksdb::{BottommostLevelCompaction, ColumnFamily, CompactOptions, DB, FlushOptions};

pub(crate) const TABLE: &str = "sst";
pub(crate) const BLOB: &str = "blob";
pub(crate) const WAL: &str = "log";
/// With RocksDB's default of seven dynamic levels, a manual compaction ends here.
pub(crate) const LAST_LEVEL: i32 = 6;

const OLDEST_READ: &CStr = c"rocksdb.oldest-snapshot-sequence";
const RUNNING_COMPACTIONS: &CStr = c"rocksdb.num-running-compactions";
const POLL_INTERVAL: Duration = Duration::from_millis(10);
/// No snapshot can be built or installed during a rewrite, so it does not wait for a stuck read.
const READ_TIMEOUT: Duration = Duration::from_secs(30);
/// A replaced file stays until the last read that uses it has ended.
const DELETION_TIMEOUT: Duration = Duration::from_secs(30);

const WHILE_REWRITING: [(&str, &str); 2] = [("disable_auto_compactions", "true"), (BLOB_CUTOFF, "0")];
const AFTERWARDS: [(&str, &str); 2] = [("disable_auto_compactions", "false"), (BLOB_CUTOFF, "0.25")];
/// The share of blob files, oldest first, whose live values a compaction moves to new files.
const BLOB_CUTOFF: &str = "blob_garbage_collection_age_cutoff";

/// Rewrites all `families`, of which `with_blobs` has blob files. Returns the number up to which no table or blob file
/// is left. Blocking; reads and writes go on meanwhile.
pub(crate) fn rewrite(database: &DB, families: &[&ColumnFamily], with_blobs: Option<&ColumnFamily>) -> io::Result<u64> {
    wait_for_old_reads(database, READ_TIMEOUT)?;
    // An automatic compaction could copy a replaced row to a new file, and would need space of its own.
    let paused = set_options(database, families, &WHILE_REWRITING);
    let rewritten = paused.and_then(|()| replace_files(database, families, with_blobs));
    set_options(database, families, &AFTERWARDS).and(rewritten)
}

/// Waits for the reads that began before the last write, because a compaction keeps the rows that they can still see.
fn wait_for_old_reads(database: &DB, timeout: Duration) -> io::Result<()> {
    let written = database.latest_sequence_number();
    let started = Instant::now();
    while (1..written).contains(&read_property(database, OLDEST_READ)?) {
        if started.elapsed() >= timeout {
            let message = format!(
                "a read still uses replaced rows after {timeout:?}; the purge is tried again, and a restart of this \
                 node ends the read"
            );
            return Err(io::Error::new(io::ErrorKind::TimedOut, message));
        }
        std::thread::sleep(POLL_INTERVAL);
    }
    Ok(())
}

fn replace_files(database: &DB, families: &[&ColumnFamily], with_blobs: Option<&ColumnFamily>) -> io::Result<u64> {
    while read_property(database, RUNNING_COMPACTIONS)? > 0 {
        std::thread::sleep(POLL_INTERVAL);
    }
    // A flush is atomic only among the families that it names.
    let flushed = database.flush_cfs_opt(families, &FlushOptions::default());
    flushed.map_err(io::Error::other)?;
    let last_old = last_file_number(database.path())?;
    for family in families {
        compact(database, family);
    }
    check_tables_are_merged(database, last_old)?;
    if let Some(family) = with_blobs {
        // Blobs move only now that no replaced row refers to one, and once instead of at each level.
        set_options(database, &[family], &[(BLOB_CUTOFF, "1.0")])?;
        compact(database, family);
    }
    wait_until_deleted(database.path(), &[TABLE, BLOB], last_old)?;
    Ok(last_old)
}

fn compact(database: &DB, family: &ColumnFamily) {
    let mut options = CompactOptions::default();
    // `Force` would also rewrite the files that this very compaction has written.
    options.set_bottommost_level_compaction(BottommostLevelCompaction::ForceOptimized);
    database.compact_range_cf_opt(family, None::<&[u8]>, None::<&[u8]>, &options);
}

/// A replaced row is dropped when it meets its replacement, which is certain only in the last level. Later writes are
/// in level 0.
fn check_tables_are_merged(database: &DB, last_old: u64) -> io::Result<()> {
    for file in database.live_files().map_err(io::Error::other)? {
        if is_old(&file.name, &[TABLE], last_old) || (1..LAST_LEVEL).contains(&file.level) {
            return Err(leftover_error(database.path(), file.name.trim_start_matches('/')));
        }
    }
    Ok(())
}

/// Waits until `dir` has no old file with one of `extensions`, and makes that durable.
pub(crate) fn wait_until_deleted(dir: &Path, extensions: &[&str], last_old: u64) -> io::Result<()> {
    let started = Instant::now();
    while let Some(name) = list_names(dir)?.iter().find(|name| is_old(name, extensions, last_old)) {
        if started.elapsed() > DELETION_TIMEOUT {
            return Err(leftover_error(dir, name));
        }
        std::thread::sleep(POLL_INTERVAL);
    }
    crate::durable::sync_dir(dir)
}

fn leftover_error(dir: &Path, name: &str) -> io::Error {
    let dir = dir.display();
    io::Error::other(format!(
        "a compaction has left {name} in {dir}; if it has failed, {dir}/LOG says why"
    ))
}

pub(crate) fn is_old(name: &str, extensions: &[&str], last_old: u64) -> bool {
    parse_name(name).is_some_and(|(number, extension)| number <= last_old && extensions.contains(&extension))
}

pub(crate) fn last_file_number(dir: &Path) -> io::Result<u64> {
    let names = list_names(dir)?;
    let parsed = names.iter().filter_map(|name| parse_name(name));
    Ok(parsed.map(|(number, _)| number).max().unwrap_or(0))
}

fn parse_name(name: &str) -> Option<(u64, &str)> {
    let (number, extension) = name.trim_start_matches('/').split_once('.')?;
    Some((number.parse().ok()?, extension))
}

fn list_names(dir: &Path) -> io::Result<Vec<String>> {
    let mut names = Vec::new();
    for entry in fs::read_dir(dir)? {
        names.push(entry?.file_name().to_string_lossy().into_owned());
    }
    Ok(names)
}

fn read_property(database: &DB, name: &CStr) -> io::Result<u64> {
    Ok(database
        .property_int_value(name)
        .map_err(io::Error::other)?
        .unwrap_or(0))
}

/// Goes on after an error, so that no family is left without automatic compactions.
fn set_options(database: &DB, families: &[&ColumnFamily], options: &[(&str, &str)]) -> io::Result<()> {
    let mut result = Ok(());
    for family in families {
        result = result.and(database.set_options_cf(*family, options));
    }
    result.map_err(io::Error::other)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wait_for_old_read_times_out_and_can_be_repeated() {
        let dir = tempfile::tempdir().expect("a folder");
        let database = DB::open_default(dir.path()).expect("a database");
        database.put("key", "secret").expect("a write");
        let old_read = database.snapshot();
        database.put("key", "erased").expect("a write");
        let _new_read = database.snapshot();
        let error = wait_for_old_reads(&database, Duration::ZERO).expect_err("the old read is running");
        assert_eq!(error.kind(), io::ErrorKind::TimedOut);
        drop(old_read);
        wait_for_old_reads(&database, Duration::ZERO).expect("the new read sees no replaced row");
    }
}
