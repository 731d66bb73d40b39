//! A simulated application for benchmarks: values in three nested namespaces, and a `ServiceAccount` with one token per
//! pod.

use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context as _, anyhow};
use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use ring::rand::SystemRandom;
use ring::signature::{RSA_PKCS1_SHA256, RsaKeyPair, RsaPublicKeyComponents};
use serde_json::json;

use super::Workload;
use super::drive::{Client, Plan, drive};
use super::http::{ConfmanClient, Operation, RequestGenerator, ensure_success};
use crate::harness::http::{Connection, post};
use crate::harness::nodes::LocalNodes;

const ISSUER: &str = "https://kubernetes.default.svc";
pub(super) const VALUE_BYTES: usize = 40;
pub(super) const ACCEPT_DOTENV: &str = "accept: text/x-dotenv";

/// Signs tokens with RS256, as an API server does.
pub(super) struct ServiceAccount(RsaKeyPair);

impl ServiceAccount {
    /// Creates the account and waits until all `nodes` accept its tokens.
    pub(super) async fn trusted_by(nodes: &LocalNodes) -> anyhow::Result<Self> {
        let text: String = include_str!("../../../node/oidc-testing/rsa-key.base64")
            .split_whitespace()
            .collect();
        let key =
            RsaKeyPair::from_der(&STANDARD.decode(text)?).map_err(|error| anyhow!("read the test key: {error}"))?;
        let public = RsaPublicKeyComponents::<Vec<u8>>::from(key.public());
        let (n, e) = (URL_SAFE_NO_PAD.encode(public.n), URL_SAFE_NO_PAD.encode(public.e));
        let jwks = json!({"keys": [{"kty": "RSA", "kid": "k", "use": "sig", "alg": "RS256", "n": n, "e": e}]});
        nodes.trust_service_accounts(ISSUER, &jwks.to_string())?;
        let account = Self(key);
        let request = get_request("/api/v1/whoami", &account.token(0)?, "accept: */*");
        let deadline = Instant::now() + Duration::from_mins(1);
        for address in &nodes.http {
            let mut connection = Connection::open(address).await?;
            while connection.send(request.as_bytes()).await?.0 != 200 {
                anyhow::ensure!(Instant::now() < deadline, "{address} accepts no ServiceAccount token");
                tokio::time::sleep(Duration::from_secs(1)).await;
            }
        }
        Ok(account)
    }

    pub(super) fn token(&self, pod: usize) -> anyhow::Result<String> {
        let now = jiff::Timestamp::now().as_second();
        let claims = json!({
            "iss": ISSUER, "aud": ["confman"], "sub": "system:serviceaccount:shop:web", "iat": now, "nbf": now, "exp": now + 3600,
            "kubernetes.io": {"namespace": "shop", "pod": {"name": format!("web-{pod}"), "uid": uuid::Uuid::new_v4().to_string()}},
        });
        let [header, claims] =
            [json!({"alg": "RS256", "kid": "k"}), claims].map(|part| URL_SAFE_NO_PAD.encode(part.to_string()));
        let (message, mut signature) = (format!("{header}.{claims}"), vec![0; self.0.public().modulus_len()]);
        let (key, random) = (&self.0, SystemRandom::new());
        let signed = key.sign(&RSA_PKCS1_SHA256, &random, message.as_bytes(), &mut signature);
        signed.map_err(|_| anyhow!("sign a token"))?;
        Ok(format!("{message}.{}", URL_SAFE_NO_PAD.encode(signature)))
    }
}

pub(super) fn get_request(path: &str, token: &str, headers: &str) -> String {
    format!("GET {path} HTTP/1.1\r\nhost: confman\r\nauthorization: Bearer {token}\r\n{headers}\r\n\r\n")
}

/// Creates the config namespaces at `paths`, readable by the `ServiceAccount`.
pub(super) async fn create_namespaces(nodes: &LocalNodes, paths: &[String]) -> anyhow::Result<()> {
    let mut connection = Connection::open(&nodes.http[0]).await?;
    for path in paths {
        let settings = json!({"governance": {"roles": {"viewer": ["serviceaccount:shop/web"]}}});
        let body = json!({"path": path, "settings": settings});
        let request = post("/api/v1/namespaces", &format!("x-api-key: {}", nodes.api_key), &body);
        let (status, response) = connection.send(request.as_bytes()).await?;
        ensure_success(status, response).with_context(|| format!("create {path}"))?;
    }
    Ok(())
}

pub(super) async fn open_writer(nodes: &LocalNodes, namespace: &str, keys: u64) -> anyhow::Result<ConfmanClient> {
    let work = Workload {
        operation: Operation::Put,
        keys,
        value_bytes: VALUE_BYTES,
    };
    ConfmanClient::open(&nodes.http[0], RequestGenerator::new(&nodes.api_key, namespace, work)).await
}

/// Spreads `keys` values evenly over `root`, `root/team` and `root/team/app`, and returns the last path.
pub(super) async fn fill(nodes: &LocalNodes, root: &str, keys: u64) -> anyhow::Result<String> {
    let levels = ["", "/team", "/team/app"].map(|level| format!("{root}{level}"));
    create_namespaces(nodes, &levels).await?;
    for (level, namespace) in (0..).zip(&levels) {
        let mut writers = Vec::new();
        for _ in 0..16 {
            writers.push(open_writer(nodes, namespace, keys).await?);
        }
        let plan = Plan::fixed_count(16, keys / 3, Duration::from_mins(2));
        let written = drive(plan, writers, level * keys / 3).await?;
        let failure = written.first_failure;
        anyhow::ensure!(written.operations == keys / 3, "fill {namespace}: {failure:?}");
    }
    Ok(format!("{root}/team/app"))
}

/// A client that sends prepared requests round-robin.
pub(super) struct Reader {
    pub(super) connection: Connection,
    pub(super) requests: Arc<[String]>,
}

/// Opens `clients` readers, each with its own connection.
pub(super) async fn open_readers(
    address: &str,
    requests: &Arc<[String]>,
    clients: usize,
) -> anyhow::Result<Vec<Reader>> {
    let mut readers = Vec::with_capacity(clients);
    for _ in 0..clients {
        readers.push(Reader {
            connection: Connection::open(address).await?,
            requests: Arc::clone(requests),
        });
    }
    Ok(readers)
}

impl Client for Reader {
    async fn call(&mut self, sequence: u64) -> anyhow::Result<()> {
        let request = &self.requests[usize::try_from(sequence)? % self.requests.len()];
        let (status, body) = self.connection.send(request.as_bytes()).await?;
        ensure_success(status, body)
    }
}
