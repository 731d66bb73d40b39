//! Runs one simulation: starts a cluster, injects faults for a while, then clears them and waits for recovery.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use confman_replication::settings;
use rand::RngExt as _;

use crate::clients::{Client, setup_commands};
use crate::cluster::{Cluster, Process};
use crate::faults::{FaultInjector, clear_faults};
use crate::invariants::{FinalState, Violation};
use crate::model::{Event, StoredState};
use crate::record::Record;
use crate::runtime::{self, Owner, kill, new_owner, now, sleep, spawn_for, take_panics};

const CLIENTS: u64 = 4;
const SETUP_TIMEOUT: Duration = Duration::from_secs(20);
const RECOVERY_TIMEOUT: Duration = Duration::from_mins(1);
/// Log entries retained behind a snapshot. Small, so that leaders have to send snapshots.
const KEEP_ENTRIES: u64 = 5;

#[derive(Clone, Copy, Debug)]
pub struct Options {
    /// Determines every random choice.
    pub seed: u64,
    /// How long faults are injected, in simulated time.
    pub disturbed_for: Duration,
    /// Print every event to stderr.
    pub prints: bool,
}

#[derive(Clone, Debug)]
pub struct Report {
    pub seed: u64,
    pub violations: Vec<Violation>,
    pub faults: Vec<String>,
    pub counts: BTreeMap<&'static str, u64>,
    /// A hash of all events, equal for identical runs.
    pub trace: u64,
}

impl fmt::Display for Report {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(formatter, "seed {}", self.seed)?;
        for fault in &self.faults {
            writeln!(formatter, "  {fault}")?;
        }
        for (name, count) in &self.counts {
            writeln!(formatter, "  {count:>6} {name}")?;
        }
        for violation in &self.violations {
            writeln!(formatter, "  {violation}")?;
        }
        Ok(())
    }
}

pub fn run(options: Options) -> Report {
    let record = Record::new(options.prints);
    if let Err(stalled) = runtime::run(options.seed, simulate(record.clone(), options.disturbed_for)) {
        record.add(Event::Stuck(stalled.to_string()));
    }
    Report {
        seed: options.seed,
        violations: record.violations(),
        faults: record.faults(),
        counts: record.counts(),
        trace: record.trace(),
    }
}

/// Runs the scripted `scene` on a new cluster of `count` members without random faults, then waits for recovery.
/// Returns the scene's result (`None` if the simulation stalled) and any violations.
pub fn run_scenario<T, S>(count: u32, scene: impl FnOnce(Cluster) -> S + Send + 'static) -> (Option<T>, Vec<Violation>)
where
    T: Send + 'static,
    S: Future<Output = T> + Send + 'static,
{
    let record = Record::new(false);
    let recorded = record.clone();
    let result = runtime::run(u64::from(count), async move {
        let cluster = new_cluster(&record);
        if !bootstrap(&cluster, count).await {
            record.add(Event::Stuck("a new cluster is not ready in time".to_owned()));
        }
        let result = scene(cluster.clone()).await;
        recover(&cluster).await;
        check_final_state(&cluster);
        result
    });
    (result.ok(), recorded.violations())
}

fn new_cluster(record: &Record) -> Cluster {
    let config = settings::raft_config("sim", KEEP_ENTRIES, settings::RaftTiming::default()).expect("valid settings");
    Cluster::new(config, record.clone())
}

async fn simulate(record: Record, disturbed_for: Duration) {
    let cluster = new_cluster(&record);
    let count = if runtime::random().random_bool(0.5) { 3 } else { 5 };
    if bootstrap(&cluster, count).await {
        run_with_faults(&cluster, disturbed_for).await;
        recover(&cluster).await;
    } else {
        record.add(Event::Stuck("a new cluster is not ready in time".to_owned()));
    }
    check_final_state(&cluster);
}

/// Also creates the namespaces. Returns false on timeout.
async fn bootstrap(cluster: &Cluster, count: u32) -> bool {
    let addresses: Vec<String> = (0..count).map(|_| cluster.add_host().0).collect();
    for address in &addresses {
        cluster.start(address).await;
    }
    let Some(first) = cluster.processes().first().cloned() else {
        return false;
    };
    let members = cluster.initial_members();
    let raft = first.raft.clone();
    drop(spawn_for(first.owner, async move { raft.initialize(members).await }));
    let mut client = Client::new(cluster.clone(), 0);
    for command in setup_commands() {
        let deadline = now() + SETUP_TIMEOUT;
        while !matches!(client.write(command.clone()).await, Some(Ok(_))) {
            if now() > deadline {
                return false;
            }
        }
    }
    true
}

async fn run_with_faults(cluster: &Cluster, disturbed_for: Duration) {
    let clients = start_clients(cluster);
    let injector = new_owner();
    let new_injector = || FaultInjector::new(cluster.clone());
    drop(spawn_for(injector, new_injector().inject_network_faults()));
    drop(spawn_for(injector, new_injector().inject_member_faults()));
    let until = now() + disturbed_for;
    while now() < until {
        sleep(Duration::from_millis(100)).await;
        record_panics(cluster);
    }
    kill(injector);
    kill(clients);
}

fn start_clients(cluster: &Cluster) -> Owner {
    let owner = new_owner();
    for number in 1..=CLIENTS {
        drop(spawn_for(owner, Client::new(cluster.clone(), number).run()));
    }
    owner
}

fn record_panics(cluster: &Cluster) {
    for panicked in take_panics() {
        let owner = panicked.owner;
        let processes = cluster.processes();
        let member = processes.iter().find(|process| process.owner == owner);
        cluster.record.add(Event::Stopped {
            member: member.map_or(0, |process| process.id),
            reason: format!("it panicked: {}", panicked.message),
        });
    }
}

/// Clears all faults and waits until the cluster accepts writes and has converged.
async fn recover(cluster: &Cluster) {
    let started = now();
    let mut client = Client::new(cluster.clone(), CLIENTS + 1);
    let mut reason = "nothing was written".to_owned();
    while now() - started < RECOVERY_TIMEOUT {
        clear_faults(cluster).await;
        record_panics(cluster);
        if let Some(Ok(_)) = client.write_directly().await {
            sleep(Duration::from_secs(1)).await;
            match convergence_problem(cluster) {
                None => return,
                Some(found) => reason = found,
            }
        }
        sleep(Duration::from_millis(200)).await;
    }
    let detail = format!("not recovered after {} s: {reason}", RECOVERY_TIMEOUT.as_secs());
    cluster.record.add(Event::Stuck(detail));
}

/// Returns why the cluster has not converged yet, or `None` once it has.
fn convergence_problem(cluster: &Cluster) -> Option<String> {
    let Some(leader) = cluster.leader().and_then(|id| cluster.process(id)) else {
        return Some("nobody leads".to_owned());
    };
    let metrics = leader.metrics();
    let membership = metrics.committed_membership_config.membership();
    if membership.get_joint_config().len() > 1 {
        return Some("the membership is between two sets of voters".to_owned());
    }
    let committed = metrics.cluster_committed.map_or(0, |log_id| log_id.index);
    for (id, member) in membership.nodes() {
        let Some(process) = cluster.process(*id) else {
            return Some(format!("{id:x} at {} does not run and is a member", member.address));
        };
        let applied = process.state.lock().index();
        if applied < committed {
            return Some(format!("{id:x} has applied {applied} of {committed}"));
        }
        if membership.voter_ids().all(|voter| voter != *id) {
            return Some(format!("{id:x} does not vote yet"));
        }
    }
    None
}

fn check_final_state(cluster: &Cluster) {
    let log = cluster.record.log();
    let mut replay = StoredState::default();
    for entry in &log {
        replay.apply(entry);
    }
    cluster.record.count_many("entries committed", log.len() as u64);
    let state_of = |process: &Process| (process.id, process.state.lock().clone());
    let members = cluster.processes().iter().map(state_of).collect();
    cluster.record.check_final_state(&FinalState { log, replay, members });
}
