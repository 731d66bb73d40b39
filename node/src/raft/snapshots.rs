//! Snapshots by bytes of log: what has grown past the limit is folded into a snapshot, and openraft then purges the log
//! but for the tail that [`super::config`] keeps. Where entries are large that tail would fill a volume, so it is also bound by bytes.

use std::collections::VecDeque;
use std::time::Duration;

use confman_store::{StoreStats, TypeConfig};
use openraft::async_runtime::WatchReceiver as _;
use openraft::error::Fatal;
use tokio_util::sync::CancellationToken;

use super::Raft;

/// How often the size of the log is looked at.
const INTERVAL: Duration = Duration::from_secs(1);

/// How many times the bytes between two snapshots stay in the log for those that lag.
const RETAINED_INTERVALS: usize = 4;

/// When to take snapshots.
#[derive(Clone, Copy, Debug)]
pub struct SnapshotOptions {
    /// Bytes of log since the last snapshot that trigger the next.
    pub log_bytes: u64,
}

/// Triggers snapshots until `stop`.
pub async fn run(raft: Raft, stats: StoreStats, options: SnapshotOptions, stop: CancellationToken) {
    let mut ticks = tokio::time::interval(INTERVAL);
    ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Skip);
    // Asked for at this log index; not asked again before something was applied since.
    let mut triggered_at = None;
    // Where the last snapshots end, the newest last.
    let mut snapshot_ends = VecDeque::new();
    // Those of an earlier life are not known, and a node that is restarted often would never purge. At the start all of the log counts
    // as new.
    let mut is_oversized =
        stats.log_bytes_since_snapshot() > options.log_bytes.saturating_mul(2 * RETAINED_INTERVALS as u64);
    while stop.run_until_cancelled(ticks.tick()).await.is_some() {
        let (applied, snapshot) = {
            let metrics = raft.metrics();
            let metrics = metrics.borrow_watched();
            (
                metrics.last_applied.map(|last| last.index),
                metrics.snapshot.map(|last| last.index),
            )
        };
        if let Some(end) = snapshot.filter(|end| snapshot_ends.back() != Some(end)) {
            snapshot_ends.push_back(end);
        }
        let purge_up_to = (is_oversized || snapshot_ends.len() > RETAINED_INTERVALS)
            .then(|| snapshot_ends.pop_front())
            .flatten();
        is_oversized &= purge_up_to.is_none();
        let bytes = stats.log_bytes_since_snapshot();
        let is_due = bytes >= options.log_bytes && applied != triggered_at;
        let trigger = async {
            if let Some(index) = purge_up_to {
                raft.trigger().purge_log(index).await?;
            }
            if is_due {
                tracing::info!(log_bytes = bytes, "taking a snapshot");
                raft.trigger().snapshot().await?;
            }
            Ok::<_, Fatal<TypeConfig>>(())
        };
        if let Err(error) = trigger.await {
            tracing::error!(%error, "a snapshot cannot be taken");
            return;
        }
        if is_due {
            triggered_at = applied;
        }
    }
}
