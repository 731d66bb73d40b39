//! Tests OIDC tokens against a real issuer: key fetching, key rotation and issuer outages.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use confman_api::problem::ProblemType;
use confman_oidc_testing::{Behavior, Server, Signer};
use serde_json::{Value, json};

use crate::harness::cluster::{Cluster, Settings};
use crate::harness::http::HttpRequest;

fn whoami(cluster: &Cluster, token: &str) -> HttpRequest {
    cluster.api(0).with_token(token).get("/whoami")
}

async fn cluster_trusting(issuers: &[&Server]) -> Cluster {
    let mut issuers: Vec<_> = issuers.iter().map(|issuer| issuer.settings()).collect();
    for (issuer, realm) in issuers.iter_mut().zip(["corp", "partner"]) {
        realm.clone_into(&mut issuer.realm);
    }
    let cluster = Cluster::start(Settings::nodes(1));
    cluster.ready(|body| body.identity.issuers = issuers).await
}

#[tokio::test(flavor = "multi_thread")]
async fn tokens_verify_across_issuers_and_key_rotation() {
    let (old, new, other) = (Signer::es256("old"), Signer::es256("new"), Signer::rs256("other"));
    let (corp, partner) = (Server::start(&[&old]).await, Server::start(&[&other]).await);
    let cluster = cluster_trusting(&[&corp, &partner]).await;
    let by_old = old.token(&corp.claims());
    let identity = whoami(&cluster, &by_old).await;
    assert_eq!(identity.json()["principal"], "user:corp/ada", "{}", identity.text);
    assert_eq!(identity.json()["groups"], json!(["group:corp/team-a"]));
    let identity = whoami(&cluster, &other.token(&partner.claims())).await;
    assert_eq!(identity.json()["principal"], "user:partner/ada", "{}", identity.text);
    let crossed = whoami(&cluster, &old.token(&partner.claims())).await;
    assert_eq!(crossed.status, 401, "a key of one issuer says nothing about another");

    corp.publish(&[&new]);
    let by_new = new.token(&corp.claims());
    whoami(&cluster, &by_new).retry_until(200, "").await;
    let withdrawn = whoami(&cluster, &by_old).await;
    assert_eq!(withdrawn.status, 401, "the withdrawn key is forgotten");
    corp.set_behavior(Behavior::Disconnect);
    assert_eq!(whoami(&cluster, &by_new).await.status, 200, "known keys serve");
}

#[tokio::test(flavor = "multi_thread")]
async fn invalid_token_is_distinguished_from_unavailable_issuer() {
    let (signer, stranger) = (Signer::es256("one"), Signer::es256("one"));
    let (corp, offline) = (Server::start(&[&signer]).await, Server::start(&[&signer]).await);
    offline.set_behavior(Behavior::Disconnect);
    let cluster = cluster_trusting(&[&corp, &offline]).await;
    let good = corp.claims();
    let with = |name: &str, value: Value| {
        let mut claims = good.clone();
        claims[name] = value;
        signer.token(&claims)
    };
    let text = good.to_string();
    let part = |text: &str| URL_SAFE_NO_PAD.encode(text);
    let bad = [
        ("expired", with("exp", json!(1_000_000_000))),
        ("for others", with("aud", json!("others"))),
        ("alg none", format!("{}.{}.", part(r#"{"alg":"none"}"#), part(&text))),
        ("an unknown key", signer.sign(r#"{"alg":"ES256","kid":"two"}"#, &text)),
        ("a stranger's", stranger.token(&good)),
    ];
    for (name, token) in bad {
        let response = whoami(&cluster, &token).await;
        assert_eq!(response.status, 401, "{name}: {}", response.text);
        assert_eq!(response.problem().field.as_deref(), Some("Authorization"), "{name}");
    }
    let unverifiable = whoami(&cluster, &signer.token(&offline.claims())).await;
    unverifiable.assert_problem(ProblemType::IssuerUnavailable);
    assert!(!unverifiable.header("retry-after").is_empty());
    assert_eq!(whoami(&cluster, &signer.token(&good)).await.status, 200);
}

#[tokio::test(flavor = "multi_thread")]
async fn rotated_service_account_key_is_discovered_without_operator() {
    let (old, new) = (Signer::es256("old"), Signer::es256("new"));
    let issuer = Server::start(&[&old, &new]).await;
    let dir = tempfile::tempdir().expect("a temporary folder");
    for (name, text) in [
        ("issuer", issuer.url()),
        ("jwks", json!({"keys": [old.jwk()]}).to_string()),
        ("roots.pem", issuer.ca_pem.clone()),
    ] {
        std::fs::write(dir.path().join(name), text).expect("the file can be written");
    }
    let path = dir.path().display().to_string();
    let settings = Settings::nodes(1)
        .with_env("SSL_CERT_FILE", format!("{path}/roots.pem"))
        .with_env("CONFMAN_SERVICE_ACCOUNT_ISSUER_DIR", path)
        .with_env("CONFMAN_SERVICE_ACCOUNT_KEY_DISCOVERY", "always");
    let cluster = Cluster::running(settings).await;
    let mut claims = issuer.claims();
    claims["sub"] = json!("system:serviceaccount:apps:web");
    whoami(&cluster, &new.token(&claims))
        .retry_until(200, "serviceaccount:apps/web")
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn tokens_of_previous_issuer_work_until_operator_drops_it() {
    let (signer, dir) = (Signer::es256("one"), tempfile::tempdir().expect("a temporary folder"));
    let issuer = Server::start(&[&signer]).await;
    for (name, text) in [
        ("issuer", "https://new.example".to_owned()),
        ("previous-issuer", issuer.url()),
        ("jwks", json!({"keys": [signer.jwk()]}).to_string()),
    ] {
        std::fs::write(dir.path().join(name), text).expect("the file can be written");
    }
    let settings = Settings::nodes(1).with_env("CONFMAN_SERVICE_ACCOUNT_ISSUER_DIR", dir.path().display().to_string());
    let cluster = Cluster::running(settings).await;
    let mut claims = issuer.claims();
    claims["sub"] = json!("system:serviceaccount:apps:web");
    let token = signer.token(&claims);
    whoami(&cluster, &token)
        .retry_until(200, "serviceaccount:apps/web")
        .await;

    std::fs::remove_file(dir.path().join("previous-issuer")).expect("the file exists");
    whoami(&cluster, &token).retry_until(401, "issuer").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn documented_service_account_token_outlasts_day_without_kubernetes_api() {
    const DAY: u64 = 24 * 60 * 60;
    let manual = include_str!("../../../../docs/security/authentication.md");
    let (_, rest) = manual.split_once("expirationSeconds: ").expect("an example");
    let (seconds, _) = rest.split_once(',').expect("another field");
    let lifetime: u64 = seconds.parse().expect("a number");

    let signer = Signer::es256("one");
    let issuer = Server::start(&[&signer]).await;
    issuer.set_behavior(Behavior::Disconnect);
    let dir = tempfile::tempdir().expect("a temporary folder");
    let jwks = json!({"keys": [signer.jwk()]}).to_string();
    for (name, text) in [("issuer", issuer.url()), ("jwks", jwks)] {
        std::fs::write(dir.path().join(name), text).expect("the file can be written");
    }
    let path = dir.path().display().to_string();
    let cluster = Cluster::running(Settings::nodes(1).with_env("CONFMAN_SERVICE_ACCOUNT_ISSUER_DIR", path)).await;

    // The kubelet renews a token at 80 % of its lifetime, or after a day. The outage began just before that.
    let age_at_outage = (lifetime * 4 / 5).min(DAY);
    let mut claims = issuer.claims();
    let issued_at = claims["iat"].as_u64().expect("a time") - age_at_outage - DAY;
    claims["sub"] = json!("system:serviceaccount:apps:web");
    claims["iat"] = json!(issued_at);
    claims["exp"] = json!(issued_at + lifetime);
    whoami(&cluster, &signer.token(&claims))
        .retry_until(200, "serviceaccount:apps/web")
        .await;
}
