//! Mutation tests for the chaos checks: builds the nodes with known bugs and verifies that a run catches each one.
//! Without this, a clean run would prove little.

use std::path::Path;

use anyhow::Context as _;
use tokio::process::Command;

use super::fault::FaultKind;
use super::oracle::ViolationKind;
use super::run::{Plan, run};
use crate::harness::repository_root;

/// A patch of `e2e/mutations`, and the violation that it causes.
struct Mutation {
    name: &'static str,
    /// Faults that expose the mutation.
    kinds: &'static [FaultKind],
    symptom: Symptom,
}

enum Symptom {
    /// One of these guarantees is violated.
    Violates(&'static [ViolationKind]),
    /// A node refuses to start with this message.
    StartupError(&'static str),
}

const MUTATIONS: [Mutation; 5] = [
    Mutation {
        name: "acknowledged-before-sync",
        kinds: &[FaultKind::PowerCutOfAll],
        symptom: Symptom::StartupError("part of the Raft log is missing"),
    },
    Mutation {
        name: "applied-outside-the-batch",
        kinds: &[FaultKind::KillAll],
        symptom: Symptom::Violates(&[ViolationKind::RestartChangedState]),
    },
    Mutation {
        name: "leader-reads-alone",
        kinds: &[FaultKind::CutLeaderOff, FaultKind::PauseLeader],
        symptom: Symptom::Violates(&[ViolationKind::StaleRead]),
    },
    Mutation {
        name: "unknown-called-refused",
        kinds: &[FaultKind::KillLeader, FaultKind::ResetLeader],
        symptom: Symptom::Violates(&[ViolationKind::RefusedWriteHappened]),
    },
    Mutation {
        name: "watch-skips-changes",
        kinds: &[FaultKind::KillFollower],
        symptom: Symptom::Violates(&[ViolationKind::WatchBroken]),
    },
];

/// Runs `e2e/suites/mutations` for the mutations that chaos must catch. It builds its own binaries, so the path is ignored.
///
/// # Errors
/// If a mutation is not caught.
pub async fn run_all_mutations(_: &Path, seed: u64) -> anyhow::Result<()> {
    let mut script = Command::new(repository_root().join("e2e/suites/mutations"));
    script.arg("run").args(MUTATIONS.map(|mutation| mutation.name));
    let status = script.env("SEED", seed.to_string()).status().await;
    let status = status.context("run the mutations")?;
    anyhow::ensure!(status.success(), "a mutation was not caught");
    Ok(())
}

/// Runs `plan` with the faults that expose the mutation `name`, which the nodes must have been built with.
///
/// # Errors
/// If the mutation is not caught; the error says what was found instead.
pub async fn expect_mutation_caught(name: &str, plan: Plan, dir: &Path) -> anyhow::Result<()> {
    let mutation = MUTATIONS.iter().find(|mutation| mutation.name == name);
    let mutation = mutation.with_context(|| format!("there is no mistake {name}"))?;
    let plan = Plan {
        kinds: mutation.kinds.to_vec(),
        mistake: Some(mutation.name),
        ..plan
    };
    let result = run(&plan, dir).await;
    let found = match &result {
        Ok(report) => format!("{:?}", report.violation_kinds()),
        Err(error) => format!("{error:#}"),
    };
    let is_caught = match (&result, &mutation.symptom) {
        (Ok(report), Symptom::Violates(expected)) => expected
            .iter()
            .any(|expected| report.violation_kinds().contains(expected)),
        (Err(_), Symptom::StartupError(message)) => found.contains(message),
        (Ok(_), Symptom::StartupError(_)) | (Err(_), Symptom::Violates(_)) => false,
    };
    anyhow::ensure!(is_caught, "{name} was not noticed: {found}");
    (plan.say)(&format!("{name} was noticed: {found}"));
    Ok(())
}
