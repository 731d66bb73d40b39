//! Warns when `kubectl rollout undo` takes back only a restart by the operator, which is a revision like any other.

use std::time::Duration;

use confman_crds::{ROLLOUT_RESTART_ANNOTATION, WorkloadKind};
use confman_translate::workload::{TEMPLATE_HASH_LABEL, Workload};
use k8s_openapi::api::apps::v1::{ControllerRevision, ReplicaSet};
use k8s_openapi::api::core::v1::PodTemplateSpec;
use kube::api::{ApiResource, DynamicObject, ListParams};
use kube::core::Selector;
use kube::{Api, Client, ResourceExt as _};
use serde::Deserialize as _;

use super::review::{AdmissionRequest, parse};
use crate::names::is_valid_object_name;

/// The API server waits two seconds for the whole review.
const LIST_TIMEOUT: Duration = Duration::from_secs(1);
const REVISION_ANNOTATION: &str = "deployment.kubernetes.io/revision";

/// Returns `None` for any other update.
pub(super) async fn warning(client: &Client, request: &AdmissionRequest<'_>, kind: WorkloadKind) -> Option<String> {
    let (namespace, name) = (&request.namespace, &request.name);
    // `kubectl rollout undo` names no field manager.
    if request.field_manager().is_some() || !is_valid_object_name(namespace) {
        return None;
    }
    let resource = match kind {
        WorkloadKind::Deployment => ApiResource::erase::<ReplicaSet>(&()),
        WorkloadKind::StatefulSet | WorkloadKind::DaemonSet => ApiResource::erase::<ControllerRevision>(&()),
        WorkloadKind::Rollout => return None,
    };
    let stored = read_if_only_restart_changes(request, kind)?;
    let params = ListParams::default().labels_from(&Selector::try_from(stored.selector()).unwrap_or_default());
    let api = Api::<DynamicObject>::namespaced_with(client.clone(), namespace, &resource);
    let listed = tokio::time::timeout(LIST_TIMEOUT, Box::pin(api.list(&params))).await;
    let revisions = listed.ok().and_then(Result::ok);
    let target = format!("{kind:?}/{name}").to_lowercase();
    let advice = match revisions.and_then(|list| find_previous(&stored, &list.items)) {
        Some(number) => format!("run: kubectl -n {namespace} rollout undo {target} --to-revision={number}"),
        None => format!("find a revision for --to-revision with: kubectl -n {namespace} rollout history {target}"),
    };
    Some(format!(
        "this undoes only a restart by Confman, so {target} keeps its image. To take its previous pod template back, \
         {advice}"
    ))
}

/// Returns the stored workload, if the update changes the operator's annotation and nothing else in its pod template.
fn read_if_only_restart_changes(request: &AdmissionRequest<'_>, kind: WorkloadKind) -> Option<Workload> {
    let [stored, attempted] = [request.old_object, request.object].map(|raw| {
        let object = parse(raw?).ok()?;
        Some(Workload { kind, object })
    });
    let stored = stored?;
    let (before, after) = (stored.template(), attempted?.template());
    (before != after && as_deployed(before) == as_deployed(after)).then_some(stored)
}

/// Removes what the operator and Kubernetes add to a deployer's pod template.
fn as_deployed(mut template: PodTemplateSpec) -> PodTemplateSpec {
    let metadata = template.metadata.get_or_insert_default();
    metadata.labels.get_or_insert_default().remove(TEMPLATE_HASH_LABEL);
    let annotations = metadata.annotations.get_or_insert_default();
    annotations.remove(ROLLOUT_RESTART_ANNOTATION);
    template
}

/// Returns the number of the last revision with another template than `workload` has. The undo renumbers only the revision
/// that it returns to, so this number stays valid.
fn find_previous(workload: &Workload, revisions: &[DynamicObject]) -> Option<i64> {
    let (uid, present) = (workload.object.uid()?, as_deployed(workload.template()));
    let own = revisions
        .iter()
        .filter(|revision| revision.owner_references().iter().any(|owner| owner.uid == uid));
    own.filter_map(read_revision)
        .filter_map(|(number, template)| (as_deployed(template) != present).then_some(number))
        .max()
}

/// Reads the number and the pod template of a `ReplicaSet` or a `ControllerRevision`.
fn read_revision(revision: &DynamicObject) -> Option<(i64, PodTemplateSpec)> {
    let (number, content) = match revision.data["revision"].as_i64() {
        Some(number) => (number, &revision.data["data"]),
        None => (
            revision.annotations().get(REVISION_ANNOTATION)?.parse().ok()?,
            &revision.data,
        ),
    };
    Some((number, PodTemplateSpec::deserialize(&content["spec"]["template"]).ok()?))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, from_value, json};

    use super::*;

    fn spec(image: &str, restart: Option<&str>) -> Value {
        let annotations = restart.map(|restart| json!({ROLLOUT_RESTART_ANNOTATION: restart}));
        let pod = json!({"containers": [{"name": "a", "image": image}]});
        json!({"template": {"$patch": "replace", "metadata": {"annotations": annotations}, "spec": pod}})
    }

    #[test]
    fn previous_revision_is_the_last_own_one_with_another_template() {
        let history = [
            (1, "db", spec("app:0", None)),
            (2, "db", spec("app:1", Some("a"))),
            (3, "db", spec("app:2", Some("a"))),
            (4, "db", spec("app:2", Some("b"))),
            (5, "other", spec("app:3", None)),
        ];
        let revisions = history.map(|(number, uid, spec)| {
            let owner = json!({"apiVersion": "apps/v1", "kind": "StatefulSet", "name": uid, "uid": uid});
            let revision =
                json!({"metadata": {"ownerReferences": [owner]}, "revision": number, "data": {"spec": spec}});
            from_value::<DynamicObject>(revision).expect("a revision")
        });
        let object = json!({"metadata": {"uid": "db"}, "spec": spec("app:2", Some("b"))});
        let workload = Workload {
            kind: WorkloadKind::StatefulSet,
            object: from_value(object).expect("a workload"),
        };
        assert_eq!(find_previous(&workload, &revisions), Some(2));
        assert_eq!(find_previous(&workload, &revisions[2..]), None);
    }
}
