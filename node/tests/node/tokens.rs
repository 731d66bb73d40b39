//! Tokens of a real issuer: a node fetches its keys, follows their rotation, and goes on while it is away.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use confman_api::problem::ProblemType;
use confman_oidc_testing::{Behavior, Server, Signer};
use serde_json::{Value, json};

use crate::cluster::{Cluster, Settings};
use crate::http::Call;

fn whoami(cluster: &Cluster, token: &str) -> Call {
    cluster.api(0).with_token(token).get("/whoami")
}

/// A cluster that trusts `issuers`.
async fn trusting(issuers: &[&Server]) -> Cluster {
    let mut issuers: Vec<_> = issuers.iter().map(|issuer| issuer.settings()).collect();
    for (issuer, realm) in issuers.iter_mut().zip(["corp", "partner"]) {
        realm.clone_into(&mut issuer.realm);
    }
    let cluster = Cluster::start(Settings::nodes(1));
    cluster.ready(|body| body.identity.issuers = issuers).await
}

#[tokio::test(flavor = "multi_thread")]
async fn tokens_of_several_issuers_are_known_by_keys_that_rotate() {
    let (old, new, other) = (Signer::es256("old"), Signer::es256("new"), Signer::rs256("other"));
    let (corp, partner) = (Server::start(&[&old]).await, Server::start(&[&other]).await);
    let cluster = trusting(&[&corp, &partner]).await;
    let by_old = old.token(&corp.claims());
    let known = whoami(&cluster, &by_old).await;
    assert_eq!(known.json()["principal"], "user:corp/ada", "{}", known.text);
    assert_eq!(known.json()["groups"], json!(["group:corp/team-a"]));
    let known = whoami(&cluster, &other.token(&partner.claims())).await;
    assert_eq!(known.json()["principal"], "user:partner/ada", "{}", known.text);
    let crossed = whoami(&cluster, &old.token(&partner.claims())).await;
    assert_eq!(crossed.status, 401, "a key of one issuer says nothing about another");

    corp.publish(&[&new]);
    let by_new = new.token(&corp.claims());
    whoami(&cluster, &by_new).until(200, "").await;
    assert_eq!(
        whoami(&cluster, &by_old).await.status,
        401,
        "the withdrawn key is forgotten"
    );
    corp.set_behavior(Behavior::Disconnect);
    assert_eq!(whoami(&cluster, &by_new).await.status, 200, "known keys serve");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_token_that_is_not_good_is_refused_and_one_that_nobody_can_check_is_not_called_bad() {
    let (signer, stranger) = (Signer::es256("one"), Signer::es256("one"));
    let (corp, away) = (Server::start(&[&signer]).await, Server::start(&[&signer]).await);
    away.set_behavior(Behavior::Disconnect);
    let cluster = trusting(&[&corp, &away]).await;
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
        let answer = whoami(&cluster, &token).await;
        assert_eq!(answer.status, 401, "{name}: {}", answer.text);
        assert_eq!(answer.problem().field.as_deref(), Some("Authorization"), "{name}");
    }
    let unsure = whoami(&cluster, &signer.token(&away.claims())).await;
    unsure.assert_problem(ProblemType::IssuerUnavailable);
    assert!(!unsure.header("retry-after").is_empty());
    assert_eq!(whoami(&cluster, &signer.token(&good)).await.status, 200);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rotated_service_account_key_is_learned_without_the_operator() {
    let (old, new) = (Signer::es256("old"), Signer::es256("new"));
    let issuer = Server::start(&[&old, &new]).await;
    let folder = tempfile::tempdir().expect("a temporary folder");
    for (name, text) in [
        ("issuer", issuer.url()),
        ("jwks", json!({"keys": [old.jwk()]}).to_string()),
        ("roots.pem", issuer.ca_pem.clone()),
    ] {
        std::fs::write(folder.path().join(name), text).expect("the file can be written");
    }
    let path = folder.path().display().to_string();
    let settings = Settings::nodes(1)
        .with_variable("SSL_CERT_FILE", format!("{path}/roots.pem"))
        .with_variable("CONFMAN_SERVICE_ACCOUNT_ISSUER_DIR", path)
        .with_variable("CONFMAN_SERVICE_ACCOUNT_KEY_DISCOVERY", "always");
    let cluster = Cluster::running(settings).await;
    let mut claims = issuer.claims();
    claims["sub"] = json!("system:serviceaccount:apps:web");
    whoami(&cluster, &new.token(&claims))
        .until(200, "serviceaccount:apps/web")
        .await;
}
