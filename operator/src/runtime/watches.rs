//! Watch settings for the controllers. Each watch restarts every 30 s, so that a frozen connection is noticed, and a
//! failed watch pauses its controller's other watches for only 2 s.

use std::sync::Arc;
use std::time::Duration;

pub use crate::compat::in_runtime_watches::*;
use kube::runtime::reflector::ObjectRef;
use kube::runtime::utils::Backoff;
use kube::runtime::watcher;
use kube::{Client, Config, Resource};

/// Server-side timeout of a watch.
const WATCH_TIMEOUT_SECONDS: u32 = 30;
/// Server-side timeout of a watch of `ConfigMap`s, of which each Kubernetes namespace has its own.
pub(crate) const CONFIG_MAP_WATCH_SECONDS: u32 = 120;
/// A watch or list is abandoned after receiving no data for this much longer than the server-side timeout.
const READ_MARGIN: Duration = Duration::from_secs(10);
/// How long a controller pauses after one of its watches fails.
const WATCH_RETRY_DELAY: Duration = Duration::from_secs(2);

/// Builds the client for watches and their initial lists.
pub fn build_client(config: &Config) -> kube::Result<Client> {
    build_client_for(config, WATCH_TIMEOUT_SECONDS)
}

/// Builds a client for watches that the server ends after `watch_seconds`.
pub(crate) fn build_client_for(config: &Config, watch_seconds: u32) -> kube::Result<Client> {
    let mut config = config.clone();
    config.connect_timeout = Some(Duration::from_secs(5));
    config.read_timeout = Some(Duration::from_secs(watch_seconds.into()) + READ_MARGIN);
    Client::try_from(config)
}

pub fn config() -> watcher::Config {
    watcher::Config::default().timeout(WATCH_TIMEOUT_SECONDS)
}

pub(crate) fn object_refs<K: Resource<DynamicType = ()>>(objects: &[Arc<K>]) -> Vec<ObjectRef<K>> {
    objects.iter().map(|object| ObjectRef::from_obj(&**object)).collect()
}

/// A constant watch backoff. The default in kube grows to 30 s, and pauses all watches of a controller.
pub struct ConstantBackoff;

impl Iterator for ConstantBackoff {
    type Item = Duration;

    fn next(&mut self) -> Option<Duration> {
        Some(WATCH_RETRY_DELAY)
    }
}

impl Backoff for ConstantBackoff {
    fn reset(&mut self) {}
}
