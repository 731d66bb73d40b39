//! A cluster with the reviewed namespace `/shop`, which two root admins change over HTTP.

use std::path::PathBuf;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use ed25519_dalek::{Signer as _, SigningKey};
use reqwest::{Method, RequestBuilder};
use serde_json::{Value, json};

use crate::cluster::Cluster;

/// The nodes never contact this issuer, because its key is configured inline.
const ISSUER: &str = "https://issuer.example.com";

pub(super) struct Shop {
    pub(super) cluster: Cluster,
    /// She submits requests, and is an alias of `user:platform`.
    pub(super) ada: Person,
    pub(super) bob: Person,
    pub(super) is_baseline: bool,
}

impl Shop {
    /// Starts the `baseline` node, or else that of this build, and publishes `colour` as blue.
    pub(super) async fn start(baseline: Option<PathBuf>) -> Self {
        let spec = json!({"rootAdmins": ["user:platform", "user:bob", "key:ops"]});
        let shop = Self::empty(spec, baseline).await;
        let workflow = json!({"requireApproval": true, "minApprovers": 1});
        shop.set_settings(json!({"governance": {"workflow": workflow}})).await;
        shop.submit_and_approve(json!({"value": "blue"})).await;
        shop
    }

    /// Starts a cluster with the governance in `spec`, and without `/shop`.
    pub(super) async fn empty(mut spec: Value, baseline: Option<PathBuf>) -> Self {
        let key = SigningKey::from_bytes(&[3; 32]);
        let public = URL_SAFE_NO_PAD.encode(key.verifying_key().to_bytes());
        let jwks = json!({"keys": [{"kty": "OKP", "crv": "Ed25519", "kid": "k", "alg": "EdDSA", "x": public}]});
        let issuer = json!({"realm": "corp", "url": ISSUER, "audiences": ["confman"], "algorithms": ["EdDSA"],
            "usernameClaim": "sub", "subjects": "people", "jwks": jwks.to_string()});
        let aliases = json!({"user:corp/ada": "user:platform", "user:corp/bob": "user:bob"});
        let is_baseline = baseline.is_some();
        spec["identity"] = json!({"issuers": [issuer], "aliases": aliases});
        let cluster = Box::pin(Cluster::with_spec(spec, None, baseline)).await;
        Self {
            ada: Person::new(&cluster, &key, "ada"),
            bob: Person::new(&cluster, &key, "bob"),
            cluster,
            is_baseline,
        }
    }

    pub(super) async fn settings(&self) -> Value {
        self.ada.get("/namespaces/shop").await["settings"].take()
    }

    pub(super) async fn set_settings(&self, settings: Value) {
        let response = self.ada.send(Method::PUT, "/namespaces/shop", settings).await;
        self.approve_if_pending(&response).await;
    }

    pub(super) async fn approve_if_pending(&self, response: &Value) {
        if let Some(id) = response["requestId"].as_str() {
            let request = self.bob.get(&format!("/publish-requests/{id}")).await;
            self.bob.decide(&request, "approve").await;
        }
    }

    pub(super) async fn enable_rollout(&self) {
        let rules = json!({"stages": [{"name": "canary", "readers": ["key:canary"], "soak": "1h"}], "bake": "1h"});
        let mut settings = self.settings().await;
        if self.is_baseline {
            settings["labels"] = json!({"confman.io/safeguards": json!({"rollout": rules}).to_string()});
        } else {
            settings["rollout"] = rules;
        }
        self.set_settings(settings).await;
    }

    /// Makes an API key a required reviewer, and returns its client. The baseline gets only the key and its role.
    pub(super) async fn require_machine(&self) -> Option<Person> {
        let issued = self
            .bob
            .post("/keys", json!({"name": "lint", "environment": "test"}))
            .await;
        let mut settings = self.settings().await;
        settings["governance"]["roles"] = json!({"viewer": ["key:lint"]});
        // This lets the baseline put a comment between the last approval and the publication.
        settings["governance"]["workflow"]["publish"] = json!("manual");
        if !self.is_baseline {
            let rule = json!({"keys": ["*"], "subjects": ["key:lint"], "machines": true});
            settings["governance"]["workflow"]["approvers"] = json!([rule]);
        }
        self.set_settings(settings).await;
        (!self.is_baseline).then(|| Person {
            credential: ("x-api-key", issued["key"].as_str().expect("a key").to_owned()),
            ..self.bob.clone()
        })
    }

    /// Submits a change of `colour`. The `body` has its value and options.
    pub(super) async fn submit(&self, mut body: Value) -> Value {
        body["namespace"] = json!("/shop");
        body["key"] = json!("colour");
        self.ada.post("/publish-requests", body).await
    }

    pub(super) async fn submit_and_approve(&self, body: Value) -> Value {
        let request = self.submit(body).await;
        self.bob.decide(&request, "approve").await
    }

    pub(super) async fn export_audit(&self) -> String {
        self.export("/audit").await
    }

    pub(super) async fn export(&self, path: &str) -> String {
        let request = self.ada.request(Method::GET, path);
        successful_text(request.header("accept", "application/x-ndjson")).await
    }
}

/// An HTTP client with a person's token, or an API key. Every call must succeed.
#[derive(Clone)]
pub(super) struct Person {
    url: String,
    /// The name and value of the header that authenticates.
    credential: (&'static str, String),
    user_agent: Option<String>,
}

impl Person {
    fn new(cluster: &Cluster, key: &SigningKey, name: &str) -> Self {
        let expiry = jiff::Timestamp::now().as_second() + 600;
        let claims = json!({"iss": ISSUER, "aud": "confman", "sub": name, "exp": expiry});
        let parts = [json!({"alg": "EdDSA", "kid": "k"}), claims];
        let signed = parts.map(|part| URL_SAFE_NO_PAD.encode(part.to_string())).join(".");
        let signature = URL_SAFE_NO_PAD.encode(key.sign(signed.as_bytes()).to_bytes());
        Self {
            url: cluster.nodes.http_url(0),
            credential: ("authorization", format!("Bearer {signed}.{signature}")),
            user_agent: Some("confman-tests".to_owned()),
        }
    }

    /// Sends the `User-Agent` of that release's Rust client. The client of 0.1.0 sent none.
    pub(super) fn with_client_of(&self, version: &str) -> Self {
        Self {
            user_agent: (version != "0.1.0").then(|| format!("confman-client/{version}")),
            ..self.clone()
        }
    }

    fn request(&self, method: Method, path: &str) -> RequestBuilder {
        let _ = rustls::crypto::ring::default_provider().install_default();
        let mut builder = reqwest::Client::builder().no_proxy();
        if let Some(agent) = &self.user_agent {
            builder = builder.user_agent(agent.as_str());
        }
        let client = builder.build().expect("a client");
        let url = format!("{}/api/v1{path}", self.url);
        client
            .request(method, url)
            .header(self.credential.0, self.credential.1.as_str())
    }

    pub(super) async fn get(&self, path: &str) -> Value {
        let text = successful_text(self.request(Method::GET, path)).await;
        serde_json::from_str(&text).expect("JSON")
    }

    pub(super) async fn send(&self, method: Method, path: &str, body: Value) -> Value {
        let text = successful_text(self.request(method, path).json(&body)).await;
        serde_json::from_str(&text).expect("JSON")
    }

    pub(super) async fn post(&self, path: &str, body: Value) -> Value {
        self.send(Method::POST, path, body).await
    }

    /// Posts `body` to a route below `request`.
    pub(super) async fn act(&self, request: &Value, route: &str, body: Value) -> Value {
        let id = request["id"].as_str().expect("an ID");
        self.post(&format!("/publish-requests/{id}/{route}"), body).await
    }

    pub(super) async fn decide(&self, request: &Value, route: &str) -> Value {
        self.act(request, route, json!({"digest": request["digest"]})).await
    }
}

async fn successful_text(request: RequestBuilder) -> String {
    let response = request.send().await.expect("the node responds");
    let status = response.status();
    let text = response.text().await.expect("a body");
    assert!(status.is_success(), "{status}: {text}");
    text
}
