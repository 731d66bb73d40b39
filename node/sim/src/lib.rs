//! Deterministic, single-threaded simulation of a Confman cluster.
//!
//! It runs the real openraft, replication decisions and state machine rules over simulated volumes, which lose unsynced
//! writes, and a simulated network, which delays, drops, duplicates and partitions. A seed determines every choice, so
//! any failure can be replayed. `run` is the entry point, and `invariants` lists what is checked.

pub mod clients;
pub mod cluster;
pub mod faults;
pub mod invariants;
pub mod model;
pub mod mutation;
pub mod reader;
pub mod record;
pub mod run;
pub mod runtime;
pub mod state;
pub mod volume;
pub mod writer;
