//! Simulated users who submit and approve publish requests on all nodes. They also attempt forbidden approvals: of
//! their own request, twice, and with a wrong digest.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::Context as _;
use serde_json::{Value, json};
use tokio::task::JoinSet;

use super::cluster::{Cluster, eventually};
use super::random::Random;
use super::requests;
use crate::harness::http::{Connection, post};
use crate::harness::people::TokenIssuer;

pub(crate) const NAMESPACE: &str = "/governed";
/// Every user may submit and approve; a request needs two approvals from other users.
const USERS: [&str; 4] = ["ada", "ben", "cyd", "dan"];
const REQUIRED_APPROVALS: u8 = 2;
/// Number of requests under review at a time; they compete for `KEYS` keys.
const CONCURRENT_REQUESTS: usize = 2;
const KEYS: usize = 3;
const REQUEST_TIMEOUT: Duration = Duration::from_secs(12);
const MAX_DELAY_MS: u64 = 300;

pub(crate) struct Publishers {
    stop: Arc<AtomicBool>,
    tasks: JoinSet<BTreeSet<String>>,
}

struct Publisher {
    random: Random,
    nodes: Vec<String>,
    tokens: Vec<String>,
}

impl Publishers {
    /// Creates the governed namespace, starts the publishers, and waits for their first publication, so that even a short
    /// run has one to check.
    ///
    /// # Errors
    /// If the namespace cannot be created, or nothing is published.
    pub(crate) async fn start(cluster: &Cluster, random: &Random) -> anyhow::Result<Self> {
        let people = USERS.map(|name| format!("user:{}/{name}", TokenIssuer::REALM));
        // Other clients write directly in `/`, which is refused if a reviewed namespace inherits the keys.
        let governance = json!({
            "inherit": false,
            "roles": { "publisher": people },
            "workflow": { "requireApproval": true, "minApprovers": REQUIRED_APPROVALS },
        });
        let body = json!({ "path": NAMESPACE, "settings": { "governance": governance } }).to_string();
        let nodes = cluster.http_addresses();
        let status = requests::post(&nodes[0], cluster.api_key(), "/api/v1/namespaces", &body).await?;
        anyhow::ensure!(status == 201, "create {NAMESPACE}: status {status}");
        let (stop, mut tasks) = (Arc::new(AtomicBool::new(false)), JoinSet::new());
        let has_published = Arc::new(AtomicBool::new(false));
        for number in 0..CONCURRENT_REQUESTS {
            let publisher = Publisher {
                random: random.fork(20_000 + number),
                nodes: nodes.clone(),
                tokens: USERS.map(|name| cluster.token_issuer().token(name)).to_vec(),
            };
            tasks.spawn(publisher.run(Arc::clone(&stop), Arc::clone(&has_published)));
        }
        eventually("the first publication", async || {
            anyhow::ensure!(has_published.load(Ordering::Relaxed), "no request is published");
            Ok(())
        })
        .await?;
        Ok(Self { stop, tasks })
    }

    /// Stops the publishers after their current request, and returns the IDs of the requests reported as published.
    ///
    /// # Errors
    /// If a publisher task failed.
    pub(crate) async fn stop(mut self) -> anyhow::Result<BTreeSet<String>> {
        self.stop.store(true, Ordering::Relaxed);
        let mut published = BTreeSet::new();
        while let Some(result) = self.tasks.join_next().await {
            published.extend(result.context("a publisher failed")?);
        }
        Ok(published)
    }
}

impl Publisher {
    async fn run(mut self, stop: Arc<AtomicBool>, has_published: Arc<AtomicBool>) -> BTreeSet<String> {
        let mut published = BTreeSet::new();
        let mut number = 0_u64;
        while !stop.load(Ordering::Relaxed) {
            number += 1;
            if let Some(id) = self.publish(number).await {
                published.insert(id);
                has_published.store(true, Ordering::Relaxed);
            }
            tokio::time::sleep(Duration::from_millis(self.random.below(MAX_DELAY_MS))).await;
        }
        published
    }

    /// Submits one request and has it approved; returns its ID if a response reported it as published.
    async fn publish(&mut self, number: u64) -> Option<String> {
        let author = self.random.index(USERS.len());
        // One key, or a change set of two.
        let (first, count) = (self.random.index(KEYS), 1 + self.random.index(2));
        let text = format!("{number} by {}", USERS[author]);
        let changes = (first..first + count).map(|key| json!({"key": format!("key-{}", key % KEYS), "text": text}));
        let change = json!({"namespace": NAMESPACE, "changes": changes.collect::<Vec<_>>()});
        let submitted = self.post_as(author, "/api/v1/publish-requests", &change).await?;
        let (id, digest) = (submitted["id"].as_str()?.to_owned(), submitted["digest"].clone());
        // Every user approves, including the author, and one of them twice.
        let mut approvers: Vec<_> = (0..USERS.len()).collect();
        approvers.push(self.random.index(USERS.len()));
        self.random.shuffle(&mut approvers);
        for approver in approvers {
            let approved_digest = if self.random.chance(10) {
                json!(format!("sha256:{}", "0".repeat(64)))
            } else {
                digest.clone()
            };
            let path = format!("/api/v1/publish-requests/{id}/approve");
            let response = self
                .post_as(approver, &path, &json!({ "digest": approved_digest }))
                .await;
            if response.is_some_and(|response| response["state"] == "Published") {
                return Some(id);
            }
        }
        None
    }

    /// Posts as `user` to a random node; returns the response body on success.
    async fn post_as(&mut self, user: usize, path: &str, body: &Value) -> Option<Value> {
        let address = &self.nodes[self.random.index(self.nodes.len())];
        let request = post(path, &format!("authorization: Bearer {}", self.tokens[user]), body);
        let exchange = async {
            let mut connection = Connection::open(address).await.ok()?;
            let (status, response) = connection.send(request.as_bytes()).await.ok()?;
            let is_success = status == 200 || status == 201;
            is_success.then(|| serde_json::from_slice(response).ok()).flatten()
        };
        tokio::time::timeout(REQUEST_TIMEOUT, exchange).await.ok().flatten()
    }
}
