//! Chooses a command's backend: either Kubernetes objects, or *direct mode*, which uses only the HTTP API of the nodes
//! at `--url`, or of the cluster that `--confman` names.

pub(crate) mod http_api;
pub(crate) mod kubernetes;
pub(crate) mod lookup;

use std::time::Duration;

use confman_api::ids::NamespacePath;
use confman_api::publish_request::PublishRequestView;
use confman_crds::{ConfigNamespace, ConfmanCluster, PublishRequest};
use futures::future::join;
use tokio::time::timeout;

use crate::change::proposal::Proposal;
use crate::change::sensitive;
use crate::change::value::RequestArgs;
use crate::change::view::EffectiveView;
use crate::client::connection::{Connection, Options};
use crate::client::credential;
use crate::client::location::{ConfigLocation, read_candidates};
use crate::client::nodes::NodeConnection;
use crate::failure::{Failure, FailureKind};
use crate::output::print_notice;
use crate::request::outcome::WaitArgs;

/// Timeout of the check whether Kubernetes has an object for the target.
const PROBE_TIMEOUT: Duration = Duration::from_secs(10);

/// The namespace, key or request that a command acts on, which determines whether direct mode is used.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Target<'a> {
    /// A namespace to import or export.
    Namespace(&'a str),
    /// A key, or a namespace to read.
    Location(&'a str),
    /// A publish request, by name or ID.
    Request(&'a str),
    /// The command names no target.
    Any,
}

/// Where a command finds namespaces and submits requests.
#[derive(Clone)]
pub(crate) enum Backend {
    Kubernetes(Box<Connection>),
    Direct(Box<NodeConnection>),
}

impl Backend {
    /// Given `--confman` and an absolute path, someone who may not list `ConfigNamespace`s uses only the nodes.
    pub(crate) async fn select(options: &Options, target: Target<'_>) -> Result<Self, Failure> {
        if Box::pin(is_direct_mode(options, target)).await {
            return Ok(Self::Direct(Box::new(NodeConnection::connect_direct(options)?)));
        }
        let connection = Box::new(Connection::open(options)?);
        if let Target::Namespace(path) | Target::Location(path) = target
            && needs_no_object(options, path)
            && !Box::pin(connection.may_list::<ConfigNamespace>()).await?
        {
            return Box::pin(Self::through_login(&connection, Some(path))).await;
        }
        Ok(Self::Kubernetes(connection))
    }

    /// Like [`Self::select`], for a command that only reads from the nodes. It needs objects only to resolve a name, to
    /// find the cluster, or to find the topmost namespace if there is no `path`.
    pub(crate) async fn select_to_read(options: &Options, path: Option<&str>) -> Result<Self, Failure> {
        if !options.no_kubernetes && needs_no_object(options, path.unwrap_or("/")) {
            let connection = Box::new(Connection::open(options)?);
            if path.is_some() || !Box::pin(connection.may_list::<ConfigNamespace>()).await? {
                return Box::pin(Self::through_login(&connection, path)).await;
            }
        }
        Box::pin(Self::select(options, path.map_or(Target::Any, Target::Location))).await
    }

    /// Uses Kubernetes only to reach the nodes and to log in.
    async fn through_login(connection: &Connection, path: Option<&str>) -> Result<Self, Failure> {
        let cluster = Box::pin(connection.select_cluster(None)).await?;
        // The path only helps to choose a credential. That of a nested key may not parse.
        let location = path.and_then(|path| parse_location(path).ok());
        let nodes = Box::pin(NodeConnection::for_cluster(connection, &cluster, location.as_ref())).await?;
        Ok(Self::Direct(Box::new(nodes)))
    }

    /// Returns the connection to Kubernetes, if requests are its objects.
    pub(crate) fn kubernetes(&self) -> Option<&Connection> {
        match self {
            Self::Kubernetes(connection) => Some(connection.as_ref()),
            Self::Direct(_) => None,
        }
    }

    /// Resolves a key or namespace, by default the topmost one.
    pub(crate) async fn locate(&self, path: Option<&str>) -> Result<ConfigLocation, Failure> {
        match (self, path) {
            (Self::Kubernetes(connection), Some(path)) => Box::pin(ConfigLocation::find(connection, path)).await,
            (Self::Kubernetes(connection), None) => Box::pin(ConfigLocation::find_or_default(connection, None)).await,
            (Self::Direct(_), _) => parse_location(path.unwrap_or("/")),
        }
    }

    /// Connects to the nodes that have `location`, or to those of the only cluster.
    pub(crate) async fn nodes(&self, location: Option<&ConfigLocation>) -> Result<NodeConnection, Failure> {
        match (self, location) {
            (Self::Kubernetes(connection), Some(location)) => {
                Box::pin(NodeConnection::for_location(connection, location)).await
            }
            (Self::Kubernetes(connection), None) => Box::pin(NodeConnection::connect(connection, None)).await,
            (Self::Direct(nodes), _) => Ok(nodes.as_ref().clone()),
        }
    }

    /// Resolves a key or namespace, by default the topmost one, and connects to its nodes.
    pub(crate) async fn connect(&self, path: Option<&str>) -> Result<(NodeConnection, ConfigLocation), Failure> {
        let location = self.locate(path).await?;
        Ok((self.nodes(Some(&location)).await?, location))
    }

    /// Reads the live values of a namespace.
    pub(crate) async fn read(&self, namespace: &str) -> Result<EffectiveView, Failure> {
        match self {
            Self::Kubernetes(connection) => Box::pin(EffectiveView::read(connection, namespace)).await,
            Self::Direct(nodes) => Box::pin(EffectiveView::from_nodes(nodes, parse_namespace(namespace)?)).await,
        }
    }

    /// Like [`Self::read`], before a request for the namespace at `location`.
    pub(crate) async fn read_with_config_sets(&self, location: &ConfigLocation) -> Result<EffectiveView, Failure> {
        let (Some(connection), Some((name, _))) = (self.kubernetes(), &location.object) else {
            return self.read(location.namespace.as_str()).await;
        };
        // The request will be checked against the `ConfigSet`s. That check reports a failure to list them.
        let sets = Box::pin(connection.recall_config_sets(name));
        join(Box::pin(self.read(name)), sets).await.0
    }

    /// Reads the permanent values of a namespace. Fails early if no request could be submitted for it.
    pub(crate) async fn read_to_change(&self, namespace: &str, wait: WaitArgs) -> Result<EffectiveView, Failure> {
        self.check_wait(wait)?;
        let view = self.read(namespace).await?;
        let Some(connection) = self.kubernetes() else {
            return Box::pin(view.into_permanent()).await;
        };
        // The request will be checked against the `ConfigSet`s. That check reports a failure to list them.
        let name = view.require_object_name()?.to_owned();
        let (view, _) = join(
            Box::pin(view.into_permanent()),
            Box::pin(connection.recall_config_sets(&name)),
        )
        .await;
        view
    }

    /// Fails if this backend can never wait as requested.
    pub(crate) fn check_wait(&self, wait: WaitArgs) -> Result<(), Failure> {
        match self {
            Self::Kubernetes(_) => Ok(()),
            Self::Direct(_) => http_api::check_wait(wait),
        }
    }

    /// Submits a request, and prints what it waits for or, with `--wait`, how it ended.
    pub(crate) async fn submit(
        &self,
        options: &Options,
        proposal: &Proposal<'_>,
        args: &RequestArgs,
        wait: WaitArgs,
    ) -> Result<(), Failure> {
        match self {
            Self::Kubernetes(connection) => {
                let object = Box::pin(proposal.to_object(connection, args)).await?;
                Box::pin(sensitive::check_object(proposal, args)).await?;
                Box::pin(kubernetes::submit(connection, object, wait)).await
            }
            Self::Direct(nodes) => Box::pin(http_api::submit(options, nodes, proposal, args, wait)).await,
        }
    }

    /// Returns the request that [`Self::submit`] would create, or fails as it would. Nothing is stored.
    /// `None` if it would succeed because the key to delete is gone already.
    pub(crate) async fn dry_run(
        &self,
        nodes: &NodeConnection,
        proposal: &Proposal<'_>,
        args: &RequestArgs,
        wait: WaitArgs,
    ) -> Result<Option<PublishRequestView>, Failure> {
        match self {
            Self::Kubernetes(connection) => {
                Box::pin(kubernetes::dry_run(connection, nodes, proposal, args, wait)).await
            }
            Self::Direct(_) => Box::pin(http_api::dry_run(nodes, proposal, args, wait)).await.map(Some),
        }
    }
}

/// Returns whether both the cluster and the place in it are known without a `ConfigNamespace`.
fn needs_no_object(options: &Options, path: &str) -> bool {
    options.confman.is_some() && path.starts_with('/')
}

/// Returns whether a command should do without Kubernetes altogether.
///
/// `--no-kubernetes` always selects it. Otherwise it needs `--url`, a token or API key, and no Kubernetes option such
/// as `-n`. These are also valid for commands that go through Kubernetes, so the target decides. An absolute path to
/// import or export is direct, as is everything without a kubeconfig. A target in the form of an object's name, such as
/// `payments/rate-limit`, uses Kubernetes. For any other, this asks the API server whether it has matching objects.
pub(crate) async fn is_direct_mode(options: &Options, target: Target<'_>) -> bool {
    if options.no_kubernetes {
        return true;
    }
    let names_object = match target {
        Target::Namespace(name) | Target::Location(name) => !name.starts_with('/'),
        Target::Request(name) => name.contains('/'),
        Target::Any => false,
    };
    if options.url.is_empty() || credential::from_options(options).is_none() || options.has_kubernetes_option() {
        return false;
    }
    if matches!(target, Target::Namespace(_)) && !names_object {
        return true;
    }
    let Ok(connection) = Connection::open(options) else {
        return true;
    };
    if names_object {
        return false;
    }
    if let Ok(Ok(is_known)) = timeout(PROBE_TIMEOUT, is_in_kubernetes(&connection, target)).await {
        return !is_known;
    }
    print_notice(
        "Confman's objects cannot be read from Kubernetes, so only --url is used; --no-kubernetes skips this check",
    );
    true
}

async fn is_in_kubernetes(connection: &Connection, target: Target<'_>) -> Result<bool, Failure> {
    match target {
        Target::Location(path) => {
            let location = ConfigLocation::resolve(&Box::pin(read_candidates(connection, path)).await?, path);
            Ok(location.is_ok_and(|location| location.object.is_some()))
        }
        Target::Request(name) => {
            if is_http_id(name) {
                return Ok(connection.recall_json::<PublishRequest>(name).await?.is_some());
            }
            Ok(!connection.list_some_requests().await?.is_empty())
        }
        Target::Namespace(_) | Target::Any => Ok(!connection.list::<ConfigNamespace>().await?.is_empty()
            || !connection.list::<ConfmanCluster>().await?.is_empty()),
    }
}

fn is_http_id(name: &str) -> bool {
    name.strip_prefix("pr-")
        .is_some_and(|index| index.parse::<u64>().is_ok())
}

/// Resolves a key or namespace to read, by default the topmost one, and connects to its nodes in either mode.
pub(crate) async fn connect_to_location(
    options: &Options,
    path: Option<&str>,
) -> Result<(NodeConnection, ConfigLocation), Failure> {
    let backend = Box::pin(Backend::select_to_read(options, path)).await?;
    backend.connect(path).await
}

/// Parses the absolute path of a key or namespace. Its first slash is optional.
pub(crate) fn parse_location(text: &str) -> Result<ConfigLocation, Failure> {
    ConfigLocation::resolve(&[], &to_absolute(text)?)
}

/// Adds the first slash to a path that lacks it. An empty text, as from an unset variable, does not mean `/`.
pub(crate) fn to_absolute(text: &str) -> Result<String, Failure> {
    if text.is_empty() {
        return Err(FailureKind::Usage.with_message("the path is empty; the root namespace is /"));
    }
    Ok(format!("/{}", text.strip_prefix('/').unwrap_or(text)))
}

/// Parses the absolute path of a namespace.
pub(crate) fn parse_namespace(text: &str) -> Result<NamespacePath, Failure> {
    parse_location(text)?.as_namespace()
}
