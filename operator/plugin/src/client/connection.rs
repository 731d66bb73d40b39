//! Global options and the connection to the Kubernetes API server. The server is found as kubectl finds it, and all
//! requests use the caller's own credentials.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Debug};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use clap::builder::FalseyValueParser;
use confman_api::causes::with_causes;
use confman_api::names::is_uid;
use confman_crds::{ConfigNamespace, ConfigSet, ConfmanCluster, PublishRequest, UNARCHIVED_REQUESTS};
use k8s_openapi::NamespaceResourceScope;
use k8s_openapi::api::authorization::v1::{ResourceAttributes, SelfSubjectAccessReview, SelfSubjectAccessReviewSpec};
use kube::api::{DeleteParams, GetParams, ListParams, PostParams, Preconditions, Request};
use kube::{Api, Client, Config, Resource, ResourceExt as _};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::client::known::Known;
use crate::client::{api_server, kubeconfig};
use crate::failure::{Failure, FailureKind, kube_failure};
use crate::output::Format;
use crate::output::suggestion::{KUBECTL_CONFMAN, how_to_find_request};

/// As many objects as kubectl asks for at a time.
const PAGE_SIZE: u32 = 500;

/// The selectable field in which a `ConfigSet` or a `PublishRequest` names its `ConfigNamespace`.
pub(crate) const NAMESPACE_FIELD: &str = "spec.namespaceRef.name";

/// Options that every command has.
#[derive(Clone, Debug, Default, clap::Args)]
pub(crate) struct Options {
    /// Output format.
    #[arg(short, long, value_enum, default_value_t, global = true)]
    pub(crate) output: Format,
    /// Kubernetes namespace. Default: that of the context.
    #[arg(short, long, global = true, help_heading = "Kubernetes")]
    pub(crate) namespace: Option<String>,
    /// Kubeconfig context. Default: the current context.
    #[arg(long, global = true, help_heading = "Kubernetes")]
    pub(crate) context: Option<String>,
    /// Path of the kubeconfig. Default: as in kubectl.
    #[arg(long, global = true, value_name = "FILE", help_heading = "Kubernetes")]
    pub(crate) kubeconfig: Option<PathBuf>,
    /// Kubernetes user to impersonate. For `whoami`, also a subject to look up, such as user:bob.
    #[arg(long = "as", global = true, value_name = "USER", help_heading = "Kubernetes")]
    pub(crate) impersonate: Option<String>,
    /// Group to impersonate; can be repeated.
    #[arg(
        long = "as-group",
        global = true,
        value_name = "GROUP",
        requires = "impersonate",
        help_heading = "Kubernetes"
    )]
    pub(crate) impersonate_groups: Vec<String>,
    /// The `ConfmanCluster` to use. Default: that of the config namespace, or the only one.
    #[arg(long, global = true, value_name = "[NAMESPACE/]NAME", help_heading = "Nodes")]
    pub(crate) confman: Option<String>,
    /// URL of the nodes. Default: port-forward to a pod.
    #[arg(
        long,
        global = true,
        env = "CONFMAN_URL",
        value_delimiter = ',',
        help_heading = "Nodes"
    )]
    pub(crate) url: Vec<String>,
    /// PEM file with the CAs that verify an https --url.
    #[arg(
        long,
        global = true,
        value_name = "FILE",
        env = "CONFMAN_CA_FILE",
        help_heading = "Nodes"
    )]
    pub(crate) ca_file: Option<PathBuf>,
    /// API key to use instead of your Kubernetes login.
    #[arg(
        long,
        global = true,
        value_name = "KEY",
        env = "CONFMAN_API_KEY",
        hide_env_values = true,
        help_heading = "Nodes"
    )]
    pub(crate) api_key: Option<String>,
    /// Bearer token to use instead of your Kubernetes login.
    #[arg(
        long,
        global = true,
        env = "CONFMAN_TOKEN",
        hide_env_values = true,
        conflicts_with = "api_key",
        help_heading = "Nodes"
    )]
    pub(crate) token: Option<String>,
    /// Use only the nodes at --url, whatever the kubeconfig says.
    #[arg(long, global = true, env = "CONFMAN_NO_KUBERNETES", value_parser = FalseyValueParser::new(), help_heading = "Nodes")]
    pub(crate) no_kubernetes: bool,
    #[arg(skip)]
    pub(crate) opened: OpenedClients,
}

/// The clients that a command has opened, by the options that select them. The copies of its [`Options`] share them, so
/// that it connects and logs in once. They work only in the runtime that opened them.
#[derive(Clone, Default)]
pub(crate) struct OpenedClients(Arc<Mutex<BTreeMap<String, OpenedClient>>>);

#[derive(Clone)]
struct OpenedClient {
    client: Client,
    config: Config,
    known: Arc<Known>,
}

impl OpenedClients {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<String, OpenedClient>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn get_or_open(&self, options: &Options) -> Result<OpenedClient, Failure> {
        let user = (&options.impersonate, &options.impersonate_groups);
        let key = format!("{:?}", (&options.kubeconfig, &options.context, user, &options.url));
        let mut opened = self.lock();
        if let Some(found) = opened.get(&key) {
            return Ok(found.clone());
        }
        let new = OpenedClient::open(options)?;
        opened.insert(key, new.clone());
        Ok(new)
    }
}

impl Debug for OpenedClients {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("OpenedClients")
    }
}

impl OpenedClient {
    fn open(options: &Options) -> Result<Self, Failure> {
        let loaded = kubeconfig::load(options.kubeconfig.as_deref(), options.context.as_deref());
        if loaded.is_err() && !options.url.is_empty() {
            options.check_no_impersonation()?;
        }
        let mut config = loaded.map_err(|error| {
            FailureKind::Usage.with_message(format!(
                "no Kubernetes cluster is configured: {}.\nSet KUBECONFIG, or name one with --kubeconfig and \
                 --context. Some commands work without it, given --url and --token or --api-key",
                with_causes(&*error)
            ))
        })?;
        if let Some(user) = &options.impersonate {
            config.auth_info.impersonate = Some(user.clone());
            config.auth_info.impersonate_groups = Some(options.impersonate_groups.clone());
        }
        let agent = http::HeaderValue::from_static(concat!("kubectl-confman/", env!("CARGO_PKG_VERSION")));
        config.headers.push((http::header::USER_AGENT, agent));
        let client = api_server::build_client(&config).map_err(|error| kube_failure("log in", &error))?;

        // Most commands need the user later, so ask beside their first read. Whoever needs it reports a failure.
        let known = Arc::new(Known::default());
        tokio::spawn(look_up_user(Arc::clone(&known), client.clone()));
        Ok(Self { client, config, known })
    }
}

async fn look_up_user(known: Arc<Known>, client: Client) {
    let _ = known.user(client).await;
}

impl Options {
    /// Returns whether an option is set that only makes sense with Kubernetes.
    pub(crate) fn has_kubernetes_option(&self) -> bool {
        let names = [&self.namespace, &self.context, &self.impersonate, &self.confman];
        self.kubeconfig.is_some() || names.iter().any(|name| name.is_some())
    }

    /// Refuses `--as` where there is no API server to impersonate anyone.
    pub(crate) fn check_no_impersonation(&self) -> Result<(), Failure> {
        if self.impersonate.is_some() {
            return Err(FailureKind::Usage.with_message(
                "--as needs Kubernetes: a token or API key acts only as its owner.\nLeave it out, or see what someone \
                 holds with `kubectl confman whoami --as SUBJECT`",
            ));
        }
        Ok(())
    }
}

/// Adds the way that needs no Kubernetes role to a refusal to list objects, for a command that has such a way.
pub(crate) fn with_nodes_only_advice(mut failure: Failure) -> Failure {
    if failure.is_forbidden() {
        let advice = "If you have only a Confman role, name the cluster with --confman NAMESPACE/NAME, and use \
                      absolute paths. Whoever gave you the role finds both names in the clusterRef of the \
                      ConfigNamespace.";
        failure.prepend_advice(advice);
    }
    failure
}

/// A namespaced Kubernetes resource type that the plugin can read and watch.
pub(crate) trait NamespacedObject:
    Resource<DynamicType = (), Scope = NamespaceResourceScope> + Clone + Debug + DeserializeOwned + Send + 'static
{
}

impl NamespacedObject for ConfigNamespace {}
impl NamespacedObject for ConfigSet {}
impl NamespacedObject for ConfmanCluster {}
impl NamespacedObject for PublishRequest {}
impl NamespacedObject for k8s_openapi::api::apps::v1::Deployment {}
impl NamespacedObject for k8s_openapi::api::core::v1::ConfigMap {}
impl NamespacedObject for k8s_openapi::api::rbac::v1::Role {}
impl NamespacedObject for k8s_openapi::api::rbac::v1::RoleBinding {}

#[derive(Clone)]
pub(crate) struct Connection {
    pub(crate) client: Client,
    pub(crate) config: Config,
    pub(crate) namespace: String,
    pub(crate) options: Options,
    pub(super) known: Arc<Known>,
}

impl Connection {
    /// Returns this connection for another Kubernetes namespace, or a copy if `namespace` is `None`.
    pub(crate) fn in_namespace(&self, namespace: Option<&str>) -> Self {
        Self {
            namespace: namespace.unwrap_or(&self.namespace).to_owned(),
            ..self.clone()
        }
    }

    /// Returns the command's connection for these options. The first call reads the kubeconfig, but awaits nothing.
    pub(crate) fn open(options: &Options) -> Result<Self, Failure> {
        if options.no_kubernetes {
            return Err(FailureKind::Usage.with_message("this needs Kubernetes, and --no-kubernetes is set"));
        }
        let OpenedClient { client, config, known } = options.opened.get_or_open(options)?;
        Ok(Self {
            client,
            namespace: options
                .namespace
                .clone()
                .unwrap_or_else(|| config.default_namespace.clone()),
            config,
            options: options.clone(),
            known,
        })
    }

    /// Like [`Self::open`], but reads the kubeconfig again, and remembers nothing.
    pub(crate) fn reopen(options: &Options) -> Result<Self, Failure> {
        options.opened.lock().clear();
        Self::open(options)
    }

    /// Forgets the objects and the user that were read, before work that must not rest on an earlier state.
    pub(crate) fn forget_reads(&self) {
        self.known.forget_reads();
    }

    /// Like [`Self::forget_reads`], and also has the next call to the nodes connect and log in again.
    pub(crate) fn forget_nodes(&self) {
        self.known.forget_reads();
        self.known.nodes.forget();
    }

    pub(crate) fn print(&self, data: &impl Serialize, text: impl FnOnce() -> String) -> Result<(), Failure> {
        self.options.output.print(data, text)
    }

    pub(crate) fn api<K: NamespacedObject>(&self) -> Api<K> {
        Api::namespaced(self.client.clone(), &self.namespace)
    }

    /// Asks the API server whether RBAC allows the caller this.
    pub(crate) async fn is_allowed(&self, attributes: ResourceAttributes) -> Result<bool, Failure> {
        let review = SelfSubjectAccessReview {
            spec: SelfSubjectAccessReviewSpec {
                resource_attributes: Some(attributes),
                non_resource_attributes: None,
            },
            ..SelfSubjectAccessReview::default()
        };
        let api = Api::<SelfSubjectAccessReview>::all(self.client.clone());
        let response = api.create(&PostParams::default(), &review).await;
        let response = response.map_err(|error| kube_failure("check your permissions", &error))?;
        Ok(response.status.is_some_and(|status| status.allowed))
    }

    pub(crate) async fn may_list<K: NamespacedObject>(&self) -> Result<bool, Failure> {
        let attributes = ResourceAttributes {
            verb: Some("list".to_owned()),
            group: Some(K::group(&()).into_owned()),
            resource: Some(K::plural(&()).into_owned()),
            namespace: Some(self.namespace.clone()),
            ..ResourceAttributes::default()
        };
        Box::pin(self.is_allowed(attributes)).await
    }

    pub(crate) async fn list<K: NamespacedObject>(&self) -> Result<Vec<K>, Failure> {
        let listed = self.list_pages(ListParams::default(), usize::MAX).await;
        listed.map_err(|error| self.list_failure::<K>(&error))
    }

    /// Lists the requests to which something can still happen, and leaves out the archived ones.
    pub(crate) async fn list_active_requests(&self) -> Result<Vec<PublishRequest>, Failure> {
        let params = ListParams::default().fields(UNARCHIVED_REQUESTS);
        let listed = self.list_pages(params, usize::MAX).await;
        listed.map_err(|error| self.list_failure::<PublishRequest>(&error))
    }

    /// Lists only the names of the objects.
    pub(crate) async fn list_names<K: NamespacedObject>(&self) -> Result<Vec<String>, Failure> {
        let listed = self.api::<K>().list_metadata(&ListParams::default()).await;
        let listed = listed.map_err(|error| self.list_failure::<K>(&error))?;
        Ok(listed.items.iter().map(kube::ResourceExt::name_any).collect())
    }

    /// Lists the objects whose selectable `field` has `value`. It lists all of them if the installed CRD cannot select
    /// by that field, so the caller must filter too. It stops after the page that makes `wanted` objects.
    pub(crate) async fn list_where<K: NamespacedObject>(
        &self,
        field: &str,
        value: &str,
        wanted: usize,
    ) -> Result<Vec<K>, Failure> {
        let params = ListParams::default().fields(&format!("{field}={value}"));
        let mut listed = Box::pin(self.list_pages(params, wanted)).await;
        if matches!(&listed, Err(kube::Error::Api(status)) if status.code == 400) {
            listed = Box::pin(self.list_pages(ListParams::default(), wanted)).await;
        }
        listed.map_err(|error| self.list_failure::<K>(&error))
    }

    /// Lists the `ConfigSet`s of the `ConfigNamespace` called `name`, as this command recently read them.
    pub(crate) async fn recall_config_sets(&self, name: &str) -> Result<Vec<ConfigSet>, Failure> {
        let key = format!("{}/{name}", self.namespace);
        let list = Box::pin(self.list_where::<ConfigSet>(NAMESPACE_FIELD, name, usize::MAX));
        let mut sets = self.known.config_sets.get(&key, list).await?;
        sets.retain(|set| set.spec.namespace_ref.name == name);
        Ok(sets)
    }

    /// Lists one page of requests, for when examples are enough.
    pub(crate) async fn list_some_requests(&self) -> Result<Vec<PublishRequest>, Failure> {
        let listed = self.list_pages(ListParams::default(), 1).await;
        listed.map_err(|error| self.list_failure::<PublishRequest>(&error))
    }

    /// Reads pages until it has `wanted` objects, or there are no more.
    async fn list_pages<K: NamespacedObject>(&self, params: ListParams, wanted: usize) -> kube::Result<Vec<K>> {
        let (mut params, mut objects) = (params.limit(PAGE_SIZE), Vec::new());
        loop {
            let page = self.api::<K>().list(&params).await?;
            objects.extend(page.items);
            params.continue_token = page.metadata.continue_.filter(|token| !token.is_empty());
            if params.continue_token.is_none() || objects.len() >= wanted {
                return Ok(objects);
            }
        }
    }

    fn list_failure<K: NamespacedObject>(&self, error: &kube::Error) -> Failure {
        let what = format!("list {} in namespace {}", K::plural(&()), self.namespace);
        let mut failure = kube_failure(&what, error);
        if failure.is_forbidden() && self.options.namespace.is_none() && self.namespace == "default" {
            let advice = "Name your team's Kubernetes namespace with -n. If it is default:";
            failure.prepend_advice(advice);
        }
        failure
    }

    /// Returns advice on which other Kubernetes namespaces to try, as far as the caller can see them.
    pub(crate) async fn other_namespaces_hint(&self) -> String {
        let names = self.namespaces_in_use().await;
        if names.is_empty() {
            return "Choose another Kubernetes namespace with -n".to_owned();
        }
        let names: Vec<_> = names.into_iter().map(|name| format!("-n {name}")).collect();
        format!("There are some elsewhere: {}", names.join(", "))
    }

    /// Returns the Kubernetes namespaces that contain a `ConfigNamespace`. Empty if the caller may not list
    /// cluster-wide.
    pub(crate) async fn namespaces_in_use(&self) -> BTreeSet<String> {
        let all = Api::<ConfigNamespace>::all(self.client.clone());
        let found = all.list_metadata(&ListParams::default()).await;
        let objects = found.map_or_default(|list| list.items);
        objects.iter().filter_map(kube::ResourceExt::namespace).collect()
    }

    /// Like [`Self::get_request`], but returns the request as this command recently read it.
    pub(crate) async fn recall_request(&self, name: &str) -> Result<PublishRequest, Failure> {
        // `get_request` explains whatever goes wrong.
        if !name.contains('/')
            && let Ok(Some(object)) = self.recall::<PublishRequest>(name).await
        {
            return Ok(object);
        }
        Box::pin(self.get_request(name)).await
    }

    pub(crate) async fn get_request(&self, name: &str) -> Result<PublishRequest, Failure> {
        if name.contains('/') {
            return Err(FailureKind::Usage.with_message(format!(
                "{name} is not a publish request name. Looser governance is read with `{KUBECTL_CONFMAN} review \
                 {name}`; its requester withdraws it by reapplying the previous spec.\n{}",
                how_to_find_request(name)
            )));
        }
        let found = self.api::<PublishRequest>().get_opt(name).await;
        let found = found.map_err(|error| kube_failure(&format!("read publish request {name}"), &error))?;
        let found = match found {
            // The nodes, and therefore `history` and `audit`, know a request by its object's UID.
            None if is_uid(name) => {
                let mut all = self.list::<PublishRequest>().await?.into_iter();
                all.find(|it| it.metadata.uid.as_deref() == Some(name))
            }
            found => found,
        };
        found.ok_or_else(|| {
            FailureKind::NotFound.with_message(format!(
                "there is no publish request {name} in namespace {}.\n`kubectl get publishrequests` lists them; \
                 -n chooses another namespace",
                self.namespace
            ))
        })
    }

    /// Deletes a request that the cluster has not accepted. If it is accepted meanwhile, the deletion withdraws it.
    pub(crate) async fn delete_request(&self, object: &PublishRequest) -> Result<(), Failure> {
        let params = DeleteParams::default().preconditions(Preconditions {
            uid: object.uid(),
            resource_version: None,
        });
        let name = object.name_any();
        let deleted = self.api::<PublishRequest>().delete(&name, &params).await;
        deleted.map_err(|error| kube_failure(&format!("delete {name}"), &error))?;
        Ok(())
    }

    /// Returns the `ConfigNamespace` as this command recently read it. [`Self::get`] reads its current state.
    pub(crate) async fn get_config_namespace(&self, name: &str) -> Result<ConfigNamespace, Failure> {
        let found = self.recall(name).await?;
        found.ok_or_else(|| self.missing::<ConfigNamespace>(name))
    }

    /// Like [`Self::find`], but returns the object as this command recently read it.
    pub(crate) async fn recall<K: NamespacedObject>(&self, name: &str) -> Result<Option<K>, Failure> {
        let json = self.recall_json::<K>(name).await?;
        let object = json.as_deref().map(serde_json::from_str::<K>).transpose();
        object.map_err(|error| read_failure::<K>(name, &kube::Error::SerdeError(error)))
    }

    /// Like [`Self::recall`], as the JSON that the API server sent, which includes the fields that `K` lacks.
    pub(crate) async fn recall_json<K: NamespacedObject>(&self, name: &str) -> Result<Option<String>, Failure> {
        let collection = Request::new(K::url_path(&(), Some(self.namespace.as_str())));
        let request = collection.get(name, &GetParams::default());
        let request = request.map_err(|error| read_failure::<K>(name, &kube::Error::BuildRequest(error)))?;
        let url = request.uri().to_string();
        let read = Box::pin(async {
            match self.client.request_text(request).await {
                Ok(json) => Ok(json),
                Err(kube::Error::Api(status)) if status.is_not_found() => Err(None),
                Err(error) => Err(Some(Arc::new(error))),
            }
        });
        match self.known.objects.get(&url, read).await {
            Ok(json) => Ok(Some(json)),
            Err(None) => Ok(None),
            Err(Some(error)) => Err(read_failure::<K>(name, &error)),
        }
    }

    pub(crate) async fn find<K: NamespacedObject>(&self, name: &str) -> Result<Option<K>, Failure> {
        let found = self.api::<K>().get_opt(name).await;
        found.map_err(|error| read_failure::<K>(name, &error))
    }

    pub(crate) async fn get<K: NamespacedObject>(&self, name: &str) -> Result<K, Failure> {
        self.find(name).await?.ok_or_else(|| self.missing::<K>(name))
    }

    pub(crate) fn missing<K: NamespacedObject>(&self, name: &str) -> Failure {
        let kind = K::kind(&());
        FailureKind::NotFound.with_message(format!(
            "there is no {kind} {name} in namespace {}.\n`{KUBECTL_CONFMAN} status` lists them; -n chooses another \
             namespace",
            self.namespace
        ))
    }
}

fn read_failure<K: NamespacedObject>(name: &str, error: &kube::Error) -> Failure {
    kube_failure(&format!("read {} {name}", K::kind(&())), error)
}
