//! Tests released versions and the protocols of other systems.

mod azure;
mod consul;
pub(crate) mod released;
mod spring;
mod upgrades;
