//! The `ConfigNamespace` CRD: a path in the configuration tree, with its roles, workflow, schema, webhooks and
//! projections.

use std::collections::BTreeMap;

use garde::Validate;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::CustomResource;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::deploy::DeployStatus;
use crate::projection::Projection;
use crate::publish_request::{RefusedReview, Review};
use crate::reader_rollout::ReaderRollout;
use crate::rollout::Watch;
use crate::rollout_status::{RolloutStatus, WatchProgress};
use crate::schema;
use crate::summary::StatusSummary;
use crate::validation::check_object_name;
use crate::webhook::Webhook;
use crate::workflow::{Freeze, HistoryRetention, Schema, Workflow};

/// The desired state of a config namespace.
#[derive(CustomResource, Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema, Validate)]
#[kube(
    group = "confman.io",
    version = "v1alpha1",
    kind = "ConfigNamespace",
    doc = "A config namespace: a path in a Confman cluster, with its roles, approval workflow, schema, webhooks and ConfigMap projections.",
    namespaced,
    status = "ConfigNamespaceStatus",
    shortname = "cns",
    category = "confman",
    selectable = ".spec.path",
    printcolumn = r#"{"name":"Path","type":"string","jsonPath":".spec.path"}"#,
    printcolumn = r#"{"name":"Ready","type":"string","jsonPath":".status.summary.ready"}"#,
    printcolumn = r#"{"name":"Reason","type":"string","jsonPath":".status.summary.reason"}"#,
    printcolumn = r#"{"name":"Approvers","type":"integer","jsonPath":".spec.workflow.minApprovers"}"#,
    printcolumn = r#"{"name":"Keys","type":"integer","jsonPath":".status.keys"}"#,
    printcolumn = r#"{"name":"Pending","type":"integer","jsonPath":".status.pendingRequests"}"#,
    printcolumn = r#"{"name":"Delivery","type":"string","jsonPath":".status.conditions[?(@.type==\"Delivered\")].reason"}"#,
    printcolumn = r#"{"name":"Drift","type":"string","jsonPath":".status.conditions[?(@.type==\"Drifted\")].reason"}"#,
    printcolumn = r#"{"name":"Age","type":"date","jsonPath":".metadata.creationTimestamp"}"#
)]
#[serde(rename_all = "camelCase")]
#[garde(allow_unvalidated)]
pub struct ConfigNamespaceSpec {
    /// The `ConfmanCluster` that stores the namespace. Immutable.
    #[schemars(extend("x-kubernetes-validations" = [
        {"rule": "self == oldSelf", "message": "clusterRef is immutable"}
    ]))]
    #[garde(dive)]
    pub cluster_ref: ClusterRef,
    /// Path of the config namespace, such as `/teams/payments`: at most 16 segments and 512 bytes. Immutable.
    #[schemars(
        regex(pattern = r"^/([a-z0-9]([a-z0-9._-]{0,61}[a-z0-9])?(/[a-z0-9]([a-z0-9._-]{0,61}[a-z0-9])?){0,15})?$"),
        extend("x-kubernetes-validations" = [{"rule": "self == oldSelf", "message": "path is immutable"}])
    )]
    #[garde(length(chars, min = 1, max = 512))]
    pub path: String,
    /// Human-readable name: at most 128 bytes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(length(chars, max = 128))]
    pub display_name: Option<String>,
    /// Free-form description: at most 2048 bytes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(length(chars, max = 2048))]
    pub description: Option<String>,
    /// Contact details of the team that owns the namespace: at most 256 bytes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(length(chars, max = 256))]
    pub owner: Option<String>,
    /// Whether the namespace inherits roles, schemas and values from its ancestors. The ancestors' workflow applies
    /// even if this is false. Default: true.
    #[serde(default = "default_inherit")]
    pub inherit: bool,
    /// Whether the namespace inherits roles. If false, it still inherits values, schemas and workflow, and root admins
    /// keep their role. Changing it needs approval; see `docs/security/authorization.md`. Default: as `inherit`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub inherit_roles: Option<bool>,
    /// Role assignments: at most 256 subjects in all, each `user:NAME`, `group:NAME`, `serviceaccount:NAMESPACE/NAME`
    /// or `key:NAME`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub roles: Option<Roles>,
    /// Roles that end by themselves: at most 64. Granting or extending one needs approval. An entry that has ended grants
    /// nothing, and may stay.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[garde(length(max = 64), dive)]
    pub temporary_roles: Vec<TemporaryRole>,
    /// Approval rules for changes; see `docs/concepts/approvals.md`. Default: inherited from the parent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub workflow: Option<Workflow>,
    /// Change freeze: stops publishing in this namespace and all descendants. Approved requests wait, and undo still
    /// works. `{}` freezes immediately. Lifting a freeze early needs approval; see
    /// `docs/guides/undo-and-scheduling.md`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub freeze: Option<Freeze>,
    /// JSON Schema that validates the values, in addition to the ancestors' schemas. Set exactly one of `inline`, `ref`
    /// and `configMapRef`; see `docs/guides/schemas.md`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub schema: Option<Schema>,
    /// Retention of old versions. A version is deleted only when it exceeds both the version limit and the age limit.
    /// Default: inherited from the parent, else keep all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub history_retention: Option<HistoryRetention>,
    /// What the operator deletes along with this object. The CRD shows the text of [`DeletionPolicy`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deletion_policy: Option<DeletionPolicy>,
    /// Webhooks that receive the namespace's events: at most 16.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["name"]))]
    #[garde(length(max = 16), dive)]
    pub webhooks: Vec<Webhook>,
    /// `ConfigMap`s that the operator keeps in sync with the published values: at most 16.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["configMapName"]))]
    #[garde(length(max = 16), dive)]
    pub projections: Vec<Projection>,
    /// Workloads and checks to watch after each publish, for applications that read over HTTP; see
    /// `docs/guides/rollouts.md`. Default: nothing is watched.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub watch: Option<Watch>,
    /// Delivers each change in stages to applications that read over HTTP or at start-up, in place of `watch`; see
    /// `docs/guides/rollouts.md`. Default: all of them get a change at once.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub rollout: Option<ReaderRollout>,
}

fn default_inherit() -> bool {
    true
}

/// What the operator deletes with this object. `Retain`: nothing. `Delete`: its projected `ConfigMap`s, and the config
/// namespace if it is empty and deleting it needs no approval. Published values are never deleted, and the
/// object's roles and webhooks end in either case. Default: `Retain`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum DeletionPolicy {
    /// Delete nothing.
    Retain,
    /// Delete what can be recreated: the projected `ConfigMap`s, and the config namespace if it is empty and that
    /// needs no approval.
    Delete,
}

/// A reference to a `ConfmanCluster`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
pub struct ClusterRef {
    /// Name of the `ConfmanCluster`.
    #[schemars(regex(pattern = r"^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$"))]
    #[garde(length(chars, min = 1, max = 253), custom(check_object_name))]
    pub name: String,
    /// Kubernetes namespace of the `ConfmanCluster`. A cluster in another namespace must list this one in
    /// `spec.delegations`. Default: this object's namespace.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(regex(pattern = r"^[a-z0-9]([a-z0-9-]*[a-z0-9])?$"))]
    #[garde(length(chars, min = 1, max = 63), inner(custom(check_object_name)))]
    pub namespace: Option<String>,
}

/// Role assignments: at most 256 subjects in all. The roles are `viewer`, `editor`, `publisher` and `admin`; each
/// includes the permissions of those before it, apart from reading secrets. That needs `secretReader`, or for a machine
/// `viewer`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
pub struct Roles {
    /// Subjects that can read published values. The machines among them also get secrets.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("x-kubernetes-list-type" = "set"))]
    #[garde(length(max = 256), inner(length(chars, min = 1, max = 320)))]
    pub viewer: Vec<String>,
    /// Subjects that can read published values, including secrets. No other role includes this one.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("x-kubernetes-list-type" = "set"))]
    #[garde(length(max = 256), inner(length(chars, min = 1, max = 320)))]
    pub secret_reader: Vec<String>,
    /// Subjects that can read, and submit changes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("x-kubernetes-list-type" = "set"))]
    #[garde(length(max = 256), inner(length(chars, min = 1, max = 320)))]
    pub editor: Vec<String>,
    /// Subjects that can read, submit, and approve or reject other people's changes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("x-kubernetes-list-type" = "set"))]
    #[garde(length(max = 256), inner(length(chars, min = 1, max = 320)))]
    pub publisher: Vec<String>,
    /// Subjects that can read, submit, review, and change roles and workflow.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("x-kubernetes-list-type" = "set"))]
    #[garde(length(max = 256), inner(length(chars, min = 1, max = 320)))]
    pub admin: Vec<String>,
}

/// A role with an end date.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[garde(allow_unvalidated)]
pub struct TemporaryRole {
    /// The role to grant. An admin of `/` cannot be temporary.
    pub role: RoleName,
    /// Who gets the role: `user:NAME`, `group:NAME`, `serviceaccount:NAMESPACE/NAME` or `key:NAME`.
    #[garde(length(chars, min = 1, max = 320))]
    pub subject: String,
    /// When the role ends, as an RFC 3339 time such as `2027-01-15T00:00:00Z`.
    #[schemars(length(max = 64))]
    pub until: String,
}

/// The role to grant: `viewer`, `secretReader`, `editor`, `publisher` or `admin`. An admin of `/` cannot be temporary.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum RoleName {
    /// Reads published values.
    Viewer,
    /// Reads published values, including secrets.
    SecretReader,
    /// Reads, and submits changes.
    Editor,
    /// Reads, submits and reviews.
    Publisher,
    /// Also changes roles and workflow.
    Admin,
}

/// The observed state of a config namespace.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ConfigNamespaceStatus {
    /// The `metadata.generation` that this status describes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,
    /// Conditions: `Ready`, `Reconciling`, `Stalled` and, where they apply, `Frozen`, `GovernancePending`, `Projected`,
    /// `Delivered`, `Drifted`, `DeploysBlocked`, `CaPublished`, `SchemaValid`, `RotationDue` and `WebhooksReady`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(schema_with = "schema::conditions")]
    pub conditions: Vec<Condition>,
    /// What `kubectl get` shows. It is derived from the conditions, which programs should read instead.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub summary: Option<StatusSummary>,
    /// ID of the cluster in which the namespace was created. A recreated cluster has a different ID and does not
    /// contain the namespace.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64))]
    pub cluster_id: Option<String>,
    /// Raft log index of the namespace's last change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revision: Option<i64>,
    /// Number of keys with a published value, capped at 10000.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keys: Option<i64>,
    /// Number of open publish requests, including those submitted over HTTP; capped at 10000.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pending_requests: Option<i64>,
    /// How applications in this Kubernetes namespace reach the nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub connection: Option<Connection>,
    /// The projections in effect: those of the last spec that the nodes accepted.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16))]
    pub projections: Vec<Projection>,
    /// The `ConfigMap`s that the projections have adopted. They stay adopted even if a deploy removes their annotations.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16))]
    pub adopted_config_maps: Vec<String>,
    /// The last deploy of each adopted `ConfigMap`, unless it is both in effect and recorded.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16))]
    pub deploys: Vec<DeployStatus>,
    /// The `ConfigMap`s that the projections have written. Any other may still await its first values.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub written_config_maps: Vec<String>,
    /// The last generation that a cluster has accepted whole. `kubectl confman recover` declares only that one again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub accepted_generation: Option<i64>,
    /// The `ConfigMap`s that stay as they are, because their content is not from this cluster's history, as after a restore.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub held_config_maps: Vec<HeldConfigMap>,
    /// The `ConfigMap`s that are paused or edited by hand, and such changes that are not in the audit log yet.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub manual_changes: Option<crate::manual_changes::ManualChanges>,
    /// The progress of each projection that has a `rollout`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16))]
    pub rollouts: Vec<RolloutStatus>,
    /// The `spec.watch` that is in effect.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub watch: Option<Watch>,
    /// The `spec.rollout` that is in effect.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rollout: Option<ReaderRollout>,
    /// The progress of the watch or `rollout` in effect.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub watch_progress: Option<WatchProgress>,
    /// The deletion policy that applies to the projections in effect.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deletion_policy: Option<DeletionPolicy>,
    /// A change that loosens governance and awaits approval. The previous settings stay in effect.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub governance: Option<PendingGovernance>,
    /// Reviews of the pending change in `governance`. Each admin approves or rejects it by adding one entry in their
    /// own name.
    #[serde(default)]
    #[schemars(length(max = 32), extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["reviewer"]))]
    pub reviews: Vec<Review>,
    /// Reviews that the nodes did not accept, with the reason.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 32), extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["reviewer"]))]
    pub refused_reviews: Vec<RefusedReview>,
    /// Digest of the stamp (signed attestation) of the governance in effect.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 71))]
    pub governance_stamp: Option<String>,
    /// Digest of the governance stamp in effect as admission signed it. Set if the stamp's annotation holds a MAC
    /// instead of the signature. The next stamp references this digest as its predecessor.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 71))]
    pub signed_governance_stamp: Option<String>,
}

/// A `ConfigMap` whose content the cluster cannot account for. `kubectl confman recover` submits that content for review.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct HeldConfigMap {
    /// Name of the `ConfigMap`.
    pub name: String,
    /// Its annotation `confman.io/revision`, which is a log index of the lost history.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revision: Option<i64>,
}

/// The address of a cluster's HTTP API, and the CA to verify it with.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Connection {
    /// Base URL inside Kubernetes, without `/api/v1`. It uses `https` if the cluster offers TLS.
    pub url: String,
    /// URL that returns this namespace's values, including inherited ones, as one JSON object.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub values_url: Option<String>,
    /// Name of the `ConfigMap` in this Kubernetes namespace whose `ca.crt` verifies the nodes. Absent for plain HTTP,
    /// for a certificate that comes without a CA, and while the condition `CaPublished` is false.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ca_config_map: Option<String>,
}

/// A governance change that awaits approval and is not yet in effect.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PendingGovernance {
    /// ID of the publish request for this change.
    #[schemars(length(max = 64))]
    pub request_id: String,
    /// Digest of the change. A review must give it as `reviewedDigest`.
    #[schemars(length(max = 71))]
    pub digest: String,
    /// The user who submitted the change.
    #[schemars(length(max = 600))]
    pub requested_by: String,
    /// One-line summary of the settings that the change loosens.
    #[schemars(length(max = 1024))]
    pub loosens: String,
    /// The admins who have approved so far.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 32), inner(length(max = 600)))]
    pub approved_by: Vec<String>,
    /// The approvals that only certain people can give, such as `1 approval from user:ada for acceptDeploys`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), inner(length(max = 1024)))]
    pub unmet_rules: Vec<String>,
    /// The approvals in `status.reviews` that the nodes have accepted, as a map of user name to the time of the
    /// review's stamp.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 64))]
    pub accepted_reviews: BTreeMap<String, String>,
}

impl ConfigNamespace {
    /// Whether `projection`, of this object's spec, includes inherited values.
    pub fn is_effective(&self, projection: &Projection) -> bool {
        // The status spells out the default, so a projection that lacks it there was accepted without inherited values.
        let mut accepted = self.status.iter().flat_map(|status| &status.projections);
        let accepted = accepted.find(|it| it.config_map_name == projection.config_map_name);
        projection.effective.unwrap_or(match accepted.map(|it| it.effective) {
            Some(None) => false,
            // Accepting deploys must not take files away unasked.
            Some(Some(true)) => true,
            Some(Some(false)) | None => projection.accept_deploys != Some(true),
        })
    }

    /// The projections of the spec as the status lists them, with `effective: true` wherever that is the default.
    pub fn resolved_projections(&self) -> Vec<Projection> {
        let resolve = |projection: &Projection| Projection {
            effective: projection.effective.or(self.is_effective(projection).then_some(true)),
            ..projection.clone()
        };
        self.spec.projections.iter().map(resolve).collect()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn projection_is_effective_unless_it_was_accepted_without() {
        let is_effective = |mut wanted: Value, accepted: Value| {
            (wanted["configMapName"], wanted["format"]) = (json!("web"), json!("keys"));
            let object = json!({"metadata": {}, "status": {"projections": accepted},
                "spec": {"clusterRef": {"name": "demo"}, "path": "/shop", "projections": [wanted]}});
            let object: ConfigNamespace = serde_json::from_value(object).expect("a namespace");
            object.resolved_projections()[0].effective == Some(true)
        };
        let accepted = |effective: Value| json!([{"configMapName": "web", "format": "keys", "effective": effective}]);
        assert!(is_effective(json!({}), json!([])));
        assert!(is_effective(json!({}), accepted(json!(false))));
        assert!(is_effective(json!({"effective": true}), accepted(Value::Null)));
        assert!(!is_effective(json!({}), accepted(Value::Null)));
        assert!(!is_effective(json!({"acceptDeploys": true}), json!([])));
        assert!(is_effective(json!({"acceptDeploys": true}), accepted(json!(true))));
    }
}
