//! Starts `confman-node` processes for the node's tests, the operator's tests and `e2e`: their addresses, certificates,
//! settings and logs. Each of the three bootstraps its cluster in its own way.
#![expect(clippy::missing_panics_doc, reason = "test support fails the test by panicking")]

pub mod certificates;
pub mod node;
pub mod ports;
pub mod processes;
pub mod timer;
pub mod wait;
