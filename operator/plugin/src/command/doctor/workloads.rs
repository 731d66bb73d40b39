//! Checks that the workloads of each rollout and watch exist and get the values, and that those which are restarted have
//! opted in, use their stage's `ConfigMap` and can have a canary.

use confman_crds::{ConfigNamespace, ROLLOUT_OPT_IN_ANNOTATION, WorkloadRef};
use confman_translate::config_map::canary::Surroundings;
use confman_translate::config_map::standing::accepted_projections;
use confman_translate::rollout::resolve_stages;
use confman_translate::users;
use confman_translate::workload::{Workload, resource};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::{Api, ResourceExt as _};

use super::finding::Finding;
use crate::client::connection::Connection;
use crate::command::onboard::{deployer_obstacle, label_command};
use crate::concurrent;
use crate::failure::kube_failure;
use crate::objects::canary_limits;
use crate::objects::workloads::is_uninstalled;
use crate::optional::or_warn;
use crate::output::suggestion::shell_quote;

const CHECK_NAME: &str = "workloads";
const CANARY_FINDINGS: &str = "findings on the canaries of deploys";

/// How a workload gets a change.
enum Delivery {
    /// It fetches the change while it runs.
    Fetch,
    /// `spec.rollout` restarts it.
    Restart,
    /// The rollout of a projection restarts it with this `ConfigMap`.
    ConfigMap(String),
}

fn list_workloads(object: &ConfigNamespace) -> Vec<(WorkloadRef, Delivery)> {
    let mut listed = Vec::new();
    for (index, projection) in object.spec.projections.iter().enumerate() {
        for stage in resolve_stages(index, projection).unwrap_or_default() {
            for workload in stage.workloads {
                listed.push((workload, Delivery::ConfigMap(stage.config_map.clone())));
            }
        }
    }
    let stages = object.spec.rollout.iter().flat_map(|rollout| &rollout.stages);
    let watched = object.spec.watch.iter().flat_map(|watch| &watch.workloads);
    for workload in stages.clone().flat_map(|stage| &stage.workloads).chain(watched) {
        if listed.iter().any(|(other, _)| other == workload) {
            continue;
        }
        let restarts = stages
            .clone()
            .any(|stage| stage.restart && stage.workloads.contains(workload));
        listed.push((
            workload.clone(),
            if restarts { Delivery::Restart } else { Delivery::Fetch },
        ));
    }
    listed
}

pub(super) async fn check(connection: &Connection, objects: &[ConfigNamespace]) -> Vec<Finding> {
    let (mut findings, mut has_workloads) = (Vec::new(), false);
    let mut limits = Vec::new();
    let lists: Vec<_> = objects.iter().map(list_workloads).collect();
    let reads = concurrent::all(lists.iter().flatten().map(|(workload, _)| get(connection, workload)));
    let (results, of_deploys) = tokio::join!(reads, Box::pin(check_deploys(connection, objects)));
    let mut results = results.into_iter();
    for (object, listed) in objects.iter().zip(&lists) {
        let note = canary_limits::without_metric_check(&object.spec.path, Some(object)).filter(|_| !listed.is_empty());
        limits.extend(note.map(|note| Finding::ok("canary", note)));
        for ((workload, delivery), result) in listed.iter().zip(results.by_ref()) {
            has_workloads = true;
            let readable = result.as_ref().ok().and_then(Option::as_ref);
            findings.extend(check_connection(object, workload, readable));
            if let Some(found) = readable {
                for limit in canary_limits::find(found, !matches!(delivery, Delivery::Fetch)) {
                    limits.push(Finding::warning("canary", limit.message).with_fix(limit.fix));
                }
            }
            match result {
                Ok(found) => findings.extend(check_workload(object, delivery, workload, found.as_ref())),
                Err(kube::Error::Api(status)) if status.code == 403 => {
                    findings.push(Finding::skipped(CHECK_NAME, format!("you may not read {workload}")));
                }
                Err(error) => {
                    let failure = kube_failure(&format!("read {workload}"), &error);
                    findings.push(Finding::from_failure(CHECK_NAME, &failure).into_warning());
                }
            }
        }
    }
    if has_workloads && findings.is_empty() {
        findings.push(Finding::ok(
            CHECK_NAME,
            "every workload of a rollout exists; those that restart have opted in",
        ));
    }
    findings.extend(limits);
    findings.extend(of_deploys);
    findings
}

async fn get(connection: &Connection, workload: &WorkloadRef) -> kube::Result<Option<Workload>> {
    if is_uninstalled(&connection.client, &resource(workload.kind)).await {
        return Ok(None);
    }
    users::get_workload(&connection.client, &connection.namespace, workload).await
}

/// Asks, as admission would, whether the next deploy of each `ConfigMap` gets a canary. Other checks cover the operator and the
/// namespace label, and report what the user may not read.
async fn check_deploys(connection: &Connection, objects: &[ConfigNamespace]) -> Vec<Finding> {
    let mut deployed = Vec::new();
    for object in objects.iter().filter(|object| object.spec.rollout.is_some()) {
        let accepting = accepted_projections(object)
            .iter()
            .filter(|it| it.accept_deploys == Some(true));
        deployed.extend(accepting.map(|projection| (object, &projection.config_map_name)));
    }
    if deployed.is_empty() {
        return Vec::new();
    }
    let users = users::list(&connection.client, &connection.namespace).await;
    let users = users.map_err(|error| kube_failure("list the workloads", &error));
    let Some(users) = or_warn(CANARY_FINDINGS, users) else {
        return Vec::new();
    };
    let surroundings = Surroundings {
        users,
        is_operator_running: true,
        has_canary_label: true,
    };
    let api = Api::<ConfigMap>::namespaced(connection.client.clone(), &connection.namespace);
    let mut findings = Vec::new();
    let maps = concurrent::all(deployed.iter().map(|(_, name)| api.get(name))).await;
    for ((object, name), map) in deployed.into_iter().zip(maps) {
        let map = map.map_err(|error| kube_failure(&format!("read ConfigMap {name}"), &error));
        let map = or_warn(CANARY_FINDINGS, map);
        let of_pods = || surroundings.find_obstacle(object, name).map(|cause| cause.to_string());
        if let Some(cause) = map.as_ref().and_then(deployer_obstacle).or_else(of_pods) {
            let message = format!("a deploy of ConfigMap {name} gets no canary: {cause}");
            findings.push(Finding::warning("canary", message));
        }
    }
    findings
}

/// The operator's verdict can be two minutes late, so the pod template is checked too, if it could be read.
fn check_connection(object: &ConfigNamespace, workload: &WorkloadRef, found: Option<&Workload>) -> Option<Finding> {
    let progress = object.status.as_ref()?.watch_progress.as_ref()?;
    let status = progress.workloads.iter().find(|status| status.reference() == *workload);
    let restart = status.and_then(|status| status.restart.as_ref());
    let cause = if let Some((restart, found)) = restart.zip(found)
        && !restart.config_maps.is_empty()
        && !found.uses_any(&restart.config_maps)
    {
        format!("no longer uses ConfigMap {}", restart.config_maps.join(" or "))
    } else if progress.rollout.as_ref()?.disconnected.contains(&workload.to_string()) {
        "neither uses a projection nor reads over HTTP".to_owned()
    } else {
        return None;
    };
    let fix = format!(
        "kubectl confman -n {} onboard {} {} --adopt --apply",
        object.namespace()?,
        shell_quote(&object.spec.path),
        workload.to_string().to_lowercase().replace(' ', "/")
    );
    let message = format!("{workload} {cause}, so no change of {} reaches it", object.spec.path);
    Some(Finding::failed("disconnected", message).with_fix(fix))
}

fn check_workload(
    object: &ConfigNamespace,
    delivery: &Delivery,
    workload: &WorkloadRef,
    found: Option<&Workload>,
) -> Vec<Finding> {
    let (namespace, owner) = (object.namespace().unwrap_or_default(), object.name_any());
    let Some(found) = found else {
        let message = format!("{workload}, which ConfigNamespace {owner} lists, does not exist");
        let fix =
            format!("create it, or correct or remove its entry: kubectl -n {namespace} edit confignamespace {owner}");
        return vec![Finding::warning(CHECK_NAME, message).with_fix(fix)];
    };
    if matches!(delivery, Delivery::Fetch) {
        return Vec::new();
    }
    let target = workload.to_string().to_lowercase();
    let mut findings = Vec::new();
    if found.object.annotations().get(ROLLOUT_OPT_IN_ANNOTATION) != Some(&owner) {
        let message = format!("{workload} has not opted in to the rollouts of ConfigNamespace {owner}");
        let fix = format!(
            "add the annotation to its manifest, or run: kubectl -n {namespace} annotate {target} \
             {ROLLOUT_OPT_IN_ANNOTATION}={owner} --overwrite"
        );
        findings.push(Finding::warning(CHECK_NAME, message).with_fix(fix));
    }
    let Delivery::ConfigMap(config_map) = delivery else {
        findings.extend(check_mount(object, workload, found));
        return findings;
    };
    if !found.uses_any(std::slice::from_ref(config_map)) {
        let fix =
            format!("once it has the values, name it in envFrom, env or volumes: kubectl -n {namespace} edit {target}");
        findings.push(
            Finding::warning(CHECK_NAME, format!("{workload} does not use ConfigMap {config_map}")).with_fix(fix),
        );
    }
    findings
}

/// Warns if `workload` mounts a projected `ConfigMap` as a directory, and can have no canary.
///
/// The kubelet updates such a directory in all pods. So a canary needs either a copy of the `ConfigMap`, which pod
/// admission gives it, or a separate workload with a projection of its own.
fn check_mount(object: &ConfigNamespace, workload: &WorkloadRef, found: &Workload) -> Option<Finding> {
    let progress = object.status.as_ref().and_then(|status| status.watch_progress.as_ref());
    if progress
        .and_then(|it| it.rollout.as_ref())
        .is_some_and(|it| it.uses_copies)
    {
        return None;
    }
    let projections = &object.spec.projections;
    let references = found.config_maps();
    let mounted = references.iter().find(|reference| {
        reference.is_refreshed
            && projections
                .iter()
                .any(|projection| projection.config_map_name == reference.name)
    })?;
    let mut stages = object.spec.rollout.as_ref()?.stages.iter();
    // A projection of another folder has other keys, and so tests nothing for this one.
    let folder = &crate::projection::find(object, &mounted.name)?.folder;
    let alike = projections.iter().filter(|projection| projection.folder == *folder);
    if alike.count() > 1 && stages.any(|stage| stage.restart && !stage.workloads.contains(workload)) {
        return None;
    }
    let message = format!(
        "{workload} mounts ConfigMap {} as a directory, so without pod admission all its pods get each change at once",
        mounted.name
    );
    let fix = format!(
        "for a canary, keep admission.pods=true in Confman's chart, and run: {}",
        label_command(&object.namespace()?)
    );
    Some(Finding::warning("canary", message).with_fix(fix))
}

#[cfg(test)]
mod tests {
    use confman_crds::{ReaderProgress, WatchProgress};
    use serde_json::json;

    use super::*;

    #[test]
    fn disconnected_workload_fails_with_the_command_that_reconnects_it() {
        let object = json!({"metadata": {"name": "shop", "namespace": "apps"},
            "spec": {"clusterRef": {"name": "demo"}, "path": "/shop"}});
        let mut object: ConfigNamespace = serde_json::from_value(object).expect("a namespace");
        let workload = WorkloadRef {
            kind: confman_crds::WorkloadKind::Deployment,
            name: "web".to_owned(),
        };
        assert!(check_connection(&object, &workload, None).is_none());
        let rollout = Some(ReaderProgress {
            disconnected: vec![workload.to_string()],
            ..ReaderProgress::default()
        });
        object.status.get_or_insert_default().watch_progress = Some(WatchProgress {
            rollout,
            ..WatchProgress::default()
        });
        let finding = json!(check_connection(&object, &workload, None));
        assert_eq!(finding["status"], "failed");
        assert_eq!(
            finding["fix"],
            "kubectl confman -n apps onboard /shop deployment/web --adopt --apply"
        );
    }
}
