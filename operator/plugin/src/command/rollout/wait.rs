//! `rollout status --wait-for-deploy`: gives a pipeline the result of its deploy. It reads the `ConfigMap`s themselves,
//! because the status of their `ConfigNamespace` lags just after a deploy, and it needs no node.

#[cfg(test)]
mod tests;
mod verdict;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;
use std::time::{Duration, Instant};

use confman_crds::ConfigNamespace;
use confman_translate::config_map::standing::{Adoption, Standing, is_listed_as_adopted};
use confman_translate::users::{self, User};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;
use serde_json::json;

use self::verdict::{Outcome, Verdict};
use crate::client::connection::Connection;
use crate::client::location::ConfigLocation;
use crate::failure::{Failure, FailureKind};
use crate::objects::deploys;
use crate::request::outcome::with_progress;
use crate::text::sanitize;

const MIN_POLL_INTERVAL: Duration = Duration::from_secs(1);
const MAX_POLL_INTERVAL: Duration = Duration::from_secs(10);
/// The pause is this many times as long as the poll, which lists all pods of a Kubernetes namespace that may be large.
const PAUSE_FACTOR: u32 = 4;

pub(super) async fn run(connection: &Connection, name: Option<&str>, timeout: Option<Duration>) -> Result<(), Failure> {
    let object = Box::pin(find_object(connection, name)).await?;
    let began_at = jiff::Timestamp::now();
    let hint = "\nThe deploy goes on; run this again to keep waiting";
    let waiting = with_progress(timeout, hint, async |progress| {
        let (mut history, mut may_list) = (History::default(), true);
        loop {
            let polled_at = Instant::now();
            let message = match Box::pin(read_config_maps(connection, &object)).await {
                Ok(maps) => {
                    let listed = list_users(connection, &mut may_list).await;
                    let verdicts = maps
                        .iter()
                        .map(|map| Verdict::of(&object, map, listed.as_deref(), began_at));
                    let verdicts: Vec<_> = verdicts.collect();
                    match history.assess(&verdicts, polled_at) {
                        ControlFlow::Break(result) => return result.map(|()| verdicts),
                        ControlFlow::Continue(message) => message,
                    }
                }
                // A short outage of the API server must not fail a good release.
                Err(failure) if failure.kind == FailureKind::Runtime => failure.message,
                Err(failure) => return Err(failure),
            };
            progress.update(sanitize(&message));
            let pause = polled_at.elapsed().saturating_mul(PAUSE_FACTOR);
            tokio::time::sleep(pause.clamp(MIN_POLL_INTERVAL, MAX_POLL_INTERVAL)).await;
        }
    });
    let verdicts = Box::pin(waiting).await?;
    let statuses: Vec<_> = verdicts.iter().filter_map(|verdict| verdict.status.as_ref()).collect();
    let notes: Vec<_> = verdicts.iter().flat_map(|verdict| &verdict.notes).collect();
    connection.print(&json!({"deploys": statuses, "notes": notes}), || {
        let mut parts = Vec::from_iter(deploys::render(statuses.iter().copied()));
        parts.push(format!("The deploys of {} are in effect.\n", object.name_any()));
        parts.extend(notes.iter().map(|note| format!("note: {}\n", sanitize(note))));
        parts.concat()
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

async fn read_config_maps(connection: &Connection, object: &ConfigNamespace) -> Result<Vec<ConfigMap>, Failure> {
    let adopted = object.status.iter().flat_map(|status| &status.adopted_config_maps);
    let projected = object.spec.projections.iter().map(|it| &it.config_map_name);
    let names: BTreeSet<_> = adopted.chain(projected).collect();
    let mut maps = Vec::new();
    for name in names {
        let found = connection.find::<ConfigMap>(name).await?;
        maps.extend(select_deployed(object, name, found)?);
    }
    if maps.is_empty() {
        return Err(FailureKind::NotFound.with_message(format!(
            "ConfigNamespace {} has no adopted ConfigMap, so there is no deploy to wait for.\n\
             Deploy it first, or adopt it with `onboard --adopt --accept-deploys`",
            object.name_any()
        )));
    }
    Ok(maps)
}

/// Returns `found` if a deployer writes the `ConfigMap` `name`, and fails if it is adopted and gone.
fn select_deployed(
    object: &ConfigNamespace,
    name: &str,
    found: Option<ConfigMap>,
) -> Result<Option<ConfigMap>, Failure> {
    let found = found.filter(|map| map.metadata.deletion_timestamp.is_none());
    if !is_listed_as_adopted(object, name) {
        return Ok(found.filter(|map| Standing::of_metadata(object, &map.metadata).adoption != Adoption::None));
    }
    found.map(Some).ok_or_else(|| {
        FailureKind::NotFound.with_message(format!(
            "ConfigMap {name} was deleted, so its deploy is not in effect.\nDeploy it again, or remove its projection \
             from ConfigNamespace {}",
            object.name_any()
        ))
    })
}

/// Returns `None` if they cannot be listed, and stops asking once that is forbidden.
async fn list_users(connection: &Connection, may_list: &mut bool) -> Option<Vec<User>> {
    if !*may_list {
        return None;
    }
    let listed = Box::pin(users::list(&connection.client, &connection.namespace)).await;
    *may_list = !matches!(&listed, Err(kube::Error::Api(status)) if status.code == 403);
    listed.ok()
}

/// The last outcome of each `ConfigMap`, and since when it has had it.
#[derive(Default)]
struct History(BTreeMap<String, (Outcome, Instant)>);

impl History {
    /// Ends the wait at the first final failure, or once all outcomes are final. Otherwise says which are not.
    fn assess(&mut self, verdicts: &[Verdict], now: Instant) -> ControlFlow<Result<(), Failure>, String> {
        let (mut failed, mut open) = (Vec::new(), Vec::new());
        for verdict in verdicts {
            if self.record(verdict, now) < verdict.outcome.patience() {
                open.push(verdict);
            } else if matches!(verdict.outcome, Outcome::Failing | Outcome::Failed) {
                failed.extend(verdict.lines());
            }
        }
        if !failed.is_empty() {
            ControlFlow::Break(Err(FailureKind::Rejected.with_message(failed.join("\n"))))
        } else if open.is_empty() {
            ControlFlow::Break(Ok(()))
        } else {
            let lines: Vec<_> = open.into_iter().flat_map(Verdict::lines).collect();
            ControlFlow::Continue(lines.join("; "))
        }
    }

    /// Returns how long the outcome of `verdict` has lasted.
    fn record(&mut self, verdict: &Verdict, now: Instant) -> Duration {
        let earlier = self
            .0
            .get(&verdict.config_map)
            .filter(|(outcome, _)| *outcome == verdict.outcome);
        let since = earlier.map_or(now, |(_, since)| *since);
        self.0.insert(verdict.config_map.clone(), (verdict.outcome, since));
        now.duration_since(since)
    }
}
