//! Test support for `confman-core`: builders, an in-memory cluster, and random histories to run on it.

#![expect(clippy::missing_panics_doc, reason = "test support: a panic is how a test fails")]

pub mod acts;
pub mod alter;
pub mod builders;
pub mod calls;
pub mod capture;
pub mod files;
pub mod forge;
pub mod git_history;
pub mod history;
pub mod recording;
pub mod seeds;
pub mod sweeps;
pub mod verdicts;
pub mod versions;
pub mod world;
