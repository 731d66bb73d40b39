//! `diff -f` for a rendered `ConfigMap`: what deploying it would do to the adopted one.

use confman_api::value::ConfigValue;
use confman_crds::ConfigNamespace;
use confman_formats::find_credential;
use confman_translate::config_map::standing::{Marks, Standing};
use confman_translate::{adoption, changes};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;
use kube::api::PostParams;
use serde_json::Value;

use crate::client::connection::Connection;
use crate::failure::{Failure, kube_failure};
use crate::files::manifests;
use crate::output::print_notice;
use crate::projection;
use crate::text::{code_span, sanitize};

/// How the API server words a webhook's denial, which has the same code as a missing permission.
const WEBHOOK_DENIAL: &str = "denied the request";

#[derive(Default)]
pub(super) struct DeployPlan {
    pub(super) path: String,
    pub(super) diff: String,
    pub(super) errors: Vec<String>,
    pub(super) notes: Vec<String>,
}

/// Returns `None` unless the `ConfigMap` is adopted. One that the caller may not read is skipped with a warning, unless
/// it `is_required` and known to be projected.
pub(super) async fn plan(
    connection: &Connection,
    object: &Value,
    is_required: bool,
) -> Result<Option<DeployPlan>, Failure> {
    let Some(name) = object["metadata"]["name"].as_str() else {
        return Ok(None);
    };
    let Some(stored) = read_adopted(connection, name, is_required).await? else {
        return Ok(None);
    };
    let owner_name = Marks::of(&stored.metadata).adopter.unwrap_or_default();
    let owner = connection.find::<ConfigNamespace>(owner_name).await?;
    let Some(owner) = owner.filter(|owner| projection::find(owner, name).is_some()) else {
        return Ok(None);
    };

    let rendered = manifests::to_config_map(object)?;
    let preview = adoption::preview_deploy(&stored, &rendered);
    let mut planned = DeployPlan {
        path: owner.spec.path.clone(),
        diff: render_changes(&stored, &preview.map),
        ..DeployPlan::default()
    };
    for file in &preview.conflicts {
        planned.notes.push(format!(
            "It conflicts with lines of {} that were changed in Confman.",
            code_span(file)
        ));
    }

    // The spec does not tell, because turning it on can wait for approval.
    let standing = Standing::as_accepted(&owner, &stored);
    if standing.accepts_deploys {
        Box::pin(dry_run(connection, stored, rendered, &mut planned)).await?;
    } else if !planned.diff.is_empty() && !standing.is_paused {
        planned.errors.push(format!(
            "this edit would be ignored, while the rest of the deploy applies. Set acceptDeploys on the projection, or \
             submit it for review first: {} --rendered FILE",
            adoption::import_command(&connection.namespace, owner_name, name)
        ));
    }

    Ok(Some(planned))
}

async fn read_adopted(connection: &Connection, name: &str, is_required: bool) -> Result<Option<ConfigMap>, Failure> {
    let error = match connection.api::<ConfigMap>().get_opt(name).await {
        Ok(found) => return Ok(found.filter(|map| Marks::of(&map.metadata).is_adopted())),
        Err(error) => error,
    };
    let failure = kube_failure(&format!("read ConfigMap {name}"), &error);
    if !matches!(&error, kube::Error::Api(status) if status.code == 403) {
        return Err(failure);
    }
    let owners = connection.list::<ConfigNamespace>().await;
    match owners.map(|owners| owners.iter().any(|owner| projection::find(owner, name).is_some())) {
        Ok(false) => {}
        Ok(true) if is_required => return Err(failure),
        Ok(true) | Err(_) => print_notice(&sanitize(&format!("warning: not checked: {}", failure.message))),
    }
    Ok(None)
}

/// Lets admission check the deploy against schemas and freezes.
async fn dry_run(
    connection: &Connection,
    mut map: ConfigMap,
    rendered: ConfigMap,
    planned: &mut DeployPlan,
) -> Result<(), Failure> {
    map.data = rendered.data;
    map.binary_data = rendered.binary_data;
    map.metadata.resource_version = None;
    let params = PostParams {
        dry_run: true,
        ..PostParams::default()
    };
    let name = map.name_any();
    match connection.api::<ConfigMap>().replace(&name, &params, &map).await {
        Ok(_) => {}
        Err(kube::Error::Api(status)) if status.code == 422 || status.message.contains(WEBHOOK_DENIAL) => {
            planned.errors.push(status.message.clone());
        }
        Err(kube::Error::Api(status)) if status.code == 403 => {
            let note = "No schema or freeze was checked: that needs permission to update the ConfigMap.";
            planned.notes.push(note.to_owned());
        }
        Err(error) => return Err(kube_failure(&format!("dry-run ConfigMap {name}"), &error)),
    }
    Ok(())
}

fn render_changes(before: &ConfigMap, after: &ConfigMap) -> String {
    let entries = [before, after].map(adoption::entries);
    let mut diff = String::new();
    for file in manifests::changed_files(before, after) {
        let sides = entries.each_ref().map(|entries| entries.get(file).copied());
        let is_credential = |bytes: &[u8]| find_credential(file, &String::from_utf8_lossy(bytes)).is_some();
        let lines = if sides.into_iter().flatten().any(is_credential) {
            " a secret value, which is not shown here\n".to_owned()
        } else {
            let [old, new] = sides.map(|bytes| bytes.and_then(to_value));
            changes::render_between(old.as_ref(), new.as_ref())
        };
        diff.extend([" /", file, "\n", &lines]);
    }
    diff
}

fn to_value(bytes: &[u8]) -> Option<ConfigValue> {
    let text = std::str::from_utf8(bytes)
        .ok()
        .and_then(|text| ConfigValue::from_text(text).ok());
    text.or_else(|| ConfigValue::from_bytes(bytes.to_vec()).ok())
}
