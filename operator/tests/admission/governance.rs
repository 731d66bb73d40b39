//! Declaring a config namespace: who asked for its roles and workflow is stamped, and the stamp stays.

use confman_api::digest::Digest;
use confman_api::stamp::{GovernanceStatement, Signed, stamp_digest};
use confman_crds::{ConfigNamespace, ConfmanCluster, GOVERNANCE_STAMP};
use confman_operator_testing::api::ApiExt as _;
use confman_operator_testing::service::WITHOUT_POLICIES;
use confman_operator_testing::wait::{ensure, eventually};
use confman_operator_testing::world::{DIGEST, World, assert_refused, refusal, review};
use kube::ResourceExt as _;
use kube::api::{Patch, PatchParams, PostParams};
use serde_json::json;

const NAME: &str = "payments";

fn stamp(object: &ConfigNamespace) -> Signed<GovernanceStatement> {
    let annotations = object.metadata.annotations.as_ref().expect("it has annotations");
    serde_json::from_str(&annotations[GOVERNANCE_STAMP]).expect("a stamp")
}

#[tokio::test(flavor = "multi_thread")]
async fn whoever_declares_is_stamped_and_the_stamp_stays() {
    let world = World::new().await;
    let api = world.api::<ConfigNamespace>("platform").await;
    let made = api.must_get(NAME).await;
    let first = stamp(&made);
    world
        .sign("confignamespaces", NAME, &first)
        .await
        .expect("it is signed");
    assert_eq!(first.statement.user.username, "platform");
    assert_eq!(first.statement.previous, None);
    let mut bare = made.clone();
    bare.metadata.annotations = None;
    bare.spec.description = Some("only words".to_owned());
    let replaced = api
        .replace(NAME, &PostParams::default(), &bare)
        .await
        .expect("it can be replaced");
    assert_eq!(stamp(&replaced), first);
    let forged = json!({"metadata": {"annotations": {GOVERNANCE_STAMP: "{}"}}});
    let patched = api.merge(NAME, &forged).await;
    assert_eq!(stamp(&patched.expect("what is forged is not stored")), first);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_change_is_stamped_anew_and_follows_the_stamp_in_force() {
    let world = World::new().await;
    let api = world.api::<ConfigNamespace>("platform").await;
    let first = stamp(&api.must_get(NAME).await);
    let operator = world.operator::<ConfigNamespace>().await;
    let signed = world
        .sign("confignamespaces", NAME, &first)
        .await
        .expect("it is signed");
    let in_force =
        json!({"status": {"governanceStamp": stamp_digest(&first), "signedGovernanceStamp": stamp_digest(&signed)}});
    operator.merge_status(NAME, &in_force).await.expect("the operator may");
    let change = json!({"spec": {"workflow": {"minApprovers": 2}}});
    let admin = world.api::<ConfigNamespace>("admin").await;
    let changed = admin.merge(NAME, &change).await.expect("admin may");
    let second = stamp(&changed);
    world
        .sign("confignamespaces", NAME, &second)
        .await
        .expect("it is signed");
    assert_eq!(second.statement.user.username, "admin");
    let previous: Option<Digest> = second.statement.previous;
    assert_eq!(previous, Some(stamp_digest(&signed)));
}

#[tokio::test(flavor = "multi_thread")]
async fn annotating_again_leads_to_a_fresh_stamp_of_who_governs() {
    let world = World::new().await;
    let again = json!({"metadata": {"annotations": {GOVERNANCE_STAMP: "again"}}});
    let api = world.api::<ConfigNamespace>("platform").await;
    let first = stamp(&api.must_get(NAME).await);
    let admin = world.api::<ConfigNamespace>("admin").await;
    let fresh = admin.merge(NAME, &again).await;
    let fresh = stamp(&fresh.expect("admin may"));
    world
        .sign("confignamespaces", NAME, &fresh)
        .await
        .expect("it is signed");
    assert_eq!(fresh.statement.user.username, "admin");
    assert_eq!(fresh.statement.governance_digest, first.statement.governance_digest);
    world.may_write_namespaces("dan").await;
    let dan = world.api::<ConfigNamespace>("dan").await;
    assert_refused(dan.merge(NAME, &again).await, "dan may not govern");
}

/// Stores the namespace with `annotation` as its stamp while admission is off, then waits until admission is on again.
async fn stored_without_admission(annotation: &str) -> World {
    let world = World::without_webhook().await;
    world.label(WITHOUT_POLICIES, json!("true")).await;
    world.create_cluster().await;
    let manifest = |name: &str| {
        let metadata = json!({"name": name, "annotations": {GOVERNANCE_STAMP: annotation}});
        json!({"metadata": metadata, "spec": World::payments()}).to_string()
    };
    // The API server sees a namespace's labels late. A dry run stores nothing if it comes too early.
    let is_stamped = async |wanted: bool| {
        let shown = world.post("platform", "confignamespaces", manifest("probe"), "dryRun=All");
        let shown = shown.await.map_err(|error| error.to_string())?;
        let found = &shown["metadata"]["annotations"][GOVERNANCE_STAMP];
        ensure((found != annotation) == wanted, found.to_string())
    };
    eventually("the policies are off", async || is_stamped(false).await).await;
    let made = world.post("platform", "confignamespaces", manifest(NAME), "").await;
    made.expect("nothing checks it");
    world.with_webhook().await;
    eventually("the webhook is called", async || is_stamped(true).await).await;
    world
}

#[tokio::test(flavor = "multi_thread")]
async fn what_was_stored_while_admission_was_away_is_stamped_by_annotating_it() {
    for (stored, written) in [("mine", json!("again")), ("again", json!(null))] {
        let world = stored_without_admission(stored).await;
        let api = world.api::<ConfigNamespace>("platform").await;
        let label = json!({"metadata": {"labels": {"team": "payments"}}});
        let labelled = api.merge(NAME, &label).await.expect("platform may");
        assert_eq!(
            labelled.annotations()[GOVERNANCE_STAMP],
            stored,
            "a label stamps nothing"
        );
        let patch = json!({"metadata": {"annotations": {GOVERNANCE_STAMP: written}}});
        let stamped = stamp(&api.merge(NAME, &patch).await.expect("platform may"));
        world
            .sign("confignamespaces", NAME, &stamped)
            .await
            .expect("it is signed");
        assert_eq!(stamped.statement.user.username, "platform");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stamp_for_a_cluster_that_is_gone_is_not_kept() {
    let world = World::new().await;
    let api = world.api::<ConfigNamespace>("platform").await;
    let first = stamp(&api.must_get(NAME).await);
    let clusters = world.api::<ConfmanCluster>("admin").await;
    clusters.must_delete("demo").await;
    world.create_cluster().await;
    let words = json!({"spec": {"description": "only words"}});
    let written = api.merge(NAME, &words).await;
    let second = stamp(&written.expect("platform may"));
    assert_ne!(second.statement.cluster_id, first.statement.cluster_id);
    world
        .sign("confignamespaces", NAME, &second)
        .await
        .expect("it is signed");
}

#[tokio::test(flavor = "multi_thread")]
async fn who_can_log_in_to_a_cluster_is_governed() {
    let world = World::new().await;
    world.may_write_namespaces("dan").await;
    let dan = world.api::<ConfmanCluster>("dan").await;
    for (change, reason) in [
        (
            json!({"auth": {"apiKeysSecretRef": {"name": "dans-keys"}}}),
            "dan may not change auth",
        ),
        (
            json!({"defaults": {"workflow": {"requireApproval": false}}}),
            "dan may not change auth, rootAdmins, identity, delegations, defaults or restoreFrom",
        ),
        (
            json!({"restoreFrom": {"source": {"url": "s3://backups/of-dan"}}}),
            "dan may not change auth",
        ),
    ] {
        let patch = json!({"spec": change});
        assert_refused(dan.merge("demo", &patch).await, reason);
    }
    let image = json!({"spec": {"image": "localhost/confman-node:next"}});
    dan.merge("demo", &image).await.expect("that is not governance");
    let auth = json!({"spec": {"auth": {"apiKeysSecretRef": {"name": "keys"}}}});
    let platform = world.api::<ConfmanCluster>("platform").await;
    platform.merge("demo", &auth).await.expect("platform governs");
}

#[tokio::test(flavor = "multi_thread")]
async fn governing_needs_its_verb() {
    let world = World::new().await;
    let refused = world.create("ada", "confignamespaces", "adas", World::payments()).await;
    assert_refused(refused, "ada");
    world.may_write_namespaces("dan").await;
    let mut spec = World::payments();
    spec["path"] = json!("/teams/dans");
    let refused = world.create("dan", "confignamespaces", "dans", spec).await;
    assert_refused(refused, "dan may not govern config namespace dans");
    let api = world.api::<ConfigNamespace>("dan").await;
    for change in [
        json!({"roles": {"admin": ["user:dan"]}}),
        json!({"roles": null}),
        json!({"workflow": {"requireApproval": false}}),
        json!({"inherit": false}),
        json!({"webhooks": [{"name": "chat", "url": "https://chat.example.com", "secretRef": {"name": "chat"}}]}),
        json!({"projections": [{"configMapName": "payments", "format": "json"}]}),
    ] {
        assert_refused(api.merge(NAME, &json!({"spec": change})).await, "dan may not govern");
    }
    api.merge(NAME, &json!({"spec": {"displayName": "Payments"}}))
        .await
        .expect("a name for people governs nothing");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_dry_run_of_a_declaration_is_not_signed() {
    let world = World::new().await;
    let api = world.api::<ConfigNamespace>("platform").await;
    let first = stamp(&api.must_get(NAME).await);
    let change = Patch::Merge(json!({"spec": {"workflow": {"minApprovers": 2}}}));
    let params = PatchParams {
        dry_run: true,
        ..PatchParams::default()
    };
    let shown = api.patch(NAME, &params, &change).await.expect("it is shown");
    world
        .sign("confignamespaces", NAME, &stamp(&shown))
        .await
        .expect_err("nothing is signed");
    assert_eq!(stamp(&api.must_get(NAME).await), first);
}

fn webhook(url: &str) -> serde_json::Value {
    json!({"name": "deploy", "url": url, "secretRef": {"name": "hook"}})
}

#[tokio::test(flavor = "multi_thread")]
async fn a_wrong_declaration_is_refused_with_its_field() {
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
        let mut spec = World::payments();
        spec[field] = value;
        let message = refusal(world.create("platform", "confignamespaces", "wrong", spec).await);
        assert!(message.contains(named), "{field}: {message}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn only_the_operator_says_how_things_stand() {
    let world = World::new().await;
    world.may_write_namespaces("dan").await;
    let lie = json!({"status": {"governanceStamp": format!("sha256:{}", "b".repeat(64))}});
    let api = world.api::<ConfigNamespace>("dan").await;
    let refused = api.merge_status(NAME, &lie).await;
    assert_refused(refused, "this status is written by the operator");
    let lie = json!({"status": {"clusterId": "another"}});
    let api = world.api::<ConfmanCluster>("dan").await;
    let refused = api.merge_status("demo", &lie).await;
    assert_refused(refused, "this status is written by the operator");
}

#[tokio::test(flavor = "multi_thread")]
async fn who_agrees_to_looser_governance_is_stamped() {
    let world = World::new().await;
    let operator = world.operator::<ConfigNamespace>().await;
    let agree = async |user: &str, more: serde_json::Value| {
        let api = world.api::<ConfigNamespace>(user).await;
        api.add_review(NAME, review(user, &more)).await
    };
    assert_refused(
        agree("admin", json!({})).await,
        "no governance change is pending review",
    );
    let waits = json!({"status": {"governance": {"requestId": "pr-7", "digest": DIGEST, "requestedBy": "user:platform",
        "loosens": "fewer approvers"}}});
    let told = operator.merge_status(NAME, &waits).await;
    told.expect("the operator may");
    for (user, more, said) in [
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
        assert_refused(agree(user, more).await, said);
    }
    world.may_write_namespaces("dan").await;
    assert_refused(agree("dan", json!({})).await, "dan may not govern");
    let agreed = agree("admin", json!({})).await.expect("admin governs too");
    let review = &agreed.status.expect("a status").reviews[0];
    let stamp = review.stamp.as_ref().expect("it is stamped");
    let signed = confman_operator::translate::signed_review(review, stamp).expect("a statement");
    world
        .sign("confignamespaces", NAME, &signed)
        .await
        .expect("it is signed");
    assert_eq!(signed.statement.object_uid, agreed.metadata.uid.expect("a uid"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_change_of_rollout_stages_is_stamped_anew_although_the_digest_stays() {
    let world = World::new().await;
    let api = world.api::<ConfigNamespace>("platform").await;
    let stage = json!({"name": "main", "workloads": [{"kind": "Deployment", "name": "shop"}]});
    let write = async |format: &str, rollout| {
        let projection = json!({"configMapName": "shop", "format": format, "rollout": rollout});
        let written = api.merge(NAME, &json!({"spec": {"projections": [projection]}})).await;
        stamp(&written.expect("it is admitted"))
    };
    let staged = write("keys", json!({"stages": [stage]})).await;
    assert_eq!(write("json", json!({"stages": [stage]})).await, staged);
    let removed = write("json", json!(null)).await;
    assert_ne!(removed, staged);
    assert_eq!(removed.statement.governance_digest, staged.statement.governance_digest);
}
