//! Short chaos runs: clusters of real nodes must keep their guarantees under faults. Longer runs: `make chaos`,
//! `make suite NAME=power-cuts`.

use std::process::Command;
use std::sync::{Mutex, PoisonError};

/// Serialises the runs, because they depend on timing.
static RUN_LOCK: Mutex<()> = Mutex::new(());

fn run_chaos(arguments: &[&str]) {
    let _guard = RUN_LOCK.lock().unwrap_or_else(PoisonError::into_inner);
    let output = Command::new(env!("CARGO_BIN_EXE_chaos")).args(arguments).output();
    let output = output.expect("the program can be started");
    let [stdout, stderr] = [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes));
    // The reason first, because the summary of `make test-all` shows only a failure's first lines.
    assert!(output.status.success(), "{stderr}\n{stdout}");
}

#[test]
fn guarantees_survive_kills_pauses_and_partitions() {
    let kinds = "kill-leader,kill-all,pause-leader,cut-leader-off,cut-follower-off,mute-leader,bridge,reset-leader";
    run_chaos(&["--kinds", kinds]);
}

#[test]
fn guarantees_survive_disk_and_link_faults() {
    let kinds = "slow-link,slow-sync,failed-sync,full-disk,no-byte-left,lost-volume,handover,clock-step";
    run_chaos(&["--kinds", kinds]);
}

#[test]
fn acknowledged_writes_survive_power_cuts() {
    run_chaos(&["--kinds", "power-cut-of-all,power-cut-of-leader", "--rounds", "2"]);
}

#[test]
fn guarantees_survive_concurrent_faults_on_five_nodes() {
    let kinds = "kill-leader,deaf-leader,slow-link";
    run_chaos(&["--nodes", "5", "--pairs", "--kinds", kinds]);
}
