//! The `Frozen` condition, and when it changes by itself.

use std::time::Duration;

use confman_api::projection::NamespaceStatus;
use confman_translate::terms::FROZEN;

use crate::runtime::backoff::until;
use crate::runtime::conditions::Wanted;

/// The condition; none unless a freeze is in force or ahead.
pub(super) fn condition(standing: &NamespaceStatus) -> Option<Wanted> {
    let Some(freeze) = &standing.freeze else {
        let message = format!("a freeze begins at {}", standing.next_freeze?);
        return Some(Wanted::new(FROZEN, "False", "FreezeScheduled", message));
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
    Some(Wanted::new(FROZEN, "True", FROZEN, message))
}

/// The delay until a freeze next begins or ends. Nothing in the Raft log marks that.
pub(super) fn next_change(standing: &NamespaceStatus, now: jiff::Timestamp) -> Option<Duration> {
    let end = standing.freeze.as_ref().and_then(|freeze| freeze.until);
    let next = end.into_iter().chain(standing.next_freeze).min()?;
    // The nodes' clocks are further behind than expected.
    Some(until(next, now).unwrap_or(Duration::from_secs(5)))
}
