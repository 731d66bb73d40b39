//! Validates namespace settings, and finds the changes that loosen governance and therefore need approval.

mod retention;
mod roles;
mod schemas;
mod workflow;

use std::collections::{BTreeMap, BTreeSet};

pub(crate) use self::retention::{check_retention, extend_retention, retention_loosening};
pub(crate) use self::roles::{
    check_new_approver_rules, check_root_admins, has_person, is_listed, root_admins_loosening,
    strongest_role_by_subject,
};
use self::roles::{role_loosenings, temporary_role_loosenings};
use self::schemas::schema_loosening;
pub(crate) use self::schemas::{check_new_schema, check_schema_exists, check_schema_length, check_schema_references};
use self::workflow::{channel_loosenings, workflow_loosenings};
pub(crate) use self::workflow::{check_workflow, check_workflow_in_hierarchy, find_inherited_workflow_loosening};
use crate::access::Role;
use crate::apply::context::{ApplyResult, Context, Lineage, check_length, invalid_field};
use crate::apply::refusal::Refusal;
use crate::audit::AuditChange;
use crate::cluster_version::Feature;
use crate::deploy_scope::{DEPLOYS_LABEL, DeployScopes};
use crate::ids::{NamespacePath, Timestamp};
use crate::loosening::Loosening;
use crate::namespace::{
    Channels, ConfigNamespace, Freeze, Governance, NamespaceSettings, SchemaBinding, effective_channels,
    effective_retention, effective_workflow, governance_digest, iter_lineage,
};
use crate::outcome::Rejection;
use crate::review_rules::InvalidRule;
use crate::rollout_settings::{MAX_ROLLOUT_SETTINGS_BYTES, RolloutSettings, SAFEGUARDS_LABEL, validate_label};
use crate::state::StateView;
use crate::stored_text::{self, StoredText};
use crate::webhook::WebhookTarget;

/// The audit record of a settings change: the governance digests before and after.
pub(crate) fn settings_audit_change(before: Option<&NamespaceSettings>, after: &NamespaceSettings) -> AuditChange {
    AuditChange::from_digests(before.map(governance_digest), Some(governance_digest(after)))
}

pub(crate) fn check_settings<V: StateView>(
    context: &Context<'_, V>,
    settings: &NamespaceSettings,
) -> Result<(), Refusal> {
    let source = settings.governance.review_rules.pull_requests.as_ref();
    if source.is_some_and(|it| it.repository_id == 0) && !context.has(Feature::Contribution) {
        Err(invalid_field(
            "workflow.pullRequests.repositoryId",
            "must be set before cluster version 4",
        ))?;
    }

    let NamespaceSettings {
        display_name,
        description,
        labels,
        webhooks,
        governance:
            Governance {
                owner,
                inherit: _,
                inherit_roles: _,
                roles,
                temporary_roles,
                workflow,
                review_rules,
                schema,
                history_retention,
                goes_with_object: _,
                freeze,
            },
        rollout_settings_cache: _,
    } = settings;

    check_length(
        "displayName",
        display_name.as_deref(),
        NamespaceSettings::MAX_DISPLAY_NAME_BYTES,
    )?;
    check_length(
        "description",
        description.as_deref(),
        NamespaceSettings::MAX_DESCRIPTION_BYTES,
    )?;
    check_length("owner", owner.as_deref(), Governance::MAX_OWNER_BYTES)?;

    let subjects = roles.values().map(BTreeSet::len).sum::<usize>();
    if subjects > Governance::MAX_SUBJECTS {
        let detail = stored_text::too_many_subjects(subjects, Governance::MAX_SUBJECTS);
        return Err(Refusal::invalid_field("roles", detail));
    }
    let (given, limit) = (temporary_roles.len(), Governance::MAX_TEMPORARY_ROLES);
    if given > limit {
        let detail = format!("it has {given} entries, the limit is {limit}; remove those that have ended");
        Err(invalid_field("temporaryRoles", detail))?;
    }

    check_labels(context, labels)?;
    WebhookTarget::validate_targets(webhooks).map_err(|error| invalid_field("webhooks", error.to_string()))?;
    if let Some(SchemaBinding::Inline(text)) = schema {
        check_schema_length(context, "schema.inline", text)?;
    }
    check_retention("historyRetention", *history_retention)?;
    freeze.as_ref().map_or(Ok(()), check_freeze)?;

    review_rules.validate().map_err(|InvalidRule { field, constraint }| {
        invalid_field(&format!("workflow.{field}"), format!("it must be {constraint}"))
    })?;
    match workflow {
        Some(workflow) => check_workflow("workflow", *workflow, context.cluster()?.version),
        None if review_rules.is_empty() => Ok(()),
        None => Err(Refusal::invalid_field("workflow", stored_text::rules_need_workflow())),
    }
}

/// Validates the rollout rules that `settings` give to the namespace at `path`. The rules that it already has pass, so
/// that a mistake from before they were validated does not block other changes.
pub(crate) fn check_new_rollout_settings<V: StateView>(
    context: &Context<'_, V>,
    path: &NamespacePath,
    settings: &NamespaceSettings,
) -> ApplyResult<(), V> {
    if context.has(Feature::RolloutSettings)
        && let Some(label) = settings.labels.get(SAFEGUARDS_LABEL)
    {
        let current = context.namespace(path)?;
        let is_stored = current.is_some_and(|current| current.settings.labels.get(SAFEGUARDS_LABEL) == Some(label));
        if !is_stored {
            validate_label(label).map_err(|error| invalid_field(&error.field, error.detail))?;
        }
    }
    Ok(())
}

fn check_freeze(freeze: &Freeze) -> Result<(), Rejection> {
    check_length("freeze.reason", freeze.reason.as_deref(), Freeze::MAX_REASON_BYTES)?;
    match freeze.from.zip(freeze.until) {
        Some((from, until)) if until <= from => Err(invalid_field(
            "freeze.until",
            format!("it must be later than freeze.from ({from})"),
        )),
        Some(_) | None => Ok(()),
    }
}

/// The rollout settings in `settings`. Empty before cluster version 3, when the safeguards label had no meaning.
pub(crate) fn effective_rollout_settings<V: StateView>(
    context: &Context<'_, V>,
    settings: &NamespaceSettings,
) -> RolloutSettings {
    if context.has(Feature::Safeguards) {
        settings.rollout_settings()
    } else {
        RolloutSettings::default()
    }
}

fn check_labels<V: StateView>(context: &Context<'_, V>, labels: &BTreeMap<String, String>) -> Result<(), Refusal> {
    let (given, limit) = (labels.len(), NamespaceSettings::MAX_LABELS);
    if given > limit {
        return Err(Refusal::invalid_field(
            "labels",
            stored_text::too_many_labels(given, limit),
        ));
    }
    labels.iter().try_for_each(|(name, value)| {
        if name.is_empty() {
            Err(invalid_field("labels", "a name is empty"))?;
        }
        if context.has(Feature::Deploys) && name == DEPLOYS_LABEL {
            return DeployScopes::read(value)
                .map(drop)
                .map_err(|detail| Refusal::invalid_field("labels", detail));
        }
        if context.has(Feature::Safeguards) && name == SAFEGUARDS_LABEL {
            check_length("labels", Some(value), MAX_ROLLOUT_SETTINGS_BYTES)?;
            let invalid =
                |error| Refusal::invalid_field("labels", stored_text::label_describes_no_rollouts(name, &error));
            return RolloutSettings::parse(value).map(drop).map_err(invalid);
        }
        check_length("labels", Some(name), NamespaceSettings::MAX_LABEL_NAME_BYTES)?;
        Ok(check_length(
            "labels",
            Some(value),
            NamespaceSettings::MAX_LABEL_VALUE_BYTES,
        )?)
    })
}

/// Lists the loosenings in replacing the settings of the namespace `old` with `new`.
pub(crate) fn find_loosenings<V: StateView>(
    context: &Context<'_, V>,
    old: &ConfigNamespace,
    new: &NamespaceSettings,
    ancestors: &Lineage,
) -> Result<Vec<Loosening>, Rejection> {
    let NamespaceSettings {
        governance:
            Governance {
                inherit,
                inherit_roles,
                roles,
                temporary_roles,
                workflow,
                review_rules,
                schema,
                history_retention,
                freeze,
                // Contact details grant nothing.
                owner: _,
                // Only an empty namespace is deleted with its object.
                goes_with_object: _,
            },
        labels,
        rollout_settings_cache: _,
        // One admin may change these.
        display_name: _,
        description: _,
        webhooks: _,
    } = new;

    let mut weakened =
        effective_rollout_settings(context, &old.settings).find_loosenings(&effective_rollout_settings(context, new));
    weakened
        .extend(DeployScopes::from_labels(&old.settings.labels).find_loosenings(&DeployScopes::from_labels(labels)));

    let (before, new) = (&old.settings.governance, &new.governance);
    let mut updated = old.clone();
    updated.settings.governance.workflow = *workflow;
    updated.settings.governance.history_retention = *history_retention;
    let lineage = |own| std::iter::once(own).chain(iter_lineage(ancestors));
    let inherits = (before.inherit != *inherit).then(|| stored_text::inherit_changes(before.inherit, *inherit));
    // Both directions need approval: one lets the ancestors' people in, and the other ends their oversight.
    let inherits_roles = (before.inherit_roles != *inherit_roles)
        .then(|| stored_text::inherit_roles_changes(before.inherit_roles, *inherit_roles));

    let (old_workflow, new_workflow) = (effective_workflow(lineage(old)), effective_workflow(lineage(&updated)));
    let old_channels = effective_channels(lineage(old));
    let new_channels = match (old_workflow.channels, new_workflow.channels) {
        (Some(_) | None, Some(new_channels)) => new_channels,
        (None, None) => old_channels,
        // Without configured channels, the open one is the channel that manages the namespace. An object may adopt this
        // namespace or a descendant later, so assume that both are open.
        (Some(_), None) => Channels::BOTH,
    };
    let looser = workflow_loosenings(old_workflow, new_workflow, context.cluster()?)
        .chain(channel_loosenings(old_channels, new_channels));
    let workflow = describe_field_change(looser, workflow.is_none().then(stored_text::workflow_removed));

    let retention = retention_loosening(
        effective_retention(lineage(old)),
        effective_retention(lineage(&updated)),
    );
    let retention = describe_field_change(
        retention,
        history_retention.is_none().then(stored_text::retention_removed),
    );

    let last_admins = match [before, new].map(|it| it.roles.get(&Role::Admin).filter(|_| old.path.is_root())) {
        [Some(before), after] => root_admins_loosening(context.cluster()?, before, after.unwrap_or(&BTreeSet::new())),
        [None, _] => None,
    };

    let roles = role_loosenings(context.cluster()?, &before.roles, roles).into_iter();
    let temporary = temporary_role_loosenings(context.cluster()?, before, temporary_roles, context.clock);
    let lines = roles
        .chain(temporary)
        .chain(inherits)
        .chain(inherits_roles)
        .chain(workflow)
        .chain(retention);
    Ok(lines
        .map(Loosening::new)
        .chain(schema_loosening(before.schema.as_ref(), schema.as_ref()))
        .chain(freeze_loosening(before.freeze.as_ref(), freeze.as_ref(), context.clock))
        .chain(weakened)
        .chain(before.review_rules.find_loosenings(review_rules))
        .chain(last_admins)
        .collect())
}

fn freeze_loosening(before: Option<&Freeze>, after: Option<&Freeze>, now: Timestamp) -> Option<Loosening> {
    before.filter(|before| before.is_lifted_by(after, now))?;
    Some(match after {
        Some(after) => Loosening::with_content(stored_text::freeze_shortened(), &(after.from, after.until)),
        None => Loosening::new(stored_text::freeze_lifted()),
    })
}

/// Returns the loosenings of a field in `lines`, or only its `removal` if it is no longer set. That line
/// leaves out the inherited values that would then apply, since they may change during the review.
fn describe_field_change(lines: impl IntoIterator<Item = StoredText>, removal: Option<StoredText>) -> Vec<StoredText> {
    let lines: Vec<StoredText> = lines.into_iter().collect();
    match removal {
        Some(removal) if !lines.is_empty() => vec![removal],
        Some(_) | None => lines,
    }
}

/// The rejection for a loosening that the caller may not make alone.
pub(crate) fn loosening_needs_approval(detail: String) -> Rejection {
    Rejection::LooseningNeedsApproval { detail }
}
