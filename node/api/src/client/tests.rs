//! Checks that every route has a client method that requests it. The node is a mock socket that records its requests.

mod operator;
mod requests;

use std::io::{Read as _, Write as _};
use std::net::TcpListener;
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

use confman_core::cluster::StampKey;
use confman_core::digest::Digest;
use confman_core::identity::Identity;
use confman_core::ids::{ConfigKey, NamespacePath, RequestId};
use confman_core::namespace::{Governance, NamespaceSettings};
use confman_core::proposal::Precondition;
use confman_core::publish_request::Operation;
use serde_json::value::RawValue;

use super::operator::OperatorClient;
use super::{
    AuditOrder, AuditQuery, Client, ClientOptions, Credential, KeyFilter, NewValue, RequestFilter, WatchOptions,
};
use crate::api_keys::IssueKeyBody;
use crate::comment::CommentBody;
use crate::config::MetaPatch;
use crate::listing::Paging;
use crate::namespaces::CreateNamespaceBody;
use crate::publish_request::{OpenRequestBody, RollbackBody};
use crate::readers::{Protocol, ReaderScope};
use crate::routes::{Method, Port, ROUTES, Route, RouteId};
use crate::temporary::ActivationBody;

struct RecordedRequest {
    method: String,
    path: String,
    /// Header lines, in lower case.
    headers: Vec<String>,
    body: String,
}

impl RecordedRequest {
    fn header(&self, name: &str) -> Option<&str> {
        let mut lines = self.headers.iter();
        lines.find_map(|line| line.strip_prefix(name)?.strip_prefix(": "))
    }
}

/// Returns a client and a receiver of its requests. The mock responds with 418, which the client never retries.
fn recording_client() -> (Client, Receiver<RecordedRequest>) {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let address = listener.local_addr().expect("an address");
    let (sender, sent) = channel();
    std::thread::spawn(move || {
        for stream in listener.incoming() {
            let mut stream = stream.expect("a connection");
            let (mut bytes, mut chunk) = (Vec::new(), [0; 4096]);
            let request = loop {
                let count = stream.read(&mut chunk).expect("a request");
                bytes.extend_from_slice(&chunk[..count]);
                if let Some(request) = parse_request(&String::from_utf8_lossy(&bytes)) {
                    break request;
                }
                assert!(count > 0, "a whole request");
            };
            let response = "HTTP/1.1 418 I'm a teapot\r\ncontent-length: 0\r\nconnection: close\r\n\r\n";
            stream.write_all(response.as_bytes()).expect("a response");
            if sender.send(request).is_err() {
                return;
            }
        }
    });
    let client = Client::new(&ClientOptions {
        endpoints: vec![format!("http://{address}")],
        credential: Credential::ApiKey("confman_test_key".to_owned()),
        ca_pem: None,
        timeout: Duration::from_secs(30),
    });
    (client.expect("a client"), sent)
}

/// Parses an HTTP request, or returns `None` while it is incomplete.
fn parse_request(text: &str) -> Option<RecordedRequest> {
    let (head, body) = text.split_once("\r\n\r\n")?;
    let mut lines = head.lines();
    let mut first = lines.next()?.split(' ').map(str::to_owned);
    let sent = RecordedRequest {
        method: first.next()?,
        path: first.next()?,
        headers: lines.map(str::to_ascii_lowercase).collect(),
        body: body.to_owned(),
    };
    let length = sent
        .header("content-length")
        .map_or(0, |text| text.parse().expect("a length"));
    (body.len() == length).then_some(sent)
}

fn sample_key() -> (NamespacePath, ConfigKey) {
    let namespace = NamespacePath::parse("/teams/a").expect("a path");
    (namespace, ConfigKey::parse("colour").expect("a key"))
}

fn sample_request() -> (RequestId, Digest) {
    (RequestId::parse("pr-7").expect("an id"), Digest::of(b"seen"))
}

/// Calls the client method of a public route. Returns `false` for any other route.
#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "the test fails for a route that has no arm"
)]
#[expect(clippy::too_many_lines, reason = "it has one arm for each route")]
async fn call_route(client: &Client, id: RouteId) -> bool {
    let (root, (namespace, key)) = (NamespacePath::root(), sample_key());
    let (request, digest) = sample_request();
    let (any, newest, first_page) = (Precondition::Any, AuditOrder::NewestFirst, Paging::default());
    match id {
        RouteId::ListRoot => drop(client.list_keys(&root, &KeyFilter::default(), &first_page).await),
        RouteId::ReadConfig => drop(client.get_value(&namespace, &key).await),
        RouteId::WriteConfig => drop(client.write_value(&namespace, &key, text_value(), any).await),
        RouteId::DeleteConfig => drop(client.delete_value(&namespace, &key, any).await),
        RouteId::DescribeConfig => drop(client.update_metadata(&namespace, &key, &MetaPatch::default()).await),
        RouteId::EffectiveRoot => drop(client.list_effective_values(&root, &first_page).await),
        RouteId::Effective => drop(client.get_effective_value(&namespace, &key).await),
        RouteId::History => drop(client.list_versions(&namespace, &key, false, &first_page).await),
        RouteId::DraftsRoot => drop(client.list_drafts(&root, &first_page).await),
        RouteId::ReadDraft => drop(client.get_draft(&namespace, &key).await),
        RouteId::WriteDraft => drop(client.write_draft(&namespace, &key, text_value(), any).await),
        RouteId::DeleteDraft => drop(client.delete_draft(&namespace, &key, any).await),
        RouteId::ListPublishRequests => drop(
            client
                .list_publish_requests(&RequestFilter::default(), &first_page)
                .await,
        ),
        RouteId::OpenPublishRequest => {
            let body = OpenRequestBody::new(namespace, key, Operation::Put);
            drop(client.open_request(&body).await);
        }
        RouteId::DecidePublishRequest => drop(client.approve(&request, digest, None).await),
        RouteId::RollBack | RouteId::AdminRollBack => drop(client.roll_back(&namespace, &key, &rollback_body()).await),
        RouteId::ListNamespaces => drop(client.list_namespaces(&first_page).await),
        RouteId::ListSchemas => drop(client.list_schemas(&first_page).await),
        RouteId::CreateNamespace => {
            let (path, settings) = (namespace, settings());
            drop(client.create_namespace(&CreateNamespaceBody { path, settings }).await);
        }
        RouteId::ReadNamespace => drop(client.get_namespace(&namespace).await),
        RouteId::WriteNamespace => drop(client.set_namespace(&namespace, &settings(), None).await),
        RouteId::DeleteNamespace => drop(client.delete_namespace(&namespace, None).await),
        RouteId::DeleteSchema => drop(client.delete_schema(&namespace, None).await),
        RouteId::ReadSchema => drop(client.get_schema(&namespace, None).await),
        RouteId::WriteSchema => drop(client.write_schema(&namespace, &json("{}"), None).await),
        RouteId::ReadPublishRequest => drop(client.get_publish_request(&request).await),
        RouteId::AuditRoot | RouteId::AdminAuditRoot => {
            drop(
                client
                    .list_audit_events(&root, &AuditQuery::default(), newest, &first_page)
                    .await,
            );
        }
        RouteId::Audit | RouteId::AdminAudit => {
            let query = AuditQuery::default();
            drop(client.list_audit_events(&namespace, &query, newest, &first_page).await);
        }
        RouteId::DismissApproval => drop(client.dismiss_approval(&request, &dismissal_body()).await),
        RouteId::ActivateStandby => drop(client.activate(&request, &ActivationBody::default()).await),
        RouteId::AddComment => {
            let (comment, key) = ("Why?".to_owned(), Some(key));
            drop(client.add_comment(&request, &CommentBody { comment, key }).await);
        }
        RouteId::ListComments => drop(client.list_comments(&request, &first_page).await),
        RouteId::ListRevisions => drop(client.list_revisions(&request).await),
        RouteId::Merge => drop(client.merge(&merge_body()).await),
        RouteId::PromotionSource => {
            let body = serde_json::from_str(r#"{"namespace":"/a"}"#).expect("a body");
            drop(client.promotion_source(&body).await);
        }
        RouteId::PromotionPlan => {
            let body = serde_json::from_str(r#"{"namespace":"/a","edits":[]}"#).expect("a body");
            drop(client.promotion_plan(&body).await);
        }
        RouteId::ReadersRoot => drop(client.readers(&root, ReaderScope::Namespace).await),
        RouteId::Readers => drop(client.readers(&namespace, ReaderScope::Namespace).await),
        RouteId::RolloutRoot => drop(client.rollout(&root).await),
        RouteId::Rollout => drop(client.rollout(&namespace).await),
        RouteId::DecideRolloutRoot => drop(client.decide_rollout(&root, &abort_body()).await),
        RouteId::DecideRollout => drop(client.decide_rollout(&namespace, &abort_body()).await),
        RouteId::ActivityRoot => drop(client.list_activity(&root, None, None, &first_page).await),
        RouteId::Activity => drop(client.list_activity(&namespace, None, None, &first_page).await),
        RouteId::Now => drop(client.now().await),
        RouteId::SearchRoot => drop(client.search(&root, "x", &first_page).await),
        RouteId::Search => drop(client.search(&namespace, "x", &first_page).await),
        RouteId::WatchRoot => drop(client.watch(watch_options(root)).next().await),
        RouteId::Watch => drop(client.watch(watch_options(namespace)).next().await),
        RouteId::VerifyAudit => drop(client.verify_audit(None).await),
        RouteId::IssueKey => drop(client.issue_key(&issue_key_body()).await),
        RouteId::ListKeys => drop(client.list_api_keys(&first_page).await),
        RouteId::RevokeKey => drop(client.revoke_key("bot").await),
        RouteId::ClusterStatus => drop(client.get_cluster_status().await),
        RouteId::ReadIdentity => drop(client.get_identity().await),
        RouteId::WriteIdentity => drop(client.set_identity(&Identity::default()).await),
        RouteId::ReadStampKeys => drop(client.list_stamp_keys().await),
        RouteId::AddStampKey => drop(client.add_stamp_key(&stamp_key()).await),
        RouteId::SearchErasable => drop(client.search_erasable(&erasure_search()).await),
        RouteId::Erase => drop(client.request_erasure(&erasure_body()).await),
        RouteId::EncryptionKeys => drop(client.list_encryption_keys(&NamespacePath::root()).await),
        RouteId::ResetTime => drop(client.reset_time(stamp_key().not_after).await),
        RouteId::Reencrypt => drop(client.reencrypt(&NamespacePath::root()).await),
        RouteId::ChangeMembership => drop(client.add_member("127.0.0.1:1").await),
        RouteId::TransferLeader => drop(client.transfer_leader(None).await),
        RouteId::TakeSnapshot => drop(client.take_snapshot().await),
        RouteId::TakeBackup => drop(client.take_backup().await),
        RouteId::ListBackups => drop(client.list_backups().await),
        RouteId::Parse => drop(client.parse_file(b"A=1".to_vec(), &[("fileName", ".env")]).await),
        RouteId::AdmitSecrets => {
            let check = serde_json::from_str(r#"{"namespace": "/shop", "keys": ["password"]}"#).expect("a check");
            drop(client.find_secret_keys(&check, &deploy_stamp()).await);
        }
        RouteId::AdmitDeploy => drop(client.admit_deploy(&sample_deploy(), &deploy_stamp()).await),
        RouteId::Whoami => drop(client.whoami().await),
        RouteId::OpenApi => drop(client.get_openapi_document().await),
        RouteId::Health => drop(client.check_liveness().await),
        RouteId::Ready => drop(client.check_readiness(false).await),
        _ => return false,
    }
    true
}

fn sample_deploy() -> crate::deploy::DeployRequest {
    let text = r#"{"namespace":"/","configMap":"web","id":"000000000001","files":{},"isApplied":false}"#;
    serde_json::from_str(text).expect("a deploy")
}

fn deploy_stamp<S: serde::de::DeserializeOwned>() -> S {
    let statement = serde_json::json!({"clusterId": "test", "deployDigest": sample_request().1, "time": "2026-01-01T00:00:00.000Z"});
    serde_json::from_value(serde_json::json!({"statement": statement, "keyId": "k", "signature": ""})).expect("a stamp")
}

fn text_value() -> NewValue {
    NewValue::Text("blue".to_owned())
}

fn json(text: &str) -> Box<RawValue> {
    RawValue::from_string(text.to_owned()).expect("JSON")
}

fn abort_body() -> crate::rollout::RolloutDecisionBody {
    serde_json::from_value(serde_json::json!({"action": "abort"})).expect("a body")
}

fn merge_body() -> crate::merge::MergeBody {
    serde_json::from_str(r#"{"namespace":"/a","key":"k","baseVersion":1}"#).expect("a body")
}

fn dismissal_body() -> crate::publish_request::DismissalBody {
    serde_json::from_value(serde_json::json!({"approver": "user:ada"})).expect("a body")
}

fn rollback_body() -> RollbackBody {
    RollbackBody {
        to_version: 1,
        comment: None,
    }
}

fn settings() -> NamespaceSettings {
    NamespaceSettings::from_governance(Governance::inherited())
}

fn watch_options(namespace: NamespacePath) -> WatchOptions {
    WatchOptions {
        namespace,
        recursive: true,
        kinds: Vec::new(),
        values: false,
        from: None,
    }
}

fn issue_key_body() -> IssueKeyBody {
    serde_json::from_str("{\"name\":\"bot\",\"environment\":\"test\"}").expect("a body")
}

fn erasure_search() -> crate::erasure::ErasureSearchBody {
    serde_json::from_str(r#"{"namespace":"/","text":"hunter2"}"#).expect("a body")
}

fn erasure_body() -> crate::erasure::ErasureBody {
    let text = r#"{"namespace":"/","targets":[{"kind":"event","id":"evt_1_0"}]}"#;
    serde_json::from_str(text).expect("a body")
}

fn stamp_key() -> StampKey {
    let text = "{\"keyId\":\"k2\",\"publicKey\":\"AAAA\",\"notAfter\":\"2026-01-01T00:00:00.000Z\"}";
    serde_json::from_str(text).expect("a key")
}

/// Returns the pattern that the client uses for `route`. Alias routes share the method of their main route.
fn canonical_pattern(route: &Route) -> String {
    route
        .pattern
        .replace("/admin/audit", "/audit")
        .replace("/admin/rollback", "/rollback/{*path}")
}

fn matches_pattern(pattern: &str, path: &str) -> bool {
    let path = path.split('?').next().unwrap_or("");
    let (mut wanted, mut found) = (pattern.split('/'), path.split('/'));
    loop {
        match (wanted.next(), found.next()) {
            (None, None) => return true,
            (Some(wanted), Some(_)) if wanted.starts_with("{*") => return true,
            (Some(wanted), Some(_)) if wanted.starts_with('{') => {}
            (Some(wanted), Some(found)) if wanted == found => {}
            (Some(_) | None, _) => return false,
        }
    }
}

#[tokio::test]
async fn every_route_has_matching_client_method() {
    let (client, sent) = recording_client();
    let operator_client = OperatorClient::from_transport(client.transport.clone());
    // The other protocols have their own clients.
    for route in ROUTES.iter().filter(|route| route.protocol() == Protocol::Http) {
        let is_called = match route.port {
            Port::Public => call_route(&client, route.id).await,
            Port::Internal => operator::call_route(&operator_client, route.id).await,
            // Prometheus scrapes this without credentials, so there is no client method.
            Port::Metrics => continue,
        };
        assert!(is_called, "{:?} has no method", route.id);
        if matches!(route.id, RouteId::WriteNamespace | RouteId::WriteIdentity) {
            assert_eq!(sent.recv().expect("the settings are read first").method, "GET");
        }
        let sent = sent.recv().expect("it was sent");
        let (method, path) = (&sent.method, &sent.path);
        assert_eq!(method, route.method.name(), "{:?}", route.id);
        let pattern = canonical_pattern(route);
        assert!(matches_pattern(&pattern, path), "{:?}: {path}", route.id);
        let is_public = route.port == Port::Public;
        let is_write = route.method != Method::Get;
        let has_key = sent.header("idempotency-key").is_some();
        assert_eq!(has_key, is_public && is_write, "{:?}", route.id);
        assert_eq!(sent.header("x-api-key").is_some(), is_public, "{:?}", route.id);
        let has_trace = sent.header("traceparent").is_some();
        let is_command = is_write && !matches!(route.id, RouteId::ObserveRollout | RouteId::ReportFailedDeploys);
        assert_eq!(has_trace, !is_public && is_command, "{:?}", route.id);
    }
}
