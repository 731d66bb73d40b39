//! Governance stamps on a `ConfigNamespace`: admission records who set its roles and workflow, and the stamp survives
//! unrelated updates.

use confman_api::digest::Digest;
use confman_api::stamp::{GovernanceStatement, Signed, stamp_digest};
use confman_crds::{ConfigNamespace, ConfmanCluster, GOVERNANCE_STAMP_ANNOTATION};
use confman_operator_testing::api::ApiExt as _;
use confman_operator_testing::service::WITHOUT_POLICIES;
use confman_operator_testing::wait::{ensure, eventually};
use confman_operator_testing::world::{DIGEST, World, assert_denied, expect_denial, review_json};
use kube::ResourceExt as _;
use kube::api::{Patch, PatchParams, PostParams};
use serde_json::json;

const NAME: &str = "payments";

fn governance_stamp(object: &ConfigNamespace) -> Signed<GovernanceStatement> {
    let annotations = object.metadata.annotations.as_ref().expect("it has annotations");
    serde_json::from_str(&annotations[GOVERNANCE_STAMP_ANNOTATION]).expect("a stamp")
}

#[tokio::test(flavor = "multi_thread")]
async fn namespace_creator_is_stamped_and_stamp_persists() {
    let world = World::new().await;
    let api = world.api::<ConfigNamespace>("platform").await;
    let created = api.must_get(NAME).await;
    let first = governance_stamp(&created);
    world.must_sign("confignamespaces", NAME, &first).await;
    assert_eq!(first.statement.user.username, "platform");
    assert_eq!(first.statement.previous, None);
    let mut bare = created.clone();
    bare.metadata.annotations = None;
    bare.spec.description = Some("only words".to_owned());
    let replaced = api
        .replace(NAME, &PostParams::default(), &bare)
        .await
        .expect("it can be replaced");
    assert_eq!(governance_stamp(&replaced), first);
    let forged = json!({"metadata": {"annotations": {GOVERNANCE_STAMP_ANNOTATION: "{}"}}});
    let patched = api.merge(NAME, &forged).await;
    assert_eq!(governance_stamp(&patched.expect("what is forged is not stored")), first);
}

#[tokio::test(flavor = "multi_thread")]
async fn governance_change_gets_stamp_chained_to_applied_one() {
    let world = World::new().await;
    let api = world.api::<ConfigNamespace>("platform").await;
    let first = governance_stamp(&api.must_get(NAME).await);
    let operator = world.operator_api::<ConfigNamespace>().await;
    let signed = world.must_sign("confignamespaces", NAME, &first).await;
    let applied =
        json!({"status": {"governanceStamp": stamp_digest(&first), "signedGovernanceStamp": stamp_digest(&signed)}});
    operator.merge_status(NAME, &applied).await.expect("the operator may");
    let change = json!({"spec": {"workflow": {"minApprovers": 2}}});
    let admin = world.api::<ConfigNamespace>("admin").await;
    let changed = admin.merge(NAME, &change).await.expect("admin may");
    let second = governance_stamp(&changed);
    world.must_sign("confignamespaces", NAME, &second).await;
    assert_eq!(second.statement.user.username, "admin");
    let previous: Option<Digest> = second.statement.previous;
    assert_eq!(previous, Some(stamp_digest(&signed)));
}

#[tokio::test(flavor = "multi_thread")]
async fn edit_made_while_previous_edit_is_applied_is_chained_to_it() {
    let edited = Box::pin(eventually("the status arrives in time", async || {
        let world = World::new().await;
        let api = world.api::<ConfigNamespace>("platform").await;
        let operator = world.operator_api::<ConfigNamespace>().await;
        let status = |generation: i64, stamp: Digest| {
            let status = json!({"observedGeneration": generation, "signedGovernanceStamp": stamp});
            json!({"status": status})
        };
        let approvers = |count: u32| json!({"spec": {"workflow": {"minApprovers": count}}});
        let first = status(1, Digest::of(b"first"));
        operator.merge_status(NAME, &first).await.expect("the operator may");
        api.merge(NAME, &approvers(2)).await.expect("platform may");

        let (edit, applied) = (approvers(3), status(2, Digest::of(b"second")));
        let started = std::time::Instant::now();
        let report_late = async {
            tokio::time::sleep(std::time::Duration::from_millis(300)).await;
            let reported = operator.merge_status(NAME, &applied).await;
            reported.map(|_| started.elapsed())
        };
        let (edited, reported) = tokio::join!(api.merge(NAME, &edit), report_late);
        let delay = reported.expect("the operator may");
        // Admission waits three seconds, so a later status proves nothing.
        ensure(delay.as_secs() < 3, delay).map(|()| edited)
    }))
    .await;
    let stamp = governance_stamp(&edited.expect("platform may"));
    assert_eq!(stamp.statement.previous, Some(Digest::of(b"second")));
}

#[tokio::test(flavor = "multi_thread")]
async fn again_annotation_restamps_for_governing_user() {
    let world = World::new().await;
    let again = json!({"metadata": {"annotations": {GOVERNANCE_STAMP_ANNOTATION: "again"}}});
    let api = world.api::<ConfigNamespace>("platform").await;
    let first = governance_stamp(&api.must_get(NAME).await);
    let admin = world.api::<ConfigNamespace>("admin").await;
    let fresh = admin.merge(NAME, &again).await;
    let fresh = governance_stamp(&fresh.expect("admin may"));
    world.must_sign("confignamespaces", NAME, &fresh).await;
    assert_eq!(fresh.statement.user.username, "admin");
    assert_eq!(fresh.statement.governance_digest, first.statement.governance_digest);
    world.grant_write_access("dan").await;
    let dan = world.api::<ConfigNamespace>("dan").await;
    assert_denied(dan.merge(NAME, &again).await, "dan may not govern");
}

/// Stores the namespace with `annotation` as its stamp while admission is off, then waits until admission is on again.
async fn store_without_admission(annotation: &str) -> World {
    let world = World::without_webhook().await;
    world.label(WITHOUT_POLICIES, json!("true")).await;
    world.create_cluster().await;
    let manifest = |name: &str| {
        let metadata = json!({"name": name, "annotations": {GOVERNANCE_STAMP_ANNOTATION: annotation}});
        json!({"metadata": metadata, "spec": World::payments_spec()}).to_string()
    };
    // The API server sees namespace labels with a delay. Probe with a dry run, which stores nothing if it comes too
    // early.
    let is_stamped = async |expected: bool| {
        let dry_run = world.post("platform", "confignamespaces", manifest("probe"), "dryRun=All");
        let dry_run = dry_run.await.map_err(|error| error.to_string())?;
        let found = &dry_run["metadata"]["annotations"][GOVERNANCE_STAMP_ANNOTATION];
        ensure((found != annotation) == expected, found.to_string())
    };
    eventually("the policies are off", async || is_stamped(false).await).await;
    let created = world.post("platform", "confignamespaces", manifest(NAME), "").await;
    created.expect("nothing checks it");
    world.enable_webhook().await;
    eventually("the webhook is called", async || is_stamped(true).await).await;
    world
}

#[tokio::test(flavor = "multi_thread")]
async fn unstamped_namespace_is_stamped_by_annotating_it() {
    for (stored, written) in [("mine", json!("again")), ("again", json!(null))] {
        let world = store_without_admission(stored).await;
        let api = world.api::<ConfigNamespace>("platform").await;
        let label = json!({"metadata": {"labels": {"team": "payments"}}});
        let labelled = api.merge(NAME, &label).await.expect("platform may");
        assert_eq!(
            labelled.annotations()[GOVERNANCE_STAMP_ANNOTATION],
            stored,
            "a label stamps nothing"
        );
        let patch = json!({"metadata": {"annotations": {GOVERNANCE_STAMP_ANNOTATION: written}}});
        let stamped = governance_stamp(&api.merge(NAME, &patch).await.expect("platform may"));
        world.must_sign("confignamespaces", NAME, &stamped).await;
        assert_eq!(stamped.statement.user.username, "platform");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn stamp_for_deleted_cluster_is_replaced() {
    let world = World::new().await;
    let api = world.api::<ConfigNamespace>("platform").await;
    let first = governance_stamp(&api.must_get(NAME).await);
    let clusters = world.api::<ConfmanCluster>("admin").await;
    clusters.must_delete("demo").await;
    world.create_cluster().await;
    let description = json!({"spec": {"description": "only words"}});
    let written = api.merge(NAME, &description).await;
    let second = governance_stamp(&written.expect("platform may"));
    assert_ne!(second.statement.cluster_id, first.statement.cluster_id);
    world.must_sign("confignamespaces", NAME, &second).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn cluster_auth_settings_require_govern_verb() {
    let world = World::new().await;
    world.grant_write_access("dan").await;
    let dan = world.api::<ConfmanCluster>("dan").await;
    for (change, reason) in [
        (
            json!({"auth": {"apiKeysSecretRef": {"name": "dans-keys"}}}),
            "dan may not change auth",
        ),
        (
            json!({"defaults": {"workflow": {"requireApproval": false}}}),
            "dan may not change auth, rootAdmins, owner, identity, delegations, defaults or restoreFrom",
        ),
        (
            json!({"restoreFrom": {"source": {"url": "s3://backups/of-dan"}}}),
            "dan may not change auth",
        ),
    ] {
        let patch = json!({"spec": change});
        assert_denied(dan.merge("demo", &patch).await, reason);
    }
    let image = json!({"spec": {"image": "localhost/confman-node:next"}});
    dan.merge("demo", &image).await.expect("that is not governance");
    let auth = json!({"spec": {"auth": {"apiKeysSecretRef": {"name": "keys"}}}});
    let platform = world.api::<ConfmanCluster>("platform").await;
    platform.merge("demo", &auth).await.expect("platform governs");
}

#[tokio::test(flavor = "multi_thread")]
async fn namespace_governance_fields_require_govern_verb() {
    let world = World::new().await;
    let result = world
        .create("ada", "confignamespaces", "adas", World::payments_spec())
        .await;
    assert_denied(result, "ada");
    world.grant_write_access("dan").await;
    let mut spec = World::payments_spec();
    spec["path"] = json!("/teams/dans");
    let result = world.create("dan", "confignamespaces", "dans", spec).await;
    assert_denied(result, "dan may not govern config namespace dans");
    let api = world.api::<ConfigNamespace>("dan").await;
    for change in [
        json!({"roles": {"admin": ["user:dan"]}}),
        json!({"roles": null}),
        json!({"workflow": {"requireApproval": false}}),
        json!({"inherit": false}),
        json!({"webhooks": [{"name": "chat", "url": "https://chat.example.com", "secretRef": {"name": "chat"}}]}),
        json!({"projections": [{"configMapName": "payments", "format": "json"}]}),
    ] {
        assert_denied(api.merge(NAME, &json!({"spec": change})).await, "dan may not govern");
    }
    api.merge(NAME, &json!({"spec": {"displayName": "Payments"}}))
        .await
        .expect("a name for people governs nothing");
}

#[tokio::test(flavor = "multi_thread")]
async fn dry_run_governance_stamp_is_not_signed() {
    let world = World::new().await;
    let api = world.api::<ConfigNamespace>("platform").await;
    let first = governance_stamp(&api.must_get(NAME).await);
    let change = Patch::Merge(json!({"spec": {"workflow": {"minApprovers": 2}}}));
    let params = PatchParams {
        dry_run: true,
        ..PatchParams::default()
    };
    let shown = api.patch(NAME, &params, &change).await.expect("it is shown");
    let result = world.sign("confignamespaces", NAME, &governance_stamp(&shown)).await;
    result.expect_err("a dry run is not signed");
    assert_eq!(governance_stamp(&api.must_get(NAME).await), first);
}

fn webhook(url: &str) -> serde_json::Value {
    json!({"name": "deploy", "url": url, "secretRef": {"name": "hook"}})
}

#[tokio::test(flavor = "multi_thread")]
async fn invalid_config_namespace_error_names_field() {
    let world = World::new().await;
    for (field, value, named) in [
        ("path", json!("teams"), "spec.path"),
        ("path", json!("/Teams"), "spec.path"),
        ("roles", json!({"editor": ["ada"]}), "spec.roles.editor[0]"),
        ("workflow", json!({"minApprovers": 17}), "spec.workflow.minApprovers"),
        (
            "clusterRef",
            json!({"name": "nowhere"}),
            "spec.clusterRef.name: there is no ConfmanCluster nowhere",
        ),
        ("workflow", json!({"publish": "auto"}), "spec.workflow.publish"),
        ("workflow", json!({"channels": ["mail"]}), "spec.workflow.channels[0]"),
        ("schema", json!({}), "exactly one of inline, ref and configMapRef"),
        ("schema", json!({"inline": "type: object"}), "spec.schema.inline"),
        (
            "schema",
            json!({"ref": {"path": "/teams", "revision": 0}}),
            "spec.schema.ref.revision",
        ),
        (
            "historyRetention",
            json!({"versions": 1, "days": 1}),
            "spec.historyRetention.versions",
        ),
        (
            "projections",
            json!([{"configMapName": "No", "format": "json"}]),
            "spec.projections[0].configMapName",
        ),
        (
            "projections",
            json!([{"configMapName": "no", "format": "xml"}]),
            "spec.projections[0].format",
        ),
        (
            "projections",
            json!([{"configMapName": "a", "format": "json"}, {"configMapName": "a", "format": "keys"}]),
            "spec.projections[1]",
        ),
        (
            "webhooks",
            json!([webhook("http://hooks.example.org/")]),
            "spec.webhooks[0].url",
        ),
        (
            "webhooks",
            json!([webhook("https://127.0.0.1:80/")]),
            "spec.webhooks[0].url",
        ),
    ] {
        let mut spec = World::payments_spec();
        spec[field] = value;
        let message = expect_denial(world.create("platform", "confignamespaces", "wrong", spec).await);
        assert!(message.contains(named), "{field}: {message}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn only_operator_writes_namespace_and_cluster_status() {
    let world = World::new().await;
    world.grant_write_access("dan").await;
    let forged_status = json!({"status": {"governanceStamp": format!("sha256:{}", "b".repeat(64))}});
    let api = world.api::<ConfigNamespace>("dan").await;
    let result = api.merge_status(NAME, &forged_status).await;
    assert_denied(result, "this status is written by the operator");
    let forged_status = json!({"status": {"clusterId": "another"}});
    let api = world.api::<ConfmanCluster>("dan").await;
    let result = api.merge_status("demo", &forged_status).await;
    assert_denied(result, "this status is written by the operator");
}

#[tokio::test(flavor = "multi_thread")]
async fn approval_of_namespace_loosening_is_stamped() {
    let world = World::new().await;
    let operator = world.operator_api::<ConfigNamespace>().await;
    let approve = async |user: &str, overrides: serde_json::Value| {
        let api = world.api::<ConfigNamespace>(user).await;
        api.add_review(NAME, review_json(user, &overrides)).await
    };
    let result = approve("admin", json!({})).await;
    assert_denied(result, "no governance change is pending review");
    let pending = json!({"status": {"governance": {"requestId": "pr-7", "digest": DIGEST, "requestedBy": "user:platform",
        "loosens": "fewer approvers"}}});
    let result = operator.merge_status(NAME, &pending).await;
    result.expect("the operator may");
    for (user, overrides, expected) in [
        ("platform", json!({}), "nobody reviews their own request"),
        ("admin", json!({"reviewer": "platform"}), "only in your own name, admin"),
        (
            "admin",
            json!({"reviewedDigest": format!("sha256:{}", "b".repeat(64))}),
            "the pending change has",
        ),
        ("admin", json!({"decision": "Withdraw"}), "approved or rejected"),
        (
            "admin",
            json!({"comment": "ü".repeat(1_500)}),
            "comment: it has 3000 bytes, the limit is 2048",
        ),
    ] {
        assert_denied(approve(user, overrides).await, expected);
    }
    world.grant_write_access("dan").await;
    assert_denied(approve("dan", json!({})).await, "dan may not govern");
    let approved = approve("admin", json!({})).await.expect("admin governs too");
    let review = &approved.status.expect("a status").reviews[0];
    let stamp = review.stamp.as_ref().expect("it is stamped");
    let signed = confman_translate::to_signed_review(review, stamp).expect("a statement");
    world.must_sign("confignamespaces", NAME, &signed).await;
    assert_eq!(signed.statement.object_uid, approved.metadata.uid.expect("a uid"));
}

#[tokio::test(flavor = "multi_thread")]
async fn rollout_stage_change_restamps_despite_equal_digest() {
    let world = World::new().await;
    let api = world.api::<ConfigNamespace>("platform").await;
    let stage = json!({"name": "main", "workloads": [{"kind": "Deployment", "name": "shop"}]});
    let write = async |format: &str, rollout| {
        let projection = json!({"configMapName": "shop", "format": format, "rollout": rollout});
        let written = api.merge(NAME, &json!({"spec": {"projections": [projection]}})).await;
        governance_stamp(&written.expect("it is admitted"))
    };
    let staged = write("keys", json!({"stages": [stage]})).await;
    assert_eq!(write("json", json!({"stages": [stage]})).await, staged);
    let removed = write("json", json!(null)).await;
    assert_ne!(removed, staged);
    assert_eq!(removed.statement.governance_digest, staged.statement.governance_digest);
}
