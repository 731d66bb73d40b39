//! Captures the Raft logs that the tests of the rules produce, so that a release can record them.
//!
//! With `CONFMAN_CAPTURE_LOGS=FILE`, every `World` appends its entries to that file.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{BufRead as _, BufReader, Write as _};
use std::path::Path;
use std::sync::{LazyLock, Mutex};

use confman_core::digest::Digest;
use confman_core::ids::LogPosition;
use confman_core::memory::MemoryState;
use confman_core::proposal::Proposal;
use confman_core::state::StateView as _;
use serde::{Deserialize, Serialize};

use crate::seeds::read_variable;

pub const CAPTURE_VARIABLE: &str = "CONFMAN_CAPTURE_LOGS";
/// Tests of limits have longer logs, which would only fill the recording.
const MAX_LOG_ENTRIES: usize = 160;
/// The limit for one source at one cluster version, since a model check tries millions of entries.
const MAX_ENTRIES: usize = 3000;

/// One line of the file. A test may clone a world and go on with both, so the entries form trees.
#[derive(Serialize, Deserialize)]
struct CapturedEntry {
    source: String,
    /// Identifies the log before this entry.
    before: Digest,
    after: Digest,
    cluster_version: u16,
    position: LogPosition,
    proposal: Proposal,
}

/// A log from its first entry to one that no other follows.
pub struct CapturedLog {
    /// The test or the scenario file that produced it.
    pub source: String,
    /// The cluster version at its end.
    pub cluster_version: u16,
    pub entries: Vec<(LogPosition, Proposal)>,
}

struct Capture {
    file: File,
    counts: BTreeMap<(String, u16), usize>,
}

static CAPTURE: LazyLock<Option<Mutex<Capture>>> = LazyLock::new(|| {
    let file = File::create(read_variable(CAPTURE_VARIABLE)?).expect("the capture file can be created");
    let counts = BTreeMap::new();
    Some(Mutex::new(Capture { file, counts }))
});

/// Appends the last entry of `log`, which has led to `state`, to the capture file, if there is one.
pub(crate) fn capture_last_entry<'a>(state: &MemoryState, log: impl Iterator<Item = (LogPosition, &'a Proposal)>) {
    let Some(capture) = CAPTURE.as_ref() else {
        return;
    };
    let log: Vec<_> = log.collect();
    let Some((last, earlier)) = log.split_last() else {
        return;
    };
    let source = std::thread::current().name().unwrap_or_default().to_owned();
    let cluster = state.cluster().expect("memory is always readable");
    let cluster_version = cluster.map_or(0, |cluster| cluster.version);
    let mut capture = capture.lock().expect("no capture has panicked");
    let count = capture.counts.entry((source.clone(), cluster_version)).or_default();
    if *count >= MAX_ENTRIES || log.len() > MAX_LOG_ENTRIES {
        return;
    }
    *count += 1;

    let extend_digest = |log: Digest, (position, proposal): &(LogPosition, &Proposal)| {
        Digest::of(&serde_json::to_vec(&(log, position, proposal)).expect("an entry serialises"))
    };
    let before = earlier.iter().fold(Digest::ZERO, extend_digest);
    let after = extend_digest(before, last);
    let entry = CapturedEntry {
        source,
        before,
        after,
        cluster_version,
        position: last.0,
        proposal: last.1.clone(),
    };
    let line = serde_json::to_string(&entry).expect("an entry serialises") + "\n";
    capture.file.write_all(line.as_bytes()).expect("the file is writable");
}

/// Reads a capture file. The logs are ordered by source, and then as that source has produced them.
pub fn read_captured_logs(file: &Path) -> Vec<CapturedLog> {
    let mut by_source = BTreeMap::<String, Vec<CapturedEntry>>::new();
    for line in BufReader::new(File::open(file).expect("the capture file exists")).lines() {
        // A test may propose what no node would decode, such as a time out of range.
        if let Ok(entry) = serde_json::from_str::<CapturedEntry>(&line.expect("the capture file is text")) {
            by_source.entry(entry.source.clone()).or_default().push(entry);
        }
    }
    by_source.values().flat_map(|entries| logs_of(entries)).collect()
}

fn logs_of(entries: &[CapturedEntry]) -> Vec<CapturedLog> {
    let by_digest: BTreeMap<Digest, &CapturedEntry> = entries.iter().map(|entry| (entry.after, entry)).collect();
    let mut covered: BTreeSet<Digest> = entries.iter().map(|entry| entry.before).collect();
    let mut logs = Vec::new();
    for last in entries.iter().filter(|entry| covered.insert(entry.after)) {
        let backwards = std::iter::successors(Some(last), |entry| by_digest.get(&entry.before).copied());
        let mut entries: Vec<_> = backwards.map(|it| (it.position, it.proposal.clone())).collect();
        entries.reverse();
        if entries[0].0.index == 1 {
            logs.push(CapturedLog {
                source: last.source.clone(),
                cluster_version: last.cluster_version,
                entries,
            });
        }
    }
    logs
}
