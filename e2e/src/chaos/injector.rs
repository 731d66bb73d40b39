//! The fault injector: applies faults to a cluster one at a time, and checks that each had an observable effect.

use std::time::{Duration, Instant};

use anyhow::Context as _;

use super::availability::FaultSpan;
use super::background_fault::{ActiveBackgroundFault, MIN_CLOCK_STEP_SECS, SLOW_SYNC_DELAY, random_clock_step};
use super::cluster::{Cluster, eventually};
use super::fault::{FaultKind, FaultTally};
use super::history::{Operation, Outcome, Recorder};
use super::monitor::Monitor;
use super::network::{Network, PartitionMode, links_between};
use super::oracle::{Violation, ViolationKind};
use super::random::Random;
use super::requests;
use super::tracer::Tracer;

const EFFECT_TIMEOUT: Duration = Duration::from_secs(10);
/// A slower response counts as delayed by the fault.
const SLOW_RESPONSE_THRESHOLD: Duration = Duration::from_millis(700);
/// A node must exit within this time after a failed sync.
const EXIT_TIMEOUT: Duration = Duration::from_secs(20);

/// Injects faults into a cluster; the "nemesis" in Jepsen's terms.
pub(crate) struct FaultInjector<'c> {
    pub cluster: &'c mut Cluster,
    /// The clients' history, in which the effects of faults show up.
    pub recorder: Recorder,
    pub monitor: &'c Monitor,
    pub random: Random,
    /// Whether a background fault may be active during another fault.
    pub in_pairs: bool,
    pub tally: FaultTally,
    pub spans: Vec<FaultSpan>,
    pub violations: Vec<Violation>,
    /// Prints a progress line.
    pub say: fn(&str),
}

/// Evidence that a fault had an effect.
#[derive(Clone, Debug)]
enum Evidence {
    /// A leader was elected in a term higher than this one.
    NewTerm(u64),
    /// A request to one of these nodes, in flight after this time, failed or was slow.
    Disruption(Vec<usize>, Duration),
    /// A request sent after this time was rejected because a volume is full.
    StorageFull(Duration),
}

impl FaultInjector<'_> {
    /// Injects one fault, then lets the cluster recover fully or partly.
    pub(crate) async fn inject_and_recover(&mut self, kind: FaultKind) -> anyhow::Result<()> {
        let started = Instant::now();
        let background_fault = if self.in_pairs {
            ActiveBackgroundFault::maybe_start(kind, &self.tally, self.cluster, &mut self.random)?
        } else {
            None
        };
        let background = background_fault.as_ref().map_or_else(String::new, ToString::to_string);
        let is_effective = self.inject(kind).await;
        let is_effective = is_effective.with_context(|| format!("while {kind:?}{background}"))?;
        drop(background_fault);
        self.clear_faults()?;
        if let Some((_, _, to)) = self.spans.last_mut() {
            *to = self.recorder.now();
        }
        self.tally.record(kind, is_effective);
        let effect = if is_effective { "with effect" } else { "without effect" };
        let seconds = started.elapsed().as_secs_f64();
        (self.say)(&format!("{kind:?}{background} {effect}, {seconds:.1} s"));
        self.cluster.expect_running()
    }

    async fn inject(&mut self, kind: FaultKind) -> anyhow::Result<bool> {
        if matches!(kind, FaultKind::LostVolume) {
            // The other nodes must have a quorum while one node is replaced.
            self.cluster.wait_ready().await?;
        }
        if matches!(kind, FaultKind::PowerCutOfLeader | FaultKind::PowerCutOfAll) {
            self.wait_for_acknowledged_write().await?;
        }
        let (leader, term) = self.cluster.leader().await?;
        let term = term.max(self.monitor.term());
        let followers: Vec<_> = self.cluster.node_indices().filter(|node| *node != leader).collect();
        let follower = followers[self.random.index(followers.len())];
        let since = self.recorder.now();
        self.spans.push((kind, since, since));
        let to_leader: Vec<_> = followers.iter().map(|other| (*other, leader)).collect();
        let from_leader: Vec<_> = followers.iter().map(|other| (leader, *other)).collect();
        let new_term = Evidence::NewTerm(term);
        match kind {
            FaultKind::KillLeader => self.kill(&[leader], Some(new_term)).await,
            FaultKind::KillFollower => self.kill(&[follower], None).await,
            FaultKind::KillAll => self.kill(&self.cluster.node_indices().collect::<Vec<_>>(), None).await,
            FaultKind::PauseLeader => {
                self.pause(leader, &[new_term, Evidence::Disruption(vec![leader], since)])
                    .await
            }
            FaultKind::PauseFollower => {
                self.pause(follower, &[Evidence::Disruption(vec![follower], since)])
                    .await
            }
            FaultKind::CutLeaderOff => {
                let (inside, outside) = self.minority_with(leader, &followers);
                self.separate(&inside, &outside, new_term).await
            }
            FaultKind::CutFollowerOff => {
                let rest: Vec<_> = followers.iter().copied().filter(|node| *node != follower).collect();
                let (inside, mut outside) = self.minority_with(follower, &rest);
                outside.push(leader);
                let evidence = Evidence::Disruption(inside.clone(), since);
                self.separate(&inside, &outside, evidence).await
            }
            FaultKind::MuteLeader => self.partition(&from_leader, PartitionMode::Drop, new_term).await,
            FaultKind::DeafLeader => self.partition(&to_leader, PartitionMode::Drop, new_term).await,
            FaultKind::Bridge => {
                let rest: Vec<_> = followers.iter().copied().filter(|node| *node != follower).collect();
                let (one, other) = rest.split_at(rest.len() / 2);
                let one: Vec<_> = one.iter().copied().chain([leader]).collect();
                let evidence = Evidence::Disruption(other.to_vec(), since);
                self.separate(&one, other, evidence).await
            }
            FaultKind::ResetLeader => {
                let evidence = Evidence::Disruption(self.cluster.node_indices().collect(), since);
                self.partition(&[to_leader, from_leader].concat(), PartitionMode::Reset, evidence)
                    .await
            }
            FaultKind::SlowLink => self.slow_link(leader).await,
            FaultKind::SlowSync => self.slow_sync(leader).await,
            FaultKind::FailedSync => self.fail_sync(leader).await,
            FaultKind::FullDisk => self.fill_volume(leader, Evidence::StorageFull(since)).await,
            FaultKind::NoByteLeft => self.restart_on_full_volume(follower).await,
            FaultKind::PowerCutOfLeader => self.cut_power(&[leader]).await,
            FaultKind::PowerCutOfAll => self.cut_power(&self.cluster.node_indices().collect::<Vec<_>>()).await,
            FaultKind::LostVolume => self.lose_volume(follower).await,
            FaultKind::Handover => self.transfer_leadership(leader, new_term).await,
            FaultKind::ClockStep => self.step_clock(leader).await,
        }
    }

    /// Splits the nodes into the largest minority that includes `node`, and the rest of `others`.
    fn minority_with(&mut self, node: usize, others: &[usize]) -> (Vec<usize>, Vec<usize>) {
        let mut others = others.to_vec();
        self.random.shuffle(&mut others);
        let more = (self.cluster.node_indices().len() - 1) / 2 - 1;
        let (inside, outside) = others.split_at(more.min(others.len()));
        (inside.iter().copied().chain([node]).collect(), outside.to_vec())
    }

    fn has_observed(&self, evidence: &Evidence) -> bool {
        match evidence {
            Evidence::NewTerm(term) => self.monitor.term() > *term,
            Evidence::Disruption(nodes, since) => {
                let is_disrupted = |operation: &Operation| {
                    operation.completed > *since
                        && nodes.contains(&operation.node.0)
                        && (matches!(operation.outcome, Outcome::Refused(_) | Outcome::Unknown(_))
                            || operation.latency() > SLOW_RESPONSE_THRESHOLD)
                };
                self.recorder.count(is_disrupted) > 0
            }
            Evidence::StorageFull(since) => {
                let is_full = |operation: &Operation| {
                    operation.invoked > *since && operation.outcome == Outcome::Refused("storage-full".to_owned())
                };
                self.recorder.count(is_full) > 0
            }
        }
    }

    /// Returns `false` on timeout.
    async fn wait_for_evidence(&self, evidence: &Evidence, timeout: Duration) -> bool {
        let deadline = Instant::now() + timeout;
        while Instant::now() < deadline {
            if self.has_observed(evidence) {
                return true;
            }
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
        self.has_observed(evidence)
    }

    async fn prolong_fault(&mut self) {
        let millis = self.random.below(1_500);
        tokio::time::sleep(Duration::from_millis(millis)).await;
    }

    async fn kill(&mut self, nodes: &[usize], evidence: Option<Evidence>) -> anyhow::Result<bool> {
        for node in nodes {
            self.cluster.kill(*node);
        }
        let is_observed = match &evidence {
            Some(evidence) => self.wait_for_evidence(evidence, EFFECT_TIMEOUT).await,
            None => true,
        };
        self.prolong_fault().await;
        for node in nodes {
            self.cluster.start_node(*node)?;
        }
        // The kill only counts as survived once the killed nodes serve again.
        self.cluster.wait_ready().await?;
        Ok(is_observed)
    }

    async fn pause(&mut self, node: usize, candidates: &[Evidence]) -> anyhow::Result<bool> {
        self.cluster.process(node)?.signal("STOP")?;
        let millis = 500 + self.random.below(4_500);
        tokio::time::sleep(Duration::from_millis(millis)).await;
        self.cluster.process(node)?.signal("CONT")?;
        // Delayed requests complete or time out soon after the node resumes.
        for evidence in candidates {
            if self.wait_for_evidence(evidence, Duration::from_secs(3)).await {
                return Ok(true);
            }
        }
        Ok(false)
    }

    async fn partition(
        &mut self,
        cuts: &[(usize, usize)],
        how: PartitionMode,
        evidence: Evidence,
    ) -> anyhow::Result<bool> {
        Network::partition(cuts, how)?;
        let is_observed = self.wait_for_evidence(&evidence, EFFECT_TIMEOUT).await;
        self.prolong_fault().await;
        let lost = self.cluster.network.lost_packets()?;
        Ok(is_observed && lost > 0)
    }

    async fn separate(&mut self, one: &[usize], other: &[usize], evidence: Evidence) -> anyhow::Result<bool> {
        let links = links_between(one, other);
        self.partition(&links, PartitionMode::Drop, evidence).await
    }

    async fn slow_link(&mut self, node: usize) -> anyhow::Result<bool> {
        Network::slow_down(node)?;
        tokio::time::sleep(Duration::from_secs(1)).await;
        self.prolong_fault().await;
        Ok(Network::delayed_packets(node)? > 0)
    }

    async fn slow_sync(&mut self, node: usize) -> anyhow::Result<bool> {
        let logs = self.cluster.logs().to_owned();
        let tracer = Tracer::delay(self.cluster.process(node)?, SLOW_SYNC_DELAY, &logs)?;
        tokio::time::sleep(Duration::from_secs(2)).await;
        self.prolong_fault().await;
        Ok(tracer.injection_count()? > 0)
    }

    async fn fail_sync(&mut self, node: usize) -> anyhow::Result<bool> {
        let logs = self.cluster.logs().to_owned();
        let tracer = Tracer::fail(self.cluster.process(node)?, &logs)?;
        let deadline = Instant::now() + EFFECT_TIMEOUT;
        while tracer.injection_count()? == 0 && Instant::now() < deadline {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        let injected = tracer.injection_count()?;
        let has_exited = injected > 0 && self.exits_within(node, EXIT_TIMEOUT).await?;
        if injected > 0 && !has_exited {
            let seconds = EXIT_TIMEOUT.as_secs();
            let evidence = format!("node {node} ran on for {seconds} s after a sync had failed");
            self.violations
                .push(Violation::new(ViolationKind::SurvivedFailedSync, evidence));
        }
        drop(tracer);
        self.restart(node)?;
        self.cluster.wait_ready().await?;
        Ok(has_exited)
    }

    async fn exits_within(&mut self, node: usize, timeout: Duration) -> anyhow::Result<bool> {
        let deadline = Instant::now() + timeout;
        while Instant::now() < deadline {
            if self.cluster.process(node)?.exit_status()?.is_some() {
                return Ok(true);
            }
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
        Ok(false)
    }

    fn restart(&mut self, node: usize) -> anyhow::Result<()> {
        self.cluster.kill(node);
        self.cluster.start_node(node)
    }

    /// Restarts `node` on a completely full volume. A running node may have space left in its open files; a starting
    /// one needs new files.
    async fn restart_on_full_volume(&mut self, node: usize) -> anyhow::Result<bool> {
        self.cluster.volume(node).fill_completely()?;
        self.prolong_fault().await;
        self.restart(node)?;
        let has_exited = self.exits_within(node, EFFECT_TIMEOUT).await?;
        let log_text = std::fs::read_to_string(self.cluster.process(node)?.log()).context("read the log")?;
        anyhow::ensure!(
            !log_text.contains("joins as a new member"),
            "node {node} takes a full volume for a damaged one:\n{log_text}"
        );
        self.cluster.volume(node).free_space()?;
        self.restart(node)?;
        self.cluster.wait_ready().await?;
        Ok(has_exited)
    }

    async fn fill_volume(&mut self, node: usize, evidence: Evidence) -> anyhow::Result<bool> {
        self.cluster.volume(node).fill()?;
        let is_observed = self.wait_for_evidence(&evidence, EFFECT_TIMEOUT).await;
        self.prolong_fault().await;
        self.cluster.volume(node).free_space()?;
        Ok(is_observed)
    }

    /// Waits for a write since the last fault, so that a power cut has something to lose, and retries get an answer.
    async fn wait_for_acknowledged_write(&self) -> anyhow::Result<()> {
        let since = self.spans.last().map_or_default(|(_, _, to)| *to);
        let is_new_write =
            |operation: &Operation| operation.invoked >= since && matches!(operation.outcome, Outcome::Written { .. });
        eventually("a write since the last fault", async || {
            anyhow::ensure!(self.recorder.count(is_new_write) > 0, "none is acknowledged");
            Ok(())
        })
        .await
    }

    /// Cuts the power of `nodes` at once and restarts them from disk. Returns whether unsynced data was lost.
    pub(super) async fn cut_power(&mut self, nodes: &[usize]) -> anyhow::Result<bool> {
        for node in nodes {
            self.cluster.volume(*node).prepare_power_cut()?;
        }
        for node in nodes {
            // The process first: when ext4 shuts down during an fsync, it can report success and still drop the data.
            // Its exit is awaited only afterwards, so that the cut can interrupt a write.
            self.cluster.process(*node)?.signal("KILL")?;
            self.cluster.volume(*node).cut_power()?;
        }
        for node in nodes {
            self.cluster.kill(*node);
        }
        let mut lost_unsynced = false;
        for node in nodes {
            lost_unsynced |= self.cluster.volume(*node).restore_power()?;
            self.cluster.start_node(*node)?;
        }
        self.cluster.wait_ready().await?;
        Ok(lost_unsynced)
    }

    async fn lose_volume(&mut self, node: usize) -> anyhow::Result<bool> {
        let before = self.cluster.status(node).await?.node_id;
        self.cluster.kill(node);
        self.cluster.volume(node).wipe()?;
        self.cluster.start_node(node)?;
        self.cluster.wait_ready().await?;
        let after = self.cluster.status(node).await?.node_id;
        Ok(after != before)
    }

    async fn transfer_leadership(&mut self, leader: usize, evidence: Evidence) -> anyhow::Result<bool> {
        let addresses = self.cluster.http_addresses();
        let path = "/api/v1/admin/transfer-leader";
        let status = requests::post(&addresses[leader], self.cluster.api_key(), path, "{}").await?;
        Ok(status == 200 && self.wait_for_evidence(&evidence, EFFECT_TIMEOUT).await)
    }

    async fn step_clock(&mut self, node: usize) -> anyhow::Result<bool> {
        // Step back, then forward: the `Date` header never goes back, so only the second step shows that the node sees
        // the offsets.
        let step = random_clock_step(&mut self.random).abs();
        for seconds in [-step, step] {
            self.cluster.set_clock(node, seconds)?;
            tokio::time::sleep(Duration::from_secs(2)).await;
            self.prolong_fault().await;
        }
        let offset = requests::clock_offset(&self.cluster.http_addresses()[node]).await?;
        Ok(offset.abs() >= MIN_CLOCK_STEP_SECS / 2)
    }

    fn clear_faults(&self) -> anyhow::Result<()> {
        self.cluster.network.heal()?;
        self.cluster
            .node_indices()
            .try_for_each(|node| self.cluster.set_clock(node, 0))
    }

    pub(crate) async fn heal(&mut self) -> anyhow::Result<()> {
        self.clear_faults()?;
        self.cluster.wait_ready().await
    }
}
