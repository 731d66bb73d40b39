//! Describes an audit event as a change: who asked for it, who approved it, and which values it replaced.

use std::collections::BTreeSet;

use confman_api::activity::{ActivityKey, ActivityRequest, ActivityValue, ActivityView};
use confman_api::audit::{AuditValue, OmissionReason};
use confman_api::delivery::DeliveryView;
use confman_api::names::object_name;
use confman_core::audit::{AuditAction, AuditEvent};
use confman_core::entry::{ConfigEntry, Version};
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::namespace::{effective_workflow, iter_lineage};
use confman_core::principal::Principal;
use confman_core::publish_request::PublishRequest;
use confman_core::request_names::RequestNames as _;
use confman_core::state::StateView as _;
use confman_core::unsettled::History;
use confman_store::{ReadError, SnapshotView};
use confman_views::delivery;
use confman_views::page_history::PageHistory;
use confman_views::request_names::ReadableNames;

use crate::auth::access::{inheritance_layers, lineage};
use crate::http::routes::audit::values::{LoadError, PUBLISHING_ACTIONS, ValueLoader};
use crate::http::routes::scan::Scan;
use crate::time::now;

pub(super) fn load_request(scan: &Scan<'_, '_>, event: &AuditEvent) -> Result<Option<PublishRequest>, ReadError> {
    let workflow = event.workflow.as_ref();
    workflow.map_or(Ok(None), |workflow| scan.view.request(&workflow.request_id))
}

/// Describes the change that `event` is part of, without its keys.
pub(super) fn describe(
    scan: &Scan<'_, '_>,
    event: &AuditEvent,
    request: Option<&PublishRequest>,
) -> Result<ActivityView, ReadError> {
    let namespace = &event.resource.namespace;
    let may_read = scan.may_read(namespace);
    // An undo has its own author and reason.
    let (author, approvers, reason) = match request.filter(|_| event.action != AuditAction::ConfigRolledBack) {
        Some(request) => (
            &request.requested_by,
            approvers(scan.view, event, request)?,
            request.reason(),
        ),
        None => (&event.actor.principal, Vec::new(), event.comment.as_deref()),
    };
    let names = ReadableNames::new(scan.view, Some(&scan.caller));
    Ok(ActivityView {
        index: event.position.index,
        time: event.time,
        action: event.action,
        namespace: namespace.clone(),
        inherited: !may_read || scan.path.is_below(namespace),
        author: author.clone(),
        approvers,
        reason: reason.filter(|_| may_read).map(str::to_owned),
        request: request
            .filter(|_| may_read)
            .map(|request| describe_request(scan.view, request)),
        rollout_step: event
            .rollout_step()
            .filter(|_| may_read)
            .map(|step| event.read_sentence(&step).compose(|id| names.name(id))),
        settings: None,
        keys: Vec::new(),
        delivery: None,
    })
}

/// Says how far the change of `event` has got on its way to applications. An undo or expiry also depends on the earlier
/// changes whose values it brought back.
pub(super) fn describe_delivery(
    scan: &Scan<'_, '_>,
    page: &mut PageHistory<'_, '_>,
    event: &AuditEvent,
    request: Option<&PublishRequest>,
) -> Result<Option<DeliveryView>, ReadError> {
    let index = event.position.index;
    if let Some(request) = request.filter(|request| request.published_index() == Some(index)) {
        return delivery::of_request(page, &scan.caller, request);
    }
    let namespace = &event.resource.namespace;
    let versions = written_versions(scan.view, event, request)?;
    let restored = restored_changes(scan.view, namespace, index, &versions)?;
    delivery::of_change(page, &scan.caller, namespace, index, &versions, &restored)
}

/// Lists the earlier changes whose values the `versions` brought back at log `index`, each as its namespace and log
/// index. Where a version ends an override, the value is an ancestor's.
fn restored_changes(
    view: &SnapshotView<'_>,
    namespace: &NamespacePath,
    index: u64,
    versions: &[(&ConfigKey, u64)],
) -> Result<BTreeSet<(NamespacePath, u64)>, ReadError> {
    let mut history = History::new(view);
    let mut restored = BTreeSet::new();
    for &(key, number) in versions {
        let mut layer = history.at(namespace, key, number)?;
        // `layer` is the change that first wrote this version's value. If that is this log entry, nothing was restored.
        // A direct write restores nothing either, even if it has been undone since.
        if layer.index == index
            || view
                .version(namespace, key, number)?
                .is_some_and(|version| version.is_direct_write())
        {
            continue;
        }
        restored.insert((namespace.clone(), layer.index));
        for ancestor in inheritance_layers(view.namespaces(), namespace) {
            if layer.digest.is_some() {
                break;
            }
            if ancestor != *namespace
                && let Some(entry) = view.entry(&ancestor, key)?
                && let Some(version) = version_before(view, &entry, index)?
            {
                layer = history.at(&ancestor, key, version.number)?;
                restored.insert((ancestor, layer.index));
            }
        }
    }
    Ok(restored)
}

/// Lists the versions that the log entry of `event` wrote. The undo of a request may have more keys than the event's.
fn written_versions<'e>(
    view: &SnapshotView<'_>,
    event: &'e AuditEvent,
    request: Option<&'e PublishRequest>,
) -> Result<Vec<(&'e ConfigKey, u64)>, ReadError> {
    let own_key = event.resource.key.as_ref();
    let number = event.change.as_ref().and_then(|change| change.new_version);
    let mut versions: Vec<_> = own_key.zip(number).into_iter().collect();
    let Some(request) = request else {
        return Ok(versions);
    };
    for change in request.effective_changes() {
        if Some(change.key) != own_key
            && let Some(entry) = view.entry(&request.namespace, change.key)?
            && let Some(version) = version_before(view, &entry, event.position.index + 1)?
            && version.position.index == event.position.index
        {
            versions.push((change.key, version.number));
        }
    }
    Ok(versions)
}

/// Returns the approvals that counted, which a version records. Without a version, returns all that were given.
fn approvers(
    view: &SnapshotView<'_>,
    event: &AuditEvent,
    request: &PublishRequest,
) -> Result<Vec<Principal>, ReadError> {
    if let Some(key) = event.resource.key.as_ref().filter(|_| request.spec().is_some())
        && let Some(number) = event.change.as_ref().and_then(|change| change.new_version)
        && let Some(version) = view.version(&request.namespace, key, number)?
    {
        return Ok(version.approvers);
    }
    let pulls = request
        .evidence()
        .into_iter()
        .flat_map(|evidence| &evidence.pull_requests);
    let on_forge = pulls
        .flat_map(|pull| &pull.record.approvals)
        .map(|approval| &approval.principal);
    let mut approvers: Vec<Principal> = request.approvers().chain(on_forge).cloned().collect();
    approvers.sort();
    approvers.dedup();
    Ok(approvers)
}

fn describe_request(view: &SnapshotView<'_>, request: &PublishRequest) -> ActivityRequest {
    let lineage = lineage(view.namespaces(), &request.namespace);
    let deadline = view.time_resets().undo_deadline(
        request,
        effective_workflow(iter_lineage(&lineage)).effective_max_undo_window(),
    );
    let namespace = view.namespaces().get(&request.namespace);
    let can_undo = request.undone.is_none() && namespace.is_some_and(|it| !request.predates_namespace(it));
    ActivityRequest {
        id: request.id.clone(),
        name: object_name(request),
        undo_until: deadline.filter(|deadline| can_undo && *deadline > now()),
        undone: request.undone.is_some(),
    }
}

/// Describes the key of `event` with its values before and after the change, which are the two sides.
///
/// On a side where the namespace had no value of its own, the inherited one is shown. `replaced` says that the key has
/// a newer version by now.
pub(super) fn describe_key(
    scan: &Scan<'_, '_>,
    values: &mut ValueLoader<'_, '_>,
    event: &AuditEvent,
    request: Option<&PublishRequest>,
) -> Result<Option<ActivityKey>, LoadError> {
    let (namespace, Some(key)) = (&event.resource.namespace, &event.resource.key) else {
        return Ok(None);
    };

    let (mut sides, mut replaced) = ([None, None], false);
    if let Some(change) = event
        .change
        .as_ref()
        .filter(|_| PUBLISHING_ACTIONS.contains(&event.action))
    {
        // A deletion has a version, but no digest and no value.
        let own = [
            change.previous_digest.and(change.previous_version),
            change.new_digest.and(change.new_version),
        ];
        for (side, own) in sides.iter_mut().zip(own) {
            let origin = match own {
                Some(version) => Some((namespace.clone(), version)),
                None => inherited_origin(scan, event, key, request)?,
            };
            *side = origin
                .map(|(owner, version)| load_side(scan.view, values, owner, key, version))
                .transpose()?;
        }
        replaced = scan.view.entry(namespace, key)?.map(|entry| entry.last_version) != change.new_version;
    }

    // One value of a secret hints at the others, even if no schema marks the key any more.
    let secret = Some(OmissionReason::Secret);
    let mut has_secret = false;
    for side in sides.iter().flatten().filter(|side| side.omitted == secret) {
        has_secret |= !(side.erased && values.is_only_erased(&side.namespace, key, side.version)?);
    }
    if has_secret
        || (replaced
            && scan
                .view
                .get_live_version(namespace, key)?
                .is_some_and(|live| live.is_secret()))
    {
        for side in sides.iter_mut().flatten() {
            (side.value, side.value_type, side.omitted) = (None, None, secret);
        }
    }

    let [before, after] = sides;
    Ok(Some(ActivityKey {
        key: key.clone(),
        before,
        after,
        replaced,
    }))
}

fn load_side(
    view: &SnapshotView<'_>,
    values: &mut ValueLoader<'_, '_>,
    namespace: NamespacePath,
    key: &ConfigKey,
    version: u64,
) -> Result<ActivityValue, LoadError> {
    let (value, value_type, omitted) = match values.load_value(&namespace, key, version)? {
        AuditValue::Shown { value, value_type } => (Some(value), Some(value_type), None),
        AuditValue::Omitted(reason) => (None, None, Some(reason)),
    };
    let erased = omitted == Some(OmissionReason::Secret)
        && view.version(&namespace, key, version)?.is_some_and(|it| it.is_erased());
    Ok(ActivityValue {
        namespace,
        version,
        value,
        value_type,
        omitted,
        erased,
    })
}

/// Returns the namespace and version from which `key` was inherited at `event`. A request records them; for a direct
/// write, they come from the history of the namespaces that are inherited from now.
fn inherited_origin(
    scan: &Scan<'_, '_>,
    event: &AuditEvent,
    key: &ConfigKey,
    request: Option<&PublishRequest>,
) -> Result<Option<(NamespacePath, u64)>, ReadError> {
    if let Some(recorded) = request.and_then(|request| request.inheritance.as_ref()) {
        return Ok(recorded
            .inherited
            .get(key)
            .map(|origin| (origin.namespace.clone(), origin.version)));
    }
    for ancestor in inheritance_layers(scan.view.namespaces(), &event.resource.namespace) {
        if ancestor != event.resource.namespace
            && let Some(entry) = scan.view.entry(&ancestor, key)?
            && let Some(version) = version_before(scan.view, &entry, event.position.index)?
            && version.value.is_some()
        {
            // A caller without a role in the ancestor sees its value only if it was certainly inherited at the time. If
            // a namespace below the ancestor has changed its settings since, `inherit` may have been off.
            let lineage = lineage(scan.view.namespaces(), &event.resource.namespace);
            let mut below = lineage.iter().take_while(|it| it.path != ancestor);
            let is_visible = scan.may_read(&ancestor) || below.all(|it| it.revision < event.position.index);
            return Ok(is_visible.then_some((ancestor, version.number)));
        }
    }
    Ok(None)
}

/// Finds the newest retained version that was written before log `index`, by binary search.
fn version_before(view: &SnapshotView<'_>, entry: &ConfigEntry, index: u64) -> Result<Option<Version>, ReadError> {
    let (mut low, mut high, mut found) = (entry.oldest_version, entry.last_version + 1, None);
    while low < high {
        let middle = u64::midpoint(low, high);
        match view.version(&entry.namespace, &entry.key, middle)? {
            Some(version) if version.position.index >= index => high = middle,
            version => (low, found) = (middle + 1, version),
        }
    }
    Ok(found)
}
