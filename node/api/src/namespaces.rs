//! Request and response types of `/api/v1/namespaces`: a config namespace's own and effective settings, and
//! sub-resources such as `:roles`.

mod document;
pub mod settings;

use std::sync::Arc;

use self::settings::{FreezeSchema, NamespaceSettingsSchema, RolesSchema, SchemaBindingSchema, WorkflowSchema};
use confman_core::cluster::ClusterRecord;
use confman_core::effect::is_protected;
use confman_core::hold::freeze_at;
use confman_core::ids::{NamespacePath, RequestId, Timestamp};
use confman_core::namespace::{
    Claim, ConfigNamespace, Freeze, NamespaceSettings, RoleAssignments, SchemaBinding, Workflow, WorkflowSettings,
    approver_rules, effective_channels, effective_workflow, inheritance_chain, iter_lineage,
};
use confman_core::principal::Principal;
use confman_core::review_rules::ReviewRules;
use confman_core::warning::Warning;
use garde::Validate;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::approval_status::EffectiveRuleView;

/// One config namespace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct NamespaceView {
    /// Path of the namespace, such as `/teams/payments`.
    #[schema(value_type = String)]
    pub path: NamespacePath,
    /// The namespace's own settings, in the form that PUT accepts.
    #[serde(with = "document")]
    #[schema(value_type = NamespaceSettingsSchema)]
    pub settings: NamespaceSettings,
    /// The `ConfigNamespace` object that manages the namespace; absent if it is managed over HTTP.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Object>)]
    pub managed_by: Option<Claim>,
    /// Log index of the namespace's last change; also its entity tag.
    pub revision: u64,
    /// ID of the last publish request that would loosen the settings, while it is open, or once it is closed until the
    /// settings change. Earlier ones may be open too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub governance_request: Option<RequestId>,
    /// Time at which the namespace was created.
    #[schema(value_type = String, format = DateTime)]
    pub created_at: Timestamp,
    /// The principal that created the namespace.
    #[schema(value_type = String)]
    pub created_by: Principal,
    /// Time of the last change.
    #[schema(value_type = String, format = DateTime)]
    pub updated_at: Timestamp,
    /// The principal that made the last change.
    #[schema(value_type = String)]
    pub updated_by: Principal,
    /// The settings in effect, including those inherited from ancestors.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub effective: Option<EffectiveSettingsView>,
}

/// The settings in effect in a namespace, including those inherited from its ancestors.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct EffectiveSettingsView {
    /// The strictest workflow of the namespace and its ancestors. `channels` is always set. `approvers` and
    /// `pullRequests` never are: see `approverRules` and the namespace's own settings.
    #[schema(value_type = WorkflowSchema)]
    pub workflow: Workflow,
    /// The ancestors whose values, roles and schemas the namespace inherits, nearest first.
    #[schema(value_type = Vec<String>)]
    pub inherits_from: Vec<NamespacePath>,
    /// The freeze now in effect, whether the namespace's own or an ancestor's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub freeze: Option<FreezeView>,
    /// Whether the namespace's approvals and freezes also apply to the values that it inherits:
    /// `workflow.protectInherited`, or the cluster's default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub protect_inherited: Option<bool>,
    /// The approver rules of the namespace and of all its ancestors, nearest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub approver_rules: Vec<EffectiveRuleView>,
    /// How many namespaces below this one the caller may not read. Counted only when a single namespace is read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hidden_descendants: Option<usize>,
    /// The rules that the people with roles here cannot meet and, when a single namespace is read, the keywords of its
    /// schema that do not apply. Each warning's key names the setting.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<Warning>,
}

/// A change freeze that is in effect.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct FreezeView {
    /// The namespace that sets the freeze.
    #[schema(value_type = String)]
    pub namespace: NamespacePath,
    /// Start of the freeze, if one was set.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime)]
    pub from: Option<Timestamp>,
    /// End of the freeze; absent if it lasts until it is lifted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime)]
    pub until: Option<Timestamp>,
    /// Reason for the freeze.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

impl FreezeView {
    /// Returns the freeze in effect at `time`, if any. `lineage` is the namespace and its ancestors, nearest first.
    pub fn active_at(lineage: &[Arc<ConfigNamespace>], time: Timestamp) -> Option<Self> {
        freeze_at(lineage, time).map(|(path, freeze)| Self {
            namespace: path.clone(),
            from: freeze.from,
            until: freeze.until,
            reason: freeze.reason.clone(),
        })
    }
}

impl NamespaceView {
    /// Builds the view of `namespace` with its effective settings at `now`. `lineage` is the namespace and its
    /// ancestors, nearest first.
    pub fn with_effective_settings(
        namespace: &ConfigNamespace,
        lineage: &[Arc<ConfigNamespace>],
        now: Timestamp,
    ) -> Self {
        let ancestors = inheritance_chain(iter_lineage(lineage)).skip(1);
        let effective = EffectiveSettingsView {
            workflow: Workflow {
                channels: Some(effective_channels(iter_lineage(lineage))),
                ..effective_workflow(iter_lineage(lineage))
            },
            inherits_from: ancestors.map(|ancestor| ancestor.path.clone()).collect(),
            freeze: FreezeView::active_at(lineage, now),
            protect_inherited: None,
            hidden_descendants: None,
            approver_rules: approver_rules(lineage)
                .map(|(path, rule)| EffectiveRuleView::new(path, rule))
                .collect(),
            warnings: Vec::new(),
        };
        Self {
            effective: Some(effective),
            ..Self::from_namespace(namespace)
        }
    }

    /// Fills in `protect_inherited`, the effective setting that depends on the defaults of `cluster`.
    #[must_use]
    pub fn with_cluster_defaults(mut self, lineage: &[Arc<ConfigNamespace>], cluster: Option<&ClusterRecord>) -> Self {
        if let Some(effective) = &mut self.effective {
            effective.protect_inherited = cluster.map(|cluster| is_protected(lineage, cluster));
        }
        self
    }

    /// Builds the view of `namespace`, without effective settings.
    pub fn from_namespace(namespace: &ConfigNamespace) -> Self {
        let ConfigNamespace {
            path,
            claim,
            settings,
            governance_stamp: _,
            created_at,
            created_by,
            updated_at,
            updated_by,
            revision,
            governance_request,
            pull_requests_merged_after: _,
            pull_request_ledger: _,
            rollout: _,
            schema_bound_at: _,
            created_over_keys: _,
            released: _,
            role_clock: _,
        } = namespace;
        Self {
            path: path.clone(),
            settings: settings.clone(),
            managed_by: claim.clone(),
            revision: *revision,
            governance_request: governance_request.clone(),
            created_at: *created_at,
            created_by: created_by.clone(),
            updated_at: *updated_at,
            effective: None,
            updated_by: updated_by.clone(),
        }
    }
}

/// Request to create a namespace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema, Validate)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[garde(allow_unvalidated)]
pub struct CreateNamespaceBody {
    /// Path of the new namespace, such as `/teams/payments`.
    #[schema(value_type = String)]
    pub path: NamespacePath,
    /// The namespace's initial settings.
    #[serde(
        serialize_with = "document::serialize_request",
        deserialize_with = "document::deserialize_request"
    )]
    #[schema(value_type = NamespaceSettingsSchema)]
    pub settings: NamespaceSettings,
}

/// The `:roles` sub-resource of a namespace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema, Validate)]
#[serde(deny_unknown_fields)]
#[garde(allow_unvalidated)]
pub struct RolesView {
    /// Role assignments.
    #[schema(value_type = RolesSchema)]
    pub roles: RoleAssignments,
}

/// The `:schema` sub-resource of a namespace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema, Validate)]
#[serde(deny_unknown_fields)]
#[garde(allow_unvalidated)]
pub struct SchemaBindingView {
    /// The namespace's own schema binding. If `null`, only the ancestors' schemas apply.
    #[schema(value_type = Option<SchemaBindingSchema>)]
    pub schema: Option<SchemaBinding>,
}

/// The `:workflow` sub-resource of a namespace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema, Validate)]
#[serde(deny_unknown_fields, from = "WorkflowJson", into = "WorkflowJson")]
#[garde(allow_unvalidated)]
pub struct WorkflowView {
    /// The namespace's own workflow. If `null`, only the ancestors' workflow applies.
    #[schema(value_type = Option<WorkflowSchema>)]
    pub workflow: Option<Workflow>,
    /// `approvers` and `pullRequests`, which are members of `workflow` in JSON.
    #[schema(ignore, value_type = Object, required = false)]
    pub review_rules: ReviewRules,
}

#[derive(Serialize, Deserialize)]
#[serde(rename = "WorkflowView", deny_unknown_fields)]
struct WorkflowJson {
    workflow: Option<WorkflowSettings>,
}

impl From<WorkflowJson> for WorkflowView {
    fn from(json: WorkflowJson) -> Self {
        let (workflow, review_rules) = WorkflowSettings::split(json.workflow);
        Self { workflow, review_rules }
    }
}

impl From<WorkflowView> for WorkflowJson {
    fn from(view: WorkflowView) -> Self {
        Self {
            workflow: WorkflowSettings::join(view.workflow, view.review_rules),
        }
    }
}

/// The `:freeze` sub-resource of a namespace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema, Validate)]
#[serde(deny_unknown_fields)]
#[garde(allow_unvalidated)]
pub struct FreezeSettingView {
    /// The namespace's own freeze; `null` lifts it. The field is required, so that an empty body is rejected instead of
    /// lifting the freeze or seeming to set one.
    #[serde(deserialize_with = "Option::deserialize")]
    #[schema(value_type = Option<FreezeSchema>, required = true)]
    pub freeze: Option<Freeze>,
}

/// The result of creating or updating a namespace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct NamespaceWrittenView {
    /// Path of the namespace.
    #[schema(value_type = String)]
    pub path: NamespacePath,
    /// Log index of the namespace's last change.
    pub revision: u64,
    /// Warnings about rules that nobody can meet, requests that the change withdrew, and values in plain text that the
    /// schema now marks as encrypted.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<Warning>,
}

/// A governance change that awaits approval. Its parts that loosen nothing, such as a revoked role, already apply.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct PendingView {
    /// The namespace whose governance would change.
    #[schema(value_type = String)]
    pub namespace: NamespacePath,
    /// ID of the publish request that needs approval.
    #[schema(value_type = String)]
    pub request_id: RequestId,
    /// Warnings about rules that nobody can meet meanwhile, and requests that the change withdrew.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<Warning>,
}
