//! Tests every route in the route table with each kind of credential.

use confman_api::readers::Protocol;
use confman_api::routes::{Access, Method, Port, ROUTES, Route, RouteId};

use crate::approval::workflow::{declare_apps, publish};
use crate::harness::cluster::{Cluster, Settings};
use crate::harness::http::{HttpRequest, HttpResponse};

/// Every response must echo this ID, whatever its status.
const CORRELATION_ID: &str = "routes-17";

/// Returns a path that matches the pattern of `route` and refers to existing test data.
#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "the wildcard is the default for unlisted routes"
)]
fn example_path(route: &Route) -> String {
    let path = match route.id {
        RouteId::ReadConfig
        | RouteId::WriteConfig
        | RouteId::DeleteConfig
        | RouteId::ReadDraft
        | RouteId::WriteDraft
        | RouteId::DeleteDraft
        | RouteId::Effective
        | RouteId::History
        | RouteId::ConsulKv
        | RouteId::RollBack => "apps/colour",
        RouteId::DescribeConfig => "apps/colour:meta",
        RouteId::DecidePublishRequest => "request-1/approve",
        RouteId::Spring => "-/apps/default",
        RouteId::SpringLabelled => "-/apps/default/main",
        RouteId::SpringFile => "-/apps-default.yml",
        RouteId::AzureList => "apps/kv",
        RouteId::AzureKey => "apps/kv/colour",
        RouteId::AddComment | RouteId::ListComments => "request-1/comments",
        RouteId::ListRevisions => "request-1/revisions",
        RouteId::DismissApproval => "request-1/dismiss",
        RouteId::ActivateStandby => "request-1/activate",
        RouteId::Search => "apps?q=colour",
        RouteId::SearchRoot => return "/api/v1/search?q=colour".to_owned(),
        RouteId::ConsulRoot => return "/v1/kv/?recurse".to_owned(),
        RouteId::Audit
        | RouteId::AdminAudit
        | RouteId::Readers
        | RouteId::Rollout
        | RouteId::DecideRollout
        | RouteId::Activity
        | RouteId::Watch
        | RouteId::ReadNamespace
        | RouteId::WriteNamespace
        | RouteId::DeleteNamespace
        | RouteId::DeleteSchema
        | RouteId::ReadSchema
        | RouteId::WriteSchema => "apps",
        _ => "request-1",
    };
    match route.pattern.split_once('{') {
        Some((prefix, _)) => format!("{prefix}{path}"),
        None => route.pattern.to_owned(),
    }
}

fn is_stream(route: &Route) -> bool {
    matches!(route.id, RouteId::WatchRoot | RouteId::Watch)
}

async fn send(cluster: &Cluster, route: &Route, key: Option<&str>) -> HttpResponse {
    let method = match route.method {
        Method::Get => reqwest::Method::GET,
        Method::Put => reqwest::Method::PUT,
        Method::Post => reqwest::Method::POST,
        Method::Patch => reqwest::Method::PATCH,
        Method::Delete => reqwest::Method::DELETE,
    };
    let address = match route.port {
        Port::Public => cluster.http_address(0),
        Port::Metrics => cluster.metrics_address(0),
        Port::Internal => unreachable!("the internal port is tested by its handshake"),
    };
    // A stream never ends, so use HEAD to get only its status and headers.
    let method = if is_stream(route) && key == Some(&cluster.reader_key) {
        reqwest::Method::HEAD
    } else {
        method
    };
    let request = HttpRequest::new(method, format!("http://{address}{}", example_path(route)), key);
    let request = if route.method == Method::Get {
        request
    } else {
        request.body("application/json", example_body(route))
    };
    let response = request.header("x-correlation-id", CORRELATION_ID).await;
    assert_eq!(response.header("x-correlation-id"), CORRELATION_ID, "{:?}", route.id);
    assert_eq!(response.header("traceparent").len(), 55, "{:?}", route.id);
    response
}

#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "the wildcard is the default for unlisted routes"
)]
fn example_body(route: &Route) -> &'static str {
    match route.id {
        RouteId::OpenPublishRequest => r#"{"namespace":"/apps","key":"colour","text":"red"}"#,
        RouteId::DecidePublishRequest => {
            r#"{"digest":"sha256:0000000000000000000000000000000000000000000000000000000000000000"}"#
        }
        RouteId::RollBack => r#"{"toVersion":1}"#,
        RouteId::AdminRollBack => r#"{"namespace":"/apps","key":"colour","toVersion":1}"#,
        RouteId::CreateNamespace => r#"{"path":"/apps/new","settings":{"governance":{"inherit":true}}}"#,
        RouteId::WriteNamespace => r#"{"governance":{"inherit":true}}"#,
        RouteId::IssueKey => r#"{"name":"apps/bot","environment":"test","scope":{"namespace":"/apps"}}"#,
        RouteId::DescribeConfig | RouteId::WriteSchema | RouteId::WriteIdentity => "{}",
        RouteId::AddComment => r#"{"comment":"why?"}"#,
        RouteId::SearchErasable => r#"{"namespace":"/apps","text":"hunter2"}"#,
        RouteId::Erase => r#"{"namespace":"/apps","targets":[{"kind":"event","id":"evt_1_0"}]}"#,
        RouteId::Merge => r#"{"namespace":"/apps","key":"colour","baseVersion":1}"#,
        RouteId::PromotionSource => r#"{"namespace":"/apps","keys":["colour"]}"#,
        RouteId::PromotionPlan => r#"{"namespace":"/apps","edits":[]}"#,
        RouteId::Reencrypt => r#"{"namespace":"/apps"}"#,
        RouteId::ActivateStandby => r#"{"for":"1m"}"#,
        RouteId::DismissApproval => r#"{"approver":"user:bob"}"#,
        RouteId::DecideRollout | RouteId::DecideRolloutRoot => r#"{"action":"abort"}"#,
        _ => "1",
    }
}

/// The expected status for a valid key without any role. It must not reveal what exists.
#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "the wildcard is the default for unlisted routes"
)]
fn status_without_role(route: &Route) -> u16 {
    match route.id {
        // Listings succeed but are empty, and parsing reads no state.
        RouteId::Parse
        | RouteId::Whoami
        | RouteId::ListNamespaces
        | RouteId::ListSchemas
        | RouteId::Now
        | RouteId::ListPublishRequests => 200,
        // These clients would empty their configuration on a 404.
        RouteId::ConsulRoot | RouteId::ConsulKv | RouteId::AzureList | RouteId::AzureKey => 403,
        _ => 404,
    }
}

#[expect(clippy::too_many_lines, reason = "one line for each route")]
fn status_for_viewer(route: &Route) -> u16 {
    match route.id {
        RouteId::WriteConfig
        | RouteId::DeleteConfig
        | RouteId::DescribeConfig
        | RouteId::WriteDraft
        | RouteId::DeleteDraft
        | RouteId::OpenPublishRequest
        | RouteId::RollBack
        | RouteId::AdminRollBack
        | RouteId::CreateNamespace
        | RouteId::WriteNamespace
        | RouteId::DeleteNamespace
        | RouteId::DeleteSchema
        | RouteId::WriteSchema
        | RouteId::ConsulRoot
        | RouteId::DismissApproval
        | RouteId::ActivateStandby
        | RouteId::Erase
        | RouteId::SearchErasable
        | RouteId::Reencrypt
        | RouteId::Merge
        | RouteId::PromotionPlan
        | RouteId::DecideRollout
        | RouteId::IssueKey => 403,
        // The viewer has no role on the root, drafts need an editor, keys need an admin, and no schema or rollout exists.
        RouteId::ListRoot
        | RouteId::AuditRoot
        | RouteId::AdminAuditRoot
        | RouteId::ClusterStatus
        | RouteId::WatchRoot
        | RouteId::VerifyAudit
        | RouteId::EffectiveRoot
        | RouteId::DraftsRoot
        | RouteId::ReadDraft
        | RouteId::ListKeys
        | RouteId::RevokeKey
        | RouteId::ReadIdentity
        | RouteId::WriteIdentity
        | RouteId::ReadStampKeys
        | RouteId::EncryptionKeys
        | RouteId::AddStampKey
        | RouteId::ResetTime
        | RouteId::ChangeMembership
        | RouteId::TransferLeader
        | RouteId::TakeSnapshot
        | RouteId::TakeBackup
        | RouteId::ListBackups
        | RouteId::ReadersRoot
        | RouteId::RolloutRoot
        | RouteId::Rollout
        | RouteId::DecideRolloutRoot
        | RouteId::ReadSchema => 404,
        RouteId::AddComment => 201,
        RouteId::AdmitDeploy | RouteId::AdmitSecrets => 401,
        // The request is already published.
        RouteId::DecidePublishRequest => 409,
        RouteId::ReadConfig
        | RouteId::Effective
        | RouteId::History
        | RouteId::ListPublishRequests
        | RouteId::ListNamespaces
        | RouteId::ListSchemas
        | RouteId::ReadNamespace
        | RouteId::ReadPublishRequest
        | RouteId::Audit
        | RouteId::AdminAudit
        | RouteId::Watch
        | RouteId::Spring
        | RouteId::SpringLabelled
        | RouteId::Parse
        | RouteId::Whoami
        | RouteId::OpenApi
        | RouteId::Health
        | RouteId::Ready
        | RouteId::SpringFile
        | RouteId::ConsulKv
        | RouteId::ConsulLeader
        | RouteId::ConsulPeers
        | RouteId::ConsulServices
        | RouteId::ConsulAgent
        | RouteId::AzureList
        | RouteId::AzureKey
        | RouteId::Readers
        | RouteId::ListComments
        | RouteId::ListRevisions
        | RouteId::PromotionSource
        | RouteId::Activity
        | RouteId::ActivityRoot
        | RouteId::Now
        | RouteId::Search
        | RouteId::SearchRoot
        | RouteId::Metrics => 200,
        RouteId::InternalStatus
        | RouteId::Initialise
        | RouteId::ChangeMembers
        | RouteId::MoveLeader
        | RouteId::BeginBackup
        | RouteId::LeaveService
        | RouteId::RegisterStampKey
        | RouteId::RetireStampKey
        | RouteId::StampKeys
        | RouteId::DeclareNamespace
        | RouteId::Namespaces
        | RouteId::NamespaceStanding
        | RouteId::GovernCluster
        | RouteId::ClusterStanding
        | RouteId::CompareValues
        | RouteId::ManagedKeys
        | RouteId::RecordManagedKeys
        | RouteId::RecordManualChange
        | RouteId::Projection
        | RouteId::Publications
        | RouteId::RolloutState
        | RouteId::MoveRollout
        | RouteId::ObserveRollout
        | RouteId::ReportFailedDeploys
        | RouteId::PublishDeploy
        | RouteId::ReadDeploy
        | RouteId::WithdrawDeploy
        | RouteId::Follow
        | RouteId::ReleaseNamespace
        | RouteId::SubmitRequest
        | RouteId::PublishRequests
        | RouteId::PublishRequest
        | RouteId::ActOnRequest => unreachable!("the internal port is tested by its handshake"),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn every_route_denies_access_by_default() {
    let cluster = Cluster::running(Settings::nodes(1)).await;
    declare_apps(&cluster).await;
    publish(&cluster, &cluster.operator_client(0), "request-1", "colour", "\"blue\"").await;
    let unknown = confman_node::auth::api_keys::generate("test").expect("a random key");
    let mut checked = 0;
    for route in ROUTES.iter().filter(|route| route.port != Port::Internal) {
        let name = format!("{:?}", route.id);
        if matches!(route.id, RouteId::AdmitDeploy | RouteId::AdmitSecrets) {
            assert_eq!(send(&cluster, route, None).await.status, 401, "{name} needs a stamp");
            continue;
        }
        if route.access == Access::Open {
            assert_eq!(send(&cluster, route, None).await.status, 200, "{name} is open");
            continue;
        }
        for key in [None, Some(""), Some("nonsense"), Some(unknown.as_str())] {
            let response = send(&cluster, route, key).await;
            if route.protocol() == Protocol::Consul {
                assert_eq!(response.status, 403, "{name} with {key:?}");
                response.assert_field("X-Consul-Token");
                continue;
            }
            assert_eq!(response.status, 401, "{name} with {key:?}");
            assert!(response.header("www-authenticate").contains("X-API-Key"), "{name}");
            assert_eq!(response.problem().field.as_deref(), Some("X-API-Key"), "{name}");
        }
        let response = send(&cluster, route, Some(&cluster.stranger_key)).await;
        assert_eq!(
            response.status,
            status_without_role(route),
            "{name} without a role: {}",
            response.text
        );
        let expected = status_for_viewer(route);
        let response = send(&cluster, route, Some(&cluster.reader_key)).await;
        assert_eq!(response.status, expected, "{name} with a role: {}", response.text);
        checked += 1;
    }
    assert!(checked >= 7, "the table was walked");
}

#[tokio::test(flavor = "multi_thread")]
async fn deleted_key_file_revokes_key() {
    let cluster = Cluster::running(Settings::nodes(1)).await;
    let stranger = cluster.api(0).with_key(&cluster.stranger_key);
    assert_eq!(stranger.get("/whoami").await.json()["principal"], "key:stranger");
    std::fs::remove_file(cluster.path("keys").join("stranger")).expect("the key can be removed");
    stranger.get("/whoami").retry_until(401, "").await;
    let other = cluster.api(0).get("/whoami").await;
    assert_eq!(other.status, 200, "the other key still is");
}
