//! Metrics for webhook attempts, the outbox and overdue rotations.

use confman_core::webhook::DeliveryResult;

use super::register::{CounterVec, IntGauge, RegistryBuilder, set};

pub(super) struct WebhookMetrics {
    attempts: CounterVec<1>,
    pending_deliveries: IntGauge,
    failing_targets: IntGauge,
    rotation_due: IntGauge,
}

impl WebhookMetrics {
    pub(super) fn new(builder: &mut RegistryBuilder) -> Self {
        let attempts = builder.counter_vec(
            "webhook_attempts",
            ["result"],
            "Webhook delivery attempts by result: delivered, refused-3xx, refused-4xx, refused-5xx, or a cause.",
        );
        attempts.init(["delivered"]);
        Self {
            attempts,
            pending_deliveries: builder.gauge(
                "webhook_pending_deliveries",
                "On the leader: deliveries in the outbox. 0 elsewhere.",
            ),
            failing_targets: builder.gauge(
                "webhook_failing_targets",
                "On the leader: webhook targets whose last attempt failed. 0 elsewhere.",
            ),
            rotation_due: builder.gauge(
                "rotation_due_keys",
                "Live values that are overdue for rotation, as of the last hourly check.",
            ),
        }
    }
}

impl super::Metrics {
    pub(crate) fn record_webhook_attempt(&self, result: DeliveryResult) {
        self.inner.webhooks.attempts.inc([result_label(result)]);
    }

    pub(crate) fn set_webhook_outbox(&self, pending: u64, failing: usize) {
        set(&self.inner.webhooks.pending_deliveries, pending);
        set(&self.inner.webhooks.failing_targets, failing as u64);
    }

    pub(crate) fn set_rotation_due(&self, keys: usize) {
        set(&self.inner.webhooks.rotation_due, keys as u64);
    }
}

fn result_label(result: DeliveryResult) -> &'static str {
    match result {
        DeliveryResult::Delivered { .. } => "delivered",
        DeliveryResult::Refused { status: 300..=399, .. } => "refused-3xx",
        DeliveryResult::Refused { status: 400..=499, .. } => "refused-4xx",
        DeliveryResult::Refused { .. } => "refused-5xx",
        DeliveryResult::Failed { cause } => cause.into(),
    }
}
