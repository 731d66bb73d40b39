//! Command-line arguments. Every option of `run` can also be set through an environment variable.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use clap::builder::{ArgPredicate, RangedU64ValueParser};
use clap::{Parser, Subcommand};
use confman_api::limits;
use confman_core::digest::Digest;
use confman_core::ids::{ClusterId, NamespacePath, Timestamp};
use confman_core::principal::Principal;
use confman_core::webhook::Network;

use crate::auth::service_accounts::KeyDiscovery;
use crate::raft::RaftTiming;
use crate::tasks::backup::{BackupUrl, Location};
use crate::tasks::webhooks;
use crate::tasks::webhooks::address::AddressRules;
use crate::telemetry::logs;

/// One node of a Confman cluster.
#[derive(Debug, Parser)]
#[command(name = "confman-node", version, about)]
pub struct Args {
    /// The subcommand to run.
    #[command(subcommand)]
    pub command: Command,
}

/// The subcommands of `confman-node`.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Run a node of a cluster.
    Run(Box<RunArgs>),
    /// Run a single development node on loopback, without TLS, in a temporary directory.
    Dev(DevArgs),
    /// Generate, issue, list and revoke API keys.
    Keys(KeysArgs),
    /// Verify exports of the audit log.
    Audit(AuditArgs),
    /// List and verify backups.
    Backups(BackupsArgs),
    /// Restore a backup into the data directory of a new cluster's first node.
    Restore(RestoreArgs),
    /// Recover from permanent quorum loss: start a new cluster from this node's data.
    Recover(RecoverArgs),
    /// Add root admins when too few are left to approve that. Run it next to a running node. It applies after three
    /// days, unless a root admin rejects it.
    RecoverAdmins(RecoverAdminsArgs),
    /// Check the health of a local node. Exits with 0 if it is healthy.
    Healthcheck(HealthcheckArgs),
}

/// Options of `recover-admins`.
#[derive(Clone, Debug, clap::Args)]
pub struct RecoverAdminsArgs {
    /// Data directory of the running node.
    #[arg(long, env = "CONFMAN_DATA_DIR")]
    pub data_dir: PathBuf,
    /// A person or group to make root admin, such as `user:ada`. Repeat it for each. If the cluster has an owner, a single
    /// person replaces the owner.
    #[arg(long = "admin", value_name = "SUBJECT", required = true, value_parser = Principal::parse)]
    pub admins: Vec<Principal>,
    /// Who asks and why. Root admins see it, and the audit log records it.
    #[arg(long)]
    pub reason: String,
}

/// Options of `run`.
#[derive(Clone, Debug, clap::Args)]
pub struct RunArgs {
    /// Data directory of this node.
    #[arg(long, env = "CONFMAN_DATA_DIR")]
    pub data_dir: PathBuf,
    /// Listen address of the HTTP API; TLS with `--http-tls-dir`. In every listen address, 0.0.0.0 covers IPv4 and
    /// IPv6.
    #[arg(long, env = "CONFMAN_HTTP_ADDRESS", default_value = "0.0.0.0:8080")]
    pub http_address: SocketAddr,
    /// Listen address for the operator (mutual TLS).
    #[arg(long, env = "CONFMAN_INTERNAL_ADDRESS", default_value = "0.0.0.0:8444")]
    pub internal_address: SocketAddr,
    /// Listen address for Raft peers (mutual TLS).
    #[arg(long, env = "CONFMAN_PEER_ADDRESS", default_value = "0.0.0.0:8445")]
    pub peer_address: SocketAddr,
    /// Listen address for Prometheus metrics.
    #[arg(long, env = "CONFMAN_METRICS_ADDRESS", default_value = "0.0.0.0:9090")]
    pub metrics_address: SocketAddr,
    /// Address at which peers reach this node, as `host:port`. Its certificate must include the host.
    #[arg(long, env = "CONFMAN_ADVERTISE")]
    pub advertise: String,
    /// Directory with `ca.crt` and this node's certificate and key. Reloaded on change.
    #[arg(long, env = "CONFMAN_TLS_DIR")]
    pub tls_dir: PathBuf,
    /// Base name of this node's `NAME.crt` and `NAME.key`, if several nodes share `--tls-dir`.
    #[arg(long, env = "CONFMAN_TLS_NAME", default_value = "tls")]
    pub tls_name: String,
    /// Directory with `tls.crt` and `tls.key` for `--http-address`. Without it, that port serves plain HTTP and accepts
    /// no client certificates.
    #[arg(long, env = "CONFMAN_HTTP_TLS_DIR")]
    pub http_tls_dir: Option<PathBuf>,
    /// Directory with `tls.crt` and `tls.key` for a second port that serves the HTTP API over TLS. Both ports share all
    /// limits. Reloaded on change.
    #[arg(long, env = "CONFMAN_HTTPS_TLS_DIR")]
    pub https_tls_dir: Option<PathBuf>,
    /// Listen address of that second port. Without `--https-tls-dir` it stays closed.
    #[arg(long, env = "CONFMAN_HTTPS_ADDRESS", default_value = "0.0.0.0:8443")]
    pub https_address: SocketAddr,
    /// Failed logins from one address before its invalid credentials get 429. Valid credentials still work.
    #[arg(long, env = "CONFMAN_LOGIN_FAILURES", default_value_t = default_login_failures())]
    pub login_failures: u32,
    /// Comma-separated CIDRs of the reverse proxies whose `X-Forwarded-For` header is trusted, such as `10.0.8.0/24`.
    #[arg(long, env = "CONFMAN_TRUSTED_PROXIES", value_delimiter = ',')]
    pub trusted_proxies: Vec<Network>,
    /// Maximum client connections, not counting those that carry a stream or long poll.
    #[arg(long, env = "CONFMAN_MAX_CONNECTIONS", default_value_t = limits::CONNECTIONS.value, value_parser = count_parser(2))]
    pub max_connections: usize,
    /// Maximum connections from one address. Trusted proxies and sidecars are exempt. Default: as many as remain free.
    #[arg(long, env = "CONFMAN_MAX_CONNECTIONS_PER_ADDRESS", value_parser = count_parser(1))]
    pub max_connections_per_address: Option<usize>,
    /// Maximum concurrent streams and long polls. Default: 16 per MiB of the memory limit, at most 16384.
    #[arg(long, env = "CONFMAN_MAX_WATCHES", value_parser = count_parser(2))]
    pub max_watches: Option<usize>,
    /// Maximum concurrent streams and long polls of one principal, such as all pods of a `ServiceAccount`. Default: three
    /// quarters of `--max-watches`.
    #[arg(long, env = "CONFMAN_MAX_WATCHES_PER_PRINCIPAL", value_parser = count_parser(1))]
    pub max_watches_per_principal: Option<usize>,
    /// Memory in bytes that request bodies, storage and caches are sized for, between 256 MiB and 8 GiB. Default: the
    /// container's limit, else 1 GiB.
    #[arg(long, env = "CONFMAN_MEMORY_LIMIT", value_parser = clap::value_parser!(u64).range(256 << 20..))]
    pub memory_limit: Option<u64>,
    /// Directory with one file per API key, named after the key and containing `sha256:HEX` of its text.
    #[arg(long, env = "CONFMAN_API_KEYS_DIR")]
    pub api_keys_dir: PathBuf,
    /// Directory with the `issuer` and `jwks` files that verify `ServiceAccount` tokens (audience `confman`), unless
    /// the cluster's identity settings name such an issuer. Reloaded on change.
    #[arg(long, env = "CONFMAN_SERVICE_ACCOUNT_ISSUER_DIR")]
    pub service_account_issuer_dir: Option<PathBuf>,
    /// Whether to fetch `ServiceAccount` signing keys that are not in that directory by OIDC discovery.
    #[arg(long, env = "CONFMAN_SERVICE_ACCOUNT_KEY_DISCOVERY", value_enum, default_value_t)]
    pub service_account_key_discovery: KeyDiscovery,
    /// File with the single-use bootstrap token. It may be missing after bootstrap.
    #[arg(long, env = "CONFMAN_BOOTSTRAP_TOKEN_FILE")]
    pub bootstrap_token_file: Option<PathBuf>,
    /// File with the encryption keys for secret values: `NAME:BASE64` lines of 32 bytes. The first encrypts and all
    /// decrypt. Use the same file on every node. Reloaded on change.
    #[arg(long, env = "CONFMAN_SEALING_KEYS")]
    pub sealing_keys: Option<PathBuf>,
    /// Directory with the credentials of each forge in `identity.forges`: `NAME/token`, or for a GitHub App `NAME/appId`,
    /// `NAME/installationId` and `NAME/privateKey`. If `NAME/url` exists, they are sent only to a forge with that URL.
    /// Read on each use.
    #[arg(long, env = "CONFMAN_FORGE_SECRETS_DIR")]
    pub forge_secrets_dir: Option<PathBuf>,
    /// Cluster ID. The operator uses the UID of the `ConfmanCluster`.
    #[arg(long, env = "CONFMAN_CLUSTER_ID", value_parser = ClusterId::parse)]
    pub cluster_id: ClusterId,
    /// Log size in bytes since the last snapshot that triggers a new one.
    #[arg(long, env = "CONFMAN_SNAPSHOT_LOG_BYTES", default_value_t = 64 << 20)]
    pub snapshot_log_bytes: u64,
    /// Maximum log entries retained after a snapshot for lagging followers; capped in size at four times
    /// `--snapshot-log-bytes`.
    #[arg(long, env = "CONFMAN_KEEP_LOG_ENTRIES", default_value_t = 200_000)]
    pub keep_log_entries: u64,
    /// The leader's heartbeat interval in milliseconds: 50 to 1000. Use the same value on every node.
    #[arg(long, env = "CONFMAN_HEARTBEAT_MILLISECONDS", default_value_t = RaftTiming::default().heartbeat,
        value_parser = clap::value_parser!(u64).range(50..=1000))]
    pub heartbeat_milliseconds: u64,
    /// Minimum election timeout in milliseconds: 100 to 10000, and at least twice the heartbeat interval. The maximum
    /// timeout is 7/4 of this value. Followers replace a leader that is silent for the minimum plus the maximum.
    #[arg(long, env = "CONFMAN_ELECTION_TIMEOUT_MILLISECONDS", default_value_t = RaftTiming::default().election_timeout,
        value_parser = clap::value_parser!(u64).range(100..=10_000))]
    pub election_timeout_milliseconds: u64,
    /// Free disk space in bytes below which writes are refused; capped at an eighth of the volume.
    #[arg(long, env = "CONFMAN_DISK_RESERVE_BYTES", default_value_t = default_disk_reserve_bytes())]
    pub disk_reserve_bytes: u64,
    /// Seconds between replica consistency checks. A diverged node exits.
    #[arg(long, env = "CONFMAN_COMPARE_INTERVAL_SECONDS", default_value_t = DEFAULT_COMPARE_INTERVAL.as_secs())]
    pub compare_interval_seconds: u64,
    /// Seconds that all members must run a new release before the cluster version is raised. Until then you can
    /// downgrade.
    #[arg(long, env = "CONFMAN_ROLLBACK_WINDOW_SECONDS", default_value_t = DEFAULT_ROLLBACK_WINDOW.as_secs())]
    pub rollback_window_seconds: u64,
    /// Backup destination and schedule.
    #[command(flatten)]
    pub backup: BackupArgs,
    /// Webhook delivery options.
    #[command(flatten)]
    pub webhooks: WebhookArgs,
    /// Logging options.
    #[command(flatten)]
    pub log: LogArgs,
}

/// Options of backups, see `docs/operations/backup-and-recovery.md`.
#[derive(Clone, Debug, clap::Args)]
pub struct BackupArgs {
    /// Backup destination: `file:///DIRECTORY`, `s3://BUCKET/PREFIX`, `gs://BUCKET/PREFIX` or
    /// `az://CONTAINER@ACCOUNT.blob.core.windows.net/PREFIX`. Credentials come from `AWS_*`, `GOOGLE_*` or `AZURE_*`
    /// variables, or from workload identity. Default: no backups.
    #[arg(long, env = "CONFMAN_BACKUP_URL")]
    pub backup_url: Option<BackupUrl>,
    /// Settings of the bucket.
    #[command(flatten)]
    pub bucket: BucketArgs,
    /// Seconds between the leader's backups. In between, it ships the log continuously. 0 means on demand only, and ships
    /// nothing.
    #[arg(long, env = "CONFMAN_BACKUP_INTERVAL_SECONDS", default_value_t = 24 * 60 * 60)]
    pub backup_interval_seconds: u64,
    /// Number of backups to retain.
    #[arg(long, env = "CONFMAN_BACKUP_KEEP", default_value_t = 7)]
    pub backup_keep: usize,
}

/// How to reach the bucket of `--backup-url`.
#[derive(Clone, Debug, clap::Args)]
pub struct BucketArgs {
    /// Directory with a file for each `AWS_*`, `GOOGLE_*` or `AZURE_*` variable, such as a mounted Secret. The files
    /// override the environment, and a change applies without a restart.
    #[arg(long, env = "CONFMAN_BACKUP_CREDENTIALS_DIR")]
    pub backup_credentials_dir: Option<PathBuf>,
    /// Region of an S3 bucket. Default: `AWS_REGION`.
    #[arg(long, env = "CONFMAN_BACKUP_REGION")]
    pub backup_region: Option<String>,
}

impl BucketArgs {
    pub(super) fn locate(&self, url: BackupUrl) -> Location {
        Location::new(url, self.backup_credentials_dir.clone(), self.backup_region.clone())
    }
}

/// Options of webhooks, see `docs/guides/webhooks.md`.
#[derive(Clone, Debug, clap::Args)]
pub struct WebhookArgs {
    /// Directory with the webhook secrets. Without it, the node sends no webhooks.
    #[arg(long, env = "CONFMAN_WEBHOOK_SECRETS_DIR")]
    pub webhook_secrets_dir: Option<PathBuf>,
    /// Comma-separated internal CIDRs that webhooks may connect to, such as `10.96.0.10/32`.
    #[arg(long, env = "CONFMAN_WEBHOOK_ALLOW", value_delimiter = ',')]
    pub webhook_allow: Vec<Network>,
    /// Comma-separated public CIDRs of your own that webhooks must not connect to.
    #[arg(long, env = "CONFMAN_WEBHOOK_OWN_NETWORKS", value_delimiter = ',')]
    pub webhook_own_networks: Vec<Network>,
    /// PEM file with the CAs that verify webhook receivers. Default: the system's CAs.
    #[arg(long, env = "CONFMAN_WEBHOOK_CA_FILE")]
    pub webhook_ca_file: Option<PathBuf>,
    /// Where people reach the nodes, such as `https://confman.example.com`. Slack and Teams messages link to the console there.
    #[arg(long, env = "CONFMAN_CONSOLE_URL", value_parser = webhooks::payload::parse_console_url)]
    pub console_url: Option<String>,
}

impl WebhookArgs {
    /// Converts the flags to webhook options. Only the `dev` subcommand sets `allow_loopback`.
    pub(crate) fn into_options(self, allow_loopback: bool) -> webhooks::Options {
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
    /// Persistent data directory. Default: a temporary directory.
    #[arg(long, env = "CONFMAN_DATA_DIR")]
    pub data_dir: Option<PathBuf>,
    /// Port on 127.0.0.1; 0 picks a free port, which is the default with a command.
    #[arg(
        long,
        default_value_t = 8080,
        default_value_if("command", ArgPredicate::IsPresent, "0")
    )]
    pub port: u16,
    /// Serve the values of these manifests: a file, a directory, or - for standard input; can be repeated.
    #[arg(long, value_name = "FILE|DIR", conflicts_with_all = ["data_dir", "samples"])]
    pub from: Vec<PathBuf>,
    /// Read --from as files of values, as `kubectl confman import` does, and serve them in this namespace.
    #[arg(long, value_name = "/PATH", requires = "from", value_parser = NamespacePath::parse)]
    pub path: Option<NamespacePath>,
    /// An option of `kubectl confman import`, such as flatten=/; can be repeated.
    #[arg(long, value_name = "NAME=VALUE", requires = "path")]
    pub import_option: Vec<String>,
    /// Run this command once the node is ready, and exit with its code. It gets `CONFMAN_URL`, and an API key in the file
    /// `CONFMAN_TOKEN_FILE`.
    #[arg(last = true)]
    pub command: Vec<String>,
    /// Add sample namespaces, values and a pending request, unless they exist.
    #[arg(long)]
    pub samples: bool,
    /// Directory with the credentials of each forge, as for `run`.
    #[arg(long, env = "CONFMAN_FORGE_SECRETS_DIR")]
    pub forge_secrets_dir: Option<PathBuf>,
    /// Webhook delivery options. Loopback receivers are allowed in dev mode.
    #[command(flatten)]
    pub webhooks: WebhookArgs,
    /// Logging options.
    #[command(flatten)]
    pub log: LogArgs,
}

/// Logging options. `CONFMAN_LOG` sets the level.
#[derive(Clone, Copy, Debug, clap::Args)]
pub struct LogArgs {
    /// Log format; `CONFMAN_LOG` sets the level. Default: text on a terminal, otherwise JSON.
    #[arg(long, env = "CONFMAN_LOG_FORMAT")]
    pub log_format: Option<logs::LogFormat>,
}

/// Options of `backups`.
#[derive(Clone, Debug, clap::Args)]
pub struct BackupsArgs {
    /// Location of the backups: a `file://`, `s3://`, `gs://` or `az://` URL, as for `run`.
    #[arg(long, env = "CONFMAN_BACKUP_URL")]
    pub backup_url: BackupUrl,
    /// Settings of the bucket.
    #[command(flatten)]
    pub bucket: BucketArgs,
    /// Verify each backup and the log after it by restoring them temporarily into this directory. Needs free space for the largest.
    #[arg(long, value_name = "FOLDER")]
    pub verify_in: Option<PathBuf>,
}

/// The new cluster that `restore` or `recover` creates.
#[derive(Clone, Debug, clap::Args)]
pub struct NewClusterArgs {
    /// Data directory. No node may be running on it.
    #[arg(long, env = "CONFMAN_DATA_DIR")]
    pub data_dir: PathBuf,
    /// ID of the new cluster. It must differ from the old one, so that surviving old nodes cannot join.
    #[arg(long, env = "CONFMAN_CLUSTER_ID", value_parser = ClusterId::parse)]
    pub cluster_id: ClusterId,
    /// Address at which peers reach the first node, as `host:port`.
    #[arg(long, env = "CONFMAN_ADVERTISE")]
    pub advertise: String,
    /// File with a JSON list of public stamp keys to trust in addition to the old cluster's. Required in another
    /// Kubernetes cluster, whose objects the nodes otherwise reject.
    #[arg(long, env = "CONFMAN_STAMP_KEYS")]
    pub stamp_keys: Option<PathBuf>,
    /// A root admin, such as `user:ada`; repeat it, or give one on each line. If review is off in the old data and these
    /// are two people, they become the root admins and review turns on. Otherwise they are ignored.
    #[arg(long = "root-admin", env = "CONFMAN_ROOT_ADMINS", value_name = "SUBJECT", value_delimiter = '\n', value_parser = Principal::parse)]
    pub root_admins: Vec<Principal>,
    /// File in which the operator lists the roles that the manifests grant. The old data loses all others at those
    /// paths. If the file does not exist, no role is revoked.
    #[arg(long, env = "CONFMAN_DECLARED_ACCESS", value_name = "FILE")]
    pub declared_access: Option<PathBuf>,
    /// Logging options.
    #[command(flatten)]
    pub log: LogArgs,
}

/// Options of `restore`.
#[derive(Clone, Debug, clap::Args)]
pub struct RestoreArgs {
    /// Location of the backups: a `file://`, `s3://`, `gs://` or `az://` URL, as for `run`.
    #[arg(long, env = "CONFMAN_BACKUP_URL")]
    pub backup_url: BackupUrl,
    /// Settings of the bucket.
    #[command(flatten)]
    pub bucket: BucketArgs,
    /// Restore the state at the end of this backup. Default: the newest state, including the shipped log.
    #[arg(long)]
    pub backup: Option<String>,
    /// ID of the cluster that was backed up, if the location has backups of several.
    #[arg(long, value_parser = ClusterId::parse)]
    pub from_cluster_id: Option<ClusterId>,
    /// Point-in-time recovery: restore up to and including this log index. Later revocations are repeated.
    #[arg(long)]
    pub at_index: Option<u64>,
    /// For an init container in every pod: restore only if `--advertise` equals this address, the data directory is
    /// empty and the bootstrap token exists.
    #[arg(long, value_name = "HOST:PORT", requires = "bootstrap_token_file")]
    pub once_at: Option<String>,
    /// File with the new cluster's single-use bootstrap token.
    #[arg(long, env = "CONFMAN_BOOTSTRAP_TOKEN_FILE")]
    pub bootstrap_token_file: Option<PathBuf>,
    /// The new cluster to create.
    #[command(flatten)]
    pub new: NewClusterArgs,
}

/// Options of `recover`.
#[derive(Clone, Debug, clap::Args)]
pub struct RecoverArgs {
    /// ID of the cluster that lost quorum, to confirm that this is the right data directory.
    #[arg(long, value_parser = ClusterId::parse)]
    pub lost_cluster_id: ClusterId,
    /// Print the last log position and change nothing.
    #[arg(long)]
    pub inspect: bool,
    /// For an init container in every pod: recover once, if `--advertise` equals this address. Other nodes move the old
    /// cluster's data aside and start empty.
    #[arg(long, value_name = "HOST:PORT")]
    pub once_at: Option<String>,
    /// The new cluster to create.
    #[command(flatten)]
    pub new: NewClusterArgs,
}

/// Options of `keys`.
#[derive(Clone, Debug, clap::Args)]
pub struct KeysArgs {
    /// The subcommand to run.
    #[command(subcommand)]
    pub command: KeysCommand,
}

/// The subcommands of `keys`.
#[derive(Clone, Debug, Subcommand)]
pub enum KeysCommand {
    /// Generate a key and print it with its hash for `--api-keys-dir`.
    Generate {
        /// Environment label in the key's text.
        #[arg(long, default_value = "prod", value_parser = parse_environment)]
        environment: String,
    },
    /// Read a key from standard input and print its hash for `--api-keys-dir`.
    Hash,
    /// Issue a key through a running cluster. The key is printed only once.
    Issue(IssueArgs),
    /// List the keys that the caller can revoke.
    List(ServerArgs),
    /// Revoke a key immediately.
    Revoke {
        /// Name of the key.
        name: String,
        /// The cluster to connect to.
        #[command(flatten)]
        server: ServerArgs,
    },
}

/// Connection options of the `keys` subcommands.
#[derive(Clone, Debug, clap::Args)]
pub struct ServerArgs {
    /// Comma-separated URLs of nodes.
    #[arg(
        long,
        env = "CONFMAN_SERVER",
        value_delimiter = ',',
        default_value = "http://127.0.0.1:8080"
    )]
    pub server: Vec<String>,
    /// File with the API key to authenticate with.
    #[arg(long, env = "CONFMAN_API_KEY_FILE")]
    pub api_key_file: PathBuf,
    /// PEM file with the CAs that verify an https server.
    #[arg(long, env = "CONFMAN_CA_FILE")]
    pub ca_file: Option<PathBuf>,
}

/// Options of `keys issue`.
#[derive(Clone, Debug, clap::Args)]
pub struct IssueArgs {
    /// Name of the new key. Names cannot be reused.
    pub name: String,
    /// Environment label in the key's text.
    #[arg(long, default_value = "prod", value_parser = parse_environment)]
    pub environment: String,
    /// Limit the key to this config namespace and its descendants.
    #[arg(long, value_parser = NamespacePath::parse)]
    pub namespace: Option<NamespacePath>,
    /// Limit the key to reads.
    #[arg(long)]
    pub read_only: bool,
    /// Expiry time, as `YYYY-MM-DDThh:mm:ssZ`.
    #[arg(long, value_parser = parse_time)]
    pub expires_at: Option<Timestamp>,
    /// The cluster to connect to.
    #[command(flatten)]
    pub server: ServerArgs,
}

/// A trusted head of the audit chain (`--head`), recorded earlier and stored out of reach of anyone who can modify the
/// export.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Anchor {
    /// Number of events up to this head; at least one.
    pub count: u64,
    /// Hash of the event at position `count`.
    pub hash: Digest,
}

impl Anchor {
    /// Parses `COUNT:sha256:HEX`.
    ///
    /// # Errors
    /// Returns a message that describes the expected format.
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
    /// The subcommand to run.
    #[command(subcommand)]
    pub command: AuditCommand,
}

/// The subcommands of `audit`.
#[derive(Clone, Debug, Subcommand)]
pub enum AuditCommand {
    /// Verify the hash chain of an export. Exits with 1 and names the line if an event was altered, dropped, inserted
    /// or moved. Exits with 8 if the export is empty or truncated, or events of a later release could only be hashed.
    Verify {
        /// The export (JSON lines), or `-` for standard input.
        file: PathBuf,
        /// Trusted `COUNT:sha256:HEX` from an earlier export: event COUNT must still have this hash.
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
    /// Check readiness instead of liveness.
    #[arg(long)]
    pub ready: bool,
}

pub(crate) fn default_login_failures() -> u32 {
    u32::try_from(limits::LOGIN_FAILURES.value).unwrap_or(u32::MAX)
}

/// How long a cluster can still be downgraded after an upgrade.
pub(crate) const DEFAULT_ROLLBACK_WINDOW: Duration = Duration::from_hours(1);

/// Interval between replica consistency checks.
pub(crate) const DEFAULT_COMPARE_INTERVAL: Duration = Duration::from_mins(1);

/// The default for `--disk-reserve-bytes`: typically enough for several minutes of writes and a snapshot of a small
/// state.
pub(crate) const fn default_disk_reserve_bytes() -> u64 {
    256 << 20
}

fn count_parser(min: u64) -> RangedU64ValueParser<usize> {
    RangedU64ValueParser::new().range(min..=1_000_000)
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
