//! A cluster whose forge is the stand-in. Eve, Pat, Pam and even the bot have aliases and are publishers, and an API
//! key plays the deployment tool.

use confman_core::principal::Principal;
use confman_launcher::wait::{ensure, eventually};
use parking_lot::MutexGuard;
use serde_json::{Value, json};
use tempfile::TempDir;

use super::github::{Exchange, Github, State, TOKEN};
use super::repository::{ACCOUNTS, Repository};
use crate::access::identity::TokenIssuer;
use crate::harness::bodies::request_path;
use crate::harness::cluster::{Cluster, Settings};
use crate::harness::http::ApiClient;

const PEOPLE: [&str; 4] = ["user:corp/eve", "user:corp/pat", "user:corp/pam", "user:corp/renovate"];

pub(super) struct Harness {
    pub(super) cluster: Cluster,
    pub(super) github: Github,
    tokens: TokenIssuer,
    secrets: TempDir,
}

impl Harness {
    pub(super) async fn start(nodes: u8) -> Self {
        Self::start_with(nodes, |_| {}).await
    }

    /// `edit` changes the identity settings.
    pub(super) async fn start_with(nodes: u8, edit: fn(&mut Value)) -> Self {
        let (github, tokens) = (Github::start().await, TokenIssuer::new());
        let secrets = tempfile::tempdir().expect("a temporary directory");
        std::fs::create_dir(secrets.path().join("github")).expect("the directory can be made");
        let settings = Settings::nodes(nodes).fast_elections();
        let settings = settings.with_env("CONFMAN_FORGE_SECRETS_DIR", secrets.path().to_string_lossy());
        let logins = (1..=ACCOUNTS.len()).map(|id| format!("user:github/{id}"));
        let mut identity = json!({"issuers": [tokens.issuer()], "aliases": logins.zip(PEOPLE).collect::<Value>(),
            "forges": [{"name": "github", "type": "github", "url": github.url, "caPem": github.ca_pem}]});
        edit(&mut identity);
        let ready = Cluster::start(settings).ready(|body| {
            body.identity = serde_json::from_value(identity).expect("valid settings");
            body.root_admins = ["user:corp/ada", "user:corp/bob"]
                .map(|it| Principal::parse(it).expect("a name"))
                .into();
        });
        let harness = Self {
            cluster: ready.await,
            github,
            tokens,
            secrets,
        };
        harness.set_secret("token", TOKEN);
        harness
    }

    pub(super) fn set_secret(&self, key: &str, value: &str) {
        let path = self.secrets.path().join("github").join(key);
        std::fs::write(path, format!("{value}\n")).expect("the file can be written");
    }

    pub(super) fn forge(&self) -> MutexGuard<'_, State> {
        self.github.state.lock()
    }

    pub(super) fn exchanges(&self, matches: impl Fn(&Exchange) -> bool) -> Vec<Exchange> {
        self.forge()
            .exchanges
            .iter()
            .filter(|it| matches(it))
            .cloned()
            .collect()
    }

    /// Waits until the node has made `count` more requests that match.
    pub(super) async fn wait_for_exchanges(&self, count: usize, matches: impl Fn(&Exchange) -> bool) {
        let goal = self.exchanges(&matches).len() + count;
        let check = async || ensure(self.exchanges(&matches).len() >= goal, self.exchanges(|_| true));
        eventually("the node asks the forge", check).await;
    }

    fn machine(&self) -> ApiClient {
        self.cluster.api(self.cluster.running_nodes().next().expect("a node"))
    }

    pub(super) fn user(&self, name: &str) -> ApiClient {
        self.machine().with_token(&self.tokens.token(json!({"sub": name})))
    }

    /// Creates a repository and the namespace `/shop-ID` that it feeds, and returns the ID.
    pub(super) async fn add_repository(&self) -> usize {
        let id = self.forge().repositories.len() + 1;
        self.forge().repositories.push(Repository::new(id));
        self.pin(id, id).await;
        id
    }

    /// Creates or changes the namespace of repository `id`, with `pinned` as its `repositoryId`.
    pub(super) async fn pin(&self, id: usize, pinned: usize) {
        let source = json!({"forge": "github", "repository": format!("acme/config-{id}"), "repositoryId": pinned,
            "branch": "main", "files": ["config/shop.yaml", "config/absent.yaml"]});
        let roles = json!({"editor": ["key:reader"], "publisher": ([&PEOPLE[..], &["group:leads"]].concat())});
        let body = json!({"governance": {"roles": roles, "workflow": {"pullRequests": source}}});
        let pending = self.user("ada").put(&format!("/namespaces/shop-{id}"), body).await;
        pending.assert_status(202);
        let path = request_path(&json!({"id": pending.json()["requestId"]}));
        let request = self.user("bob").get(&path).await.json();
        self.user("bob").decide(&request, "approve").await.assert_status(200);
    }

    /// Runs `act` on repository `id`, and then requests the values on its branch, as a deployment tool would.
    pub(super) async fn sync(&self, id: usize, act: impl FnOnce(&mut Repository)) -> Value {
        self.sync_as(&self.machine(), id, act).await
    }

    pub(super) async fn sync_as(&self, client: &ApiClient, id: usize, act: impl FnOnce(&mut Repository)) -> Value {
        let values = {
            let repository = &mut self.forge().repositories[id - 1];
            act(repository);
            repository.values()
        };
        let changes: Vec<_> = values
            .iter()
            .map(|(key, it)| json!({"key": key, "value": it}))
            .collect();
        let body = json!({"namespace": format!("/shop-{id}"), "changes": changes});
        let submitted = client.post("/publish-requests", body).await;
        submitted.assert_status(201);
        submitted.json()
    }

    /// Waits until `request` is in `state`, and its `pullRequests` contain every one of `parts`. Returns those.
    pub(super) async fn wait(&self, request: &Value, state: &str, parts: &[&str]) -> Value {
        eventually(&format!("the request is {state} with {parts:?}"), async || {
            let response = self.user("ada").get(&request_path(request)).await;
            assert_eq!(self.forge().violations, [""; 0]);
            let (view, text) = (response.json(), response.json()["pullRequests"].to_string());
            let is_expected = view["state"] == state && parts.iter().all(|part| text.contains(part));
            ensure(is_expected, (view["state"].clone(), text)).map(|()| view["pullRequests"].clone())
        })
        .await
    }

    /// Waits until `request` is published, and returns the numbers of its pull requests.
    pub(super) async fn wait_published(&self, request: &Value) -> Vec<u64> {
        let evidence = self.wait(request, "Published", &["Verified"]).await;
        let items = evidence["items"].as_array().expect("items").iter();
        items.filter_map(|item| item["number"].as_u64()).collect()
    }
}
