//! The load driver. Clients run in a closed loop (each operation starts when the previous one completes) or an open
//! loop (at a fixed rate).

use std::future::Future;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use anyhow::Context as _;
use hdrhistogram::Histogram;

use confman_launcher::processes::own_cpu_time;

#[derive(Clone, Copy, Debug)]
pub(crate) struct Plan {
    pub clients: usize,
    pub warm_up: Duration,
    /// Maximum duration of the measurement.
    pub duration: Duration,
    /// Limit on the operations of all clients together, including the warm-up.
    pub most_operations: u64,
    /// Operations to start per second across all clients, or `None` for a closed loop. The time that an operation waits
    /// for a free client counts towards its latency.
    pub rate: Option<u32>,
}

impl Plan {
    /// A closed loop of `max_operations` without a warm-up, which stops after `duration` at the latest.
    pub(super) fn fixed_count(clients: usize, max_operations: u64, duration: Duration) -> Self {
        Self {
            clients,
            warm_up: Duration::ZERO,
            duration,
            most_operations: max_operations,
            rate: None,
        }
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Measurement {
    pub operations: u64,
    pub failures: u64,
    pub first_failure: Option<String>,
    pub elapsed: Duration,
    pub latency_us: Histogram<u64>,
    /// CPU time that the driver itself used during the measurement, and that the servers therefore lacked.
    pub driver_processor: Duration,
}

impl Measurement {
    pub(crate) fn per_second(&self) -> f64 {
        #[expect(clippy::cast_precision_loss, reason = "operations are bounded far below 2^52")]
        let operations = self.operations as f64;
        operations / self.elapsed.as_secs_f64()
    }

    /// Fails if any operation did.
    pub(super) fn without_failures(self) -> anyhow::Result<Self> {
        if let Some(failure) = &self.first_failure {
            anyhow::bail!("{} operations failed, first: {failure}", self.failures);
        }
        Ok(self)
    }

    /// Adds the results of another run of the same plan.
    pub(crate) fn merge(&mut self, other: &Self) -> anyhow::Result<()> {
        self.operations += other.operations;
        self.failures += other.failures;
        self.elapsed += other.elapsed;
        self.driver_processor += other.driver_processor;
        if self.first_failure.is_none() {
            self.first_failure.clone_from(&other.first_failure);
        }
        self.latency_us.add(&other.latency_us).context("add two histograms")
    }
}

pub(crate) trait Client: Send + 'static {
    /// Runs operation number `sequence` and waits for its response.
    fn call(&mut self, sequence: u64) -> impl Future<Output = anyhow::Result<()>> + Send;
}

/// A client with several connections, which it uses round-robin.
impl<C: Client> Client for Vec<C> {
    async fn call(&mut self, sequence: u64) -> anyhow::Result<()> {
        let turn = sequence % u64::try_from(self.len().max(1)).context("count connections")?;
        let connection = self.get_mut(usize::try_from(turn).context("count connections")?);
        connection.context("a client has no connection")?.call(sequence).await
    }
}

/// When operations are due, and the window in which they are measured.
#[derive(Clone, Copy)]
struct Schedule {
    first_sequence: u64,
    start: Instant,
    measure_from: Instant,
    end: Instant,
    rate: Option<u32>,
}

impl Schedule {
    /// Waits until operation `sequence` is due, and returns its due time.
    async fn wait_for(&self, sequence: u64) -> Instant {
        let Some(rate) = self.rate else {
            return Instant::now();
        };
        let offset_micros = (sequence - self.first_sequence).saturating_mul(1_000_000) / u64::from(rate.max(1));
        let due = self.start + Duration::from_micros(offset_micros);
        tokio::time::sleep_until(due.into()).await;
        due
    }
}

/// Runs `clients` until the plan's duration or operation limit is reached.
pub(crate) async fn drive<C: Client>(plan: Plan, clients: Vec<C>, first_sequence: u64) -> anyhow::Result<Measurement> {
    let sequence = Arc::new(AtomicU64::new(first_sequence));
    let start = Instant::now();
    let measure_from = start + plan.warm_up;
    let schedule = Schedule {
        first_sequence,
        start,
        measure_from,
        end: measure_from + plan.duration,
        rate: plan.rate,
    };
    let last_sequence = first_sequence.saturating_add(plan.most_operations);
    let tasks: Vec<_> = clients
        .into_iter()
        .map(|client| tokio::spawn(run_client(client, Arc::clone(&sequence), last_sequence, schedule)))
        .collect();
    tokio::time::sleep_until(measure_from.into()).await;
    let cpu_before = own_cpu_time();
    let mut total = empty_result(plan.duration)?;
    for task in tasks {
        let client_result = task.await.context("a client of the load panicked")??;
        total.merge(&client_result)?;
    }
    total.elapsed = measure_from.elapsed().min(plan.duration);
    total.driver_processor = own_cpu_time().saturating_sub(cpu_before);
    Ok(total)
}

async fn run_client<C: Client>(
    mut client: C,
    sequence: Arc<AtomicU64>,
    last_sequence: u64,
    schedule: Schedule,
) -> anyhow::Result<Measurement> {
    let mut measured = empty_result(Duration::ZERO)?;
    loop {
        let number = sequence.fetch_add(1, Ordering::Relaxed);
        let started = schedule.wait_for(number).await;
        if started >= schedule.end || number >= last_sequence {
            return Ok(measured);
        }
        let response = client.call(number).await;
        if started < schedule.measure_from {
            continue;
        }
        match response {
            Ok(()) => {
                measured.operations += 1;
                let micros = u64::try_from(started.elapsed().as_micros()).unwrap_or(u64::MAX);
                measured.latency_us.saturating_record(micros);
            }
            Err(error) => {
                measured.failures += 1;
                let first = measured.first_failure.get_or_insert_with(|| format!("{error:#}"));
                // Give up eventually, so that a server that rejects instantly does not cause a busy loop.
                anyhow::ensure!(measured.failures < 1_000, "a client failed 1,000 times, first: {first}");
            }
        }
    }
}

fn empty_result(elapsed: Duration) -> anyhow::Result<Measurement> {
    Ok(Measurement {
        operations: 0,
        failures: 0,
        first_failure: None,
        elapsed,
        // 1 µs to 60 s with three significant digits.
        latency_us: Histogram::new_with_bounds(1, 60_000_000, 3).context("make a histogram")?,
        driver_processor: Duration::ZERO,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    struct EveryThirdFails;

    impl Client for EveryThirdFails {
        async fn call(&mut self, sequence: u64) -> anyhow::Result<()> {
            anyhow::ensure!(!sequence.is_multiple_of(3), "three");
            Ok(())
        }
    }

    #[tokio::test]
    async fn drive_stops_at_limit_and_counts_failures() -> anyhow::Result<()> {
        let plan = Plan::fixed_count(2, 300, Duration::from_mins(1));
        let measured = drive(plan, vec![EveryThirdFails, EveryThirdFails], 0).await?;
        assert_eq!((measured.operations, measured.failures), (200, 100));
        assert_eq!(measured.first_failure.as_deref(), Some("three"));
        Ok(())
    }

    struct AlwaysFails;

    impl Client for AlwaysFails {
        async fn call(&mut self, sequence: u64) -> anyhow::Result<()> {
            anyhow::bail!("error {sequence}")
        }
    }

    #[tokio::test]
    async fn drive_gives_up_with_first_error() {
        let plan = Plan::fixed_count(1, 2_000, Duration::from_mins(1));
        let error = drive(plan, vec![AlwaysFails], 0).await.expect_err("it gives up");
        assert_eq!(error.to_string(), "a client failed 1,000 times, first: error 0");
    }

    struct SlowClient;

    impl Client for SlowClient {
        async fn call(&mut self, _sequence: u64) -> anyhow::Result<()> {
            tokio::time::sleep(Duration::from_millis(20)).await;
            Ok(())
        }
    }

    #[tokio::test]
    async fn fixed_rate_latency_includes_queueing_time() -> anyhow::Result<()> {
        let plan = Plan {
            rate: Some(1_000),
            ..Plan::fixed_count(1, 10, Duration::from_mins(1))
        };
        let measured = drive(plan, vec![SlowClient], 0).await?;
        assert_eq!(measured.operations, 10);
        // The last one was due after 9 ms and done after 200 ms.
        assert!(measured.latency_us.max() >= 190_000, "{} µs", measured.latency_us.max());
        Ok(())
    }

    struct CountingClient(Arc<AtomicU64>);

    impl Client for CountingClient {
        async fn call(&mut self, _sequence: u64) -> anyhow::Result<()> {
            self.0.fetch_add(1, Ordering::Relaxed);
            Ok(())
        }
    }

    #[tokio::test]
    async fn multi_connection_client_uses_round_robin() -> anyhow::Result<()> {
        let counters: Vec<_> = (0..3).map(|_| Arc::new(AtomicU64::new(0))).collect();
        let mut client: Vec<_> = counters
            .iter()
            .map(|counter| CountingClient(Arc::clone(counter)))
            .collect();
        for sequence in 0..9 {
            client.call(sequence).await?;
        }
        let calls: Vec<_> = counters.iter().map(|counter| counter.load(Ordering::Relaxed)).collect();
        assert_eq!(calls, [3, 3, 3]);
        Ok(())
    }
}
