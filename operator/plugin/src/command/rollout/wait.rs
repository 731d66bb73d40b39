//! `rollout status --wait-for-deploy`: gives a pipeline the result of its deploy. It reads the `ConfigMap`s themselves,
//! because the status of their `ConfigNamespace` lags just after a deploy, and it needs no node.

use std::collections::BTreeSet;
use std::ops::ControlFlow;
use std::time::Duration;

use confman_crds::{ConfigNamespace, DeployState, DeployStatus};
use confman_translate::adoption::{consents_to, deploy_status};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::{Api, ResourceExt as _};
use serde_json::json;

use crate::client::connection::Connection;
use crate::client::location::ConfigLocation;
use crate::failure::{Failure, FailureKind, kube_failure};
use crate::objects::deploys;
use crate::request::outcome::with_progress;
use crate::text::sanitize;

const POLL_INTERVAL: Duration = Duration::from_secs(1);

pub(super) async fn run(connection: &Connection, name: Option<&str>, timeout: Option<Duration>) -> Result<(), Failure> {
    let object = Box::pin(find_object(connection, name)).await?;
    let hint = "\nThe deploy goes on; run this again to keep waiting";
    let waiting = with_progress(timeout, hint, async |progress| {
        loop {
            let message = match read_deploys(connection, &object).await {
                Ok(found) => match assess(&found) {
                    ControlFlow::Break(result) => return result.map(|()| found),
                    ControlFlow::Continue(message) => message,
                },
                // A short outage of the API server must not fail a good release.
                Err(failure) if failure.kind == FailureKind::Runtime => sanitize(&failure.message),
                Err(failure) => return Err(failure),
            };
            progress.update(message);
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    });
    let unrecorded = Box::pin(waiting).await?;
    connection.print(&json!({"deploys": unrecorded}), || {
        let notes = deploys::render(&unrecorded).unwrap_or_default();
        format!("{notes}The deploys of {} are in effect.\n", object.name_any())
    })
}

async fn find_object(connection: &Connection, name: Option<&str>) -> Result<ConfigNamespace, Failure> {
    // A plain name needs no permission to list.
    if let Some(name) = name.filter(|name| !name.contains('/')) {
        return connection.get_config_namespace(name).await;
    }
    let location = ConfigLocation::find_or_default(connection, name).await?;
    let (name, _) = location.object.filter(|_| location.key.is_none()).ok_or_else(|| {
        FailureKind::Usage
            .with_message("name the ConfigNamespace to wait for; `kubectl get confignamespaces` lists them")
    })?;
    connection.get_config_namespace(&name).await
}

async fn read_deploys(connection: &Connection, object: &ConfigNamespace) -> Result<Vec<DeployStatus>, Failure> {
    let owner = object.name_any();
    let api = Api::<ConfigMap>::namespaced(connection.client.clone(), &connection.namespace);
    let adopted: BTreeSet<_> = object
        .status
        .iter()
        .flat_map(|status| &status.adopted_config_maps)
        .collect();
    let projected: BTreeSet<_> = object.spec.projections.iter().map(|it| &it.config_map_name).collect();
    let mut maps = Vec::new();
    for name in adopted.union(&projected) {
        let found = api.get_metadata_opt(name).await;
        let found = found.map_err(|error| kube_failure(&format!("read ConfigMap {name}"), &error))?;
        maps.extend(found.filter(|map| adopted.contains(name) || consents_to(&map.metadata) == Some(owner.as_str())));
    }
    if maps.is_empty() {
        return Err(FailureKind::NotFound.with_message(format!(
            "ConfigNamespace {owner} has no adopted ConfigMap, so there is no deploy to wait for.\n\
             Deploy it first, or adopt it with `onboard --adopt --accept-deploys`"
        )));
    }
    Ok(maps.iter().filter_map(|map| deploy_status(&map.metadata)).collect())
}

/// Ends the wait at the first failure, or once nothing is in progress. Otherwise says what is.
fn assess(found: &[DeployStatus]) -> ControlFlow<Result<(), Failure>, String> {
    let describe = |is_wanted: fn(DeployState) -> bool| -> Vec<String> {
        found
            .iter()
            .filter(|deploy| is_wanted(deploy.state))
            .map(deploys::describe)
            .collect()
    };
    let (failed, running) = (describe(DeployState::has_failed), describe(DeployState::is_in_progress));
    if !failed.is_empty() {
        ControlFlow::Break(Err(FailureKind::Rejected.with_message(failed.join("\n"))))
    } else if running.is_empty() {
        ControlFlow::Break(Ok(()))
    } else {
        ControlFlow::Continue(running.join("; "))
    }
}

#[cfg(test)]
mod tests {
    use confman_crds::DeployState::{Ignored, Pending, Refused, RollingOut, Undone, Unrecorded, Updating};

    use super::*;

    #[test]
    fn wait_ends_when_all_deploys_are_in_effect_or_one_has_failed() {
        let deploy = |state| DeployStatus {
            config_map_name: "web".to_owned(),
            state,
            message: "why".to_owned(),
        };
        assert_eq!(assess(&[]), ControlFlow::Break(Ok(())));
        assert_eq!(assess(&[deploy(Unrecorded)]), ControlFlow::Break(Ok(())));
        for state in [Pending, RollingOut, Updating] {
            assert!(assess(&[Unrecorded, state].map(deploy)).is_continue());
        }
        for state in [Undone, Refused, Ignored] {
            let failure = FailureKind::Rejected.with_message(format!("web ({state:?}): why"));
            assert_eq!(assess(&[Pending, state].map(deploy)), ControlFlow::Break(Err(failure)));
        }
    }
}
