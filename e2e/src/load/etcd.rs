//! A local etcd cluster on the loopback address, and a gRPC client for the two compared operations, put and range.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use bytes::Bytes;
use confman_launcher::ports::ReservedPort;
use http::uri::PathAndQuery;
use tonic::client::Grpc;
use tonic::transport::{Channel, Endpoint};
use tonic_prost::ProstCodec;

use super::Workload;
use super::drive::Client;
use super::http::Operation;
use confman_launcher::processes::Process;

/// Connections to each etcd process; clients share them, as etcd's own benchmark does.
pub(crate) const CONNECTIONS: usize = 8;
const START_TIMEOUT: Duration = Duration::from_secs(30);
const FIRST_WRITE: Workload = Workload {
    operation: Operation::Put,
    keys: 1,
    value_bytes: 20,
};

/// A running etcd cluster; dropping it kills the processes.
#[derive(Debug)]
pub(crate) struct LocalEtcd {
    processes: Vec<Process>,
    channels: Vec<Channel>,
}

impl LocalEtcd {
    /// Starts `count` processes with fsync on, and waits until they accept a write.
    pub(crate) async fn start(binary: &Path, dir: &Path, count: usize) -> anyhow::Result<Self> {
        std::fs::create_dir_all(dir).with_context(|| format!("create {}", dir.display()))?;
        let ports = ReservedPort::several(count * 2)?;
        let urls: Vec<String> = ports.iter().map(|port| format!("http://{}", port.address())).collect();
        let (client_urls, peer_urls) = urls.split_at(count);
        let peers: Vec<_> = peer_urls
            .iter()
            .enumerate()
            .map(|(index, url)| format!("e{index}={url}"))
            .collect();
        let mut processes = Vec::new();
        for (index, (client_url, peer_url)) in client_urls.iter().zip(peer_urls).enumerate() {
            let mut command = Command::new(binary);
            command
                .args(["--name", &format!("e{index}")])
                .arg("--data-dir")
                .arg(dir.join(format!("data-{index}")))
                .args(["--listen-client-urls", client_url])
                .args(["--advertise-client-urls", client_url])
                .args(["--listen-peer-urls", peer_url])
                .args(["--initial-advertise-peer-urls", peer_url])
                .args(["--initial-cluster", &peers.join(","), "--initial-cluster-state", "new"])
                .args(["--log-level", "error"]);
            let process = Process::start(&format!("etcd-{index}"), &mut command, dir);
            processes.push(process.context("start etcd, which `make etcd` builds")?);
        }
        let endpoints: Vec<_> = client_urls.iter().cycle().take(count * CONNECTIONS).collect();
        let channels = endpoints
            .iter()
            .map(|url| Ok(Endpoint::from_shared((*url).clone())?.tcp_nodelay(true).connect_lazy()))
            .collect::<anyhow::Result<_>>()?;
        let mut started = Self { processes, channels };
        started.wait_until_writable().await?;
        Ok(started)
    }

    async fn wait_until_writable(&mut self) -> anyhow::Result<()> {
        let deadline = Instant::now() + START_TIMEOUT;
        for index in 0..self.processes.len() {
            let mut client = self.client(index, FIRST_WRITE);
            while let Err(error) = client.call(0).await {
                self.processes.iter_mut().try_for_each(Process::expect_running)?;
                anyhow::ensure!(Instant::now() < deadline, "etcd accepts no write: {error:#}");
                tokio::time::sleep(Duration::from_millis(50)).await;
            }
        }
        Ok(())
    }

    pub(crate) fn client(&self, index: usize, work: Workload) -> EtcdClient {
        EtcdClient {
            grpc: Grpc::new(self.channels[index % self.channels.len()].clone()),
            work,
            reads_all: false,
        }
    }

    pub(crate) fn processes(&self) -> &[Process] {
        &self.processes
    }
}

/// Path of the etcd binary that `make etcd` builds from `e2e/bench/etcd`.
pub(crate) fn default_binary() -> PathBuf {
    let home = std::env::var_os("HOME").map_or_default(PathBuf::from);
    home.join(".cache/confman/etcd/etcd")
}

#[derive(Debug)]
pub(crate) struct EtcdClient {
    grpc: Grpc<Channel>,
    work: Workload,
    reads_all: bool,
}

impl EtcdClient {
    /// Makes each request read all keys as one range.
    #[must_use]
    pub(crate) fn with_range_reads(self) -> Self {
        Self {
            reads_all: true,
            ..self
        }
    }
}

impl Client for EtcdClient {
    async fn call(&mut self, sequence: u64) -> anyhow::Result<()> {
        let key = Bytes::from(super::key(sequence, self.work.keys));
        self.grpc.ready().await.context("etcd is not ready")?;
        if self.work.operation == Operation::Put {
            let value = Bytes::from(super::value(sequence, self.work.value_bytes));
            let codec = ProstCodec::<PutRequest, PutResponse>::default();
            let path = PathAndQuery::from_static("/etcdserverpb.KV/Put");
            self.grpc
                .unary(tonic::Request::new(PutRequest { key, value }), path, codec)
                .await?;
            return Ok(());
        }
        let serializable = self.work.operation == Operation::GetStale;
        let (key, range_end, count) = if self.reads_all {
            (Bytes::from_static(b"key-"), Bytes::from_static(b"key."), self.work.keys)
        } else {
            (key, Bytes::new(), 1)
        };
        let codec = ProstCodec::<RangeRequest, RangeResponse>::default();
        let path = PathAndQuery::from_static("/etcdserverpb.KV/Range");
        let request = RangeRequest {
            key,
            range_end,
            serializable,
        };
        let response = self.grpc.unary(tonic::Request::new(request), path, codec).await?;
        anyhow::ensure!(u64::try_from(response.get_ref().count) == Ok(count), "etcd lacks a key");
        Ok(())
    }
}

#[derive(Clone, PartialEq, prost::Message)]
struct PutRequest {
    #[prost(bytes = "bytes", tag = "1")]
    key: Bytes,
    #[prost(bytes = "bytes", tag = "2")]
    value: Bytes,
}

#[derive(Clone, PartialEq, prost::Message)]
struct PutResponse {}

#[derive(Clone, PartialEq, prost::Message)]
struct RangeRequest {
    #[prost(bytes = "bytes", tag = "1")]
    key: Bytes,
    #[prost(bytes = "bytes", tag = "2")]
    range_end: Bytes,
    #[prost(bool, tag = "7")]
    serializable: bool,
}

#[derive(Clone, PartialEq, prost::Message)]
struct RangeResponse {
    #[prost(message, repeated, tag = "2")]
    kvs: Vec<KeyValue>,
    #[prost(int64, tag = "4")]
    count: i64,
}

#[derive(Clone, PartialEq, prost::Message)]
struct KeyValue {
    #[prost(bytes = "bytes", tag = "5")]
    value: Bytes,
}
