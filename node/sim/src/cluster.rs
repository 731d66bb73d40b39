//! The simulated cluster: hosts, each with an address and a volume, and the member processes that run on them.

pub mod membership;
pub mod network;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use confman_replication::leader::wait_for_metrics_change;
use confman_replication::membership::VolumeInfo;
use openraft::async_runtime::WatchReceiver as _;
use openraft::{Config, RaftMetrics};
use parking_lot::Mutex;
use rand::RngExt as _;
use rand::rngs::SmallRng;

use self::network::{Links, Network};
use crate::model::{Event, Member, NodeId, TypeConfig};
use crate::mutation::{Mutation, is_enabled};
use crate::record::Record;
use crate::runtime::{self, Owner, kill, new_owner, pause, resume, spawn_for};
use crate::state::{Raft, SharedState, StateMachine};
use crate::volume::{Log, Volume};

/// A running member.
#[derive(Clone)]
pub struct Process {
    /// The owner of the process's tasks, used to pause or kill them together.
    pub owner: Owner,
    pub id: NodeId,
    pub raft: Raft,
    pub state: SharedState,
    /// The simulated disk, which survives crashes.
    pub volume: Volume,
    pub record: Record,
    /// The offset of the member's wall clock, in milliseconds.
    pub clock_error: Arc<Mutex<i64>>,
    /// The most recent read index. Only the `ReadIndexUsedAgain` mutation reads it.
    pub last_read_index: Arc<Mutex<Option<u64>>>,
}

impl Process {
    pub fn metrics(&self) -> RaftMetrics<TypeConfig> {
        self.raft.metrics().borrow_watched().clone()
    }

    pub(crate) async fn wait_for_leader_change(&self, limit: Duration) {
        wait_for_metrics_change::<TypeConfig>(self.raft.server_metrics(), limit).await;
    }
}

/// A machine at a fixed address: its volume, and the member ID stored there.
#[derive(Clone)]
struct Host {
    id: NodeId,
    volume: Volume,
}

#[derive(Clone)]
pub struct Cluster {
    inner: Arc<Mutex<Inner>>,
    config: Arc<Config>,
    pub record: Record,
}

struct Inner {
    hosts: BTreeMap<String, Host>,
    last_host_number: u32,
    processes: BTreeMap<NodeId, Process>,
    paused: BTreeSet<NodeId>,
    links: Links,
    random: SmallRng,
}

impl Cluster {
    pub fn new(config: Arc<Config>, record: Record) -> Self {
        let inner = Inner {
            hosts: BTreeMap::new(),
            last_host_number: 0,
            processes: BTreeMap::new(),
            paused: BTreeSet::new(),
            links: Links::default(),
            random: runtime::random(),
        };
        Self {
            inner: Arc::new(Mutex::new(inner)),
            config,
            record,
        }
    }

    /// Adds a host with an empty volume, and returns its address and new member ID. Does not start the member.
    pub fn add_host(&self) -> (String, NodeId) {
        let mut inner = self.inner.lock();
        let id = inner.random.random();
        inner.last_host_number += 1;
        let address = format!("member-{}", inner.last_host_number);
        let volume = Volume::empty();
        inner.hosts.insert(address.clone(), Host { id, volume });
        (address, id)
    }

    pub fn remove_host(&self, id: NodeId) {
        self.inner.lock().hosts.retain(|_, host| host.id != id);
    }

    /// Returns each host's member ID and address.
    pub fn hosts(&self) -> BTreeMap<NodeId, String> {
        let inner = self.inner.lock();
        let hosts = inner.hosts.iter();
        hosts.map(|(address, host)| (host.id, address.clone())).collect()
    }

    pub fn initial_members(&self) -> BTreeMap<NodeId, Member> {
        let hosts = self.hosts().into_iter();
        hosts.map(|(id, address)| (id, Member { address })).collect()
    }

    /// Replaces the volume at `address` with an empty one, which gives the host a new member ID.
    pub fn lose_volume(&self, address: &str) {
        let mut inner = self.inner.lock();
        let new_id = inner.random.random();
        let reuses_id = is_enabled(Mutation::IdUsedAgain);
        if let Some(host) = inner.hosts.get_mut(address) {
            host.volume = Volume::empty();
            host.id = if reuses_id { host.id } else { new_id };
        }
    }

    /// `None` if no process runs at `address`.
    pub fn probe(&self, address: &str) -> Option<VolumeInfo> {
        let inner = self.inner.lock();
        let host = inner.hosts.get(address)?;
        let metrics = inner.processes.get(&host.id)?.metrics();
        Some(VolumeInfo {
            id: host.id,
            is_empty: host.volume.is_blank(),
            voted_for: (metrics.current_term > 0).then_some(metrics.vote.leader_id.node_id),
        })
    }

    /// Starts the member at `address`, first replacing its volume if that is damaged. Returns false if it cannot start.
    pub async fn start(&self, address: &str) -> bool {
        loop {
            let Some(host) = self.inner.lock().hosts.get(address).cloned() else {
                return false;
            };
            let (member, volume) = (host.id, host.volume.clone());
            match self.try_start(host).await {
                Ok(()) => return true,
                Err(_) if volume.is_damaged() => {
                    self.record.count("members stopped by damage");
                    self.lose_volume(address);
                }
                Err(reason) => {
                    self.record.add(Event::Stopped { member, reason });
                    return false;
                }
            }
        }
    }

    async fn try_start(&self, host: Host) -> Result<(), String> {
        let Host { id, volume } = host;
        let owner = new_owner();
        let network = Network {
            cluster: self.clone(),
            from: id,
        };
        volume.open();
        let machine = StateMachine::open(id, volume.clone(), self.record.clone());
        let state = machine.shared_state();
        let config = Arc::clone(&self.config);
        let log = Log {
            volume: volume.clone(),
            member: id,
            record: self.record.clone(),
        };
        let starting = async move { Raft::new(id, config, network, log, machine).await };
        let started = spawn_for(owner, starting).await;
        let started = started.map_err(|error| error.to_string());
        let started = started.and_then(|started| started.map_err(|fatal| fatal.to_string()));
        let raft = started.map_err(|reason| {
            kill(owner);
            format!("it does not start: {reason}")
        })?;
        let process = Process {
            owner,
            id,
            raft,
            state,
            volume,
            record: self.record.clone(),
            clock_error: Arc::default(),
            last_read_index: Arc::default(),
        };
        drop(spawn_for(owner, watch_leadership(process.clone())));
        let reconciling = membership::reconcile_loop(self.clone(), process.clone());
        drop(spawn_for(owner, reconciling));
        self.inner.lock().processes.insert(id, process);
        Ok(())
    }

    /// Kills the process of `id` immediately. Unsynced writes are lost.
    pub fn crash(&self, id: NodeId) {
        let process = {
            let mut inner = self.inner.lock();
            inner.paused.remove(&id);
            inner.processes.remove(&id)
        };
        let Some(process) = process else { return };
        kill(process.owner);
        let lost = process.volume.crash();
        self.record.count_many("entries lost unsynced", lost.entries as u64);
        self.record.count_many("votes lost unsynced", lost.votes as u64);
    }

    pub fn set_paused(&self, id: NodeId, is_paused: bool) {
        let Some(process) = self.process(id) else { return };
        if is_paused {
            self.inner.lock().paused.insert(id);
            pause(process.owner);
        } else {
            self.inner.lock().paused.remove(&id);
            resume(process.owner);
        }
    }

    pub fn paused(&self) -> BTreeSet<NodeId> {
        self.inner.lock().paused.clone()
    }

    pub fn process(&self, id: NodeId) -> Option<Process> {
        self.inner.lock().processes.get(&id).cloned()
    }

    pub fn processes(&self) -> Vec<Process> {
        self.inner.lock().processes.values().cloned().collect()
    }

    /// Returns the running member that considers itself leader and has the highest vote.
    pub fn leader(&self) -> Option<NodeId> {
        let processes = self.processes();
        let leading = processes.iter().map(Process::metrics);
        let leading = leading.filter(|metrics| metrics.state.is_leader());
        leading
            .max_by(|one, other| one.vote.partial_cmp(&other.vote).unwrap_or(std::cmp::Ordering::Equal))
            .map(|metrics| metrics.id)
    }

    pub fn with_links<T>(&self, change: impl FnOnce(&mut Links) -> T) -> T {
        change(&mut self.inner.lock().links)
    }

    pub(crate) fn sample_latency(&self, from: NodeId, to: NodeId) -> Option<Duration> {
        let inner = &mut *self.inner.lock();
        inner.links.sample_latency(from, to, &mut inner.random)
    }

    pub(crate) fn should_duplicate(&self) -> bool {
        let inner = &mut *self.inner.lock();
        inner.random.random_range(0..100) < inner.links.repeats
    }
}

/// Records an event each time the member becomes leader.
async fn watch_leadership(process: Process) {
    let mut metrics = process.raft.metrics();
    let mut previous_vote = None;
    loop {
        let current = metrics.borrow_watched().clone();
        let leader_vote = current.state.is_leader().then_some(current.vote);
        if let Some(vote) = leader_vote.filter(|vote| previous_vote != Some(*vote)) {
            process.record.add(Event::Leads {
                member: process.id,
                vote,
                committed: current.cluster_committed,
            });
            process.record.count("leaders");
        }
        previous_vote = leader_vote;
        if metrics.changed().await.is_err() {
            return;
        }
    }
}
