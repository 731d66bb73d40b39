//! Computes the warnings about a namespace's settings, for reads and writes of the namespace.
//!
//! A warning refuses nothing. It points out a consequence that an admin may not expect: for example, an approver rule
//! that nobody can meet, or an open request that this write has withdrawn.

use std::ops::Bound;
use std::sync::Arc;

use confman_api::limits;
use confman_core::access::Action;
use confman_core::audit::{AuditAction, AuditEvent};
use confman_core::cluster::ClusterRecord;
use confman_core::deploy::{Audience, blocked_deploys, unapproved_deploys};
use confman_core::ids::{ConfigKey, NamespacePath, RequestId};
use confman_core::namespace::{ConfigNamespace, NamespaceSettings, SchemaBinding};
use confman_core::obstacles::find_obstacles;
use confman_core::publish_request::PublishRequest;
use confman_core::snapshot::lineage;
use confman_core::state::StateView as _;
use confman_core::warning::Warning;
use confman_store::{
    AuditPosition, AuditRange, FilterAction, PageBudget, ReadError, RequestRange, ScanOrder, SnapshotView,
};
use confman_validate::{Validator, shared_folder_warnings, standby_warnings_for_settings};

use crate::permissions::Permissions;

fn warning(code: &str, field: &str, message: String) -> Option<Warning> {
    Some(Warning::new(code, &ConfigKey::parse(field).ok()?, message))
}

/// The rules that nobody can meet in the first namespace of `lineage`.
pub fn unmeetable_rules(lineage: &[Arc<ConfigNamespace>], cluster: &ClusterRecord) -> Vec<Warning> {
    let obstacles = find_obstacles(lineage, &cluster.identity).into_iter();
    let warnings = obstacles.filter_map(|it| warning(Warning::UNMEETABLE_RULE, it.field, it.message));
    warnings.collect()
}

/// The standby changes that `settings` would return to review, or forbid. Call it before the write.
pub fn disarmed_standby_changes(
    view: &SnapshotView<'_>,
    validator: &Validator,
    caller: &dyn Permissions,
    path: &NamespacePath,
    settings: &NamespaceSettings,
) -> Result<Vec<Warning>, ReadError> {
    let may_read = |other: &NamespacePath| caller.is_allowed(view.namespaces(), Action::ReadPublished, other);
    let mut warnings = standby_warnings_for_settings(view, path, settings, &may_read)?;
    warnings.extend(validator.standby_warnings_for_schema(view, path, settings, &may_read)?);
    Ok(warnings)
}

/// The warnings for `caller`, who changed the settings of `path` at log `index`.
pub fn after_write(
    view: &SnapshotView<'_>,
    validator: &Validator,
    caller: &dyn Permissions,
    path: &NamespacePath,
    index: u64,
) -> Result<Vec<Warning>, ReadError> {
    let (Some(namespace), Some(cluster)) = (view.namespace(path)?, view.cluster()?) else {
        return Ok(Vec::new());
    };
    let schema = namespace.settings.governance.schema.as_ref();
    let mut warnings = validator.plain_secret_warnings(view, path, schema).unwrap_or_default();
    let requested = requested_schema(view, &namespace)?;
    warnings.extend(validator.binding_warnings(view, path, requested.as_ref())?);
    warnings.extend(withdrawn_requests(view, path, index)?);
    warnings.extend(shared_folders(view, caller, path)?);
    for above in path.self_and_ancestors() {
        warnings.extend(readable_blocked_deploys(view, caller, &above)?);
    }
    let descendants = view.namespaces_below(path)?;
    let readable = descendants.iter().map(|it| &it.path);
    let readable = readable.filter(|it| caller.is_allowed(view.namespaces(), Action::ReadPublished, it));
    let unmeetable = [path].into_iter().chain(readable);
    let unmeetable = unmeetable.flat_map(|it| unmeetable_rules(&lineage(view.namespaces(), it), &cluster));
    warnings.extend(unmeetable.take(Warning::MAX_LISTED));
    Ok(warnings)
}

/// The warnings about `namespace` that need stored rows, and that a listing therefore lacks.
pub fn on_read(
    view: &SnapshotView<'_>,
    validator: &Validator,
    caller: &dyn Permissions,
    namespace: &ConfigNamespace,
) -> Result<Vec<Warning>, ReadError> {
    let mut warnings = shared_folders(view, caller, &namespace.path)?;
    if namespace.settings.governance.schema.is_some() {
        warnings.extend(validator.schema_warnings(view, namespace)?);
    }
    warnings.extend(readable_blocked_deploys(view, caller, &namespace.path)?);
    if let Some(cluster) = view.cluster()? {
        let lineage = lineage(view.namespaces(), &namespace.path);
        let load_requests = || settings_requests(view, &namespace.path);
        warnings.extend(unapproved_deploys(&lineage, &cluster.identity, load_requests)?);
    }
    Ok(warnings)
}

/// Warns of the descendants whose review rules block deploys to `path`. Empty unless the caller may read `path`.
fn readable_blocked_deploys(
    view: &SnapshotView<'_>,
    caller: &dyn Permissions,
    path: &NamespacePath,
) -> Result<Vec<Warning>, ReadError> {
    let may_read = |other: &NamespacePath| caller.is_allowed(view.namespaces(), Action::ReadPublished, other);
    if !may_read(path) {
        return Ok(Vec::new());
    }
    blocked_deploys(view, path, Audience::Caller(&may_read))
}

/// Returns the requests that change the settings of `path`, open or closed. Returns `None` if its subtree has too many
/// requests to scan them all.
fn settings_requests(view: &SnapshotView<'_>, path: &NamespacePath) -> Result<Option<Vec<PublishRequest>>, ReadError> {
    let range = RequestRange {
        below: path,
        only_open: false,
        before: None,
    };
    let limit = limits::REQUESTS_SCANNED.value;
    let mut budget = PageBudget {
        items: limit,
        bytes: 8 * PageBudget::DEFAULT_BYTES,
    };
    let page = view.list_requests_in_subtree(range, limit, &mut budget, |request| {
        (request.namespace == *path && request.settings_change().is_some()).then_some(request)
    })?;
    Ok(page.next.is_none().then_some(page.items))
}

fn shared_folders(
    view: &SnapshotView<'_>,
    caller: &dyn Permissions,
    path: &NamespacePath,
) -> Result<Vec<Warning>, ReadError> {
    let namespaces = view.namespaces();
    let may_read = |other: &NamespacePath| caller.is_allowed(namespaces, Action::ReadPublished, other);
    shared_folder_warnings(view, path, &may_read)
}

/// The schema that `namespace` has once its last governance request, if that is open, is approved.
fn requested_schema(view: &SnapshotView<'_>, namespace: &ConfigNamespace) -> Result<Option<SchemaBinding>, ReadError> {
    if let Some(id) = &namespace.governance_request
        && let Some(request) = view.request(id)?
        && !request.state.is_final()
        && let Some(change) = request.settings_change()
    {
        return Ok(change.applied_to(&namespace.settings).into_owned().governance.schema);
    }
    Ok(namespace.settings.governance.schema.clone())
}

/// Returns the audit events with `action` that the log entry `index` has written in the subtree of `path`.
fn events_at(
    view: &SnapshotView<'_>,
    path: &NamespacePath,
    index: u64,
    action: AuditAction,
) -> Result<Vec<AuditEvent>, ReadError> {
    let range = AuditRange {
        from: Bound::Included(AuditPosition { index, seq: 0 }),
        to: Bound::Included(AuditPosition { index, seq: u32::MAX }),
        order: ScanOrder::NewestFirst,
        limit: Warning::MAX_LISTED,
        walk: usize::MAX,
    };
    let page = view.audit_in_subtree(path, range, |event| {
        if event.action == action {
            FilterAction::Keep
        } else {
            FilterAction::PassOver
        }
    })?;
    Ok(page.items)
}

/// The log index at which the change that took effect at `index` was asked for. An unreviewed request takes two entries.
fn submission_index(view: &SnapshotView<'_>, path: &NamespacePath, index: u64) -> Result<u64, ReadError> {
    let updates = events_at(view, path, index, AuditAction::NamespaceUpdated)?;
    let Some(workflow) = updates.into_iter().find_map(|event| event.workflow) else {
        return Ok(index);
    };
    let request = view.request(&workflow.request_id)?;
    let submission = request.as_ref().and_then(|request| request.steps.first());
    Ok(submission.map_or(index, |step| step.position.index))
}

/// Warns of each open request that was withdrawn when the change that took effect at log `index` was submitted.
fn withdrawn_requests(view: &SnapshotView<'_>, path: &NamespacePath, index: u64) -> Result<Vec<Warning>, ReadError> {
    let index = submission_index(view, path, index)?;
    let events = events_at(view, path, index, AuditAction::RequestWithdrawn)?;
    let withdrawn = events
        .into_iter()
        .filter_map(|event| withdrawal_warning(&event.workflow?.request_id, "withdrew"));
    Ok(withdrawn.collect())
}

pub(crate) fn withdrawal_warning(id: &RequestId, verb: &str) -> Option<Warning> {
    let message = format!("this {verb} request {id} for the same settings; request what is still needed again");
    warning(Warning::REQUEST_WITHDRAWN, "settings", message)
}
