//! Builds a full sample of every response in the `OpenAPI` document, adds something unknown to each of its objects and
//! enums in turn, and decodes it with the client's type.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use confman_core::digest::Digest;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value, json};

use super::bytes;
use crate::listing::Page;
use crate::tolerant::from_slice;

static DOCUMENT: LazyLock<Value> =
    LazyLock::new(|| serde_json::from_str(include_str!("../../../openapi.json")).expect("JSON"));

const TIME: &str = "2026-01-01T00:00:00.000Z";
/// The document names the events of a watch only in a description.
const WATCH_EVENTS: [&str; 4] = ["ReadyView", "ChangeView", "ResetView", "ClosedView"];
/// Members that are enums in Rust, although the document may describe them as strings.
const STRING_ENUMS: [&str; 10] = [
    "action",
    "events",
    "format",
    "kind",
    "operation",
    "publish",
    "role",
    "rollback",
    "state",
    "warnings",
];

#[test]
fn every_response_accepts_unknown_members_and_values() {
    let mut names = BTreeSet::from(WATCH_EVENTS);
    collect_responses(&DOCUMENT, false, &mut names);
    assert!(names.contains("Problem") && names.contains("PublishRequestView"));
    let failures: Vec<_> = names.into_iter().flat_map(check_response).collect();
    assert!(failures.is_empty(), "{failures:#?}");
}

fn check_response(name: &str) -> Vec<String> {
    let mut places = Places::default();
    let sample = places.sample(schema_named(name), name, "", "");
    let expected = match read_as(name, &sample) {
        Ok(expected) => expected,
        Err(error) => return vec![format!("{name}: {error}, in the sample {sample}")],
    };
    let mut failures = Vec::new();
    for pointer in places.objects {
        let mut newer = sample.clone();
        newer.pointer_mut(&pointer).expect("an object")["future"] = json!({"nested": [1]});
        let decoded = read_as(name, &newer);
        if decoded.as_ref() != Ok(&expected) {
            failures.push(format!("{name}{pointer}/future: {decoded:?}"));
        }
    }
    for pointer in places.enums {
        let mut newer = sample.clone();
        *newer.pointer_mut(&pointer).expect("a value") = json!("future");
        if let Err(error) = read_as(name, &newer) {
            failures.push(format!("{name}{pointer}: {error}"));
        }
    }
    failures
}

fn collect_responses<'a>(json: &'a Value, is_response: bool, names: &mut BTreeSet<&'a str>) {
    names.extend(reference(json).filter(|_| is_response));
    for (name, member) in json.as_object().into_iter().flatten() {
        collect_responses(member, is_response || name == "responses", names);
    }
    for element in json.as_array().into_iter().flatten() {
        collect_responses(element, is_response, names);
    }
}

fn reference(schema: &Value) -> Option<&str> {
    schema["$ref"].as_str()?.strip_prefix("#/components/schemas/")
}

fn schema_named(name: &str) -> &'static Value {
    &DOCUMENT["components"]["schemas"][name]
}

fn read<T: DeserializeOwned + Serialize>(json: &Value) -> Result<Value, String> {
    from_slice::<T>(&bytes(json))
        .and_then(serde_json::to_value)
        .map_err(|error| error.to_string())
}

fn read_as(schema: &str, json: &Value) -> Result<Value, String> {
    match schema {
        "ActivityPage" => read::<Page<crate::activity::ActivityView>>(json),
        "ApiKeyPage" => read::<Page<crate::api_keys::ApiKeyView>>(json),
        "AuditPage" => Ok(json!([
            read::<Page<crate::audit::AuditEventView>>(json)?,
            read::<Page<crate::audit::AuditEventWithValues>>(json)?,
        ])),
        "AuditVerifyView" => read::<crate::audit::AuditVerifyView>(json),
        "BackupView" => read::<crate::cluster::BackupView>(json),
        "BackupsView" => read::<crate::cluster::BackupsView>(json),
        "ChangeView" => read::<crate::watch::ChangeView>(json),
        "ClosedView" => read::<crate::watch::ClosedView>(json),
        "ClusterStatusView" => read::<crate::cluster::ClusterStatusView>(json),
        "CommentPage" => read::<Page<crate::comment::CommentView>>(json),
        "CommentView" => read::<crate::comment::CommentView>(json),
        "ConfigValueView" => read::<crate::config::ConfigValueView>(json),
        "DraftPage" => read::<Page<crate::draft::DraftView>>(json),
        "DraftView" => read::<crate::draft::DraftView>(json),
        "DraftWrittenView" => read::<crate::draft::DraftWrittenView>(json),
        "EffectivePage" => read::<Page<crate::effective::EffectiveValueView>>(json),
        "EffectiveValueView" => read::<crate::effective::EffectiveValueView>(json),
        "EncryptionKeysView" => read::<crate::encryption::EncryptionKeysView>(json),
        "ErasureSearchView" => read::<crate::erasure::ErasureSearchView>(json),
        "ErasureView" => read::<crate::erasure::ErasureView>(json),
        "FreezeSettingView" => read::<crate::namespaces::FreezeSettingView>(json),
        "HealthView" => read::<crate::whoami::HealthView>(json),
        "KeyIssuedView" => read::<crate::api_keys::KeyIssuedView>(json),
        "KeyPage" => read::<Page<crate::config::KeyView>>(json),
        "LeaderView" => read::<crate::cluster::LeaderView>(json),
        "MembershipView" => read::<crate::cluster::MembershipView>(json),
        "MergeView" => read::<crate::merge::MergeView>(json),
        "PromotionPlanView" => read::<crate::promotion::PromotionPlanView>(json),
        "PromotionSourceView" => read::<crate::promotion::PromotionSourceView>(json),
        "NamespacePage" => read::<Page<crate::namespaces::NamespaceView>>(json),
        "NamespaceView" => read::<crate::namespaces::NamespaceView>(json),
        "NamespaceWrittenView" => read::<crate::namespaces::NamespaceWrittenView>(json),
        "NowView" => read::<crate::delivery::NowView>(json),
        "ParsedView" => read::<crate::parse::ParsedView>(json),
        "PendingView" => read::<crate::namespaces::PendingView>(json),
        "Problem" => read::<crate::problem::Problem>(json),
        "PublishRequestPage" => read::<Page<crate::publish_request::PublishRequestItem>>(json),
        "PublishRequestView" => read::<crate::publish_request::PublishRequestView>(json),
        "ReadersView" => read::<crate::readers::ReadersView>(json),
        "ReadyView" => read::<crate::watch::ReadyView>(json),
        "TimeResetView" => read::<crate::cluster::TimeResetView>(json),
        "ReencryptionBody" => read::<crate::encryption::ReencryptionBody>(json),
        "ResetView" => read::<crate::watch::ResetView>(json),
        "RevisionsView" => read::<crate::revision::RevisionsView>(json),
        "RolesView" => read::<crate::namespaces::RolesView>(json),
        "RolloutView" => read::<crate::rollout::RolloutView>(json),
        "SchemaBindingView" => read::<crate::namespaces::SchemaBindingView>(json),
        "SchemaPage" => read::<Page<crate::schema::SchemaItem>>(json),
        "SchemaReport" => read::<crate::schema::SchemaReport>(json),
        "SchemaView" => read::<crate::schema::SchemaView>(json),
        "SchemaWrittenView" => read::<crate::schema::SchemaWrittenView>(json),
        "SearchPage" => read::<Page<crate::search::SearchMatch>>(json),
        "SnapshotView" => read::<crate::cluster::SnapshotView>(json),
        "SpringEnvironment" => read::<crate::spring::SpringEnvironment>(json),
        "StampKey" => read::<crate::internal::StampKey>(json),
        "StampKeysView" => read::<crate::cluster::StampKeysView>(json),
        "VersionDiffView" => read::<crate::history::VersionDiffView>(json),
        "VersionPage" => read::<Page<crate::history::VersionView>>(json),
        "Webhooks" => read::<crate::webhook::WebhooksView>(json),
        "WhoamiView" => read::<crate::whoami::WhoamiView>(json),
        "WorkflowView" => read::<crate::namespaces::WorkflowView>(json),
        "WrittenView" => read::<crate::config::WrittenView>(json),
        _ => Err("`read_as` has no type for this response".to_owned()),
    }
}

pub(super) fn sample_of(name: &str) -> Value {
    Places::default().sample(schema_named(name), name, "", "")
}

/// The JSON pointers at which a sample can grow.
#[derive(Default)]
struct Places {
    objects: Vec<String>,
    enums: Vec<String>,
}

impl Places {
    /// Builds a value with every optional member. `owner` is the nearest named schema, and `member` the nearest member.
    fn sample(&mut self, schema: &Value, owner: &str, member: &str, pointer: &str) -> Value {
        if let Some(name) = reference(schema) {
            return self.sample(schema_named(name), name, member, pointer);
        }
        if let Some(choices) = schema["oneOf"].as_array() {
            let choice = choices.iter().rfind(|choice| choice["type"] != "null");
            return self.sample(choice.expect("a choice"), owner, member, pointer);
        }
        if let Some(values) = schema.get("enum") {
            self.enums.push(pointer.to_owned());
            return values[0].clone();
        }
        if let Some(properties) = schema["properties"].as_object() {
            self.objects.push(pointer.to_owned());
            let mut object = Map::new();
            for (name, property) in properties {
                object.insert(
                    name.clone(),
                    self.sample(property, owner, name, &format!("{pointer}/{name}")),
                );
            }
            return Value::Object(object);
        }
        match schema["type"].as_str().or(schema["type"][0].as_str()) {
            Some("array") => json!([self.sample(&schema["items"], owner, member, &format!("{pointer}/0"))]),
            Some("object") if schema["additionalProperties"].is_object() => {
                let value = self.sample(&schema["additionalProperties"], owner, "", &format!("{pointer}/a"));
                json!({"a": value})
            }
            Some("object") => {
                let object = opaque_object(member);
                self.note_objects(&object, pointer);
                object
            }
            Some("string") => {
                if STRING_ENUMS.contains(&member) {
                    self.enums.push(pointer.to_owned());
                }
                string(schema, owner, member)
            }
            Some("boolean") => json!(true),
            _ => json!(1),
        }
    }

    fn note_objects(&mut self, json: &Value, pointer: &str) {
        if let Some(members) = json.as_object() {
            self.objects.push(pointer.to_owned());
            for (name, member) in members {
                self.note_objects(member, &format!("{pointer}/{name}"));
            }
        }
    }
}

/// Returns a valid value for a member that the document describes only as an object.
fn opaque_object(member: &str) -> Value {
    match member {
        "governance" => json!({"stampKey": {"keyId": "k", "publicKey": "AAAA", "notAfter": TIME}}),
        "live" | "violations" => json!({"pointer": "", "keyword": "type", "message": "a"}),
        "managedBy" => json!({"kubernetesNamespace": "a", "name": "a", "uid": "a"}),
        "namespaces" => json!({
            "path": "/a", "keys": ["a"], "drafts": [], "requests": [], "roles": {}, "temporaryRoles": [], "webhooks": [],
            "hasSchema": true, "hasUnfinishedRollout": true, "contentRevision": 1, "rulesDigest": Digest::of(b"a"),
        }),
        "rejection" => json!({"requestNotPending": {"state": "Published"}}),
        "targets" => json!({"kind": "event", "id": "a"}),
        "terms" => json!({"undoWindow": "1h"}),
        _ => json!({}),
    }
}

fn string(schema: &Value, owner: &str, member: &str) -> Value {
    let text = match member {
        _ if schema["format"] == "date-time" => TIME,
        _ if member.ends_with("Digest") || ["digest", "draft", "hash", "previousHash"].contains(&member) => {
            return json!(Digest::of(b"a"));
        }
        _ if schema["example"].is_string() => return schema["example"].clone(),
        "publishedAt" | "time" | "undoUntil" => TIME,
        "action" => "config.published",
        "events" => "published",
        "operation" => "Put",
        "state" if owner == "WebhookStatus" => "healthy",
        "state" => "Published",
        "newType" | "previousType" | "type" => "number",
        "publicKey" => "AAAA",
        "address" | "addresses" | "ip" => "127.0.0.1",
        "url" => "https://example.com/a",
        "inheritedBy" | "inheritsFrom" | "namespace" | "namespaces" | "path" | "rollouts" => "/a",
        "revisedBy" => "pr-1",
        "approver" | "authorsNeedingReview" | "clusterOwner" => "user:bob",
        "actor" | "admin" | "approvalsCounted" | "approvers" | "author" | "by" | "contributors" | "editor"
        | "eligibleApprovers" | "groups" | "login" | "principal" | "publisher" | "readers" | "secretReader"
        | "subject" | "subjects" | "viewer" => "user:ada",
        _ if member.ends_with("By") => "user:ada",
        _ => "a",
    };
    json!(text)
}
