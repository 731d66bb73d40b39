//! Fetches the source of a projection from the cluster: its rendered files, and its config namespace.

use std::collections::BTreeSet;

use confman_api::client::{ClientError, OperatorClient};
use confman_api::ids::{ConfigKey, NamespacePath};
use confman_api::internal::ConfigNamespace as Declared;
use confman_api::problem::ProblemType;
use confman_api::projection::{Projection, ProjectionFormat, ProjectionQuery};
use confman_api::rollout::RolloutView;
use confman_crds::{ConfigNamespace, Projection as Spec};
use confman_translate as translate;
use kube::ResourceExt as _;

use crate::error::Error;
use crate::reason::{Cause, Reason};

/// Fetches the config namespace at `path`, the path of `object`. Another object may have claimed it.
pub(crate) async fn fetch_namespace(
    object: &ConfigNamespace,
    path: &NamespacePath,
    client: &OperatorClient,
) -> Result<Option<Declared>, Error> {
    let (namespace, name) = (object.namespace().unwrap_or_default(), object.name_any());
    let found = client.list_namespaces_for_object(path, (&namespace, &name)).await;
    let found = found.map_err(Error::node("read the config namespace"))?;
    Ok(found.into_iter().find(|declared| declared.path == *path))
}

/// Fetches the rendered files of `projection`. The inner error is a permanent failure to report in the status; the
/// outer one is retried.
pub(crate) async fn fetch_files(
    object: &ConfigNamespace,
    projection: &Spec,
    client: &OperatorClient,
) -> Result<Result<Projection, Cause>, Error> {
    let query = build_query(object, projection)?;
    to_files(object, projection, client.get_projection(&query).await)
}

/// Like `fetch_files`, for a stage that gets the last good values and the `changes` at these log indexes. Fails with
/// [`Error::RolloutMoved`] if the ledger has moved since `rollout`.
pub(crate) async fn fetch_stage_files(
    object: &ConfigNamespace,
    projection: &Spec,
    rollout: &RolloutView,
    changes: &BTreeSet<u64>,
    client: &OperatorClient,
) -> Result<Result<Projection, Cause>, Error> {
    let query = build_query(object, projection)?;
    let changes = with_applied_deploys(changes, rollout, &projection.config_map_name);
    let response = client.get_stage_projection(&query, rollout.revision, &changes).await;
    to_files(object, projection, response.transpose().ok_or(Error::RolloutMoved)?)
}

/// Adds to `changes` the deploys that `config_map` has got without a canary. No stage or failure takes them from it.
fn with_applied_deploys(changes: &BTreeSet<u64>, rollout: &RolloutView, config_map: &str) -> BTreeSet<u64> {
    let listed = rollout.changes.iter();
    let applied = listed.filter(|change| change.deployed_to.as_deref() == Some(config_map));
    applied
        .map(|change| change.index)
        .chain(changes.iter().copied())
        .collect()
}

fn build_query(object: &ConfigNamespace, projection: &Spec) -> Result<ProjectionQuery, Error> {
    Ok(ProjectionQuery {
        namespace: translate::namespace_path(&object.spec).map_err(|_| Error::Incomplete("valid path"))?,
        format: translate::projection::projection_format(projection),
        effective: object.is_effective(projection),
        folder: projection.folder.clone(),
    })
}

/// Returns the name of `key` within the folder of `projection`, or `None` if it belongs elsewhere.
pub(crate) fn name_in(object: &ConfigNamespace, projection: &Spec, key: &ConfigKey) -> Option<String> {
    let prefix = projection.folder.as_ref().map(|folder| format!("{folder}/"));
    let shown = key.shown();
    let name = shown.strip_prefix(&prefix.unwrap_or_default())?;
    (!is_left_to_sibling(object, projection, key)).then(|| name.to_owned())
}

/// Whether `projection` has a file for each key, but leaves `key` to the projection of its folder. Otherwise adopting a
/// `ConfigMap` would give its files to other workloads.
fn is_left_to_sibling(object: &ConfigNamespace, projection: &Spec, key: &ConfigKey) -> bool {
    let shown = key.shown();
    let Some((folder, _)) = shown.split_once('/') else {
        return false;
    };
    let mut siblings = object.spec.projections.iter();
    projection.folder.is_none()
        && projection.format == confman_crds::ProjectionFormat::Keys
        && siblings.any(|sibling| sibling.folder.as_deref() == Some(folder))
}

/// Applies the `fileName` and `files` of `projection` to a node's `response`, or classifies its error.
fn to_files(
    object: &ConfigNamespace,
    projection: &Spec,
    response: Result<Projection, ClientError>,
) -> Result<Result<Projection, Cause>, Error> {
    match response {
        Ok(mut files) => {
            if let Some(name) = &projection.file_name
                && translate::projection::projection_format(projection) != ProjectionFormat::Keys
            {
                files.data = files.data.into_values().map(|text| (name.clone(), text)).collect();
            }
            for (_, name) in files
                .renamed
                .iter()
                .filter(|(key, _)| is_left_to_sibling(object, projection, key))
            {
                files.data.remove(name);
                files.binary_data.remove(name);
                files.permanent.remove(name);
            }
            if !projection.files.is_empty() {
                files.data.retain(|name, _| projection.files.contains(name));
                files.binary_data.retain(|name, _| projection.files.contains(name));
                files.permanent.retain(|name, _| projection.files.contains(name));
            }
            Ok(Ok(files))
        }
        Err(error) => classify_error(&projection.config_map_name, error).map(Err),
    }
}

/// Converts a node's permanent error into a cause. Returns a transient one as `Err`, to be retried.
pub(crate) fn classify_error(name: &str, error: ClientError) -> Result<Cause, Error> {
    let Some(problem) = error.problem().filter(|_| !error.is_transient()) else {
        return Err(Error::node("read the published values")(error));
    };
    let reason = match problem.kind() {
        Some(ProblemType::TooLarge) => Reason::TooLarge,
        Some(ProblemType::NotAcceptable) => Reason::NotRenderable,
        Some(ProblemType::Forbidden) => Reason::GovernancePending,
        Some(_) | None => Reason::NodeRefused,
    };
    let limit = problem.limit.as_ref().map(|limit| format!(" (limit: {limit})"));
    let (detail, limit) = (&problem.detail, limit.unwrap_or_default());
    Ok(reason.with(format!("ConfigMap {name} stays as it is: {detail}{limit}")))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn failed_deploy_stays_only_in_the_config_map_that_got_it_at_once() {
        let deploy = json!({"index": 7, "namespace": "/shop", "keys": [], "state": "Failed", "deployedTo": "web"});
        let rollout = json!({"namespace": "/shop", "revision": 9, "stages": [], "changes": [deploy], "readers": []});
        let rollout: RolloutView = serde_json::from_value(rollout).expect("a rollout");
        let stage = BTreeSet::from([8]);
        assert_eq!(with_applied_deploys(&stage, &rollout, "web"), BTreeSet::from([7, 8]));
        assert_eq!(with_applied_deploys(&stage, &rollout, "worker"), stage);
    }
}
