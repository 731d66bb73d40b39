//! Names from earlier releases, kept so that dependent crates still compile. Nothing in this workspace uses them.

#![allow(
    missing_docs,
    clippy::pedantic,
    clippy::wrong_self_convention,
    reason = "released signatures"
)]

pub(crate) mod cluster {
    pub use crate::cluster::membership as upkeep;
}
pub(crate) mod cluster_network {
    pub use crate::cluster::network::DeliveryError as Lost;
}
pub(crate) mod faults {
    pub use crate::faults::{FAULT_COUNTERS as FAULTS, FaultInjector as Faults, clear_faults as mend};
}
pub(crate) mod invariants {
    pub use crate::invariants::{FinalState as Ending, all_invariants as every_invariant};
}
pub(crate) mod root {
    pub use crate::{
        cluster::{membership as upkeep, network},
        mutation as planted,
    };
    pub use confman_replication::settings;
    pub mod types {
        pub use crate::{model::*, state::Raft};
    }
}
pub(crate) mod model {
    pub use crate::model::{
        Consistency as Freshness, EntryResult as Answer, KeyPath as Place, ProposalPayload as Proposed,
        ReadResult as Read, log_position as position_of,
    };
}
pub(crate) mod mutation {
    pub use crate::mutation::{Mutation as Mistake, enable_mutation as plant};
}
pub(crate) mod reader {
    pub use crate::model::{Consistency as Freshness, KeyPath as Place, ReadResult as Read};
}
pub(crate) mod record {
    pub use crate::model::AppliedEntry;
}
pub(crate) mod run {
    pub use crate::run::run_scenario as play;
}
pub(crate) mod runtime {
    pub use crate::runtime::{GLOBAL_OWNER as WORLD, StallError as Stalled, TaskPanic as Panicked};
}
pub(crate) mod state {
    pub use crate::{model::StoredState, state::SharedState as Visible};
}
pub(crate) mod volume {
    pub use crate::volume::LostWrites as Lost;
}
pub(crate) mod writer {
    pub use crate::writer::WriteOutcome as Attempt;
}

#[deprecated = "renamed; use the item that it forwards to"]
mod methods {
    use crate::clients::Client;
    use crate::cluster::Cluster;
    use crate::cluster::network::Links;
    use crate::faults::FaultInjector;
    use crate::invariants::FinalState;
    use crate::model::{KeyPath, Member, NodeId, ReadResult, StoredState};
    use crate::mutation::Mutation;
    use crate::record::Record;
    use crate::run::Report;
    use crate::state::{SharedState, StateMachine};
    use confman_replication::membership::VolumeInfo;
    use rand::rngs::SmallRng;
    use std::collections::BTreeMap;
    use std::time::Duration;

    impl Client {
        pub async fn work(self) {
            self.run().await;
        }
    }
    impl Cluster {
        pub fn add_place(&self) -> (String, NodeId) {
            self.add_host()
        }
        pub fn remove_place(&self, id: NodeId) {
            self.remove_host(id);
        }
        pub fn places(&self) -> BTreeMap<NodeId, String> {
            self.hosts()
        }
        pub fn everybody(&self) -> BTreeMap<NodeId, Member> {
            self.initial_members()
        }
        pub fn who_is_at(&self, address: &str) -> Option<VolumeInfo> {
            self.probe(address)
        }
    }
    impl FaultInjector {
        pub async fn disturb_members(self) {
            self.inject_member_faults().await;
        }
        pub async fn disturb_network(self) {
            self.inject_network_faults().await;
        }
    }
    impl Links {
        pub fn passage(&self, from: NodeId, to: NodeId, random: &mut SmallRng) -> Option<Duration> {
            self.sample_latency(from, to, random)
        }
    }
    impl Mutation {
        pub fn named(name: &str) -> Option<Self> {
            Self::from_name(name)
        }
    }
    impl ReadResult {
        pub fn of(state: &StoredState, key_path: &KeyPath) -> Self {
            Self::from_state(state, key_path)
        }
    }
    impl Record {
        pub fn end(&self, final_state: &FinalState) {
            self.check_final_state(final_state);
        }
    }
    impl Report {
        pub fn count(&self, name: &str) -> u64 {
            self.counts.get(name).copied().unwrap_or(0)
        }
    }
    impl StateMachine {
        pub fn visible(&self) -> SharedState {
            self.shared_state()
        }
    }
    impl StoredState {
        pub fn forget_calls(&mut self) {
            self.clear_idempotency_records();
        }
    }
}
