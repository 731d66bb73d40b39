//! Tests which kinds of validation may compile schemas and wait for memory, on a real store.

use std::pin::pin;
use std::sync::mpsc;

use confman_core::identity::Identity;
use confman_core::namespace::{Governance, NamespaceSettings, Workflow};
use confman_core::principal::{Actor, Principal};
use confman_core::proposal::{Proposal, PutNamespace};
use confman_store::EncodedProposal;
use confman_store::types::{CommittedLeaderId, Entry, LogId};
use futures::FutureExt as _;
use openraft::EntryPayload;
use openraft::storage::RaftStateMachine as _;
use serde_json::json;
use tempfile::TempDir;

use super::*;

/// Returns a validator with empty caches, and a namespace in which `list` must hold strings.
async fn namespace_with_schema() -> (TempDir, Validator, NamespacePath) {
    let dir = tempfile::tempdir().expect("a directory");
    let mut store = confman_store::open(dir.path(), &confman_store::Options::default()).expect("a store");
    let (admin, path) = (
        Principal::api_key("admin"),
        NamespacePath::parse("/app").expect("a path"),
    );
    let initialise = json!({"initialiseCluster": {
        "clusterId": "3f2504e0-4f89-41d3-9a0c-0305e82c3301",
        "kubernetesNamespace": "confman",
        "name": "main",
        "rootAdmins": [admin, Principal::user("other")],
        "workflow": Workflow { require_approval: false, ..Workflow::REVIEWED },
        "stampKey": null,
        "identity": Identity::default().with_defaults(),
        "initialVersion": confman_core::cluster::NEWEST_VERSION,
    }});
    let schema = json!({"properties": {"list": {"items": {"type": "string"}}}});
    let create = Command::PutNamespace(PutNamespace {
        actor: Actor::new(admin),
        path: path.clone(),
        settings: NamespaceSettings::from_governance(Governance {
            schema: Some(SchemaBinding::Inline(schema.to_string())),
            ..Governance::inherited()
        }),
        expected_revision: None,
    });
    for (command, index) in [serde_json::from_value(initialise).expect("a command"), create]
        .into_iter()
        .zip(1..)
    {
        let proposal = Proposal {
            proposed_at: now(),
            trace_id: None,
            idempotency: None,
            command,
        };
        let leader_id = CommittedLeaderId { term: 1, node_id: 1 };
        let entry = Entry {
            log_id: LogId { leader_id, index },
            payload: EntryPayload::Normal(EncodedProposal::encode(&proposal)),
        };
        let applied = store.state_machine.apply(futures::stream::iter([Ok((entry, None))]));
        applied.await.expect("the state can be written");
    }
    assert!(store.reader.namespace(&path).is_some());
    (dir, Validator::new(store.reader.clone(), Secrets::default()), path)
}

#[test]
fn reads_compile_schemas_only_on_a_blocking_thread() {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .max_blocking_threads(1)
        .enable_all()
        .build();
    runtime.expect("a runtime").block_on(async {
        let (_dir, validator, path) = namespace_with_schema().await;
        let (release, released) = mpsc::channel::<()>();
        let _occupied = tokio::task::spawn_blocking(move || released.recv());
        let without_schemas = validator.active_schemas_async(&NamespacePath::root()).now_or_never();
        assert!(without_schemas.is_some(), "nothing to compile");
        let mut read = pin!(validator.active_schemas_async(&path));
        assert!(read.as_mut().now_or_never().is_none() && validator.schemas.is_empty());
        drop(release);
        assert!(!read.await.expect("the schemas").schema_set.is_empty());
        assert!(validator.active_schemas_async(&path).now_or_never().is_some(), "cached");
    });
}

#[tokio::test]
async fn large_draft_lists_its_violations() {
    let (_dir, validator, path) = namespace_with_schema().await;
    let key = ConfigKey::parse("list").expect("a key");
    let value = ConfigValue::from_json_text(&json!(["x".repeat(500_000), 1]).to_string()).expect("a value");
    let violations = validator.quick().preview_violations(&path, &key, &value);
    assert_eq!(violations.expect("a list")[0].keyword, "type");
    let inline = validator.inline().preview_violations(&path, &key, &value);
    assert!(
        matches!(inline, Err(ValidationError::TakesLong)),
        "an async worker must not wait for memory"
    );
}
