//! The parts of a namespace's settings that change independently of each other.
//!
//! An update can tighten one part and loosen another. Splitting the settings lets a governance request replace only
//! some fields (`SettingsScope::Fields`), so that it stays valid while the others change.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use strum::{EnumIter, IntoEnumIterator};

use super::{Governance, NamespaceSettings, OmittedFields, RoleAssignments, Workflow};
use crate::access::Role;
use crate::principal::Principal;
use crate::review_rules::{ApproverRule, ReviewRules};

/// One part of [`NamespaceSettings`]. The order is the one in which an update tries to apply them: a rule may need its
/// subjects' roles, and a shorter `maxUndoWindow` needs the shorter default.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, EnumIter)]
#[serde(rename_all = "camelCase")]
pub enum SettingsField {
    DisplayName,
    Description,
    Labels,
    Webhooks,
    Owner,
    Inherit,
    InheritRoles,
    /// The roles of one subject, including the temporary ones.
    #[strum(disabled)]
    Roles(Principal),
    /// `requireApproval` and `minApprovers`, since setting the second implies the first.
    Approvals,
    Publish,
    Rollback,
    Channels,
    MaxKeysPerRequest,
    Warnings,
    DefaultUndoWindow,
    MaxUndoWindow,
    ProtectInherited,
    AutoUndo,
    /// Whether the namespace has this rule.
    #[strum(disabled)]
    ApproverRule(ApproverRule),
    PullRequests,
    HistoryRetention,
    GoesWithObject,
    Freeze,
    Schema,
}

impl SettingsField {
    fn copy(&self, source: &NamespaceSettings, target: &mut NamespaceSettings) {
        // These patterns have no `..`, so that a new field does not compile until it is listed here. It also needs a
        // variant that copies it, or updates would overlook it.
        let NamespaceSettings {
            display_name,
            description,
            labels,
            webhooks,
            governance,
            rollout_settings_cache: _,
        } = source;
        let Governance {
            owner,
            inherit,
            inherit_roles,
            roles,
            temporary_roles,
            workflow,
            review_rules,
            schema,
            history_retention,
            goes_with_object,
            freeze,
        } = governance;
        let ReviewRules {
            approvers,
            pull_requests,
        } = review_rules;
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
        } = workflow.unwrap_or(Workflow::INHERITED);

        let to = &mut target.governance;
        let before = to.workflow.unwrap_or(Workflow::INHERITED);
        let mut workflow = before;
        match self {
            Self::DisplayName => target.display_name.clone_from(display_name),
            Self::Description => target.description.clone_from(description),
            Self::Labels => target.labels.clone_from(labels),
            Self::Webhooks => target.webhooks.clone_from(webhooks),
            Self::Owner => to.owner.clone_from(owner),
            Self::Inherit => to.inherit = *inherit,
            Self::InheritRoles => to.inherit_roles = *inherit_roles,
            Self::Roles(subject) => {
                copy_roles(subject, roles, &mut to.roles);
                to.temporary_roles.retain(|grant| grant.subject != *subject);
                let grants = temporary_roles.iter().filter(|grant| grant.subject == *subject);
                to.temporary_roles.extend(grants.cloned());
            }

            Self::Approvals => {
                workflow.require_approval = require_approval;
                workflow.min_approvers = min_approvers;
                workflow.omitted = omitted;
            }
            Self::Publish => workflow.publish = publish,
            Self::Rollback => workflow.rollback = rollback,
            Self::Channels => workflow.channels = channels,
            Self::MaxKeysPerRequest => workflow.max_keys_per_request = max_keys_per_request,
            Self::Warnings => workflow.warnings = warnings,
            Self::DefaultUndoWindow => workflow.default_undo_window = default_undo_window,
            Self::MaxUndoWindow => workflow.max_undo_window = max_undo_window,
            Self::ProtectInherited => workflow.protect_inherited = protect_inherited,
            Self::AutoUndo => workflow.auto_undo = auto_undo,

            Self::ApproverRule(rule) => {
                let rules = &mut to.review_rules.approvers;
                rules.retain(|other| other != rule);
                rules.extend(approvers.contains(rule).then(|| rule.clone()));
            }
            Self::PullRequests => to.review_rules.pull_requests.clone_from(pull_requests),

            Self::HistoryRetention => to.history_retention = *history_retention,
            Self::GoesWithObject => to.goes_with_object = *goes_with_object,
            Self::Freeze => to.freeze.clone_from(freeze),
            Self::Schema => to.schema.clone_from(schema),
        }

        to.workflow = (workflow != Workflow::INHERITED || !to.review_rules.is_empty()).then_some(workflow);
    }
}

fn copy_roles(subject: &Principal, from: &RoleAssignments, to: &mut RoleAssignments) {
    for role in Role::ALL {
        if from.get(&role).is_some_and(|subjects| subjects.contains(subject)) {
            to.entry(role).or_default().insert(subject.clone());
        } else if let Some(subjects) = to.get_mut(&role) {
            subjects.remove(subject);
        }
    }
    to.retain(|_, subjects| !subjects.is_empty());
}

impl NamespaceSettings {
    /// These settings with `fields` taken from `source`.
    #[must_use]
    pub(crate) fn with_fields<'f>(
        mut self,
        fields: impl IntoIterator<Item = &'f SettingsField>,
        source: &Self,
    ) -> Self {
        for field in fields {
            field.copy(source, &mut self);
        }
        self
    }

    /// Settings that have only `fields` of these, and inherit everything else.
    pub(crate) fn only<'f>(&self, fields: impl IntoIterator<Item = &'f SettingsField>) -> Self {
        Self::from_governance(Governance::inherited()).with_fields(fields, self)
    }

    pub(crate) fn differing_fields(&self, other: &Self) -> BTreeSet<SettingsField> {
        let both = [&self.governance, &other.governance];
        let subjects = both.into_iter().flat_map(Governance::subjects);
        let rules = both.iter().flat_map(|it| &it.review_rules.approvers);
        let fields = SettingsField::iter()
            .chain(subjects.cloned().map(SettingsField::Roles))
            .chain(rules.cloned().map(SettingsField::ApproverRule));
        fields.filter(|it| self.only([it]) != other.only([it])).collect()
    }
}

impl Workflow {
    /// The fields of this workflow that differ from `before`, with the others inherited. Writing out an inherited
    /// default, as stored log entries do where a client sent settings back, is no difference.
    pub(crate) fn changes_since(self, before: Option<Self>) -> Self {
        let Some(before) = before else { return self };
        let settings = |workflow| {
            NamespaceSettings::from_governance(Governance {
                workflow: Some(workflow),
                ..Governance::inherited()
            })
        };
        let changed = settings(self).only(&settings(before).differing_fields(&settings(self)));
        let mut changed = changed.governance.workflow.unwrap_or(Self::INHERITED);
        // The result is checked against the ancestors' workflow. If approval was off already, report it as required, so
        // that the check does not refuse a setting that has not changed.
        changed.require_approval |= !before.require_approval;
        if self.min_approvers == before.min_approvers {
            changed.omitted = OmittedFields::MinApprovers;
        }
        changed
    }
}
