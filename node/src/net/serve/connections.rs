//! The connections of a port: which have a place among them, and which are in use.

use std::collections::VecDeque;
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::task::AbortHandle;
use tokio::time::sleep;

use crate::net::shares::Share;

/// Connections without a place: the latest few are served all the same, so that a probe gets through to a full port.
#[derive(Debug, Default)]
pub(super) struct Latecomers(VecDeque<AbortHandle>);

impl Latecomers {
    const MOST: usize = 64;

    /// Lets one more in, in place of the oldest if there are too many. True if it is the only one.
    pub(super) fn push(&mut self, newest: AbortHandle) -> bool {
        self.0.retain(|task| !task.is_finished());
        if self.0.len() >= Self::MOST
            && let Some(oldest) = self.0.pop_front()
        {
            oldest.abort();
        }
        self.0.push_back(newest);
        self.0.len() == 1
    }
}

/// A connection, as its port and each of its requests know it. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Connection(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    place: Mutex<Option<Share<IpAddr>>>,
    is_late: bool,
    /// Requests so far.
    begun: AtomicUsize,
    /// Requests whose answers have gone out.
    ended: AtomicUsize,
}

impl Connection {
    /// With its place; without one it is a latecomer.
    pub(super) fn new(place: Option<Share<IpAddr>>) -> Self {
        Self(Arc::new(Shared {
            is_late: place.is_none(),
            place: Mutex::new(place),
            begun: AtomicUsize::new(0),
            ended: AtomicUsize::new(0),
        }))
    }

    /// True if the port was full when it came: it is there for probes only.
    pub fn is_late(&self) -> bool {
        self.0.is_late
    }

    /// Counts among the connections of its port no more.
    pub fn leave_place(&self) {
        drop(self.0.place.lock().take());
    }

    /// One more request is under way, until the answer is dropped.
    pub(super) fn begin(&self) -> UnderWay {
        self.0.begun.fetch_add(1, Ordering::Relaxed);
        UnderWay(self.clone())
    }

    /// Returns when nothing was under way for at least `limit`, and at most twice that; for a latecomer, after `limit`.
    pub(super) async fn outstays(&self, limit: Duration) {
        if self.is_late() {
            return sleep(limit).await;
        }
        let mut before = None;
        loop {
            let begun = self.0.begun.load(Ordering::Relaxed);
            let is_quiet = self.0.ended.load(Ordering::Relaxed) == begun;
            if is_quiet && before == Some(begun) {
                return;
            }
            before = is_quiet.then_some(begun);
            sleep(limit).await;
        }
    }
}

/// A request that is under way.
#[derive(Debug)]
pub(super) struct UnderWay(Connection);

impl Drop for UnderWay {
    fn drop(&mut self) {
        self.0.0.ended.fetch_add(1, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn the_latest_of_those_without_a_place_are_served() {
        let mut late = Latecomers::default();
        let tasks: Vec<_> = (0..=Latecomers::MOST)
            .map(|_| tokio::spawn(std::future::pending::<()>()))
            .collect();
        let alone: Vec<_> = tasks.iter().map(|task| late.push(task.abort_handle())).collect();
        assert!(alone[0] && !alone[1..].contains(&true), "{alone:?}");
        let mut tasks = tasks.into_iter();
        let oldest = tasks.next().expect("there is one").await;
        assert!(oldest.is_err_and(|error| error.is_cancelled()));
        assert!(tasks.all(|task| !task.is_finished()));
    }
}
