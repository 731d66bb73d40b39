//! Tests that changing identity settings needs two root admins. Also provides an offline token issuer for other tests.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use confman_api::problem::ProblemType;
use confman_core::identity::{Issuer, IssuerKeys, SigningAlgorithm};
use confman_core::principal::Principal;
use confman_node::time::now;
use ed25519_dalek::{Signer as _, SigningKey};
use serde_json::{Value, json};

use crate::harness::cluster::{Cluster, Settings};
use crate::harness::http::ApiClient;

const ISSUER: &str = "https://issuer.example.com";

/// An OIDC issuer whose key is configured inline, so that nodes never contact it.
pub(crate) struct TokenIssuer(SigningKey);

impl TokenIssuer {
    pub(crate) fn new() -> Self {
        let mut seed = [3; 32];
        seed[..16].copy_from_slice(uuid::Uuid::new_v4().as_bytes());
        Self(SigningKey::from_bytes(&seed))
    }

    pub(crate) fn issuer(&self) -> Issuer {
        let public = URL_SAFE_NO_PAD.encode(self.0.verifying_key().to_bytes());
        let jwks = json!({"keys": [{"kty": "OKP", "crv": "Ed25519", "kid": "k", "alg": "EdDSA", "x": public}]});
        Issuer {
            realm: "corp".to_owned(),
            url: ISSUER.to_owned(),
            audiences: vec!["confman".to_owned()],
            algorithms: vec![SigningAlgorithm::EdDsa],
            username_claim: "sub".to_owned(),
            groups_claim: None,
            subjects: confman_core::identity::IssuerSubjects::People,
            keys: IssuerKeys::Inline(jwks.to_string()),
            ca_pem: None,
            require_email_verified: None,
            console: None,
        }
    }

    pub(crate) fn api(&self, cluster: &Cluster, subject: &str) -> ApiClient {
        self.api_for_node(cluster, 0, subject)
    }

    pub(crate) fn api_for_node(&self, cluster: &Cluster, node: u8, subject: &str) -> ApiClient {
        cluster.api(node).with_token(&self.token(json!({"sub": subject})))
    }

    fn api_with_claims(&self, cluster: &Cluster, claims: Value) -> ApiClient {
        cluster.api(0).with_token(&self.token(claims))
    }

    pub(crate) fn token(&self, mut claims: Value) -> String {
        let seconds = now().as_millis() / 1000;
        let header = json!({"alg": "EdDSA", "kid": "k"});
        claims["iss"] = json!(ISSUER);
        claims["aud"] = json!("confman");
        claims["exp"] = json!(seconds + 600);
        let part = |value: &Value| URL_SAFE_NO_PAD.encode(value.to_string());
        let signed = format!("{}.{}", part(&header), part(&claims));
        let signature = URL_SAFE_NO_PAD.encode(self.0.sign(signed.as_bytes()).to_bytes());
        format!("{signed}.{signature}")
    }
}

/// Starts a one-node cluster whose root admins, Ada and Bob, log in with tokens.
pub(crate) async fn cluster(tokens: &TokenIssuer) -> Cluster {
    cluster_with_settings(tokens, Settings::nodes(1)).await
}

/// Like `cluster`, and also returns clients for Ada and Bob.
pub(crate) async fn cluster_with_admins() -> (Cluster, ApiClient, ApiClient) {
    let tokens = TokenIssuer::new();
    let cluster = cluster(&tokens).await;
    let (ada, bob) = (tokens.api(&cluster, "ada"), tokens.api(&cluster, "bob"));
    (cluster, ada, bob)
}

pub(crate) async fn cluster_with_settings(tokens: &TokenIssuer, settings: Settings) -> Cluster {
    bootstrap_with_admins(tokens, Cluster::start(settings)).await
}

pub(crate) async fn bootstrap_with_admins(tokens: &TokenIssuer, cluster: Cluster) -> Cluster {
    let admins = ["user:corp/ada", "user:corp/bob"].map(|subject| Principal::parse(subject).expect("a subject"));
    let ready = cluster.ready(|body| {
        body.identity.issuers = vec![tokens.issuer()];
        body.root_admins = admins.to_vec();
    });
    ready.await
}

#[tokio::test(flavor = "multi_thread")]
async fn identity_change_needs_second_root_admin() {
    let (cluster, ada, bob) = cluster_with_admins().await;
    let anonymous = ApiClient::anonymous(cluster.http_address(0));
    let path = "/admin/identity";
    anonymous.get("/whoami").await.assert_status(401);
    let current = ada.get(path).await;
    current.assert_status(200);
    let mut desired = current.json();
    desired["anonymousReads"] = json!(true);
    let submitted = ada.put(path, &desired).await;
    submitted.assert_status(202);
    let id = submitted.json()["requestId"].as_str().expect("an id").to_owned();
    assert_eq!(ada.get(path).await.json(), current.json(), "not yet");

    let request = bob.get(&format!("/publish-requests/{id}")).await.json();
    let own = ada.decide(&request, "approve").await;
    own.assert_problem(ProblemType::SelfApproval);
    bob.decide(&request, "approve").await.assert_status(200);
    assert_eq!(bob.get(path).await.json(), desired, "now it is");
    let anyone = anonymous.get("/whoami").await.json();
    assert_eq!(anyone["principal"], "user:anonymous/anonymous", "{anyone}");
    assert_eq!(anyone["credential"], "nothing");
}

#[tokio::test(flavor = "multi_thread")]
async fn approved_alias_maps_two_logins_to_one_user() {
    let tokens = TokenIssuer::new();
    let cluster = cluster(&tokens).await;
    let ada = tokens.api(&cluster, "ada");
    let current = ada.get("/admin/identity").await;
    let mut desired = current.json();
    desired["aliases"] = json!({"user:corp/ada-2": "user:corp/ada"});
    let set = ada.put("/admin/identity", desired).await;
    set.assert_status(202);
    let second = tokens.api(&cluster, "ada-2");
    let unaliased = second.get("/whoami").await.json();
    assert_eq!(unaliased["principal"], "user:corp/ada-2", "not approved yet");
    let bob = tokens.api(&cluster, "bob");
    let request = format!("/publish-requests/{}", set.json()["requestId"].as_str().expect("an id"));
    let pending = bob.get(&request).await;
    bob.decide(&pending.json(), "approve").await.assert_status(200);
    let whoami = second.get("/whoami").await.json();
    assert_eq!(whoami["principal"], "user:corp/ada");
    assert_eq!(whoami["login"], "user:corp/ada-2");
    assert_eq!(whoami["realm"], "corp");
    assert_eq!(whoami["credential"], "bearerToken");
    assert!(whoami["expiresAt"].is_string(), "{whoami}");
    let stranger = tokens.api(&cluster, "eve");
    stranger.get("/admin/identity").await.assert_status(404);
}

#[tokio::test(flavor = "multi_thread")]
async fn entra_token_with_200_groups_is_accepted() {
    let tokens = TokenIssuer::new();
    let issuer = |name: &str, claim: &str, require_email_verified| Issuer {
        realm: name.to_owned(),
        url: format!("{ISSUER}{}", if name == "corp" { "" } else { "/other" }),
        username_claim: claim.to_owned(),
        groups_claim: Some("groups".to_owned()),
        require_email_verified,
        ..tokens.issuer()
    };
    let issuers = vec![issuer("corp", "email", Some(false)), issuer("other", "/email", None)];
    let ready = Cluster::start(Settings::nodes(1)).ready(|body| {
        body.identity.issuers = issuers;
        body.root_admins = vec![Principal::parse("user:corp/ada@example.com").expect("a subject")];
    });
    let cluster = ready.await;
    let groups: Vec<_> = (0..200).map(|_| uuid::Uuid::new_v4().to_string()).collect();
    let padding = "x".repeat(1200);
    let claims = json!({"email": "ada@example.com", "groups": groups, "aio": padding});
    let ada = tokens.api_with_claims(&cluster, claims);
    let whoami = ada.get("/whoami").await.json();
    assert_eq!(whoami["groups"].as_array().map(Vec::len), Some(200), "{whoami}");
    assert_eq!(whoami["person"], true);
    let in_force = ada.get("/admin/identity").await.json();
    assert_eq!(
        in_force["issuers"][1]["requireEmailVerified"], true,
        "`/email` is treated like `email`"
    );

    let overage = json!({"email": "ci@proj.iam.gserviceaccount.com", "_claim_names": {"groups": "src1"}});
    let whoami = tokens.api_with_claims(&cluster, overage).get("/whoami").await.json();
    assert_eq!(whoami["groupsOverage"], true);
    assert_eq!(whoami["person"], false);
    let unverified = tokens.api_with_claims(&cluster, json!({"email": "ada@example.com", "email_verified": false}));
    unverified.get("/whoami").await.assert_status(401);
}

#[tokio::test(flavor = "multi_thread")]
async fn retry_replays_response_after_caller_loses_role() {
    let tokens = TokenIssuer::new();
    let cluster = cluster(&tokens).await;
    let (ada, eve) = (tokens.api(&cluster, "ada"), tokens.api(&cluster, "eve"));
    let settings = |admin: &str| json!({"governance": {"inherit": true, "roles": {"admin": [admin]}}});
    for path in ["/namespaces/kept", "/namespaces/gone"] {
        ada.put(path, settings("user:corp/eve")).await.assert_status(200);
    }
    let resign = |key: &'static str| {
        eve.put("/namespaces/kept:roles", json!({"roles": {}}))
            .header("idempotency-key", key)
    };
    let (first, retry) = (resign("one").await, resign("one").await);
    first.assert_status(200);
    assert_eq!((retry.status, retry.text), (first.status, first.text));
    resign("two").await.assert_status(404);
    let other = eve.put("/namespaces/kept", settings("user:corp/eve"));
    other.header("idempotency-key", "one").await.assert_status(404);
    for _ in 0..2 {
        let deleted = eve.delete("/namespaces/gone").header("idempotency-key", "three");
        deleted.await.assert_status(204);
    }
}
