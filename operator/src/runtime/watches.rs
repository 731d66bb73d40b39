//! How the API server is watched. Each watch begins again after half a minute, so that one whose connection has frozen is not waited
//! for, and one that fails holds the others of its controller up for two seconds only.

use std::sync::Arc;
use std::time::Duration;

pub use crate::compat::in_runtime_watches::*;
use kube::runtime::reflector::ObjectRef;
use kube::runtime::utils::Backoff;
use kube::runtime::watcher;
use kube::{Client, Config, Resource};

/// The API server ends a watch after this.
const WATCH_TIMEOUT_SECONDS: u32 = 30;
/// Nothing at all is heard of a connection for so long: it is given up, and so is a list that does not come.
const READ_TIMEOUT: Duration = Duration::from_secs(40);
/// Pause of a controller after one of its watches has failed.
const WATCH_RETRY_DELAY: Duration = Duration::from_secs(2);

/// A client for watches and their lists.
pub fn client(config: &Config) -> kube::Result<Client> {
    let mut config = config.clone();
    config.connect_timeout = Some(Duration::from_secs(5));
    config.read_timeout = Some(READ_TIMEOUT);
    Client::try_from(config)
}

/// How a kind is watched.
pub fn config() -> watcher::Config {
    watcher::Config::default().timeout(WATCH_TIMEOUT_SECONDS)
}

/// References to `objects`, by which a controller is triggered.
pub(crate) fn object_refs<K: Resource<DynamicType = ()>>(objects: &[Arc<K>]) -> Vec<ObjectRef<K>> {
    objects.iter().map(|object| ObjectRef::from_obj(&**object)).collect()
}

/// The same pause after every failure: kube's own grows to half a minute, for all watches of a controller.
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
