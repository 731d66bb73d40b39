//! Leader election by a Lease. Two operators at once are harmless, since every command is idempotent; one is cheaper.
//!
//! A holder that cannot renew stops before others may take over. Clocks are not compared: a lease has ended when its
//! record has not changed for its whole duration, on the monotonic clock of the one who waits.

use std::time::{Duration, Instant};

use k8s_openapi::api::coordination::v1::{Lease, LeaseSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::MicroTime;
use kube::api::{ObjectMeta, PostParams};
use kube::{Api, Client};
use tokio_util::sync::CancellationToken;

/// Name of the Lease.
pub const NAME: &str = "confman-operator";
const LEASE_DURATION_SECONDS: i32 = 15;
const LEASE_DURATION: Duration = Duration::from_secs(15);
/// A holder that could not renew for so long stops.
const RENEW_DEADLINE: Duration = Duration::from_secs(10);
const RETRY_INTERVAL: Duration = Duration::from_secs(2);
/// One call, of several within the deadline.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(3);
/// Writes in one try, if others write in between.
const MAX_WRITE_ATTEMPTS: u32 = 3;

/// A turn at leading.
#[derive(Clone)]
pub struct LeaseLock {
    api: Api<Lease>,
    identity: String,
}

/// Why a try did not succeed.
#[derive(Debug, thiserror::Error)]
enum LeaseError {
    #[error("the API server failed")]
    Api(#[from] kube::Error),
    #[error("somebody else writes it at the same time")]
    Conflict,
    #[error("the API server did not answer in time")]
    Timeout(#[from] tokio::time::error::Elapsed),
}

/// The record of another holder, and since when it has not changed.
struct ObservedRecord {
    spec: LeaseSpec,
    since: Instant,
}

impl LeaseLock {
    /// The Lease in `namespace`, for `identity`. The client must not retry by itself: that would hide a lost lease.
    pub fn new(client: Client, namespace: &str, identity: &str) -> Self {
        Self {
            api: Api::namespaced(client, namespace),
            identity: identity.to_owned(),
        }
    }

    /// Waits until this process leads; false when `stop` came first.
    pub async fn acquire(&self, stop: &CancellationToken) -> bool {
        let mut observed = None;
        loop {
            match self.try_acquire_or_renew(&mut observed).await {
                Ok(true) => return true,
                Ok(false) => {}
                Err(error) => {
                    let error = crate::error::with_causes(&error);
                    tracing::warn!(error, "the lease could not be acquired; retrying");
                }
            }
            if stop
                .run_until_cancelled(tokio::time::sleep(RETRY_INTERVAL))
                .await
                .is_none()
            {
                return false;
            }
        }
    }

    /// Renews until `stop`; returns early when the lease is lost, which is before anybody else may take it.
    pub async fn hold(&self, stop: &CancellationToken) {
        let mut renewed = Instant::now();
        loop {
            // Others count from when the record was written: that was after the call began.
            let started = Instant::now();
            let remaining = RENEW_DEADLINE.saturating_sub(renewed.elapsed());
            match tokio::time::timeout(remaining, self.try_acquire_or_renew(&mut None)).await {
                Ok(Ok(true)) => renewed = started,
                Ok(Ok(false)) | Err(_) => return,
                Ok(Err(error)) => {
                    let error = crate::error::with_causes(&error);
                    tracing::warn!(error, "the lease could not be renewed");
                }
            }
            let remaining = RENEW_DEADLINE.saturating_sub(renewed.elapsed());
            if stop
                .run_until_cancelled(tokio::time::sleep(RETRY_INTERVAL.min(remaining)))
                .await
                .is_none()
            {
                return;
            }
        }
    }

    /// Gives the lease back, so that another one can begin at once.
    pub async fn release(&self) {
        let released = tokio::time::timeout(ATTEMPT_TIMEOUT, async {
            let lease = self.api.get(NAME).await?;
            if holder(&lease) != Some(self.identity.as_str()) {
                return Ok(());
            }
            let mut lease = lease;
            if let Some(spec) = &mut lease.spec {
                spec.holder_identity = None;
                spec.lease_duration_seconds = Some(1);
            }
            self.api.replace(NAME, &PostParams::default(), &lease).await.map(|_| ())
        });
        match released.await {
            Ok(Ok(())) => tracing::info!("the lease is released"),
            Ok(Err(error)) => tracing::warn!(%error, "the lease could not be released; it will expire"),
            Err(_) => tracing::warn!("the lease could not be released in time; it will expire"),
        }
    }

    /// Takes or renews the lease; false if another one holds it.
    async fn try_acquire_or_renew(&self, observed: &mut Option<ObservedRecord>) -> Result<bool, LeaseError> {
        tokio::time::timeout(ATTEMPT_TIMEOUT, self.try_write_lease(observed)).await?
    }

    async fn try_write_lease(&self, observed: &mut Option<ObservedRecord>) -> Result<bool, LeaseError> {
        for _ in 0..MAX_WRITE_ATTEMPTS {
            let lease = self.api.get_opt(NAME).await?;
            if lease.as_ref().is_some_and(|lease| !self.can_acquire(lease, observed)) {
                return Ok(false);
            }
            let record = self.desired_lease(lease.as_ref());
            // The resource version makes sure that nobody else has taken it since it was read.
            let written = match lease {
                Some(_) => self.api.replace(NAME, &PostParams::default(), &record).await,
                None => self.api.create(&PostParams::default(), &record).await,
            };
            match written {
                Ok(_) => return Ok(true),
                // Another one took it, or an earlier call of this one came late: the record says which.
                Err(kube::Error::Api(status)) if status.code == 409 => {}
                Err(error) => return Err(error.into()),
            }
        }
        Err(LeaseError::Conflict)
    }

    fn can_acquire(&self, lease: &Lease, observed: &mut Option<ObservedRecord>) -> bool {
        let spec = lease.spec.clone().unwrap_or_default();
        match holder(lease) {
            None => true,
            Some(name) if name == self.identity => true,
            Some(_) => match observed {
                Some(previous) if previous.spec == spec => previous.since.elapsed() > LEASE_DURATION,
                Some(_) | None => {
                    *observed = Some(ObservedRecord {
                        spec,
                        since: Instant::now(),
                    });
                    false
                }
            },
        }
    }

    fn desired_lease(&self, current: Option<&Lease>) -> Lease {
        let now = MicroTime(jiff::Timestamp::now());
        let spec = current.and_then(|lease| lease.spec.clone()).unwrap_or_default();
        let is_renewal = spec.holder_identity.as_deref() == Some(self.identity.as_str());
        let metadata = current.map_or_else(
            || ObjectMeta {
                name: Some(NAME.to_owned()),
                ..ObjectMeta::default()
            },
            |lease| lease.metadata.clone(),
        );
        Lease {
            metadata,
            spec: Some(LeaseSpec {
                holder_identity: Some(self.identity.clone()),
                lease_duration_seconds: Some(LEASE_DURATION_SECONDS),
                acquire_time: if is_renewal {
                    spec.acquire_time
                } else {
                    Some(now.clone())
                },
                renew_time: Some(now),
                lease_transitions: Some(spec.lease_transitions.unwrap_or(0) + i32::from(!is_renewal)),
                ..LeaseSpec::default()
            }),
        }
    }
}

fn holder(lease: &Lease) -> Option<&str> {
    let holder = lease.spec.as_ref()?.holder_identity.as_deref()?;
    (!holder.is_empty()).then_some(holder)
}
