//! Chaos testing: runs real nodes under load, injects faults (kills, pauses, partitions, disk failures, power cuts) and
//! checks the responses that clients received.
//!
//! `run` drives a run, `injector` injects the faults, and `oracle` checks the recorded `history`.

pub mod availability;
pub mod background_fault;
pub mod clients;
pub mod cluster;
pub mod fault;
pub mod final_state;
pub mod history;
pub mod injector;
pub mod monitor;
pub mod mutations;
pub mod network;
pub mod oracle;
pub mod publishers;
pub mod random;
pub mod replicas;
pub mod requests;
pub mod run;
pub mod sandbox;
pub mod tracer;
pub mod volume;
pub mod watchers;
pub use crate::compat::chaos::*;
