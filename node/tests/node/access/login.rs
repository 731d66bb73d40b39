//! Tests which credentials a request may carry, and the throttling of failed logins.

use confman_api::problem::ProblemType;
use confman_node::auth::api_keys::generate;
use confman_oidc_testing::{Server, Signer};

use crate::harness::cluster::{Cluster, Settings};
use crate::harness::http::{ApiClient, HttpRequest};

fn whoami(cluster: &Cluster, key: &str) -> HttpRequest {
    cluster.api(0).with_key(key).get("/whoami")
}

#[tokio::test(flavor = "multi_thread")]
async fn multiple_or_invalid_credentials_are_rejected() {
    let cluster = Cluster::running(Settings::nodes(1)).await;
    let key = cluster.reader_key.as_str();
    assert_eq!(whoami(&cluster, key).await.status, 200);
    let both = whoami(&cluster, key).header("authorization", "Bearer a.b.c").await;
    both.assert_status(401);
    assert!(both.problem().detail.contains("exactly one"), "{}", both.text);
    // `{"alg":"ES256"}` and `{"iss":"https://stranger"}`, with a bogus signature.
    let token = "Bearer eyJhbGciOiJFUzI1NiJ9.eyJpc3MiOiJodHRwczovL3N0cmFuZ2VyIn0.AAAA";
    let huge = format!("Bearer {}", "a".repeat(13_000));
    let anonymous = ApiClient::anonymous(cluster.http_address(0));
    for bad in [token, "Bearer", "Bearer nonsense", "Basic dTpw", huge.as_str()] {
        let response = anonymous.get("/whoami").header("authorization", bad).await;
        assert_eq!(response.status, 401, "{bad:.40}: {}", response.text);
        assert_eq!(response.problem().field.as_deref(), Some("Authorization"), "{bad:.40}");
        assert!(response.header("www-authenticate").contains("Bearer"), "{bad:.40}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn throttling_spares_valid_credentials_after_restart() {
    let settings = Settings {
        login_failures: 5,
        ..Settings::nodes(1)
    };
    let (signer, forger) = (Signer::es256("one"), Signer::es256("one"));
    let issuer = Server::start(&[&signer]).await;
    let mut cluster = Cluster::start(settings)
        .ready(|body| body.identity.issuers = vec![issuer.settings()])
        .await;
    cluster.kill(0);
    cluster.start_ready(0).await;

    let wrong = whoami(&cluster, &generate("test").expect("a random key"));
    let with_token = |signer: &Signer| {
        let token = signer.token(&issuer.claims());
        cluster.api(0).with_token(&token).get("/whoami")
    };
    for valid in [whoami(&cluster, &cluster.reader_key), with_token(&signer)] {
        let throttled = wrong.clone().retry_until(429, "").await;
        throttled.assert_problem(ProblemType::RateLimited);
        let seconds: u64 = throttled.header("retry-after").parse().expect("a number of seconds");
        assert!((1..=3).contains(&seconds), "{seconds}");
        valid.await.assert_status(200);
    }
    with_token(&forger).retry_until(429, "").await;
    with_token(&signer).await.assert_status(200);
}
