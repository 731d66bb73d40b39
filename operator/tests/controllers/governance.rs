//! A governance loosening waits until other admins approve it in the object's status.

use confman_api::internal::{Decision, RequestState};
use confman_crds::{ConfigNamespace, ConfigNamespaceStatus};
use confman_operator_testing::api::{ApiExt as _, has_condition};
use confman_operator_testing::wait::eventually;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;
use serde_json::json;

use crate::world::World;

/// Replaces the reviews of the pending change on `name` with stamped `decisions`.
pub(crate) async fn set_governance_reviews(world: &World, name: &str, decisions: &[(&str, Decision)]) {
    let waiting = world.wait_namespace(name, "GovernancePending").await;
    let (cluster_id, uid) = (world.cluster_id().await, waiting.uid().expect("it is stored"));
    let pending = waiting
        .status
        .and_then(|status| status.governance)
        .expect("it is shown");
    let stamper = &world.stamper;
    let reviews: Vec<_> = decisions
        .iter()
        .map(|(user, decision)| stamper.governance_review(&cluster_id, &uid, &pending, user, *decision))
        .collect();
    let patch = json!({"status": {"reviews": reviews}});
    let api = world.api::<ConfigNamespace>();
    let written = api.merge_status(name, &patch).await;
    written.expect("without admission it is stored");
}

async fn wait_status(world: &World, what: &str, predicate: impl Fn(&ConfigNamespaceStatus) -> bool) {
    let predicate = |object: &ConfigNamespace| object.status.as_ref().is_some_and(&predicate);
    world.api().wait_until("payments", what, predicate).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn loosening_applies_after_second_admin_approves() {
    let world = World::bootstrapped(1, json!({"rootAdmins": ["user:platform", "user:deputy"]})).await;
    world.declare_payments(json!({})).await;
    // A projection is a loosening, because anyone who can read ConfigMaps here could read the values.
    let projections = json!({"projections": [{"configMapName": "files", "format": "json"}]});
    world.change_namespace("payments", "platform", projections).await;
    let waiting = world.wait_namespace("payments", "GovernancePending").await;
    let status = waiting.status.clone().unwrap_or_default();
    let pending = status.governance.clone().expect("it is shown");
    assert_eq!(pending.requested_by, "user:platform");
    assert!(pending.loosens.contains("becomes viewer"), "{}", pending.loosens);
    assert!(
        !has_condition(&status.conditions, "Reconciling", "True"),
        "waiting for people is not work"
    );
    let maps = world.api::<ConfigMap>();
    assert!(maps.find("files").await.is_none());

    let (own, second_admin) = (("platform", Decision::Approve), ("deputy", Decision::Approve));
    set_governance_reviews(&world, "payments", &[own]).await;
    wait_status(&world, "the self-approval is rejected", |status| {
        status.refused_reviews.iter().any(|it| it.reason == "SelfApproval")
    })
    .await;
    set_governance_reviews(&world, "payments", &[own, second_admin]).await;
    let ready = world.wait_namespace("payments", "Ready").await;
    assert_eq!(ready.status.and_then(|status| status.governance), None);
    eventually("the projection is there", async || {
        let found = maps.find("files").await;
        found.ok_or("not yet")
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn namespaces_applied_together_are_declared_top_down() {
    let mut world = World::bootstrapped(1, json!({})).await;
    world.stop_operator().await;
    // Each has roles, so declaring a parent after its child would loosen the child's governance.
    for (name, path) in [
        ("payments", "/teams/payments"),
        ("cards", "/teams/payments/cards"),
        ("teams", "/teams"),
    ] {
        world.create_namespace(name, path, "platform").await;
    }
    world.restart_operator().await;
    for name in ["teams", "payments", "cards"] {
        world.wait_namespace(name, "Ready").await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn children_that_are_applied_first_need_no_second_admin() {
    let world = World::bootstrapped(1, json!({"rootAdmins": ["user:platform", "user:deputy"]})).await;
    for (name, path) in [
        ("cards", "/teams/payments/cards"),
        ("loans", "/teams/payments/loans"),
        ("payments", "/teams/payments"),
        ("teams", "/teams"),
    ] {
        world.create_namespace(name, path, "platform").await;
    }
    for name in ["teams", "payments", "cards", "loans"] {
        world.wait_namespace(name, "Ready").await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn parent_after_its_child_waits_for_a_second_admin() {
    let world = World::bootstrapped(1, json!({"rootAdmins": ["user:platform", "user:deputy"]})).await;
    world
        .declare_payments(json!({"roles": {"editor": ["user:ada"], "publisher": ["user:bob"]}}))
        .await;
    world.publish("first", "v1").await;
    world.create_namespace("teams", "/teams", "platform").await;
    world.wait_namespace("teams", "GovernancePending").await;
    assert_eq!(world.read("api-version").await, None);
    set_governance_reviews(&world, "teams", &[("deputy", Decision::Approve)]).await;
    world.wait_namespace("teams", "Ready").await;
    assert!(world.read("api-version").await.is_some(), "the parent's viewer reads");
}

/// Returns a world in which `teams` awaits a second admin, and `orders` and `eu` below it wait for `teams`. These two are
/// not retried for minutes, so only an event lets them go on within a test.
async fn tree_below_unapproved_parent() -> World {
    let world = World::bootstrapped(1, json!({"rootAdmins": ["user:platform", "user:deputy"]})).await;
    world
        .declare_payments(json!({"roles": {"editor": ["user:ada"], "publisher": ["user:bob"]}}))
        .await;
    world.publish("first", "v1").await;
    world.create_namespace("teams", "/teams", "platform").await;
    world.wait_namespace("teams", "GovernancePending").await;

    for (name, path) in [("eu", "/teams/orders/eu"), ("orders", "/teams/orders")] {
        world.create_namespace(name, path, "platform").await;
        world.wait_namespace_reason(name, "Ready", "AncestorNotDeclared").await;
    }
    world
}

#[tokio::test(flavor = "multi_thread")]
async fn approved_ancestor_wakes_each_level_below_it() {
    let world = Box::pin(tree_below_unapproved_parent()).await;
    set_governance_reviews(&world, "teams", &[("deputy", Decision::Approve)]).await;
    for name in ["teams", "orders", "eu"] {
        world.wait_namespace(name, "Ready").await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn deleted_ancestor_wakes_each_level_below_it() {
    let world = Box::pin(tree_below_unapproved_parent()).await;
    world.api::<ConfigNamespace>().must_delete("teams").await;
    for name in ["orders", "eu"] {
        world.wait_namespace(name, "Ready").await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn retracted_approval_does_not_complete_loosening() {
    let world = World::bootstrapped(1, json!({"rootAdmins": ["user:platform", "user:deputy"]})).await;
    let roles = |viewers: &[&str]| json!({"roles": {"admin": ["serviceaccount:git/sync"], "viewer": viewers}});
    world.declare_payments(roles(&["user:ada"])).await;
    // A change by a machine needs approvals from two people.
    let machine = "system:serviceaccount:git:sync";
    world
        .change_namespace("payments", machine, roles(&["user:ada", "user:mallory"]))
        .await;
    set_governance_reviews(&world, "payments", &[("deputy", Decision::Approve)]).await;
    wait_status(&world, "the first approval counts", |status| {
        status.governance.iter().any(|it| it.approved_by == ["user:deputy"])
    })
    .await;
    let decisions = [("platform", Decision::Approve), ("deputy", Decision::Reject)];
    set_governance_reviews(&world, "payments", &decisions).await;
    world.wait_namespace("payments", "Stalled").await;
    let known = world.node_namespaces().await;
    assert!(!format!("{known:?}").contains("mallory"));
}

#[tokio::test(flavor = "multi_thread")]
async fn adoption_with_loosening_waits_for_second_admin() {
    let world = World::bootstrapped(1, json!({"rootAdmins": ["user:platform", "user:deputy"]})).await;
    world.declare_payments(json!({})).await;
    world.api::<ConfigNamespace>().must_delete("payments").await;
    let client = world.operator_client().await;
    eventually("the path is free", async || {
        let known = client.list_namespaces().await.expect("the cluster answers");
        known.into_iter().find_map(|known| known.claim).map_or(Ok(()), Err)
    })
    .await;
    let projections = json!({"projections": [{"configMapName": "files", "format": "json"}]});
    world
        .create_namespace_with("heir", "/teams/payments", "platform", projections)
        .await;
    let waiting = world.wait_namespace("heir", "GovernancePending").await;
    assert_eq!(
        waiting.status.and_then(|status| status.keys),
        None,
        "it has not adopted the namespace yet"
    );
    set_governance_reviews(&world, "heir", &[("deputy", Decision::Approve)]).await;
    world.wait_namespace("heir", "Projected").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn deleting_object_withdraws_its_pending_creation() {
    let world = World::bootstrapped(1, json!({"rootAdmins": ["user:platform", "user:deputy"]})).await;
    let source = json!({"forge": "git", "repository": "acme/config", "repositoryId": 7, "branch": "main",
        "files": ["payments.yaml"]});
    let (api, client) = (world.api::<ConfigNamespace>(), world.operator_client().await);
    let mut requests = Vec::new();
    for (name, policy) in [("kept", "Retain"), ("removed", "Delete"), ("waiting", "Delete")] {
        let spec = json!({"deletionPolicy": policy, "workflow": {"pullRequests": source}});
        world
            .create_namespace_with(name, &format!("/{name}"), "platform", spec)
            .await;
        world.wait_namespace(name, "GovernancePending").await;
        let namespaces = client.list_namespaces().await.expect("the cluster answers");
        let created = namespaces.into_iter().find(|it| it.path.as_str() == format!("/{name}"));
        requests.extend(created.and_then(|created| created.governance_request));
    }
    api.must_delete("kept").await;
    api.must_delete("removed").await;
    eventually("the requests of the deleted objects are withdrawn", async || {
        let mut states = Vec::new();
        for id in &requests {
            let request = client.get_publish_request(id).await.expect("the cluster answers");
            states.extend(request.map(|request| request.state));
        }
        let expected = [
            RequestState::Withdrawn,
            RequestState::Withdrawn,
            RequestState::PendingReview,
        ];
        if states == expected { Ok(()) } else { Err(states) }
    })
    .await;
    let namespaces = client.list_namespaces().await.expect("the cluster answers");
    let paths: Vec<_> = namespaces.iter().map(|it| it.path.as_str()).collect();
    assert_eq!(paths, ["/", "/kept", "/waiting"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn repeated_approval_after_regaining_role_is_relayed() {
    let admins = json!({"rootAdmins": ["user:platform", "user:deputy"]});
    let world = World::bootstrapped(1, admins).await;
    let teams = |admins: &[&str]| json!({"roles": {"admin": admins}});
    world
        .create_namespace_with("teams", "/teams", "platform", teams(&["user:bob"]))
        .await;
    world.wait_namespace("teams", "Ready").await;
    let roles =
        |viewers: &[&str]| json!({"roles": {"admin": ["serviceaccount:git/sync", "user:cleo"], "viewer": viewers}});
    world.declare_payments(roles(&["user:ada"])).await;
    let machine = "system:serviceaccount:git:sync";
    world
        .change_namespace("payments", machine, roles(&["user:ada", "user:dan"]))
        .await;
    let approves = async |name: &str, count: usize| {
        set_governance_reviews(&world, "payments", &[(name, Decision::Approve)]).await;
        wait_status(&world, "the approval is recorded", |status| {
            status.governance.iter().any(|it| it.approved_by.len() == count)
        })
        .await;
    };
    approves("bob", 1).await;

    let wait_applied = async || {
        let is_ready = |object: &ConfigNamespace| {
            let status = object.status.clone().unwrap_or_default();
            status.observed_generation == object.metadata.generation
                && has_condition(&status.conditions, "Ready", "True")
        };
        world.api().wait_until("teams", "its spec is in force", is_ready).await;
    };
    world.change_namespace("teams", "platform", teams(&[])).await;
    wait_applied().await;
    approves("cleo", 2).await;
    world.change_namespace("teams", "platform", teams(&["user:bob"])).await;
    set_governance_reviews(&world, "teams", &[("deputy", Decision::Approve)]).await;
    wait_applied().await;

    set_governance_reviews(&world, "payments", &[("bob", Decision::Approve)]).await;
    wait_status(&world, "the change is in force", |status| status.governance.is_none()).await;
}
