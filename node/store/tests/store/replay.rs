//! Replays the Raft logs that each release has recorded. Every entry must answer and write what it did then, or members
//! would disagree after a rolling upgrade, and a restarted node would rewrite its audit log.
//!
//! The core's `cluster_version::tests` check that the recordings exercise every command and version gate.

mod record;
mod result;
mod sentences;

use std::collections::BTreeMap;
use std::sync::mpsc;

use confman_core::apply::apply;
use confman_core::ids::LogPosition;
use confman_core::memory::MemoryState;
use confman_core::proposal::Proposal;
use confman_core::state::Change;
use confman_store::{ApplyEvent, EncodedProposal};
use confman_testing::recording::{Log, Recording, recorded_releases};
use openraft::EntryPayload;
use openraft::storage::RaftStateMachine as _;

use self::result::EntryResult;
use crate::fixtures::{entry, open, temp_dir};

const ADVICE: &str = "Put the new rule or the new words behind the next cluster version: \
                      docs/development/adding-a-command.md#replay";
/// How many logs also run on RocksDB, whose databases take a while to open.
const LOGS_ON_DISK: usize = 40;

/// Returns the proposal as a node reads it from its log, or `None` if no log can hold it.
fn as_in_log(json: &str) -> Option<Proposal> {
    let proposal = serde_json::from_str(json).expect("a released proposal still parses");
    EncodedProposal::encode(&proposal).decode().ok()
}

fn proposals_of(recording: &Recording) -> Vec<Proposal> {
    let decode = |json: &String| as_in_log(json).expect("a released proposal still decodes");
    recording.proposals.iter().map(decode).collect()
}

/// Fails if `result` is not what `release` recorded for the entry at `index` of `log`.
fn assert_as_released((release, recording): (&str, &Recording), (log, index): (&Log, usize), result: &EntryResult) {
    let entry = log.entries[index - 1];
    let difference = result.first_difference(&recording.results[entry.result]);
    assert!(
        difference.is_none(),
        "entry {index} of a log of {}, recorded by {release}, replays differently: {}\n{ADVICE}\nIts proposal: {}",
        log.source,
        difference.unwrap_or_default(),
        recording.proposals[entry.proposal],
    );
}

#[test]
fn released_logs_replay_to_the_same_rows_and_answers() {
    for (release, _) in recorded_releases() {
        let recording = Recording::read(release);
        let proposals = proposals_of(&recording);
        let mut written: Vec<Vec<Change>> = Vec::new();
        for (log, shared) in recording.branches() {
            // The entries that this log shares with the last one are checked already.
            written.truncate(shared);
            let mut state = MemoryState::default();
            state.commit(written.concat());

            for (index, entry) in (1..).zip(&log.entries).skip(shared) {
                let position = LogPosition {
                    term: entry.term,
                    index: index as u64,
                };
                let transition = apply(&state, position, &proposals[entry.proposal]).expect("memory is readable");
                assert_as_released((release, &recording), (log, index), &EntryResult::of(&transition));
                state.commit(transition.changes.clone());
                written.push(transition.changes);
            }
        }
    }
}

/// The store answers the rules from its own indexes and caches, which must not change a result either.
#[tokio::test]
async fn longest_released_logs_replay_alike_on_disk() {
    for (release, _) in recorded_releases() {
        let recording = Recording::read(release);
        for log in longest_logs(&recording) {
            let dir = temp_dir();
            let mut store = open(dir.path());
            let (sender, results) = mpsc::channel();
            store.stats.set_apply_observer(Box::new(move |event| {
                if let ApplyEvent::Decided { applied, .. } = event {
                    sender.send(EntryResult::of(applied)).expect("the test is running");
                }
            }));

            for (index, recorded) in (1..).zip(&log.entries) {
                let proposal = as_in_log(&recording.proposals[recorded.proposal]).expect("it decodes");
                let payload = EntryPayload::Normal(EncodedProposal::encode(&proposal));
                let entries = futures::stream::iter([Ok((entry(recorded.term, index as u64, payload), None))]);
                store.state_machine.apply(entries).await.expect("the entry is applied");
                let result = results.try_recv().expect("the entry has a result");
                assert_as_released((release, &recording), (log, index), &result);
            }
        }
    }
}

/// The longest log of each source, for the sources with the longest logs.
fn longest_logs(recording: &Recording) -> Vec<&Log> {
    let mut logs: Vec<&Log> = recording.logs.iter().collect();
    logs.sort_by_key(|log| log.entries.len());
    let by_source: BTreeMap<&str, &Log> = logs.into_iter().map(|log| (log.source.as_str(), log)).collect();
    let mut longest: Vec<&Log> = by_source.into_values().collect();
    longest.sort_by_key(|log| std::cmp::Reverse(log.entries.len()));
    longest.truncate(LOGS_ON_DISK);
    longest
}
