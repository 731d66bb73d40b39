//! The `Frozen` condition, and when it changes by itself.

use std::time::Duration;

use confman_api::projection::NamespaceStatus;
use confman_translate::terms::FROZEN;

use crate::runtime::backoff::delay_until;
use crate::runtime::conditions::ConditionSpec;

/// The condition; none unless a freeze is in force or ahead.
pub(super) fn condition(live: &NamespaceStatus) -> Option<ConditionSpec> {
    let Some(freeze) = &live.freeze else {
        let message = format!("a freeze begins at {}", live.next_freeze?);
        return Some(ConditionSpec::new(FROZEN, "False", "FreezeScheduled", message));
    };
    let end = freeze
        .until
        .map_or_else(|| "it is lifted".to_owned(), |until| until.to_string());
    let why = freeze.reason.as_ref().map(|reason| format!(": {reason}"));
    let message = format!(
        "approved requests wait for the freeze of {}, until {end}{}",
        freeze.namespace,
        why.unwrap_or_default()
    );
    Some(ConditionSpec::new(FROZEN, "True", FROZEN, message))
}

/// The delay until a freeze next begins or ends. Nothing in the Raft log marks that.
pub(super) fn next_change(live: &NamespaceStatus, now: jiff::Timestamp) -> Option<Duration> {
    let end = live.freeze.as_ref().and_then(|freeze| freeze.until);
    let next = end.into_iter().chain(live.next_freeze).min()?;
    // The nodes' clocks are further behind than expected.
    Some(delay_until(next, now).unwrap_or(Duration::from_secs(5)))
}
