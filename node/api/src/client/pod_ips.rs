//! Resolves the host names of nodes from what Kubernetes says about their pods. DNS caches keep the old address of a
//! restarted pod for half a minute.

use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use reqwest::dns::{Addrs, Name, Resolve, Resolving};

/// An address that is not recorded again within this time gives way to DNS.
const LIFETIME: Duration = Duration::from_mins(2);

/// The IP addresses of pods by host name, for [`OperatorClient::with_pod_ips`](super::OperatorClient::with_pod_ips).
/// Clones share the addresses. Other names are resolved through DNS.
#[derive(Clone, Debug, Default)]
pub struct PodIps(Arc<Mutex<BTreeMap<String, Entry>>>);

#[derive(Debug)]
struct Entry {
    ip: Option<IpAddr>,
    recorded_at: Instant,
}

impl PodIps {
    /// Records the address of the pod `host`, or that it has none. DNS is not asked in either case, since it would
    /// cache a missing name too.
    pub fn record(&self, host: String, ip: Option<IpAddr>) {
        let recorded_at = Instant::now();
        self.current_entries().insert(host, Entry { ip, recorded_at });
    }

    fn current_entries(&self) -> MutexGuard<'_, BTreeMap<String, Entry>> {
        let mut entries = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        entries.retain(|_, entry| entry.recorded_at.elapsed() < LIFETIME);
        entries
    }

    async fn lookup(&self, host: &str) -> io::Result<Vec<SocketAddr>> {
        let recorded = self.current_entries().get(host).map(|entry| entry.ip);
        // The URL's port replaces the port 0.
        match recorded {
            Some(Some(ip)) => Ok(vec![SocketAddr::new(ip, 0)]),
            Some(None) => Err(io::Error::other("the pod has no IP address")),
            None => Ok(tokio::net::lookup_host((host, 0)).await?.collect()),
        }
    }
}

/// Keeps reqwest's trait out of the public API.
pub(super) struct Resolver(pub(super) PodIps);

impl Resolve for Resolver {
    fn resolve(&self, name: Name) -> Resolving {
        let pod_ips = self.0.clone();
        Box::pin(async move {
            let addresses: Addrs = Box::new(pod_ips.lookup(name.as_str()).await?.into_iter());
            Ok(addresses)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn recorded_address_replaces_dns() {
        let (pod_ips, ip) = (PodIps::default(), IpAddr::from([127, 0, 0, 7]));
        let from_dns = pod_ips.lookup("localhost").await.expect("it resolves");
        assert!(from_dns.iter().all(|address| address.ip() != ip));
        pod_ips.record("localhost".to_owned(), Some(ip));
        assert_eq!(pod_ips.lookup("localhost").await.expect("it is known")[0].ip(), ip);
        pod_ips.record("localhost".to_owned(), None);
        assert!(pod_ips.lookup("localhost").await.is_err());
    }
}
