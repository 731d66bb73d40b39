//! Takes a node that is cut off out of the client Service.
//!
//! Such a node cannot tell a partition from a lost quorum, in which it must keep serving. It therefore leaves only on
//! the operator's word that a quorum is ready elsewhere, and only for a lease that the operator must renew.

use std::time::{Duration, Instant};

use parking_lot::Mutex;

use crate::net::serve::connections::Disconnector;
use crate::raft::freshness::is_cut_off;

/// Spans several of the operator's renewals, so that one lost request does not return the node to the Service.
const LEASE_DURATION: Duration = Duration::from_secs(10);

/// The operator's permission to stay out of the Service.
#[derive(Default)]
pub(crate) struct CutOffLease {
    renewed_at: Mutex<Option<Instant>>,
    /// Closes the connections of the public port.
    pub(crate) disconnector: Disconnector,
}

impl CutOffLease {
    /// Starts or extends the lease, unless the node has caught up meanwhile. Every renewal closes the open connections,
    /// because clients can reconnect to this node until Kubernetes has removed it from the Service.
    pub(super) fn renew(&self, state_age: Option<Duration>, now: Instant) {
        if !is_cut_off(state_age) {
            return;
        }
        if !self.is_active(state_age, now) {
            tracing::warn!("this node is cut off while a quorum is ready elsewhere; leaving the Service");
        }
        *self.renewed_at.lock() = Some(now);
        self.disconnector.disconnect_all();
    }

    /// Whether the node must report that it is not ready.
    pub(super) fn is_active(&self, state_age: Option<Duration>, now: Instant) -> bool {
        let renewed_at = *self.renewed_at.lock();
        is_cut_off(state_age) && renewed_at.is_some_and(|at| now.saturating_duration_since(at) < LEASE_DURATION)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const STALE: Option<Duration> = Some(Duration::from_secs(4));
    const FRESH: Option<Duration> = Some(Duration::from_millis(100));

    #[test]
    fn lease_ends_on_expiry_or_catch_up() {
        let (lease, now) = (CutOffLease::default(), Instant::now());
        assert!(!lease.is_active(STALE, now), "a node does not leave by itself");
        lease.renew(STALE, now);
        assert!(lease.is_active(STALE, now + LEASE_DURATION / 2));
        assert!(!lease.is_active(FRESH, now));
        assert!(!lease.is_active(STALE, now + LEASE_DURATION));
        lease.renew(None, now + LEASE_DURATION / 2);
        assert!(lease.is_active(None, now + LEASE_DURATION));
    }

    #[test]
    fn node_that_has_caught_up_takes_no_lease() {
        let (lease, now) = (CutOffLease::default(), Instant::now());
        lease.renew(FRESH, now);
        assert!(!lease.is_active(STALE, now));
    }
}
