//! Calls each method of the operator's client. The signatures in the bodies come from the published test vectors.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::cluster::ClusterGovernance;
use confman_core::delegation::Delegations;
use confman_core::identity::Identity;
use confman_core::ids::ClusterId;
use confman_core::namespace::{Claim, Workflow};
use confman_core::proposal::{
    DeclareNamespace, GovernCluster, RegisterStampKey, ReleaseNamespace, RetireStampKey, SubmitRequest, WithdrawCause,
    WithdrawRequest,
};
use confman_core::publish_request::{Operation, RequestSpec, RequestState};
use confman_core::stamp::{KeyRetirementStatement, Signed, StampKeyStatement, Statement};
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::{sample_key, sample_request, settings};
use crate::client::OperatorClient;
use crate::cluster::{MembershipBody, TransferBody};
use crate::internal::InitialiseRequest;
use crate::projection::{CompareRequest, ProjectionFormat, ProjectionQuery};
use crate::routes::RouteId;

const STAMPS: &str = include_str!("../../../testdata/stamp-vectors.json");

/// Calls the client method of an internal route. Returns `false` for any other route.
#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "the test fails for a route that has no arm"
)]
pub(super) async fn call_route(client: &OperatorClient, id: RouteId) -> bool {
    match id {
        RouteId::InternalStatus => drop(client.get_status().await),
        RouteId::Initialise => drop(client.initialise(&initialise()).await),
        RouteId::ChangeMembers => {
            let add = Some("confman-3.confman:8445".to_owned());
            drop(client.change_membership(&MembershipBody { add, remove: None }).await);
        }
        RouteId::MoveLeader => drop(client.transfer_leader(&TransferBody { to: None }).await),
        RouteId::BeginBackup => drop(client.begin_backup().await),
        RouteId::LeaveService => drop(client.leave_service().await),
        RouteId::RegisterStampKey => drop(client.register_stamp_key(&RegisterStampKey { key: signed() }).await),
        RouteId::RetireStampKey => drop(client.retire_stamp_key(&retirement()).await),
        RouteId::StampKeys => drop(client.list_stamp_keys().await),
        RouteId::DeclareNamespace => drop(client.declare_namespace(&declaration()).await),
        RouteId::Namespaces => drop(client.list_namespaces().await),
        RouteId::GovernCluster => drop(client.set_governance(&governance()).await),
        RouteId::ClusterStanding => drop(client.get_governance_status().await),
        RouteId::NamespaceStanding => drop(client.get_namespace_status(&sample_key().0).await),
        RouteId::CompareValues => {
            let (namespace, expected) = (sample_key().0, BTreeMap::new());
            drop(client.compare_values(&CompareRequest { namespace, expected }).await);
        }
        RouteId::ManagedKeys => drop(client.list_managed_keys(&sample_key().0).await),
        RouteId::RecordManagedKeys => {
            let record = serde_json::json!({"namespace": "/apps", "set": "shop", "keys": []});
            let command = serde_json::from_value(serde_json::json!({"record": record, "replaces": []}));
            drop(client.record_managed_keys(&command.expect("a command")).await);
        }
        RouteId::RecordManualChange => {
            let change = serde_json::json!({"kubernetesNamespace": "shop", "owner": "shop", "configMap": "web",
                "action": "paused", "seenAt": "2026-03-01T12:00:00.000Z", "keys": []});
            let command = serde_json::from_value(change);
            drop(client.record_manual_change(&command.expect("a command")).await);
        }
        RouteId::Projection => {
            let query = ProjectionQuery {
                namespace: sample_key().0,
                format: ProjectionFormat::Json,
                effective: true,
                folder: None,
            };
            drop(client.get_projection(&query).await);
        }
        RouteId::RolloutState => drop(client.get_rollout(&sample_key().0).await),
        RouteId::MoveRollout => {
            let command = serde_json::json!({"namespace": "/apps", "revision": 1, "step": "start"});
            let command = serde_json::from_value(command).expect("a command");
            drop(client.move_rollout(&command).await);
        }
        RouteId::ReportFailedDeploys => drop(client.report_failed_deploys(&[]).await),
        RouteId::PublishDeploy => drop(client.publish_deploy(&super::sample_deploy()).await),
        RouteId::ReadDeploy => drop(client.get_deploy(&sample_key().0, "000000000001").await),
        RouteId::WithdrawDeploy => drop(
            client
                .withdraw_deploy(&sample_key().0, "000000000001", "replaced")
                .await,
        ),
        RouteId::ObserveRollout => {
            let seen =
                serde_json::json!({"at": "2026-01-01T00:00:00.000Z", "revision": 1, "workloads": [], "checks": []});
            let seen = serde_json::from_value(seen).expect("an observation");
            drop(client.report_observation(&sample_key().0, &seen).await);
        }
        RouteId::Publications => drop(client.list_publications(&sample_key().0, true, 0, 9).await),
        RouteId::Follow => drop(client.watch(None).next().await),
        RouteId::ReleaseNamespace => {
            let (path, claim) = (sample_key().0, claim());
            drop(
                client
                    .release_namespace(&ReleaseNamespace {
                        path,
                        claim,
                        grace: None,
                    })
                    .await,
            );
        }
        RouteId::SubmitRequest => drop(client.submit(&submission()).await),
        RouteId::PublishRequests => drop(client.list_publish_requests(RequestState::PendingReview).await),
        RouteId::PublishRequest => drop(client.get_publish_request(&sample_request().0).await),
        RouteId::ActOnRequest => {
            let (request_id, cause) = (sample_request().0, WithdrawCause::ObjectDeleted);
            drop(client.withdraw(&WithdrawRequest { request_id, cause }).await);
        }
        _ => return false,
    }
    true
}

/// Returns the test vector's stamp for the statement type `S`.
fn signed<S: Statement + DeserializeOwned>() -> Signed<S> {
    let vectors: Value = serde_json::from_str(STAMPS).expect("JSON");
    let mut stamps = vectors["stamps"].as_array().into_iter().flatten();
    let stamp = stamps.find(|stamp| stamp["kind"] == S::KIND).expect("one of the kind");
    serde_json::from_value(stamp["signed"].clone()).expect("a stamp")
}

fn retirement() -> RetireStampKey {
    let stamp: Signed<StampKeyStatement> = signed();
    let statement = KeyRetirementStatement {
        cluster_id: stamp.statement.cluster_id,
        key_id: stamp.statement.key.key_id,
    };
    let order = Signed {
        statement,
        key_id: stamp.key_id,
        signature: stamp.signature,
    };
    RetireStampKey { order }
}

fn initialise() -> InitialiseRequest {
    let stamp: Signed<StampKeyStatement> = signed();
    InitialiseRequest {
        token: "once".to_owned(),
        cluster_id: ClusterId::parse("7f1d1f7e-0000-4000-8000-000000000001").expect("an id"),
        kubernetes_namespace: "confman".to_owned(),
        name: "confman".to_owned(),
        members: vec!["confman-0:9444".to_owned()],
        root_admins: Vec::new(),
        workflow: Workflow::REVIEWED,
        history_retention: None,
        stamp_key: stamp.statement.key,
        identity: Identity::default(),
        delegations: Delegations::default(),
    }
}

fn governance() -> GovernCluster {
    GovernCluster {
        governance: ClusterGovernance {
            root_admins: BTreeSet::new(),
            identity: Identity::default(),
            delegations: Delegations::default(),
        },
        stamp: signed(),
        is_immediate: false,
    }
}

fn claim() -> Claim {
    Claim {
        kubernetes_namespace: "confman".to_owned(),
        name: "payments".to_owned(),
        uid: "0f8fad5b-d9cb-469f-a165-70867728950e".to_owned(),
    }
}

fn declaration() -> DeclareNamespace {
    DeclareNamespace {
        claim: claim(),
        path: sample_key().0,
        settings: settings(),
        governance: signed(),
    }
}

fn submission() -> SubmitRequest {
    let spec = RequestSpec {
        namespace_ref: "payments".to_owned(),
        key: sample_key().1,
        operation: Operation::Delete,
        value: None,
        expected_version: None,
        reason: None,
        on_behalf_of: BTreeSet::new(),
        to_version: None,
        draft: None,
        more: Vec::new(),
        options: crate::publish_request::PublishingOptions::default(),
        expected_revision: None,
        amends: None,
        reverts: None,
    };
    SubmitRequest {
        request_id: sample_request().0,
        spec,
        requester: signed(),
        verdict: None,
    }
}
