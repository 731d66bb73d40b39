//! DNS resolution of webhook hosts, done afresh for each attempt.

use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, ToSocketAddrs as _};
use std::sync::Arc;

use confman_core::webhook::WebhookHost;
use tokio::sync::Semaphore;

/// Maximum concurrent DNS lookups. A lookup that hangs in the system resolver occupies a thread regardless of any
/// timeout.
const MAX_CONCURRENT_LOOKUPS: usize = 16;

#[derive(Clone)]
pub enum DnsResolver {
    System(SystemResolver),
    /// A static table of host names, for tests.
    Fixed(BTreeMap<String, Vec<IpAddr>>),
}

/// The operating system's resolver, with bounded concurrency. Cheap to clone.
#[derive(Clone)]
pub struct SystemResolver {
    permits: Arc<Semaphore>,
}

impl DnsResolver {
    pub fn system() -> Self {
        Self::System(SystemResolver {
            permits: Arc::new(Semaphore::new(MAX_CONCURRENT_LOOKUPS)),
        })
    }

    /// Resolves `host` to its IP addresses. An unknown name yields an error or an empty list.
    pub async fn resolve(&self, host: WebhookHost<'_>) -> io::Result<Vec<IpAddr>> {
        match (host, self) {
            (WebhookHost::Address(address), _) => Ok(vec![address]),
            (WebhookHost::Name("localhost"), _) => Ok(vec![Ipv4Addr::LOCALHOST.into(), Ipv6Addr::LOCALHOST.into()]),
            (WebhookHost::Name(name), Self::System(resolver)) => resolver.resolve_absolute(name).await,
            (WebhookHost::Name(name), Self::Fixed(table)) => Ok(table.get(name).cloned().unwrap_or_default()),
        }
    }
}

impl SystemResolver {
    /// Resolves `name` as a fully qualified name. In a pod, search domains would otherwise let the owner of the
    /// Kubernetes namespace `com` hijack `example.com`.
    async fn resolve_absolute(&self, name: &str) -> io::Result<Vec<IpAddr>> {
        let permit = Arc::clone(&self.permits)
            .acquire_owned()
            .await
            .map_err(io::Error::other)?;
        let absolute = format!("{name}.");
        let lookup = tokio::task::spawn_blocking(move || {
            // Hold the permit until the thread finishes, even if the caller stops waiting.
            let _permit = permit;
            let found = (absolute.as_str(), 0).to_socket_addrs()?;
            Ok(found.map(|address| address.ip()).collect())
        });
        lookup.await.map_err(io::Error::other)?
    }
}
