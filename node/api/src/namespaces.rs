//! Config namespaces as readers see them and admins write them.

pub mod settings;

use std::sync::Arc;

use self::settings::{FreezeSchema, NamespaceSettingsSchema, RolesSchema, SchemaBindingSchema, WorkflowSchema};
use confman_core::cluster::ClusterRecord;
use confman_core::cluster_version::EFFECTIVE_VIEWS;
use confman_core::hold::freeze_at;
use confman_core::ids::{NamespacePath, RequestId, Timestamp};
use confman_core::namespace::{
    Claim, ConfigNamespace, Freeze, NamespaceSettings, RoleAssignments, SchemaBinding, Workflow, effective_channels,
    effective_workflow, inheritance_chain, iter_lineage,
};
use confman_core::principal::Principal;
use confman_core::warning::Warning;
use garde::Validate;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::warning_schema::WarningSchema;

/// One config namespace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct NamespaceView {
    /// Its path.
    #[schema(value_type = String)]
    pub path: NamespacePath,
    /// What is set at it, as it is written with PUT.
    #[schema(value_type = NamespaceSettingsSchema)]
    pub settings: NamespaceSettings,
    /// The `ConfigNamespace` object that manages it; absent for one managed over HTTP.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Object>)]
    pub managed_by: Option<Claim>,
    /// Log index of its last change: its entity tag.
    pub revision: u64,
    /// The last request for looser settings, open or refused; absent once the settings have changed since.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub governance_request: Option<RequestId>,
    /// When it was created.
    #[schema(value_type = String, format = DateTime)]
    pub created_at: Timestamp,
    /// Who created it.
    #[schema(value_type = String)]
    pub created_by: Principal,
    /// When it changed last.
    #[schema(value_type = String, format = DateTime)]
    pub updated_at: Timestamp,
    /// Who changed it last.
    #[schema(value_type = String)]
    pub updated_by: Principal,
    /// What applies there, with its ancestors' settings. Absent from nodes of version 0.1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub effective: Option<EffectiveSettingsView>,
}

/// What applies in a namespace, with its ancestors' settings.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct EffectiveSettingsView {
    /// The strictest workflow of the namespace and its ancestors. `channels` is always set.
    #[schema(value_type = WorkflowSchema)]
    pub workflow: Workflow,
    /// The ancestors whose values, roles and schemas it inherits, nearest first.
    #[schema(value_type = Vec<String>)]
    pub inherits_from: Vec<NamespacePath>,
    /// The freeze in force now, its own or an ancestor's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub freeze: Option<FreezeView>,
    /// Whether its approvals and freezes also apply to the values that it inherits: `workflow.protectInherited`, or the cluster's
    /// default. Absent before cluster version 3.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub protect_inherited: Option<bool>,
}

/// A freeze in force.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct FreezeView {
    /// The namespace that sets it.
    #[schema(value_type = String)]
    pub namespace: NamespacePath,
    /// When it started, if that was set.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime)]
    pub from: Option<Timestamp>,
    /// When it ends; absent if it lasts until it is lifted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime)]
    pub until: Option<Timestamp>,
    /// Why.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

impl FreezeView {
    /// The freeze of the first namespace of `lineage` at `time`, if there is one.
    pub fn at(lineage: &[Arc<ConfigNamespace>], time: Timestamp) -> Option<Self> {
        freeze_at(lineage, time).map(|(path, freeze)| Self {
            namespace: path.clone(),
            from: freeze.from,
            until: freeze.until,
            reason: freeze.reason.clone(),
        })
    }
}

impl NamespaceView {
    /// The view of `namespace` with its effective settings at `now`; `lineage` is the namespace and its ancestors, nearest first.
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
            freeze: FreezeView::at(lineage, now),
            protect_inherited: None,
        };
        Self {
            effective: Some(effective),
            ..Self::of(namespace)
        }
    }

    /// Adds the effective settings that depend on `cluster`.
    #[must_use]
    pub fn in_cluster(mut self, cluster: Option<&ClusterRecord>) -> Self {
        let cluster = cluster.filter(|cluster| cluster.version >= EFFECTIVE_VIEWS);
        if let Some(effective) = &mut self.effective {
            effective.protect_inherited = cluster.map(|cluster| cluster.protects_inherited(effective.workflow));
        }
        self
    }

    /// The view of `namespace`.
    pub fn of(namespace: &ConfigNamespace) -> Self {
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

/// A new namespace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema, Validate)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[garde(allow_unvalidated)]
pub struct CreateNamespaceBody {
    /// Its path.
    #[schema(value_type = String)]
    pub path: NamespacePath,
    /// What is set at it.
    #[schema(value_type = NamespaceSettingsSchema)]
    pub settings: NamespaceSettings,
}

/// The part `:roles` of a namespace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema, Validate)]
#[serde(deny_unknown_fields)]
#[garde(allow_unvalidated)]
pub struct RolesView {
    /// Role assignments.
    #[schema(value_type = RolesSchema)]
    pub roles: RoleAssignments,
}

/// The part `:schema` of a namespace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema, Validate)]
#[serde(deny_unknown_fields)]
#[garde(allow_unvalidated)]
pub struct SchemaBindingView {
    /// What it binds; none: whatever its ancestors ask for.
    #[schema(value_type = Option<SchemaBindingSchema>)]
    pub schema: Option<SchemaBinding>,
}

/// The part `:workflow` of a namespace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema, Validate)]
#[serde(deny_unknown_fields)]
#[garde(allow_unvalidated)]
pub struct WorkflowView {
    /// Its own rules; none: the floor of its ancestors.
    #[schema(value_type = Option<WorkflowSchema>)]
    pub workflow: Option<Workflow>,
}

/// The part `:freeze` of a namespace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema, Validate)]
#[serde(deny_unknown_fields)]
#[garde(allow_unvalidated)]
pub struct FreezeSettingView {
    /// Its own freeze; `null` lifts it. Required, so that an empty body neither lifts one nor seems to set one.
    #[serde(deserialize_with = "Option::deserialize")]
    #[schema(value_type = Option<FreezeSchema>, required = true)]
    pub freeze: Option<Freeze>,
}

/// A namespace that was written.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct NamespaceWrittenView {
    /// Its path.
    #[schema(value_type = String)]
    pub path: NamespacePath,
    /// Log index of its last change.
    pub revision: u64,
    /// The encrypted keys whose values were stored in plain text before the schema said so.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<WarningSchema>)]
    pub warnings: Vec<Warning>,
}

/// A change of governance that waits for others: the old settings stay in force until they agree.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct PendingView {
    /// The namespace.
    #[schema(value_type = String)]
    pub namespace: NamespacePath,
    /// The publish request that they decide.
    #[schema(value_type = String)]
    pub request_id: RequestId,
}
