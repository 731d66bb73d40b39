//! Reads what was published, the `ConfigMap`s of a rollout, its workloads and their pods.

use std::collections::BTreeMap;

use confman_api::client::CourierClient;
use confman_api::projection::Projection as Files;
use confman_crds::{ConfigNamespace, Projection, RolloutStatus, WorkloadKind, WorkloadRef};
use confman_translate::rollout::Stage;
use k8s_openapi::api::apps::v1::Deployment;
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;
use kube::api::ListParams;

use super::model::{Observed, Workload, snapshot, snapshots};
use super::plan::delivered_revision;
use super::workload;
use crate::controllers::namespace::model::Trouble;
use crate::controllers::namespace::projection::config_maps;
use crate::controllers::namespace::projection::plan::{digest, files_of};
use crate::controllers::namespace::projection::source::refusal;
use crate::error::{Error, is_forbidden};
use crate::runtime::context::{Context, ROLLOUT, how_to_bind};

/// Looks at everything but pods.
pub(super) async fn observe<'a>(
    (owner, projection, stages): (&'a ConfigNamespace, &'a Projection, &'a [Stage]),
    live: &'a Files,
    old: Option<RolloutStatus>,
    courier: &CourierClient,
    context: &Context,
) -> Result<Result<Observed<'a>, Trouble>, Error> {
    let (name, namespace) = (&projection.config_map_name, owner.namespace().unwrap_or_default());
    let mut publications = Vec::new();
    let after = old.as_ref().map(|old| delivered_revision(old).unsigned_abs());
    if let Some(after) = after {
        let path = confman_translate::path(&owner.spec).map_err(|_| Error::Incomplete("valid path"))?;
        let effective = projection.effective.unwrap_or(false);
        match courier.publications(&path, effective, after, u64::MAX).await {
            Ok(found) => publications = found,
            Err(error) => return refusal(name, error).map(Err),
        }
    }
    let mut maps = BTreeMap::new();
    for stage in stages {
        let found = config_maps::read(owner, &stage.config_map, context).await?;
        maps.extend(found.map(|map| (stage.config_map.clone(), map)));
    }
    // Every snapshot that the plan may want: of what is stored, of what a new stage holds, and of what is live.
    let mut names = old.as_ref().map(snapshots).unwrap_or_default();
    let held = maps.values().map(|map| digest(&files_of(map)));
    names.extend(held.chain([digest(live)]).map(|digest| snapshot(name, &digest)));
    for name in names {
        let found = config_maps::read(owner, &name, context).await?;
        maps.extend(found.map(|map| (name, map)));
    }
    let mut workloads = BTreeMap::new();
    for name in stages.iter().flat_map(|stage| &stage.workloads) {
        let found = match read(name, &namespace, context).await {
            Ok(found) => found.map(Ok),
            Err(error) if is_forbidden(&error) => Some(Err(forbidden(&namespace, context))),
            Err(error) => return Err(Error::kubernetes("read a workload")(error)),
        };
        workloads.extend(found.map(|found| (name.clone(), found)));
    }
    Ok(Ok(Observed {
        owner,
        name,
        stages,
        live,
        old,
        publications,
        config_maps: maps,
        workloads,
        now: jiff::Timestamp::now(),
    }))
}

async fn read(name: &WorkloadRef, namespace: &str, context: &Context) -> kube::Result<Option<Workload>> {
    Ok(match name.kind {
        WorkloadKind::Deployment => {
            let found = context.api(namespace).get_opt(&name.name).await?;
            found.map(workload::of_deployment)
        }
        WorkloadKind::StatefulSet => {
            // The operator may read StatefulSets everywhere. Only reading a Deployment tells whether the role is bound here.
            context
                .api::<Deployment>(namespace)
                .get_metadata_opt(&name.name)
                .await?;
            let found = context.api(namespace).get_opt(&name.name).await?;
            found.map(workload::of_stateful_set)
        }
        WorkloadKind::DaemonSet => {
            let found = context.api(namespace).get_opt(&name.name).await?;
            found.map(workload::of_daemon_set)
        }
    })
}

fn forbidden(namespace: &str, context: &Context) -> String {
    let command = how_to_bind(namespace, &context.namespace, ROLLOUT);
    format!("the operator may not restart workloads here. Allow it: {command}")
}

/// Lists the pods of each stage that has a turn before or after `planned`. False if all were listed already.
pub(super) async fn add_pods(
    observed: &mut Observed<'_>,
    planned: &RolloutStatus,
    context: &Context,
) -> Result<bool, Error> {
    let namespace = observed.owner.namespace().unwrap_or_default();
    let mut has_listed = false;
    for name in with_turn(observed, planned) {
        let Some(entry) = observed.workloads.get_mut(&name) else {
            continue;
        };
        let Some(found) = entry.as_mut().ok().filter(|found| found.pods.is_none()) else {
            continue;
        };
        let selected = ListParams::default().labels(&found.selector);
        match context.api::<Pod>(&namespace).list(&selected).await {
            Ok(pods) => {
                let own = pods.iter().filter_map(|pod| workload::of_pod(&name, pod, observed.now));
                found.pods = Some(own.collect());
            }
            Err(error) if is_forbidden(&error) => *entry = Err(forbidden(&namespace, context)),
            Err(error) => return Err(Error::kubernetes("list the pods of a workload")(error)),
        }
        has_listed = true;
    }
    Ok(has_listed)
}

/// The workloads whose pods matter. A stage that seems to pass is among them, since its pods may say otherwise.
pub(super) fn with_turn(observed: &Observed<'_>, planned: &RolloutStatus) -> Vec<WorkloadRef> {
    let stored = observed.old.iter().flat_map(|old| &old.stages);
    let open = stored.chain(&planned.stages).filter(|stage| stage.restart.is_some());
    let open: Vec<_> = open.map(|stage| &stage.config_map_name).collect();
    let stages = observed.stages.iter().filter(|stage| open.contains(&&stage.config_map));
    stages.flat_map(|stage| stage.workloads.clone()).collect()
}
