//! The addresses and settings that every node is started with.

use std::ffi::OsString;
use std::fmt::Display;
use std::net::{Ipv4Addr, UdpSocket};
use std::path::PathBuf;
use std::sync::LazyLock;
use std::sync::atomic::{AtomicU32, Ordering};

/// The default HTTP, internal, peer and metrics ports.
pub const DEFAULT_PORTS: [u16; 4] = [8080, 8444, 8445, 9090];

/// A `/24` within `127.0.0.0/8` that no other test, in any process, gets until this is dropped. Its servers can
/// therefore use fixed ports, and restart on them.
#[derive(Debug)]
pub struct LoopbackNetwork {
    prefix: [u8; 2],
    /// Bound to one address of the network, which only one socket can be.
    _lock: UdpSocket,
}

impl LoopbackNetwork {
    /// Counts up from a random start, to stay clear of the nodes that a killed test left behind.
    pub fn reserve() -> Self {
        const LOCK_PORT: u16 = 8446;
        const ATTEMPTS: usize = 1000;
        static NEXT: LazyLock<AtomicU32> = LazyLock::new(|| AtomicU32::new(uuid::Uuid::new_v4().as_fields().0 >> 1));
        let reserved = (0..ATTEMPTS).find_map(|_| {
            let [.., high, low] = (NEXT.fetch_add(1, Ordering::Relaxed) % (200 << 8)).to_be_bytes();
            let prefix = [20 + high, low];
            let lock = UdpSocket::bind((Ipv4Addr::new(127, prefix[0], prefix[1], 1), LOCK_PORT)).ok()?;
            Some(Self { prefix, _lock: lock })
        });
        reserved.expect("addresses in 127.0.0.0/8 can be bound")
    }

    pub fn ip(&self, ordinal: u8) -> Ipv4Addr {
        Ipv4Addr::new(127, self.prefix[0], self.prefix[1], ordinal + 1)
    }
}

/// A node's listen addresses, each as `host:port`.
#[derive(Clone, Debug)]
pub struct Addresses {
    pub http: String,
    pub internal: String,
    pub peer: String,
    pub metrics: String,
}

impl Addresses {
    /// `ports` are in the order of the fields.
    pub fn new(host: impl Display, ports: [u16; 4]) -> Self {
        let [http, internal, peer, metrics] = ports.map(|port| format!("{host}:{port}"));
        Self {
            http,
            internal,
            peer,
            metrics,
        }
    }

    pub fn internal_url(&self) -> String {
        format!("https://{}", self.internal)
    }
}

/// The settings that every member of a cluster needs.
#[derive(Debug)]
pub struct NodeConfig<'a> {
    pub cluster_id: &'a str,
    pub addresses: &'a Addresses,
    pub data_dir: PathBuf,
    pub tls_dir: PathBuf,
    pub api_keys_dir: PathBuf,
    pub bootstrap_token_file: PathBuf,
}

impl NodeConfig<'_> {
    /// The settings as flags of `confman-node run`.
    pub fn into_flags(self) -> impl Iterator<Item = OsString> {
        let settings = self.into_settings().into_iter();
        settings.flat_map(|(name, value)| [format!("--{name}").into(), value])
    }

    /// The settings as environment variables, which the other subcommands read too, as in a pod.
    pub fn into_env(self) -> [(String, OsString); 10] {
        let variable = |name: &str| format!("CONFMAN_{}", name.to_uppercase().replace('-', "_"));
        self.into_settings().map(|(name, value)| (variable(name), value))
    }

    fn into_settings(self) -> [(&'static str, OsString); 10] {
        [
            ("data-dir", self.data_dir.into()),
            ("http-address", (&self.addresses.http).into()),
            ("internal-address", (&self.addresses.internal).into()),
            ("peer-address", (&self.addresses.peer).into()),
            ("metrics-address", (&self.addresses.metrics).into()),
            ("advertise", (&self.addresses.peer).into()),
            ("cluster-id", self.cluster_id.into()),
            ("tls-dir", self.tls_dir.into()),
            ("api-keys-dir", self.api_keys_dir.into()),
            ("bootstrap-token-file", self.bootstrap_token_file.into()),
        ]
    }
}
