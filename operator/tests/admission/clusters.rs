//! Changes to a cluster's root admins, identity and delegations are stamped, like the governance of a namespace.

use confman_api::stamp::{GovernanceStatement, Signed};
use confman_crds::{ConfmanCluster, GOVERNANCE_STAMP_ANNOTATION};
use confman_operator_testing::api::ApiExt as _;
use confman_operator_testing::world::{DIGEST, World, assert_denied, review_json};
use confman_translate as translate;
use kube::ResourceExt as _;
use kube::api::PostParams;
use serde_json::{Value, json};

const NAME: &str = "demo";

fn governance_stamp(object: &ConfmanCluster) -> Signed<GovernanceStatement> {
    serde_json::from_str(&object.annotations()[GOVERNANCE_STAMP_ANNOTATION]).expect("a stamp")
}

async fn patch_spec(world: &World, user: &str, spec: Value) -> kube::Result<ConfmanCluster> {
    let patch = json!({ "spec": spec });
    let api = world.api::<ConfmanCluster>(user).await;
    api.merge(NAME, &patch).await
}

#[tokio::test(flavor = "multi_thread")]
async fn cluster_governance_change_is_stamped_and_stamp_persists() {
    let world = World::new().await;
    let api = world.api::<ConfmanCluster>("platform").await;
    let created = api.must_get(NAME).await;
    assert!(
        !created.annotations().contains_key(GOVERNANCE_STAMP_ANNOTATION),
        "it begins without"
    );
    let delegations = json!({"delegations": [{"kubernetesNamespace": "payments", "paths": ["/teams/payments"]}]});
    let changed = patch_spec(&world, "platform", delegations)
        .await
        .expect("platform governs");
    let first = governance_stamp(&changed);
    world.must_sign("confmanclusters", NAME, &first).await;
    let statement = &first.statement;
    assert_eq!(
        (statement.user.username.as_str(), statement.previous),
        ("platform", None)
    );
    assert_eq!(Some(statement.cluster_id.to_string()), changed.uid());
    let governance = translate::cluster_governance(&changed.spec).expect("it is valid");
    assert_eq!(statement.governance_digest, governance.digest());

    // The stored stamp is kept if an update omits, forges or repeats it.
    let mut bare = changed.clone();
    bare.metadata.annotations = None;
    bare.spec.image = "localhost/confman-node:next".to_owned();
    let replaced = api.replace(NAME, &PostParams::default(), &bare).await;
    assert_eq!(governance_stamp(&replaced.expect("it can be replaced")), first);
    let forged = json!({"metadata": {"annotations": {GOVERNANCE_STAMP_ANNOTATION: "{}"}}});
    let patched = api.merge(NAME, &forged).await;
    assert_eq!(governance_stamp(&patched.expect("what is forged is not stored")), first);
    let admins = json!({"rootAdmins": ["user:platform", "user:admin"]});
    let second = governance_stamp(&patch_spec(&world, "admin", admins).await.expect("admin governs"));
    assert_eq!(second.statement.user.username, "admin");
    assert_ne!(second.statement.governance_digest, first.statement.governance_digest);
}

#[tokio::test(flavor = "multi_thread")]
async fn cluster_governance_requires_govern_verb_and_valid_fields() {
    let world = World::new().await;
    world.grant_write_access("dan").await;
    let delegated = |path: &str| json!({"delegations": [{"kubernetesNamespace": "dans", "paths": [path]}]});
    for spec in [
        json!({"rootAdmins": ["user:dan"]}),
        json!({"identity": {"aliases": {"user:dan": "user:platform"}}}),
        delegated("/"),
        json!({"auth": {"apiKeysSecretRef": {"name": "keys-of-dan"}}}),
    ] {
        assert_denied(patch_spec(&world, "dan", spec).await, "dan may not change");
    }
    for (spec, named) in [
        (json!({"rootAdmins": []}), "spec.rootAdmins"),
        (
            json!({"identity": {"forges": [{"name": "git", "type": "gitea", "url": "http://git.example"}]}}),
            "spec.identity.forges[0].url",
        ),
        (
            json!({"defaults": {"workflow": {"approvers": [{"keys": ["*"], "subjects": ["group:dba"]}]}}}),
            "set them in spec.workflow of a ConfigNamespace",
        ),
        (json!({"rootAdmins": ["dan"]}), "spec.rootAdmins[0]"),
        (delegated("teams"), "spec.delegations[0].paths[0]"),
        (
            json!({"delegations": [{"kubernetesNamespace": "dans", "paths": []}]}),
            "spec.delegations[0].paths",
        ),
    ] {
        assert_denied(patch_spec(&world, "platform", spec).await, named);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn approval_of_cluster_loosening_is_stamped() {
    let (signed_for, own) = approve_cluster_loosening(&World::new().await).await;
    assert_eq!(signed_for, own);
}

#[tokio::test(flavor = "multi_thread")]
async fn approval_in_adopted_cluster_binds_original_object_uid() {
    let (world, first) = (World::empty().await, uuid::Uuid::new_v4().to_string());
    let spec = json!({"replicas": 1, "image": "localhost/confman-node:dev", "rootAdmins": ["user:platform"],
        "adoptClusterId": format!("{first}-2")});
    let created = world.create("platform", "confmanclusters", NAME, spec).await;
    created.expect("platform may make clusters");
    let (signed_for, _) = approve_cluster_loosening(&world).await;
    assert_eq!(signed_for, first);
}

/// Tries to approve a cluster loosening as unauthorized users, then as admin. Returns the UID in the review stamp and
/// the object's UID.
async fn approve_cluster_loosening(world: &World) -> (String, String) {
    let operator = world.operator_api::<ConfmanCluster>().await;
    let pending = json!({"status": {"governance": {"requestId": "pr-7", "digest": DIGEST, "requestedBy": "user:platform",
        "loosens": "user:dan becomes admin of /"}}});
    let result = operator.merge_status(NAME, &pending).await;
    result.expect("the operator may");
    let approve = async |user: &str| {
        let api = world.api::<ConfmanCluster>(user).await;
        api.add_review(NAME, review_json(user, &json!({}))).await
    };
    assert_denied(approve("platform").await, "nobody reviews their own request");
    world.grant_write_access("dan").await;
    assert_denied(approve("dan").await, "dan may not govern");
    let approved = approve("admin").await.expect("admin governs too");
    let review = &approved.status.expect("a status").reviews[0];
    let signed =
        translate::to_signed_review(review, review.stamp.as_ref().expect("it is stamped")).expect("a statement");
    world.must_sign("confmanclusters", NAME, &signed).await;
    (signed.statement.object_uid, approved.metadata.uid.unwrap_or_default())
}

#[tokio::test(flavor = "multi_thread")]
async fn exported_cluster_is_recreated_without_stamp() {
    let world = World::new().await;
    let admins = json!({"rootAdmins": ["user:platform", "user:admin"]});
    let exported = patch_spec(&world, "platform", admins).await.expect("platform governs");
    let copy = json!({"metadata": {"name": "copy", "annotations": exported.annotations()}, "spec": exported.spec});
    let created = world.api::<ConfmanCluster>("admin").await.must_create(copy).await;
    assert!(!created.annotations().contains_key(GOVERNANCE_STAMP_ANNOTATION));
}

#[tokio::test(flavor = "multi_thread")]
async fn cluster_with_single_human_admin_warns() {
    let world = World::new().await;
    let warnings = async |name: &str, second: &str| {
        let cluster = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfmanCluster", "metadata": {"name": name},
            "spec": {"replicas": 1, "rootAdmins": ["user:ada", second]}});
        world
            .create_with_warnings("platform", "confmanclusters", cluster.to_string())
            .await
    };
    let warning = warnings("alone", "user:kubernetes-admin").await;
    assert!(warning.contains("user:kubernetes-admin is not a person"), "{warning}");
    assert_eq!(warnings("pair", "user:bob").await, "");
}

#[tokio::test(flavor = "multi_thread")]
async fn restore_warns_of_a_returning_owner_or_unproven_admins() {
    let world = World::new().await;
    for (name, second, expected) in [
        ("alone", "key:ops", "the restore brings them back"),
        ("pair", "user:bob", "and three days"),
    ] {
        let spec = json!({"replicas": 1, "rootAdmins": ["user:ada", second],
            "restoreFrom": {"source": {"url": "s3://backups/confman"}}});
        let cluster = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfmanCluster",
            "metadata": {"name": name}, "spec": spec});
        let warnings = world
            .create_with_warnings("platform", "confmanclusters", cluster.to_string())
            .await;
        assert!(warnings.contains(expected), "{warnings}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn generated_session_name_is_denied_as_owner_only_of_a_new_cluster() {
    let world = World::new().await;
    let owner = "user:kubernetes/arn:aws:sts::1:assumed-role/Dev/botocore-session-1798900000";
    let new = json!({"replicas": 1, "owner": owner});
    let created = world.create("platform", "confmanclusters", "new", new).await;
    assert_denied(created, "set role_session_name");

    let existing = json!({"replicas": 1, "owner": owner, "adoptClusterId": uuid::Uuid::new_v4().to_string()});
    let adopted = world.create("platform", "confmanclusters", "old", existing).await;
    adopted.expect("an existing cluster keeps its owner");
    let api = world.api::<ConfmanCluster>("platform").await;
    let edit = json!({"spec": {"identity": {"preset": "EKS"}}});
    api.merge("old", &edit).await.expect("its spec can change");
}

#[tokio::test(flavor = "multi_thread")]
async fn stamp_carries_200_groups() {
    let world = World::new().await;
    let mut groups: Vec<_> = (0..200)
        .map(|number| format!("8f14e45f-ceea-467f-a0e6-{number:012}"))
        .collect();
    groups.push("system:masters".to_owned());
    let mut config = confman_operator_testing::kubernetes::config("admin").await;
    config.auth_info.impersonate = Some("eve".to_owned());
    config.auth_info.impersonate_groups = Some(groups);
    let client = kube::Client::try_from(config).expect("a client");
    let api = kube::Api::<ConfmanCluster>::namespaced(client, &world.namespace);
    let change = json!({"spec": {"rootAdmins": ["user:platform", "user:eve"]}});
    let changed = api.merge(NAME, &change).await.expect("200 groups fit");
    assert_eq!(governance_stamp(&changed).statement.user.groups.len(), 200);
}

#[tokio::test(flavor = "multi_thread")]
async fn owner_can_only_be_removed_after_bootstrap() {
    let world = World::new().await;
    let cluster = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfmanCluster", "metadata": {"name": "owned"},
        "spec": {"replicas": 1, "owner": "user:kubernetes-admin"}});
    let warnings = world
        .create_with_warnings("platform", "confmanclusters", cluster.to_string())
        .await;
    assert_eq!(warnings, "");
    let api = world.api::<ConfmanCluster>("platform").await;
    let status = json!({"status": {"clusterId": api.must_get("owned").await.uid()}});
    let operator = world.operator_api::<ConfmanCluster>().await;
    operator.merge_status("owned", &status).await.expect("the operator may");

    let patch = async |spec: Value| api.merge("owned", &json!({ "spec": spec })).await;
    assert_denied(patch(json!({"owner": "user:ada"})).await, "cannot be added or changed");
    assert_denied(patch(json!({"owner": null})).await, "name at least one admin");
    let added = patch(json!({"rootAdmins": ["user:ada", "user:bob"]})).await;
    let before = governance_stamp(&added.expect("admins can be added")).statement;
    assert_denied(patch(json!({"rootAdmins": null})).await, "review is on for good");
    for too_few in [["key:ci", "user:ada"], ["user:minikube-user", "user:ada"]] {
        assert_denied(patch(json!({"rootAdmins": too_few})).await, "enable-review");
    }
    let removed = patch(json!({"owner": null})).await;
    let after = governance_stamp(&removed.expect("the owner can be removed")).statement;
    assert_ne!(before.governance_digest, after.governance_digest);
    assert_denied(
        patch(json!({"owner": "user:kubernetes-admin"})).await,
        "cannot be added or changed",
    );
}
