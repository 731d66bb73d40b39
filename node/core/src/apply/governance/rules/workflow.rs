//! The limits of a workflow, the floor that its ancestors set, and the changes that loosen it.
//!
//! Each rule destructures `Workflow` without `..`, so that a new field does not compile until the rule covers it.

use crate::apply::context::{ApplyError, ApplyResult, Context, Lineage, invalid_field};
use crate::apply::refusal::Refusal;
use crate::cluster::ClusterRecord;
use crate::cluster_version::Feature;
use crate::ids::NamespacePath;
use crate::namespace::{
    Channels, Governance, OmittedFields, PublishMode, RollbackMode, WarningMode, Workflow, effective_channels,
    effective_workflow, iter_lineage,
};
use crate::outcome::Rejection;
use crate::state::StateView;
use crate::stored_text::{self, StoredText};

pub(crate) fn check_workflow(field: &str, workflow: Workflow, cluster_version: u16) -> Result<(), Refusal> {
    let Workflow {
        min_approvers,
        channels,
        max_keys_per_request,
        default_undo_window,
        max_undo_window,
        require_approval,
        // Every value of these is valid.
        publish: _,
        rollback: _,
        warnings: _,
        protect_inherited: _,
        auto_undo: _,
        omitted: _,
    } = workflow;

    let limit = Workflow::MAX_APPROVERS;
    if channels.is_some_and(|channels| !channels.kubernetes && !channels.http) {
        Err(invalid_field(&format!("{field}.channels"), "at least one must be open"))?;
    }
    if max_keys_per_request == Some(0) {
        Err(invalid_field(
            &format!("{field}.maxKeysPerRequest"),
            "it must be 1 or more",
        ))?;
    }

    if max_undo_window > Some(Workflow::MAX_UNDO_WINDOW) {
        let detail = format!("it must be at most {}", Workflow::MAX_UNDO_WINDOW);
        Err(invalid_field(&format!("{field}.maxUndoWindow"), detail))?;
    }
    if default_undo_window > Some(workflow.effective_max_undo_window()) {
        let detail = stored_text::undo_window_too_long(workflow.effective_max_undo_window());
        return Err(Refusal::invalid_field(&format!("{field}.defaultUndoWindow"), detail));
    }

    let least = u8::from(!Feature::UnreviewedRequests.is_in(cluster_version));
    let field = format!("{field}.minApprovers");
    if !(least..=limit).contains(&min_approvers) {
        Err(invalid_field(
            &field,
            format!("{min_approvers} given, it must be {least} to {limit}"),
        ))?;
    }
    if min_approvers == 0 && require_approval {
        return Err(Refusal::invalid_field(
            &field,
            stored_text::zero_approvers_need_no_approval(),
        ));
    }
    Ok(())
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
            let detail = stored_text::no_channel_left_in(&descendant.path);
            Err(Refusal::invalid_field("workflow.channels", detail))?;
        }
    }
    Ok(())
}

/// Rejects a workflow that is looser than the floor, the minimum that each ancestor's workflow sets.
fn check_workflow_floor(workflow: Option<Workflow>, ancestors: &Lineage) -> Result<(), Rejection> {
    let Some(own) = workflow else {
        return Ok(());
    };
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
        omitted,
        // An ancestor sets only a default for this.
        auto_undo: _,
    } = own;

    for ancestor in iter_lineage(ancestors) {
        let Some(floor) = ancestor.own_workflow() else {
            continue;
        };

        if floor.require_approval && !require_approval {
            return Err(below_floor_rejection(
                "workflow.requireApproval",
                "true",
                &ancestor.path,
            ));
        }
        let only_sets_default = !floor.require_approval && floor.min_approvers == 1;
        if omitted == OmittedFields::None && min_approvers < floor.min_approvers && !only_sets_default {
            let min = floor.min_approvers.to_string();
            return Err(below_floor_rejection("workflow.minApprovers", &min, &ancestor.path));
        }

        if floor.publish == Some(PublishMode::Manual) && publish == Some(PublishMode::Automatic) {
            return Err(below_floor_rejection("workflow.publish", "manual", &ancestor.path));
        }
        if floor.rollback == Some(RollbackMode::Reviewed) && rollback == Some(RollbackMode::Instant) {
            return Err(below_floor_rejection("workflow.rollback", "reviewed", &ancestor.path));
        }
        if floor.protect_inherited == Some(true) && protect_inherited == Some(false) {
            return Err(below_floor_rejection(
                "workflow.protectInherited",
                "true",
                &ancestor.path,
            ));
        }
        if floor.denies_warnings() && warnings == Some(WarningMode::Warn) {
            return Err(below_floor_rejection("workflow.warnings", "deny", &ancestor.path));
        }

        if let Some(max) = floor
            .max_keys_per_request
            .filter(|max| max_keys_per_request > Some(*max))
        {
            return Err(below_floor_rejection(
                "workflow.maxKeysPerRequest",
                &max.to_string(),
                &ancestor.path,
            ));
        }
        for (field, own) in [
            ("maxUndoWindow", max_undo_window),
            ("defaultUndoWindow", default_undo_window),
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

        let (Some(open), Some(requested)) = (floor.channels, channels) else {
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

/// Describes the first way in which a new namespace's workflow is looser than the inherited one, if any. Values below
/// an ancestor's floor are rejected separately, by `check_workflow_floor`.
pub(crate) fn find_inherited_workflow_loosening(
    new: &Governance,
    inherited: Workflow,
    cluster: &ClusterRecord,
) -> Option<String> {
    let mut effective = new.workflow.map_or(inherited, |own| own.merge_strictest(inherited));
    // Unlike any other number, 0 overrides the inherited one.
    if new.workflow.is_some_and(|own| own.min_approvers == 0) {
        effective.min_approvers = 0;
    }
    let opens = match (inherited.channels, effective.channels) {
        (Some(old_channels), Some(new_channels)) => {
            channel_loosenings(old_channels, new_channels).next().map(String::from)
        }
        // By default only the managing channel is open, so opening both is a loosening.
        (None, Some(new_channels)) => (new_channels.kubernetes && new_channels.http)
            .then(|| "workflow.channels opens more than where it is managed from".to_owned()),
        (Some(_) | None, None) => None,
    };
    workflow_loosenings(inherited, effective, cluster)
        .next()
        .map(String::from)
        .or(opens)
        .or_else(|| {
            new.workflow
                .filter(|own| own.rollback == Some(RollbackMode::Instant) && !inherited.allows_instant_rollback())
                .map(|_| stored_text::rollback_becomes_instant().into())
        })
}

pub(super) fn workflow_loosenings(
    before: Workflow,
    after: Workflow,
    cluster: &ClusterRecord,
) -> impl Iterator<Item = StoredText> + use<> {
    let Workflow {
        require_approval,
        min_approvers,
        rollback,
        max_keys_per_request,
        warnings,
        // These are compared below, through methods that apply their defaults.
        publish: _,
        default_undo_window: _,
        max_undo_window: _,
        protect_inherited: _,
        auto_undo: _,
        // The default depends on the namespace, so callers use `channel_loosenings`.
        channels: _,
        // An effective workflow omits nothing.
        omitted: _,
    } = after;

    let (from, to) = (before.min_approvers, min_approvers);
    let is_unreviewed = before.require_approval && !require_approval;
    let is_automatic = before.waits_for_publisher() && !after.waits_for_publisher();
    let is_instant = !before.allows_instant_rollback() && after.allows_instant_rollback();
    let is_unset = before.rollback == Some(RollbackMode::Reviewed) && rollback.is_none();
    let max_keys = |workflow: Workflow| workflow.max_keys_per_request.map_or(usize::MAX, usize::from);
    let more_keys = max_keys_per_request.map_or_else(stored_text::max_keys_removed, stored_text::max_keys_raised);
    let undo_window = after.effective_max_undo_window();

    let looser = [
        (max_keys(after) > max_keys(before)).then_some(more_keys),
        is_unreviewed.then(stored_text::approval_turned_off),
        (to < from).then(|| stored_text::min_approvers_lowered(from, to)),
        is_automatic.then(stored_text::publishing_becomes_automatic),
        is_instant.then(stored_text::rollback_becomes_instant),
        is_unset.then(stored_text::rollback_may_be_instant_below),
        warnings_loosening(before.warnings, warnings, cluster),
        (undo_window > before.effective_max_undo_window()).then(|| stored_text::max_undo_window_raised(undo_window)),
        cluster
            .may_end_protection(before, after)
            .then(stored_text::protection_turned_off),
        (after.auto_undo_window() < before.auto_undo_window()).then(|| match after.auto_undo_window() {
            Some(window) => stored_text::auto_undo_shortened(window),
            None => stored_text::auto_undo_turned_off(),
        }),
    ];
    looser.into_iter().flatten()
}

/// From cluster version 10, leaving `warnings` out refuses less than `deny`, and more than `warn`.
fn warnings_loosening(
    before: Option<WarningMode>,
    after: Option<WarningMode>,
    cluster: &ClusterRecord,
) -> Option<StoredText> {
    match (before, after) {
        (Some(WarningMode::Deny), None) if cluster.has(Feature::RefusedBreaks) => {
            Some(stored_text::warnings_no_longer_denied())
        }
        (Some(WarningMode::Deny), None | Some(WarningMode::Warn)) => Some(stored_text::warnings_allowed()),
        (None, Some(WarningMode::Warn)) => cluster.has(Feature::RefusedBreaks).then(stored_text::warnings_allowed),
        _ => None,
    }
}

pub(super) fn channel_loosenings(before: Channels, after: Channels) -> impl Iterator<Item = StoredText> {
    let opened = [
        (after.kubernetes && !before.kubernetes).then(stored_text::kubernetes_channel_opened),
        (after.http && !before.http).then(stored_text::http_channel_opened),
    ];
    opened.into_iter().flatten()
}
