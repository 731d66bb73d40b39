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
const KEPT_SPANS: usize = 4;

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
    let mut asked_at = None;
    // Where the last snapshots end, the newest last.
    let mut taken = VecDeque::new();
    // Those of an earlier life are not known, and a node that is restarted often would never purge. At the start all of the log counts
    // as new.
    let mut is_overgrown = stats.log_bytes_since_snapshot() > options.log_bytes.saturating_mul(2 * KEPT_SPANS as u64);
    while stop.run_until_cancelled(ticks.tick()).await.is_some() {
        let (applied, snapshot) = {
            let metrics = raft.metrics();
            let metrics = metrics.borrow_watched();
            (
                metrics.last_applied.map(|last| last.index),
                metrics.snapshot.map(|last| last.index),
            )
        };
        if let Some(end) = snapshot.filter(|end| taken.back() != Some(end)) {
            taken.push_back(end);
        }
        let too_old = (is_overgrown || taken.len() > KEPT_SPANS)
            .then(|| taken.pop_front())
            .flatten();
        is_overgrown &= too_old.is_none();
        let bytes = stats.log_bytes_since_snapshot();
        let is_due = bytes >= options.log_bytes && applied != asked_at;
        let asked = async {
            if let Some(index) = too_old {
                raft.trigger().purge_log(index).await?;
            }
            if is_due {
                tracing::info!(log_bytes = bytes, "taking a snapshot");
                raft.trigger().snapshot().await?;
            }
            Ok::<_, Fatal<TypeConfig>>(())
        };
        if let Err(error) = asked.await {
            tracing::error!(%error, "a snapshot cannot be taken");
            return;
        }
        if is_due {
            asked_at = applied;
        }
    }
}
