//! The JSON form of `Governance`, in which the review rules are members of `workflow`.
//!
//! The fields are repeated rather than flattened, because `serde(flatten)` loses the field's path in parse errors.

use serde::{Deserialize, Serialize};

use super::{
    Channels, Freeze, Governance, HistoryRetention, OmittedFields, PublishMode, RoleAssignments, RollbackMode,
    SchemaBinding, WarningMode, Workflow,
};
use crate::ids::Period;
use crate::review_rules::{ApproverRule, PullRequestSource, ReviewRules};

/// A [`Workflow`] with its [`ReviewRules`], as users write them.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct WorkflowSettings {
    #[serde(skip_serializing_if = "Option::is_none")]
    require_approval: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    min_approvers: Option<u8>,
    #[serde(skip_serializing_if = "Option::is_none")]
    publish: Option<PublishMode>,
    #[serde(skip_serializing_if = "Option::is_none")]
    rollback: Option<RollbackMode>,
    #[serde(skip_serializing_if = "Option::is_none")]
    channels: Option<Channels>,
    #[serde(skip_serializing_if = "Option::is_none")]
    max_keys_per_request: Option<u16>,
    #[serde(skip_serializing_if = "Option::is_none")]
    warnings: Option<WarningMode>,
    #[serde(skip_serializing_if = "Option::is_none")]
    default_undo_window: Option<Period>,
    #[serde(skip_serializing_if = "Option::is_none")]
    max_undo_window: Option<Period>,
    #[serde(skip_serializing_if = "Option::is_none")]
    protect_inherited: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    auto_undo: Option<bool>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    approvers: Vec<ApproverRule>,
    #[serde(skip_serializing_if = "Option::is_none")]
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
    roles: RoleAssignments,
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
            roles: governance.roles,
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
            roles: json.roles,
            workflow,
            review_rules,
            schema: json.schema,
            history_retention: json.history_retention,
            goes_with_object: json.goes_with_object,
            freeze: json.freeze,
        }
    }
}
