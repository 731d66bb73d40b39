//! Places of those who are worked for. Nobody keeps one while they wait for something that is no work: the rest of their own
//! body, or a state that may never come.

use std::net::IpAddr;
use std::sync::Arc;

use confman_api::limits;
use confman_api::problem::{Problem, ProblemType};
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

pub use crate::compat::http_extract_concurrency::*;
use crate::shares::{Quota, Share, Shares};

/// The places of a port: half for whoever comes first, since that costs least; the other half in shares of addresses, so that
/// one cannot take them all.
pub struct ConcurrencyLimiter {
    first_come: Arc<Semaphore>,
    per_address: Shares<IpAddr>,
    waiting: Shares<IpAddr>,
}

enum SlotPermit {
    FirstCome { _permit: OwnedSemaphorePermit },
    PerAddress { _permit: Share<IpAddr> },
}

/// The work for one call.
pub struct RequestSlot {
    limiter: Arc<ConcurrencyLimiter>,
    address: IpAddr,
    quota: Quota,
    permit: Mutex<Option<SlotPermit>>,
}

impl ConcurrencyLimiter {
    const HALF: usize = limits::REQUESTS.value / 2;

    /// As many as [`limits::REQUESTS`], and as many for those who wait.
    pub fn new() -> Arc<Self> {
        Arc::new(Self {
            first_come: Arc::new(Semaphore::new(Self::HALF)),
            per_address: Shares::new(Self::HALF),
            waiting: Shares::new(limits::REQUESTS.value),
        })
    }

    /// How many are taken.
    pub fn taken(&self) -> usize {
        Self::HALF - self.first_come.available_permits() + self.per_address.taken()
    }

    fn acquire(&self, address: IpAddr, quota: Quota) -> Result<SlotPermit, Problem> {
        if let Ok(permit) = Arc::clone(&self.first_come).try_acquire_owned() {
            return Ok(SlotPermit::FirstCome { _permit: permit });
        }
        let share = self.per_address.take_within(quota, address, 1).ok_or_else(overloaded)?;
        Ok(SlotPermit::PerAddress { _permit: share })
    }
}

impl RequestSlot {
    /// Begins, if there is a place for `address`.
    pub fn begin(limiter: &Arc<ConcurrencyLimiter>, address: IpAddr) -> Result<Self, Problem> {
        Self::begin_within(Quota::Fair, limiter, address)
    }

    /// Begins, if there is a place for `address` within `quota`.
    pub fn begin_within(quota: Quota, limiter: &Arc<ConcurrencyLimiter>, address: IpAddr) -> Result<Self, Problem> {
        let permit = limiter.acquire(address, quota)?;
        Ok(Self {
            limiter: Arc::clone(limiter),
            address,
            quota,
            permit: Mutex::new(Some(permit)),
        })
    }

    /// Gives the place back until [`Self::resume`].
    pub fn pause(&self) {
        drop(self.permit.lock().take());
    }

    /// Takes a place again, if there is one.
    pub fn resume(&self) -> Result<(), Problem> {
        let permit = self.limiter.acquire(self.address, self.quota)?;
        *self.permit.lock() = Some(permit);
        Ok(())
    }

    /// Whoever waits for long counts among those who wait, until this is dropped.
    pub fn wait(&self) -> Result<Share<IpAddr>, Problem> {
        let share = self.limiter.waiting.take_within(self.quota, self.address, 1);
        share.ok_or_else(overloaded)
    }
}

fn overloaded() -> Problem {
    let detail = "the node is at its limit of concurrent requests; nothing was done";
    Problem::new(ProblemType::Overloaded, detail).limit(limits::REQUESTS.text())
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use super::*;

    #[test]
    fn slots_are_shared_fairly_and_released_on_pause() {
        let limiter = ConcurrencyLimiter::new();
        let address = |number: u32| IpAddr::from(Ipv4Addr::from(number));
        let greedy: Vec<_> = std::iter::from_fn(|| RequestSlot::begin(&limiter, address(1)).ok()).collect();
        assert_eq!(greedy.len(), ConcurrencyLimiter::HALF + ConcurrencyLimiter::HALF / 2);
        assert_eq!(limiter.taken(), greedy.len());
        assert!(
            RequestSlot::begin(&limiter, address(2)).is_ok(),
            "others are not in the way"
        );
        greedy.iter().for_each(RequestSlot::pause);
        assert_eq!(limiter.taken(), 0);
        assert!(greedy[0].resume().is_ok());
        assert_eq!(limiter.taken(), 1);
        let proxied = std::iter::from_fn(|| RequestSlot::begin_within(Quota::Unlimited, &limiter, address(3)).ok());
        let proxied: Vec<_> = proxied.collect();
        assert_eq!(proxied.len(), limits::REQUESTS.value - 1, "a proxy may take the rest");
    }
}
