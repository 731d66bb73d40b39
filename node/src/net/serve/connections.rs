//! Enforces a port's connection limit, and tracks the requests and watches in flight on each connection.
//!
//! A connection takes a slot when it is accepted. One that finds none is over the limit, and briefly serves only health
//! probes. While a connection carries a watch or a long poll, it is parked: it gives up its slot, and the watch limit
//! bounds it instead. Afterwards it needs a slot again, or a place in the reserve if it is between two long polls. With
//! neither it is evicted, which closes it after its current requests.

use std::collections::VecDeque;
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use confman_api::limits::{self, Limit};
use parking_lot::Mutex;
use tokio::task::AbortHandle;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use crate::shares::{Quota, Share, Shares};

/// How many connections a port keeps open, not counting those that carry watches.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ConnectionLimits {
    /// Maximum number of connections from all clients together.
    pub total: usize,
    /// Maximum number of connections from one address that is not a proxy. With `None`, an address may hold as many
    /// slots as remain free.
    pub per_address: Option<usize>,
}

impl Default for ConnectionLimits {
    fn default() -> Self {
        Self {
            total: limits::CONNECTIONS.value,
            per_address: None,
        }
    }
}

/// The connection slots of one or more ports. Cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct ConnectionPool {
    slots: Shares<IpAddr>,
    /// For connections between two long polls that find no slot. Closing them would make every change cost each reader
    /// a new connection.
    reserve: Shares<IpAddr>,
    limits: ConnectionLimits,
}

/// The other end of a connection.
#[derive(Clone, Copy, Debug)]
pub(super) struct Peer {
    pub(super) address: IpAddr,
    /// Whether the peer is a trusted proxy or a sidecar, which connects on behalf of many clients.
    pub(super) is_proxy: bool,
}

impl ConnectionPool {
    pub(crate) fn new(limits: ConnectionLimits) -> Self {
        Self {
            slots: Shares::new(limits.total),
            reserve: Shares::new(0),
            limits,
        }
    }

    /// Keeps up to `count` more connections open between two long polls.
    pub(crate) fn with_reserve(self, count: usize) -> Self {
        let reserve = Shares::new(count);
        Self { reserve, ..self }
    }

    fn quota(&self, peer: Peer) -> Quota {
        if peer.is_proxy {
            Quota::Unlimited
        } else {
            self.limits.per_address.map_or(Quota::Fair, Quota::AtMost)
        }
    }

    fn try_acquire(&self, peer: Peer) -> Option<Share<IpAddr>> {
        self.slots.take_within(self.quota(peer), peer.address, 1)
    }

    /// Returns `true` once more than three quarters of the slots are taken.
    fn is_nearly_full(&self) -> bool {
        self.slots.in_use() > self.limits.total - self.limits.total / 4
    }

    /// Takes a slot again for a connection whose watch has ended, but only while fewer than half of the slots are in
    /// use. One change can wake all long polls at once, and they must leave slots for new connections.
    fn reacquire(&self, peer: Peer) -> Option<Share<IpAddr>> {
        let has_capacity = self.slots.in_use() < self.limits.total.div_ceil(2);
        has_capacity.then(|| self.try_acquire(peer)).flatten()
    }
}

/// The connections accepted over the limit. The newest few are still served, so that health probes reach a full port.
#[derive(Debug, Default)]
pub(super) struct OverflowConnections(VecDeque<AbortHandle>);

impl OverflowConnections {
    const CAPACITY: usize = 64;

    /// Adds a connection's task, aborting the oldest if at capacity. Returns `true` if no other overflow connection is
    /// open.
    pub(super) fn push(&mut self, newest: AbortHandle) -> bool {
        self.0.retain(|task| !task.is_finished());
        if self.0.len() >= Self::CAPACITY
            && let Some(oldest) = self.0.pop_front()
        {
            oldest.abort();
        }
        self.0.push_back(newest);
        self.0.len() == 1
    }
}

/// Closes the open connections of a port, which keeps accepting new ones. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub(crate) struct Disconnector(Arc<Mutex<CancellationToken>>);

impl Disconnector {
    /// Returns a token that the next `disconnect_all` cancels. It is a child, so that polling it takes no shared lock.
    pub(super) fn token(&self) -> CancellationToken {
        self.0.lock().child_token()
    }

    pub(crate) fn disconnect_all(&self) {
        let previous = std::mem::take(&mut *self.0.lock());
        previous.cancel();
    }
}

/// A handle to one connection's state, shared by its task and its requests. Cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct Connection(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    pool: ConnectionPool,
    peer: Peer,
    slot: Mutex<ConnectionSlot>,
    is_over_limit: bool,
    /// Cancelled when the last watch has ended and no slot was free, or when the port disconnects its clients.
    evicted: CancellationToken,
    requests_started: AtomicUsize,
    /// Number of requests whose responses have been sent.
    requests_finished: AtomicUsize,
}

#[derive(Debug)]
struct ConnectionSlot {
    share: Option<Share<IpAddr>>,
    watches: usize,
    /// Whether the connection will wait for its next request without hyper's buffers.
    may_use_reserve: bool,
    reserved: Option<Reservation>,
}

/// A place in the pool's reserve, which lasts until the next request.
#[derive(Debug)]
struct Reservation {
    _share: Share<IpAddr>,
    /// How many requests the connection had started when it got the place.
    requests_started: usize,
}

impl Connection {
    /// Takes a slot from `pool`. If none is free, the connection is marked as over the limit.
    pub(super) fn new(pool: &ConnectionPool, peer: Peer) -> Self {
        let share = pool.try_acquire(peer);
        Self(Arc::new(Inner {
            pool: pool.clone(),
            peer,
            is_over_limit: share.is_none(),
            slot: Mutex::new(ConnectionSlot {
                share,
                watches: 0,
                may_use_reserve: false,
                reserved: None,
            }),
            evicted: CancellationToken::new(),
            requests_started: AtomicUsize::new(0),
            requests_finished: AtomicUsize::new(0),
        }))
    }

    /// Returns `true` if no slot was free when the connection was accepted. It then serves only probes.
    pub(crate) fn is_over_limit(&self) -> bool {
        self.0.is_over_limit
    }

    /// Stops counting this connection against the port's limit.
    pub(crate) fn release_slot(&self) {
        self.0.slot.lock().share = None;
    }

    /// Releases the connection's slot while it carries a watch, because the watch limit bounds such connections
    /// instead.
    pub(crate) fn park(&self) -> ParkGuard {
        let mut slot = self.0.slot.lock();
        (slot.share, slot.reserved) = (None, None);
        slot.watches += 1;
        ParkGuard(self.clone())
    }

    /// Lets the connection stay in the pool's reserve after its current watch, a long poll that was taken over.
    pub(super) fn expect_next_poll(&self) {
        self.0.slot.lock().may_use_reserve = true;
    }

    /// Returns whether the connection has a slot, and so may hold hyper's buffers for a request that is incomplete.
    pub(super) fn has_slot(&self) -> bool {
        self.0.slot.lock().share.is_some()
    }

    pub(super) fn is_parked(&self) -> bool {
        self.0.slot.lock().watches > 0
    }

    /// Returns the token that is cancelled when the connection must close after its in-flight requests.
    pub(super) fn eviction_token(&self) -> &CancellationToken {
        &self.0.evicted
    }

    /// Whether `address` is a proxy at the other end of this connection, and so represents many clients.
    pub(crate) fn is_proxy(&self, address: IpAddr) -> bool {
        self.0.peer.is_proxy && self.0.peer.address == address
    }

    pub(crate) fn connection_limit(&self) -> Limit {
        Limit {
            value: self.0.pool.limits.total,
            ..limits::CONNECTIONS
        }
    }

    /// Counts a request as in flight until the guard is dropped.
    pub(super) fn begin_request(&self) -> InFlightRequest {
        self.0.requests_started.fetch_add(1, Ordering::Relaxed);
        InFlightRequest(self.clone())
    }

    /// Completes once the connection has been idle for between one and two times `limit`. For a connection accepted
    /// over the connection limit, completes after exactly `limit`, idle or not.
    pub(super) async fn wait_until_idle(&self, limit: Duration) {
        if self.is_over_limit() {
            return sleep(limit).await;
        }
        let mut before = None;
        loop {
            let started = self.0.requests_started.load(Ordering::Relaxed);
            let is_idle = self.0.requests_finished.load(Ordering::Relaxed) == started;
            if is_idle && before == Some(started) {
                return;
            }
            before = is_idle.then_some(started);
            sleep(limit).await;
        }
    }
}

/// Marks a watch as active on a connection. When the last guard is dropped, the connection needs a slot again.
#[derive(Debug)]
pub(crate) struct ParkGuard(Connection);

impl Drop for ParkGuard {
    fn drop(&mut self) {
        let connection = &self.0.0;
        let mut slot = connection.slot.lock();
        slot.watches -= 1;
        if slot.watches == 0 {
            connection.find_slot(&mut slot);
        }
    }
}

impl Inner {
    /// Gives a connection that has no slot a new one or a place in the reserve, or else evicts it.
    fn find_slot(&self, slot: &mut ConnectionSlot) {
        let may_use_reserve = std::mem::take(&mut slot.may_use_reserve);
        (slot.share, slot.reserved) = (self.pool.reacquire(self.peer), None);
        if slot.share.is_some() {
            return;
        }
        let share = may_use_reserve.then(|| {
            self.pool
                .reserve
                .take_within(self.pool.quota(self.peer), self.peer.address, 1)
        });
        slot.reserved = share.flatten().map(|share| Reservation {
            _share: share,
            requests_started: self.requests_started.load(Ordering::Relaxed),
        });
        if slot.reserved.is_none() {
            self.evicted.cancel();
        }
    }
}

#[derive(Debug)]
pub(super) struct InFlightRequest(Connection);

impl InFlightRequest {
    /// Returns a second guard that keeps the connection from counting as idle, for work that outlasts the response.
    pub(super) fn extend(&self) -> Self {
        self.0.begin_request()
    }

    /// Whether the connection should close after this request.
    pub(super) fn should_close_connection(&self) -> bool {
        let connection = &self.0.0;
        let (mut slot, started) = (
            connection.slot.lock(),
            connection.requests_started.load(Ordering::Relaxed),
        );
        // A place in the reserve lasts only until the next request, and that has begun.
        if slot.reserved.as_ref().is_some_and(|it| it.requests_started != started) {
            connection.find_slot(&mut slot);
        }
        // On a nearly full port, close a connection after its first request. Otherwise pods that read once and keep
        // their connection open would lock out pods that start later.
        let is_first = started == 1 && slot.share.is_some();
        connection.evicted.is_cancelled() || (is_first && connection.pool.is_nearly_full())
    }
}

impl Drop for InFlightRequest {
    fn drop(&mut self) {
        self.0.0.requests_finished.fetch_add(1, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn peer(is_proxy: bool) -> Peer {
        let address = IpAddr::from([10, 0, 0, 1]);
        Peer { address, is_proxy }
    }

    fn fill(pool: &ConnectionPool, peer: Peer) -> Vec<Connection> {
        let connections = std::iter::repeat_with(|| Connection::new(pool, peer));
        connections
            .take_while(|connection| !connection.is_over_limit())
            .collect()
    }

    #[test]
    fn per_address_quota_exempts_proxies() {
        for (per_address, is_proxy, expected) in [
            (None, false, 4),
            (Some(6), false, 6),
            (Some(9), false, 8),
            (None, true, 8),
            (Some(2), true, 8),
        ] {
            let pool = ConnectionPool::new(ConnectionLimits { total: 8, per_address });
            let accepted = fill(&pool, peer(is_proxy)).len();
            assert_eq!(accepted, expected, "{per_address:?} {is_proxy}");
        }
    }

    #[test]
    fn connection_reacquires_slot_after_watch_or_is_evicted() {
        let pool = ConnectionPool::new(ConnectionLimits {
            total: 4,
            per_address: None,
        });
        let connection = Connection::new(&pool, peer(true));
        let (first, second) = (connection.park(), connection.park());
        drop(first);
        assert_eq!(pool.slots.in_use(), 0);
        drop(second);
        assert_eq!(
            (pool.slots.in_use(), connection.eviction_token().is_cancelled()),
            (1, false)
        );
        let parked = connection.park();
        let others = fill(&pool, peer(true));
        assert_eq!(others.len(), 4);
        drop(parked);
        assert!(connection.eviction_token().is_cancelled());
    }

    #[test]
    fn reserve_keeps_a_connection_only_from_one_long_poll_to_the_next() {
        let limits = ConnectionLimits {
            total: 2,
            per_address: None,
        };
        let pool = ConnectionPool::new(limits).with_reserve(1);
        let [first, second] = [(); 2].map(|()| Connection::new(&pool, peer(true)));
        let closes_after_poll = |connection: &Connection| {
            let (request, parked) = (connection.begin_request(), connection.park());
            let _others = fill(&pool, peer(true));
            connection.expect_next_poll();
            drop(parked);
            request.should_close_connection()
        };
        assert!(!closes_after_poll(&first));
        assert!(!closes_after_poll(&first));
        assert!(closes_after_poll(&second), "the reserve is full");

        let _others = fill(&pool, peer(true));
        assert!(first.begin_request().should_close_connection(), "it is no long poll");
        assert_eq!(pool.reserve.in_use(), 0);
    }

    #[tokio::test]
    async fn oldest_overflow_connection_is_aborted_at_capacity() {
        let mut overflow = OverflowConnections::default();
        let tasks: Vec<_> = (0..=OverflowConnections::CAPACITY)
            .map(|_| tokio::spawn(std::future::pending::<()>()))
            .collect();
        let alone: Vec<_> = tasks.iter().map(|task| overflow.push(task.abort_handle())).collect();
        assert!(alone[0] && !alone[1..].contains(&true), "{alone:?}");
        let mut tasks = tasks.into_iter();
        let oldest = tasks.next().expect("there is one").await;
        assert!(oldest.is_err_and(|error| error.is_cancelled()));
        assert!(tasks.all(|task| !task.is_finished()));
    }
}
