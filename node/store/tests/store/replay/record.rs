//! Records the logs of the core's tests for the version in `Cargo.toml`. `make record-replay` captures them first.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use confman_core::apply::{Transition, apply};
use confman_core::memory::MemoryState;
use confman_core::proposal::Proposal;
use confman_core::state::StateView as _;
use confman_testing::capture::{CAPTURE_VARIABLE, CapturedLog, read_captured_logs};
use confman_testing::recording::{Recorder, Recording, recorded_releases};

use super::as_in_log;
use super::result::EntryResult;
use super::sentences::record_sentences;

const RELEASE: &str = env!("CARGO_PKG_VERSION");
/// A test with at most this many logs for a cluster version has chosen its cases, such as both sides of a limit. One with
/// more is a table, a model check or a random history.
const MAX_CHOSEN_LOGS: usize = 8;
/// How many logs of those other tests are kept for each cluster version, even if they show nothing new.
const SAMPLE_LOGS: usize = 1;

/// The proposals of each log that an earlier release has recorded.
fn known_logs() -> BTreeSet<Vec<String>> {
    let mut known = BTreeSet::new();
    for (release, _) in recorded_releases().into_iter().filter(|(it, _)| *it != RELEASE) {
        let Recording { proposals, logs, .. } = Recording::read(release);
        for log in logs {
            known.insert(log.entries.iter().map(|it| proposals[it.proposal].clone()).collect());
        }
    }
    known
}

/// What is worth pinning about an entry: which command has which answer and rows at this cluster version, and each pair
/// of words in what it stores.
fn traits_of(cluster_version: u16, proposal: &Proposal, transition: &Transition) -> Vec<String> {
    let (command, result) = (<&str>::from(&proposal.command), EntryResult::of(transition));
    let mut traits = vec![format!("{cluster_version} {command} {:?}", result.kinds())];

    // Outside of sentences, the debug form has no two words with only a space between them.
    let stored = format!("{:?}", transition.changes);
    let words: Vec<&str> = stored.split(' ').collect();
    let is_word = |word: &&str| word.bytes().all(|letter| letter.is_ascii_alphabetic());
    for pair in words.windows(2).filter(|pair| is_word(&pair[0])) {
        let next = pair[1].split(|letter: char| !letter.is_ascii_alphabetic()).next();
        traits.push(format!("{} {}", pair[0], next.unwrap_or_default()));
    }
    traits
}

/// Applies `log`, and adds the traits of its entries to `seen`. Returns the entries for a [`Recorder`], and how many it
/// takes to show every trait that was new.
fn evaluate(log: &CapturedLog, seen: &mut BTreeSet<String>) -> (Vec<(u64, String, String)>, usize) {
    let (mut state, mut entries, mut needed) = (MemoryState::default(), Vec::new(), 0);
    for (position, proposal) in &log.entries {
        let json = serde_json::to_string(proposal).expect("a proposal serialises");
        let Some(proposal) = as_in_log(&json) else { break };
        let transition = apply(&state, *position, &proposal).expect("memory is always readable");
        entries.push((position.term, json, EntryResult::of(&transition).to_line()));

        let cluster = state.cluster().expect("memory is always readable");
        let count = seen.len();
        seen.extend(traits_of(cluster.map_or(0, |it| it.version), &proposal, &transition));
        if seen.len() > count {
            needed = entries.len();
        }
        state.commit(transition.changes);
    }
    (entries, needed)
}

/// Keeps every log of the scenario files, and of the tests that choose their cases. Of the other tests it keeps a sample, and
/// the shortest logs that show something new.
#[test]
#[ignore = "writes this version's recording; run `make record-replay`"]
fn record_replay() {
    let captured = std::env::var_os(CAPTURE_VARIABLE).expect("the core's tests have captured their logs");
    let logs = read_captured_logs(Path::new(&captured));
    let mut totals = BTreeMap::<_, usize>::new();
    for log in &logs {
        *totals.entry((log.source.clone(), log.cluster_version)).or_default() += 1;
    }

    let mut counts = BTreeMap::<_, usize>::new();
    let is_kept_whole = |log: &CapturedLog| {
        let test = (log.source.clone(), log.cluster_version);
        let is_scenario_file = !log.source.contains("::");
        let is_chosen = is_scenario_file || totals[&test] <= MAX_CHOSEN_LOGS;
        let count = counts.entry(test).or_default();
        *count += 1;
        is_chosen || *count <= SAMPLE_LOGS
    };
    let (whole, mut others): (Vec<_>, Vec<_>) = logs.into_iter().partition(is_kept_whole);
    others.sort_by_key(|log| log.entries.len());

    let (mut known, mut seen) = (known_logs(), BTreeSet::new());
    let mut recorder = Recorder::default();
    for (position, log) in whole.iter().chain(&others).enumerate() {
        let (mut entries, needed) = evaluate(log, &mut seen);
        if position >= whole.len() {
            entries.truncate(needed);
        }
        if !entries.is_empty() && known.insert(entries.iter().map(|(_, json, _)| json.clone()).collect()) {
            recorder.add_log(&log.source, entries);
        }
    }

    recorder.recording.write(RELEASE);
    assert!(Recording::read(RELEASE) == recorder.recording, "it reads back alike");
}

#[test]
#[ignore = "writes this version's recording; run `make record-replay`"]
fn record_stored_text() {
    record_sentences(RELEASE);
}
