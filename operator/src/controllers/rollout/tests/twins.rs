//! Runs admission, the deploy planner and the rollout planner together, against a small model of Kubernetes.
//!
//! The same steps go to a twin without Confman, which is the oracle: the application must never be worse off. `cases.txt` has
//! directed histories, and `CONFMAN_TWIN_SEEDS` chooses the random ones.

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

use confman_testing::seeds::seeds;

use self::history::History;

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

fn assert_no_fault(histories: &[String]) {
    let failures = in_parallel(histories, |history| {
        let (_, steps) = history.split_once(": ").unwrap_or(("", history));
        let (faults, writes) = History::play(steps);
        (!faults.is_empty()).then(|| format!("{history} => {faults:?}\n  {}\n", writes.join("\n  ")))
    });
    let failures: String = failures.into_iter().flatten().collect();
    assert!(failures.is_empty(), "{failures}");
}

#[test]
fn directed_histories_end_no_worse_than_in_plain_kubernetes() {
    let cases = include_str!("twins/cases.txt").lines();
    let cases = cases.filter(|line| !line.is_empty() && !line.starts_with('#'));
    assert_no_fault(&cases.map(str::to_owned).collect::<Vec<_>>());
}

#[test]
fn random_histories_end_no_worse_than_in_plain_kubernetes() {
    let chosen = seeds("CONFMAN_TWIN_SEEDS", 20);
    let histories = chosen.map(|seed| format!("seed {seed}: {}", random::generate(seed)));
    assert_no_fault(&histories.collect::<Vec<_>>());
}

/// Prints all writes of the history in `CONFMAN_TWIN_HISTORY`.
#[test]
#[ignore = "explains one history"]
fn explain_history() {
    let (faults, writes) = History::play(&std::env::var("CONFMAN_TWIN_HISTORY").expect("a history"));
    eprintln!("{}", writes.join("\n"));
    assert!(faults.is_empty(), "{faults:?}");
}
