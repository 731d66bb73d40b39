//! The benchmark's processes, and what its users do.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

use confman_api::digest::Digest;
use confman_crds::{ConfigNamespace, ConfmanCluster, PublishRequest};
use confman_launcher::ports::ReservedPort;
use confman_launcher::processes::Process;
use confman_operator_testing::api::ApiExt as _;
use confman_operator_testing::kubernetes::{client, config};
use confman_operator_testing::nodes::LocalNodes;
use confman_operator_testing::service::{pki_path, serve_externally};
use confman_operator_testing::wait::{ensure, eventually};
use confman_operator_testing::world::{World, review_json};
use http::Request;
use k8s_openapi::api::core::v1::Secret;
use kube::{Api, Client, Config};
use serde_json::{Value, json};
use tempfile::TempDir;

/// As many writes as the operator has in flight for one publish.
pub(super) const CONCURRENCY: usize = 16;
pub(crate) const OPERATOR: &str = "system:serviceaccount:confman-system:confman-operator";
pub(crate) const API_KEY: &str = "confman_test_0123456789abcdef0123456789abcdef";
const NODES: u8 = 3;

pub(crate) struct Installation {
    pub world: World,
    pub admin: Client,
    pub operator: Process,
    platform: Client,
    requester: Api<PublishRequest>,
    reviewer: Api<PublishRequest>,
    reader: Client,
    operator_metrics: Client,
    admission_metrics: Client,
    operator_login: Login,
    operator_options: Vec<String>,
    binaries: PathBuf,
    pub nodes: LocalNodes,
    _admission: Process,
    directory: TempDir,
}

/// A token of one of the installation's service accounts, for the test API server.
struct Login {
    server: String,
    ca: PathBuf,
    token: String,
}

impl Login {
    async fn new(account: &str) -> Self {
        let path = format!("/api/v1/namespaces/confman-system/serviceaccounts/{account}/token");
        let response = post(&client("admin").await, &path, &json!({"spec": {}})).await;
        let response: Value = serde_json::from_str(&response).expect("JSON");
        Self {
            server: config("admin").await.cluster_url.to_string(),
            ca: pki_path("ca.crt"),
            token: response["status"]["token"].as_str().expect("a token").to_owned(),
        }
    }

    fn spawn(&self, binaries: &Path, subcommand: &str, options: &[String], directory: &Path) -> Process {
        let kubeconfig = directory.join(subcommand);
        let config = json!({"apiVersion": "v1", "kind": "Config", "current-context": "bench",
            "clusters": [{"name": "bench", "cluster": {"server": self.server, "certificate-authority": self.ca}}],
            "users": [{"name": "bench", "user": {"token": self.token}}],
            "contexts": [{"name": "bench", "context": {"cluster": "bench", "user": "bench"}}]});
        std::fs::write(&kubeconfig, config.to_string()).expect("it can be written");
        let mut command = Command::new(binaries.join("confman-operator"));
        command.arg(subcommand).args(options);
        Process::start(subcommand, command.env("KUBECONFIG", kubeconfig), directory).expect("it starts")
    }
}

pub(crate) async fn post(client: &Client, path: &str, object: &Value) -> String {
    let request = Request::post(path).header("content-type", "application/json");
    let request = request.body(object.to_string().into_bytes()).expect("a request");
    client.request_text(request).await.expect("it is created")
}

pub(crate) async fn scrape(client: &Client) -> String {
    let request = Request::get("/metrics").body(Vec::new()).expect("a request");
    client.request_text(request).await.expect("it has metrics")
}

fn plain_client(url: &str) -> Client {
    Client::try_from(Config::new(url.parse().expect("a URL"))).expect("a client")
}

pub(super) fn namespace_json(name: &str, parent: &str, is_projected: bool) -> Value {
    let projections =
        Vec::from_iter(is_projected.then(|| json!({"configMapName": name, "format": "keys", "effective": true})));
    json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfigNamespace", "metadata": {"name": name},
        "spec": {"clusterRef": {"name": "demo"}, "path": format!("{parent}/{name}"), "projections": projections,
            "roles": {"viewer": ["key:reader"], "editor": ["user:ada"], "publisher": ["user:bob"]}}})
}

impl Installation {
    /// Starts everything, and declares the namespaces `parent` and `other`.
    pub(crate) async fn start(delegations: &[Value]) -> Self {
        let binaries = PathBuf::from(std::env::var_os("CONFMAN_BINARIES").expect("CONFMAN_BINARIES is set"));
        let (directory, admin) = (tempfile::tempdir().expect("a directory"), client("admin").await);
        let port = ReservedPort::new().expect("a port");
        let webhook = port.address();
        let nodes = LocalNodes::with_binary(NODES, Some(binaries.join("confman-node")));
        let admission_observe = nodes.spare_address();
        let launch = Box::pin(async {
            let options = [
                format!("--webhook-address={webhook}"),
                format!("--observe-address={admission_observe}"),
                "--further-hosts=127.0.0.1".to_owned(),
            ];
            Login::new("confman-admission")
                .await
                .spawn(&binaries, "admission", &options, directory.path())
        });
        let admission = Box::pin(serve_externally(format!("https://{webhook}/review"), launch)).await;
        let world = World::empty().await;
        world.bind_role("confman-cluster-host", &[OPERATOR]).await;
        world.bind_role("confman-projector", &[OPERATOR]).await;
        let (addresses, observe) = (nodes.address_overrides(&world.namespace, "demo"), nodes.spare_address());
        let members = addresses.nodes.iter();
        let members: Vec<_> = members
            .map(|it| format!("{}|{}", it.internal_url, it.peer_address))
            .collect();
        let options = [
            format!("--observe-address={observe}"),
            format!("--nodes={}={}", addresses.cluster, members.join(",")),
        ];
        let operator_login = Login::new("confman-operator").await;
        let installation = Self {
            operator: operator_login.spawn(&binaries, "run", &options, directory.path()),
            platform: client("platform").await,
            requester: world.api("ada").await,
            reviewer: world.api("bob").await,
            reader: plain_client(&nodes.http_url(0)),
            operator_metrics: plain_client(&format!("http://{observe}")),
            admission_metrics: plain_client(&format!("http://{admission_observe}")),
            _admission: admission,
            world,
            admin,
            operator_login,
            operator_options: options.into(),
            binaries,
            nodes,
            directory,
        };
        Box::pin(installation.bootstrap(delegations)).await;
        installation
    }

    async fn bootstrap(&self, delegations: &[Value]) {
        let world = &self.world;
        let keys = json!({"metadata": {"name": "api-keys"}, "stringData": {"reader": Digest::of(API_KEY.as_bytes())}});
        world.api::<Secret>("admin").await.must_create(keys).await;
        let spec = json!({"replicas": NODES, "image": "localhost/confman-node:dev", "rootAdmins": ["user:platform", "user:admin"],
            "identity": {"humans": {"include": ["user:*", "user:admin"]}},
            "delegations": delegations, "auth": {"apiKeysSecretRef": {"name": "api-keys"}}, "tls": {"keepPlainHttp": true}});
        let create = async || world.create("platform", "confmanclusters", "demo", spec.clone()).await;
        let cluster = eventually("the cluster is admitted", create).await;
        self.nodes.mount_secrets(&self.admin, &world.namespace, "demo").await;
        for ordinal in 0..NODES {
            self.nodes
                .start(ordinal, cluster["metadata"]["uid"].as_str().expect("a UID"));
        }
        let clusters = world.api::<ConfmanCluster>("admin").await;
        clusters.wait_condition("demo", "Ready", "True").await;
        let namespaces = world.api::<ConfigNamespace>("admin").await;
        for (name, is_projected) in [("parent", false), ("other", true)] {
            self.create_namespace(&namespace_json(name, "", is_projected)).await;
            namespaces.wait_condition(name, "Ready", "True").await;
        }
    }

    /// Stops the operator as the kubelet would, so that it releases its lease.
    pub(crate) fn stop_operator(&mut self) {
        self.operator.signal("TERM").expect("it is running");
        self.operator.wait().expect("it exits");
    }

    pub(crate) fn start_operator(&mut self) {
        let (options, directory) = (&self.operator_options, self.directory.path());
        self.operator = self.operator_login.spawn(&self.binaries, "run", options, directory);
    }

    pub(super) async fn create_namespace(&self, object: &Value) {
        let path = format!(
            "/apis/confman.io/v1alpha1/namespaces/{}/confignamespaces",
            self.world.namespace
        );
        post(&self.platform, &path, object).await;
    }

    /// Submits a request named `value` that sets `colour` to `value`, and returns its digest.
    pub(crate) async fn submit(&self, namespace: &str, value: &str) -> String {
        let request = json!({"apiVersion": "confman.io/v1alpha1", "kind": "PublishRequest", "metadata": {"name": value},
            "spec": {"namespaceRef": {"name": namespace}, "key": "colour", "operation": "Put", "text": value}});
        self.requester.must_create(request).await;
        let digest = |request: &PublishRequest| request.status.as_ref()?.digest.clone();
        let pending = self
            .requester
            .wait_until(value, "pending", |it| digest(it).is_some())
            .await;
        digest(&pending).expect("it was found before")
    }

    pub(crate) async fn approve(&self, name: &str, digest: &str) {
        let review = review_json("bob", &json!({"reviewedDigest": digest}));
        self.reviewer.add_review(name, review).await.expect("bob may approve");
    }

    pub(crate) async fn wait_readable(&self, namespace: &str, value: &str) {
        eventually("the value is readable", async || {
            let request = Request::get(format!("/api/v1/config/{namespace}/colour")).header("x-api-key", API_KEY);
            let read = self
                .reader
                .request_text(request.body(Vec::new()).expect("a request"))
                .await;
            ensure(read.as_ref().is_ok_and(|text| text.contains(value)), read)
        })
        .await;
    }

    /// Returns a client for the public port of each node.
    pub(crate) fn node_clients(&self) -> Vec<Client> {
        let urls = (0..NODES).map(|ordinal| self.nodes.http_url(ordinal));
        urls.map(|url| plain_client(&url)).collect()
    }

    /// Returns the metrics of the API server, the operator, admission and every node as one text.
    pub(crate) async fn read_metrics(&self) -> String {
        let mut texts = Vec::new();
        for client in [&self.admin, &self.operator_metrics, &self.admission_metrics] {
            texts.push(scrape(client).await);
        }
        for ordinal in 0..NODES {
            texts.push(scrape(&plain_client(&self.nodes.metrics_url(ordinal))).await);
        }
        texts.join("\n")
    }

    /// Waits until no `ConfigNamespace` has been reconciled for longer than the operator batches changes.
    pub(crate) async fn wait_idle(&self) {
        self.wait_idle_among(0).await;
    }

    /// Like [`Self::wait_idle`], for so many `ConfigNamespace`s that some are always due for their periodic reconcile.
    pub(crate) async fn wait_idle_among(&self, objects: usize) {
        // In one interval, about one object in 200 is due.
        let allowed = objects / 100;
        let mut previous = None;
        loop {
            let metrics = scrape(&self.operator_metrics).await;
            let is_count = |line: &&str| line.contains("reconciles_total") && line.contains("ConfigNamespace");
            let counts = metrics.lines().filter(is_count);
            let count: usize = counts
                .filter_map(|line| line.rsplit_once(' ')?.1.parse::<usize>().ok())
                .sum();
            if previous.is_some_and(|previous| count <= previous + allowed) {
                return;
            }
            previous = Some(count);
            tokio::time::sleep(Duration::from_millis(1500)).await;
        }
    }

    /// Returns a command that sends each method, path and body as the operator, over HTTP/1.1 like the operator.
    pub(super) fn curl(
        &self,
        requests: impl Iterator<Item = (&'static str, String, Value)>,
    ) -> tokio::process::Command {
        let Login { server, ca, token } = &self.operator_login;
        let sections = requests.map(|(method, path, body)| {
            format!(
                "url = {server}{path}\nrequest = {method}\ndata = {body}\ncacert = \"{}\"\nhttp1.1\nfail\nnoproxy = *\n\
                 header = Content-Type:application/json\nheader = \"Authorization: Bearer {token}\"\n",
                ca.display()
            )
        });
        let file = self.directory.path().join("curl");
        std::fs::write(&file, sections.collect::<Vec<_>>().join("next\n")).expect("it can be written");
        let mut curl = tokio::process::Command::new("curl");
        curl.args([
            "--disable",
            "--no-progress-meter",
            "--fail-early",
            "--parallel",
            "--parallel-immediate",
        ]);
        curl.args(["--parallel-max", &CONCURRENCY.to_string(), "--config"]);
        curl.arg(file).stdout(Stdio::null()).kill_on_drop(true);
        curl
    }
}
