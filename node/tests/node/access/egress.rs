//! Tests outbound requests through the egress proxy.

use confman_core::identity::IssuerKeys;
use confman_oidc_testing::{Server, Signer};

use crate::harness::cluster::{Cluster, Settings};
use crate::harness::proxy::Proxy;

#[tokio::test(flavor = "multi_thread")]
async fn issuer_keys_use_proxy_except_on_loopback() {
    let signer = Signer::es256("one");
    let (remote, local) = (Server::start(&[&signer]).await, Server::start(&[&signer]).await);
    let proxy = Proxy::start(Server::NAME, remote.address).await;
    let mut issuers = vec![remote.settings(), local.settings()];
    issuers[0].keys = IssuerKeys::Url(format!("https://{}/keys", Server::NAME));
    "local".clone_into(&mut issuers[1].realm);
    let settings = Settings {
        environment: proxy.environment(),
        ..Settings::nodes(1)
    };
    let cluster = Cluster::start(settings)
        .ready(|body| body.identity.issuers = issuers)
        .await;
    for issuer in [&remote, &local] {
        let api = cluster.api(0).with_token(&signer.token(&issuer.claims()));
        api.get("/whoami").retry_until(200, "").await;
    }
    assert_eq!(proxy.requests(), ["CONNECT issuer.test:443 HTTP/1.1"]);
}
