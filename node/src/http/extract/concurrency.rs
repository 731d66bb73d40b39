//! Limits the number of requests processed at once. A request releases its slot while it is only waiting, such as for
//! the rest of its body or for a future log index.

use std::net::IpAddr;
use std::sync::Arc;

use confman_api::limits;
use confman_api::problem::{Problem, ProblemType};
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::shares::{Quota, Share, Shares};

/// The request slots of one port. Half are first come, first served, which is cheapest; the other half are shared
/// fairly between client addresses, so that one address cannot take them all.
pub struct ConcurrencyLimiter {
    first_come: Arc<Semaphore>,
    per_address: Shares<IpAddr>,
    waiting: Shares<IpAddr>,
}

enum SlotPermit {
    FirstCome { _permit: OwnedSemaphorePermit },
    PerAddress { _permit: Share<IpAddr> },
}

/// One request's slot in a `ConcurrencyLimiter`. Released on drop.
pub struct RequestSlot {
    limiter: Arc<ConcurrencyLimiter>,
    address: IpAddr,
    quota: Quota,
    permit: Mutex<Option<SlotPermit>>,
}

impl ConcurrencyLimiter {
    const HALF_CAPACITY: usize = limits::CONCURRENT_REQUESTS.value / 2;

    /// Creates a limiter that allows [`limits::CONCURRENT_REQUESTS`] active requests, and as many waiting ones.
    pub fn new() -> Arc<Self> {
        Arc::new(Self {
            first_come: Arc::new(Semaphore::new(Self::HALF_CAPACITY)),
            per_address: Shares::new(Self::HALF_CAPACITY),
            waiting: Shares::new(limits::CONCURRENT_REQUESTS.value),
        })
    }

    pub(crate) fn slots_in_use(&self) -> usize {
        Self::HALF_CAPACITY - self.first_come.available_permits() + self.per_address.in_use()
    }

    fn acquire(&self, address: IpAddr, quota: Quota) -> Result<SlotPermit, Problem> {
        if let Ok(permit) = Arc::clone(&self.first_come).try_acquire_owned() {
            return Ok(SlotPermit::FirstCome { _permit: permit });
        }
        let share = self
            .per_address
            .take_within(quota, address, 1)
            .ok_or_else(overloaded_problem)?;
        Ok(SlotPermit::PerAddress { _permit: share })
    }
}

impl RequestSlot {
    /// Takes a slot for `address` within its `quota`, or fails as overloaded.
    pub(crate) fn acquire_within(
        quota: Quota,
        limiter: &Arc<ConcurrencyLimiter>,
        address: IpAddr,
    ) -> Result<Self, Problem> {
        let permit = limiter.acquire(address, quota)?;
        Ok(Self {
            limiter: Arc::clone(limiter),
            address,
            quota,
            permit: Mutex::new(Some(permit)),
        })
    }

    pub fn release(&self) {
        drop(self.permit.lock().take());
    }

    /// Takes a slot again after `release`. Fails as overloaded if none is free.
    pub(crate) fn reacquire(&self) -> Result<(), Problem> {
        let permit = self.limiter.acquire(self.address, self.quota)?;
        *self.permit.lock() = Some(permit);
        Ok(())
    }

    /// Counts this request against the limit on waiting requests until the returned share is dropped.
    pub(crate) fn begin_waiting(&self) -> Result<Share<IpAddr>, Problem> {
        let share = self.limiter.waiting.take_within(self.quota, self.address, 1);
        share.ok_or_else(overloaded_problem)
    }
}

fn overloaded_problem() -> Problem {
    let detail = "the node is at its limit of concurrent requests; nothing was done";
    Problem::new(ProblemType::Overloaded, detail).limit(limits::CONCURRENT_REQUESTS.format_value())
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use super::*;

    #[test]
    fn slots_are_shared_fairly_and_released_on_pause() {
        let limiter = ConcurrencyLimiter::new();
        let address = |number: u32| IpAddr::from(Ipv4Addr::from(number));
        let begin = |quota, number| RequestSlot::acquire_within(quota, &limiter, address(number));
        let greedy: Vec<_> = std::iter::from_fn(|| begin(Quota::Fair, 1).ok()).collect();
        assert_eq!(
            greedy.len(),
            ConcurrencyLimiter::HALF_CAPACITY + ConcurrencyLimiter::HALF_CAPACITY / 2
        );
        assert_eq!(limiter.slots_in_use(), greedy.len());
        assert!(begin(Quota::Fair, 2).is_ok(), "another address still gets a slot");
        greedy.iter().for_each(RequestSlot::release);
        assert_eq!(limiter.slots_in_use(), 0);
        assert!(greedy[0].reacquire().is_ok());
        assert_eq!(limiter.slots_in_use(), 1);
        let proxied = std::iter::from_fn(|| begin(Quota::Unlimited, 3).ok());
        let proxied: Vec<_> = proxied.collect();
        assert_eq!(
            proxied.len(),
            limits::CONCURRENT_REQUESTS.value - 1,
            "a proxy may take the rest"
        );
    }
}
