//! `confman-node recover-admins`: asks the node that runs on a data directory to add root admins.

use std::io::Write as _;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use confman_core::proposal::RecoverAdmins;

use super::args::RecoverAdminsArgs;
use crate::tasks::admin_recovery::{REQUEST_FILE, RESULT_FILE, write_atomically};

const TIMEOUT: Duration = Duration::from_secs(30);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

pub fn run(args: &RecoverAdminsArgs) -> anyhow::Result<()> {
    let (request_file, result_file) = (args.data_dir.join(REQUEST_FILE), args.data_dir.join(RESULT_FILE));
    let command = RecoverAdmins {
        admins: args.admins.iter().cloned().collect(),
        reason: args.reason.clone(),
    };
    // An interrupted run may have left its result.
    let _ = std::fs::remove_file(&result_file);
    write_atomically(&request_file, &command).with_context(|| format!("cannot write {}", request_file.display()))?;
    let started = Instant::now();
    let content = loop {
        if let Ok(content) = std::fs::read(&result_file) {
            break content;
        }
        if started.elapsed() > TIMEOUT {
            let dir = args.data_dir.display();
            anyhow::ensure!(
                std::fs::remove_file(&request_file).is_err(),
                "no node runs on {dir}; run this in a node's container, with its --data-dir"
            );
            anyhow::bail!("the node did not answer; run this again, which opens no second request");
        }
        std::thread::sleep(POLL_INTERVAL);
    };
    std::fs::remove_file(&result_file).with_context(|| format!("cannot remove {}", result_file.display()))?;
    let id = serde_json::from_slice::<Result<String, String>>(&content)?.map_err(anyhow::Error::msg)?;
    writeln!(
        std::io::stdout(),
        "request {id} adds the root admins {} after it was first made, unless a root admin rejects it",
        RecoverAdmins::DELAY
    )?;
    writeln!(
        std::io::stdout(),
        "If the cluster has an owner, one person replaces the owner. Two people turn review on, and must both approve \
         first: kubectl confman approve {id}"
    )?;
    Ok(())
}
