//! Admission's HTTPS port: client authentication, graceful shutdown and certificate renewal.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use confman_operator_testing::api::ApiExt as _;
use confman_operator_testing::service::{listener, pki_path, replica, service_account_config, webhooks};
use confman_operator_testing::wait::{ensure, eventually};
use confman_operator_testing::world::World;
use k8s_openapi::api::core::v1::Secret;
use kube::{Api, Client};
use rustls::{ClientConfig, RootCertStore};
use rustls_pki_types::pem::PemObject as _;
use rustls_pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use serde_json::json;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_util::sync::CancellationToken;

/// A replica for one test, in addition to the two shared ones.
struct Replica {
    webhook: SocketAddr,
    observe: SocketAddr,
    stop: CancellationToken,
    task: tokio::task::JoinHandle<anyhow::Result<()>>,
}

async fn start() -> Replica {
    let listeners = (listener(), listener());
    let webhook = listeners.0.local_addr().expect("it is bound");
    let observe = listeners.1.local_addr().expect("it is bound");
    let client = Client::try_from(service_account_config("confman-admission").await).expect("a client can be built");
    let stop = CancellationToken::new();
    let task = tokio::spawn(replica(client, listeners, stop.clone()));
    eventually("it is ready", async || probe_readiness(observe).await).await;
    Replica {
        webhook,
        observe,
        stop,
        task,
    }
}

async fn probe_readiness(observe: SocketAddr) -> Result<(), String> {
    let mut stream = TcpStream::connect(observe).await.map_err(|error| error.to_string())?;
    let request = b"GET /readyz HTTP/1.1\r\nhost: here\r\nconnection: close\r\n\r\n";
    stream.write_all(request).await.map_err(|error| error.to_string())?;
    let mut response = String::new();
    let read = stream.read_to_string(&mut response).await;
    read.map_err(|error| error.to_string())?;
    ensure(response.starts_with("HTTP/1.1 200"), response)
}

/// Sends an `AdmissionReview` in bob's name, presenting the certificate with file stem `client_certificate`, if any.
async fn send_review(webhook: SocketAddr, client_certificate: Option<&str>) -> std::io::Result<String> {
    let mut roots = RootCertStore::empty();
    let configured = webhooks(&confman_operator_testing::kubernetes::client("admin").await).await;
    let bundle = configured[0].client_config.ca_bundle.as_ref().expect("it is written");
    for ca in CertificateDer::pem_slice_iter(&bundle.0) {
        roots.add(ca.expect("a certificate")).expect("a CA");
    }
    let config = ClientConfig::builder_with_provider(Arc::new(confman_api::client::crypto_provider()))
        .with_safe_default_protocol_versions()
        .expect("there are versions")
        .with_root_certificates(roots);
    let config = match client_certificate {
        Some(stem) => {
            let chain = CertificateDer::from_pem_file(pki_path(&format!("{stem}.crt"))).expect("a certificate");
            let key = PrivateKeyDer::from_pem_file(pki_path(&format!("{stem}.key"))).expect("a key");
            config.with_client_auth_cert(vec![chain], key).expect("they fit")
        }
        None => config.with_no_client_auth(),
    };
    let review = json!({"request": {"uid": "u", "resource": {"resource": "publishrequests"}, "operation": "CREATE",
        "userInfo": {"username": "bob"}, "object": {"metadata": {}, "spec": {}}}})
    .to_string();
    let request = format!(
        "POST /review HTTP/1.1\r\nhost: here\r\nconnection: close\r\ncontent-length: {}\r\n\r\n{review}",
        review.len()
    );
    let name = ServerName::try_from("127.0.0.1").expect("an address");
    let stream = TcpStream::connect(webhook).await?;
    let mut stream = TlsConnector::from(Arc::new(config)).connect(name, stream).await?;
    stream.write_all(request.as_bytes()).await?;
    let mut response = Vec::new();
    stream.read_to_end(&mut response).await?;
    Ok(String::from_utf8_lossy(&response).into_owned())
}

#[tokio::test(flavor = "multi_thread")]
async fn client_ca_restricts_callers_to_api_server() {
    World::empty().await;
    let replica = start().await;
    for stranger in [None, Some("bob"), Some("admin")] {
        let response = send_review(replica.webhook, stranger).await.ok();
        let is_refused = response
            .as_ref()
            .is_none_or(|response| response.starts_with("HTTP/1.1 403"));
        assert!(is_refused, "{stranger:?} was answered: {response:?}");
    }
    let response = send_review(replica.webhook, Some("webhooks"))
        .await
        .expect("a response");
    assert!(response.contains("AdmissionReview"), "{response}");
    replica.stop.cancel();
    replica.task.await.expect("no panic").expect("a clean exit");
}

#[tokio::test(flavor = "multi_thread")]
async fn draining_replica_is_unready_but_still_responds() {
    World::empty().await;
    let replica = start().await;
    replica.stop.cancel();
    probe_readiness(replica.observe).await.expect_err("it is draining");
    let response = send_review(replica.webhook, Some("webhooks"))
        .await
        .expect("a response");
    assert!(response.contains("AdmissionReview"), "{response}");
    replica.task.await.expect("no panic").expect("a clean exit");
    // A process that another test is starting holds a copy of the listener for a moment.
    let is_closed = async || ensure(TcpStream::connect(replica.webhook).await.is_err(), "it is open");
    eventually("the port is closed", is_closed).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn certificate_renewal_causes_no_failed_requests() {
    let world = World::new().await;
    let client = confman_operator_testing::kubernetes::client("admin").await;
    let bundle = async || {
        let configured = webhooks(&client).await;
        configured[0].client_config.ca_bundle.clone().expect("it is written").0
    };
    let before = bundle().await;
    let due = json!({"stringData": {"renew-at": "2026-01-01T00:00:00Z"}});
    let secrets = Api::<Secret>::namespaced(client.clone(), "confman-system");
    secrets.merge("confman-admission-tls", &due).await.expect("it is due");
    let (mut submitted, mut renewed_at) = (0, None);
    let mut pace = tokio::time::interval(Duration::from_millis(200));
    // Continue until every replica serves the new certificate: each polls every ten seconds, then waits five more.
    while renewed_at.is_none_or(|at: Instant| at.elapsed() < Duration::from_secs(17)) {
        submitted += 1;
        world.submit("ada", &format!("change-{submitted}")).await;
        if renewed_at.is_none() && bundle().await != before {
            renewed_at = Some(Instant::now());
        }
        pace.tick().await;
    }
}
