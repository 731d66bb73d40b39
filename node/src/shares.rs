//! A weighted semaphore that divides a limited resource fairly: a holder may own at most as much as is still free.
//!
//! A lone holder can take about half in small steps, so greedy holders leave capacity for others. A fixed per-holder
//! limit with the same guarantee would be too low for many clients behind one address. (Choudhury and Hahne, "Dynamic
//! queue length thresholds for shared-memory packet switches", 1998.)

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::Notify;

/// A pool of capacity, divided between holders identified by `K`. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Shares<K: Ord>(Arc<Mutex<Usage<K>>>, Arc<Notify>);

#[derive(Debug)]
struct Usage<K: Ord> {
    total: usize,
    free: usize,
    by_holder: BTreeMap<K, usize>,
    /// FIFO queue of waiters per holder. Only the head of each queue competes with other holders.
    queues: BTreeMap<K, Arc<tokio::sync::Mutex<()>>>,
}

/// The limit on how much of a pool one holder may own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Quota {
    /// At most the capacity that is currently free.
    Fair,
    /// A fixed limit.
    AtMost(usize),
    /// No per-holder limit, for a holder that represents many clients.
    Unlimited,
}

/// Capacity taken from a `Shares` pool, released on drop.
#[derive(Debug)]
pub struct Share<K: Ord> {
    pool: Shares<K>,
    holder: K,
    amount: usize,
}

impl<K: Ord + Clone> Shares<K> {
    pub fn new(total: usize) -> Self {
        let usage = Usage {
            total,
            free: total,
            by_holder: BTreeMap::new(),
            queues: BTreeMap::new(),
        };
        Self(Arc::new(Mutex::new(usage)), Arc::default())
    }

    /// Takes `amount` for `holder`, or returns `None` if the holder would then own more than is currently free.
    pub fn take(&self, holder: K, amount: usize) -> Option<Share<K>> {
        self.take_within(Quota::Fair, holder, amount)
    }

    /// Like [`Self::take`], but waits until enough capacity is released.
    pub(crate) async fn take_when_free(&self, holder: K, amount: usize) -> Share<K> {
        let queue = {
            let queues = &mut self.0.lock().queues;
            queues.retain(|_, queue| Arc::strong_count(queue) > 1);
            Arc::clone(queues.entry(holder.clone()).or_default())
        };
        let _first = queue.lock().await;
        loop {
            let released = self.1.notified();
            if let Some(share) = self.take(holder.clone(), amount) {
                return share;
            }
            released.await;
        }
    }

    pub(crate) fn total(&self) -> usize {
        self.0.lock().total
    }

    /// Takes `amount` for `holder`, or returns `None` if it is unavailable or would exceed `quota`.
    pub(crate) fn take_within(&self, quota: Quota, holder: K, amount: usize) -> Option<Share<K>> {
        let mut usage = self.0.lock();
        let taken = usage.by_holder.get(&holder).copied().unwrap_or(0);
        let limit = match quota {
            Quota::Fair => usage.free,
            Quota::AtMost(limit) => limit,
            Quota::Unlimited => usize::MAX,
        };
        if amount > usage.free || taken.saturating_add(amount) > limit {
            return None;
        }
        usage.free -= amount;
        usage.by_holder.insert(holder.clone(), taken + amount);
        Some(Share {
            pool: self.clone(),
            holder,
            amount,
        })
    }

    pub(crate) fn in_use(&self) -> usize {
        let usage = self.0.lock();
        usage.total - usage.free
    }
}

impl<K: Ord> Share<K> {
    pub(crate) fn shrink_to(&mut self, amount: usize) {
        let released = self.amount.saturating_sub(amount);
        self.amount -= released;
        let mut usage = self.pool.0.lock();
        usage.free += released;
        if let Some(taken) = usage.by_holder.get_mut(&self.holder) {
            *taken -= released;
            if *taken == 0 {
                usage.by_holder.remove(&self.holder);
            }
        }
        drop(usage);
        self.pool.1.notify_waiters();
    }
}

impl<K: Ord> Drop for Share<K> {
    fn drop(&mut self) {
        self.shrink_to(0);
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;

    use futures::poll;

    use super::*;

    fn take_all(shares: &Shares<u8>, holder: u8) -> Vec<Share<u8>> {
        std::iter::from_fn(|| shares.take(holder, 1)).collect()
    }

    #[test]
    fn greedy_holder_leaves_capacity_for_others() {
        let shares = Shares::new(1024);
        let taken: Vec<_> = (1..=9).map(|holder| take_all(&shares, holder)).collect();
        assert_eq!(taken[0].len(), 512);
        assert!(taken.iter().all(|taken| !taken.is_empty()));
        assert!(shares.take(10, 1).is_some(), "capacity remains");
        drop(taken);
        assert_eq!(shares.in_use(), 0);
        assert!(shares.0.lock().by_holder.is_empty(), "no holder remains");
        assert_eq!(take_all(&shares, 1).len(), 512);
    }

    #[tokio::test]
    async fn waiters_queue_per_holder_without_blocking_others() {
        let shares = Shares::new(100);
        let taken = shares.take(1, 50);
        let (mut first, mut second) = (pin!(shares.take_when_free(1, 60)), pin!(shares.take_when_free(1, 1)));
        assert!(poll!(&mut first).is_pending());
        assert!(poll!(pin!(shares.take_when_free(2, 10))).is_ready());
        drop(taken);
        assert!(poll!(&mut second).is_pending(), "it fits, but it is not its turn");
        assert!(poll!(&mut first).is_ready());
        assert!(poll!(&mut second).is_ready());
    }

    #[tokio::test]
    async fn shrinking_share_admits_waiter() {
        let shares = Shares::new(100);
        let mut taken = shares.take(1, 50).expect("half is free");
        let mut waiter = pin!(shares.take_when_free(1, 30));
        taken.shrink_to(60);
        assert!(poll!(&mut waiter).is_pending());
        taken.shrink_to(10);
        assert_eq!(shares.in_use(), 10);
        assert!(poll!(&mut waiter).is_ready());
        drop(taken);
        assert_eq!(shares.in_use(), 0);
    }

    #[test]
    fn large_share_counts_by_amount() {
        let shares = Shares::new(100);
        assert!(shares.take(1, 101).is_none());
        let half = shares.take(1, 50);
        assert!(half.is_some() && shares.take(1, 1).is_none());
        assert!(shares.take(2, 25).is_some());
    }
}
