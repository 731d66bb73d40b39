//! Mistakes that are planted in the nodes, one after the other: that runs find nothing is worth something only if they would
//! find these.

use std::path::Path;

use anyhow::Context as _;
use tokio::process::Command;

use super::fault::Kind;
use super::oracle::Broken;
use super::run::{Plan, run};

/// A patch of `e2e/mutations`, and the violation that it causes.
struct Planted {
    name: &'static str,
    /// Faults that bring it out.
    kinds: &'static [Kind],
    shown: Shown,
}

enum Shown {
    /// One of these promises is broken.
    By(&'static [Broken]),
    /// A node refuses to run with these words.
    Refusal(&'static str),
}

const PLANTED: [Planted; 5] = [
    Planted {
        name: "acknowledged-before-sync",
        kinds: &[Kind::PowerCutOfAll],
        shown: Shown::Refusal("part of the Raft log is missing"),
    },
    Planted {
        name: "applied-outside-the-batch",
        kinds: &[Kind::KillAll],
        shown: Shown::By(&[Broken::RestartChangedState]),
    },
    Planted {
        name: "leader-reads-alone",
        kinds: &[Kind::CutLeaderOff, Kind::PauseLeader],
        shown: Shown::By(&[Broken::StaleRead]),
    },
    Planted {
        name: "unknown-called-refused",
        kinds: &[Kind::KillLeader, Kind::ResetLeader],
        shown: Shown::By(&[Broken::RefusedWriteHappened]),
    },
    Planted {
        name: "watch-skips-changes",
        kinds: &[Kind::KillFollower],
        shown: Shown::By(&[Broken::WatchBroken]),
    },
];

/// Runs `e2e/scripts/mutations` for the mutations that chaos must catch. It builds its own binaries, so the path is ignored.
///
/// # Errors
/// If a mutation is not caught.
pub async fn hunt(_: &Path, seed: u64) -> anyhow::Result<()> {
    let mut script = Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/scripts/mutations"));
    script.arg("run").args(PLANTED.map(|planted| planted.name));
    let status = script.env("SEED", seed.to_string()).status().await;
    anyhow::ensure!(
        status.context("run the mutations")?.success(),
        "a mutation was not caught"
    );
    Ok(())
}

/// Runs `plan` with the faults that expose the mutation `name`, which the nodes must have been built with.
///
/// # Errors
/// If it is not noticed, with what was found instead.
pub async fn notice(name: &str, plan: Plan, folder: &Path) -> anyhow::Result<()> {
    let planted = PLANTED.iter().find(|planted| planted.name == name);
    let planted = planted.with_context(|| format!("there is no mistake {name}"))?;
    let plan = Plan {
        kinds: planted.kinds.to_vec(),
        mistake: Some(planted.name),
        ..plan
    };
    let ended = run(&plan, folder).await;
    let found = match &ended {
        Ok(report) => format!("{:?}", report.broken()),
        Err(error) => format!("{error:#}"),
    };
    let is_noticed = match (&ended, &planted.shown) {
        (Ok(report), Shown::By(expected)) => expected.iter().any(|expected| report.broken().contains(expected)),
        (Err(_), Shown::Refusal(words)) => found.contains(words),
        (Ok(_), Shown::Refusal(_)) | (Err(_), Shown::By(_)) => false,
    };
    anyhow::ensure!(is_noticed, "{name} was not noticed: {found}");
    (plan.say)(&format!("{name} was noticed: {found}"));
    Ok(())
}
