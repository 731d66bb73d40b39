//! Runs admission, the deploy planner and the rollout planner together, against a small model of Kubernetes.
//!
//! The same steps go to a twin without Confman, which is the oracle: the application must never be worse off. `cases.txt` has
//! directed histories, and `recorded.txt` the faults and a digest of the writes of each random one. Both list the faults
//! that are known, so that a test fails when one appears or goes away.

mod application;
mod confman;
mod deployment;
mod fields;
mod git;
mod history;
mod kubernetes;
mod oracle;
mod pod;
mod random;
mod twin;

use std::collections::BTreeSet;
use std::path::Path;

use confman_api::digest::Digest;
use confman_testing::seeds::seeds;

use self::history::History;
use self::oracle::Fault;

const RECORDED_SEEDS: u64 = 200;

fn read(file: &str) -> (std::path::PathBuf, String) {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/controllers/rollout/tests/twins");
    let path = folder.join(file);
    let text = std::fs::read_to_string(&path).expect("a text file");
    (path, text)
}

fn name_all(faults: &BTreeSet<Fault>) -> String {
    let names: Vec<_> = faults.iter().map(|fault| format!("{fault:?}")).collect();
    if names.is_empty() {
        "ok".to_owned()
    } else {
        names.join(" ")
    }
}

/// Maps `items` on two threads, and keeps their order.
fn in_parallel<T: Sync, R: Send>(items: &[T], map: impl Fn(&T) -> R + Sync) -> Vec<R> {
    let (first, second) = items.split_at(items.len() / 2);
    std::thread::scope(|scope| {
        let later = scope.spawn(|| second.iter().map(&map).collect::<Vec<_>>());
        let mut results: Vec<_> = first.iter().map(&map).collect();
        results.extend(later.join().expect("no history panics"));
        results
    })
}

#[test]
fn directed_histories_have_exactly_the_listed_faults() {
    let (_, text) = read("cases.txt");
    let cases: Vec<_> = text
        .lines()
        .filter(|line| !line.is_empty() && !line.starts_with('#'))
        .collect();
    let mismatches = in_parallel(&cases, |case| {
        let (history, expected) = case.split_once(" => ").expect("a history and its result");
        let (faults, writes) = History::play(history);
        let found = name_all(&faults);
        (found != expected).then(|| format!("{case}, but found {found}\n  {}\n", writes.join("\n  ")))
    });
    let mismatches: String = mismatches.into_iter().flatten().collect();
    assert!(mismatches.is_empty(), "{mismatches}");
}

#[test]
fn random_histories_have_the_recorded_faults_and_writes() {
    let (path, text) = read("recorded.txt");
    let is_recording = std::env::var_os("CONFMAN_WRITE_GENERATED").is_some();
    let chosen = if is_recording {
        0..RECORDED_SEEDS
    } else {
        seeds("CONFMAN_TWIN_SEEDS", 20)
    };
    let chosen: Vec<_> = chosen.map(|seed| seed % RECORDED_SEEDS).collect();
    let results = in_parallel(&chosen, |seed| {
        let history = random::generate(*seed);
        let (faults, writes) = History::play(&history);
        let line = format!(
            "{seed} {:.12} {}\n",
            Digest::of_canonical(&writes).hex(),
            name_all(&faults)
        );
        let is_recorded = text.split_inclusive('\n').any(|recorded| recorded == line);
        if chosen.len() == 1 || !(is_recorded || is_recording) {
            eprintln!("{line}{history}\n  {}", writes.join("\n  "));
        }
        (line, is_recorded)
    });
    if is_recording {
        let lines: String = results.into_iter().map(|(line, _)| line).collect();
        return std::fs::write(path, lines).expect("it is written");
    }
    let changed = results.into_iter().filter(|(_, is_recorded)| !is_recorded);
    let changed: String = changed.map(|(line, _)| line).collect();
    assert!(
        changed.is_empty(),
        "these differ from recorded.txt. If that is intended, run this test with CONFMAN_WRITE_GENERATED=1:\n{changed}"
    );
}
