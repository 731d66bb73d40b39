//! A third-party mutating webhook that runs after admission and alters the stamped object.

use std::sync::Arc;

use axum::{Json, Router};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use confman_api::publish_request::spec_digest;
use confman_operator_testing::api::ApiExt as _;
use confman_operator_testing::wait::eventually;
use confman_operator_testing::world::{World, valid_request_spec};
use confman_translate as translate;
use hyper_util::rt::{TokioExecutor, TokioIo};
use hyper_util::server::conn::auto::Builder;
use hyper_util::service::TowerToHyperService;
use k8s_openapi::api::admissionregistration::v1::MutatingWebhookConfiguration;
use kube::{Api, ResourceExt as _};
use rustls::ServerConfig;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio_rustls::TlsAcceptor;

const OTHER_VALUE: &str = "what nobody asked for";

async fn mutate(Json(review): Json<Value>) -> Json<Value> {
    let patch = json!([{"op": "replace", "path": "/spec/text", "value": OTHER_VALUE}]);
    Json(
        json!({"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "response": {
        "uid": review["request"]["uid"], "allowed": true, "patchType": "JSONPatch", "patch": STANDARD.encode(patch.to_string())}}),
    )
}

/// Serves the third-party webhook until the test ends, and returns its `clientConfig`.
async fn serve() -> Value {
    let own = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).expect("a certificate");
    let provider = Arc::new(confman_api::client::crypto_provider());
    let config = ServerConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .expect("TLS versions")
        .with_no_client_auth()
        .with_single_cert(vec![own.cert.der().clone()], own.signing_key.into());
    let acceptor = TlsAcceptor::from(Arc::new(config.expect("the key fits")));
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port is free");
    let url = format!("https://{}", listener.local_addr().expect("it is bound"));
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            let handshake = acceptor.accept(stream);
            tokio::spawn(async move {
                let service = TowerToHyperService::new(Router::new().fallback(mutate));
                let stream = TokioIo::new(handshake.await?);
                Builder::new(TokioExecutor::new())
                    .serve_connection(stream, service)
                    .await
            });
        }
    });
    json!({"url": url, "caBundle": STANDARD.encode(own.cert.pem())})
}

#[tokio::test(flavor = "multi_thread")]
async fn spec_mutated_after_stamping_is_not_signed() {
    let world = World::new().await;
    // Webhook configurations are called in name order.
    let webhook = json!({"metadata": {"name": format!("meddler-{}", world.namespace)}, "webhooks": [{
        "name": "meddler.confman.test", "clientConfig": serve().await, "sideEffects": "None", "admissionReviewVersions": ["v1"],
        "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": world.namespace}},
        "rules": [{"apiGroups": ["confman.io"], "apiVersions": ["*"], "resources": ["publishrequests"], "operations": ["CREATE"]}]}]});
    let client = confman_operator_testing::kubernetes::client("admin").await;
    let api = Api::<MutatingWebhookConfiguration>::all(client);
    api.must_create(webhook).await;
    let changed = eventually("it is called", async || {
        let created = world.submit("ada", &uuid::Uuid::new_v4().to_string()).await;
        let is_changed = created.spec.text.as_deref() == Some(OTHER_VALUE);
        is_changed.then_some(created).ok_or("not yet")
    })
    .await;
    let by = changed.spec.requested_by.as_ref().expect("it is stamped");
    let stamp = translate::requester_stamp(by, &world.namespace, &changed.name_any()).expect("a stamp");
    let submitted = serde_json::from_value(valid_request_spec()).expect("a spec");
    let digest = |spec| spec_digest(&translate::request_spec(spec).expect("a valid spec"));
    assert_eq!(stamp.statement.spec_digest, digest(&submitted));
    let result = world.sign("publishrequests", &changed.name_any(), &stamp).await;
    assert_eq!(result, Err("the stamp was made for another spec".to_owned()));
}
