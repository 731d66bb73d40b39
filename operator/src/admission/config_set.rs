//! Admission for `ConfigSet`: stamps each edit as the `PublishRequest` that it will become, and lets only the request
//! for the latest edit proceed.
//!
//! An edit is one change of the set's spec. Its stamp in `spec.edit` names the author, and covers the values and the
//! keys to prune (`deletes`). The operator later creates the request from it. To renew an edit is to stamp it again in
//! its author's name with other `deletes`, as when a pruned key turns out to have moved to another set.

use confman_api::config_set::{NewEdit, SetWrite, request_name};
use confman_api::ids::{ClusterId, Timestamp};
use confman_api::setting_name::show_keys;
use confman_api::stamp::{RequesterStatement, StampedUser};
use confman_crds::{ConfigSet, ConfigSetEdit, PublishRequestSpec};
use confman_translate::config_set::{self, RenewalScope};
use confman_translate::{self as translate};
use kube::ResourceExt as _;
use serde_json::json;

use super::lookup::ApiServerLookup;
use super::review::{
    AdmissionRequest, AdmissionResult, Denial, PatchOp, check_object_depth, parse, require_object, validate,
};
use super::signer;
use super::state::Admission;

const EDIT_POINTER: &str = "/spec/edit";

/// Who made an edit, for which cluster, and when.
struct Author {
    user: StampedUser,
    cluster_id: ClusterId,
    time: Timestamp,
}

fn parse_old_and_new(request: &AdmissionRequest<'_>) -> Result<(Option<ConfigSet>, ConfigSet), Denial> {
    let raw = require_object(request.object)?;
    check_object_depth(raw)?;
    let stored = request.old_object.and_then(|raw| serde_json::from_str(raw.get()).ok());
    Ok((stored, parse(raw)?))
}

/// Validates the `ConfigSet` and sets `spec.edit` to the stamp of its latest edit, overwriting any value from the
/// caller.
pub(super) async fn on_write(admission: &Admission, request: &AdmissionRequest<'_>) -> AdmissionResult {
    let (stored, new) = parse_old_and_new(request)?;
    validate("spec", &new.spec)?;
    let username = &request.user_info.username;
    let kind = config_set::find_write_kind(stored.as_ref(), &new, username, signer::now())?;
    if !matches!(kind, SetWrite::Unchanged) {
        request.warnings.lock().extend(edit_warnings(stored.as_ref(), &new));
    }
    let edit = match (kind, stored) {
        // `find_write_kind` sees no new edit in a renewal, which changes only `spec.edit`.
        (SetWrite::Unchanged, Some(stored)) if is_renewal(&stored, &new) => {
            Some(renew_edit(admission, request, &stored, &new).await?)
        }
        (SetWrite::Unchanged, stored) => stored.and_then(|stored| stored.spec.edit),
        // The set lists nothing and does not prune, so there is nothing to request.
        (SetWrite::Empty, _) => None,
        (SetWrite::Edit(edit), _) => Some(stamp_edit(admission, request, &new, edit).await?),
    };
    Ok(match edit {
        edit if edit == new.spec.edit => Vec::new(),
        Some(edit) => vec![PatchOp::set(EDIT_POINTER, json!(edit))],
        None => vec![PatchOp::remove(EDIT_POINTER.to_owned())],
    })
}

/// Checks a new edit as the request that it will become, and stamps it in the caller's name.
async fn stamp_edit(
    admission: &Admission,
    request: &AdmissionRequest<'_>,
    set: &ConfigSet,
    edit: NewEdit,
) -> Result<ConfigSetEdit, Denial> {
    if set.metadata.name.as_deref().unwrap_or(&request.name).is_empty() {
        return Err(Denial::invalid("metadata.generateName: give the ConfigSet a name"));
    }
    let spec = config_set::build_request_spec(&set.spec, edit.clone());
    translate::object_size::check_room_for_status("spec.values", &spec)?;
    let cluster = admission.lookup.cluster_for_request(request, &spec).await?;
    if !spec.changes.is_empty() {
        super::nodes::check_no_plain_secret(admission, &request.namespace, &translate::request_spec(&spec)?).await?;
    }
    let author = Author {
        user: signer::to_stamped_user(&request.user_info, &cluster)?,
        cluster_id: cluster.id,
        time: signer::now(),
    };
    Ok(ConfigSetEdit {
        // Only an edit that has this counter can be renewed, and only one that prunes needs that.
        renewals: set.spec.prunes().then_some(0),
        ..attach_stamp(admission, request, set, edit, author)?
    })
}

/// Whether the write only counts up `spec.edit.renewals`, and sets the deletions.
fn is_renewal(stored: &ConfigSet, new: &ConfigSet) -> bool {
    let (Some(before), Some(after)) = (&stored.spec.edit, &new.spec.edit) else {
        return false;
    };
    let mut renewed = stored.spec.clone();
    renewed.edit = Some(ConfigSetEdit {
        renewals: before.renewals.and_then(|count| count.checked_add(1)),
        deletes: after.deletes.clone(),
        ..before.clone()
    });
    after.renewals.is_some() && renewed == new.spec
}

/// Stamps the stored edit again for the operator, with the deletions that it asks for. Only the operator knows the other
/// sets, and a commit changes them one after another. The author, the values and the time stay.
async fn renew_edit(
    admission: &Admission,
    request: &AdmissionRequest<'_>,
    stored: &ConfigSet,
    new: &ConfigSet,
) -> Result<ConfigSetEdit, Denial> {
    let (user, namespace, target) = (&request.user_info, &request.namespace, &stored.spec.namespace_ref.name);
    // The operator is recognized by the RBAC verb `manage` on the `ConfigNamespace`.
    let may_manage = admission
        .lookup
        .is_authorized(user, "manage", "confignamespaces", namespace, target);
    if !may_manage.await? {
        return Err(Denial::forbidden(
            "spec.edit: only the operator renews an edit; leave it out",
        ));
    }

    let (Some(edit), Some(wanted)) = (config_set::stamped_edit(stored), &new.spec.edit) else {
        return Err(Denial::invalid("spec.edit: it is not the stamp of these values"));
    };
    // `is_renewal` has shown that `wanted` has the stored stamp. Its MAC proves the author that the new stamp repeats.
    let name = request_name(&request.name, &wanted.requested_by.nonce);
    let stamp = translate::requester_stamp(&wanted.requested_by, namespace, &name)?;
    let stamp = admission.signer.verify_mac(stamp)?;
    if admission.signer.has_expired(&stamp.key_id) {
        return Err(Denial::invalid("spec.edit: its stamp has expired"));
    }

    // A recent edit may get any deletions, since the rest of its commit may still be arriving. An older one may only
    // lose some. `None` means that it cannot be renewed, as after too many renewals.
    let is_allowed = match config_set::renewal_scope(&stored.spec, signer::now()) {
        Some(RenewalScope::AnyKeys) => true,
        Some(RenewalScope::StampedKeys) => wanted.deletes.iter().all(|key| edit.deletes.contains(key)),
        None => false,
    };
    if !is_allowed {
        return Err(Denial::invalid(
            "spec.edit: it cannot be renewed with these deletions; resubmit it",
        ));
    }

    let edit = NewEdit {
        deletes: wanted.deletes.clone(),
        options: edit.options.without_past_schedule(signer::now()),
        ..edit
    };
    let RequesterStatement {
        user, cluster_id, time, ..
    } = stamp.statement;
    Ok(ConfigSetEdit {
        renewals: wanted.renewals,
        ..attach_stamp(admission, request, stored, edit, Author { user, cluster_id, time })?
    })
}

/// Stamps `edit` with a new nonce, which names its request.
fn attach_stamp(
    admission: &Admission,
    request: &AdmissionRequest<'_>,
    set: &ConfigSet,
    edit: NewEdit,
    author: Author,
) -> Result<ConfigSetEdit, Denial> {
    let spec = config_set::build_request_spec(&set.spec, edit.clone());
    let nonce = signer::generate_nonce()?;
    let statement = RequesterStatement {
        user: author.user,
        cluster_id: author.cluster_id,
        kubernetes_namespace: request.namespace.clone(),
        name: request_name(set.metadata.name.as_deref().unwrap_or(&request.name), &nonce),
        spec_digest: config_set::edit_digest(&spec)?,
        nonce,
        time: author.time,
    };
    Ok(ConfigSetEdit {
        requested_by: translate::to_requested_by(&admission.signer.attach_mac(statement, request.dry_run)?),
        reason: edit.reason,
        contributors: edit.contributors,
        deletes: edit.deletes,
        leftovers: edit.leftovers,
        replaced: edit.replaced,
        ..ConfigSetEdit::default().with_options(spec.options())
    })
}

/// Warns if an edit overwrites drifted keys, or has a `publishAt` that has passed.
fn edit_warnings(stored: Option<&ConfigSet>, new: &ConfigSet) -> Vec<String> {
    let mut warnings = Vec::from_iter(stored.and_then(|stored| overwrite_warning(stored, new)));
    if let Some(at) = config_set::past_schedule(&new.spec, signer::now()) {
        warnings.push(format!(
            "spec.publishAt: {at} has passed, so this edit is published on approval; set a later time, or remove it"
        ));
    }
    warnings
}

fn overwrite_warning(stored: &ConfigSet, new: &ConfigSet) -> Option<String> {
    let keys = show_keys(config_set::overwritten_keys(stored, &new.spec).join(", "));
    (!keys.is_empty()).then(|| {
        format!("these keys were changed from elsewhere, and this edit requests their values in the spec: {keys}")
    })
}

/// Denies a request that belongs to a `ConfigSet` unless it exactly matches the latest stored edit. The operator
/// creates these requests, so only the `ConfigSet` proves who the author is.
pub(super) async fn check_matches_latest_edit(
    lookup: &ApiServerLookup,
    namespace: &str,
    name: &str,
    spec: &PublishRequestSpec,
) -> Result<(), Denial> {
    let Some(reference) = &spec.config_set_ref else {
        return Ok(());
    };
    let set = lookup.get_object::<ConfigSet>(namespace, &reference.name).await?;
    let current = set.as_ref().and_then(config_set::build_request);
    let digest = config_set::request_digest(spec)?.to_string();
    let is_stamped = spec.requested_by.as_ref().is_some_and(|by| by.spec_digest == digest);
    if is_stamped && current.is_some_and(|it| it.name_any() == name && it.spec.requested_by == spec.requested_by) {
        return Ok(());
    }
    Err(Denial::conflict(format!(
        "{name} is not the request for the last edit of ConfigSet {}; its status.request names the one that is",
        reference.name
    )))
}
