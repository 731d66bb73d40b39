//! Additional data recorded for releases at cluster version 10 or later: who reads a secret, a role with an end date, a
//! namespace with its own roles, a recursive deletion, released claims, a hand edit, and inherited changes that are stored
//! once for two rollouts.

use confman_core::access::Role;
use confman_core::ids::Period;
use confman_core::proposal::{ManualAction, RecordManualChange, ReleaseNamespace};
use confman_node::cli::dev::DevUsers;
use serde_json::{Value, json};

use super::record::{create, reviewed};
use super::version_four::{enable_rollout, publish};
use super::version_two::Team;
use crate::harness::cluster::Cluster;
use crate::storage::recovery::value;

const SECRET: &str = "swordfish";
const ROLE_END: &str = "2200-01-01T00:00:00.000Z";
const EDITED_CONFIG_MAP: &str = "edited-files";
const HEIRS: [&str; 2] = ["/source/eu", "/source/us"];

/// Leaves no request open, so that [`finish`] also holds after a restore.
pub(super) async fn record(cluster: &Cluster, people: &DevUsers) {
    let team = Team::new(cluster, people);
    Box::pin(record_roles(cluster, &team)).await;
    Box::pin(record_recursive_deletion(cluster, &team)).await;
    Box::pin(record_released_claims(cluster)).await;
    Box::pin(record_inherited_changes(cluster, &team)).await;
}

async fn govern(team: &Team, namespace: &str, governance: Value) {
    let path = format!("/namespaces{namespace}");
    let requested = team.ada.put(&path, json!({"governance": governance})).await;
    team.approve_governance(requested).await;
}

async fn record_roles(cluster: &Cluster, team: &Team) {
    let schema = json!({"properties": {"password": {"x-confman-encrypted": true}}});
    let mut governance = json!({"workflow": reviewed(), "schema": {"inline": schema.to_string()}});
    create(cluster, "/granted", json!({"governance": governance})).await;
    governance["roles"] = json!({"secretReader": ["user:dev/sam"], "viewer": ["user:dev/vic"]});
    governance["temporaryRoles"] = json!([{"role": "viewer", "subject": "user:dev/tim", "until": ROLE_END}]);
    govern(team, "/granted", governance).await;
    publish(team, "/granted", "password", SECRET).await;
    publish(team, "/granted", "host", "db-1").await;

    create(cluster, "/granted/own", json!({"governance": {}})).await;
    let own_roles = json!({"inheritRoles": false, "roles": {"admin": ["user:dev/nia"]}});
    govern(team, "/granted/own", own_roles).await;
}

async fn record_recursive_deletion(cluster: &Cluster, team: &Team) {
    for namespace in ["/removed", "/removed/child"] {
        create(cluster, namespace, json!({"governance": {"workflow": reviewed()}})).await;
    }
    publish(team, "/removed/child", "rate", "old").await;
    let requested = team.ada.delete("/namespaces/removed?recursive=true").await;
    team.approve_governance(requested).await;
}

/// The roles of `/released` are in their grace period. Those of `/ended` are gone.
async fn record_released_claims(cluster: &Cluster) {
    let operator = cluster.operator_client(0);
    for (name, grace) in [("released", Period::from_secs(3600)), ("ended", Period::ZERO)] {
        let roles = [(Role::Viewer, "user:dev/vic")];
        let declaration = cluster.stamper.declare(name, &format!("/{name}"), &roles, None);
        operator.declare_namespace(&declaration).await.expect("root declares");
        let edit = RecordManualChange {
            kubernetes_namespace: declaration.claim.kubernetes_namespace.clone(),
            owner: name.to_owned(),
            config_map: EDITED_CONFIG_MAP.to_owned(),
            action: ManualAction::Edited,
            seen_at: confman_node::time::now(),
            field_manager: Some("kubectl-edit".to_owned()),
            keys: vec!["mode".to_owned()],
            repeats: 0,
        };
        operator.record_manual_change(&edit).await.expect("it is audited");

        let release = ReleaseNamespace {
            path: declaration.path,
            claim: declaration.claim,
            grace: Some(grace),
        };
        // Only the repetition ends the roles, if they are due.
        for _ in 0..2 {
            operator.release_namespace(&release).await.expect("it is released");
        }
    }
}

async fn record_inherited_changes(cluster: &Cluster, team: &Team) {
    let governance = json!({"workflow": reviewed(), "roles": {"viewer": ["key:stranger"]}});
    create(cluster, "/source", json!({"governance": governance})).await;
    publish(team, "/source", "rate", "old").await;
    for heir in HEIRS {
        create(cluster, heir, json!({"governance": {}})).await;
        enable_rollout(team, heir).await;
    }
    for key in ["rate", "limit"] {
        publish(team, "/source", key, "new").await;
    }
}

/// Reads as each holder of a role, and starts one of the two rollouts that share their changes.
pub(super) async fn finish(cluster: &Cluster, people: &DevUsers) {
    for (name, path, status) in [
        ("sam", "/config/granted/password", 200),
        ("vic", "/config/granted/password", 403),
        ("ada", "/config/granted/password", 403),
        ("tim", "/config/granted/host", 200),
        ("nia", "/effective/granted/own/host", 200),
        ("vic", "/effective/granted/own/host", 404),
        ("vic", "/namespaces/released", 200),
        ("vic", "/namespaces/ended", 404),
        ("ada", "/namespaces/ended", 200),
        ("ada", "/namespaces/removed", 404),
        ("ada", "/namespaces/removed/child", 404),
    ] {
        let response = cluster.api(0).with_token(&people.issue_token(name)).get(path).await;
        assert_eq!(response.status, status, "{name} gets {path}: {}", response.text);
        assert_eq!(response.text.contains(SECRET), name == "sam", "{name} gets {path}");
    }
    assert_eq!(value(cluster, "removed/child/rate").await, None);

    let team = Team::new(cluster, people);
    team.ada.get("/namespaces/granted").await.assert_contains(ROLE_END);
    team.ada.get("/audit/released").await.assert_contains(EDITED_CONFIG_MAP);
    Box::pin(finish_inherited_changes(cluster, &team)).await;
}

async fn finish_inherited_changes(cluster: &Cluster, team: &Team) {
    let [started, waiting] = HEIRS;
    let promotion = team
        .ada
        .post(&format!("/rollouts{started}"), json!({"action": "promote"}));
    promotion.await.assert_status(200);
    for (heir, state, served) in [(started, "RollingOut", "new"), (waiting, "Queued", "old")] {
        let rollout = team.ada.get(&format!("/rollouts{heir}")).await.json();
        let changes = rollout["changes"].as_array().expect("a list");
        let states: Vec<_> = changes.iter().map(|change| change["state"].clone()).collect();
        assert_eq!(states, [state; 2], "{rollout}");
        let canary = cluster.api(0).get(&format!("/effective{heir}/rate")).await;
        assert_eq!(canary.json()["value"], served, "{heir}");
        let audit = team.ada.get(&format!("/audit{heir}")).await;
        audit.assert_contains(r#""key":"limit""#);
    }
}
