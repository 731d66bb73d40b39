//! Removes what a sweep has replaced from this member's files: takes a snapshot, which compacts the state, and then
//! purges and compacts the log up to the sweep's end. Each step can be repeated, so a restart resumes it.

use std::time::Duration;

use confman_core::causes::with_causes;
use confman_store::StoreStats;
use openraft::async_runtime::WatchReceiver as _;
use tokio_util::sync::CancellationToken;

use super::Raft;

const CHECK_INTERVAL: Duration = Duration::from_secs(1);

pub(crate) async fn run(raft: Raft, stats: StoreStats, stop: CancellationToken) {
    while stop
        .run_until_cancelled(tokio::time::sleep(CHECK_INTERVAL))
        .await
        .is_some()
    {
        if let Err(error) = step(&raft, &stats).await {
            tracing::error!(
                error = with_causes(&*error),
                "erased data cannot be removed from the files"
            );
        }
    }
}

async fn step(raft: &Raft, stats: &StoreStats) -> anyhow::Result<()> {
    let Some(index) = stats.pending_purge()? else {
        return Ok(());
    };
    let [has_snapshot, is_purged] = {
        let metrics = raft.metrics();
        let metrics = metrics.borrow_watched();
        [metrics.snapshot, metrics.purged].map(|last| last.is_some_and(|it| it.index >= index))
    };
    if !has_snapshot {
        raft.trigger().snapshot().await?;
    } else if !is_purged {
        raft.trigger().purge_log(index).await?;
    } else {
        let stats = stats.clone();
        tokio::task::spawn_blocking(move || stats.compact_log(index)).await??;
    }
    Ok(())
}
