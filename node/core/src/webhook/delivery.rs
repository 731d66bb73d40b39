//! The delivery of one event to one target, and its retry schedule.

use std::fmt;

use serde::{Deserialize, Serialize};
use strum::VariantArray;

use crate::ids::{NamespacePath, Timestamp};
use crate::stored_text;

use super::{TargetName, WebhookEvent};

/// An outbox row: one event queued for one target.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Delivery {
    /// `msg_EVENT_DEPTH_TARGET`, where DEPTH is the number of segments of `namespace`. Unique and the same for every
    /// attempt, so that receivers can deduplicate. At most 160 bytes.
    pub id: String,
    /// The namespace that configures the target. The event may come from a descendant.
    pub namespace: NamespacePath,
    pub target: TargetName,
    /// ID of the audit event to deliver; see [`crate::audit::AuditEvent::format_id`].
    pub event_id: String,
    pub event: WebhookEvent,
    /// Proposal time of the event.
    pub created_at: Timestamp,
    pub attempts: u32,
    /// When the next attempt is due. Meaningless once the state is final.
    pub next_attempt_at: Timestamp,
    /// The last attempt's result, as fixed text and a status code; never content from the target. At most
    /// [`Delivery::MAX_RESULT_BYTES`].
    pub last_result: Option<String>,
    pub state: DeliveryState,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum DeliveryState {
    Pending,
    Delivered,
    /// Abandoned; no further attempts are made.
    Dead,
}

impl DeliveryState {
    pub const fn is_final(self) -> bool {
        match self {
            Self::Pending => false,
            Self::Delivered | Self::Dead => true,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase", deny_unknown_fields)]
pub enum DeliveryResult {
    /// The target responded with 2xx.
    Delivered { status: u16 },
    /// The target responded with another status. Redirects are not followed.
    Refused {
        status: u16,
        #[serde(default)]
        retry_after_s: Option<u32>,
    },
    /// There was no response.
    Failed { cause: FailureCause },
}

/// Why an attempt got no response. The text form is stable.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, VariantArray, strum::IntoStaticStr,
)]
#[serde(rename_all = "camelCase")]
#[strum(serialize_all = "kebab-case")]
pub enum FailureCause {
    /// The namespace has no such target any more.
    TargetRemoved,
    /// The secret file is missing, malformed or not for this namespace.
    SecretUnusable,
    NameUnresolved,
    /// The host resolves to an address that the egress rules forbid.
    AddressForbidden,
    ConnectFailed,
    /// TLS failed: most often the certificate is not trusted.
    TlsFailed,
    TimedOut,
    /// The connection broke, or the response was not HTTP.
    AnswerBroken,
}

impl FailureCause {
    pub const ALL: [Self; 8] = *Self::VARIANTS.as_array().expect("one per variant");
}

impl fmt::Display for FailureCause {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = match self {
            Self::TargetRemoved => stored_text::target_removed(),
            Self::SecretUnusable => stored_text::secret_unusable(),
            Self::NameUnresolved => stored_text::name_unresolved(),
            Self::AddressForbidden => stored_text::address_forbidden(),
            Self::ConnectFailed => stored_text::connect_failed(),
            Self::TlsFailed => stored_text::tls_failed(),
            Self::TimedOut => stored_text::timed_out(),
            Self::AnswerBroken => stored_text::answer_broken(),
        };
        text.fmt(formatter)
    }
}

impl fmt::Display for DeliveryResult {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Delivered { status } | Self::Refused { status, .. } => stored_text::answered(*status).fmt(formatter),
            Self::Failed { cause } => cause.fmt(formatter),
        }
    }
}

impl Delivery {
    pub const MAX_RESULT_BYTES: usize = 256;
    /// The backoff in seconds after each failed attempt: about three days in total, as Standard Webhooks 1.0
    /// recommends. If the attempt after the last delay fails too, the delivery is abandoned.
    pub(crate) const RETRY_DELAYS_S: [u32; 9] = [
        5,
        5 * 60,
        30 * 60,
        2 * 3600,
        5 * 3600,
        10 * 3600,
        14 * 3600,
        20 * 3600,
        24 * 3600,
    ];
    pub const MAX_ATTEMPTS: u32 = 10;
    /// Maximum delay that a target may request with `Retry-After`, in seconds.
    pub const MAX_RETRY_AFTER_S: u32 = 24 * 3600;
    /// The maximum jitter is the retry delay divided by this number.
    pub(crate) const JITTER_DIVISOR: i64 = 4;

    pub(super) fn new(
        namespace: &NamespacePath,
        target: &TargetName,
        event: WebhookEvent,
        event_id: &str,
        at: Timestamp,
    ) -> Self {
        let depth = namespace.segments().count();
        Self {
            id: format!("msg_{event_id}_{depth}_{target}"),
            namespace: namespace.clone(),
            target: target.clone(),
            event_id: event_id.to_owned(),
            event,
            created_at: at,
            attempts: 0,
            next_attempt_at: at,
            last_result: None,
            state: DeliveryState::Pending,
        }
    }

    /// Returns the delivery after an attempt that finished at `at`. A delivery in a final state is unchanged.
    ///
    /// `jitter_permille` (capped at 1000) lengthens the delay by up to a quarter, so that targets that failed together
    /// are not retried together.
    #[must_use]
    pub fn after_attempt(self, result: DeliveryResult, at: Timestamp, jitter_permille: u16) -> Self {
        if self.state.is_final() {
            return self;
        }
        let attempts = self.attempts.saturating_add(1);
        let (state, delay_s) = match (retry_decision(result), Self::RETRY_DELAYS_S.get(attempts as usize - 1)) {
            (RetryDecision::Delivered, _) => (DeliveryState::Delivered, 0),
            (RetryDecision::GiveUp, _) | (RetryDecision::Retry { .. }, None) => (DeliveryState::Dead, 0),
            (RetryDecision::Retry { not_before_s }, Some(delay_s)) => {
                (DeliveryState::Pending, not_before_s.max(*delay_s))
            }
        };
        let wait_ms = i64::from(delay_s) * 1000;
        let jitter_ms = wait_ms * i64::from(jitter_permille.min(1000)) / 1000 / Self::JITTER_DIVISOR;
        Self {
            attempts,
            next_attempt_at: Timestamp::from_millis(at.as_millis() + wait_ms + jitter_ms),
            last_result: Some(result.to_string()),
            state,
            ..self
        }
    }
}

const _: () = assert!(Delivery::MAX_ATTEMPTS as usize == Delivery::RETRY_DELAYS_S.len() + 1);

enum RetryDecision {
    Delivered,
    Retry { not_before_s: u32 },
    GiveUp,
}

fn retry_decision(result: DeliveryResult) -> RetryDecision {
    match result {
        DeliveryResult::Delivered { .. } => RetryDecision::Delivered,
        DeliveryResult::Refused { status: 410, .. } => RetryDecision::GiveUp,
        DeliveryResult::Refused {
            status: 429 | 503,
            retry_after_s,
        } => RetryDecision::Retry {
            not_before_s: retry_after_s.unwrap_or(0).min(Delivery::MAX_RETRY_AFTER_S),
        },
        DeliveryResult::Refused { .. } => RetryDecision::Retry { not_before_s: 0 },
        DeliveryResult::Failed { cause } => match cause {
            FailureCause::TargetRemoved => RetryDecision::GiveUp,
            FailureCause::SecretUnusable
            | FailureCause::NameUnresolved
            | FailureCause::AddressForbidden
            | FailureCause::ConnectFailed
            | FailureCause::TlsFailed
            | FailureCause::TimedOut
            | FailureCause::AnswerBroken => RetryDecision::Retry { not_before_s: 0 },
        },
    }
}
