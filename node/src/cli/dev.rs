//! `confman-node dev`: a single node for trying the API, without Kubernetes or TLS. It comes with one API key and two
//! sample users. Changes need no approval unless a namespace turns it on.

mod command;
mod load;
mod persistent_file;
mod samples;
mod signals;
mod users;

use std::io::Write as _;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context as _;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use confman_core::delegation::Delegations;
use confman_core::ids::ClusterId;
use confman_core::namespace::{WarningMode, Workflow};
use confman_core::principal::Principal;
use confman_core::proposal::{Command, InitialiseCluster};
use confman_store::Member;
use confman_store::codec::SUPPORTED_CLUSTER_VERSION;
use openraft::errors::{InitializeError, RaftError};

use self::persistent_file::read_or_create;
use self::signals::StopSignals;
pub use self::users::DevUsers;
use self::users::{TOKEN_LIFETIME_HOURS, USER_NAMES};
use super::args::DevArgs;
use crate::auth::api_keys;
use crate::auth::credential::Credential;
use crate::auth::service_accounts::KeyDiscovery;
use crate::budget::MemoryBudget;
use crate::net::proxies::TrustedProxies;
use crate::net::serve::connections::ConnectionLimits;
use crate::node::{ApiKeySource, Node, NodeOptions};
use crate::raft::RaftTiming;
use crate::raft::propose::WriteOrigin;
use crate::raft::upgrade;
use crate::tasks::watch::WatchLimits;
use crate::tasks::webhooks;
use crate::telemetry::spans;

const KEY_NAME: &str = "dev";
const KEY_FILE: &str = "api-key";
/// How long to wait for the node to become leader. It elects itself immediately; the margin is for busy machines.
const LEADER_TIMEOUT: Duration = Duration::from_secs(30);

/// Shell commands that write and read with the API key.
const DIRECT_WRITE_EXAMPLE: &str = r#"# the root namespace needs no approval, so a program can write directly
curl -sS -X PUT -H "X-API-Key: $KEY" -H 'Content-Type: application/json' -d '1000' $url/config/rate-limit
curl -sS -H "X-API-Key: $KEY" $url/config/rate-limit
curl -sS -H "X-API-Key: $KEY" -H 'Accept: text/plain' $url/config/rate-limit
curl -sS -H "X-API-Key: $KEY" $url/audit"#;
/// Shell commands that walk two users through submitting and approving a change. They use `url`, `ADA` and `BOB`.
const REVIEW_WALKTHROUGH: &str = include_str!("dev/people.txt").trim_ascii_end();

/// Runs a development node until a signal stops it, or until its command ends. Without `--data-dir`, its data is deleted
/// on exit.
pub fn run(args: DevArgs) -> anyhow::Result<()> {
    // The output of a command should not drown in the node's.
    let level = if args.command.is_empty() { "info" } else { "error" };
    crate::telemetry::logs::init_at(level, args.log.log_format)?;
    let namespaces = load::read(&args)?;
    let temporary = tempfile::tempdir().context("cannot create a temporary directory")?;
    let dir = args.data_dir.clone().unwrap_or_else(|| temporary.path().to_owned());
    crate::cli::run::raise_file_limit();
    crate::cli::run::block_on(serve(&dir, args, &namespaces))
}

async fn serve(dir: &Path, args: DevArgs, namespaces: &load::Namespaces) -> anyhow::Result<()> {
    let signals = StopSignals::catch()?;
    let exporter = spans::start("dev").context("spans cannot be exported")?;
    let key = load_or_create_api_key(dir, KEY_FILE)?;
    let mut reader_keys = Vec::new();
    if args.samples {
        for name in samples::READER_NAMES {
            let text = load_or_create_api_key(dir, &format!("api-key-{name}"))?;
            reader_keys.push((name.to_owned(), text));
        }
    }
    let mut keys = vec![(KEY_NAME.to_owned(), key.clone())];
    keys.extend_from_slice(&reader_keys);
    let webhooks = args.webhooks.into_options(true);
    // The files are served as they are, since a cluster may have allowed or stored their keys.
    let warnings = (!namespaces.is_empty()).then_some(WarningMode::Warn);
    let node = start_with_forges(dir, args.port, keys, webhooks, args.forge_secrets_dir, warnings).await?;

    let (url, users) = (format!("http://{}", node.addresses().http), DevUsers::load(dir)?);
    load::publish(&url, &key, namespaces).await?;
    let next_steps = if args.samples {
        let added = samples::add_if_missing(&url, &users).await;
        added.context("cannot add the sample data")?;
        samples::shell_setup(&url, &reader_keys)
    } else if let Some(path) = namespaces.keys().next_back() {
        format!(
            r#"curl -sS --oauth2-bearer "$KEY" "$url/effective{}?plain=true""#,
            path.as_str().trim_end_matches('/')
        )
    } else {
        format!("{DIRECT_WRITE_EXAMPLE}\n{REVIEW_WALKTHROUGH}")
    };
    if args.command.is_empty()
        && let Err(error) = print_welcome(&node, dir, &key, &users, &next_steps)
    {
        // `dev | head -1` closes the pipe; keep serving anyway.
        tracing::warn!(%error, "the welcome cannot be written");
    }

    let key_file = dir.join(KEY_FILE);
    let result = tokio::select! {
        result = command::run(&args.command, &url, &key_file, signals) => result,
        reason = node.wait_for_failure() => anyhow::bail!(reason),
    };
    node.stop().await;
    tokio::task::spawn_blocking(|| exporter.stop()).await?;
    result
}

/// Starts a single node on the loopback interface and bootstraps it.
pub async fn start(dir: &Path, port: u16, key: &str, webhooks: webhooks::Options) -> anyhow::Result<Node> {
    let keys = vec![(KEY_NAME.to_owned(), key.to_owned())];
    start_with_forges(dir, port, keys, webhooks, None, None).await
}

/// `keys` has the name and the text of each API key.
async fn start_with_forges(
    dir: &Path,
    port: u16,
    keys: Vec<(String, String)>,
    webhooks: webhooks::Options,
    forge_secrets_dir: Option<PathBuf>,
    warnings: Option<WarningMode>,
) -> anyhow::Result<Node> {
    let loopback = |port| SocketAddr::from((Ipv4Addr::LOCALHOST, port));
    let cluster_id = load_or_create_cluster_id(dir)?;

    let node = Node::start(NodeOptions {
        data_dir: dir.join("node"),
        http_address: loopback(port),
        internal_address: None,
        peer_address: loopback(0),
        metrics_address: loopback(0),
        advertised: None,
        tls: None,
        http_tls_dir: None,
        https: None,
        login_failures: crate::cli::args::default_login_failures(),
        trusted_proxies: TrustedProxies::default(),
        connection_limits: ConnectionLimits::default(),
        watch_limits: WatchLimits::default(),
        api_keys: ApiKeySource::Fixed(keys),
        service_account_issuer_dir: None,
        service_account_key_discovery: KeyDiscovery::Never,
        egress_proxy: None,
        forge_secrets_dir,
        sealing_keys: Some(ensure_sealing_key_file(dir)?),
        bootstrap_token_file: None,
        cluster_id: cluster_id.clone(),
        snapshot_log_bytes: 64 << 20,
        keep_log_entries: 200_000,
        pace: RaftTiming::default(),
        disk_reserve_bytes: crate::cli::args::default_disk_reserve_bytes(),
        compare_interval: crate::cli::args::DEFAULT_COMPARE_INTERVAL,
        rollback_window: Duration::ZERO,
        backup_destination: None,
        backup_interval: Duration::ZERO,
        backup_keep: 1,
        webhooks,
        memory: MemoryBudget::default(),
        store: MemoryBudget::default().store_options(),
    })
    .await
    .context("the node cannot start")?;

    let users = DevUsers::load(dir)?;
    bootstrap(&node, cluster_id, &users, warnings).await?;
    node.app()
        .sample_users
        .get_or_init(|| Box::new(move || users.sample_users()));
    Ok(node)
}

/// Returns the API key stored in the file `name` of `dir`, generating it on first use.
fn load_or_create_api_key(dir: &Path, name: &str) -> anyhow::Result<String> {
    let generate = || Ok(api_keys::generate("dev").context("no randomness")?.into_bytes());
    let key = read_or_create(dir, name, generate)?;
    String::from_utf8(key).with_context(|| format!("the file {name} is damaged"))
}

/// Returns the cluster ID stored in `dir`, generating it on first use.
fn load_or_create_cluster_id(dir: &Path) -> anyhow::Result<ClusterId> {
    let text = read_or_create(dir, "cluster-id", || Ok(uuid::Uuid::new_v4().to_string().into_bytes()))?;
    let text = String::from_utf8(text).context("the file cluster-id is damaged")?;
    ClusterId::parse(text.trim()).context("the file cluster-id is damaged")
}

/// Returns the path of the encryption key file in `dir`, generating a key on first use.
fn ensure_sealing_key_file(dir: &Path) -> anyhow::Result<PathBuf> {
    let name = "sealing-keys";
    read_or_create(dir, name, || {
        let mut key = [0; 32];
        getrandom::fill(&mut key).context("no randomness for the encryption key")?;
        Ok(format!("dev:{}\n", STANDARD.encode(key)).into_bytes())
    })?;
    Ok(dir.join(name))
}

async fn bootstrap(
    node: &Node,
    cluster_id: ClusterId,
    users: &DevUsers,
    warnings: Option<WarningMode>,
) -> anyhow::Result<()> {
    let app = node.app();
    let address = node.addresses().peer.to_string();
    let members = std::collections::BTreeMap::from([(*app.raft.node_id(), Member { address })]);
    match app.raft.initialize(members).await {
        Ok(()) | Err(RaftError::APIError(InitializeError::NotAllowed(_))) => {}
        Err(error) => anyhow::bail!("raft cannot be initialised: {error}"),
    }

    let node_id = *app.raft.node_id();
    app.raft
        .wait(Some(LEADER_TIMEOUT))
        .current_leader(node_id, "this node leads")
        .await?;
    // After a crash the state lags behind the log, and stale reads would miss the last writes until it catches up.
    app.raft.ensure_linearizable(confman_replication::read::POLICY).await?;

    if app.reader.state().cluster().is_some() {
        // The data may be that of an older release.
        let raised = tokio::time::timeout(LEADER_TIMEOUT, upgrade::reach_floor(app.reader.state()));
        raised.await.context("the cluster version was not raised")??;
        return Ok(());
    }

    let command = Command::InitialiseCluster(InitialiseCluster {
        cluster_id,
        kubernetes_namespace: "dev".to_owned(),
        name: "dev".to_owned(),
        root_admins: std::iter::once(Principal::api_key(KEY_NAME))
            .chain(DevUsers::principals())
            .collect(),
        workflow: Workflow {
            require_approval: false,
            warnings,
            ..Workflow::REVIEWED
        },
        history_retention: None,
        stamp_key: None,
        identity: users.identity().with_defaults(),
        delegations: Delegations::default(),
        initial_version: Some(SUPPORTED_CLUSTER_VERSION),
    });

    let origin = WriteOrigin {
        credential: Credential::Operator,
        trace_id: None,
        idempotency: None,
    };
    let result = app.proposer.propose(command, origin).await?;
    result.verdict.map(drop).map_err(anyhow::Error::from)
}

fn print_welcome(node: &Node, dir: &Path, key: &str, users: &DevUsers, next_steps: &str) -> std::io::Result<()> {
    let url = format!("http://{}", node.addresses().http);
    let mut out = std::io::stdout().lock();
    writeln!(
        out,
        "Confman is ready at {url}; data in {}\n\
         API key with every right: {key}\n\
         Metrics at http://{}/metrics\n\
         Console: {url}/ui/\n\n\
         Paste this into a second terminal. Ada and Bob are admins; their tokens expire in {TOKEN_LIFETIME_HOURS} hours.\n\n\
         export url={url}/api/v1 KEY={key}",
        dir.display(),
        node.addresses().metrics,
    )?;
    for name in USER_NAMES {
        let variable = name.to_uppercase();
        writeln!(
            out,
            "export {variable}='Authorization: Bearer {}'",
            users.issue_token(name)
        )?;
    }
    writeln!(out, "{next_steps}\n\nCtrl-C stops it.")?;
    out.flush()
}
