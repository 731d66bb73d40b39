//! Delivery statistics per webhook target: the queue length, and the totals that remain after deliveries are removed.

use serde::{Deserialize, Serialize};

use super::{Delivery, DeliveryResult, DeliveryState, TargetName};
use crate::ids::{NamespacePath, Timestamp};

/// The delivery statistics of one webhook target.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct TargetHealth {
    /// The namespace that configures the target.
    pub namespace: NamespacePath,
    pub target: TargetName,
    /// Unfinished deliveries, at most [`TargetHealth::MAX_WAITING`].
    pub waiting: u64,
    pub delivered: u64,
    /// Abandoned deliveries, including those dropped because the queue was full.
    pub dead: u64,
    pub failures_in_a_row: u32,
    /// When the last attempt finished, or `None` before the first.
    pub last_attempt_at: Option<Timestamp>,
    pub last_result: Option<DeliveryResult>,
    /// When the current run of failures began.
    pub failing_since: Option<Timestamp>,
}

/// A target's health, based on its last attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum TargetState {
    Untried,
    Healthy,
    Failing,
    /// The target responded with 410 Gone. Each delivery is abandoned after one attempt, until one succeeds.
    Gone,
    /// A value from a newer node. Only clients produce it.
    #[serde(deserialize_with = "crate::unknown::only_in_response")]
    Unknown,
}

impl TargetHealth {
    /// Maximum queued deliveries per target, so that an unreachable target cannot fill the state.
    pub const MAX_WAITING: u64 = 10_000;

    pub fn new(namespace: &NamespacePath, target: &TargetName) -> Self {
        Self {
            namespace: namespace.clone(),
            target: target.clone(),
            waiting: 0,
            delivered: 0,
            dead: 0,
            failures_in_a_row: 0,
            last_attempt_at: None,
            last_result: None,
            failing_since: None,
        }
    }

    pub const fn state(&self) -> TargetState {
        match self.last_result {
            None => TargetState::Untried,
            Some(DeliveryResult::Delivered { .. }) => TargetState::Healthy,
            Some(DeliveryResult::Refused { status: 410, .. }) => TargetState::Gone,
            Some(DeliveryResult::Refused { .. } | DeliveryResult::Failed { .. }) => TargetState::Failing,
        }
    }

    /// Reserves a queue slot for a new delivery. If the queue is full, counts the delivery as dead and returns false.
    #[must_use]
    pub fn try_enqueue(&mut self) -> bool {
        let has_capacity = self.waiting < Self::MAX_WAITING;
        if has_capacity {
            self.waiting += 1;
        } else {
            self.dead += 1;
        }
        has_capacity
    }

    /// Updates the statistics for an attempt that finished at `at`. Pass `delivery` in its state after that attempt.
    pub fn record_attempt(&mut self, delivery: &Delivery, result: DeliveryResult, at: Timestamp) {
        match delivery.state {
            DeliveryState::Pending => {}
            DeliveryState::Delivered => self.delivered += 1,
            DeliveryState::Dead => self.dead += 1,
        }
        if delivery.state.is_final() {
            self.waiting = self.waiting.saturating_sub(1);
        }
        if delivery.state == DeliveryState::Delivered {
            self.failures_in_a_row = 0;
            self.failing_since = None;
        } else {
            self.failures_in_a_row = self.failures_in_a_row.saturating_add(1);
            self.failing_since.get_or_insert(at);
        }
        self.last_attempt_at = Some(at);
        self.last_result = Some(result);
    }
}
