//! The durability floor: a lower bound on the entries and vote that this node has acknowledged, kept outside RocksDB.
//!
//! If its newest WAL file is missing or truncated, RocksDB opens without an error and silently loses those writes. In
//! Raft, a member that loses acknowledged entries or a vote can help elect a leader that lacks them. This file
//! therefore records how far the log had reached, and a log that is behind it is rejected at startup.
//!
//! **When it is written.** For a vote, before the vote is acknowledged. For entries, by the flusher at most
//! [`crate::Options::floor_lag_ms`] after they were acknowledged, and when the store is closed. The floor is raised
//! *after* the log is durable and lowered *before* a truncation, so a crash in between never rejects a healthy log.
//!
//! **What it does not detect.** It misses entries acknowledged in the last `floor_lag_ms` before a crash that also
//! loses the end of the WAL, and a rollback of the whole volume including this file. For those cases the node checks
//! with the leader, which tracks its progress, before it votes. RocksDB's checksums detect corruption in the middle of
//! the WAL.
//!
//! **Layout.** Two 4096-byte slots, overwritten alternately and synced, so that a torn write leaves the other intact.
//! Each holds a length (`u16`, little-endian) and a record of kind `Floor`.

use std::fs::{File, OpenOptions};
use std::io;
use std::os::unix::fs::FileExt as _;
use std::path::Path;

use crate::codec::{self, FloorRecord};
use crate::durable;
use crate::model::{LogId, Vote};

const FLOOR_FILE_NAME: &str = "floor";
const SLOT_BYTES: usize = 4096;
const SLOT_COUNT: u64 = 2;

/// The last entry and the vote that this node has acknowledged. The log must not be behind either of them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct DurabilityFloor {
    pub(crate) last: Option<LogId>,
    pub(crate) vote: Option<Vote>,
}

impl DurabilityFloor {
    /// Returns an error message if a log that ends at `last` and holds `vote` is behind this floor.
    pub(crate) fn describe_shortfall(&self, last: Option<&LogId>, vote: Option<&Vote>) -> Option<String> {
        if last < self.last.as_ref() {
            let display = |log_id: Option<&LogId>| log_id.map_or_else(|| "nothing".to_owned(), ToString::to_string);
            return Some(format!(
                "this node has acknowledged entries up to {}, but its log ends at {}",
                display(self.last.as_ref()),
                display(last)
            ));
        }
        let behind = match (&self.vote, vote) {
            (Some(promised), Some(vote)) => !matches!(
                vote.partial_cmp(promised),
                Some(std::cmp::Ordering::Equal | std::cmp::Ordering::Greater)
            ),
            (Some(_), None) => true,
            (None, _) => false,
        };
        behind.then(|| "this node has cast a vote that is missing from its log".to_owned())
    }
}

#[derive(Debug)]
pub(crate) struct FloorFile {
    file: File,
    sequence: u64,
    floor: DurabilityFloor,
}

impl FloorFile {
    /// Durably creates the file with an empty floor, overwriting any existing one.
    pub(crate) fn create(dir: &Path) -> io::Result<Self> {
        let file = OpenOptions::new()
            .create(true)
            .truncate(true)
            .read(true)
            .write(true)
            .open(dir.join(FLOOR_FILE_NAME))?;
        file.write_all_at(&[0; SLOT_BYTES * 2], 0)?;
        file.sync_all()?;
        durable::sync_dir(dir)?;
        let mut created = Self {
            file,
            sequence: 0,
            floor: DurabilityFloor::default(),
        };
        created.write(DurabilityFloor::default())?;
        Ok(created)
    }

    /// Opens the floor file of an existing data directory.
    ///
    /// # Errors
    /// If the file is missing or neither slot is readable, because it is then unknown what this node acknowledged.
    pub(crate) fn open(dir: &Path) -> io::Result<Self> {
        let file = OpenOptions::new()
            .read(true)
            .write(true)
            .open(dir.join(FLOOR_FILE_NAME))?;
        let slots = (0..SLOT_COUNT).filter_map(|slot| read_slot(&file, slot));
        let newest = slots.max_by_key(|record| record.sequence);
        let FloorRecord { sequence, last, vote } =
            newest.ok_or_else(|| io::Error::new(io::ErrorKind::InvalidData, "neither of its two slots can be read"))?;
        Ok(Self {
            file,
            sequence,
            floor: DurabilityFloor { last, vote },
        })
    }

    pub(crate) fn get(&self) -> DurabilityFloor {
        self.floor
    }

    /// Writes and syncs `floor`, unless it is unchanged.
    pub(crate) fn write(&mut self, floor: DurabilityFloor) -> io::Result<()> {
        if self.sequence > 0 && floor == self.floor {
            return Ok(());
        }
        let sequence = self.sequence + 1;
        let record = codec::encode(&FloorRecord {
            sequence,
            last: floor.last,
            vote: floor.vote,
        });
        let length = u16::try_from(record.len()).expect("the record has a few numbers");
        let mut bytes = length.to_le_bytes().to_vec();
        bytes.extend_from_slice(&record);
        self.file
            .write_all_at(&bytes, (sequence % SLOT_COUNT) * SLOT_BYTES as u64)?;
        self.file.sync_data()?;
        self.sequence = sequence;
        self.floor = floor;
        Ok(())
    }
}

fn read_slot(file: &File, slot: u64) -> Option<FloorRecord> {
    let mut bytes = [0; SLOT_BYTES];
    file.read_exact_at(&mut bytes, slot * SLOT_BYTES as u64).ok()?;
    let (length, rest) = bytes.split_first_chunk::<2>()?;
    let record = rest.get(..usize::from(u16::from_le_bytes(*length)))?;
    codec::decode_slice(record).ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_store::log_id_in;

    fn floor(index: u64) -> DurabilityFloor {
        DurabilityFloor {
            last: Some(log_id_in(1, index)),
            vote: Some(Vote::new(1, 1)),
        }
    }

    #[test]
    fn newest_slot_is_read_back() {
        let dir = tempfile::tempdir().expect("a folder");
        let mut file = FloorFile::create(dir.path()).expect("created");
        for index in 1..=5 {
            file.write(floor(index)).expect("written");
            assert_eq!(FloorFile::open(dir.path()).expect("opened").get(), floor(index));
        }
    }

    #[test]
    fn torn_slot_falls_back_to_other_slot() {
        let dir = tempfile::tempdir().expect("a folder");
        let mut file = FloorFile::create(dir.path()).expect("created");
        file.write(floor(1)).expect("written");
        file.write(floor(2)).expect("written");
        let newest = (file.sequence % SLOT_COUNT) * SLOT_BYTES as u64;
        file.file.write_all_at(&[0xff; 40], newest).expect("torn");
        assert_eq!(FloorFile::open(dir.path()).expect("opened").get(), floor(1));
    }

    #[test]
    fn two_damaged_slots_are_rejected() {
        let dir = tempfile::tempdir().expect("a folder");
        let file = FloorFile::create(dir.path()).expect("created");
        file.file.write_all_at(&[0xff; SLOT_BYTES * 2], 0).expect("damaged");
        assert!(FloorFile::open(dir.path()).is_err());
    }

    #[test]
    fn log_behind_floor_is_reported() {
        let vote = Some(Vote::new(1, 1));
        for (last, vote, is_behind) in [
            (Some((1, 5)), vote, false),
            (Some((2, 3)), vote, false), // A later leader's log.
            (Some((1, 4)), vote, true),
            (None, vote, true),
            (Some((1, 5)), None, true),
            (Some((1, 5)), Some(Vote::new(0, 1)), true),
            (Some((1, 5)), Some(Vote::new(2, 0)), false),
        ] {
            let last = last.map(|(term, index)| log_id_in(term, index));
            let shortfall = floor(5).describe_shortfall(last.as_ref(), vote.as_ref());
            assert_eq!(shortfall.is_some(), is_behind, "{last:?} {vote:?}");
        }
    }
}
