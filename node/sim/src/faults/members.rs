//! Injects faults into members' processes, volumes and clocks, and changes the membership.

use std::collections::BTreeSet;
use std::time::Duration;

use openraft::ServerState;
use rand::RngExt as _;

use super::{FaultInjector, format_ids};
use crate::cluster::membership;
use crate::cluster::network::Links;
use crate::cluster::{Cluster, Process};
use crate::model::{Event, NodeId};
use crate::runtime::{sleep, spawn_for, timeout};

const MAX_VOTERS: usize = 7;
const MIN_VOTERS: usize = 3;
const ELECTION_POLL_INTERVAL: Duration = Duration::from_millis(3);
const MAX_ELECTION_POLLS: u32 = 1_000;
const MEMBERSHIP_CHANGE_TIMEOUT: Duration = Duration::from_secs(3);

impl FaultInjector {
    pub async fn inject_member_faults(mut self) {
        loop {
            let delay = self.random.random_range(100..1_200);
            sleep(Duration::from_millis(delay)).await;
            restart_stopped(&self.cluster).await;
            let Some(target) = self.pick_target() else { continue };
            match self.random.random_range(0..23_u32) {
                0..=3 => self.crash(target).await,
                4..=5 => self.power_cut().await,
                6..=8 => self.pause(target).await,
                9..=10 => self.slow_sync(target).await,
                11 => self.clock_jump(target),
                12..=14 => self.snapshot(target).await,
                15 => self.transfer(target).await,
                16 => self.add_member().await,
                17 => self.remove_member(target).await,
                18 => self.lose_volume(target).await,
                19 => self.damage(target),
                20..=21 => self.crash_in_election().await,
                22.. => self.restart_bridge().await,
            }
        }
    }

    fn random_delay(&mut self, max_millis: u64) -> Duration {
        Duration::from_millis(self.random.random_range(1..max_millis))
    }

    async fn crash(&mut self, target: NodeId) {
        self.record_fault("fault: crash", &format!("{target:x}"));
        self.cluster.crash(target);
        // Sometimes the member restarts before the others notice.
        let max_downtime_ms = if self.random.random_bool(0.5) { 50 } else { 4_000 };
        sleep(self.random_delay(max_downtime_ms)).await;
        self.start(target).await;
    }

    async fn crash_in_election(&mut self) {
        let Some(leader) = self.cluster.leader() else { return };
        self.cluster.crash(leader);
        for _ in 0..MAX_ELECTION_POLLS {
            sleep(ELECTION_POLL_INTERVAL).await;
            let is_candidate = |process: &Process| process.metrics().state == ServerState::Candidate;
            if self.cluster.processes().iter().any(is_candidate) {
                break;
            }
        }
        sleep(self.random_delay(8)).await;
        let other = self.shuffled_members().first().copied();
        let crashed = format_ids([leader].into_iter().chain(other));
        self.record_fault("fault: crash in an election", &crashed);
        for id in other.into_iter().chain([leader]) {
            self.cluster.crash(id);
            self.start(id).await;
        }
    }

    /// Restarts the only member that connects the leader to the rest. If it forgot its promise to the leader, the
    /// others could elect a new one while the old one still acts as leader.
    async fn restart_bridge(&mut self) {
        let Some(leader) = self.cluster.leader() else { return };
        let others = self.shuffled_members().into_iter().filter(|id| *id != leader);
        let others: Vec<NodeId> = others.collect();
        let [bridge, others @ ..] = others.as_slice() else {
            return;
        };
        self.cut_between(&[leader], others);
        sleep(Duration::from_secs(2) + self.random_delay(2_000)).await;
        self.record_fault("fault: bridge restarted", &format!("{bridge:x} beside {leader:x}"));
        self.cluster.crash(*bridge);
        self.start(*bridge).await;
        sleep(Duration::from_millis(500) + self.random_delay(1_500)).await;
        self.cluster.with_links(|links| *links = Links::default());
    }

    /// Crashes all members at once and restarts them one by one.
    async fn power_cut(&mut self) {
        let ids = self.shuffled_members();
        self.record_fault("fault: power cut", &format_ids(ids.iter().copied()));
        for id in &ids {
            self.cluster.crash(*id);
        }
        for id in ids {
            sleep(self.random_delay(600)).await;
            self.start(id).await;
        }
    }

    async fn start(&self, id: NodeId) {
        if let Some(address) = self.cluster.hosts().get(&id) {
            self.cluster.start(address).await;
        }
    }

    async fn pause(&mut self, target: NodeId) {
        self.record_fault("fault: pause", &format!("{target:x}"));
        self.cluster.set_paused(target, true);
        sleep(self.random_delay(6_000)).await;
        self.cluster.set_paused(target, false);
    }

    async fn slow_sync(&mut self, target: NodeId) {
        let Some(process) = self.cluster.process(target) else {
            return;
        };
        self.record_fault("fault: slow sync", &format!("{target:x}"));
        process.volume.set_slow(true);
        sleep(self.random_delay(3_000)).await;
        if self.random.random_bool(0.5) {
            self.crash(target).await;
        }
        process.volume.set_slow(false);
    }

    fn clock_jump(&mut self, target: NodeId) {
        let Some(process) = self.cluster.process(target) else {
            return;
        };
        let millis = self.random.random_range(-7_200_000..7_200_000);
        self.record_fault("fault: clock jump", &format!("{target:x} by {millis} ms"));
        *process.clock_error.lock() = millis;
    }

    async fn snapshot(&mut self, target: NodeId) {
        let Some(process) = self.cluster.process(target) else {
            return;
        };
        self.record_fault("fault: snapshot and purge", &format!("{target:x}"));
        let raft = process.raft.clone();
        drop(spawn_for(process.owner, async move { raft.trigger().snapshot().await }));
        sleep(self.random_delay(200)).await;
    }

    async fn transfer(&mut self, target: NodeId) {
        let Some(leader) = self.leader_process().filter(|leader| leader.id != target) else {
            return;
        };
        let membership = leader.metrics().membership_config;
        if !membership.voter_ids().any(|voter| voter == target) {
            return;
        }
        self.record_fault("fault: leader transfer", &format!("{:x} to {target:x}", leader.id));
        let raft = leader.raft.clone();
        drop(spawn_for(leader.owner, async move {
            raft.trigger().transfer_leader(target).await
        }));
        sleep(self.random_delay(500)).await;
    }

    fn leader_process(&self) -> Option<Process> {
        self.cluster.leader().and_then(|id| self.cluster.process(id))
    }

    async fn add_member(&mut self) {
        let Some(leader) = self.leader_process() else { return };
        if self.cluster.hosts().len() >= MAX_VOTERS {
            return;
        }
        let (address, id) = self.cluster.add_host();
        self.record_fault("fault: member added", &format!("{id:x}"));
        self.cluster.start(&address).await;
        let owner = leader.owner;
        let change = spawn_for(owner, async move { membership::add(&leader, id, &address).await });
        // Whatever the result, the leader's reconcile loop continues from there.
        let _ = timeout(MEMBERSHIP_CHANGE_TIMEOUT, change).await;
    }

    async fn remove_member(&mut self, target: NodeId) {
        let Some(leader) = self.leader_process() else { return };
        let voters: BTreeSet<NodeId> = leader.metrics().membership_config.voter_ids().collect();
        if voters.len() <= MIN_VOTERS || !voters.contains(&target) || self.lost_member.is_some() {
            return;
        }
        self.record_fault("fault: member removed", &format!("{target:x}"));
        let change = spawn_for(leader.owner, async move { membership::remove(&leader, target).await });
        if let Ok(Ok(true)) = timeout(MEMBERSHIP_CHANGE_TIMEOUT, change).await {
            self.cluster.crash(target);
            self.cluster.remove_host(target);
        }
    }

    /// Returns true if another volume may be lost: the membership is stable and any earlier loss has been replaced.
    fn can_lose_volume(&mut self) -> bool {
        let Some(leader) = self.leader_process() else {
            return false;
        };
        let metrics = leader.metrics();
        let committed = &metrics.committed_membership_config;
        let membership = committed.membership();
        if metrics.membership_config.log_id() != committed.log_id() || membership.get_joint_config().len() > 1 {
            return false;
        }
        self.lost_member = self.lost_member.filter(|lost| membership.get_node(lost).is_some());
        let hosts = self.cluster.hosts();
        let mut voters = committed.voter_ids();
        self.lost_member.is_none() && voters.all(|voter| hosts.contains_key(&voter))
    }

    async fn lose_volume(&mut self, target: NodeId) {
        let Some(address) = self.cluster.hosts().get(&target).cloned() else {
            return;
        };
        if !self.can_lose_volume() {
            return;
        }
        self.lost_member = Some(target);
        self.record_fault("fault: volume lost", &format!("{target:x}"));
        self.cluster.crash(target);
        self.cluster.lose_volume(&address);
        sleep(self.random_delay(1_000)).await;
        self.cluster.start(&address).await;
    }

    fn damage(&mut self, target: NodeId) {
        let Some(process) = self.cluster.process(target).filter(|_| self.can_lose_volume()) else {
            return;
        };
        self.lost_member = Some(target);
        self.record_fault("fault: entry damaged", &format!("{target:x}"));
        process.volume.damage();
    }
}

/// Restarts members whose Raft has stopped. A damaged volume is replaced; any other stop is recorded as a violation.
async fn restart_stopped(cluster: &Cluster) {
    for process in cluster.processes() {
        let Err(reason) = process.metrics().running_state else {
            continue;
        };
        let member = process.id;
        let Some(address) = cluster.hosts().get(&member).cloned() else {
            continue;
        };
        cluster.crash(member);
        if process.volume.is_damaged() {
            cluster.record.count("members stopped by damage");
            cluster.lose_volume(&address);
        } else {
            let reason = reason.to_string();
            cluster.record.add(Event::Stopped { member, reason });
        }
        cluster.start(&address).await;
    }
}

pub async fn clear_faults(cluster: &Cluster) {
    cluster.with_links(|links| *links = Links::default());
    for id in cluster.paused() {
        cluster.set_paused(id, false);
    }
    restart_stopped(cluster).await;
    for (id, address) in cluster.hosts() {
        match cluster.process(id) {
            Some(process) => {
                process.volume.set_slow(false);
                process.volume.repair();
            }
            None => {
                cluster.start(&address).await;
            }
        }
    }
}
