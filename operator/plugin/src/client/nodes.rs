//! Connects and authenticates to a cluster's nodes, which serve values, history and the audit log. Without `--url`,
//! they are reached through a port-forward to one of their pods, like `kubectl port-forward`.
//!
//! A command remembers its route and its login for each cluster. So connecting again soon costs nothing, also from many
//! futures at once.

use std::sync::Arc;
use std::time::Duration;

use confman_api::api_keys::ApiKeyView;
use confman_api::causes::with_causes;
use confman_api::client::{BuildError, Client, ClientError, ClientOptions, Credential};
use confman_api::ids::{ConfigKey, NamespacePath};
use confman_api::internal::Rejection;
use confman_api::limits;
use confman_api::listing::{Page, Paging};
use confman_api::namespaces::NamespaceView;
use confman_api::principal::Principal;
use confman_api::setting_name::to_shown;
use confman_api::value::{ConfigValue, ValueType};
use confman_api::whoami::WhoamiView;
use confman_crds::{ClusterRef, ConfmanCluster};
use kube::ResourceExt as _;

use crate::client::connection::{Connection, Options};
use crate::client::location::ConfigLocation;
use crate::client::port_forward::PortForward;
use crate::client::proxy::{self, Proxies};
use crate::client::{credential, login, version};
use crate::failure::{Failure, FailureKind};
use crate::optional::answer_or_warn;
use crate::output::print_notice;
use crate::output::suggestion::{KUBECTL_CONFMAN, scoped_context};
use crate::text::{sanitize, violation_line};

/// Timeout of one HTTP request. Longer than the 10 s that a node itself waits for a commit.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(20);

/// A client for a cluster's nodes, with the context needed to explain authentication errors.
#[derive(Clone)]
pub(crate) struct NodeConnection {
    pub(crate) client: Client,
    /// The name of the `ConfmanCluster`, or without Kubernetes the URLs.
    pub(crate) cluster: String,
    pub(crate) cluster_id: Option<String>,
    /// The UID of the `ConfmanCluster`. Unlike its name, it differs between installations.
    pub(crate) object_uid: Option<String>,
    credential: Credential,
    /// The reason why the Kubernetes login is not in use. `None` if it is, or if a credential was given.
    login_failure: Option<Failure>,
    /// Keeps the port open that `client` uses.
    _port_forward: Option<Arc<PortForward>>,
}

impl NodeConnection {
    /// Connects to the referenced cluster, or to the only one.
    pub(crate) async fn connect(connection: &Connection, cluster: Option<&ClusterRef>) -> Result<Self, Failure> {
        let cluster = connection.recall_cluster(cluster).await?;
        Self::for_cluster(connection, &cluster, None).await
    }

    pub(crate) async fn for_location(connection: &Connection, location: &ConfigLocation) -> Result<Self, Failure> {
        let cluster = connection.recall_cluster(location.cluster()).await?;
        Self::for_cluster(connection, &cluster, Some(location)).await
    }

    /// Connects to `cluster` with the explicit credential, or else with the Kubernetes login.
    pub(crate) async fn for_cluster(
        connection: &Connection,
        cluster: &ConfmanCluster,
        location: Option<&ConfigLocation>,
    ) -> Result<Self, Failure> {
        version::check_object(cluster)?;
        let open = Box::pin(open_client(connection, cluster));
        let (client, port_forward) = connection.known.nodes.routes.get(&cluster_key(cluster), open).await?;
        let nodes = Self {
            client,
            _port_forward: port_forward,
            cluster: cluster.name_any(),
            cluster_id: cluster.status.as_ref().and_then(|status| status.cluster_id.clone()),
            object_uid: cluster.uid(),
            credential: Credential::Anonymous,
            login_failure: None,
        };
        match credential::from_options(&connection.options) {
            Some(given) => {
                credential::warn_if_impersonating(&connection.options);
                Ok(nodes.with_credential(given, None))
            }
            None => Box::pin(nodes.log_in(connection, cluster, location)).await,
        }
    }

    /// Connects to the nodes at `--url` with the explicit credential, without Kubernetes.
    pub(crate) fn connect_direct(options: &Options) -> Result<Self, Failure> {
        options.check_no_impersonation()?;
        if options.url.is_empty() {
            return Err(FailureKind::Usage.with_message("without Kubernetes, give --url or set CONFMAN_URL"));
        }
        let nodes = Self {
            client: build_client(options, options.url.clone())?,
            _port_forward: None,
            cluster: options.url.join(", "),
            cluster_id: None,
            object_uid: None,
            credential: Credential::Anonymous,
            login_failure: None,
        };
        Ok(nodes.with_credential(credential::from_options(options).unwrap_or(Credential::Anonymous), None))
    }

    fn with_credential(&self, credential: Credential, login_failure: Option<Failure>) -> Self {
        Self {
            client: self.client.with_credential(credential.clone()),
            credential,
            login_failure,
            ..self.clone()
        }
    }

    /// Chooses a credential. Prefers the kubeconfig's token if the cluster accepts that token and its subject has a
    /// role at `location`, then the Kubernetes login. If the login fails or has no role there, uses
    /// `credential::find_fallback`.
    async fn log_in(
        self,
        connection: &Connection,
        cluster: &ConfmanCluster,
        location: Option<&ConfigLocation>,
    ) -> Result<Self, Failure> {
        let (known, key) = (&connection.known.nodes, cluster_key(cluster));
        let find_fallback = Box::pin(async { Ok(credential::find_fallback(connection, cluster).await) });
        let fallback = known.fallbacks.get(&key, find_fallback).await?;
        // A missing role is asked about again, because the command may be waiting for it.
        if let Some(token @ Credential::Token(_)) = &fallback {
            let nodes = self.with_credential(token.clone(), None);
            let is_authorized =
                |caller: &WhoamiView| location.map_or(!caller.roles.is_empty(), |location| has_role(caller, location));
            let caller = known
                .token_callers
                .get_if(&key, is_authorized, Box::pin(nodes.whoami()))
                .await;
            if caller.as_ref().is_ok_and(is_authorized) {
                return Ok(nodes);
            }
        }

        let session = known
            .sessions
            .get(&key, Box::pin(login::open_session(connection, cluster)))
            .await;
        let logged_in = session.map(|session| self.with_credential(Credential::Kubernetes(session), None));
        let Some(fallback) = fallback else {
            // Try anonymous access anyway: it may have been enabled over HTTP rather than in the spec.
            return Ok(logged_in.unwrap_or_else(|failure| self.with_credential(Credential::Anonymous, Some(failure))));
        };

        let is_authorized = |caller: &WhoamiView| location.is_none_or(|location| has_role(caller, location));
        let failure = match logged_in {
            Ok(nodes) => {
                let caller = known
                    .login_callers
                    .get_if(&key, is_authorized, Box::pin(nodes.whoami()))
                    .await;
                match (caller, location) {
                    (Ok(caller), Some(location)) if !is_authorized(&caller) => {
                        let why = format!("{} has no role in {}", caller.principal, location.namespace);
                        return Ok(self.with_credential(fallback, Some(FailureKind::Rejected.with_message(why))));
                    }
                    (Ok(_), _) => return Ok(nodes),
                    (Err(failure), _) => failure,
                }
            }
            Err(failure) => failure,
        };

        let warn = async {
            let context = scoped_context().map(|name| format!(" in context {name}"));
            print_notice(&sanitize(&format!(
                "warning: continuing without your Kubernetes login{}: {}",
                context.unwrap_or_default(),
                failure.message
            )));
            Ok(())
        };
        known.warnings.get(&key, warn).await?;
        Ok(self.with_credential(fallback, Some(failure)))
    }

    /// Returns whether the nodes know the caller as the person who would review. With Kubernetes that is its user, and
    /// not the owner of an API key or token.
    pub(crate) fn reviews_as_caller(&self) -> bool {
        self.object_uid.is_none() || matches!(self.credential, Credential::Kubernetes(_))
    }

    pub(crate) async fn whoami(&self) -> Result<WhoamiView, Failure> {
        let response = self.client.whoami().await;
        response.map_err(|error| self.to_failure("log in to the nodes", &error))
    }

    /// Returns the owner while review is off. For advice only, since a failure also gives `None`.
    pub(crate) async fn cluster_owner(&self) -> Option<Principal> {
        answer_or_warn("the cluster's owner", self.client.whoami().await)?.cluster_owner
    }

    /// Lists the issued API keys that the caller administers, including expired and revoked ones.
    pub(crate) async fn list_api_keys(&self) -> Result<Vec<ApiKeyView>, Failure> {
        let keys = collect_pages(async |paging| self.client.list_api_keys(&paging).await).await;
        keys.map_err(|error| self.to_failure("list the API keys, which needs the role admin", &error))
    }

    /// Lists `top` and the namespaces below it.
    pub(crate) async fn list_namespaces_within(&self, top: &NamespacePath) -> Result<Vec<NamespaceView>, ClientError> {
        let within = collect_pages(async |paging| self.client.list_namespaces_within(top, &paging).await);
        Box::pin(within).await
    }

    /// Whether `namespace` has or has had `key`. A `PublishRequest` may delete only such a key.
    pub(crate) async fn has_history(&self, namespace: &NamespacePath, key: &ConfigKey) -> Result<bool, ClientError> {
        let paging = Paging::default();
        let versions = self.client.list_versions(namespace, key, false, &paging).await?;
        Ok(versions.is_some_and(|page| !page.items.is_empty()))
    }

    /// Converts a client error to a failure with advice. `action` completes the phrase "cannot …".
    pub(crate) fn to_failure(&self, action: &str, error: &ClientError) -> Failure {
        let status = error.problem().map(|problem| problem.status);
        let mut detail = error
            .problem()
            .map_or_else(|| error.to_string(), |problem| problem.detail.clone());
        // A violation may quote a value, which must stay as it is.
        if error.problem().is_some_and(|problem| problem.violations.is_empty()) {
            detail = to_shown(&detail).into_owned();
        }
        for violation in error.problem().into_iter().flat_map(|problem| &problem.violations) {
            detail += &violation_line(&violation.pointer, &violation.message);
        }
        match status {
            Some(401) => {
                let is_transient = self
                    .login_failure
                    .as_ref()
                    .is_some_and(|why| why.kind == FailureKind::Runtime);
                let kind = if is_transient {
                    FailureKind::Runtime
                } else {
                    FailureKind::Rejected
                };
                kind.with_message(format!("cannot {action}: {}", self.unauthorized_advice(&detail)))
            }
            // A problem has no field for advice, so the nodes put theirs after a semicolon.
            Some(404) if detail.contains("; ") => {
                FailureKind::NotFound.with_message(format!("cannot {action}: {detail}"))
            }
            Some(404) => FailureKind::NotFound.with_message(format!(
                "cannot {action}: {detail}.\nIt does not exist, or you hold no role there: what you may not read is \
                 reported as not found"
            )),
            Some(400..=499) => FailureKind::Rejected.with_message(format!("cannot {action}: {detail}")),
            Some(_) | None => FailureKind::Runtime.with_message(format!(
                "cannot {action}: {detail}.\n`{KUBECTL_CONFMAN} status` shows the cluster's health"
            )),
        }
    }

    /// Like [`Self::to_failure`], with the advice that `advise` has for the nodes' rejection.
    pub(crate) fn to_failure_with(
        &self,
        action: &str,
        error: &ClientError,
        advise: impl FnOnce(&Rejection) -> Option<String>,
    ) -> Failure {
        let mut failure = self.to_failure(action, error);
        if let Some(advice) = error
            .problem()
            .and_then(|it| it.rejection.as_ref())
            .and_then(|it| advise(it))
        {
            failure.message = format!("{}.\n{advice}", failure.message);
        }
        failure
    }

    /// Returns advice for a 401 response, according to the credential in use.
    fn unauthorized_advice(&self, detail: &str) -> String {
        let cluster = &self.cluster;
        match self.credential {
            Credential::Anonymous => format!(
                "{}.\nUntil then, set CONFMAN_API_KEY to an API key of {cluster}, or CONFMAN_TOKEN to a token that it accepts",
                self.login_failure.as_ref().map_or(detail, |why| why.message.as_str())
            ),
            Credential::Kubernetes(_) => format!(
                "the nodes of {cluster} refuse your Kubernetes login: {detail}.\nCheck the conditions of the ConfmanCluster and the \
                 clocks of its nodes"
            ),
            Credential::ApiKey(_) => format!(
                "the nodes of {cluster} refuse the API key of --api-key or CONFMAN_API_KEY: {detail}.\nIt may have been revoked, or \
                 be of another cluster"
            ),
            Credential::Token(_) => format!(
                "the nodes of {cluster} refuse the token: {detail}.\nIt may have expired, or be for another audience; `kubectl confman` \
                 takes another one in CONFMAN_TOKEN"
            ),
        }
    }
}

/// Returns whether `caller` has a role at `location`, whose key may really be a namespace. Also true if the caller's
/// role list may be truncated.
fn has_role(caller: &WhoamiView, location: &ConfigLocation) -> bool {
    let mut namespaces = caller.roles.iter().map(|grant| &grant.namespace);
    caller.roles.len() >= limits::PAGE_SIZE.value
        || namespaces.any(|namespace| *namespace == location.namespace || namespace.as_str() == location.stored_path())
}

/// Builds an anonymous client for `--url`, or else for the port-forward to the cluster.
async fn open_client(
    connection: &Connection,
    cluster: &ConfmanCluster,
) -> Result<(Client, Option<Arc<PortForward>>), Failure> {
    let options = &connection.options;
    if !options.url.is_empty() {
        return Ok((build_client(options, options.url.clone())?, None));
    }
    let forward = Box::pin(PortForward::start(connection.client.clone(), cluster)).await?;
    let client = Client::with_http2(&ClientOptions {
        endpoints: vec![format!("http://{}", forward.address)],
        credential: Credential::Anonymous,
        ca_pem: None,
        timeout: REQUEST_TIMEOUT,
    });
    let client = client.map_err(|error| build_failure(&error))?;
    Ok((client.with_live_values(), Some(Arc::new(forward))))
}

/// Tells `cluster` from all others, and from itself before a new spec or ID, which can change its logins.
fn cluster_key(cluster: &ConfmanCluster) -> String {
    let id = cluster.status.as_ref().and_then(|status| status.cluster_id.as_deref());
    format!("{:?}", (cluster.uid(), cluster.metadata.generation, id))
}

fn build_client(options: &Options, endpoints: Vec<String>) -> Result<Client, Failure> {
    let ca_pem = options.ca_file.as_ref().map(|file| {
        let unreadable = |error| FailureKind::Usage.with_message(format!("--ca-file {}: {error}", file.display()));
        std::fs::read(file).map_err(unreadable)
    });
    let options = ClientOptions {
        endpoints,
        credential: Credential::Anonymous,
        ca_pem: ca_pem.transpose()?,
        timeout: REQUEST_TIMEOUT,
    };
    let proxies = Proxies::from_env();
    let client = Client::with_proxy(&options, move |url| {
        // Over plain HTTP a proxy would see credentials and values.
        let server = url.parse().ok().filter(|_| url.starts_with("https:"))?;
        Some(proxy::parse(proxies.for_server(&server)?).ok()?.to_string())
    });
    client
        .map(Client::with_live_values)
        .map_err(|error| build_failure(&error))
}

fn build_failure(error: &BuildError) -> Failure {
    FailureKind::Usage.with_message(format!("cannot query the nodes: {}", with_causes(error)))
}

/// Parses a value from the JSON text and type in a node's response.
pub(crate) fn parse_value(json: &str, value_type: ValueType) -> Result<ConfigValue, Failure> {
    let text = || serde_json::from_str::<String>(json).unwrap_or_default();
    let value = if value_type == ValueType::Binary {
        ConfigValue::from_base64(&text())
    } else if value_type == ValueType::SecretRef {
        ConfigValue::from_reference(&text())
    } else {
        ConfigValue::from_json_text(json)
    };
    value.map_err(|error| FailureKind::Runtime.with_message(format!("the value cannot be read: {error}")))
}

/// Reads a whole list, in pages of the largest size.
pub(crate) async fn collect_pages<T>(
    mut fetch_page: impl AsyncFnMut(Paging) -> Result<Page<T>, ClientError>,
) -> Result<Vec<T>, ClientError> {
    let (mut items, mut restarts) = (Vec::new(), 5);
    let first = Paging {
        limit: Some(limits::PAGE_SIZE.value),
        cursor: None,
    };
    let mut next = Some(first.clone());
    while let Some(paging) = next {
        let found = match fetch_page(paging).await {
            // The view changed between two pages; start over.
            Err(error) if restarts > 0 && error.problem().is_some_and(|problem| problem.status == 409) => {
                restarts -= 1;
                (items, next) = (Vec::new(), Some(first.clone()));
                continue;
            }
            other => other?,
        };
        next = found.next_page();
        items.extend(found.items);
    }
    Ok(items)
}
