//! Stamps each edit of a `ConfigSet` as the request that it will become, and lets only the request for the last edit go on.

use confman_api::stamp::RequesterStatement;
use confman_crds::{ConfigSet, ConfigSetEdit, PublishRequestSpec};
use confman_translate::config_set::{self, Written};
use confman_translate::{self as translate};
use kube::ResourceExt as _;
use serde_json::json;

use super::lookup::Lookup;
use super::review::{Add, Answer, Denied, Request, check_object_depth, parse, present, validate};
use super::signer;
use super::state::Admission;

const EDIT: &str = "/spec/edit";

fn objects(request: &Request<'_>) -> Result<(Option<ConfigSet>, ConfigSet), Denied> {
    let raw = present(request.object)?;
    check_object_depth(raw)?;
    let stored = request.old_object.and_then(|raw| serde_json::from_str(raw.get()).ok());
    Ok((stored, parse(raw)?))
}

/// Somebody writes a `ConfigSet`: writes `spec.edit`, whatever the caller has put there.
pub(super) async fn on_write(admission: &Admission, request: &Request<'_>) -> Answer {
    let (stored, new) = objects(request)?;
    validate("spec", &new.spec)?;
    let edit = match config_set::written(stored.as_ref(), &new, &request.user_info.username, signer::now())? {
        Written::Unchanged => stored.and_then(|stored| stored.spec.edit),
        Written::Empty => None,
        Written::Edit(spec) => Some(stamp(admission, request, &new, *spec).await?),
    };
    Ok(match edit {
        edit if edit == new.spec.edit => Vec::new(),
        Some(edit) => vec![Add::new(EDIT, json!(edit))],
        None => vec![Add::removal(EDIT.to_owned())],
    })
}

async fn stamp(
    admission: &Admission,
    request: &Request<'_>,
    set: &ConfigSet,
    spec: PublishRequestSpec,
) -> Result<ConfigSetEdit, Denied> {
    let name = set.metadata.name.as_deref().unwrap_or(&request.name);
    if name.is_empty() {
        return Err(Denied::invalid("metadata.generateName: give the ConfigSet a name"));
    }
    let (cluster, nonce) = (admission.lookup.cluster_for(request, &spec).await?, signer::nonce()?);
    let statement = RequesterStatement {
        user: signer::stamped_user(&request.user_info, &cluster)?,
        cluster_id: cluster.id,
        kubernetes_namespace: request.namespace.clone(),
        name: config_set::request_name(name, &nonce),
        spec_digest: config_set::digest_of(&spec)?,
        nonce,
        time: signer::now(),
    };
    let deletes = spec.changes.into_iter().filter(|change| change.operation == "Delete");
    Ok(ConfigSetEdit {
        requested_by: translate::requested_by(&admission.signer.mac(statement, request.dry_run)?),
        reason: spec.reason,
        contributors: spec.on_behalf_of,
        deletes: deletes.map(|change| change.key).collect(),
        undo_window: spec.undo_window,
        auto_undo: spec.auto_undo,
        publish_at: spec.publish_at,
    })
}

/// Warns an editor whose request will also undo changes from elsewhere, or ignores `publishAt`.
pub(super) fn warnings(request: &Request<'_>) -> Vec<String> {
    if request.resource.resource != "configsets" {
        return Vec::new();
    }
    let (Ok((Some(stored), new)), now) = (objects(request), signer::now()) else {
        return Vec::new();
    };
    let drifted = config_set::overwritten(&stored, &new.spec);
    let drifted = (!drifted.is_empty()).then(|| {
        format!(
            "these keys were changed from elsewhere, and this edit requests their values in the spec: {}",
            drifted.join(", ")
        )
    });
    let expired = config_set::expired_schedule(&stored, &new.spec, now).map(|at| {
        format!(
            "spec.publishAt: {at} has passed, so this edit is published on approval; set a later time, or remove it"
        )
    });
    let is_edit = || {
        let written = config_set::written(Some(&stored), &new, &request.user_info.username, now);
        matches!(written, Ok(Written::Edit(_)))
    };
    drifted.into_iter().chain(expired).filter(|_| is_edit()).collect()
}

/// Refuses a request of a `ConfigSet` unless it is exactly the one for the last stored edit. The operator creates such a request,
/// so only the `ConfigSet` proves its author.
pub(super) async fn check_current(
    lookup: &Lookup,
    (namespace, name): (&str, &str),
    spec: &PublishRequestSpec,
) -> Result<(), Denied> {
    let Some(reference) = &spec.config_set_ref else {
        return Ok(());
    };
    let set = lookup.stored::<ConfigSet>(namespace, &reference.name).await?;
    let current = set.as_ref().and_then(config_set::request);
    let digest = config_set::digest_of(spec)?.to_string();
    let is_stamped = spec.requested_by.as_ref().is_some_and(|by| by.spec_digest == digest);
    if is_stamped && current.is_some_and(|it| it.name_any() == name && it.spec.requested_by == spec.requested_by) {
        return Ok(());
    }
    Err(Denied::not_yet(format!(
        "{name} is not the request for the last edit of ConfigSet {}; its status.request names the one that is",
        reference.name
    )))
}
