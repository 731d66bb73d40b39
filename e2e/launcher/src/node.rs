//! The addresses and settings that every node is started with.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fmt::Display;
use std::net::{Ipv4Addr, SocketAddr, TcpListener, UdpSocket};
use std::ops::Range;
use std::path::PathBuf;
use std::sync::atomic::{AtomicU16, Ordering};
use std::sync::{LazyLock, Mutex, PoisonError};

/// The default HTTP, internal, peer and metrics ports.
pub const DEFAULT_PORTS: [u16; 4] = [8080, 8444, 8445, 9090];

/// Loopback addresses that no other test, in any process, gets until this is dropped. Its servers can therefore restart
/// on them.
///
/// On Linux this is a `/24` within `127.0.0.0/8`. macOS configures only `127.0.0.1`, so there it is a block of that
/// address's ports. Setting `CONFMAN_TEST_SINGLE_LOOPBACK` chooses a block of ports on any system.
#[derive(Debug)]
pub struct LoopbackNetwork {
    reservation: Reservation,
    /// Bound to one address of the reservation, which only one socket can be.
    _lock: UdpSocket,
}

#[derive(Debug)]
enum Reservation {
    Subnet([u8; 2]),
    Ports(Mutex<PortBlock>),
}

impl LoopbackNetwork {
    /// Counts up from a random start, to stay clear of the nodes that a killed test left behind.
    pub fn reserve() -> Self {
        const ATTEMPTS: usize = 1000;
        static NEXT: LazyLock<AtomicU16> = LazyLock::new(|| AtomicU16::new(uuid::Uuid::new_v4().as_fields().1));
        let mut numbers = (0..ATTEMPTS).map(|_| NEXT.fetch_add(1, Ordering::Relaxed));
        let reserved = if cfg!(target_os = "linux") && std::env::var_os("CONFMAN_TEST_SINGLE_LOOPBACK").is_none() {
            numbers.find_map(Self::reserve_subnet)
        } else {
            numbers.find_map(Self::reserve_ports)
        };
        reserved.expect("loopback addresses can be bound")
    }

    fn reserve_subnet(number: u16) -> Option<Self> {
        const LOCK_PORT: u16 = 8446;
        let [high, low] = (number % (200 << 8)).to_be_bytes();
        let prefix = [20 + high, low];
        Some(Self {
            reservation: Reservation::Subnet(prefix),
            _lock: UdpSocket::bind((Ipv4Addr::new(127, prefix[0], prefix[1], 1), LOCK_PORT)).ok()?,
        })
    }

    fn reserve_ports(number: u16) -> Option<Self> {
        // The blocks lie below the ephemeral ports and those of the local Kubernetes.
        const FIRST_PORT: u16 = 10_000;
        const BLOCKS: u16 = 100;
        const BLOCK_SIZE: u16 = 100;
        let first = FIRST_PORT + (number % BLOCKS) * BLOCK_SIZE;
        let block = PortBlock {
            unused: first..first + BLOCK_SIZE,
            assigned: BTreeMap::new(),
        };
        Some(Self {
            reservation: Reservation::Ports(Mutex::new(block)),
            _lock: UdpSocket::bind((Ipv4Addr::LOCALHOST, first)).ok()?,
        })
    }

    /// Hosts may share their IP address, so a server must listen on [`Self::address`].
    pub fn ip(&self, ordinal: u8) -> Ipv4Addr {
        match self.reservation {
            Reservation::Subnet(prefix) => Ipv4Addr::new(127, prefix[0], prefix[1], ordinal + 1),
            Reservation::Ports(_) => Ipv4Addr::LOCALHOST,
        }
    }

    /// The address that stands for `port` of host `ordinal`. It is the same on every call.
    pub fn address(&self, ordinal: u8, port: u16) -> SocketAddr {
        let port = match &self.reservation {
            Reservation::Subnet(_) => port,
            Reservation::Ports(block) => block
                .lock()
                .unwrap_or_else(PoisonError::into_inner)
                .assign(ordinal, port),
        };
        (self.ip(ordinal), port).into()
    }

    /// Like [`Self::address`], for the four ports of a node.
    pub fn node_addresses(&self, ordinal: u8, ports: [u16; 4]) -> Addresses {
        Addresses::new(self.ip(ordinal), ports.map(|port| self.address(ordinal, port).port()))
    }
}

#[derive(Debug)]
struct PortBlock {
    unused: Range<u16>,
    assigned: BTreeMap<(u8, u16), u16>,
}

impl PortBlock {
    /// Skips the ports on which other programs already listen.
    fn assign(&mut self, ordinal: u8, port: u16) -> u16 {
        let is_free = |candidate: &u16| TcpListener::bind((Ipv4Addr::LOCALHOST, *candidate)).is_ok();
        let entry = self.assigned.entry((ordinal, port));
        *entry.or_insert_with(|| self.unused.find(is_free).expect("the block has a free port"))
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
