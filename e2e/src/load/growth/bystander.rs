//! Another team's client, which writes one value after another, to show how long the measured work makes it wait.

use std::ops::Range;
use std::time::{Duration, Instant};

use hdrhistogram::Histogram;
use tokio::sync::oneshot;
use tokio::task::JoinHandle;

use crate::harness::nodes::LocalNodes;
use crate::load::application::open_writer;
use crate::load::drive::Client as _;
use crate::load::namespaces::{self, DIRECT_NAMESPACE};

const KEYS: u64 = 100;

/// From a request to its response.
pub(super) type Span = Range<Instant>;

pub(super) struct Bystander {
    /// Dropping this ends the task.
    running: oneshot::Receiver<()>,
    task: JoinHandle<anyhow::Result<Vec<Span>>>,
}

impl Bystander {
    pub(super) async fn start(node: &LocalNodes) -> anyhow::Result<Self> {
        namespaces::create(&node.http[0], &node.api_key).await?;
        let mut writer = open_writer(node, DIRECT_NAMESPACE, KEYS).await?;
        // The first write compiles the schema.
        writer.call(0).await?;
        let (owner, running) = oneshot::channel::<()>();
        let task = tokio::spawn(async move {
            let (mut spans, mut sequence) = (Vec::new(), 0);
            while !owner.is_closed() {
                sequence += 1;
                let started = Instant::now();
                writer.call(sequence).await?;
                spans.push(started..Instant::now());
            }
            anyhow::Ok(spans)
        });
        Ok(Self { running, task })
    }

    /// Returns the latencies of the writes that overlapped one of `periods`.
    pub(super) async fn stop(self, periods: &[Span]) -> anyhow::Result<Vec<Duration>> {
        drop(self.running);
        let mut spans = self.task.await??;
        spans.retain(|span| {
            periods
                .iter()
                .any(|period| span.start < period.end && period.start < span.end)
        });
        anyhow::ensure!(!spans.is_empty(), "no unrelated write ran during the work");
        Ok(spans.iter().map(|span| span.end.duration_since(span.start)).collect())
    }
}

/// Also counts the writes that a stall kept the client from sending, one per `interval`. Otherwise a stall of seconds
/// would be a single sample, and vanish above the percentile.
pub(super) fn p99(latencies: &[Duration], interval: Duration) -> anyhow::Result<Duration> {
    let mut histogram = Histogram::<u64>::new(3)?;
    for latency in latencies {
        histogram.record_correct(
            u64::try_from(latency.as_micros())?,
            u64::try_from(interval.as_micros())?,
        )?;
    }
    Ok(Duration::from_micros(histogram.value_at_quantile(0.99)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_long_stall_shows_in_the_percentile() -> anyhow::Result<()> {
        let usual = Duration::from_millis(1);
        let mut latencies = vec![usual; 1_000];
        assert_eq!(p99(&latencies, usual)?, usual);
        latencies.push(Duration::from_secs(1));
        assert!(p99(&latencies, usual)? > Duration::from_millis(900));
        Ok(())
    }
}
