//! Runs `confman-node` processes in place of a cluster's pods, using the Secrets that the operator created.

use std::collections::BTreeMap;
use std::fs::File;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicU16, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use confman_operator::courier::{AddressOverride, NodeAddress};
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::Secret;
use kube::{Api, Client};

use crate::wait::eventually;

/// The addresses, files and processes of one test's nodes. Cheap to clone; dropping the last clone kills the processes.
#[derive(Clone)]
pub struct LocalNodes {
    inner: Arc<Inner>,
}

struct Inner {
    network: [u8; 2],
    port: u16,
    count: u8,
    spare_ports: AtomicU16,
    directory: tempfile::TempDir,
    running: Mutex<BTreeMap<u8, Child>>,
}

impl LocalNodes {
    /// Reserves addresses for `count` nodes, without starting any.
    pub fn new(count: u8) -> Self {
        let unique = *uuid::Uuid::new_v4().as_bytes();
        let inner = Inner {
            network: [20 + unique[0] % 200, unique[1]],
            // Below the ephemeral range, and above the ports where a server is likely to listen on all addresses.
            port: 10_000 + u16::from_be_bytes([unique[2], unique[3]]) % 20_000,
            count,
            spare_ports: AtomicU16::new(0),
            directory: tempfile::tempdir().expect("a temporary folder"),
            running: Mutex::default(),
        };
        Self { inner: Arc::new(inner) }
    }

    /// The number of nodes that have an address, whether or not they run.
    pub fn count(&self) -> u8 {
        self.inner.count
    }

    fn ip(&self, ordinal: u8) -> Ipv4Addr {
        let [first, second] = self.inner.network;
        Ipv4Addr::new(127, first, second, ordinal + 1)
    }

    /// A new address in this test's own loopback network. Probing for a free port is not safe: a process that another test forks
    /// meanwhile keeps the probe's socket open until it calls exec.
    pub fn spare_address(&self) -> SocketAddr {
        let offset = self.inner.spare_ports.fetch_add(1, Ordering::Relaxed);
        (self.ip(253), self.inner.port + offset).into()
    }

    /// Returns the client address of node `ordinal`.
    pub fn http_address(&self, ordinal: u8) -> SocketAddr {
        (self.ip(ordinal), self.inner.port).into()
    }

    pub fn http_url(&self, ordinal: u8) -> String {
        format!("http://{}", self.http_address(ordinal))
    }

    /// Returns the node addresses that the operator should use instead of pod DNS names.
    pub fn address_overrides(&self, namespace: &str, cluster: &str) -> AddressOverride {
        let port = self.inner.port;
        let node = |ordinal| NodeAddress {
            pod: format!("{cluster}-{ordinal}"),
            courier_url: format!("https://{}:{}", self.ip(ordinal), port + 1),
            peer_address: format!("{}:{}", self.ip(ordinal), port + 2),
        };
        AddressOverride {
            cluster: format!("{namespace}/{cluster}"),
            nodes: (0..self.inner.count).map(node).collect(),
        }
    }

    /// Waits for the cluster's Secrets, then writes those that its pods mount to the nodes' directory, like a kubelet.
    pub async fn mount_secrets(&self, client: &Client, namespace: &str, cluster: &str) {
        let (sets, secrets) = (
            Api::<StatefulSet>::namespaced(client.clone(), namespace),
            Api::<Secret>::namespaced(client.clone(), namespace),
        );
        // The operator creates the StatefulSet after the Secrets, and real pods would start only after that.
        let set = eventually("the StatefulSet and the nodes' Secret", async || {
            let set = sets.get_opt(cluster).await.ok().flatten();
            let nodes = secrets.get_opt(&format!("{cluster}-nodes")).await.ok().flatten();
            nodes.and(set).ok_or("not yet")
        })
        .await;
        let pod = set.spec.and_then(|spec| spec.template.spec);
        for volume in pod.into_iter().flat_map(|pod| pod.volumes.unwrap_or_default()) {
            let Some(source) = volume.secret else { continue };
            let name = source.secret_name.unwrap_or_default();
            let found = secrets.get_opt(&name).await.expect("Secrets can be read");
            let mut secret = found.unwrap_or_default();
            if let Some(items) = source.items {
                let entries = secret.data.take().unwrap_or_default();
                let chosen = items
                    .into_iter()
                    .filter_map(|item| Some((item.path, entries.get(&item.key)?.clone())));
                secret.data = Some(chosen.collect());
            }
            self.mount(&secret, &volume.name);
        }
    }

    /// Starts node `ordinal` as a member of the cluster with this ID.
    pub fn start(&self, ordinal: u8, cluster_id: &str) {
        let child = self.command(ordinal, cluster_id).arg("run").spawn();
        self.running().insert(ordinal, child.expect("the node can be started"));
    }

    /// Runs an init container command of node `ordinal` to completion, and returns whether it succeeded.
    pub fn run_init_container(&self, ordinal: u8, cluster_id: &str, arguments: &[String]) -> bool {
        let status = self.command(ordinal, cluster_id).args(arguments).status();
        status.expect("the program can be run").success()
    }

    /// Sends SIGTERM to a node and waits for it to exit.
    pub fn stop(&self, ordinal: u8) {
        let Some(mut child) = self.running().remove(&ordinal) else {
            return;
        };
        let status = Command::new("kill").arg(child.id().to_string()).status();
        status.expect("kill can be run");
        child.wait().expect("it ends");
    }

    /// Deletes the data directory of a stopped node.
    pub fn wipe_volume(&self, ordinal: u8) {
        let _ = std::fs::remove_dir_all(self.path(&format!("data-{ordinal}")));
    }

    /// Kills every node and wipes its volume.
    pub fn reset(&self) {
        self.inner.kill_all();
        (0..self.inner.count).for_each(|ordinal| self.wipe_volume(ordinal));
    }

    fn running(&self) -> MutexGuard<'_, BTreeMap<u8, Child>> {
        self.inner.running.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn path(&self, name: &str) -> PathBuf {
        self.inner.directory.path().join(name)
    }

    /// Returns everything that node `ordinal` has logged so far.
    pub fn log(&self, ordinal: u8) -> String {
        std::fs::read_to_string(self.path(&format!("log-{ordinal}"))).unwrap_or_default()
    }

    /// Writes the entries of `secret` into `directory`, as a kubelet does when they change.
    pub fn mount(&self, secret: &Secret, directory: &str) {
        let directory = self.path(directory);
        std::fs::create_dir_all(&directory).expect("the folder can be made");
        for (name, bytes) in secret.data.iter().flatten() {
            // Replace the file atomically, like a kubelet, because a node may be reading it.
            let staged = directory.with_extension(name);
            std::fs::write(&staged, &bytes.0).expect("the entry can be written");
            std::fs::rename(staged, directory.join(name)).expect("the entry can be put into its place");
        }
    }

    fn command(&self, ordinal: u8, cluster_id: &str) -> Command {
        let (ip, port) = (self.ip(ordinal), self.inner.port);
        let (internal, peer, metrics) = (port + 1, port + 2, port + 3);
        let log = self.path(&format!("log-{ordinal}"));
        let log = File::options()
            .create(true)
            .append(true)
            .open(log)
            .expect("a log can be made");
        let mut command = Command::new(node_binary());
        command
            .env_remove("CONFMAN_LOG")
            .env("CONFMAN_DATA_DIR", self.path(&format!("data-{ordinal}")))
            .env("CONFMAN_HTTP_ADDRESS", format!("{ip}:{port}"))
            .env("CONFMAN_INTERNAL_ADDRESS", format!("{ip}:{internal}"))
            .env("CONFMAN_PEER_ADDRESS", format!("{ip}:{peer}"))
            .env("CONFMAN_METRICS_ADDRESS", format!("{ip}:{metrics}"))
            .env("CONFMAN_ADVERTISE", format!("{ip}:{peer}"))
            .env("CONFMAN_TLS_DIR", self.path("tls"))
            .env("CONFMAN_TLS_NAME", format!("demo-{ordinal}"))
            .env("CONFMAN_API_KEYS_DIR", self.path("api-keys"))
            .env("CONFMAN_BOOTSTRAP_TOKEN_FILE", self.path("bootstrap/token"))
            .env("CONFMAN_CLUSTER_ID", cluster_id)
            .stdin(Stdio::null())
            .stderr(log);
        for (directory, variable, value_path) in [
            ("sealing", "CONFMAN_SEALING_KEYS", "sealing/keys"),
            ("http-tls", "CONFMAN_HTTP_TLS_DIR", "http-tls"),
        ] {
            if self.path(directory).exists() {
                command.env(variable, self.path(value_path));
            }
        }
        command
    }
}

impl Inner {
    fn kill_all(&self) {
        let running = std::mem::take(&mut *self.running.lock().unwrap_or_else(PoisonError::into_inner));
        for mut child in running.into_values() {
            let _ = child.kill();
            let _ = child.wait();
        }
    }
}

impl Drop for Inner {
    fn drop(&mut self) {
        self.kill_all();
        if !std::thread::panicking() {
            return;
        }
        for ordinal in 0..self.count {
            let log = std::fs::read_to_string(self.directory.path().join(format!("log-{ordinal}"))).unwrap_or_default();
            let lines: Vec<_> = log.lines().collect();
            let end = lines[lines.len().saturating_sub(15)..].join("\n");
            eprintln!("--- end of node {ordinal} ---\n{end}");
        }
    }
}

/// Returns the path of `confman-node`, which Cargo builds into the directory above the test binary.
fn node_binary() -> PathBuf {
    let test_binary = std::env::current_exe().expect("this program has a path");
    let directory = test_binary.parent().and_then(Path::parent).expect("target/debug/deps");
    let binary = directory.join("confman-node");
    assert!(
        binary.exists(),
        "{} is missing: build it with `cargo build -p confman-node`",
        binary.display()
    );
    binary
}
