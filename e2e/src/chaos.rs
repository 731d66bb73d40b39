//! Chaos: real nodes under load that are killed, stopped, cut off and unplugged, and a judge of what their clients were told.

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
