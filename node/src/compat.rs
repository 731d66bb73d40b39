//! Names from releases 0.1.0 and 0.2.0, kept so that dependent crates still compile. Nothing in this workspace uses them.

#![allow(missing_docs, clippy::pedantic, clippy::wrong_self_convention, reason = "released signatures")]

pub(crate) mod raft { pub use crate::raft::RaftTiming as Pace; }
pub(crate) mod raft_propose { pub use crate::raft::propose::WriteResult as Answered; }
