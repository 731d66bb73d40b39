//! Raises the cluster version after an upgrade. New formats are only written once every member has supported them for
//! the rollback window. Until then, members can be downgraded; afterwards, none can.

use std::time::{Duration, Instant};

use confman_core::proposal::{Command, RaiseClusterVersion};
use confman_store::StateReader;
use confman_store::codec::SUPPORTED_CLUSTER_VERSION;
use tokio::sync::watch;
use tokio::time::MissedTickBehavior;
use tokio_util::sync::CancellationToken;

use super::propose::Proposer;
use super::report::Reporter;
use super::wire::MemberReport;

/// How often members are polled while the cluster version is below what the leader supports.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Raises the cluster version once this leader has seen all members support a newer one for `rollback_window`. Runs
/// until `stop` is cancelled.
pub(crate) async fn raise_version(
    state: StateReader,
    reporter: Reporter,
    proposer: Proposer,
    rollback_window: Duration,
    leading: watch::Receiver<bool>,
    stop: CancellationToken,
) {
    let mut ticks = tokio::time::interval(POLL_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);

    // The version that every member supports, and since when.
    let mut supported: Option<(u16, Instant)> = None;
    while stop.run_until_cancelled(ticks.tick()).await.is_some() {
        let version = state.cluster().map(|cluster| cluster.version);
        let behind = version.filter(|version| *version < SUPPORTED_CLUSTER_VERSION && *leading.borrow());
        let Some(version) = behind else {
            supported = None;
            continue;
        };

        let Some(common) = common_version(&reporter.fetch_member_reports().await) else {
            // A member is down, perhaps for an upgrade or a downgrade.
            continue;
        };

        let since = match supported {
            Some((previous, since)) if previous == common => since,
            Some(_) | None => Instant::now(),
        };
        supported = Some((common, since));

        if common > version && since.elapsed() >= rollback_window {
            let raise = Command::RaiseClusterVersion(RaiseClusterVersion { to: common });
            match proposer.propose_as_leader(raise).await {
                Ok(_) => tracing::info!(
                    from = version,
                    to = common,
                    "the cluster version is raised; no member can be downgraded to an older binary"
                ),
                Err(error) => tracing::debug!(%error, "the cluster version cannot be raised now"),
            }
        }
    }
}

/// Returns the highest version that every member supports, or `None` if one did not respond.
fn common_version(members: &[Option<MemberReport>]) -> Option<u16> {
    let supported = members
        .iter()
        .map(|report| report.as_ref().map(MemberReport::supported_version));
    supported.collect::<Option<Vec<_>>>()?.into_iter().min()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn common_version_needs_every_member_to_respond() {
        let with_version = |cluster_version| {
            Some(MemberReport {
                cluster_version,
                ..MemberReport::default()
            })
        };
        assert_eq!(common_version(&[3, 2, 4].map(with_version)), Some(2));
        assert_eq!(common_version(&[3, 0].map(with_version)), Some(1), "0 is unreported");
        assert_eq!(common_version(&[with_version(3), None, with_version(3)]), None);
        assert_eq!(common_version(&[]), None);
    }
}
