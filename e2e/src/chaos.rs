//! Chaos testing: runs real nodes under load, injects faults (kills, pauses, partitions, disk failures, power cuts) and
//! checks the responses that clients received.
//!
//! `run` drives a run, `injector` injects the faults, and `oracle` checks the recorded `history`.

pub(crate) mod availability;
pub(crate) mod background_fault;
pub mod clients;
pub mod cluster;
pub mod fault;
pub(crate) mod final_state;
pub(crate) mod history;
pub(crate) mod injector;
pub(crate) mod monitor;
pub mod mutations;
pub(crate) mod network;
pub(crate) mod oracle;
pub(crate) mod publishers;
pub(crate) mod random;
pub(crate) mod replicas;
pub mod requests;
pub mod run;
pub mod sandbox;
pub(crate) mod tracer;
pub mod volume;
pub(crate) mod watchers;
