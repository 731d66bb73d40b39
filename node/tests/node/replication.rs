//! Tests membership, failover and the agreement of replicas.

mod bootstrap;
pub(crate) mod catch_up;
mod cut_off;
mod divergence;
mod failover;
pub(crate) mod membership;
pub(crate) mod status;
#[cfg(target_os = "linux")]
mod wrong_clocks;
