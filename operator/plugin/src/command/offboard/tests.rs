//! Tests of what `offboard` plans, refuses and prints.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::future::ready;

use confman_api::ids::{ConfigKey, NamespacePath};
use confman_crds::ConfigNamespace;
use confman_translate::adoption;
use confman_translate::users::User;
use http::Response;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::PropagationPolicy;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use tokio::net::TcpListener;

use super::observe::{State, Stored, Team, http_readers};
use super::plan::{self, Deletion, remove};
use super::{checks, print};
use crate::client::connection::Options;
use crate::client::nodes::NodeConnection;
use crate::objects::json_patch::add;

fn parse<T: DeserializeOwned>(value: Value) -> T {
    serde_json::from_value(value).expect("a valid object")
}

fn config_namespace(mut spec: Value) -> ConfigNamespace {
    spec["clusterRef"] = json!({"name": "demo", "namespace": "confman"});
    parse(json!({"metadata": {"name": "shop", "namespace": "apps"}, "spec": spec}))
}

fn shop() -> (Team, State) {
    let object = config_namespace(json!({"path": "/shop"}));
    let team = Team {
        path: NamespacePath::parse("/shop").expect("a path"),
        namespace: "apps".to_owned(),
        name: "shop".to_owned(),
        cluster: object.spec.cluster_ref.clone(),
        cleanup_refusal: None,
    };
    let cluster = json!({"metadata": {"name": "demo", "namespace": "confman"}, "spec": {"replicas": 1, "image": "node",
        "rootAdmins": ["user:ada"], "delegations": [{"kubernetesNamespace": "apps", "paths": ["/shop"]}]}});
    let mut state = State::new(
        parse(cluster),
        Stored {
            exists: true,
            ..Stored::default()
        },
    );
    state.config_namespace = Some(object);
    (team, state)
}

#[test]
fn first_edit_keeps_projections_and_roles_and_second_keeps_readers() {
    let object = config_namespace(json!({"path": "/shop", "rollout": {"stages": [{"name": "canary"}]},
        "workflow": {"autoUndo": true, "minApprovers": 2}, "projections": [{"configMapName": "env", "format": "keys"}],
        "roles": {"viewer": ["group:apps"], "editor": ["group:devs", "key:ci"]}}));
    let first = plan::remove_rollout_settings(&object).expect("a patch");
    assert_eq!(
        first.operations,
        [remove("/spec/rollout"), remove("/spec/workflow/autoUndo")]
    );
    let second = plan::revoke_roles(&shop().1, &object).expect("a patch");
    assert_eq!(
        second.operations,
        [add(
            "/spec/roles",
            json!({"viewer": ["group:apps"], "editor": ["key:ci"]})
        )]
    );
}

#[test]
fn refusal_lists_all_obstacles() {
    let (team, mut state) = shop();
    assert_eq!(checks::require_settled(&team, &state), Ok(()));
    state
        .stored
        .temporary_keys
        .push(ConfigKey::parse("enabled").expect("a key"));
    state.stored.rollout = Some(parse(
        json!({"namespace": "/shop", "revision": 2, "stages": [], "readers": [],
        "changes": [{"index": 1, "namespace": "/shop", "keys": ["limit"], "state": "Failed"}]}),
    ));
    state.add_config_map(parse(
        json!({"metadata": {"name": "env", "annotations": {"confman.io/paused": "true"}}}),
    ));
    let message = checks::require_settled(&team, &state).expect_err("obstacles").message;
    for part in ["limit has failed", "temporary change of enabled", "env is paused"] {
        assert!(message.contains(part), "{message}");
    }
}

#[test]
fn role_that_an_http_reader_uses_must_be_removed_first() {
    let (team, mut state) = shop();
    let readers = BTreeSet::from(["serviceaccount:apps/web".to_owned()]);
    for (subject, is_refused) in [
        ("serviceaccount:apps/web", true),
        ("group:system:serviceaccounts:apps", true),
        ("group:system:serviceaccounts", true),
        ("serviceaccount:apps/idle", false),
        ("group:system:serviceaccounts:other", false),
    ] {
        let spec = json!({"path": "/shop", "roles": {"viewer": [subject]}});
        state.config_namespace = Some(config_namespace(spec));
        let result = checks::require_no_readers(&team, &state, &readers);
        assert_eq!(result.is_err(), is_refused, "{subject}");
    }
}

#[test]
fn only_unused_canary_copies_are_deleted() {
    let (team, mut state) = shop();
    for name in ["shop-canary-live", "env-canary-0123456789ab", "env-canary-456789abcdef"] {
        state.add_config_map(parse(json!({"metadata": {"name": name}})));
    }
    state.used_config_maps.insert("env-canary-456789abcdef".to_owned());
    let deleted: Vec<_> = plan::cleanup(&team, &state)
        .deletions
        .iter()
        .map(Deletion::target)
        .collect();
    assert_eq!(deleted, ["configmap/env-canary-0123456789ab"]);
    assert_eq!(state.config_maps.len(), 1);
}

#[test]
fn neighbour_below_keeps_delegation_bindings_and_label() {
    let (team, mut state) = shop();
    state.has_canary_label = true;
    state.bindings.push(parse(json!({"metadata": {"name": "confman-edit"},
        "roleRef": {"apiGroup": "", "kind": "ClusterRole", "name": "confman-edit"}})));
    let alone = plan::cleanup(&team, &state);
    assert_eq!(
        (alone.removes_canary_label, alone.deletions.len(), alone.patches.len()),
        (true, 1, 1)
    );
    state.neighbours.push(config_namespace(json!({"path": "/shop/eu"})));
    assert!(plan::cleanup(&team, &state).is_empty());
}

#[test]
fn owned_config_map_outlives_its_owner() {
    let (_, mut state) = shop();
    let owner = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfigNamespace", "name": "shop", "uid": "u"});
    state.add_config_map(parse(json!({"metadata": {"name": "env", "ownerReferences": [owner]}})));
    let deletions = plan::delete_objects(&state);
    assert!(matches!(
        deletions[0].params.propagation_policy,
        Some(PropagationPolicy::Orphan)
    ));
}

#[test]
fn manifest_has_only_the_marks_of_the_team() {
    let original = json!({"apiVersion": "v1", "kind": "ConfigMap", "data": {"A": "1"},
        "metadata": {"name": "env", "labels": {"app": "web"}}});
    let mut deployed = original.clone();
    deployed["metadata"]["annotations"] =
        json!({"argocd.argoproj.io/tracking-id": "a", "meta.helm.sh/release-name": "b"});
    let mut map: ConfigMap = parse(deployed);
    adoption::adopt(&mut map, "shop");
    assert_eq!(print::to_manifest(&map), original);
}

#[test]
fn config_map_of_argo_cd_gets_a_warning_about_ignored_differences() {
    for (manager, is_warned) in [("argocd-controller", true), ("helm", false)] {
        let (team, mut state) = shop();
        state.add_config_map(parse(
            json!({"metadata": {"name": "env", "managedFields": [{"manager": manager}]}}),
        ));
        let warnings = checks::warnings(&team, &state, &BTreeSet::new()).concat();
        assert_eq!(warnings.contains("ignoreDifferences"), is_warned, "{warnings}");
    }
}

#[test]
fn used_deploy_copy_stays_and_its_workload_is_named() {
    let (team, mut state) = shop();
    let used = "env-deploy-0123456789ab";
    for name in [used, "env-deploy-ba9876543210", "env-adoption"] {
        state.add_config_map(parse(json!({"metadata": {"name": name}})));
    }
    let owner =
        json!({"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "web-5d8", "uid": "u", "controller": true});
    let pod = json!({"metadata": {"name": "web-5d8-x", "labels": {"pod-template-hash": "5d8"}, "ownerReferences": [owner]},
        "spec": {"volumes": [{"name": "v", "configMap": {"name": used}}]}});
    state.pods.push(User::new("Pod", parse(pod)));
    state.used_config_maps.insert(used.to_owned());
    let deleted: Vec<_> = plan::cleanup(&team, &state)
        .deletions
        .iter()
        .map(Deletion::target)
        .collect();
    assert_eq!(deleted, ["configmap/env-deploy-ba9876543210", "configmap/env-adoption"]);
    let warnings = checks::warnings(&team, &state, &BTreeSet::new()).concat();
    assert!(
        warnings.contains("-n apps rollout restart deployment/web\n"),
        "{warnings}"
    );
}

#[tokio::test]
async fn silent_nodes_do_not_count_as_no_readers() {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let options = Options {
        url: vec![format!("http://{}", listener.local_addr().expect("an address"))],
        ..Options::default()
    };
    // It closes each connection without an answer.
    tokio::spawn(async move { while listener.accept().await.is_ok() {} });
    let nodes = NodeConnection::connect_direct(&options).expect("a client");

    let team = shop().0;
    let failure = Box::pin(http_readers(&nodes, &team)).await.expect_err("no answer");
    assert!(failure.message.contains("list the readers of /shop"), "{failure:?}");
}

#[tokio::test]
async fn readers_of_a_node_that_is_down_do_not_count_as_none() {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let options = Options {
        url: vec![format!("http://{}", listener.local_addr().expect("an address"))],
        ..Options::default()
    };
    tokio::spawn(async move {
        let partial = json!({"namespace": "/shop", "count": 0, "items": [], "truncated": false, "unreachableNodes": 1});
        let answer = service_fn(|_| ready(Ok::<_, Infallible>(Response::new(partial.to_string()))));
        let (stream, _) = listener.accept().await.expect("a connection");
        http1::Builder::new()
            .serve_connection(TokioIo::new(stream), answer)
            .await
    });
    let nodes = NodeConnection::connect_direct(&options).expect("a client");

    let failure = Box::pin(http_readers(&nodes, &shop().0))
        .await
        .expect_err("a partial answer");
    assert!(failure.message.contains("a node did not report"), "{failure:?}");
}
