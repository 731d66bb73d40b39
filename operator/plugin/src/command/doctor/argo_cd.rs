//! Checks that Argo CD sends the deploys that a projection accepts. It says nothing if the caller cannot list Applications.

use confman_crds::ConfigNamespace;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::{ApiResource, DynamicObject, GroupVersionKind, ListParams};
use kube::{Api, ResourceExt as _};
use serde_json::Value;

use super::finding::Finding;
use crate::client::connection::Connection;
use crate::concurrent;
use crate::failure::kube_failure;
use crate::optional::or_warn;

const FINDINGS: &str = "findings on Argo CD";

pub(super) async fn check(connection: &Connection, objects: &[ConfigNamespace]) -> Vec<Finding> {
    let mut findings = Vec::new();
    let projections = objects.iter().flat_map(|object| &object.spec.projections);
    let accepting = projections.filter(|projection| projection.accept_deploys == Some(true));
    let names: Vec<_> = accepting.map(|projection| &projection.config_map_name).collect();
    let found = concurrent::all(names.iter().map(|name| find_applications(connection, name))).await;
    for (name, applications) in names.into_iter().zip(found) {
        for application in applications.unwrap_or_default() {
            if ignores_content(&application.data, &connection.namespace, name) {
                let message = format!(
                    "Application {} ignores the content of ConfigMap {name}, so Argo CD does not deploy its edits",
                    application.name_any()
                );
                findings.push(Finding::warning("deploys", message).with_fix(
                    "remove that entry of its ignoreDifferences, add the sync option ServerSideApply=true, sync once, \
                     and annotate it with argocd.argoproj.io/compare-options: \
                     ServerSideDiff=true,IncludeMutationWebhook=true",
                ));
            }
        }
    }
    findings
}

async fn find_applications(connection: &Connection, config_map: &str) -> Option<Vec<DynamicObject>> {
    let maps = Api::<ConfigMap>::namespaced(connection.client.clone(), &connection.namespace);
    let failed = |error: kube::Error| kube_failure(&format!("find the Application of {config_map}"), &error);
    let map = or_warn(FINDINGS, maps.get_metadata(config_map).await.map_err(failed))?;
    let tracking = map.annotations().get("argocd.argoproj.io/tracking-id");
    let tracking = tracking.or_else(|| map.labels().get("app.kubernetes.io/instance"))?;
    // Both begin with `NAME` or `NAMESPACE_NAME`.
    let name = tracking.split(':').next()?.rsplit('_').next()?;
    let resource = ApiResource::from_gvk(&GroupVersionKind::gvk("argoproj.io", "v1alpha1", "Application"));
    let api = Api::<DynamicObject>::all_with(connection.client.clone(), &resource);
    let params = ListParams::default().fields(&format!("metadata.name={name}"));
    or_warn(FINDINGS, api.list(&params).await.map_err(failed)).map(|list| list.items)
}

fn ignores_content(application: &Value, namespace: &str, name: &str) -> bool {
    items(&application["spec"]["ignoreDifferences"]).any(|rule| {
        let selects = |field: &str, wanted: &str| {
            rule[field]
                .as_str()
                .is_none_or(|given| ["", "*", wanted].contains(&given))
        };
        let paths = items(&rule["jsonPointers"]).chain(items(&rule["jqPathExpressions"]));
        let mut fields = paths
            .filter_map(Value::as_str)
            .map(|path| path.trim_start_matches(['/', '.']));
        selects("kind", "ConfigMap")
            && selects("namespace", namespace)
            && selects("name", name)
            && fields.any(|field| field.starts_with("data") || field.starts_with("binaryData"))
    })
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_a_rule_for_the_content_of_the_config_map_hides_deploys() {
        for (rule, expected) in [
            (
                json!({"kind": "ConfigMap", "name": "web", "jsonPointers": ["/data"]}),
                true,
            ),
            (json!({"kind": "*", "jqPathExpressions": [".binaryData"]}), true),
            (
                json!({"kind": "ConfigMap", "name": "other", "jsonPointers": ["/data"]}),
                false,
            ),
            (json!({"kind": "ConfigMap", "jsonPointers": ["/metadata"]}), false),
            (json!({"kind": "Secret", "jsonPointers": ["/data"]}), false),
        ] {
            let application = json!({"spec": {"ignoreDifferences": [rule]}});
            assert_eq!(ignores_content(&application, "shop", "web"), expected, "{rule}");
        }
    }
}
