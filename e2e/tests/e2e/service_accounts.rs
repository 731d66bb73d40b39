//! Tests service account tokens from a real API server against real nodes, which know only its issuer and public keys.

use std::time::{Duration, Instant};

use anyhow::Context as _;
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use confman_e2e::harness::console::Console;
use confman_e2e::harness::http::Connection;
use confman_e2e::harness::kubectl::{Kubectl, text_at};
use confman_e2e::harness::kubernetes::{Kubernetes, Origin};
use confman_e2e::harness::nodes::{LocalNodes, Options};
use serde_json::{Value, json};

const APPS_NAMESPACE: &str = "apps";
/// The service accounts: a reader, a writer, and one without a role.
const ACCOUNTS: [&str; 3] = ["web", "deployer", "idle"];
const AUDIENCE: &str = "confman";
const GREETING: &str = "/api/v1/config/apps/greeting";
/// How long a change may take to reach every node.
const PROPAGATION_TIMEOUT: Duration = Duration::from_secs(30);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Status and JSON body; the body is `null` if it is not JSON.
type Response = (u16, Value);

#[test]
fn service_account_tokens_grant_only_assigned_roles() -> anyhow::Result<()> {
    let console = Console::default();
    let name = format!("accounts-{}", std::process::id());
    let kubernetes = Kubernetes::new(Origin::Local, &name)?;
    kubernetes.remove_on_process_exit()?;
    let result = Kubernetes::up_without_pods(&console, &name).and_then(|kubernetes| check_tokens(&kubernetes.kubectl));
    // Always remove the cluster; report the first error.
    let removed = kubernetes
        .down(&console)
        .and_then(|()| kubernetes.expect_no_leftovers(&console));
    result.and(removed)
}

#[tokio::main(flavor = "current_thread")]
async fn check_tokens(kubectl: &Kubectl) -> anyhow::Result<()> {
    kubectl.run_silently(&["create", "namespace", APPS_NAMESPACE])?;
    for account in ACCOUNTS {
        kubectl.run_silently(&["-n", APPS_NAMESPACE, "create", "serviceaccount", account])?;
    }
    let dir = tempfile::tempdir()?;
    let nodes = LocalNodes::start(&Options::new(dir.path(), 3)?).await?;
    let cluster = Cluster { kubectl, nodes: &nodes };
    cluster.set_up_namespace().await?;
    cluster.trust_api_server().await?;
    cluster.check_viewer_access().await?;
    cluster.check_writes_through_every_node().await?;
    cluster.check_account_without_role_sees_nothing().await?;
    cluster.check_wrong_audience_is_rejected().await?;
    cluster.check_altered_tokens_are_rejected().await
}

struct Cluster<'a> {
    kubectl: &'a Kubectl,
    nodes: &'a LocalNodes,
}

impl Cluster<'_> {
    /// Creates a namespace with roles and a value, and waits until every node has them.
    async fn set_up_namespace(&self) -> anyhow::Result<()> {
        let admin = format!("x-api-key: {}", self.nodes.api_key);
        let node = self.nodes.http.first().context("no node")?;
        let roles = json!({"viewer": ["serviceaccount:apps/web"], "publisher": ["serviceaccount:apps/deployer"]});
        let namespace = json!({"path": "/apps", "settings": {"governance": {"inherit": true, "roles": roles}}});
        let created = send(node, &admin, "POST /api/v1/namespaces", Some(&namespace)).await?;
        expect_status(&created, 201, "the namespace is made")?;
        let written = send(node, &admin, &format!("PUT {GREETING}"), Some(&json!("hello"))).await?;
        expect_status(&written, 200, "the value is written")?;
        let deadline = Instant::now() + PROPAGATION_TIMEOUT;
        for node in &self.nodes.http {
            let read = format!("GET {GREETING}?consistency=linearizable");
            loop {
                let response = send(node, &admin, &read, None).await?;
                if response.0 == 200 {
                    break;
                }
                anyhow::ensure!(Instant::now() < deadline, "{node} never saw the value: {response:?}");
                tokio::time::sleep(POLL_INTERVAL).await;
            }
        }
        Ok(())
    }

    /// Writes the issuer and keys as the operator would, and waits until the running nodes pick them up.
    async fn trust_api_server(&self) -> anyhow::Result<()> {
        let get = |path: &str| self.kubectl.run_silently(&["get", "--raw", path]);
        let discovery: Value = serde_json::from_str(&get("/.well-known/openid-configuration")?)?;
        let idle = bearer(&self.token("idle", AUDIENCE)?);
        let rejected = send(&self.nodes.http[0], &idle, "GET /api/v1/whoami", None).await?;
        expect_status(&rejected, 401, "nobody is trusted yet")?;
        self.nodes
            .trust_service_accounts(text_at(&discovery, "/issuer"), &get("/openid/v1/jwks")?)?;
        let deadline = Instant::now() + PROPAGATION_TIMEOUT;
        for node in &self.nodes.http {
            while send(node, &idle, "GET /api/v1/whoami", None).await?.0 != 200 {
                anyhow::ensure!(Instant::now() < deadline, "{node} never trusted the issuer");
                tokio::time::sleep(Duration::from_secs(1)).await;
            }
        }
        Ok(())
    }

    async fn check_viewer_access(&self) -> anyhow::Result<()> {
        let web = self.token("web", AUDIENCE)?;
        let expires_at = claims(&web)?["exp"].as_i64().context("a token has an expiry")?;
        for node in &self.nodes.http {
            let (status, body) = send(node, &bearer(&web), &format!("GET {GREETING}"), None).await?;
            anyhow::ensure!(status == 200 && body["value"] == "hello", "{status}: {body}");

            let (status, body) = send(node, &bearer(&web), "GET /api/v1/whoami", None).await?;
            anyhow::ensure!(status == 200, "{status}: {body}");
            anyhow::ensure!(body["principal"] == "serviceaccount:apps/web", "{body}");
            anyhow::ensure!(body["credential"] == "bearerToken", "{body}");
            let roles = json!([{"namespace": "/apps", "role": "viewer"}]);
            anyhow::ensure!(body["roles"] == roles, "{body}");
            let reported_expiry: jiff::Timestamp = text_at(&body, "/expiresAt").parse().context("a time")?;
            // Clocks may be off by a minute.
            anyhow::ensure!(
                (expires_at..=expires_at + 60).contains(&reported_expiry.as_second()),
                "{reported_expiry} for {expires_at}"
            );

            let written = send(node, &bearer(&web), &format!("PUT {GREETING}"), Some(&json!("mine"))).await?;
            expect_status(&written, 403, "viewers do not write")?;
        }
        Ok(())
    }

    /// Two of the three nodes forward the token to the leader, which verifies it again.
    async fn check_writes_through_every_node(&self) -> anyhow::Result<()> {
        let deployer = bearer(&self.token("deployer", AUDIENCE)?);
        for (number, node) in self.nodes.http.iter().enumerate() {
            let value = json!(format!("hello {number}"));
            let written = send(node, &deployer, &format!("PUT {GREETING}"), Some(&value)).await?;
            expect_status(&written, 200, "publishers write")?;
            let read = format!("GET {GREETING}?consistency=linearizable");
            let (status, body) = send(node, &deployer, &read, None).await?;
            anyhow::ensure!(status == 200 && body["value"] == value, "{status}: {body}");
            anyhow::ensure!(body["publishedBy"] == "serviceaccount:apps/deployer", "{body}");
        }
        Ok(())
    }

    async fn check_account_without_role_sees_nothing(&self) -> anyhow::Result<()> {
        let idle = bearer(&self.token("idle", AUDIENCE)?);
        for node in &self.nodes.http {
            let (status, body) = send(node, &idle, "GET /api/v1/whoami", None).await?;
            anyhow::ensure!(status == 200 && body["roles"] == json!([]), "{status}: {body}");
            for path in [GREETING, "/api/v1/config/apps", "/api/v1/namespaces/apps"] {
                let response = send(node, &idle, &format!("GET {path}"), None).await?;
                expect_status(&response, 404, path)?;
            }
        }
        Ok(())
    }

    async fn check_wrong_audience_is_rejected(&self) -> anyhow::Result<()> {
        let issuer = text_at(&claims(&self.token("web", AUDIENCE)?)?, "/iss").to_owned();
        // Includes the API server's own audience: a pod's default token must not work for Confman.
        for audience in ["vault", issuer.as_str()] {
            self.expect_rejected(&self.token("web", audience)?, audience).await?;
        }
        Ok(())
    }

    async fn check_altered_tokens_are_rejected(&self) -> anyhow::Result<()> {
        let idle = self.token("idle", AUDIENCE)?;
        let [head, body, signature] = split_jwt(&idle)?;
        let mut claims = claims(&idle)?;
        claims["sub"] = json!("system:serviceaccount:apps:web");
        let other_body = URL_SAFE_NO_PAD.encode(claims.to_string());
        let unsigned = URL_SAFE_NO_PAD.encode(json!({"alg": "none"}).to_string());
        let web = self.token("web", AUDIENCE)?;
        let [.., signature_of_web] = split_jwt(&web)?;
        let altered = [
            ("another account", format!("{head}.{other_body}.{signature}")),
            ("the signature of another", format!("{head}.{body}.{signature_of_web}")),
            ("no signature", format!("{head}.{other_body}.")),
            ("no algorithm", format!("{unsigned}.{other_body}.")),
        ];
        for (what, token) in &altered {
            self.expect_rejected(token, what).await?;
        }
        // The tokens themselves caused the rejections: the valid one is still accepted from the same address.
        let node = self.nodes.http.first().context("no node")?;
        let response = send(node, &bearer(&idle), "GET /api/v1/whoami", None).await?;
        expect_status(&response, 200, "the unaltered token")
    }

    async fn expect_rejected(&self, token: &str, what: &str) -> anyhow::Result<()> {
        for node in &self.nodes.http {
            let response = send(node, &bearer(token), &format!("GET {GREETING}"), None).await?;
            expect_status(&response, 401, what)?;
            let kind = text_at(&response.1, "/type");
            anyhow::ensure!(kind.ends_with("/unauthorized"), "{what}: {kind}");
        }
        Ok(())
    }

    /// Requests a token like the one that the API server projects into a pod's volume.
    fn token(&self, account: &str, audience: &str) -> anyhow::Result<String> {
        let create = ["-n", APPS_NAMESPACE, "create", "token", account];
        let options = ["--audience", audience, "--duration=10m"];
        let printed = self.kubectl.run_silently(&[&create[..], &options[..]].concat())?;
        Ok(printed.trim().to_owned())
    }
}

fn bearer(token: &str) -> String {
    format!("authorization: Bearer {token}")
}

fn split_jwt(token: &str) -> anyhow::Result<[&str; 3]> {
    let parts: Vec<_> = token.split('.').collect();
    parts.try_into().ok().context("a token has three parts")
}

fn claims(token: &str) -> anyhow::Result<Value> {
    let [_, body, _] = split_jwt(token)?;
    serde_json::from_slice(&URL_SAFE_NO_PAD.decode(body)?).context("read the claims")
}

/// Sends one request over a new connection.
pub(crate) async fn send(node: &str, credential: &str, line: &str, body: Option<&Value>) -> anyhow::Result<Response> {
    let body = body.map_or_default(Value::to_string);
    let request = format!(
        "{line} HTTP/1.1\r\nhost: {node}\r\n{credential}\r\ncontent-type: application/json\r\ncontent-length: {}\r\n\r\n{body}",
        body.len()
    );
    let mut connection = Connection::open(node).await?;
    let (status, body) = connection.send(request.as_bytes()).await?;
    Ok((status, serde_json::from_slice(body).unwrap_or_default()))
}

fn expect_status((status, body): &Response, expected: u16, what: &str) -> anyhow::Result<()> {
    anyhow::ensure!(*status == expected, "{what}: {status}, not {expected}: {body}");
    Ok(())
}
