//! Reads and writes `e2e/testdata/VERSION/replay.gz`: Raft logs, with what that release answered and wrote for each
//! entry.
//!
//! The file is text. Each proposal and each result is defined once, and then named by its number:
//!
//! ```text
//! proposal {"proposedAt":…}
//! result ok=5d41 audit-event=402a request=bc4b
//! log four-eyes.txt
//! 3 1 17 25
//! ```
//! An entry has an index, a term, a proposal and a result. A log that starts at index 3 takes its first two entries from
//! the log before it.
//!
//! Proposals stay JSON here, because the core's unit tests have types of their own.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{BufRead as _, BufReader, Write as _};
use std::path::PathBuf;

use confman_core::cluster::NEWEST_VERSION;
use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;

/// Relative to the core and to the store, whose tests run in their own folders.
const TESTDATA: &str = "../../e2e/testdata";
const RELEASES: &str = include_str!("../../../../e2e/testdata/releases.txt");
/// The logs of earlier cluster versions were recorded with the release that brought this one.
const FIRST_RECORDED_CLUSTER_VERSION: u16 = 8;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Entry {
    pub term: u64,
    /// A position in [`Recording::proposals`].
    pub proposal: usize,
    /// A position in [`Recording::results`].
    pub result: usize,
}

#[derive(Debug, PartialEq, Eq)]
pub struct Log {
    /// The test or the scenario file that produced it.
    pub source: String,
    /// The first one has index 1.
    pub entries: Vec<Entry>,
}

#[derive(Debug, Default, PartialEq, Eq)]
pub struct Recording {
    pub proposals: Vec<String>,
    pub results: Vec<String>,
    pub logs: Vec<Log>,
}

/// The releases that must have a recording, each with its highest cluster version. The oldest comes first. The
/// unreleased version is among them once it has one, so that its gaps show before it is tagged.
pub fn recorded_releases() -> Vec<(&'static str, u16)> {
    let parse = |line: &'static str| {
        let words: Vec<&str> = line.split(' ').collect();
        (words[0], words[2].parse().expect("a cluster version"))
    };
    let releases = RELEASES.lines().map(parse);
    let mut recorded: Vec<_> = releases
        .filter(|(_, cluster_version)| *cluster_version >= FIRST_RECORDED_CLUSTER_VERSION)
        .collect();
    let current = env!("CARGO_PKG_VERSION");
    if file_of(current).exists() && recorded.iter().all(|(release, _)| *release != current) {
        recorded.push((current, NEWEST_VERSION));
    }
    recorded
}

pub fn folder_of(release: &str) -> PathBuf {
    [TESTDATA, release].iter().collect()
}

fn file_of(release: &str) -> PathBuf {
    folder_of(release).join("replay.gz")
}

impl Recording {
    pub fn read(release: &str) -> Self {
        let file = File::open(file_of(release)).expect("each release has replay.gz; see e2e/testdata/README.md");
        let mut recording = Self::default();
        for line in BufReader::new(GzDecoder::new(file)).lines() {
            let line = line.expect("the recording is compressed text");
            match line.split_once(' ').expect("a line has several words") {
                ("proposal", json) => recording.proposals.push(json.to_owned()),
                ("result", result) => recording.results.push(result.to_owned()),
                ("log", source) => recording.start_log(source),
                _ => recording.read_entry(&line),
            }
        }
        recording
    }

    fn start_log(&mut self, source: &str) {
        let entries = self.logs.last().map_or_default(|log| log.entries.clone());
        let source = source.to_owned();
        self.logs.push(Log { source, entries });
    }

    fn read_entry(&mut self, line: &str) {
        let numbers: Vec<usize> = line.split(' ').map(|word| word.parse().expect("a number")).collect();
        let [index, term, proposal, result] = numbers.try_into().expect("an entry has four numbers");
        let entries = &mut self.logs.last_mut().expect("an entry belongs to a log").entries;
        entries.truncate(index - 1);
        entries.push(Entry {
            term: term as u64,
            proposal,
            result,
        });
    }

    /// Returns each log with the number of entries that it shares with the one before. Its last entry is never shared.
    pub fn branches(&self) -> impl Iterator<Item = (&Log, usize)> {
        let mut previous: &[Entry] = &[];
        self.logs.iter().map(move |log| {
            let common = previous.iter().zip(&log.entries).take_while(|(a, b)| a == b).count();
            previous = &log.entries;
            (log, common.min(log.entries.len() - 1))
        })
    }

    pub fn write(&self, release: &str) {
        let mut lines = Vec::new();
        lines.extend(self.proposals.iter().map(|json| format!("proposal {json}")));
        lines.extend(self.results.iter().map(|result| format!("result {result}")));
        for (log, shared) in self.branches() {
            lines.push(format!("log {}", log.source));
            for (index, entry) in (1..).zip(&log.entries).skip(shared) {
                lines.push(format!("{index} {} {} {}", entry.term, entry.proposal, entry.result));
            }
        }

        std::fs::create_dir_all(folder_of(release)).expect("the release's folder can be created");
        let mut file = GzEncoder::new(File::create(file_of(release)).expect("a new file"), Compression::best());
        writeln!(file, "{}", lines.join("\n")).expect("the file is writable");
        file.finish().expect("the file is writable");
    }
}

/// Builds a recording in which equal proposals and results have one number.
#[derive(Default)]
pub struct Recorder {
    pub recording: Recording,
    numbers: BTreeMap<String, usize>,
}

impl Recorder {
    /// Adds a log, given the term, the proposal and the result of each entry.
    pub fn add_log(&mut self, source: &str, entries: Vec<(u64, String, String)>) {
        let mut number_in = |table: &mut Vec<String>, text: String| {
            *self.numbers.entry(text).or_insert_with_key(|text| {
                table.push(text.clone());
                table.len() - 1
            })
        };
        let numbered = entries.into_iter().map(|(term, proposal, result)| Entry {
            term,
            proposal: number_in(&mut self.recording.proposals, proposal),
            result: number_in(&mut self.recording.results, result),
        });
        let (source, entries) = (source.to_owned(), numbered.collect());
        self.recording.logs.push(Log { source, entries });
    }
}
