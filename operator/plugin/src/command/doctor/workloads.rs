//! Checks that the workloads of each rollout exist, have opted in, and use their stage's `ConfigMap`. The operator
//! reports this only once a change is waiting.

use confman_crds::{ConfigNamespace, ROLLOUT_OPT_IN_ANNOTATION, WorkloadKind, WorkloadRef};
use confman_translate::rollout::resolve_stages;
use k8s_openapi::api::apps::v1::{DaemonSet, Deployment, StatefulSet};
use kube::api::{ApiResource, DynamicObject};
use kube::{Api, ResourceExt as _};

use super::finding::Finding;
use crate::client::connection::Connection;
use crate::failure::kube_failure;
use crate::objects::pod_template;

const CHECK_NAME: &str = "workloads";

pub(super) async fn check(connection: &Connection, objects: &[ConfigNamespace]) -> Vec<Finding> {
    let (mut findings, mut has_workloads) = (Vec::new(), false);
    for object in objects {
        let projections = object.spec.projections.iter().enumerate();
        for stage in projections.flat_map(|(index, it)| resolve_stages(index, it).unwrap_or_default()) {
            for workload in &stage.workloads {
                has_workloads = true;
                match get(connection, workload).await {
                    Ok(found) => findings.extend(check_workload(object, &stage.config_map, workload, found.as_ref())),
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
    }
    if has_workloads && findings.is_empty() {
        findings.push(Finding::ok(
            CHECK_NAME,
            "every workload of a rollout has opted in, and uses its ConfigMap",
        ));
    }
    findings
}

async fn get(connection: &Connection, workload: &WorkloadRef) -> kube::Result<Option<DynamicObject>> {
    let resource = match workload.kind {
        WorkloadKind::Deployment => ApiResource::erase::<Deployment>(&()),
        WorkloadKind::StatefulSet => ApiResource::erase::<StatefulSet>(&()),
        WorkloadKind::DaemonSet => ApiResource::erase::<DaemonSet>(&()),
    };
    let api = Api::namespaced_with(connection.client.clone(), &connection.namespace, &resource);
    api.get_opt(&workload.name).await
}

fn check_workload(
    object: &ConfigNamespace,
    config_map: &str,
    workload: &WorkloadRef,
    found: Option<&DynamicObject>,
) -> Vec<Finding> {
    let (namespace, owner) = (object.namespace().unwrap_or_default(), object.name_any());
    let Some(found) = found else {
        let message = format!("{workload}, which ConfigNamespace {owner} rolls out, does not exist");
        let fix =
            format!("create it, or remove it from the stage: kubectl -n {namespace} edit confignamespace {owner}");
        return vec![Finding::warning(CHECK_NAME, message).with_fix(fix)];
    };
    let target = workload.to_string().to_lowercase();
    let mut findings = Vec::new();
    if found.annotations().get(ROLLOUT_OPT_IN_ANNOTATION) != Some(&owner) {
        let message = format!("{workload} has not opted in to the rollouts of ConfigNamespace {owner}");
        let fix = format!(
            "add the annotation to its manifest, or run: kubectl -n {namespace} annotate {target} \
             {ROLLOUT_OPT_IN_ANNOTATION}={owner} --overwrite"
        );
        findings.push(Finding::warning(CHECK_NAME, message).with_fix(fix));
    }
    if !pod_template::config_maps(&found.data)
        .iter()
        .any(|it| it.name == config_map)
    {
        let fix =
            format!("once it has the values, name it in envFrom, env or volumes: kubectl -n {namespace} edit {target}");
        findings.push(
            Finding::warning(CHECK_NAME, format!("{workload} does not use ConfigMap {config_map}")).with_fix(fix),
        );
    }
    findings
}
