//! Leader election with a Lease. The election only avoids duplicate work: every command is idempotent, so two active
//! operators are harmless.
//!
//! A holder that cannot renew pauses before another replica may take over. Wall clocks are never compared: a lease has
//! expired once its record has been unchanged for the lease duration, by the candidate's monotonic clock.

use std::time::{Duration, Instant};

use k8s_openapi::api::coordination::v1::{Lease, LeaseSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::MicroTime;
use kube::api::{ObjectMeta, PostParams};
use kube::{Api, Client, Config};
use tokio::sync::{oneshot, watch};
use tokio_util::sync::CancellationToken;

use super::context::request_client;
use super::signal::sleep_unless_stopped;
use super::tenure::Tenure;

pub(crate) const NAME: &str = "confman-operator";
const LEASE_DURATION_SECONDS: i32 = 15;
const LEASE_DURATION: Duration = Duration::from_secs(15);
/// The holder pauses after failing to renew for this long. Standbys take over after `LEASE_DURATION`, so this must stay
/// below that.
const RENEW_DEADLINE: Duration = Duration::from_secs(10);
const RETRY_INTERVAL: Duration = Duration::from_secs(2);
/// Timeout of one attempt to acquire or renew the lease. After a frozen connection, the next still starts within
/// `RENEW_DEADLINE`.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(6);
const RELEASE_TIMEOUT: Duration = Duration::from_secs(3);
/// How many times one attempt tries to write the lease before it gives up because of conflicts.
const MAX_WRITE_ATTEMPTS: u32 = 3;

#[derive(Clone)]
pub(crate) struct LeaseLock {
    api: Api<Lease>,
    identity: String,
}

#[derive(Debug, thiserror::Error)]
enum LeaseError {
    #[error("the API server failed")]
    Api(#[from] kube::Error),
    #[error("somebody else writes it at the same time")]
    Conflict,
    #[error("the API server did not answer in time")]
    Timeout(#[from] tokio::time::error::Elapsed),
}

/// Another holder's lease record, and when it was first observed.
struct ObservedRecord {
    spec: LeaseSpec,
    since: Instant,
}

enum Claim {
    /// Takes a lease that is free or has expired.
    Acquire(Option<Box<ObservedRecord>>),
    /// Needs a lease that still names this replica, which proves that no other has led since.
    Renew,
}

impl LeaseLock {
    /// Creates a lock on the operator's Lease in `namespace`. `client` must not retry automatically, because retries
    /// would hide a lost lease.
    pub(crate) fn new(client: Client, namespace: &str, identity: &str) -> Self {
        Self {
            api: Api::namespaced(client, namespace),
            identity: identity.to_owned(),
        }
    }

    /// Waits until this replica holds the lease. Returns false if `stop` is cancelled first.
    pub(crate) async fn acquire(&self, stop: &CancellationToken) -> bool {
        let mut claim = Claim::Acquire(None);
        loop {
            match self.try_acquire_or_renew(&mut claim).await {
                Ok(true) => return true,
                Ok(false) => {}
                Err(error) => {
                    let error = crate::error::with_causes(&error);
                    tracing::warn!(error, "the lease could not be acquired; retrying");
                }
            }
            if !sleep_unless_stopped(RETRY_INTERVAL, stop).await {
                return false;
            }
        }
    }

    /// Renews the lease with a thread, a runtime and a connection of its own, so that it does not queue behind reconciles in
    /// this process. The API server queues by user, so there the chart's `FlowSchema` keeps the two apart.
    ///
    /// The receiver completes once `stop` is cancelled or the lease no longer names this replica.
    pub(crate) fn renew_in_background(
        config: &Config,
        namespace: &str,
        identity: &str,
        stop: CancellationToken,
    ) -> std::io::Result<(Tenure, oneshot::Receiver<anyhow::Result<()>>)> {
        let (tenure, deadline) = Tenure::until(Instant::now());
        let (config, namespace, identity) = (config.clone(), namespace.to_owned(), identity.to_owned());
        let renew = move || -> anyhow::Result<()> {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
            runtime.block_on(async {
                let lock = Self::new(request_client(&config)?, &namespace, &identity);
                Box::pin(lock.keep_renewing(&deadline, &stop)).await;
                Ok(())
            })
        };
        let (end, ended) = oneshot::channel();
        let thread = std::thread::Builder::new().name("lease".to_owned());
        thread.spawn(move || drop(end.send(renew())))?;
        Ok((tenure, ended))
    }

    /// Moves `deadline` with each renewal, however late, until `stop` is cancelled or the lease is lost.
    async fn keep_renewing(&self, deadline: &watch::Sender<Instant>, stop: &CancellationToken) {
        while !stop.is_cancelled() {
            // Measure from before the request: other replicas measure from the write, which is later.
            let started = Instant::now();
            match self.try_acquire_or_renew(&mut Claim::Renew).await {
                Ok(true) => {
                    deadline.send_replace(started + RENEW_DEADLINE);
                }
                Ok(false) => break,
                Err(error) => {
                    let error = crate::error::with_causes(&error);
                    tracing::warn!(error, "the lease could not be renewed");
                }
            }
            sleep_unless_stopped(RETRY_INTERVAL.saturating_sub(started.elapsed()), stop).await;
        }
        deadline.send_replace(Instant::now());
    }

    /// Releases the lease so that another replica can take over immediately.
    pub(crate) async fn release(&self) {
        let released = tokio::time::timeout(RELEASE_TIMEOUT, async {
            let mut lease = self.api.get(NAME).await?;
            if holder(&lease) != Some(self.identity.as_str()) {
                return Ok(());
            }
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

    /// Acquires or renews the lease, within `ATTEMPT_TIMEOUT`. Returns false if another replica holds it.
    async fn try_acquire_or_renew(&self, claim: &mut Claim) -> Result<bool, LeaseError> {
        tokio::time::timeout(ATTEMPT_TIMEOUT, self.try_write_lease(claim)).await?
    }

    async fn try_write_lease(&self, claim: &mut Claim) -> Result<bool, LeaseError> {
        for _ in 0..MAX_WRITE_ATTEMPTS {
            let lease = self.api.get_opt(NAME).await?;
            let may_write = match claim {
                Claim::Acquire(observed) => lease.as_ref().is_none_or(|lease| self.can_acquire(lease, observed)),
                Claim::Renew => lease.as_ref().and_then(holder) == Some(self.identity.as_str()),
            };
            if !may_write {
                return Ok(false);
            }
            let record = self.desired_lease(lease.as_ref());
            // The resource version guarantees that no other replica has acquired the lease since it was read.
            let written = match lease {
                Some(_) => self.api.replace(NAME, &PostParams::default(), &record).await,
                None => self.api.create(&PostParams::default(), &record).await,
            };
            match written {
                Ok(_) => return Ok(true),
                // Another replica acquired it, or an earlier write of ours arrived late. Re-read to find out which.
                Err(kube::Error::Api(status)) if status.code == 409 => {}
                Err(error) => return Err(error.into()),
            }
        }
        Err(LeaseError::Conflict)
    }

    fn can_acquire(&self, lease: &Lease, observed: &mut Option<Box<ObservedRecord>>) -> bool {
        let spec = lease.spec.clone().unwrap_or_default();
        match holder(lease) {
            None => true,
            Some(name) if name == self.identity => true,
            Some(_) => match observed {
                Some(previous) if previous.spec == spec => previous.since.elapsed() > LEASE_DURATION,
                Some(_) | None => {
                    let since = Instant::now();
                    *observed = Some(Box::new(ObservedRecord { spec, since }));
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

/// Whether an operator has renewed `lease` lately. Unlike a candidate, this compares two clocks.
pub(crate) fn has_holder(lease: &Lease, now: jiff::Timestamp) -> bool {
    let renewed_at = lease.spec.as_ref().and_then(|spec| spec.renew_time.as_ref());
    holder(lease).is_some()
        && renewed_at.is_some_and(|at| now.duration_since(at.0).as_secs() < LEASE_DURATION_SECONDS.into())
}

fn holder(lease: &Lease) -> Option<&str> {
    let holder = lease.spec.as_ref()?.holder_identity.as_deref()?;
    (!holder.is_empty()).then_some(holder)
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;
    use std::future::pending;

    use http::{Request, Response};
    use kube::client::Body;

    use super::*;

    /// Both sides run in one task, so the order of their timers decides, however late those fire.
    #[tokio::test]
    async fn holder_gives_up_before_its_lease_expires() {
        let silent = tower::service_fn(|_: Request<Body>| pending::<Result<Response<Body>, Infallible>>());
        let lock = LeaseLock::new(Client::new(silent, "default"), "default", "one");
        let stop = CancellationToken::new();
        let almost_expired = async {
            tokio::time::sleep(LEASE_DURATION.saturating_sub(Duration::from_secs(1))).await;
            // After a stall, each of the holder's overdue timers needs a tick of its own.
            for _ in 0..10 {
                tokio::time::sleep(Duration::from_millis(2)).await;
            }
        };
        let (tenure, deadline) = Tenure::until(Instant::now() + RENEW_DEADLINE);
        let has_given_up = tokio::select! {
            biased;
            () = Box::pin(lock.keep_renewing(&deadline, &stop)) => true,
            () = tenure.wait_until_overdue() => true,
            () = almost_expired => false,
        };
        assert!(has_given_up);
    }
}
