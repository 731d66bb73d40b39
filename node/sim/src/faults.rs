//! Fault injection. Two tasks run until killed: one injects network faults, the other member faults.

mod members;
mod network;

use std::collections::BTreeSet;

use rand::RngExt as _;
use rand::rngs::SmallRng;

use crate::cluster::Cluster;
use crate::model::{Event, NodeId};
use crate::runtime;

pub use members::clear_faults;

pub const FAULT_COUNTERS: [&str; 19] = [
    "fault: partition",
    "fault: one-way cut",
    "fault: bridge",
    "fault: delay",
    "fault: loss",
    "fault: repeats",
    "fault: crash",
    "fault: crash in an election",
    "fault: bridge restarted",
    "fault: power cut",
    "fault: pause",
    "fault: slow sync",
    "fault: clock jump",
    "fault: snapshot and purge",
    "fault: leader transfer",
    "fault: member added",
    "fault: member removed",
    "fault: volume lost",
    "fault: entry damaged",
];

/// Injects faults until it is dropped or killed.
pub struct FaultInjector {
    cluster: Cluster,
    random: SmallRng,
    /// The member whose volume is lost or about to be. No second volume is lost until this member is replaced.
    lost_member: Option<NodeId>,
}

impl FaultInjector {
    pub fn new(cluster: Cluster) -> Self {
        Self {
            cluster,
            random: runtime::random(),
            lost_member: None,
        }
    }

    fn record_fault(&self, fault: &'static str, detail: &str) {
        self.cluster.record.count(fault);
        let detail = format!("{} {detail}", fault.trim_start_matches("fault: "));
        self.cluster.record.add(Event::Fault(detail));
    }

    fn shuffled_members(&mut self) -> Vec<NodeId> {
        let mut ids: Vec<_> = self.cluster.processes().iter().map(|process| process.id).collect();
        for last in (1..ids.len()).rev() {
            ids.swap(last, self.random.random_range(0..=last));
        }
        ids
    }

    /// Picks a running member, with a bias towards the leader.
    fn pick_target(&mut self) -> Option<NodeId> {
        let leader = self.cluster.leader();
        let shuffled = self.shuffled_members();
        leader
            .filter(|_| self.random.random_bool(0.4))
            .or_else(|| shuffled.first().copied())
    }
}

fn format_ids(ids: impl IntoIterator<Item = NodeId>) -> String {
    let names: BTreeSet<String> = ids.into_iter().map(|id| format!("{id:x}")).collect();
    names.into_iter().collect::<Vec<_>>().join(" ")
}
