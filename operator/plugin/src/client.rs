//! Reaches a cluster as the caller: the Kubernetes API server through `connection`, and the nodes through `nodes`.
//! The other modules supply the route and the credentials, and resolve the cluster and the key that a command names.

mod api_server;
pub(crate) mod cluster;
pub(crate) mod connection;
pub(crate) mod credential;
mod known;
pub(crate) mod kubeconfig;
pub(crate) mod location;
pub(crate) mod login;
pub(crate) mod memo;
pub(crate) mod nodes;
mod port_forward;
mod proxy;
pub(crate) mod user;
pub(crate) mod version;
