//! The JSON form of `Governance`, in which the review rules are members of `workflow`.
//!
//! The fields are repeated rather than flattened, because `serde(flatten)` loses the field's path in parse errors.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{
    Channels, Freeze, Governance, HistoryRetention, OmittedFields, PublishMode, RoleAssignments, RollbackMode,
    SchemaBinding, TemporaryRole, WarningMode, Workflow,
};
use crate::ids::Period;
use crate::review_rules::{ApproverRule, PullRequestSource, ReviewRules};

/// The approval rules that a change must satisfy before it is published.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = Workflow))]
pub struct WorkflowSettings {
    /// Whether changes need approval. If false, the role `publisher` can write directly. Default: true on `/` or with
    /// `minApprovers`, else inherited.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(value_type = bool))]
    require_approval: Option<bool>,
    /// How many other people must approve, at most 16. Default: inherited, else 1. With 0, which needs
    /// `requireApproval: false`, the request of someone who could write directly is published at once.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(value_type = u8, minimum = 0, maximum = 16))]
    min_approvers: Option<u8>,
    /// How an approved request is published: `automatic` (by the last approval) or `manual` (by a reviewer).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<String>, example = "manual"))]
    publish: Option<PublishMode>,
    /// How a rollback works: `instant` (a reviewer does it directly) or `reviewed` (through a publish request).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<String>, example = "reviewed"))]
    rollback: Option<RollbackMode>,
    /// The channels through which requests can be submitted and reviewed. Default: the channel that manages the
    /// namespace.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    channels: Option<Channels>,
    /// Maximum number of keys that one request may change; 1 forbids change sets.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(minimum = 1))]
    max_keys_per_request: Option<u16>,
    /// The effect of a warning about a change: `warn` shows it, and `deny` rejects the change. Default: inherited, else
    /// only a change that breaks readers is rejected.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<String>, example = "deny"))]
    warnings: Option<WarningMode>,
    /// The undo window of a request that does not set one. Default: inherited, else no undo.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<String>, pattern = "^([0-9]+[dhms])+$", example = "1h"))]
    default_undo_window: Option<Period>,
    /// The longest undo window; `0s` forbids undo. Default: inherited, else `7d`, which is also the limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<String>, pattern = "^([0-9]+[dhms])+$", example = "1d"))]
    max_undo_window: Option<Period>,
    /// Whether this namespace's approvals and freezes also apply to changes of the values that it inherits. Default: inherited,
    /// else true in a cluster created at cluster version 3 or later, and false in an upgraded one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    protect_inherited: Option<bool>,
    /// Whether the operator may undo any change but a secret's if its rollout or watch fails, within `defaultUndoWindow` or
    /// else an hour. Turning it off needs approval. Default: inherited, else false.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    auto_undo: Option<bool>,
    /// Approver rules: at most 32. Every rule that matches a changed key applies, as do those of the ancestors.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    approvers: Vec<ApproverRule>,
    /// Counts the approvals of the merged pull requests behind a request. Not inherited. Default: off.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pull_requests: Option<PullRequestSource>,
}

impl Default for WorkflowSettings {
    fn default() -> Self {
        Self::new(Workflow::INHERITED, ReviewRules::default())
    }
}

impl WorkflowSettings {
    fn new(workflow: Workflow, rules: ReviewRules) -> Self {
        let Workflow {
            require_approval,
            min_approvers,
            publish,
            rollback,
            channels,
            max_keys_per_request,
            warnings,
            default_undo_window,
            max_undo_window,
            protect_inherited,
            auto_undo,
            omitted,
        } = workflow;
        Self {
            require_approval: (omitted != OmittedFields::Both).then_some(require_approval),
            min_approvers: (omitted == OmittedFields::None).then_some(min_approvers),
            publish,
            rollback,
            channels,
            max_keys_per_request,
            warnings,
            default_undo_window,
            max_undo_window,
            protect_inherited,
            auto_undo,
            approvers: rules.approvers,
            pull_requests: rules.pull_requests,
        }
    }

    /// Combines the two parts. Rules without a workflow get the default one.
    pub fn join(workflow: Option<Workflow>, rules: ReviewRules) -> Option<Self> {
        (workflow.is_some() || !rules.is_empty()).then(|| Self::new(workflow.unwrap_or_default(), rules))
    }

    pub fn split(settings: Option<Self>) -> (Option<Workflow>, ReviewRules) {
        let Some(settings) = settings else {
            return (None, ReviewRules::default());
        };
        let workflow = Workflow {
            require_approval: settings.require_approval.unwrap_or(Workflow::REVIEWED.require_approval),
            min_approvers: settings.min_approvers.unwrap_or(Workflow::REVIEWED.min_approvers),
            omitted: OmittedFields::new(settings.require_approval.is_some(), settings.min_approvers.is_some()),
            publish: settings.publish,
            rollback: settings.rollback,
            channels: settings.channels,
            max_keys_per_request: settings.max_keys_per_request,
            warnings: settings.warnings,
            default_undo_window: settings.default_undo_window,
            max_undo_window: settings.max_undo_window,
            protect_inherited: settings.protect_inherited,
            auto_undo: settings.auto_undo,
        };
        let rules = ReviewRules {
            approvers: settings.approvers,
            pull_requests: settings.pull_requests,
        };
        (Some(workflow), rules)
    }
}

#[derive(Serialize, Deserialize)]
#[serde(rename = "Governance", rename_all = "camelCase", deny_unknown_fields, default)]
pub(super) struct GovernanceJson {
    owner: Option<String>,
    inherit: bool,
    /// Only ever written as false, so that the digests of other settings stay as they were.
    #[serde(skip_serializing_if = "Option::is_none")]
    inherit_roles: Option<bool>,
    roles: RoleAssignments,
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    temporary_roles: BTreeSet<TemporaryRole>,
    workflow: Option<WorkflowSettings>,
    #[serde(skip_serializing_if = "Option::is_none")]
    schema: Option<SchemaBinding>,
    #[serde(skip_serializing_if = "Option::is_none")]
    history_retention: Option<HistoryRetention>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    goes_with_object: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    freeze: Option<Freeze>,
}

impl Default for GovernanceJson {
    fn default() -> Self {
        Governance::inherited().into()
    }
}

impl From<Governance> for GovernanceJson {
    fn from(governance: Governance) -> Self {
        Self {
            owner: governance.owner,
            inherit: governance.inherit,
            inherit_roles: (!governance.inherit_roles).then_some(false),
            roles: governance.roles,
            temporary_roles: governance.temporary_roles,
            workflow: WorkflowSettings::join(governance.workflow, governance.review_rules),
            schema: governance.schema,
            history_retention: governance.history_retention,
            goes_with_object: governance.goes_with_object,
            freeze: governance.freeze,
        }
    }
}

impl From<GovernanceJson> for Governance {
    fn from(json: GovernanceJson) -> Self {
        let (workflow, review_rules) = WorkflowSettings::split(json.workflow);
        Self {
            owner: json.owner,
            inherit: json.inherit,
            inherit_roles: json.inherit_roles.unwrap_or(true),
            roles: json.roles,
            temporary_roles: json.temporary_roles,
            workflow,
            review_rules,
            schema: json.schema,
            history_retention: json.history_retention,
            goes_with_object: json.goes_with_object,
            freeze: json.freeze,
        }
    }
}
