//! Writes the `ConfigMap`s of a planned step, and asks the nodes for their part.
//!
//! For each adopted `ConfigMap`, it first stores the state of its deploys (edits by a tool such as Helm) and the
//! content that follows from them. It then updates the copies, which give a pending deploy to the pods of a new
//! template, and the backup. The nodes are asked last, so that the pods do not depend on them, and their answer is
//! stored too.

use std::time::Duration;

use confman_api::client::OperatorClient;
use confman_api::deploy::{DeployRequest, DeployedFile};
use confman_api::digest::Digest;
use confman_api::rollout::{MoveRollout, RolloutStep};
use confman_crds::Projection;
use confman_translate::config_map::copies::CopyKind;
use confman_translate::config_map::deploys::{Deploys, Event, Obstacle, Record};
use confman_translate::config_map::standing::accepts_deploys;
use confman_translate::config_map::templates::Users;
use confman_translate::text::short_digest;
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;

use super::DeployOwner;
use super::observe::{ObservedMap, list_users};
use super::plan::{NodeRequest, Planned};
use super::readers::has_other_readers;
use crate::config_map::first_values::{find_open_request, has_no_keys};
use crate::config_map::plan::{ConfigMapWrite, plan_copy, plan_deploys};
use crate::config_map::{self, content, source};
use crate::error::Error;
use crate::runtime::context::EventSpec;

/// The time in which a deployer also deletes the workloads of a `ConfigMap`, or creates it again.
const DELETION_GRACE_PERIOD: Duration = Duration::from_secs(2);
/// Admission writes a copy before its pod exists, so a younger one is not deleted.
const MIN_COPY_AGE: SignedDuration = SignedDuration::from_secs(30);

pub(super) async fn execute(owner: &DeployOwner<'_>, found: &ObservedMap, planned: Planned) -> Result<(), Error> {
    let (mut map, mut deploys) = (found.map.clone(), planned.deploys);
    let name = map.name_any();
    if found.is_left_alone() {
        return Ok(());
    }
    store(owner, &mut map, &mut deploys, planned.wrong_since).await?;
    if let Some(cause) = planned.skipped_canary {
        let note = format!("a deploy has changed ConfigMap {name} without a canary: {cause}");
        let event = EventSpec::warning("CanarySkipped", format!("Deploy {name}"), note);
        owner.context.publish_event(owner.object, event).await;
    }
    let pending_copy = deploys.pending().map(|pending| pending.copy_name(&name));
    Box::pin(sync_copies(owner, &map, pending_copy)).await?;
    let writer = config_map::writer_for(owner.object, owner.context);
    if let Err(error) = writer.write_copy(found.backup.plan(owner.object, &map), &map).await {
        let note = format!("ConfigMap {name} has no backup, so a reinstall cannot be merged: {error}");
        let event = EventSpec::warning("BackupFailed", format!("Back up {name}"), note);
        owner.context.publish_event(owner.object, event).await;
    }
    if let Some((nodes, request)) = owner.nodes.zip(planned.request) {
        ask_nodes(owner, nodes, name, request, &mut deploys).await?;
        store(owner, &mut map, &mut deploys, None).await?;
    }
    Ok(())
}

/// Writes `deploys` and their content to `map`, unless it has them.
async fn store(
    owner: &DeployOwner<'_>,
    map: &mut ConfigMap,
    deploys: &mut Deploys,
    wrong_since: Option<Timestamp>,
) -> Result<(), Error> {
    let write = plan_deploys(owner.object, map, deploys, wrong_since);
    if write == ConfigMapWrite::UpToDate {
        return Ok(());
    }
    // Whoever has fetched files from before a deploy was recorded must still find it among the unrecorded ones.
    let _writing = owner.context.projections.lock(owner.object).await;
    if let Some(stored) = Box::pin(config_map::write(owner.object, write, owner.context)).await? {
        *map = stored;
    }
    Ok(())
}

async fn ask_nodes(
    owner: &DeployOwner<'_>,
    nodes: &OperatorClient,
    name: String,
    request: NodeRequest,
    deploys: &mut Deploys,
) -> Result<(), Error> {
    match request {
        NodeRequest::EndBake(revision) => {
            let command = MoveRollout {
                namespace: owner.path.clone(),
                revision,
                step: RolloutStep::Finish { results: Vec::new() },
                batch: None,
            };
            // The next reconcile sees whether the rollout has moved meanwhile.
            if let Err(error) = nodes.move_rollout(&command).await {
                tracing::debug!(%error, "cannot end the bake of an earlier deploy");
            }
        }
        NodeRequest::Withdraw(id, cause) => {
            let withdrawn = nodes.withdraw_deploy(owner.path, &id, cause).await;
            withdrawn.map_err(Error::node("withdraw a deploy"))?;
            deploys.on(Event::Withdrawn);
        }
        NodeRequest::Record(unrecorded) => {
            let mut request = unrecorded.into_request(owner.path.clone(), name);
            request.has_other_readers = Some(has_other_readers(owner.object, owner.workloads, &request));
            let obstacle = publish(nodes, &request).await?;
            deploys.on(obstacle.map_or(Event::Recorded, Event::RecordDelayed));
        }
        NodeRequest::Stage(pending, temporary) => {
            let request = deploys.to_request(&pending, temporary, owner.path.clone(), name);
            let obstacle = publish(nodes, &request).await?;
            deploys.on(obstacle.map_or(Event::Published, Event::Delayed));
        }
    }
    Ok(())
}

async fn publish(nodes: &OperatorClient, request: &DeployRequest) -> Result<Option<Obstacle>, Error> {
    match nodes.publish_deploy(request).await {
        Ok(verdict) => Ok(Obstacle::of(verdict)),
        Err(error) => match error.problem().filter(|_| !error.is_transient()) {
            Some(problem) => Ok(Some(Obstacle::Refusal(problem.detail.clone()))),
            None => Err(Error::node("publish a deploy")(error)),
        },
    }
}

fn copy_names(owner: &DeployOwner<'_>, config_map: &str) -> Vec<String> {
    let mut names = owner.context.projections.owned_names(owner.object).unwrap_or_default();
    names.retain(|name| CopyKind::Deploy.is_copy(config_map, name));
    names
}

/// Updates the copies of `shared`, and deletes those that no pod needs. `pending` names the one that shows the pending deploy.
pub(super) async fn sync_copies(
    owner: &DeployOwner<'_>,
    shared: &ConfigMap,
    pending: Option<String>,
) -> Result<(), Error> {
    let writer = config_map::writer_for(owner.object, owner.context);
    let names = copy_names(owner, &shared.name_any());
    if let Some(name) = pending.as_ref().filter(|name| !names.contains(name))
        && let Err(error) = writer.write_copy(plan_copy(shared, name, None), shared).await
    {
        // Admission creates it for any pod that needs it.
        tracing::debug!(%error, name, "cannot create the copy of a pending deploy");
    }
    let mut finished = Vec::new();
    for name in names {
        let Some(existing) = writer
            .read(&name)
            .await
            .map_err(Error::kubernetes("read a ConfigMap"))?
        else {
            continue;
        };
        let created_at = existing.creation_timestamp().map_or_default(|time| time.0);
        let written = writer
            .write_copy(plan_copy(shared, &name, Some(existing)), shared)
            .await;
        written.map_err(Error::kubernetes("write the copy of a ConfigMap"))?;
        if pending.is_none() && Timestamp::now().duration_since(created_at) > MIN_COPY_AGE {
            finished.push(name);
        }
    }
    delete_unused(owner, finished).await
}

async fn delete_unused(owner: &DeployOwner<'_>, names: Vec<String>) -> Result<(), Error> {
    let namespace = owner.object.namespace().unwrap_or_default();
    let names: Vec<_> = names.iter().map(String::as_str).collect();
    Box::pin(config_map::delete_unless_used(&namespace, &names, owner.context)).await
}

/// Creates a deleted `ConfigMap` again, unless its application was uninstalled with it, or a deployer is to create it.
pub(super) async fn recreate_if_used(owner: &DeployOwner<'_>, original: &ConfigMap) -> Result<(), Error> {
    let name = original.name_any();
    for delay in [Duration::ZERO, DELETION_GRACE_PERIOD] {
        tokio::time::sleep(delay).await;
        if Users::of(&name, &list_users(owner).await?).is_empty() {
            return delete_unused(owner, copy_names(owner, &name)).await;
        }
        if accepts_deploys(&owner.object.spec.projections, &name) {
            return Ok(());
        }
    }
    let write = ConfigMapWrite::store(original.clone());
    config_map::write(owner.object, write, owner.context).await.map(drop)
}

/// Publishes the content of `map` if its projection has no values and nobody has requested any, as in a cluster that is
/// rebuilt from Git. That lets its adoption go on.
pub(super) async fn record_first_content(
    owner: &DeployOwner<'_>,
    projection: &Projection,
    map: &ConfigMap,
) -> Result<(), Error> {
    let Some(nodes) = owner
        .nodes
        .filter(|_| find_open_request(owner.object, owner.context).is_none())
    else {
        return Ok(());
    };

    let published = source::fetch_files(owner.object, projection, nodes).await?;
    if !published.is_ok_and(|files| has_no_keys(projection, &files)) {
        return Ok(());
    }

    let files = content::permanent_files(&content::to_projection(map)).into_iter();
    let first = Record {
        id: short_digest(&Digest::of_canonical(&(map.uid(), map.resource_version())).to_string()),
        user: None,
        files: files
            .map(|(key, file)| {
                (
                    key,
                    DeployedFile {
                        before: None,
                        content: Some(file),
                    },
                )
            })
            .collect(),
    };
    let request = first.into_request(owner.path.clone(), map.name_any());

    if let Some(Obstacle::Refusal(cause)) = publish(nodes, &request).await? {
        let note = format!(
            "the content of ConfigMap {} cannot be published: {cause}",
            map.name_any()
        );
        let event = EventSpec::warning("DeployRefused", format!("Deploy {}", map.name_any()), note);
        owner.context.publish_event(owner.object, event).await;
    }
    Ok(())
}
