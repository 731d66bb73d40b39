//! Places of those who are worked for. Nobody keeps one while they wait for something that is no work: the rest of their own
//! body, or a state that may never come.

use std::net::IpAddr;
use std::sync::Arc;

use confman_api::limits;
use confman_api::problem::{Problem, ProblemType};
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::shares::{Quota, Share, Shares};

/// The places of a port: half for whoever comes first, since that costs least; the other half in shares of addresses, so that
/// one cannot take them all.
pub struct Places {
    first: Arc<Semaphore>,
    shared: Shares<IpAddr>,
    waiting: Shares<IpAddr>,
}

enum Place {
    First { _place: OwnedSemaphorePermit },
    Shared { _place: Share<IpAddr> },
}

/// The work for one call.
pub struct Work {
    places: Arc<Places>,
    address: IpAddr,
    quota: Quota,
    place: Mutex<Option<Place>>,
}

impl Places {
    const HALF: usize = limits::REQUESTS.value / 2;

    /// As many as [`limits::REQUESTS`], and as many for those who wait.
    pub fn new() -> Arc<Self> {
        Arc::new(Self {
            first: Arc::new(Semaphore::new(Self::HALF)),
            shared: Shares::new(Self::HALF),
            waiting: Shares::new(limits::REQUESTS.value),
        })
    }

    /// How many are taken.
    pub fn taken(&self) -> usize {
        Self::HALF - self.first.available_permits() + self.shared.taken()
    }

    fn take(&self, address: IpAddr, quota: Quota) -> Result<Place, Problem> {
        if let Ok(place) = Arc::clone(&self.first).try_acquire_owned() {
            return Ok(Place::First { _place: place });
        }
        let share = self.shared.take_within(quota, address, 1).ok_or_else(overloaded)?;
        Ok(Place::Shared { _place: share })
    }
}

impl Work {
    /// Begins, if there is a place for `address`.
    pub fn begin(places: &Arc<Places>, address: IpAddr) -> Result<Self, Problem> {
        Self::begin_within(Quota::Fair, places, address)
    }

    /// Begins, if there is a place for `address` within `quota`.
    pub fn begin_within(quota: Quota, places: &Arc<Places>, address: IpAddr) -> Result<Self, Problem> {
        let place = places.take(address, quota)?;
        Ok(Self {
            places: Arc::clone(places),
            address,
            quota,
            place: Mutex::new(Some(place)),
        })
    }

    /// Gives the place back until [`Self::resume`].
    pub fn pause(&self) {
        drop(self.place.lock().take());
    }

    /// Takes a place again, if there is one.
    pub fn resume(&self) -> Result<(), Problem> {
        let place = self.places.take(self.address, self.quota)?;
        *self.place.lock() = Some(place);
        Ok(())
    }

    /// Whoever waits for long counts among those who wait, until this is dropped.
    pub fn wait(&self) -> Result<Share<IpAddr>, Problem> {
        let share = self.places.waiting.take_within(self.quota, self.address, 1);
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
    fn one_address_cannot_take_every_place_and_who_waits_has_none() {
        let places = Places::new();
        let address = |number: u32| IpAddr::from(Ipv4Addr::from(number));
        let greedy: Vec<_> = std::iter::from_fn(|| Work::begin(&places, address(1)).ok()).collect();
        assert_eq!(greedy.len(), Places::HALF + Places::HALF / 2);
        assert_eq!(places.taken(), greedy.len());
        assert!(Work::begin(&places, address(2)).is_ok(), "others are not in the way");
        greedy.iter().for_each(Work::pause);
        assert_eq!(places.taken(), 0);
        assert!(greedy[0].resume().is_ok());
        assert_eq!(places.taken(), 1);
        let proxied = std::iter::from_fn(|| Work::begin_within(Quota::Unlimited, &places, address(3)).ok());
        let proxied: Vec<_> = proxied.collect();
        assert_eq!(proxied.len(), limits::REQUESTS.value - 1, "a proxy may take the rest");
    }
}
