//! Describes a log whose time is ahead, for `status` and `doctor`.

use confman_api::cluster::ClusterStatusView;

use super::suggestion::KUBECTL_CONFMAN;

/// Returns the problem and its fix.
pub(crate) fn describe_ahead(status: &ClusterStatusView) -> Option<(String, String)> {
    let minutes = status.log_time_ahead_seconds?.div_ceil(60);
    let (days, hours, minutes) = (minutes / 1440, minutes / 60 % 24, minutes % 60);
    Some((
        format!("the log's time is {days}d{hours}h{minutes}m ahead of the clock, so temporary values expire late"),
        format!("check the nodes' clocks, then have two admins of / run `{KUBECTL_CONFMAN} reset-time`"),
    ))
}
