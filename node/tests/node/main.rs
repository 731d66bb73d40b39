//! Integration tests that run nodes as real processes over real sockets.
//!
//! `harness` builds on `confman-launcher`; every other module tests one topic.

mod access;
mod api;
mod approval;
mod compatibility;
mod delivery;
mod harness;
mod inheritance;
mod observability;
mod replication;
mod storage;
mod validation;
