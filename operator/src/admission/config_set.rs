//! Admission for `ConfigSet`: stamps each edit as the `PublishRequest` that it will become, and lets only the request
//! for the latest edit proceed.

use confman_api::config_set::{NewEdit, WriteKind, keys_to_prune, request_name};
use confman_api::ids::ConfigKey;
use confman_api::setting_name::show_keys;
use confman_api::stamp::RequesterStatement;
use confman_crds::{ConfigNamespace, ConfigSet, ConfigSetEdit, PublishRequestSpec};
use confman_translate::config_set;
use confman_translate::projection::is_deployed;
use confman_translate::text::truncate;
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
/// The API server may cut a warning after 256 characters, and the advice comes last.
const MAX_KEY_LIST_BYTES: usize = 120;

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
    if let Some(stored) = stored.as_ref().filter(|_| !matches!(kind, WriteKind::Unchanged))
        && let Some(warning) = not_pruned_warning(&admission.lookup, stored, &new).await
    {
        request.warning.get_or_init(|| warning);
    }
    let edit = match kind {
        WriteKind::Unchanged => stored.and_then(|stored| stored.spec.edit),
        WriteKind::Empty => None,
        WriteKind::Edit(edit) => Some(stamp_edit(admission, request, &new, edit).await?),
    };
    Ok(match edit {
        edit if edit == new.spec.edit => Vec::new(),
        Some(edit) => vec![PatchOp::set(EDIT_POINTER, json!(edit))],
        None => vec![PatchOp::remove(EDIT_POINTER.to_owned())],
    })
}

async fn stamp_edit(
    admission: &Admission,
    request: &AdmissionRequest<'_>,
    set: &ConfigSet,
    edit: NewEdit,
) -> Result<ConfigSetEdit, Denial> {
    let name = set.metadata.name.as_deref().unwrap_or(&request.name);
    if name.is_empty() {
        return Err(Denial::invalid("metadata.generateName: give the ConfigSet a name"));
    }
    let replaced = edit.replaced.clone();
    let spec = config_set::build_request_spec(&set.spec, edit);
    let cluster = admission.lookup.cluster_for_request(request, &spec).await?;
    let nonce = signer::generate_nonce()?;
    let statement = RequesterStatement {
        user: signer::to_stamped_user(&request.user_info, &cluster)?,
        cluster_id: cluster.id,
        kubernetes_namespace: request.namespace.clone(),
        name: request_name(name, &nonce),
        spec_digest: config_set::request_digest(&spec)?,
        nonce,
        time: signer::now(),
    };
    let terms = spec.terms();
    let deletes = spec.changes.into_iter().filter(|change| change.operation == "Delete");
    Ok(ConfigSetEdit {
        requested_by: translate::to_requested_by(&admission.signer.attach_mac(statement, request.dry_run)?),
        reason: spec.reason,
        contributors: spec.on_behalf_of,
        deletes: deletes.map(|change| change.key).collect(),
        replaced,
        ..ConfigSetEdit::default().with_terms(terms)
    })
}

/// Warns if an edit overwrites drifted keys, or has a `publishAt` that has passed.
pub(super) fn edit_warnings(request: &AdmissionRequest<'_>) -> Vec<String> {
    if request.resource.resource != "configsets" {
        return Vec::new();
    }
    let (Ok((stored, new)), now) = (parse_old_and_new(request), signer::now()) else {
        return Vec::new();
    };
    let mut warnings = Vec::from_iter(stored.as_ref().and_then(|stored| overwrite_warning(stored, &new)));
    warnings.extend(config_set::past_schedule(&new.spec, now).map(|at| {
        format!(
            "spec.publishAt: {at} has passed, so this edit is published on approval; set a later time, or remove it"
        )
    }));
    let is_edit = || {
        let written = config_set::find_write_kind(stored.as_ref(), &new, &request.user_info.username, now);
        matches!(written, Ok(WriteKind::Edit(_)))
    };
    if warnings.is_empty() || !is_edit() {
        return Vec::new();
    }
    warnings
}

fn overwrite_warning(stored: &ConfigSet, new: &ConfigSet) -> Option<String> {
    let keys = show_keys(config_set::overwritten_keys(stored, &new.spec).join(", "));
    (!keys.is_empty()).then(|| {
        format!("these keys were changed from elsewhere, and this edit requests their values in the spec: {keys}")
    })
}

/// Names the keys that a set without `prune` drops. Admission cannot list the other sets, to which they may be moving.
async fn not_pruned_warning(lookup: &ApiServerLookup, stored: &ConfigSet, new: &ConfigSet) -> Option<String> {
    let published = &stored.status.as_ref().filter(|_| !new.spec.prune)?.published_keys;
    let values = config_set::desired_values(&new.spec).ok()?;
    let mut dropped = keys_to_prune(true, published, values.keys().map(ConfigKey::as_str));
    if dropped.is_empty() {
        return None;
    }

    let (namespace, name) = (stored.namespace()?, &new.spec.namespace_ref.name);
    let target = lookup.get_object::<ConfigNamespace>(&namespace, name).await.ok()??;
    dropped.retain(|key| !is_deployed(&target.spec.projections, key));
    let keys = truncate(&show_keys(dropped.join(", ")), MAX_KEY_LIST_BYTES);
    (!keys.is_empty()).then(|| config_set::not_pruned_message(&keys) + ", unless another ConfigSet takes over")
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
