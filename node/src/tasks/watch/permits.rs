//! Limits the number of concurrent watches, per node and per principal.

use std::collections::BTreeMap;
use std::sync::Arc;

use confman_api::limits::{self, Limit};
use confman_core::principal::Principal;
use parking_lot::Mutex;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum WatchLimitExceeded {
    Node,
    Principal,
}

/// Limits on a node's concurrent watch streams and long polls.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WatchLimits {
    pub total: usize,
    pub per_principal: usize,
}

impl Default for WatchLimits {
    fn default() -> Self {
        Self {
            total: limits::WATCHES.value,
            per_principal: limits::WATCHES_PER_PRINCIPAL.value,
        }
    }
}

impl WatchLimits {
    pub(crate) fn limit_for(self, exceeded: WatchLimitExceeded) -> Limit {
        let (value, limit) = match exceeded {
            WatchLimitExceeded::Node => (self.total, limits::WATCHES),
            WatchLimitExceeded::Principal => (self.per_principal, limits::WATCHES_PER_PRINCIPAL),
        };
        Limit { value, ..limit }
    }
}

#[derive(Debug, Default)]
struct WatchCounts {
    total: usize,
    by_principal: BTreeMap<Principal, usize>,
}

/// Counts a node's open watches and issues permits for new ones. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub(super) struct WatchPermits(Arc<Mutex<WatchCounts>>);

/// A slot for one open watch, released on drop.
#[derive(Debug)]
pub struct WatchPermit {
    permits: WatchPermits,
    principal: Principal,
}

impl WatchPermits {
    pub(super) fn try_acquire(
        &self,
        principal: &Principal,
        limits: WatchLimits,
    ) -> Result<WatchPermit, WatchLimitExceeded> {
        let mut counts = self.0.lock();
        let taken = counts.by_principal.get(principal).copied().unwrap_or(0);
        if taken >= limits.per_principal {
            return Err(WatchLimitExceeded::Principal);
        }
        if counts.total >= limits.total {
            return Err(WatchLimitExceeded::Node);
        }
        counts.total += 1;
        counts.by_principal.insert(principal.clone(), taken + 1);
        Ok(WatchPermit {
            permits: self.clone(),
            principal: principal.clone(),
        })
    }

    pub(super) fn in_use(&self) -> usize {
        self.0.lock().total
    }
}

impl Drop for WatchPermit {
    fn drop(&mut self) {
        let mut counts = self.permits.0.lock();
        counts.total = counts.total.saturating_sub(1);
        let Some(taken) = counts.by_principal.get_mut(&self.principal) else {
            return;
        };
        *taken -= 1;
        if *taken == 0 {
            counts.by_principal.remove(&self.principal);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_principal_cannot_exhaust_watch_permits() {
        let permits = WatchPermits::default();
        let take =
            |number: usize| permits.try_acquire(&Principal::api_key(&format!("key-{number}")), WatchLimits::default());
        let mut taken: Vec<_> = (0..limits::WATCHES_PER_PRINCIPAL.value)
            .map(|_| take(0).expect("a permit"))
            .collect();
        assert_eq!(take(0).err(), Some(WatchLimitExceeded::Principal));
        taken.push(take(1).expect("another principal gets a permit"));
        let mut number = 2;
        while let Ok(permit) = take(number) {
            taken.push(permit);
            number += 1;
        }
        assert_eq!(permits.in_use(), limits::WATCHES.value);
        assert_eq!(take(number).err(), Some(WatchLimitExceeded::Node));
        taken.clear();
        assert_eq!(permits.in_use(), 0);
        assert!(take(0).is_ok(), "dropped permits are released");
    }
}
