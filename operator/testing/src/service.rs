//! Runs admission as installed: applies the manifests and serves two replicas on loopback, with only admission's own
//! RBAC permissions.

use std::net::TcpListener as StdListener;
use std::path::{Path, PathBuf};
use std::process::Command;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use confman_operator::admission::args::AdmissionArgs;
use confman_operator::admission::{Listeners, run_with_listeners};
use k8s_openapi::api::admissionregistration::v1::{MutatingWebhook, MutatingWebhookConfiguration};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::{DynamicObject, Patch, PatchParams, PostParams};
use kube::{Api, Client, Config, ResourceExt as _};
use serde::Deserialize as _;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::sync::OnceCell;
use tokio_util::sync::{CancellationToken, DropGuard};

use crate::wait::eventually;

/// Namespace label that turns off the webhook in tests, so that the layers behind it can be tested alone.
pub const WITHOUT_WEBHOOK: &str = "confman.test/without-webhook";
/// Namespace label that turns off the admission policies in tests.
pub const WITHOUT_POLICIES: &str = "confman.test/without-policies";
const REPLICAS: usize = 2;

static SERVING: OnceCell<()> = OnceCell::const_new();

/// Installs the manifests on first use, and waits until admission is serving.
pub(crate) async fn ensure_serving() {
    SERVING.get_or_init(start).await;
}

/// Returns a client configuration that impersonates the ServiceAccount `name` in `confman-system`.
pub async fn service_account_config(name: &str) -> Config {
    let mut config = crate::kubernetes::config("admin").await;
    config.auth_info.impersonate = Some(format!("system:serviceaccount:confman-system:{name}"));
    config
}

pub async fn webhooks(client: &Client) -> Vec<MutatingWebhook> {
    let api = Api::<MutatingWebhookConfiguration>::all(client.clone());
    let found = api.get("confman-admission").await.expect("it is installed");
    found.webhooks.unwrap_or_default()
}

/// Installs the manifests for an admission process that `launch` starts at `url`, instead of the shared replicas. No
/// namespace can be exempted, so they pass the self-check. Must precede every other use of admission in this test binary.
pub async fn serve_externally<T>(url: String, launch: impl Future<Output = T>) -> T {
    SERVING.set(()).expect("admission is not running yet");
    install(&[url], |_| {}).await;
    let process = launch.await;
    wait_until_enforced().await;
    process
}

async fn start() {
    let listeners: Vec<_> = (0..REPLICAS).map(|_| (listener(), listener())).collect();
    let urls: Vec<_> = listeners
        .iter()
        .map(|(webhook, _)| format!("https://{}/review", webhook.local_addr().expect("it is bound")))
        .collect();
    install(&urls, add_exemptions).await;
    let config = service_account_config("confman-admission").await;
    std::thread::spawn(move || serve(&config, listeners));
    wait_until_enforced().await;
}

async fn install(urls: &[String], adjust: fn(&mut Value)) {
    let client = crate::kubernetes::client("admin").await;
    let manifest = Path::new("../manifests/install.yaml");
    let text = std::fs::read_to_string(manifest).expect("the manifest can be read");
    for document in serde_yaml::Deserializer::from_str(&text) {
        let mut object = Value::deserialize(document).expect("a manifest is YAML");
        if object["kind"] == "MutatingWebhookConfiguration" {
            point_webhooks_at(&mut object, urls);
        }
        // The CRDs were installed when the API server started.
        if object["kind"] != "CustomResourceDefinition" {
            adjust(&mut object);
            apply(&client, object).await;
        }
    }
}

async fn wait_until_enforced() {
    let client = crate::kubernetes::client("admin").await;
    eventually("admission answers", async || {
        let webhooks = webhooks(&client).await;
        let trusted = webhooks.iter().all(|webhook| webhook.client_config.ca_bundle.is_some());
        if trusted { Ok(()) } else { Err("not yet trusted") }
    })
    .await;
    eventually("the policies are in force", async || probe_last_policy(&client).await).await;
}

/// Probes the last policy in the manifest. The API server loads policies shortly after they are stored, all at once, so
/// the others are then enforced too.
async fn probe_last_policy(client: &Client) -> Result<(), String> {
    let keys: ConfigMap =
        serde_json::from_value(json!({"metadata": {"name": "confman-stamp-keys"}})).expect("a ConfigMap");
    let api = Api::namespaced(client.clone(), "confman-system");
    let params = PostParams {
        dry_run: true,
        ..PostParams::default()
    };
    match api.create(&params, &keys).await {
        Err(kube::Error::Api(status)) if status.message.contains("written by admission only") => Ok(()),
        other => Err(format!("{other:?}")),
    }
}

pub fn listener() -> StdListener {
    let listener = StdListener::bind("127.0.0.1:0").expect("a port is free");
    listener.set_nonblocking(true).expect("a non-blocking listener");
    listener
}

/// Points the webhooks at the replicas' URLs in turn, instead of at the Service.
fn point_webhooks_at(configuration: &mut Value, urls: &[String]) {
    let is_for_workloads = configuration["metadata"]["name"] == "confman-workloads";
    let webhooks = configuration["webhooks"].as_array_mut().expect("it has webhooks");
    for (webhook, url) in webhooks.iter_mut().zip(urls.iter().cycle()) {
        let path = webhook["clientConfig"]["service"]["path"].as_str().expect("a path");
        let has_selector = webhook.get("namespaceSelector").is_some() || webhook.get("objectSelector").is_some();
        assert!(path != "/review" || !has_selector, "every object is stamped");
        webhook["clientConfig"] = json!({"url": url.replace("/review", path)});
        // On a busy machine, the chart's short timeout would let a write skip admission.
        if is_for_workloads {
            webhook["timeoutSeconds"] = json!(30);
        }
    }
}

/// Lets a test turn off the policies or the webhook in its namespace, with a label.
fn add_exemptions(object: &mut Value) {
    if object["kind"] == "ValidatingAdmissionPolicyBinding" {
        object["spec"]["matchResources"] = json!({"namespaceSelector": selector_without_label(WITHOUT_POLICIES)});
    }
    for webhook in object
        .get_mut("webhooks")
        .and_then(Value::as_array_mut)
        .into_iter()
        .flatten()
    {
        if webhook.get("namespaceSelector").is_none() {
            webhook["namespaceSelector"] = selector_without_label(WITHOUT_WEBHOOK);
        }
    }
}

fn selector_without_label(label: &str) -> Value {
    json!({"matchExpressions": [{"key": label, "operator": "DoesNotExist"}]})
}

async fn apply(client: &Client, object: Value) {
    let object: DynamicObject = serde_json::from_value(object).expect("an object");
    let types = object.types.as_ref().expect("it has a kind");
    let kind = types.try_into().expect("a kind has a group and a version");
    let (resource, capabilities) = kube::discovery::pinned_kind(client, &kind).await.expect("a known kind");
    let api: Api<DynamicObject> = match (capabilities.scope, object.namespace()) {
        (kube::discovery::Scope::Namespaced, Some(namespace)) => {
            Api::namespaced_with(client.clone(), &namespace, &resource)
        }
        _ => Api::all_with(client.clone(), &resource),
    };
    let params = PatchParams::apply("admission-test").force();
    api.patch(&object.name_any(), &params, &Patch::Apply(&object))
        .await
        .expect("a manifest can be applied");
}

/// Runs one replica that accepts only the API server's client certificate.
pub async fn replica(
    client: Client,
    listeners: (StdListener, StdListener),
    stop: CancellationToken,
) -> anyhow::Result<()> {
    let args = AdmissionArgs {
        client_ca_file: Some(pki_path("webhooks-ca.crt")),
        ..replica_args(&listeners)
    };
    run_replica(client, args, listeners, stop).await
}

/// Returns the default arguments on loopback. The self-check of policies and webhook is off, because tests exempt some
/// namespaces from them.
fn replica_args((webhook, observe): &(StdListener, StdListener)) -> AdmissionArgs {
    AdmissionArgs {
        namespace: "confman-system".to_owned(),
        service: "confman-admission".to_owned(),
        further_hosts: vec!["127.0.0.1".to_owned()],
        webhook_configuration: "confman-admission".to_owned(),
        client_ca_file: None,
        webhook_address: webhook.local_addr().expect("it is bound"),
        observe_address: observe.local_addr().expect("it is bound"),
        unguarded: true,
    }
}

async fn run_replica(
    client: Client,
    args: AdmissionArgs,
    (webhook, observe): (StdListener, StdListener),
    stop: CancellationToken,
) -> anyhow::Result<()> {
    let listeners = Listeners {
        webhook: TcpListener::from_std(webhook).expect("a listener"),
        observe: TcpListener::from_std(observe).expect("a listener"),
    };
    run_with_listeners(client, args, listeners, stop).await
}

/// A per-test replica that requires no client certificate, as in a default installation. Stops when dropped.
pub struct UnauthenticatedReplica {
    pub url: String,
    _stop: DropGuard,
}

impl UnauthenticatedReplica {
    /// Starts a replica in addition to the shared ones. With `verify_installation`, it checks the policies and webhook.
    pub async fn start(verify_installation: bool) -> Self {
        let client =
            Client::try_from(service_account_config("confman-admission").await).expect("a client can be built");
        Self::start_with(client, listener(), |args| args.unguarded = !verify_installation)
    }

    pub fn start_with(client: Client, webhook: StdListener, adjust: impl FnOnce(&mut AdmissionArgs)) -> Self {
        let (listeners, stop) = ((webhook, listener()), CancellationToken::new());
        let mut args = replica_args(&listeners);
        adjust(&mut args);
        let url = format!("https://{}", args.webhook_address);
        tokio::spawn(run_replica(client, args, listeners, stop.clone()));
        Self {
            url,
            _stop: stop.drop_guard(),
        }
    }

    /// Posts `body` without credentials. Returns the response, or the error text.
    pub async fn post(&self, path: &str, body: &Value) -> Result<Value, String> {
        let mut config = Config::new(self.url.parse().expect("a URL"));
        (config.accept_invalid_certs, config.default_retry) = (true, false);
        let client = Client::try_from(config).expect("a client can be built");
        let request = http::Request::post(path).body(body.to_string().into_bytes());
        let response = client.request(request.expect("a request")).await;
        response.map_err(|error| error.to_string())
    }

    /// Requests the signature for the stamp in `object` that has this base64 `mac`.
    pub async fn sign(&self, resource: &str, object: &Value, mac: &Value) -> Result<Value, String> {
        let metadata = &object["metadata"];
        let request =
            json!({"resource": resource, "namespace": metadata["namespace"], "name": metadata["name"], "mac": mac});
        self.post("/sign", &request).await
    }

    /// Calls the webhook directly, claiming that `user` changes `old` (null for a creation) to `new`, and returns the
    /// stamp it writes. `resource` may end in `/status`.
    pub async fn stamp(&self, user: &Value, resource: &str, old: &Value, new: &Value) -> Value {
        let (resource, sub_resource) = resource.split_once('/').unwrap_or((resource, ""));
        let review = json!({"request": {"uid": "u", "resource": {"resource": resource}, "subResource": sub_resource,
            "namespace": new["metadata"]["namespace"], "name": new["metadata"]["name"], "operation": if old.is_null() { "CREATE" } else { "UPDATE" },
            "userInfo": user, "object": new, "oldObject": old}});
        let response = self.post("/review", &review).await.expect("a response");
        assert_eq!(response["response"]["allowed"], true, "{response}");
        let patch = STANDARD.decode(response["response"]["patch"].as_str().expect("a patch"));
        let mut patch: Value = serde_json::from_slice(&patch.expect("base64")).expect("JSON");
        patch[0]["value"].take()
    }
}

pub fn pki_path(file: &str) -> PathBuf {
    let script = Path::new("../e2e/kube/cluster");
    let name = format!("operator-{}", std::process::id());
    let printed = Command::new(script).args(["kubeconfig", "--name", &name]).output();
    let printed = String::from_utf8(printed.expect("e2e/kube/cluster can be run").stdout).expect("a path");
    let kubeconfig = Path::new(printed.trim());
    kubeconfig.parent().expect("it is in a folder").join("pki").join(file)
}

/// Starts both shared replicas at the same moment, on a runtime that outlives individual tests.
fn serve(config: &Config, listeners: Vec<(StdListener, StdListener)>) {
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(2)
        .enable_all()
        .build()
        .expect("a runtime can be built");
    runtime.block_on(async {
        let replicas = listeners.into_iter().map(|(webhook, observe)| {
            let client = Client::try_from(config.clone()).expect("a client can be built");
            replica(client, (webhook, observe), CancellationToken::new())
        });
        for result in futures::future::join_all(replicas).await {
            result.expect("admission serves until the end");
        }
    });
}
