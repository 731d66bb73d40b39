//! The `Frozen` condition, and the timer for its next transition.

use std::time::Duration;

use confman_api::projection::NamespaceStatus;
use confman_translate::publishing::FROZEN;

use crate::reason::Reason;
use crate::runtime::backoff::delay_until;
use crate::runtime::conditions::ConditionSpec;

/// Returns the `Frozen` condition if a freeze is active or scheduled.
pub(super) fn frozen_condition(live: &NamespaceStatus) -> Option<ConditionSpec> {
    let Some(freeze) = &live.freeze else {
        let message = format!("a freeze begins at {}", live.next_freeze?);
        return Some(Reason::FreezeScheduled.with(message).condition(FROZEN, "False"));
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
    Some(Reason::Frozen.with(message).condition(FROZEN, "True"))
}

/// Returns the delay until a freeze next begins or ends. A timer is needed because no log entry marks that moment.
pub(super) fn next_transition_delay(live: &NamespaceStatus, now: jiff::Timestamp) -> Option<Duration> {
    let end = live.freeze.as_ref().and_then(|freeze| freeze.until);
    let next = end.into_iter().chain(live.next_freeze).min()?;
    // If that time has already passed, the nodes' clocks are further behind than expected, so poll until they catch up.
    Some(delay_until(next, now).unwrap_or(Duration::from_secs(5)))
}
