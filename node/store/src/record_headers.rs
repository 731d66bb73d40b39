//! Scans a database's manifests and write-ahead logs for one kind of corruption before RocksDB opens it.
//!
//! A single flipped bit in a record header can mark the record as belonging to a recycled file. RocksDB 11.8 then
//! rereads it forever, before verifying its checksum (`ReadPhysicalRecord` in `db/log_reader.cc`), so the node would
//! hang at startup with no error. Confman never recycles files, so such a record is always corrupt. The format is
//! defined in `db/log_format.h`.

use std::fs::{self, File};
use std::io::Read as _;
use std::path::{Path, PathBuf};

/// RocksDB's log block size. No record crosses a block boundary.
const BLOCK_BYTES: u64 = 32 << 10;
const RECYCLABLE_RECORD_TYPES: [u8; 6] = [5, 6, 7, 8, 11, 131];

/// A RocksDB manifest or write-ahead log has a record type that Confman never writes.
#[derive(Debug, thiserror::Error)]
#[error("{} is damaged; empty the data directory, so that this node joins as a new member", .0.display())]
pub struct DamagedHeader(PathBuf);

/// Fails if RocksDB would hang while opening the database in `dir`. Unreadable files are left for RocksDB to report.
pub(crate) fn check_record_headers(dir: &Path) -> Result<(), DamagedHeader> {
    let entries = fs::read_dir(dir).into_iter().flatten().flatten();
    let damaged = entries
        .map(|entry| entry.path())
        .find(|path| is_manifest_or_wal(path) && has_damaged_header(path));
    damaged.map_or(Ok(()), |path| Err(DamagedHeader(path)))
}

fn is_manifest_or_wal(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    name.starts_with("MANIFEST-") || path.extension().is_some_and(|extension| extension == "log")
}

fn has_damaged_header(path: &Path) -> bool {
    let Ok(file) = File::open(path) else {
        return false;
    };
    let mut block = Vec::new();
    while matches!((&file).take(BLOCK_BYTES).read_to_end(&mut block), Ok(1..)) {
        if has_recyclable_record(&block) {
            return true;
        }
        block.clear();
    }
    false
}

fn has_recyclable_record(mut block: &[u8]) -> bool {
    // The header is checksum, length and type. Type 0 is unwritten space: RocksDB skips the rest of the block.
    while let [_, _, _, _, low, high, type_ @ 1..=u8::MAX, rest @ ..] = block {
        if RECYCLABLE_RECORD_TYPES.contains(type_) {
            return true;
        }
        let length = usize::from(u16::from_le_bytes([*low, *high]));
        block = rest.get(length..).unwrap_or_default();
    }
    false
}
