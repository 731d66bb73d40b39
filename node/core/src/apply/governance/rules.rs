//! Validates namespace settings, and finds the changes that loosen governance and therefore need approval.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use crate::access::Role;
use crate::apply::context::{ApplyError, ApplyResult, Context, Lineage, check_length, invalid_field};
use crate::audit::AuditChange;
use crate::cluster::{ClusterGovernance, ClusterRecord};
use crate::cluster_version::Feature;
use crate::identity::Identity;
use crate::ids::{NamespacePath, Timestamp};
use crate::loosening::Loosening;
use crate::namespace::{
    Channels, ConfigNamespace, Freeze, Governance, HistoryRetention, NamespaceSettings, OmittedFields, PublishMode,
    RoleAssignments, RollbackMode, SchemaBinding, SchemaReference, WarningMode, Workflow, effective_channels,
    effective_retention, effective_workflow, governance_digest, iter_lineage,
};
use crate::obstacles::{MIN_ROOT_ADMINS, can_be_met, count_people};
use crate::outcome::Rejection;
use crate::principal::{Actor, Principal, PrincipalKind};
use crate::review_rules::InvalidRule;
use crate::safeguards::{
    MAX_SAFEGUARDS_BYTES, SAFEGUARDS_LABEL, SAFEGUARDS_MIN_CLUSTER_VERSION, Safeguards, validate_label,
};
use crate::schema::max_schema_bytes;
use crate::schema_text::load_referenced;
use crate::setting_name::explain_unsupported_pattern;
use crate::state::StateView;
use crate::webhook::WebhookTarget;

/// The audit record of a settings change: the governance digests before and after.
pub(crate) fn settings_audit_change(before: Option<&NamespaceSettings>, after: &NamespaceSettings) -> AuditChange {
    AuditChange::from_digests(before.map(governance_digest), Some(governance_digest(after)))
}

pub(crate) fn check_settings<V: StateView>(
    context: &Context<'_, V>,
    settings: &NamespaceSettings,
) -> Result<(), Rejection> {
    let source = settings.governance.review_rules.pull_requests.as_ref();
    if source.is_some_and(|it| it.repository_id == 0) && !context.has(Feature::Contribution) {
        return Err(invalid_field(
            "workflow.pullRequests.repositoryId",
            "must be set before cluster version 4",
        ));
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
                roles,
                workflow,
                review_rules,
                schema,
                history_retention,
                goes_with_object: _,
                freeze,
            },
        safeguards_cache: _,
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
        let limit = Governance::MAX_SUBJECTS;
        return Err(invalid_field(
            "roles",
            format!("{subjects} subjects given, the limit is {limit}"),
        ));
    }
    check_labels(labels, supports_safeguards(context))?;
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
        Some(workflow) => check_workflow("workflow", *workflow),
        None if review_rules.is_empty() => Ok(()),
        None => Err(invalid_field("workflow", "approvers and pullRequests need a workflow")),
    }
}

/// Validates the rollout rules that `settings` give to the namespace at `path`. The rules that it already has pass, so
/// that a mistake from before they were validated does not block other changes.
pub(crate) fn check_new_safeguards<V: StateView>(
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

pub(crate) fn check_retention(field: &str, retention: Option<HistoryRetention>) -> Result<(), Rejection> {
    let min = HistoryRetention::MIN_VERSIONS;
    if retention.is_some_and(|retention| retention.versions < min) {
        let field = format!("{field}.versions");
        return Err(invalid_field(&field, format!("it must be at least {min}")));
    }
    Ok(())
}

fn supports_safeguards<V: StateView>(context: &Context<'_, V>) -> bool {
    let cluster = context.cluster_if_initialised();
    cluster.is_some_and(|cluster| cluster.version >= SAFEGUARDS_MIN_CLUSTER_VERSION)
}

/// The rollout safeguards in `settings`. Empty before cluster version 3, when the safeguards label had no meaning.
pub(crate) fn effective_safeguards<V: StateView>(context: &Context<'_, V>, settings: &NamespaceSettings) -> Safeguards {
    if supports_safeguards(context) {
        settings.safeguards()
    } else {
        Safeguards::default()
    }
}

fn check_labels(labels: &BTreeMap<String, String>, supports_safeguards: bool) -> Result<(), Rejection> {
    let (given, limit) = (labels.len(), NamespaceSettings::MAX_LABELS);
    if given > limit {
        return Err(invalid_field("labels", format!("{given} given, the limit is {limit}")));
    }
    labels.iter().try_for_each(|(name, value)| {
        if name.is_empty() {
            return Err(invalid_field("labels", "a name is empty"));
        }
        if supports_safeguards && name == SAFEGUARDS_LABEL {
            check_length("labels", Some(value), MAX_SAFEGUARDS_BYTES)?;
            let invalid = |error| invalid_field("labels", format!("{name} does not describe rollouts: {error}"));
            return Safeguards::parse(value).map(drop).map_err(invalid);
        }
        check_length("labels", Some(name), NamespaceSettings::MAX_LABEL_NAME_BYTES)?;
        check_length("labels", Some(value), NamespaceSettings::MAX_LABEL_VALUE_BYTES)
    })
}

/// Checks a newly bound schema and the schemas that it refers to. A schema that `actor` may not read is reported as not
/// found.
pub(crate) fn check_new_schema<V: StateView>(
    context: &Context<'_, V>,
    actor: &Actor,
    before: Option<&Governance>,
    governance: &Governance,
) -> ApplyResult<(), V> {
    if let Some(text) = governance.new_inline_schema(before) {
        check_schema_references(context, actor, text)?;
    }
    if let Some(reference) = governance.newly_bound_schema(before) {
        let text = bindable_text(context, actor, reference)?.ok_or_else(|| schema_not_found(reference))?;
        check_schema_references(context, actor, &text)?;
    }
    check_schema_exists(context, governance)
}

/// Rejects a schema `text` that exceeds the size limit of the current cluster version.
pub(crate) fn check_schema_length<V: StateView>(
    context: &Context<'_, V>,
    field: &str,
    text: &str,
) -> Result<(), Rejection> {
    let version = context.cluster().map_or(1, |cluster| cluster.version);
    check_length(field, Some(text), max_schema_bytes(version))
}

/// Rejects a schema that refers to a stored schema that is missing or that `actor` may not read.
pub(crate) fn check_schema_references<V: StateView>(
    context: &Context<'_, V>,
    actor: &Actor,
    text: &str,
) -> ApplyResult<(), V> {
    if context.cluster()?.version < 2 {
        return Ok(());
    }
    load_referenced(text, |reference| bindable_text(context, actor, reference))??;
    Ok(())
}

/// Returns the text of a stored schema if `actor` is a viewer of its owner.
fn bindable_text<V: StateView>(
    context: &Context<'_, V>,
    actor: &Actor,
    reference: &SchemaReference,
) -> ApplyResult<Option<String>, V> {
    let Some(stored) = context.view.schema(reference).map_err(ApplyError::Storage)? else {
        return Ok(None);
    };
    Ok(context.can_read(actor, stored.owner())?.then_some(stored.text))
}

fn schema_not_found(reference: &SchemaReference) -> Rejection {
    Rejection::SchemaNotFound {
        path: reference.path.clone(),
        revision: reference.revision,
    }
}

pub(crate) fn check_schema_exists<V: StateView>(
    context: &Context<'_, V>,
    governance: &Governance,
) -> ApplyResult<(), V> {
    match &governance.schema {
        Some(SchemaBinding::Stored(reference)) => match context.view.schema(reference).map_err(ApplyError::Storage)? {
            Some(_) => Ok(()),
            None => Err(schema_not_found(reference))?,
        },
        Some(SchemaBinding::Inline(_)) | None => Ok(()),
    }
}

pub(crate) fn check_workflow(field: &str, workflow: Workflow) -> Result<(), Rejection> {
    let limit = Workflow::MAX_APPROVERS;
    if workflow
        .channels
        .is_some_and(|channels| !channels.kubernetes && !channels.http)
    {
        return Err(invalid_field(&format!("{field}.channels"), "at least one must be open"));
    }
    if workflow.max_keys_per_request == Some(0) {
        return Err(invalid_field(
            &format!("{field}.maxKeysPerRequest"),
            "it must be 1 or more",
        ));
    }
    if workflow.effective_max_undo_window() > Workflow::MAX_UNDO_WINDOW {
        let detail = format!("it must be at most {}", Workflow::MAX_UNDO_WINDOW);
        return Err(invalid_field(&format!("{field}.maxUndoWindow"), detail));
    }
    if workflow.default_undo_window > Some(workflow.effective_max_undo_window()) {
        let detail = format!(
            "it must be at most maxUndoWindow ({})",
            workflow.effective_max_undo_window()
        );
        return Err(invalid_field(&format!("{field}.defaultUndoWindow"), detail));
    }
    if (1..=limit).contains(&workflow.min_approvers) {
        return Ok(());
    }
    let detail = format!("{} given, it must be 1 to {limit}", workflow.min_approvers);
    Err(invalid_field(&format!("{field}.minApprovers"), detail))
}

/// Checks that `workflow` is at least as strict as its `ancestors` (nearest first), and leaves every descendant an open
/// channel. What it shares with the workflow `before` is not checked.
pub(crate) fn check_workflow_in_hierarchy<V: StateView>(
    context: &Context<'_, V>,
    path: &NamespacePath,
    before: Option<Workflow>,
    workflow: Option<Workflow>,
    ancestors: &Lineage,
) -> ApplyResult<(), V> {
    let workflow = workflow.map(|workflow| workflow.changes_since(before));
    check_workflow_floor(workflow, ancestors)?;
    let Some(open) = workflow.and_then(|workflow| workflow.channels) else {
        return Ok(());
    };
    for descendant in context.view.namespaces_below(path).map_err(ApplyError::Storage)? {
        let lineage = context.lineage(&descendant.path)?;
        let own = descendant.own_workflow().and_then(|workflow| workflow.channels);
        // A descendant without configured channels uses only the channel that manages it, and the new setting must
        // leave that one open.
        let is_unset = effective_workflow(iter_lineage(&lineage)).channels.is_none();
        let own = own.or_else(|| is_unset.then(|| effective_channels(iter_lineage(&lineage))));
        if own.is_some_and(|own| !((own.kubernetes && open.kubernetes) || (own.http && open.http))) {
            let detail = format!(
                "none would be left open in {}; change its channels first",
                descendant.path
            );
            Err(invalid_field("workflow.channels", detail))?;
        }
    }
    Ok(())
}

/// Rejects a workflow that is looser than the floor, the minimum that each ancestor's workflow sets.
fn check_workflow_floor(workflow: Option<Workflow>, ancestors: &Lineage) -> Result<(), Rejection> {
    let Some(own) = workflow else {
        return Ok(());
    };
    for ancestor in iter_lineage(ancestors) {
        let Some(floor) = ancestor.own_workflow() else {
            continue;
        };
        if floor.require_approval && !own.require_approval {
            return Err(below_floor_rejection(
                "workflow.requireApproval",
                "true",
                &ancestor.path,
            ));
        }
        if own.omitted == OmittedFields::None && own.min_approvers < floor.min_approvers {
            let min = floor.min_approvers.to_string();
            return Err(below_floor_rejection("workflow.minApprovers", &min, &ancestor.path));
        }
        if floor.publish == Some(PublishMode::Manual) && own.publish == Some(PublishMode::Automatic) {
            return Err(below_floor_rejection("workflow.publish", "manual", &ancestor.path));
        }
        if floor.rollback == Some(RollbackMode::Reviewed) && own.rollback == Some(RollbackMode::Instant) {
            return Err(below_floor_rejection("workflow.rollback", "reviewed", &ancestor.path));
        }
        if floor.protect_inherited == Some(true) && own.protect_inherited == Some(false) {
            return Err(below_floor_rejection(
                "workflow.protectInherited",
                "true",
                &ancestor.path,
            ));
        }
        if floor.denies_warnings() && own.warnings == Some(WarningMode::Warn) {
            return Err(below_floor_rejection("workflow.warnings", "deny", &ancestor.path));
        }
        if let Some(max) = floor
            .max_keys_per_request
            .filter(|max| own.max_keys_per_request > Some(*max))
        {
            return Err(below_floor_rejection(
                "workflow.maxKeysPerRequest",
                &max.to_string(),
                &ancestor.path,
            ));
        }
        for (field, own) in [
            ("maxUndoWindow", own.max_undo_window),
            ("defaultUndoWindow", own.default_undo_window),
        ] {
            if own > Some(floor.effective_max_undo_window()) {
                let max = floor.effective_max_undo_window().to_string();
                return Err(below_floor_rejection(
                    &format!("workflow.{field}"),
                    &max,
                    &ancestor.path,
                ));
            }
        }
        let (Some(open), Some(requested)) = (floor.channels, own.channels) else {
            continue;
        };
        if (requested.kubernetes && !open.kubernetes) || (requested.http && !open.http) {
            return Err(below_floor_rejection(
                "workflow.channels",
                "what is open there",
                &ancestor.path,
            ));
        }
    }
    Ok(())
}

fn below_floor_rejection(field: &str, floor: &str, ancestor: &NamespacePath) -> Rejection {
    Rejection::BelowFloor {
        field: field.to_owned(),
        floor: floor.to_owned(),
        ancestor: ancestor.clone(),
    }
}

/// Lists the loosenings in replacing the settings of the namespace `old` with `new`.
pub(crate) fn find_loosenings<V: StateView>(
    context: &Context<'_, V>,
    old: &ConfigNamespace,
    new: &NamespaceSettings,
    ancestors: &Lineage,
) -> Result<Vec<Loosening>, Rejection> {
    let weakened = effective_safeguards(context, &old.settings).find_loosenings(&effective_safeguards(context, new));
    let (before, new) = (&old.settings.governance, &new.governance);
    let mut updated = old.clone();
    updated.settings.governance.workflow = new.workflow;
    updated.settings.governance.history_retention = new.history_retention;
    let lineage = |own| std::iter::once(own).chain(iter_lineage(ancestors));
    let inherits =
        (before.inherit != new.inherit).then(|| format!("inherit changes from {} to {}", before.inherit, new.inherit));
    let (old_workflow, new_workflow) = (effective_workflow(lineage(old)), effective_workflow(lineage(&updated)));
    let old_channels = effective_channels(lineage(old));
    let new_channels = match (old_workflow.channels, new_workflow.channels) {
        (Some(_) | None, Some(new_channels)) => new_channels,
        (None, None) => old_channels,
        // Without configured channels, the open one is the channel that manages the namespace. An object may adopt this
        // namespace or a descendant later, so assume that both are open.
        (Some(_), None) => Channels::BOTH,
    };
    let workflow = workflow_loosenings(old_workflow, new_workflow, context.cluster()?)
        .chain(channel_loosenings(old_channels, new_channels));
    let workflow = describe_field_change("workflow", new.workflow.is_some(), workflow);
    let retention = retention_loosening(
        effective_retention(lineage(old)),
        effective_retention(lineage(&updated)),
    );
    let retention = describe_field_change(
        "historyRetention",
        new.history_retention.is_some(),
        retention.into_iter(),
    );
    let last_admins = match [before, new].map(|it| it.roles.get(&Role::Admin).filter(|_| old.path.is_root())) {
        [Some(before), after] => root_admins_loosening(context.cluster()?, before, after.unwrap_or(&BTreeSet::new())),
        [None, _] => None,
    };
    let roles = role_loosenings(&before.roles, &new.roles).into_iter();
    let lines = roles.chain(inherits).chain(workflow).chain(retention);
    Ok(lines
        .map(Loosening::new)
        .chain(schema_loosening(before.schema.as_ref(), new.schema.as_ref()))
        .chain(freeze_loosening(
            before.freeze.as_ref(),
            new.freeze.as_ref(),
            context.clock,
        ))
        .chain(weakened)
        .chain(before.review_rules.find_loosenings(&new.review_rules))
        .chain(last_admins)
        .collect())
}

fn freeze_loosening(before: Option<&Freeze>, after: Option<&Freeze>, now: Timestamp) -> Option<Loosening> {
    before.filter(|before| before.is_lifted_by(after, now))?;
    Some(match after {
        Some(after) => Loosening::with_content("freeze is shortened", &(after.from, after.until)),
        None => Loosening::new("freeze is lifted early".to_owned()),
    })
}

/// Returns the loosenings in `lines` if `field` is still set, or else one line that says that it was removed. That line
/// leaves out the inherited values that would then apply, since they may change during the review.
fn describe_field_change(field: &str, is_set: bool, lines: impl Iterator<Item = String>) -> Vec<String> {
    let lines: Vec<String> = lines.collect();
    if is_set || lines.is_empty() {
        return lines;
    }
    vec![format!("{field} is taken away")]
}

/// Describes the first way in which a new namespace's workflow is looser than the inherited one, if any. Values below
/// an ancestor's floor are rejected separately, by `check_workflow_floor`.
pub(crate) fn find_inherited_workflow_loosening(
    new: &Governance,
    ancestors: &Lineage,
    cluster: &ClusterRecord,
) -> Option<String> {
    let inherited = effective_workflow(iter_lineage(ancestors));
    let effective = new.workflow.map_or(inherited, |own| own.merge_strictest(inherited));
    let opens = match (inherited.channels, effective.channels) {
        (Some(old_channels), Some(new_channels)) => channel_loosenings(old_channels, new_channels).next(),
        // By default only the managing channel is open, so opening both is a loosening.
        (None, Some(new_channels)) => (new_channels.kubernetes && new_channels.http)
            .then(|| "workflow.channels opens more than where it is managed from".to_owned()),
        (Some(_) | None, None) => None,
    };
    workflow_loosenings(inherited, effective, cluster)
        .next()
        .or(opens)
        .or_else(|| {
            new.workflow
                .filter(|own| own.rollback == Some(RollbackMode::Instant) && !inherited.allows_instant_rollback())
                .map(|_| "workflow.rollback becomes instant".to_owned())
        })
}

fn workflow_loosenings(
    before: Workflow,
    after: Workflow,
    cluster: &ClusterRecord,
) -> impl Iterator<Item = String> + use<> {
    let (from, to) = (before.min_approvers, after.min_approvers);
    let is_unreviewed = before.require_approval && !after.require_approval;
    let is_automatic = before.waits_for_publisher() && !after.waits_for_publisher();
    let is_instant = !before.allows_instant_rollback() && after.allows_instant_rollback();
    let is_unset = before.rollback == Some(RollbackMode::Reviewed) && after.rollback.is_none();
    let max_keys = |workflow: Workflow| workflow.max_keys_per_request.map_or(usize::MAX, usize::from);
    let more_keys = match after.max_keys_per_request {
        Some(max) => format!("workflow.maxKeysPerRequest rises to {max}"),
        None => "workflow.maxKeysPerRequest is removed".to_owned(),
    };
    let undo_window = after.effective_max_undo_window();
    let looser = [
        (max_keys(after) > max_keys(before)).then_some(more_keys),
        is_unreviewed.then(|| "workflow.requireApproval is switched off".to_owned()),
        (to < from).then(|| format!("workflow.minApprovers goes from {from} to {to}")),
        is_automatic.then(|| "workflow.publish becomes automatic".to_owned()),
        is_instant.then(|| "workflow.rollback becomes instant".to_owned()),
        is_unset.then(|| "workflow.rollback may be instant below".to_owned()),
        (before.denies_warnings() && !after.denies_warnings()).then(|| "workflow.warnings becomes warn".to_owned()),
        (undo_window > before.effective_max_undo_window())
            .then(|| format!("workflow.maxUndoWindow rises to {undo_window}")),
        (cluster.protects_inherited(before) && !cluster.protects_inherited(after))
            .then(|| "workflow.protectInherited is turned off".to_owned()),
        (after.auto_undo_window() < before.auto_undo_window()).then(|| match after.auto_undo_window() {
            Some(window) => format!("workflow.autoUndo ends after {window}"),
            None => "workflow.autoUndo is turned off".to_owned(),
        }),
    ];
    looser.into_iter().flatten()
}

fn channel_loosenings(before: Channels, after: Channels) -> impl Iterator<Item = String> {
    let opened = [
        (after.kubernetes && !before.kubernetes).then_some("kubernetes"),
        (after.http && !before.http).then_some("http"),
    ];
    opened
        .into_iter()
        .flatten()
        .map(|channel| format!("workflow.channels opens {channel}"))
}

/// Replacing or removing a bound schema always counts as a loosening, since the text does not show whether the new
/// schema is laxer. Binding the first schema does not.
fn schema_loosening(before: Option<&SchemaBinding>, after: Option<&SchemaBinding>) -> Option<Loosening> {
    match (before, after) {
        (Some(before), Some(after)) if before != after => Some(Loosening::with_content("schema is another one", after)),
        (Some(_), None) => Some(Loosening::new("schema is taken away".to_owned())),
        (Some(_), Some(_)) | (None, Some(_) | None) => None,
    }
}

/// Describes the change if it shortens the effective retention. `None` as a retention means forever.
pub(crate) fn retention_loosening(before: Option<HistoryRetention>, after: Option<HistoryRetention>) -> Option<String> {
    let after = after?;
    let HistoryRetention {
        versions,
        days,
        all_copies,
    } = after;
    let is_shorter = before
        .is_none_or(|before| versions < before.versions || days < before.days || (all_copies && !before.all_copies));
    let copies = if all_copies {
        ", and with allCopies also those of idle and deleted keys, the values of closed requests, and all that deleted namespaces have left, whatever their own retention was"
    } else {
        ""
    };
    is_shorter.then(|| format!("historyRetention drops all but {versions} versions after {days} days{copies}"))
}

/// Describes each subject that gains a role, strongest role first. Empty if roles only shrink.
fn role_loosenings(before: &RoleAssignments, after: &RoleAssignments) -> Vec<String> {
    let before = strongest_role_by_subject(before);
    let gains = |(subject, role): &(&Principal, Role)| before.get(subject).is_none_or(|previous| previous < role);
    let mut wider: Vec<_> = strongest_role_by_subject(after).into_iter().filter(gains).collect();
    wider.sort_by_key(|(_, role)| Reverse(*role));
    let lines = wider
        .into_iter()
        .map(|(subject, role)| format!("{subject} becomes {role}"));
    lines.collect()
}

fn strongest_role_by_subject(roles: &RoleAssignments) -> BTreeMap<&Principal, Role> {
    let mut strongest = BTreeMap::new();
    // Roles iterate weakest first, so the strongest one overwrites the others.
    for (role, subjects) in roles {
        strongest.extend(subjects.iter().map(|subject| (subject, *role)));
    }
    strongest
}

/// Leaving a single person as root admin needs approval, since that person could then decide nothing on `/`.
pub(crate) fn root_admins_loosening(
    cluster: &ClusterRecord,
    before: &BTreeSet<Principal>,
    after: &BTreeSet<Principal>,
) -> Option<Loosening> {
    let [before, after] = [before, after].map(|admins| count_people(admins, &cluster.identity));
    (cluster.has(Feature::ComposableSettings) && after < before.min(MIN_ROOT_ADMINS))
        .then(|| Loosening::new("fewer than two people remain admins of /".to_owned()))
}

/// Rejects an approver rule that the first namespace of `lineage` has and did not have `before`, if it has a pattern that
/// would silently match nothing, or if nobody can meet it there or in any descendant.
pub(crate) fn check_new_approver_rules<V: StateView>(
    context: &Context<'_, V>,
    before: Option<&Governance>,
    lineage: &Lineage,
) -> ApplyResult<(), V> {
    let cluster = context.cluster()?;
    let Some(own) = lineage.first().filter(|_| cluster.has(Feature::CurrentRules)) else {
        return Ok(());
    };
    let stored = before.map_or(&[][..], |before| &before.review_rules.approvers);
    let rules = own.settings.governance.review_rules.approvers.iter().enumerate();
    for (index, rule) in rules.filter(|(_, rule)| !stored.contains(rule)) {
        let is_new = |pattern: &&String| stored.iter().all(|old| !old.keys.contains(pattern));
        if let Some(cause) = rule
            .keys
            .iter()
            .filter(is_new)
            .find_map(|it| explain_unsupported_pattern(it))
        {
            Err(invalid_field(&format!("workflow.approvers[{index}].keys"), cause))?;
        }
        if can_be_met(rule, lineage, &cluster.identity) {
            continue;
        }
        let mut is_met_below = false;
        for descendant in context.view.namespaces_below(&own.path).map_err(ApplyError::Storage)? {
            let mut below = context.lineage(&descendant.path)?;
            below.retain(|it| it.path.is_below(&own.path));
            is_met_below |= can_be_met(rule, &[&below, lineage].concat(), &cluster.identity);
        }
        if !is_met_below {
            let who = if rule.machines { "machines" } else { "people" };
            let role = rule.required_action().minimum_role();
            let detail = format!(
                "nobody can give {rule}: too few of them are {who} with the role {role} in {}; correct the \
                 subjects, or grant the role",
                own.path
            );
            Err(invalid_field(&format!("workflow.approvers[{index}].subjects"), detail))?;
        }
    }
    Ok(())
}

/// The rejection for a loosening that the caller may not make alone.
pub(crate) fn loosening_needs_approval(detail: String) -> Rejection {
    Rejection::LooseningNeedsApproval { detail }
}

/// Checks the number of root admins, and that at least one of them could approve a change.
pub(crate) fn check_root_admins<'a>(
    field: &str,
    admins: impl IntoIterator<Item = &'a Principal>,
    identity: &Identity,
) -> Result<(), Rejection> {
    let admins: Vec<_> = admins.into_iter().collect();
    let given = admins.len();
    let limit = ClusterGovernance::MAX_ROOT_ADMINS;
    if !(1..=limit).contains(&given) {
        return Err(invalid_field(
            field,
            format!("{given} admins of / given, 1 to {limit} are needed"),
        ));
    }
    if !has_person(admins.iter().copied(), identity) {
        let detail = "only machines given, which cannot approve: add a person or a group of people";
        let reason = identity.preset.and_then(|_| identity.explain_non_person(admins));
        let reason = reason.map(|reason| format!(". {reason}")).unwrap_or_default();
        return Err(invalid_field(field, format!("{detail}{reason}")));
    }
    Ok(())
}

/// Returns whether any of `admins` may be a person. Groups count, since their members are not known here.
pub(crate) fn has_person<'a>(admins: impl IntoIterator<Item = &'a Principal>, identity: &Identity) -> bool {
    let mut admins = admins.into_iter();
    admins.any(|admin| admin.kind == PrincipalKind::Group || identity.may_be_human(admin))
}
