//! Describes a log whose time is ahead, for `status` and `doctor`.

use super::suggestion::KUBECTL_CONFMAN;

/// Returns the problem and its fix.
pub(crate) fn describe_ahead(seconds: Option<u64>) -> Option<(String, String)> {
    let minutes = seconds?.div_ceil(60);
    let (days, hours, minutes) = (minutes / 1440, minutes / 60 % 24, minutes % 60);
    Some((
        format!(
            "the log's time is {days}d{hours}h{minutes}m ahead of the clock, so soaks and temporary values end late"
        ),
        format!("check the nodes' clocks, then have two admins of / run `{KUBECTL_CONFMAN} reset-time`"),
    ))
}
