//! Checks the generated `OpenAPI` document against the committed one, and against the types that it describes.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::access::Role;
use confman_core::ids::NamespacePath;
use confman_core::ids::{Period, Timestamp};
use confman_core::namespace::{
    Channels, Freeze, Governance, HistoryRetention, NamespaceSettings, PublishMode, RollbackMode, SchemaBinding,
    SchemaReference, SettingsDocument, WarningMode, Workflow,
};
use confman_core::outcome::Rejection;
use confman_core::principal::Principal;
use confman_core::publish_request::PullRequestRecord;
use confman_core::rollout_settings::{RolloutSettingsCache, SAFEGUARDS_LABEL};
use serde_json::{Value, json};

fn full_rollout_settings() -> Value {
    let checks =
        json!({"max": {"query": "up", "threshold": {"max": 1}}, "min": {"query": "up", "threshold": {"min": 1}}});
    let health = json!({"workloads": ["Deployment shop"], "checks": checks, "deadline": "5m"});
    let canary = json!({"name": "canary", "pods": {"number": 1}, "readers": ["key:canary"], "namespaces": ["/a/b"],
        "acceptsChecks": true, "soak": "5m", "isManual": true, "restart": true, "perWorkload": true, "health": health});
    let projected = json!({"name": "all", "configMap": "shop", "soak": "5m", "health": health});
    json!({
        "rollout": {"stages": [canary, {"name": "half", "pods": {"percent": 50}}], "bake": "5m"},
        "rollouts": {"name": {"stages": [projected], "bake": "5m"}},
        "watch": {"health": health, "bake": "5m"},
    })
}

/// Settings with every field set. Free-form map keys reuse existing field names, so that they add none of their own.
fn full_settings(schema: SchemaBinding) -> NamespaceSettings {
    let webhook = json!({"name": "deploy", "url": "https://hooks.example.org", "secret": "deploy", "headers": {"url": "x"}, "values": true});
    let review_rules = json!({
        "approvers": [{"keys": ["db.*"], "subjects": ["group:dba"], "machines": true}],
        "pullRequests": {"forge": "git", "repository": "acme/config", "repositoryId": 1, "branch": "main",
            "files": ["shop.yaml"], "configSet": "shop", "valuesPath": "config"},
    });
    NamespaceSettings {
        display_name: Some("Payments".to_owned()),
        description: Some("Cards".to_owned()),
        labels: BTreeMap::from([
            (SAFEGUARDS_LABEL.to_owned(), full_rollout_settings().to_string()),
            ("owner".to_owned(), "payments".to_owned()),
        ]),
        webhooks: vec![serde_json::from_value(webhook).expect("a target")],
        rollout_settings_cache: RolloutSettingsCache::default(),
        governance: Governance {
            owner: Some("payments@example.com".to_owned()),
            inherit: true,
            inherit_roles: false,
            temporary_roles: BTreeSet::from([confman_core::namespace::TemporaryRole {
                role: Role::Editor,
                subject: Principal::user("carl"),
                until: Timestamp::from_millis(3),
            }]),
            roles: Role::ALL
                .map(|role| (role, BTreeSet::from([Principal::user("ada")])))
                .into(),
            workflow: Some(Workflow {
                require_approval: true,
                min_approvers: 2,
                publish: Some(PublishMode::Manual),
                rollback: Some(RollbackMode::Reviewed),
                channels: Some(Channels {
                    kubernetes: false,
                    http: true,
                }),
                max_keys_per_request: Some(10),
                warnings: Some(WarningMode::Deny),
                default_undo_window: Some(Period::from_secs(3600)),
                max_undo_window: Some(Period::from_secs(86_400)),
                protect_inherited: Some(true),
                auto_undo: Some(true),
                omitted: confman_core::namespace::OmittedFields::None,
            }),
            schema: Some(schema),
            history_retention: Some(HistoryRetention {
                versions: 20,
                days: 90,
                all_copies: true,
            }),
            goes_with_object: true,
            freeze: Some(Freeze {
                from: Some(Timestamp::from_millis(1)),
                until: Some(Timestamp::from_millis(2)),
                reason: Some("Black Friday".to_owned()),
            }),
            review_rules: serde_json::from_value(review_rules).expect("review rules"),
        },
    }
}

/// Collects the field names in `value`, or with `in_schemas` the names under each `properties`.
fn collect_field_names(value: &Value, in_schemas: bool, found: &mut BTreeSet<String>) {
    match value {
        Value::Object(object) => {
            for (name, value) in object {
                if !in_schemas {
                    found.insert(name.clone());
                } else if let Some(properties) = value.as_object().filter(|_| name == "properties") {
                    found.extend(properties.keys().cloned());
                }
                collect_field_names(value, in_schemas, found);
            }
        }
        Value::Array(items) => items
            .iter()
            .for_each(|item| collect_field_names(item, in_schemas, found)),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => {}
    }
}

#[test]
fn settings_schemas_match_serialized_fields() {
    let document: Value = serde_json::from_str(&super::render_document()).expect("the document is JSON");
    let shapes = [
        "NamespaceSettings",
        "Governance",
        "Roles",
        "TemporaryRole",
        "Workflow",
        "ApproverRule",
        "PullRequestSource",
        "Channels",
        "SchemaBinding",
        "SchemaReference",
        "HistoryRetention",
        "Freeze",
        "WebhookTarget",
    ];
    let mut described = BTreeSet::new();
    for shape in shapes {
        collect_field_names(&document["components"]["schemas"][shape], true, &mut described);
    }
    let reference = SchemaReference {
        path: NamespacePath::root(),
        revision: 1,
    };
    let mut set = BTreeSet::new();
    for schema in [SchemaBinding::Inline("{}".to_owned()), SchemaBinding::Stored(reference)] {
        let settings = full_settings(schema);
        let shown = SettingsDocument::from(&settings);
        collect_field_names(&json!(shown), false, &mut set);
        let mut requested = shown.into_requested().expect("settings");
        requested.keep_rollout_text(&settings);
        assert_eq!(requested, settings);
    }
    assert_eq!(described, set);
}

#[test]
fn pull_request_schemas_match_serialized_fields() {
    let document: Value = serde_json::from_str(&super::render_document()).expect("the document is JSON");
    let record = json!({"forge": "git", "repository": "acme/config", "repositoryId": 1, "number": 2, "url": "",
        "commit": "", "mergeCommit": "", "mergedAt": Timestamp::from_millis(1), "contributors": [], "hasHumanAuthor": true,
        "approvals": [{"principal": "user:ada", "login": "user:git/1", "groups": ["group:dba"]}]});
    let record: PullRequestRecord = serde_json::from_value(record).expect("a record");
    let (mut described, mut set) = (BTreeSet::new(), BTreeSet::new());
    for shape in ["AuditPullRequest", "AuditForgeApproval"] {
        collect_field_names(&document["components"]["schemas"][shape], true, &mut described);
    }
    collect_field_names(&json!(record), false, &mut set);
    assert_eq!(described, set);
}

#[test]
fn problem_schema_allows_a_rejection_without_details() {
    let document: Value = serde_json::from_str(&super::render_document()).expect("the document is JSON");
    let types = &document["components"]["schemas"]["Problem"]["properties"]["rejection"]["type"];
    let problem = json!(crate::problem::Problem::from_rejection(Rejection::PreconditionFailed));
    assert_eq!(problem["rejection"], "preconditionFailed");
    assert!(
        types.as_array().is_some_and(|types| types.contains(&json!("string"))),
        "{types}"
    );
}

#[test]
fn every_schema_and_response_reference_resolves() {
    let document: serde_json::Value = serde_json::from_str(&super::render_document()).expect("the document is JSON");
    let text = document.to_string();
    for kind in ["schemas", "responses"] {
        for named in text.split(&format!("#/components/{kind}/")).skip(1) {
            let name = named.split('"').next().expect("a name");
            assert!(document["components"][kind][name].is_object(), "{kind}: {name}");
        }
    }
}

/// `make generate` regenerates the document.
#[test]
fn committed_document_matches_generated() {
    let path = std::path::Path::new("openapi.json");
    let generated = super::render_document();
    if std::env::var_os("CONFMAN_WRITE_GENERATED").is_some() {
        std::fs::write(path, &generated).expect("the document can be written");
    }
    let committed = std::fs::read_to_string(path).unwrap_or_default();
    assert!(
        committed == generated,
        "node/api/openapi.json is not current; run `make generate`"
    );
}
