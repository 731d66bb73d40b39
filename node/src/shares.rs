//! Something that there is only so much of, shared between those who want it: each may have as much as they leave free.
//!
//! Who is alone gets half. So whoever takes all they can get leaves room for others, and so do those others; a limit for each
//! would have to be low for that, too low for many clients behind one address. (Choudhury and Hahne, "Dynamic queue length
//! thresholds for shared-memory packet switches", 1998.)

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::Notify;

/// What is shared between `K`s. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Shares<K: Ord>(Arc<Mutex<Taken<K>>>, Arc<Notify>);

#[derive(Debug)]
struct Taken<K: Ord> {
    all: usize,
    free: usize,
    by_holder: BTreeMap<K, usize>,
    /// Those of one holder wait in order; only the first one competes with other holders.
    queues: BTreeMap<K, Arc<tokio::sync::Mutex<()>>>,
}

/// How much one holder may have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Quota {
    /// As much as they leave free.
    Fair,
    /// Up to this much.
    AtMost(usize),
    /// Whatever is free, for a holder that stands for many.
    Unlimited,
}

/// A part of it, free again when it is dropped.
#[derive(Debug)]
pub struct Share<K: Ord> {
    of: Shares<K>,
    holder: K,
    amount: usize,
}

impl<K: Ord + Clone> Shares<K> {
    /// `all` of it is free.
    pub fn new(all: usize) -> Self {
        let taken = Taken {
            all,
            free: all,
            by_holder: BTreeMap::new(),
            queues: BTreeMap::new(),
        };
        Self(Arc::new(Mutex::new(taken)), Arc::default())
    }

    /// `amount` of it for `holder`; none if they would have more than is free.
    pub fn take(&self, holder: K, amount: usize) -> Option<Share<K>> {
        self.take_within(Quota::Fair, holder, amount)
    }

    /// As [`Self::take`], waiting until others have returned enough.
    pub async fn take_when_free(&self, holder: K, amount: usize) -> Share<K> {
        let queue = {
            let queues = &mut self.0.lock().queues;
            queues.retain(|_, queue| Arc::strong_count(queue) > 1);
            Arc::clone(queues.entry(holder.clone()).or_default())
        };
        let _first = queue.lock().await;
        loop {
            let returned = self.1.notified();
            if let Some(share) = self.take(holder.clone(), amount) {
                return share;
            }
            returned.await;
        }
    }

    /// How much there is.
    pub fn total(&self) -> usize {
        self.0.lock().all
    }

    /// `amount` of it for `holder`, if it is free and within `quota`.
    pub fn take_within(&self, quota: Quota, holder: K, amount: usize) -> Option<Share<K>> {
        let mut taken = self.0.lock();
        let own = taken.by_holder.get(&holder).copied().unwrap_or(0);
        let most = match quota {
            Quota::Fair => taken.free,
            Quota::AtMost(most) => most,
            Quota::Unlimited => usize::MAX,
        };
        if amount > taken.free || own.saturating_add(amount) > most {
            return None;
        }
        taken.free -= amount;
        taken.by_holder.insert(holder.clone(), own + amount);
        Some(Share {
            of: self.clone(),
            holder,
            amount,
        })
    }

    /// How much is not free.
    pub fn taken(&self) -> usize {
        let taken = self.0.lock();
        taken.all - taken.free
    }
}

impl<K: Ord> Share<K> {
    /// Returns what it has beyond `amount`.
    pub fn shrink_to(&mut self, amount: usize) {
        let returned = self.amount.saturating_sub(amount);
        self.amount -= returned;
        let mut taken = self.of.0.lock();
        taken.free += returned;
        if let Some(own) = taken.by_holder.get_mut(&self.holder) {
            *own -= returned;
            if *own == 0 {
                taken.by_holder.remove(&self.holder);
            }
        }
        drop(taken);
        self.of.1.notify_waiters();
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

    fn greedy(shares: &Shares<u8>, holder: u8) -> Vec<Share<u8>> {
        std::iter::from_fn(|| shares.take(holder, 1)).collect()
    }

    #[test]
    fn who_takes_all_they_get_leaves_some_for_others() {
        let shares = Shares::new(1024);
        let held: Vec<_> = (1..=9).map(|holder| greedy(&shares, holder)).collect();
        assert_eq!(held[0].len(), 512);
        assert!(
            held.iter().all(|held| !held.is_empty()),
            "eight more of the same kind get some"
        );
        assert!(shares.take(10, 1).is_some(), "and somebody modest");
        drop(held);
        assert_eq!(shares.taken(), 0);
        assert!(shares.0.lock().by_holder.is_empty(), "nobody is remembered");
        assert_eq!(greedy(&shares, 1).len(), 512);
    }

    #[tokio::test]
    async fn a_holder_waits_in_order_and_keeps_nobody_else_waiting() {
        let shares = Shares::new(100);
        let held = shares.take(1, 50);
        let (mut first, mut second) = (pin!(shares.take_when_free(1, 60)), pin!(shares.take_when_free(1, 1)));
        assert!(poll!(&mut first).is_pending());
        assert!(poll!(pin!(shares.take_when_free(2, 10))).is_ready());
        drop(held);
        assert!(poll!(&mut second).is_pending(), "it fits, but it is not its turn");
        assert!(poll!(&mut first).is_ready());
        assert!(poll!(&mut second).is_ready());
    }

    #[tokio::test]
    async fn a_share_that_shrinks_admits_a_waiter() {
        let shares = Shares::new(100);
        let mut held = shares.take(1, 50).expect("half is free");
        let mut waiter = pin!(shares.take_when_free(1, 30));
        held.shrink_to(60);
        assert!(poll!(&mut waiter).is_pending());
        held.shrink_to(10);
        assert_eq!(shares.taken(), 10);
        assert!(poll!(&mut waiter).is_ready());
        drop(held);
        assert_eq!(shares.taken(), 0);
    }

    #[test]
    fn a_large_part_counts_as_much() {
        let shares = Shares::new(100);
        assert!(shares.take(1, 101).is_none());
        let half = shares.take(1, 50);
        assert!(half.is_some() && shares.take(1, 1).is_none());
        assert!(shares.take(2, 25).is_some());
    }
}
