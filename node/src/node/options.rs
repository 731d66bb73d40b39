//! What a node is started with.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use confman_core::ids::ClusterId;

use crate::auth::service_accounts::KeyDiscovery;
use crate::budget::MemoryBudget;
use crate::egress::EgressProxy;
use crate::net::proxies::TrustedProxies;
use crate::net::serve::connections::ConnectionLimits;
use crate::net::tls::TlsDirectory;
use crate::raft::RaftTiming;
use crate::tasks::backup::Destination;
use crate::tasks::watch::WatchLimits;

/// Where the API keys come from.
#[derive(Clone, Debug)]
pub enum ApiKeySource {
    /// A mounted Secret.
    Folder(PathBuf),
    /// Exactly these: name and text.
    Fixed(Vec<(String, String)>),
}

/// Options of a node.
#[derive(Clone, Debug)]
pub struct NodeOptions {
    /// Folder of its volume.
    pub data_dir: PathBuf,
    /// Port for clients.
    pub http_address: SocketAddr,
    /// Port for the operator; none where nobody may be courier.
    pub internal_address: Option<SocketAddr>,
    /// Port for peers.
    pub peer_address: SocketAddr,
    /// Port for Prometheus.
    pub metrics_address: SocketAddr,
    /// Where peers reach it, `host:port`; none for the bound peer address.
    pub advertised: Option<String>,
    /// Its certificate towards peers and operator; none only for a single node on its own loopback.
    pub tls: Option<TlsDirectory>,
    /// Folder with the certificate of the public port; none: plain HTTP.
    pub http_tls_dir: Option<PathBuf>,
    /// API keys.
    pub api_keys: ApiKeySource,
    /// Folder that names the issuer of service accounts, and may be absent; none: only the cluster's identity does.
    pub service_account_issuer_dir: Option<PathBuf>,
    /// Whether that issuer is asked about keys that are not in the folder.
    pub service_account_key_discovery: KeyDiscovery,
    /// The proxy for issuer keys and webhooks.
    pub egress_proxy: Option<EgressProxy>,
    /// File with the keys that seal secrets.
    pub sealing_keys: Option<PathBuf>,
    /// Failed logins that an address may have at once before it is slowed.
    pub login_failures: u32,
    /// Proxies in front of the port for clients.
    pub trusted_proxies: TrustedProxies,
    /// Connections of the port for clients.
    pub connection_limits: ConnectionLimits,
    /// Streams and long polls.
    pub watch_limits: WatchLimits,
    /// File with the one-use token.
    pub bootstrap_token_file: Option<PathBuf>,
    /// The cluster it is made for.
    pub cluster_id: ClusterId,
    /// Bytes of log since the last snapshot that trigger the next.
    pub snapshot_log_bytes: u64,
    /// Entries that stay in the log behind a snapshot.
    pub keep_log_entries: u64,
    /// How soon a silent leader is replaced; the same on every node.
    pub pace: RaftTiming,
    /// Bytes of the volume that stay free: writes are refused before they would be used.
    pub disk_reserve_bytes: u64,
    /// Time between two comparisons of the replicas.
    pub compare_interval: Duration,
    /// Time that every member must have run a new version of the program before the cluster uses what is new in it: so long
    /// they can go back.
    pub rollback_window: Duration,
    /// Where backups go; none, and there are none.
    pub backup_destination: Option<Destination>,
    /// Time between two backups; zero, and they are taken on demand only.
    pub backup_interval: Duration,
    /// How many backups are kept.
    pub backup_keep: usize,
    /// How webhooks are sent.
    pub webhooks: crate::tasks::webhooks::Options,
    /// Bounds bodies and rendered views; `store` should come from it too.
    pub memory: MemoryBudget,
    /// Sizes of the store.
    pub store: confman_store::Options,
}
