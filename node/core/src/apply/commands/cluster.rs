//! Handlers for the cluster-wide commands.

pub(super) mod compare_replicas;
pub(super) mod govern_cluster;
pub(super) mod initialise_cluster;
pub(super) mod raise_cluster_version;
pub(super) mod recover_admins;
pub(super) mod recover_cluster;
mod redate;
pub(super) mod reset_time;
