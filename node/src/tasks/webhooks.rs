//! Sends webhooks: the leader takes due deliveries from the replicated outbox, makes one attempt each, and proposes what
//! came of it. At least once: an attempt whose result was not written in time is made again, by this leader or the next.
//!
//! Nothing waits for it: a publish puts its deliveries into the outbox in the same write, and is done.

pub mod address;
pub mod outbox;
pub mod payload;
pub mod resolve;
pub mod scheduler;
pub mod secret;
pub mod send;
pub mod status;

use std::collections::HashMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use confman_core::causes::with_causes;
use confman_core::webhook::{Delivery, DeliveryResult, FailureCause, WebhookFormat};
use tokio::sync::watch;
use tokio::task::{Id, JoinError, JoinSet};
use tokio_util::sync::CancellationToken;

use crate::egress::EgressProxy;
use crate::net::tls::TlsError;
use crate::telemetry::metrics::Metrics;
use crate::time::now;

use self::address::AddressRules;
use self::outbox::{Outbox, OutboxError};
use self::resolve::DnsResolver;
use self::scheduler::{DeliveryScheduler, Target, target_of};
use self::secret::{WebhookSecretError, WebhookSecrets};
use self::send::{Message, Sender, trusted_roots};
pub use crate::compat::tasks_webhooks::*;

/// Shortest pause between two looks at the outbox, however much is written.
const MIN_SCAN_DELAY: Duration = Duration::from_millis(50);
/// A pause is this many times as long as the look before it, so that a long outbox costs a tenth of one core.
const SCAN_DELAY_FACTOR: u32 = 10;
/// Longest time without a look: rests end, and retries fall due.
const IDLE_SCAN_INTERVAL: Duration = Duration::from_secs(1);

/// What webhooks are sent with.
#[derive(Clone, Debug, Default)]
pub struct Options {
    /// Folder of secret files; without one no target can be sent to.
    pub secrets_folder: Option<PathBuf>,
    /// Which addresses are connected to.
    pub addresses: AddressRules,
    /// PEM file with the CAs that vouch for receivers; none for the system's.
    pub ca_file: Option<PathBuf>,
    /// Origin of the console, for links in messages to people.
    pub console_url: Option<String>,
}

/// The sender of one node; idle while another node leads. Cheap to clone.
#[derive(Clone)]
pub struct WebhookDispatcher {
    inner: Arc<Inner>,
}

struct Inner {
    secrets_dir: Option<PathBuf>,
    console_url: Option<String>,
    sender: Sender,
    outbox: Outbox,
    metrics: Metrics,
}

/// Why there is nothing to send.
enum PrepareError {
    /// This is the result of the attempt.
    Failed(FailureCause),
    /// The state cannot be read: there is no result.
    Outbox(OutboxError),
}

impl From<OutboxError> for PrepareError {
    fn from(error: OutboxError) -> Self {
        Self::Outbox(error)
    }
}

impl WebhookDispatcher {
    /// A sender for `outbox`.
    ///
    /// # Errors
    /// The CA file cannot be used.
    pub fn new(options: Options, outbox: Outbox, metrics: Metrics) -> Result<Self, TlsError> {
        Self::with_proxy(options, None, outbox, metrics)
    }

    /// As [`Self::new`]; public receivers are reached through `proxy`.
    pub fn with_proxy(
        options: Options,
        proxy: Option<EgressProxy>,
        outbox: Outbox,
        metrics: Metrics,
    ) -> Result<Self, TlsError> {
        let roots = trusted_roots(options.ca_file.as_deref())?;
        let inner = Inner {
            secrets_dir: options.secrets_folder,
            console_url: options.console_url,
            sender: Sender::new(DnsResolver::system(), options.addresses, roots)?.with_proxy(proxy),
            outbox,
            metrics,
        };
        Ok(Self { inner: Arc::new(inner) })
    }

    /// Sends while `leads` says so, until `stop`; what is under way when leadership is lost is dropped at once.
    pub async fn run(self, mut is_leader: watch::Receiver<bool>, stop: CancellationToken) {
        loop {
            tokio::select! {
                leading = is_leader.wait_for(|is_leader| *is_leader) => if leading.is_err() { return },
                () = stop.cancelled() => return,
            }
            tokio::select! {
                () = self.send_while_leading() => {}
                following = is_leader.wait_for(|is_leader| !*is_leader) => if following.is_err() { return },
                () = stop.cancelled() => return,
            }
            self.inner.metrics.webhook_outbox(0, 0);
        }
    }

    /// Never ends by itself.
    async fn send_while_leading(&self) {
        self.inner.outbox.catch_up().await;
        let mut applied = self.inner.outbox.watch_applied();
        let mut scheduler = DeliveryScheduler::default();
        let mut attempts = JoinSet::new();
        let mut targets: HashMap<Id, Target> = HashMap::new();
        loop {
            applied.mark_unchanged();
            let scan_started = Instant::now();
            let due = self.start_due_deliveries(&mut scheduler).await;
            let delay = MIN_SCAN_DELAY.max(scan_started.elapsed() * SCAN_DELAY_FACTOR);
            for delivery in due {
                let target = target_of(&delivery);
                let attempt = self.clone().attempt(delivery);
                targets.insert(attempts.spawn(attempt).id(), target);
            }
            tokio::select! {
                Some(finished) = attempts.join_next_with_id() => record_finished_attempt(finished, &mut targets, &mut scheduler),
                changed = applied.changed() => if changed.is_err() { std::future::pending::<()>().await },
                () = tokio::time::sleep(IDLE_SCAN_INTERVAL) => {}
            }
            tokio::time::sleep(delay).await;
            while let Some(finished) = attempts.try_join_next_with_id() {
                record_finished_attempt(finished, &mut targets, &mut scheduler);
            }
        }
    }

    async fn start_due_deliveries(&self, scheduler: &mut DeliveryScheduler) -> Vec<Delivery> {
        let pending = match self.inner.outbox.pending().await {
            Ok(pending) => pending,
            Err(error) => {
                tracing::error!(error = with_causes(&error), "the webhook outbox cannot be read");
                return Vec::new();
            }
        };
        let instant = Instant::now();
        scheduler.forget_all_but(&pending.first, instant);
        self.inner.metrics.webhook_outbox(pending.count, scheduler.failing());
        scheduler.start(pending.due(now()), instant)
    }

    /// Makes one attempt and writes its result; false if the target needs a rest, or nothing was written.
    async fn attempt(self, delivery: Delivery) -> bool {
        let result = match self.send(&delivery).await {
            Ok(result) => result,
            Err(PrepareError::Failed(cause)) => DeliveryResult::Failed { cause },
            Err(PrepareError::Outbox(error)) => {
                tracing::error!(
                    delivery = delivery.id,
                    error = with_causes(&error),
                    "a webhook cannot be built"
                );
                return false;
            }
        };
        self.inner.metrics.webhook_attempt(result);
        tracing::debug!(delivery = delivery.id, %result, "webhook attempt");
        match self.inner.outbox.record(&delivery, result).await {
            // Nobody has to recover where there is no target any more: the rest of its deliveries go one after the other.
            Ok(()) => matches!(
                result,
                DeliveryResult::Delivered { .. }
                    | DeliveryResult::Failed {
                        cause: FailureCause::TargetRemoved
                    }
            ),
            Err(error) => {
                tracing::warn!(
                    delivery = delivery.id,
                    error = with_causes(&error),
                    "cannot record a webhook attempt; it will be retried"
                );
                false
            }
        }
    }

    async fn send(&self, delivery: &Delivery) -> Result<DeliveryResult, PrepareError> {
        let outbox = &self.inner.outbox;
        let target = outbox
            .target(delivery)
            .ok_or(PrepareError::Failed(FailureCause::TargetRemoved))?;
        let facts = outbox.facts(delivery)?;
        let dir = self.inner.secrets_dir.as_deref();
        let loaded = WebhookSecrets::load(dir, &target.secret, &delivery.namespace).await;
        let usable = loaded.and_then(|secrets| match target.format {
            WebhookFormat::Generic if !secrets.can_sign() => Err(WebhookSecretError::NoKey),
            WebhookFormat::Generic | WebhookFormat::Slack | WebhookFormat::Teams
                if target.has_secret() && secrets.token().is_none() =>
            {
                Err(WebhookSecretError::NoToken)
            }
            WebhookFormat::Generic | WebhookFormat::Slack | WebhookFormat::Teams => Ok(secrets),
        });
        let secrets = usable.map_err(|error| {
            let namespace = &delivery.namespace;
            tracing::warn!(%namespace, webhook = %delivery.target, error = with_causes(&error), "a webhook secret cannot be used");
            PrepareError::Failed(FailureCause::SecretUnusable)
        })?;
        let body = facts.body_with_link(target.format, self.inner.console_url.as_deref());
        let timestamp_s = now().as_millis() / 1000;
        let message = Message {
            url: &target.url,
            headers: &target.headers,
            token: secrets.token(),
            roots: secrets.roots(),
            id: &delivery.id,
            timestamp_s,
            signature: secrets.signature(&delivery.id, timestamp_s, &body),
            body,
        };
        Ok(self.inner.sender.send(message).await)
    }
}

/// One attempt has ended; one that panicked counts as failed.
fn record_finished_attempt(
    finished: Result<(Id, bool), JoinError>,
    targets: &mut HashMap<Id, Target>,
    scheduler: &mut DeliveryScheduler,
) {
    let (id, succeeded) = match finished {
        Ok(finished) => finished,
        Err(error) => {
            tracing::error!(%error, "a webhook attempt failed with an internal error");
            (error.id(), false)
        }
    };
    if let Some(target) = targets.remove(&id) {
        scheduler.ended(&target, succeeded, Instant::now());
    }
}
