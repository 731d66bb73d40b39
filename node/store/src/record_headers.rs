//! A look at the manifests and write-ahead logs of a database before RocksDB opens it.
//!
//! One flipped bit in the header of a record can say that it is of a recycled file. RocksDB 11.8 then reads that record again and again,
//! before it looks at its checksum (`ReadPhysicalRecord` in `db/log_reader.cc`): the node would never start, and never say why. Files are
//! not recycled here, so such a record is damage. The format is that of `db/log_format.h`.

use std::fs::{self, File};
use std::io::Read as _;
use std::path::{Path, PathBuf};

/// No record reaches from one block into the next.
const BLOCK_BYTES: u64 = 32 << 10;
const RECYCLABLE_TYPES: [u8; 6] = [5, 6, 7, 8, 11, 131];

/// A file has a record that was never written so.
#[derive(Debug, thiserror::Error)]
#[error("{} is damaged; empty the data directory, so that this node joins as a new member", .0.display())]
pub struct DamagedHeader(PathBuf);

/// Refuses the database in `folder` if RocksDB would never finish opening it. What cannot be read is for RocksDB to report.
pub(crate) fn check(dir: &Path) -> Result<(), DamagedHeader> {
    let entries = fs::read_dir(dir).into_iter().flatten().flatten();
    let damaged = entries
        .map(|entry| entry.path())
        .find(|path| has_records(path) && is_damaged(path));
    damaged.map_or(Ok(()), |path| Err(DamagedHeader(path)))
}

fn has_records(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    name.starts_with("MANIFEST-") || path.extension().is_some_and(|extension| extension == "log")
}

fn is_damaged(path: &Path) -> bool {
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
    // Checksum, length, type. Type 0 is room that was never written, and RocksDB passes over the rest of its block.
    while let [_, _, _, _, low, high, type_ @ 1..=u8::MAX, rest @ ..] = block {
        if RECYCLABLE_TYPES.contains(type_) {
            return true;
        }
        let length = usize::from(u16::from_le_bytes([*low, *high]));
        block = rest.get(length..).unwrap_or_default();
    }
    false
}
