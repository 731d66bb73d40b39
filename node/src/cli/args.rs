//! Command line; every option of `run` can come from the environment too.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use clap::builder::RangedU64ValueParser;
use clap::{Parser, Subcommand};
use confman_api::limits;
use confman_core::digest::Digest;
use confman_core::ids::{ClusterId, NamespacePath, Timestamp};
use confman_core::webhook::Network;

use crate::auth::service_accounts::KeyDiscovery;
use crate::raft::Pace;
use crate::tasks::backup::Destination;
use crate::tasks::webhooks;
use crate::tasks::webhooks::address::AddressRules;
#[doc(hidden)]
pub use crate::telemetry::logs::LogFormat;

/// One node of a Confman cluster.
#[derive(Debug, Parser)]
#[command(name = "confman-node", version, about)]
pub struct Args {
    /// What to do.
    #[command(subcommand)]
    pub command: Command,
}

/// What the program can do.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Run a node of a cluster.
    Run(Box<RunArgs>),
    /// Try Confman: one node on this machine's loopback, without TLS, in a temporary folder.
    Dev(DevArgs),
    /// Make, issue, list and revoke API keys.
    Keys(KeysArgs),
    /// Work on exports of the audit trail.
    Audit(AuditArgs),
    /// List the backups at a place.
    Backups(BackupsArgs),
    /// Make the volume of a new cluster's first node from a backup.
    Restore(RestoreArgs),
    /// Make the volume of a node, whose cluster has lost its majority for ever, that of a new cluster's first node.
    Recover(RecoverArgs),
    /// Ask a node on this machine for its health; the exit status is the answer.
    Healthcheck(HealthcheckArgs),
}

/// Options of `run`.
#[derive(Clone, Debug, clap::Args)]
pub struct RunArgs {
    /// Folder of this node's volume.
    #[arg(long, env = "CONFMAN_DATA_DIR")]
    pub data_dir: PathBuf,
    /// Where clients are served: plain HTTP, or TLS with `--http-tls-dir`. In every address, 0.0.0.0 covers IPv4 and IPv6.
    #[arg(long, env = "CONFMAN_HTTP_ADDRESS", default_value = "0.0.0.0:8080")]
    pub http_address: SocketAddr,
    /// Where the operator is served: TLS with the courier's certificate.
    #[arg(long, env = "CONFMAN_INTERNAL_ADDRESS", default_value = "0.0.0.0:8444")]
    pub internal_address: SocketAddr,
    /// Where peers are served: TLS with the nodes' certificates.
    #[arg(long, env = "CONFMAN_PEER_ADDRESS", default_value = "0.0.0.0:8445")]
    pub peer_address: SocketAddr,
    /// Where Prometheus is served.
    #[arg(long, env = "CONFMAN_METRICS_ADDRESS", default_value = "0.0.0.0:9090")]
    pub metrics_address: SocketAddr,
    /// Where peers reach this node, `host:port`; its certificate must carry the host.
    #[arg(long, env = "CONFMAN_ADVERTISE")]
    pub advertise: String,
    /// Folder with `ca.crt`, and certificate and key of this node. They are read again when they change.
    #[arg(long, env = "CONFMAN_TLS_DIR")]
    pub tls_dir: PathBuf,
    /// Name of this node's files in it, `NAME.crt` and `NAME.key`, where one folder has those of several.
    #[arg(long, env = "CONFMAN_TLS_NAME", default_value = "tls")]
    pub tls_name: String,
    /// Folder with `tls.crt` and `tls.key` of the clients' port; without it that is plain HTTP and nobody can log in with a
    /// client certificate.
    #[arg(long, env = "CONFMAN_HTTP_TLS_DIR")]
    pub http_tls_dir: Option<PathBuf>,
    /// Failed logins from one address before its invalid credentials get 429. Valid ones are never throttled.
    #[arg(long, env = "CONFMAN_LOGIN_FAILURES", default_value_t = default_login_failures())]
    pub login_failures: u32,
    /// Networks of the reverse proxies whose `X-Forwarded-For` names the client, e.g. `10.0.8.0/24`; comma-separated.
    #[arg(long, env = "CONFMAN_TRUSTED_PROXIES", value_delimiter = ',')]
    pub trusted_proxies: Vec<Network>,
    /// Open client connections, besides those that carry a stream or long poll.
    #[arg(long, env = "CONFMAN_MAX_CONNECTIONS", default_value_t = limits::CONNECTIONS.value, value_parser = count(2))]
    pub max_connections: usize,
    /// Open connections of one address; by default as many as it leaves free. Trusted proxies and sidecars are exempt.
    #[arg(long, env = "CONFMAN_MAX_CONNECTIONS_PER_ADDRESS", value_parser = count(1))]
    pub max_connections_per_address: Option<usize>,
    /// Concurrent streams and long polls.
    #[arg(long, env = "CONFMAN_MAX_WATCHES", default_value_t = limits::WATCHES.value, value_parser = count(2))]
    pub max_watches: usize,
    /// Concurrent streams and long polls of one principal, such as all pods of a `ServiceAccount`.
    #[arg(long, env = "CONFMAN_MAX_WATCHES_PER_PRINCIPAL", default_value_t = limits::WATCHES_OF_ONE.value, value_parser = count(1))]
    pub max_watches_per_principal: usize,
    /// Folder with one file an API key, named like it, holding `sha256:<hex>` of its text.
    #[arg(long, env = "CONFMAN_API_KEYS_DIR")]
    pub api_keys_dir: PathBuf,
    /// Folder with `issuer` and `jwks` of the Kubernetes whose service accounts log in with their tokens (audience `confman`), unless
    /// the cluster's identity names one. It is read again when it changes.
    #[arg(long, env = "CONFMAN_SERVICE_ACCOUNT_ISSUER_DIR")]
    pub service_account_issuer_dir: Option<PathBuf>,
    /// Which such issuer is asked, by OIDC discovery, about signing keys that are not in that folder.
    #[arg(long, env = "CONFMAN_SERVICE_ACCOUNT_KEY_DISCOVERY", value_enum, default_value_t)]
    pub service_account_key_discovery: KeyDiscovery,
    /// File with the one-use token; may be absent once the cluster exists.
    #[arg(long, env = "CONFMAN_BOOTSTRAP_TOKEN_FILE")]
    pub bootstrap_token_file: Option<PathBuf>,
    /// File with the keys that seal secrets, lines of `NAME:BASE64` of 32 bytes; the first seals, all open. The same on
    /// every node. It is read again when it changes.
    #[arg(long, env = "CONFMAN_SEALING_KEYS")]
    pub sealing_keys: Option<PathBuf>,
    /// UID of the `ConfmanCluster`.
    #[arg(long, env = "CONFMAN_CLUSTER_ID", value_parser = ClusterId::parse)]
    pub cluster_id: ClusterId,
    /// Bytes of log since the last snapshot that trigger the next.
    #[arg(long, env = "CONFMAN_SNAPSHOT_LOG_BYTES", default_value_t = 64 << 20)]
    pub snapshot_log_bytes: u64,
    /// Most entries that stay in the log behind a snapshot, for members that lag; as many bytes as four snapshots apart at most.
    #[arg(long, env = "CONFMAN_KEEP_LOG_ENTRIES", default_value_t = 200_000)]
    pub keep_log_entries: u64,
    /// Milliseconds between two heartbeats of a leader, 50 to 1000; the same on every node.
    #[arg(long, env = "CONFMAN_HEARTBEAT_MILLISECONDS", default_value_t = Pace::default().heartbeat,
        value_parser = clap::value_parser!(u64).range(50..=1000))]
    pub heartbeat_milliseconds: u64,
    /// Shortest election timeout in milliseconds, 100 to 10000 and at least twice the heartbeat; the longest is 7/4 of it. A leader that
    /// is silent for the sum of both is replaced.
    #[arg(long, env = "CONFMAN_ELECTION_TIMEOUT_MILLISECONDS", default_value_t = Pace::default().election_timeout,
        value_parser = clap::value_parser!(u64).range(100..=10_000))]
    pub election_timeout_milliseconds: u64,
    /// Bytes of the volume that stay free, an eighth of a small volume at most; below, writes are refused.
    #[arg(long, env = "CONFMAN_DISK_RESERVE_BYTES", default_value_t = default_disk_reserve_bytes())]
    pub disk_reserve_bytes: u64,
    /// Seconds between two comparisons of what the members have come to; one that differs stops.
    #[arg(long, env = "CONFMAN_COMPARE_INTERVAL_SECONDS", default_value_t = DEFAULT_COMPARE_INTERVAL.as_secs())]
    pub compare_interval_seconds: u64,
    /// Seconds that every member must have run a new version before what is new in it is used; so long they can go back.
    #[arg(long, env = "CONFMAN_ROLLBACK_WINDOW_SECONDS", default_value_t = DEFAULT_ROLLBACK_WINDOW.as_secs())]
    pub rollback_window_seconds: u64,
    /// Where backups go, and when.
    #[command(flatten)]
    pub backup: BackupArgs,
    /// How webhooks are sent.
    #[command(flatten)]
    pub webhooks: WebhookArgs,
    /// How it logs.
    #[command(flatten)]
    pub log: LogArgs,
}

/// Options of backups, see `docs/operations/backup-and-recovery.md`.
#[derive(Clone, Debug, clap::Args)]
pub struct BackupArgs {
    /// Where backups go: `file:///FOLDER`, `s3://BUCKET/PREFIX`, `gs://BUCKET/PREFIX` or
    /// `az://CONTAINER@ACCOUNT.blob.core.windows.net/PREFIX`. Credentials come from `AWS_…`, `GOOGLE_…` or `AZURE_…`, or from workload
    /// identity. Without it there are none.
    #[arg(long, env = "CONFMAN_BACKUP_URL", value_parser = Destination::parse)]
    pub backup_url: Option<Destination>,
    /// Seconds between two backups, which the leader takes; 0 takes them on demand only.
    #[arg(long, env = "CONFMAN_BACKUP_INTERVAL_SECONDS", default_value_t = 24 * 60 * 60)]
    pub backup_interval_seconds: u64,
    /// How many backups are kept.
    #[arg(long, env = "CONFMAN_BACKUP_KEEP", default_value_t = 7)]
    pub backup_keep: usize,
}

/// Options of webhooks, see `docs/guides/webhooks.md`.
#[derive(Clone, Debug, clap::Args)]
pub struct WebhookArgs {
    /// Folder with the files of webhook secrets; without it no webhook is sent.
    #[arg(long, env = "CONFMAN_WEBHOOK_SECRETS_DIR")]
    pub webhook_secrets_dir: Option<PathBuf>,
    /// Internal networks that webhooks may connect to, e.g. `10.96.0.10/32`; with commas between.
    #[arg(long, env = "CONFMAN_WEBHOOK_ALLOW", value_delimiter = ',')]
    pub webhook_allow: Vec<Network>,
    /// Public networks of the own cluster, which webhooks may not connect to; with commas between.
    #[arg(long, env = "CONFMAN_WEBHOOK_OWN_NETWORKS", value_delimiter = ',')]
    pub webhook_own_networks: Vec<Network>,
    /// PEM file with the CAs that vouch for receivers, instead of the system's.
    #[arg(long, env = "CONFMAN_WEBHOOK_CA_FILE")]
    pub webhook_ca_file: Option<PathBuf>,
    /// Where people reach the nodes, such as `https://confman.example.com`. Slack and Teams messages link to the console there.
    #[arg(long, env = "CONFMAN_CONSOLE_URL", value_parser = webhooks::payload::console_origin)]
    pub console_url: Option<String>,
}

impl WebhookArgs {
    /// The options; loopback is open in `dev` alone.
    pub fn options(self, allow_loopback: bool) -> webhooks::Options {
        webhooks::Options {
            secrets_folder: self.webhook_secrets_dir,
            addresses: AddressRules {
                allowed: self.webhook_allow,
                own: self.webhook_own_networks,
                allow_loopback,
            },
            ca_file: self.webhook_ca_file,
            console_url: self.console_url,
        }
    }
}

/// Options of `dev`.
#[derive(Clone, Debug, clap::Args)]
pub struct DevArgs {
    /// Keep the data in this folder instead of a temporary one.
    #[arg(long, env = "CONFMAN_DATA_DIR")]
    pub data_dir: Option<PathBuf>,
    /// Port on 127.0.0.1; 0 takes any free one.
    #[arg(long, default_value_t = 8080)]
    pub port: u16,
    /// Add sample namespaces, values and a pending request, unless /payments exists.
    #[arg(long)]
    pub samples: bool,
    /// How webhooks are sent; to this machine too.
    #[command(flatten)]
    pub webhooks: WebhookArgs,
    /// How it logs.
    #[command(flatten)]
    pub log: LogArgs,
}

/// How the program logs; what it logs is said by `CONFMAN_LOG`.
#[derive(Clone, Copy, Debug, clap::Args)]
pub struct LogArgs {
    /// Form of the log; text for a terminal and JSON otherwise when not given.
    #[arg(long, env = "CONFMAN_LOG_FORMAT")]
    pub log_format: Option<LogFormat>,
}

/// Options of `backups`.
#[derive(Clone, Debug, clap::Args)]
pub struct BackupsArgs {
    /// Where the backups are: a `file://`, `s3://`, `gs://` or `az://` URL, as for `run`.
    #[arg(long, env = "CONFMAN_BACKUP_URL", value_parser = Destination::parse)]
    pub backup_url: Destination,
    /// Restore each of them into this folder, check it, and take it away again. That needs room for the largest.
    #[arg(long, value_name = "FOLDER")]
    pub verify_in: Option<PathBuf>,
}

/// What `restore` and `recover` make.
#[derive(Clone, Debug, clap::Args)]
pub struct NewClusterArgs {
    /// Folder of the volume. No node may run on it.
    #[arg(long, env = "CONFMAN_DATA_DIR")]
    pub data_dir: PathBuf,
    /// Id of the new cluster: another than that of the old one, so that what is left of that cannot mix with it.
    #[arg(long, env = "CONFMAN_CLUSTER_ID", value_parser = ClusterId::parse)]
    pub cluster_id: ClusterId,
    /// Where peers reach the first node, `host:port`.
    #[arg(long, env = "CONFMAN_ADVERTISE")]
    pub advertise: String,
    /// File with a JSON list of public keys that sign stamps where the new cluster is: it believes them besides those that the old one
    /// knew. Without it a cluster that is made on another Kubernetes refuses what is declared there.
    #[arg(long, env = "CONFMAN_STAMP_KEYS")]
    pub stamp_keys: Option<PathBuf>,
    /// How it logs.
    #[command(flatten)]
    pub log: LogArgs,
}

/// Options of `restore`.
#[derive(Clone, Debug, clap::Args)]
pub struct RestoreArgs {
    /// Where the backups are: a `file://`, `s3://`, `gs://` or `az://` URL, as for `run`.
    #[arg(long, env = "CONFMAN_BACKUP_URL", value_parser = Destination::parse)]
    pub backup_url: Destination,
    /// Name of the backup; the newest if not given.
    #[arg(long)]
    pub backup: Option<String>,
    /// Cluster whose backup it is, where there are several.
    #[arg(long, value_parser = ClusterId::parse)]
    pub from_cluster_id: Option<ClusterId>,
    /// Restore everything up to this log index, and nothing after it; all of the backup if not given.
    #[arg(long)]
    pub at_index: Option<u64>,
    /// For an init container that every node has: restore only where peers reach the node at this address, into an empty
    /// volume, and while the one-use token is there; otherwise do nothing.
    #[arg(long, value_name = "HOST:PORT", requires = "bootstrap_token_file")]
    pub once_at: Option<String>,
    /// File with the one-use token of the new cluster.
    #[arg(long, env = "CONFMAN_BOOTSTRAP_TOKEN_FILE")]
    pub bootstrap_token_file: Option<PathBuf>,
    /// What is made.
    #[command(flatten)]
    pub new: NewClusterArgs,
}

/// Options of `recover`.
#[derive(Clone, Debug, clap::Args)]
pub struct RecoverArgs {
    /// Id of the cluster that is lost, as a proof that this is the right volume.
    #[arg(long, value_parser = ClusterId::parse)]
    pub lost_cluster_id: ClusterId,
    /// Say how far the log of the volume goes, and change nothing.
    #[arg(long)]
    pub inspect: bool,
    /// For an init container that every node has: recover once, where peers reach the node at this address. Elsewhere move away
    /// what the volume has of the lost cluster, so that the node begins anew.
    #[arg(long, value_name = "HOST:PORT")]
    pub once_at: Option<String>,
    /// What is made.
    #[command(flatten)]
    pub new: NewClusterArgs,
}

/// Options of `keys`.
#[derive(Clone, Debug, clap::Args)]
pub struct KeysArgs {
    /// What to do.
    #[command(subcommand)]
    pub command: KeysCommand,
}

/// What `keys` can do.
#[derive(Clone, Debug, Subcommand)]
pub enum KeysCommand {
    /// Print a new key, and what its file must hold.
    Generate {
        /// Environment in the key, e.g. `prod`.
        #[arg(long, default_value = "prod", value_parser = parse_environment)]
        environment: String,
    },
    /// Read a key from standard input and print what its file must hold.
    Hash,
    /// Have the cluster issue a key, and print it; it is shown nowhere else.
    Issue(IssueArgs),
    /// List the keys of the cluster that may be revoked with the key in use.
    List(ServerArgs),
    /// End a key of the cluster at once.
    Revoke {
        /// Its name.
        name: String,
        /// Which cluster.
        #[command(flatten)]
        server: ServerArgs,
    },
}

/// How a cluster is reached by `keys`.
#[derive(Clone, Debug, clap::Args)]
pub struct ServerArgs {
    /// Address of a node, or several with commas between.
    #[arg(
        long,
        env = "CONFMAN_SERVER",
        value_delimiter = ',',
        default_value = "http://127.0.0.1:8080"
    )]
    pub server: Vec<String>,
    /// File with the API key to act with.
    #[arg(long, env = "CONFMAN_API_KEY_FILE")]
    pub api_key_file: PathBuf,
    /// PEM file with the CAs of an https address.
    #[arg(long, env = "CONFMAN_CA_FILE")]
    pub ca_file: Option<PathBuf>,
}

/// Options of `keys issue`.
#[derive(Clone, Debug, clap::Args)]
pub struct IssueArgs {
    /// Name of the new key, never used before.
    pub name: String,
    /// Environment in the key, e.g. `prod`.
    #[arg(long, default_value = "prod", value_parser = parse_environment)]
    pub environment: String,
    /// Only for this config namespace and those below it.
    #[arg(long, value_parser = NamespacePath::parse)]
    pub namespace: Option<NamespacePath>,
    /// Only for reading.
    #[arg(long)]
    pub read_only: bool,
    /// When it ends, e.g. `2027-01-01T00:00:00Z`.
    #[arg(long, value_parser = parse_time)]
    pub expires_at: Option<Timestamp>,
    /// Which cluster.
    #[command(flatten)]
    pub server: ServerArgs,
}

/// A head that was noted earlier and kept where who can write the export cannot: so many events, the last with this hash.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Anchor {
    /// Number of events; at least one.
    pub count: u64,
    /// Hash of the last of them.
    pub hash: Digest,
}

impl Anchor {
    /// Parses `COUNT:sha256:HEX`.
    ///
    /// # Errors
    /// What it must look like.
    pub fn parse(text: &str) -> Result<Self, String> {
        let parts = text.split_once(':');
        let parsed = parts.and_then(|(count, hash)| {
            let count = count.parse().ok().filter(|count| *count > 0)?;
            let hash = Digest::parse(hash).ok()?;
            Some(Self { count, hash })
        });
        parsed.ok_or_else(|| "a head is COUNT:sha256:HEX, with a count of at least 1 and 64 hex digits".to_owned())
    }
}

/// Options of `audit`.
#[derive(Clone, Debug, clap::Args)]
pub struct AuditArgs {
    /// What to do.
    #[command(subcommand)]
    pub command: AuditCommand,
}

/// What `audit` can do.
#[derive(Clone, Debug, Subcommand)]
pub enum AuditCommand {
    /// Verify an export: status 1 and the line at fault if an event was altered, dropped, inserted or moved, or the end
    /// is missing.
    Verify {
        /// The export (JSON lines), or `-` for standard input.
        file: PathBuf,
        /// `COUNT:sha256:HEX` of an earlier export, kept elsewhere: event COUNT must still have this hash.
        #[arg(long, value_parser = Anchor::parse)]
        head: Option<Anchor>,
    },
}

/// Options of `healthcheck`.
#[derive(Clone, Debug, clap::Args)]
pub struct HealthcheckArgs {
    /// Address of the node's HTTP port.
    #[arg(long, default_value = "127.0.0.1:8080")]
    pub address: SocketAddr,
    /// Ask whether the node is ready, not only alive.
    #[arg(long)]
    pub ready: bool,
}

/// [`confman_api::limits::LOGIN_FAILURES`] as an option has it.
pub fn default_login_failures() -> u32 {
    u32::try_from(limits::LOGIN_FAILURES.value).unwrap_or(u32::MAX)
}

/// Time in which an upgrade can be taken back.
pub const DEFAULT_ROLLBACK_WINDOW: Duration = Duration::from_hours(1);

/// Time between two comparisons of the replicas.
pub const DEFAULT_COMPARE_INTERVAL: Duration = Duration::from_mins(1);

/// What a volume of the usual size keeps back: minutes of writes, and a snapshot of a small state.
pub const fn default_disk_reserve_bytes() -> u64 {
    256 << 20
}

fn count(least: u64) -> RangedU64ValueParser<usize> {
    RangedU64ValueParser::new().range(least..=1_000_000)
}

fn parse_time(text: &str) -> Result<Timestamp, String> {
    Timestamp::try_from(text.to_owned()).map_err(|error| error.to_string())
}

fn parse_environment(text: &str) -> Result<String, String> {
    let is_word =
        (1..=16).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-');
    is_word
        .then(|| text.to_owned())
        .ok_or_else(|| "an environment has 1 to 16 letters, digits or dashes".to_owned())
}
