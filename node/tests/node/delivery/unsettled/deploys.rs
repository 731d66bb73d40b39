//! A deploy is a direct write of several keys, which waits for unfinished changes and ends as a whole.

use std::collections::BTreeSet;
use std::process::Command;
use std::time::Duration;

use confman_api::client::{Client, ClientOptions, Credential};
use confman_api::deploy::{DEPLOYS_LABEL, DeployProgress, DeployRequest, DeployVerdict, DeployedFile, FileContent};
use confman_api::projection::{FailedRollout, Projection, ProjectionFormat, ProjectionQuery};
use confman_api::rollout::{MoveRollout, RolloutStep};
use confman_core::digest::Digest;
use confman_core::ids::{RequestId, Timestamp};
use confman_launcher::processes::workspace_binary;
use confman_node::time::now;
use serde_json::{Value, json};

use super::site::{PARENT, REGION, Site, auto_undo};
use crate::delivery::rollouts::parse;
use crate::inheritance::tree::{merged, users};
use crate::observability::audit::assert_verify;
use crate::storage::recovery::assert_succeeded;

/// The folder `web` of the region accepts deploys, and has the file `a` with the text `old`.
async fn accepting(governance: Value, has_rollout: bool) -> Site {
    let stages = Vec::from_iter(has_rollout.then(restart_stage));
    Box::pin(accepting_with_stages(governance, &stages)).await
}

fn restart_stage() -> Value {
    json!({"name": "one", "pods": {"number": 1}, "restart": true, "health": {"workloads": ["Deployment web"]}})
}

async fn accepting_with_stages(governance: Value, stages: &[Value]) -> Site {
    let site = Site::new(json!({}), json!({})).await;
    site.publish(REGION, json!({"web¦a": "old"})).await;
    let labels = json!({DEPLOYS_LABEL: r#"{"web":{"folder":"web"}}"#});
    let rollout = (!stages.is_empty()).then(|| json!({"stages": stages}));
    let governance = merged(
        json!({"roles": {"viewer": ["user:system:confman-courier"]}}),
        governance,
    );
    site.put_settings(
        REGION,
        json!({"labels": labels, "rollout": rollout, "governance": governance}),
    )
    .await
    .expect("it is approved");
    site
}

/// Each file has its name, and its text before and after.
fn deploy(site: &Site, id: u8, files: &[(&str, Option<&str>, &str)]) -> DeployRequest {
    let files = files.iter().map(|&(name, before, after)| {
        let before = before.map(|text| Digest::of(text.as_bytes()));
        let content = Some(FileContent::Text(after.to_owned()));
        (name.to_owned(), DeployedFile { before, content })
    });
    DeployRequest {
        namespace: parse(&site.paths[REGION]),
        config_map: "web".to_owned(),
        id: format!("{id:012x}"),
        user: Some("ada".to_owned()),
        files: files.collect(),
        is_applied: false,
        has_other_readers: Some(false),
    }
}

async fn publish(site: &Site, deploy: &DeployRequest) -> DeployVerdict {
    site.operator.publish_deploy(deploy).await.expect("a verdict")
}

fn anonymous_client(site: &Site) -> Client {
    let options = ClientOptions {
        endpoints: vec![format!("http://{}", site.tree.cluster().http_address(0))],
        credential: Credential::Anonymous,
        ca_pem: None,
        timeout: Duration::from_secs(15),
    };
    Client::new(&options).expect("a client")
}

async fn dry_run(site: &Site, deploy: &DeployRequest) -> DeployVerdict {
    let stamp = site.tree.cluster().stamper.deploy_check(deploy, now());
    anonymous_client(site)
        .admit_deploy(deploy, &stamp)
        .await
        .expect("a verdict")
}

async fn progress(site: &Site, deploy: &DeployRequest) -> DeployProgress {
    site.operator
        .get_deploy(&deploy.namespace, &deploy.id)
        .await
        .expect("an answer")
}

fn query(site: &Site) -> ProjectionQuery {
    ProjectionQuery {
        namespace: parse(&site.paths[REGION]),
        format: ProjectionFormat::Keys,
        effective: false,
        folder: Some("web".to_owned()),
    }
}

async fn projected(site: &Site) -> Projection {
    site.operator
        .get_projection(&query(site))
        .await
        .expect("it is projected")
}

#[tokio::test(flavor = "multi_thread")]
async fn projection_has_the_deployed_bytes_if_the_schema_allows_them() {
    let schema = json!({"properties": {"web/port": {"type": "integer"}, "web/token": {"x-confman-sensitive": true}}});
    let site = accepting(json!({"schema": {"inline": schema.to_string()}}), false).await;
    for name in ["port", "token", "..data"] {
        let verdict = publish(&site, &deploy(&site, 1, &[(name, None, "text")])).await;
        assert!(matches!(verdict, DeployVerdict::Refused { .. }), "{name}: {verdict:?}");
    }
    // The second deploy changes nothing.
    for id in [1, 2] {
        let mut request = deploy(
            &site,
            id,
            &[("port", None, "8080"), (".env", None, ""), ("a", Some("old"), "1.0\n")],
        );
        let content = Some(FileContent::Binary("AP8=".to_owned()));
        request
            .files
            .insert("logo".to_owned(), DeployedFile { before: None, content });
        assert_eq!(progress(&site, &request).await, DeployProgress::Unknown);
        assert_eq!(publish(&site, &request).await, DeployVerdict::Accepted);
        assert_eq!(progress(&site, &request).await, DeployProgress::Delivered);
    }
    let files = projected(&site).await;
    assert_eq!(json!(files.data), json!({"port": "8080", ".env": "", "a": "1.0\n"}));
    assert_eq!(files.binary_data["logo"], "AP8=");
}

#[tokio::test(flavor = "multi_thread")]
async fn withdrawal_and_automatic_undo_take_back_every_file() {
    for is_automatic in [false, true] {
        let site = accepting(if is_automatic { auto_undo() } else { json!({}) }, true).await;
        let first = deploy(&site, 1, &[("a", Some("old"), "new"), ("b", None, "new")]);
        let second = deploy(&site, 2, &[("a", Some("old"), "newer")]);
        assert_eq!(publish(&site, &first).await, DeployVerdict::Accepted);
        assert_eq!(progress(&site, &first).await, DeployProgress::RollingOut);
        assert!(matches!(publish(&site, &second).await, DeployVerdict::Waiting { .. }));
        let cause = "it is not wanted".to_owned();
        if is_automatic {
            let index = site.unfinished(REGION).await[0]["index"].clone();
            let id = RequestId::parse(&format!("write-{index}")).expect("an ID");
            let failed = FailedRollout {
                namespace: first.namespace.clone(),
                digest: Digest::ZERO,
                cause: cause.clone(),
            };
            site.operator
                .undo_after_failed_rollout(&id, failed)
                .await
                .expect("it is undone");
        }
        site.operator
            .withdraw_deploy(&first.namespace, &first.id, &cause)
            .await
            .expect("it is idempotent");
        assert_eq!(progress(&site, &first).await, DeployProgress::Failed { cause });
        assert_eq!(json!(projected(&site).await.data), json!({"a": "old"}));
        assert!(site.unfinished(REGION).await.is_empty());
        assert_eq!(publish(&site, &second).await, DeployVerdict::Accepted);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn covered_deploy_fails_and_an_applied_one_is_good_at_once() {
    let site = accepting(json!({}), true).await;
    let first = deploy(&site, 1, &[("a", Some("old"), "new"), ("b", None, "new")]);
    assert_eq!(publish(&site, &first).await, DeployVerdict::Accepted);
    site.publish(REGION, json!({"web¦b": "reviewed"})).await;
    site.operator
        .withdraw_deploy(&first.namespace, &first.id, "replaced")
        .await
        .expect("it fails");
    assert!(matches!(progress(&site, &first).await, DeployProgress::Failed { .. }));

    let fix = DeployRequest {
        is_applied: true,
        ..deploy(&site, 2, &[("a", Some("old"), "fixed")])
    };
    assert_eq!(publish(&site, &fix).await, DeployVerdict::Accepted);
    assert_eq!(progress(&site, &fix).await, DeployProgress::Delivered);
    let revision = site.operator_state(REGION).await.view.revision;
    let last_good = site
        .operator
        .get_stage_projection(&query(&site), revision, &BTreeSet::new())
        .await;
    assert_eq!(
        json!(last_good.expect("an answer").expect("it has not moved").data),
        json!({"a": "fixed"})
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn deploy_waits_for_a_kill_switch_and_then_disarms_it() {
    let site = accepting(json!({}), false).await;
    let standby = site.standby(REGION, json!({"web¦a": "off", "web¦b": "off"})).await;
    let activation = site.activate(&standby).await;
    assert_eq!(
        json!(projected(&site).await.permanent),
        json!({"a": {"text": "old"}, "b": null})
    );
    let request = deploy(&site, 1, &[("a", Some("old"), "new")]);
    assert!(matches!(publish(&site, &request).await, DeployVerdict::Waiting { .. }));
    site.undo(&activation).await;
    assert!(projected(&site).await.permanent.is_empty());
    assert_eq!(publish(&site, &request).await, DeployVerdict::Accepted);
    let refusal = site.try_activate(&standby).await.expect_err("it rests on the old file");
    assert!(refusal.to_string().contains("submit it again"), "{refusal}");
}

#[tokio::test(flavor = "multi_thread")]
async fn failed_change_does_not_decide_whether_a_deploy_overrides_a_kill_switch() {
    let site = accepting(json!({}), true).await;
    site.publish_and_abort(REGION, json!({"web¦a": null, "web¦b": "bad"}))
        .await;
    let standby = site.standby(PARENT, json!({"web¦a": "off", "web¦b": "off"})).await;
    site.activate(&standby).await;

    let new_override = publish(&site, &deploy(&site, 1, &[("b", None, "new")])).await;
    assert!(
        matches!(new_override, DeployVerdict::Waiting { .. }),
        "{new_override:?}"
    );
    let old_override = publish(&site, &deploy(&site, 2, &[("a", Some("old"), "new")])).await;
    assert_eq!(old_override, DeployVerdict::Accepted);
}

#[tokio::test(flavor = "multi_thread")]
async fn dry_run_needs_a_recent_stamp_and_sees_rules_inside_files() {
    let rules = json!([{"keys": ["db.*"], "subjects": users(&["pia"])}]);
    let site = accepting(json!({"workflow": {"approvers": rules}}), false).await;
    let cluster = site.tree.cluster();
    let client = anonymous_client(&site);
    let allowed = deploy(&site, 1, &[("a", Some("outdated"), "new")]);
    let guarded = deploy(&site, 2, &[("application.yaml", None, "db:\n  pool: 1\n")]);
    let stamp = cluster.stamper.deploy_check(&allowed, now());
    assert_eq!(
        client.admit_deploy(&allowed, &stamp).await.expect("a verdict"),
        DeployVerdict::Accepted
    );
    assert_eq!(projected(&site).await.data["a"], "old");
    assert!(client.admit_deploy(&guarded, &stamp).await.is_err());
    let old = cluster.stamper.deploy_check(&allowed, Timestamp::from_millis(1));
    assert!(client.admit_deploy(&allowed, &old).await.is_err());
    let verdict = client
        .admit_deploy(&guarded, &cluster.stamper.deploy_check(&guarded, now()))
        .await;
    assert!(matches!(verdict, Ok(DeployVerdict::Refused { .. })), "{verdict:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn dry_run_names_the_switch_that_it_disarms_and_no_value() {
    let site = accepting(json!({}), false).await;
    site.standby(REGION, json!({"web¦a": "value-of-standby"})).await;
    let elsewhere = deploy(&site, 1, &[("a", Some("old"), "old"), ("b", None, "new")]);
    assert_eq!(dry_run(&site, &elsewhere).await, DeployVerdict::Accepted);
    let request = deploy(&site, 2, &[("a", Some("old"), "value-of-deploy")]);
    let verdict = json!(dry_run(&site, &request).await);
    let warning = verdict["warning"].as_str().expect("a warning");
    for part in ["web/a", "standby change switch", "submit it again"] {
        assert!(warning.contains(part), "{warning}");
    }
    assert!(!warning.contains("value-of"), "{warning}");
    assert_eq!(publish(&site, &request).await, DeployVerdict::Accepted);
}

#[tokio::test(flavor = "multi_thread")]
async fn approver_rules_compare_a_deploy_with_the_file_beneath_a_switch() {
    let rules = json!([{"keys": ["db.*"], "subjects": users(&["pia"])}]);
    let site = accepting(json!({"workflow": {"approvers": rules}}), false).await;
    let file = |pool: u8, port: u8| format!("db:\n  pool: {pool}\nport: {port}\n");
    let permanent = file(5, 80);
    site.publish(REGION, json!({"web¦application.yaml": permanent})).await;
    let standby = site.standby(REGION, json!({"web¦application.yaml": file(0, 80)})).await;
    let activation = site.activate(&standby).await;

    let keeps_switch = deploy(&site, 1, &[("application.yaml", Some(&permanent), &file(0, 81))]);
    let verdict = dry_run(&site, &keeps_switch).await;
    assert!(matches!(verdict, DeployVerdict::Refused { .. }), "{verdict:?}");
    let unguarded = deploy(&site, 2, &[("application.yaml", Some(&permanent), &file(5, 81))]);
    let verdict = dry_run(&site, &unguarded).await;
    assert!(
        matches!(verdict, DeployVerdict::AcceptedWithWarning { .. }),
        "{verdict:?}"
    );
    assert!(matches!(
        publish(&site, &unguarded).await,
        DeployVerdict::Waiting { .. }
    ));
    site.undo(&activation).await;
    assert_eq!(publish(&site, &unguarded).await, DeployVerdict::Accepted);
}

#[tokio::test(flavor = "multi_thread")]
async fn both_verifiers_accept_withdrawn_applied_and_staged_deploys() {
    let site = accepting(json!({}), true).await;
    let withdrawn = deploy(&site, 1, &[("a", Some("old"), "bad"), ("b", None, "bad")]);
    assert_eq!(publish(&site, &withdrawn).await, DeployVerdict::Accepted);
    site.operator
        .withdraw_deploy(&withdrawn.namespace, &withdrawn.id, "replaced")
        .await
        .expect("it is withdrawn");
    let applied = DeployRequest {
        is_applied: true,
        user: None,
        ..deploy(&site, 2, &[("a", Some("old"), "new")])
    };
    let staged = deploy(&site, 3, &[("a", Some("new"), "newer")]);
    for request in [&applied, &staged] {
        assert_eq!(publish(&site, request).await, DeployVerdict::Accepted);
    }

    assert_verifiers_accept(&site, &[withdrawn, applied, staged]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn trial_on_a_kill_switch_is_never_delivered_and_the_switch_still_ends() {
    for ends_first in [false, true] {
        let site = accepting(json!({}), true).await;
        let standby = site.standby(REGION, json!({"web¦a": "old\noff"})).await;
        let activation = site.activate(&standby).await;
        assert_eq!(finish_rollout(&site).await, Ok(()));
        let repeat = deploy(&site, 1, &[("a", Some("old\noff"), "old\noff")]);
        assert!(matches!(publish(&site, &repeat).await, DeployVerdict::Waiting { .. }));
        let trial = deploy(&site, 2, &[("a", Some("old\noff"), "new\noff")]);
        assert_eq!(publish(&site, &trial).await, DeployVerdict::Accepted);
        let refusal = finish_rollout(&site)
            .await
            .expect_err("it would make the switch permanent");
        assert!(refusal.contains("abort it"), "{refusal}");
        if ends_first {
            site.undo(&activation).await;
        }
        let withdrawn = site.operator.withdraw_deploy(&trial.namespace, &trial.id, "tested");
        withdrawn.await.expect("it is withdrawn");
        if !ends_first {
            assert_eq!(projected(&site).await.data["a"], "old\noff");
            site.undo(&activation).await;
        }
        assert_eq!(projected(&site).await.data["a"], "old");
        assert_verifiers_accept(&site, &[trial]).await;
    }
}

/// Moves the rollout as the operator does, until nothing is left or the nodes refuse.
async fn finish_rollout(site: &Site) -> Result<(), String> {
    while !site.unfinished(REGION).await.is_empty() {
        let view = site.operator_state(REGION).await.view;
        let command = MoveRollout {
            namespace: view.namespace,
            revision: view.revision,
            step: view.attempt.map_or(RolloutStep::Start, |_| RolloutStep::Advance),
            batch: None,
        };
        let moved = site.operator.move_rollout(&command).await;
        moved.map_err(|error| error.to_string())?;
    }
    Ok(())
}

async fn assert_verifiers_accept(site: &Site, deploys: &[DeployRequest]) {
    let path = format!("/audit{}", site.paths[REGION]);
    let export = site
        .tree
        .user("ada")
        .get(&path)
        .header("accept", "application/jsonl")
        .await;
    export.assert_status(200);
    for request in deploys {
        assert!(export.text.contains(&format!("unreviewed deploy {}", request.id)));
    }
    assert_verify(&["-"], &export.text, 0, "");
    let file = site.tree.cluster().path("deploys.jsonl");
    std::fs::write(&file, &export.text).expect("the export can be written");
    let verifier = workspace_binary("audit-verifier").expect("the independent verifier");
    assert_succeeded(&Command::new(verifier).arg(file).output().expect("it runs"));
}

#[tokio::test(flavor = "multi_thread")]
async fn publication_lists_written_and_deleted_files() {
    let site = accepting(json!({}), true).await;
    let mut request = deploy(&site, 1, &[("a", Some("old"), ""), ("b", None, "new")]);
    request.files.get_mut("a").expect("a file").content = None;
    assert_eq!(publish(&site, &request).await, DeployVerdict::Accepted);
    let listed = site.operator.list_publications(&request.namespace, false, 0, u64::MAX);
    let last = listed.await.expect("a list").pop().expect("the deploy");
    assert_eq!(json!([last.keys, last.deleted_keys]), json!([["web¦b"], ["web¦a"]]));
}

#[tokio::test(flavor = "multi_thread")]
async fn deploy_above_unprotected_child_has_no_warning() {
    let workflow = json!({"requireApproval": true, "minApprovers": 1, "protectInherited": false, "warnings": "deny"});
    let site = accepting(json!({"workflow": workflow}), false).await;
    let child = format!("{}/worker", site.paths[REGION]);
    site.tree.create(&child, json!({})).await.assert_status(200);
    let request = deploy(&site, 1, &[("a", Some("old"), "new")]);
    assert_eq!(dry_run(&site, &request).await, DeployVerdict::Accepted);
    assert_eq!(publish(&site, &request).await, DeployVerdict::Accepted);
}

fn spring_file(password: &str, pool: u16, port: u16) -> String {
    format!("db:\n  password: {password}\n  pool: {pool}\nport: {port}\n")
}

fn database_schema() -> Value {
    let schema = json!({"properties": {"db.password": {"x-confman-encrypted": true}, "db.pool": {"maximum": 50}}});
    json!({"schema": {"inline": schema.to_string()}})
}

#[tokio::test(flavor = "multi_thread")]
async fn schema_applies_inside_a_deployed_spring_file() {
    let site = accepting(database_schema(), false).await;
    let bad = spring_file("hunter2", 999, 80);
    let request = deploy(&site, 1, &[("application.yml", None, &bad)]);
    for verdict in [dry_run(&site, &request).await, publish(&site, &request).await] {
        let verdict = json!(verdict);
        let cause = verdict["cause"].as_str().expect("a refusal");
        for part in ["web/application.yml/db/password", "placeholder", "`maximum`"] {
            assert!(cause.contains(part), "{cause}");
        }
        assert!(!cause.contains("hunter2"), "{cause}");
    }
    let good = spring_file("${DB_PASSWORD}", 50, 80);
    let request = deploy(&site, 2, &[("application.yml", None, &good)]);
    assert_eq!(publish(&site, &request).await, DeployVerdict::Accepted);
}

#[tokio::test(flavor = "multi_thread")]
async fn stored_spring_file_that_violates_the_schema_is_served_and_blocks_no_other_edit() {
    let site = accepting(json!({}), true).await;
    let stored = spring_file("hunter2", 999, 80);
    let first = DeployRequest {
        is_applied: true,
        ..deploy(&site, 1, &[("application.yml", None, &stored)])
    };
    assert_eq!(publish(&site, &first).await, DeployVerdict::Accepted);
    site.govern(REGION, database_schema()).await.expect("it is bound");
    assert_eq!(projected(&site).await.data["application.yml"], stored);

    let edit = |id, text: String| deploy(&site, id, &[("application.yml", Some(&stored), &text)]);
    let verdict = publish(&site, &edit(2, spring_file("hunter3", 999, 80))).await;
    assert!(matches!(verdict, DeployVerdict::Refused { .. }), "{verdict:?}");
    let unrelated = edit(3, spring_file("hunter2", 999, 81));
    assert_eq!(publish(&site, &unrelated).await, DeployVerdict::Accepted);
    site.operator
        .withdraw_deploy(&unrelated.namespace, &unrelated.id, "replaced")
        .await
        .expect("it is withdrawn");
    assert!(site.unfinished(REGION).await.is_empty());

    let values = json!({"web¦application.yml": spring_file("hunter2", 999, 82)});
    let request = site.publish(REGION, values).await;
    site.undo(&request).await;
    assert_eq!(projected(&site).await.data["application.yml"], stored);
}

fn applied(request: DeployRequest) -> DeployRequest {
    DeployRequest {
        is_applied: true,
        ..request
    }
}

fn tls_schema() -> Value {
    let schema = json!({"if": {"properties": {"web/mode": {"const": "tls"}}, "required": ["web/mode"]},
        "then": {"required": ["web/cert"]}});
    json!({"schema": {"inline": schema.to_string()}})
}

#[tokio::test(flavor = "multi_thread")]
async fn deploy_is_denied_and_not_recorded_while_pods_lack_what_the_schema_requires() {
    for is_aborted in [false, true] {
        let site = accepting(tls_schema(), true).await;
        let certificate = site.publish(REGION, json!({"web¦cert": "value-of-cert"})).await;
        if is_aborted {
            site.decide(REGION, "abort", &certificate).await;
        }
        let request = deploy(&site, 1, &[("mode", None, "tls")]);
        let verdict = json!(dry_run(&site, &request).await);
        assert_eq!(verdict["verdict"], "refused", "{verdict}");
        let cause = verdict["cause"].as_str().expect("a cause");
        for part in ["web/cert", "kubectl confman rollout"] {
            assert!(cause.contains(part), "{cause}");
        }
        assert!(!cause.contains("value-of"), "{cause}");
        let request = applied(request);
        assert!(matches!(publish(&site, &request).await, DeployVerdict::Waiting { .. }));

        site.operate(REGION, RolloutStep::Retry).await.expect("it is queued");
        assert_eq!(finish_rollout(&site).await, Ok(()));
        assert_eq!(publish(&site, &request).await, DeployVerdict::Accepted);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn deploy_may_need_an_earlier_deploy_that_is_rolling_out() {
    let site = accepting(tls_schema(), true).await;
    let certificate = deploy(&site, 1, &[("cert", None, "pem")]);
    assert_eq!(publish(&site, &certificate).await, DeployVerdict::Accepted);
    let request = deploy(&site, 2, &[("mode", None, "tls")]);
    assert_eq!(dry_run(&site, &request).await, DeployVerdict::Accepted);
    let verdict = publish(&site, &applied(request)).await;
    assert!(matches!(verdict, DeployVerdict::Waiting { .. }), "{verdict:?}");
}

/// Returns the file `a` as the two applications of [`Site::views`] get it.
async fn read_over_http(site: &Site) -> Vec<Value> {
    let views = site.views(REGION).await;
    views.iter().flat_map(|view| view.values().cloned()).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn applied_deploy_reaches_http_readers_through_their_stage() {
    let manual = json!({"name": "api", "readers": ["key:reader"], "isManual": true});
    let site = accepting_with_stages(auto_undo(), &[restart_stage(), manual]).await;
    let first = applied(deploy(&site, 1, &[("a", Some("old"), "new")]));
    assert_eq!(publish(&site, &first).await, DeployVerdict::Accepted);
    assert_eq!(read_over_http(&site).await, ["old", "old"]);
    let refusal = finish_rollout(&site).await.expect_err("the stage is manual");
    assert!(refusal.contains("waits for a reviewer"), "{refusal}");
    assert_eq!(read_over_http(&site).await, ["new", "old"]);
    site.publish(REGION, json!({"unrelated": "value"})).await;
    assert_eq!(read_over_http(&site).await, ["new", "old"]);

    let cause = "the reader crashes".to_owned();
    site.operate(REGION, RolloutStep::Fail { cause })
        .await
        .expect("it fails");
    assert_eq!(read_over_http(&site).await, ["old", "old"]);
    let state = site.operator_state(REGION).await;
    assert_eq!(state.view.changes[0].deployed_to.as_deref(), Some("web"));
    assert!(state.undos.iter().all(|undo| undo.index != state.view.changes[0].index));
    // The `ConfigMap` keeps it, so the next deploy builds on it.
    let second = deploy(&site, 2, &[("a", Some("new"), "newer")]);
    assert_eq!(publish(&site, &second).await, DeployVerdict::Accepted);
}

#[tokio::test(flavor = "multi_thread")]
async fn promotion_does_not_call_an_applied_deploy_delivered() {
    let site = accepting(json!({}), true).await;
    let request = applied(deploy(&site, 1, &[("a", Some("old"), "new")]));
    assert_eq!(publish(&site, &request).await, DeployVerdict::Accepted);
    let body = json!({"namespace": site.paths[REGION], "keys": ["web¦a"]});
    let found = site.tree.user("eve").post("/promotion/source", body).await.json();
    assert_eq!(found["summary"], "published, not monitored (1 key)");
}

#[tokio::test(flavor = "multi_thread")]
async fn protected_child_is_announced_to_its_creator_and_to_the_operator() {
    let site = accepting(json!({}), false).await;
    let child = format!("{}/worker", site.paths[REGION]);
    let created = site.tree.create(&child, json!({})).await.json();
    let parent = site.tree.namespace(&site.paths[REGION]).await;
    for warnings in [&created["warnings"], &parent["effective"]["warnings"]] {
        assert_eq!(warnings[0]["code"], "DeploysBlocked", "{warnings}");
        assert!(warnings.to_string().contains(&child), "{warnings}");
    }
    // No object declares the child, so those who only deploy are not told its path.
    let request = deploy(&site, 1, &[("a", Some("old"), "new")]);
    let status = site.operator.get_namespace_status(&request.namespace).await;
    let announced = json!(status.expect("a status").deploy_warnings);
    for text in [announced, json!(dry_run(&site, &request).await)].map(|it| it.to_string()) {
        assert!(text.contains("a namespace below") && !text.contains(&child), "{text}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn admin_of_the_floor_is_named_and_can_approve_without_a_role_below() {
    let site = Site::new(json!({}), json!({})).await;
    let (tree, team) = (&site.tree, format!("{}/team", site.paths[0]));
    let governance = json!({"inherit": false, "roles": {"admin": users(&["tom", "tim"])}});
    tree.approve_if_pending(tree.create(&team, governance).await).await;
    let settings = json!({"labels": {DEPLOYS_LABEL: r#"{"web":{"folder":"web"}}"#}, "governance": {}});
    let submitted = tree.user("tom").put(&format!("/namespaces{team}/live"), settings).await;
    let request = tree.approve_by(&tree.pending_request(&submitted).await, &["tim"]).await;
    assert_eq!(request["state"], "PendingReview", "{request}");
    let rule = &request["review"]["unmetRules"][0];
    assert_eq!(rule["namespace"], site.paths[0], "{rule}");
    assert!(rule["message"].to_string().contains("user:corp/amy"), "{rule}");
    assert_eq!(tree.approve_by(&request, &["amy"]).await["state"], "Published");
}
