//! Reserves a request body's share of the memory budget while the request is being handled.

use std::time::Duration;

use confman_api::limits::{self, Limit};
use confman_api::problem::{Problem, ProblemType};
use confman_core::principal::Principal;
use futures::FutureExt as _;
use parking_lot::Mutex;
use tokio::time::timeout;

use crate::shares::{Share, Shares};

/// Maximum size of a body that needs no reservation. The limit on concurrent requests bounds the memory of such bodies.
pub(super) const MAX_UNRESERVED_BYTES: usize = 4 << 10;

const RESERVE_TIMEOUT: Duration = Duration::from_secs(10);

/// One request's share of the memory budget for bodies. Starts empty, and is released on drop.
pub(crate) struct BodyReservation {
    budget: Shares<Principal>,
    principal: Principal,
    share: Mutex<Option<Share<Principal>>>,
}

impl BodyReservation {
    pub(crate) fn new(budget: Shares<Principal>, principal: Principal) -> Self {
        Self {
            budget,
            principal,
            share: Mutex::new(None),
        }
    }

    /// Reserves `bytes` if they are available now, and returns whether they were.
    pub(super) fn try_reserve(&self, bytes: usize) -> bool {
        let share = self.budget.take_when_free(self.principal.clone(), bytes).now_or_never();
        share.map(|share| *self.share.lock() = Some(share)).is_some()
    }

    /// Reserves `bytes`, or rejects the request after [`RESERVE_TIMEOUT`].
    pub(super) async fn reserve(&self, bytes: usize) -> Result<(), Problem> {
        let reserving = self.budget.take_when_free(self.principal.clone(), bytes);
        let share = timeout(RESERVE_TIMEOUT, reserving).await;
        *self.share.lock() = Some(share.map_err(|_| self.exhausted_problem())?);
        Ok(())
    }

    /// Releases the part of the reservation above `bytes`.
    pub(super) fn shrink_to(&self, bytes: usize) {
        if let Some(share) = self.share.lock().as_mut() {
            share.shrink_to(bytes);
        }
    }

    fn exhausted_problem(&self) -> Problem {
        let detail = "the node's memory budget for request bodies is used up, or your share of it; nothing was written";
        let limit = Limit {
            value: self.budget.total(),
            ..limits::BODY_BYTES_IN_FLIGHT
        };
        Problem::new(ProblemType::RateLimited, detail).limit(limit.format_value())
    }
}
