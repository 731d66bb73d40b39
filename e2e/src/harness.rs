//! Starts nodes and Kubernetes clusters, and talks to them as a user would.

pub mod console;
pub mod helm;
pub mod http;
pub(crate) mod images;
pub mod kubectl;
pub mod kubernetes;
pub mod nodes;
pub mod people;
pub(crate) mod prometheus;
pub mod release;
pub(crate) mod watcher;

pub(crate) use confman_launcher::certificates;
pub use confman_tidy::repository_root;
