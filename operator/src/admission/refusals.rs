//! Keeps a refused release whole. Helm and kubectl go on after a `ConfigMap` is denied, which would give pods a new
//! port with the old file. So admission remembers the refusal for a minute, and denies the rest of that release.

mod release;

use std::time::Duration;

use confman_api::digest::Digest;
use confman_translate::users;
use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::expiring_map::{Entries, ExpiringMap, entry_key};
use super::lookup::{ApiServerLookup, to_lookup_denial};
use super::review::{AdmissionRequest, Denial, parse, require_object};
use crate::names::is_valid_object_name;

static REFUSALS: ExpiringMap = ExpiringMap {
    name: "confman-refused-deploys",
    retention_seconds: 60,
};
/// With the limit of a cause, this keeps the entries well below the size limit of a `ConfigMap`.
const MAX_REFUSALS: usize = 128;
const MAX_CAUSE_CHARS: usize = 512;
/// The API server lets a refused `ConfigMap` pass if the denial comes too late.
const WRITE_TIMEOUT: Duration = Duration::from_secs(1);

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Refusal {
    deployer: Digest,
    config_map: String,
    cause: String,
}

impl Refusal {
    fn to_denial(&self) -> Denial {
        Denial::forbidden(format!(
            "this change would apply without ConfigMap {}, which was refused: {}. Deploy again with a ConfigMap that \
             is allowed, or in a minute without changing it",
            self.config_map,
            self.cause.trim_end_matches('.')
        ))
    }
}

/// Includes the tool, so that the same user can still run `kubectl rollout undo` or `kubectl edit`.
fn identify_deployer(request: &AdmissionRequest<'_>) -> Digest {
    Digest::of_canonical(&(&request.namespace, &request.user_info.username, request.field_manager()))
}

/// Notes that the update of a `ConfigMap` in `request` is denied.
pub(super) async fn remember(lookup: &ApiServerLookup, request: &AdmissionRequest<'_>, cause: &str) {
    let refusal = Refusal {
        deployer: identify_deployer(request),
        config_map: request.name.clone(),
        cause: cause.chars().take(MAX_CAUSE_CHARS).collect(),
    };
    replace_entry(lookup, request, serde_json::to_string(&refusal).ok()).await;
}

/// Notes that the update of a `ConfigMap` in `request` is allowed.
pub(super) async fn forget(lookup: &ApiServerLookup, request: &AdmissionRequest<'_>) {
    replace_entry(lookup, request, None).await;
}

async fn replace_entry(lookup: &ApiServerLookup, request: &AdmissionRequest<'_>, entry: Option<String>) {
    if request.dry_run || !is_valid_object_name(&request.name) {
        return;
    }
    let deployer = identify_deployer(request);
    let key = entry_key(Timestamp::now(), Digest::of_canonical(&(deployer, &request.name)));
    let is_other = |refusal: Refusal| refusal.deployer != deployer || refusal.config_map != request.name;
    let edit = |entries: &mut Entries| {
        entries.retain(|_, text| serde_json::from_str::<Refusal>(text).is_ok_and(is_other));
        entries.extend(entry.clone().map(|text| (key.clone(), text)));
        // Keys begin with their time, so the oldest goes.
        if entries.len() > MAX_REFUSALS {
            entries.pop_first();
        }
    };
    match tokio::time::timeout(WRITE_TIMEOUT, Box::pin(REFUSALS.update(lookup, edit))).await {
        Ok(Ok(_)) => {}
        Ok(Err(error)) => tracing::warn!(%error, "the refused deploys could not be updated"),
        Err(_) => tracing::warn!("updating the refused deploys timed out"),
    }
}

/// Returns the recent refusals of the deployer of `request`; none if they cannot be read.
async fn recall(lookup: &ApiServerLookup, request: &AdmissionRequest<'_>) -> Vec<Refusal> {
    // Flux tries a corrected release as a dry run first, which cannot clear the refusal.
    if request.dry_run {
        return Vec::new();
    }
    let entries = REFUSALS.read(lookup).await.unwrap_or_else(|error| {
        tracing::warn!(%error, "the refused deploys could not be read");
        Entries::new()
    });
    let deployer = identify_deployer(request);
    let refusals = entries
        .values()
        .filter_map(|text| serde_json::from_str::<Refusal>(text).ok());
    refusals.filter(|refusal| refusal.deployer == deployer).collect()
}

pub(super) async fn check_workload(lookup: &ApiServerLookup, request: &AdmissionRequest<'_>) -> Result<(), Denial> {
    let attempted: Value = parse(require_object(request.object)?)?;
    let stored: Value = parse(require_object(request.old_object)?)?;
    for refusal in recall(lookup, request).await {
        if release::is_split_by_workload(&stored, &attempted, &refusal.config_map) {
            return Err(refusal.to_denial());
        }
    }
    Ok(())
}

pub(super) async fn check_service(lookup: &ApiServerLookup, request: &AdmissionRequest<'_>) -> Result<(), Denial> {
    let refusals = recall(lookup, request).await;
    if refusals.is_empty() || !is_valid_object_name(&request.namespace) {
        return Ok(());
    }
    let attempted: Value = parse(require_object(request.object)?)?;
    let stored: Value = parse(require_object(request.old_object)?)?;
    let listed = Box::pin(users::list(&lookup.client, &request.namespace)).await;
    let users = listed.map_err(|error| to_lookup_denial(&error))?;
    for refusal in refusals {
        let affected = users
            .iter()
            .filter(|user| user.config_maps.contains(&refusal.config_map));
        let pods: Vec<_> = affected.map(|user| release::pod_of(&user.object)).collect();
        if release::is_split_by_service(&stored, &attempted, &pods) {
            return Err(refusal.to_denial());
        }
    }
    Ok(())
}
