//! Finds the readers of a deploy that the nodes cannot tell from the users of its `ConfigMap`.

use confman_api::deploy::{DeployRequest, DeployScope};
use confman_api::ids::ConfigKey;
use confman_crds::{ConfigNamespace, Projection, ProjectionFormat, WorkloadStatus};

use crate::config_map::source::name_in;

/// Whether one of the rollout's `workloads` is restarted for the files of `deploy`, and does not use its `ConfigMap`.
pub(super) fn has_other_readers(owner: &ConfigNamespace, workloads: &[WorkloadStatus], deploy: &DeployRequest) -> bool {
    let find_projection = |name: &String| owner.spec.projections.iter().find(|it| it.config_map_name == *name);
    let scope = DeployScope {
        folder: find_projection(&deploy.config_map).and_then(|own| own.folder.clone()),
        ..DeployScope::default()
    };
    let to_key = |file: &String| ConfigKey::parse(&format!("{}{file}", scope.prefix())).ok();
    let keys: Vec<_> = deploy.files.keys().filter_map(to_key).collect();
    // The `ConfigMap` of an early stage has another name than its projection, and may have any key.
    let may_have_keys =
        |name: &String| find_projection(name).is_none_or(|other| keys.iter().any(|key| has_key(owner, other, key)));
    let mut restarts = workloads.iter().flat_map(|workload| &workload.restart);
    restarts.any(|restart| {
        let used = &restart.config_maps;
        let reads_over_http = used.is_empty();
        reads_over_http || (!used.contains(&deploy.config_map) && used.iter().any(may_have_keys))
    })
}

fn has_key(owner: &ConfigNamespace, projection: &Projection, key: &ConfigKey) -> bool {
    let has_all_keys = projection.format != ProjectionFormat::Keys || projection.files.is_empty();
    name_in(owner, projection, key).is_some_and(|name| has_all_keys || projection.files.contains(&name))
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn only_workloads_that_get_the_files_another_way_are_other_readers() {
        let projections = json!([
            {"configMapName": "web", "format": "keys", "folder": "web"},
            {"configMapName": "worker", "format": "keys", "folder": "worker"},
            {"configMapName": "rest", "format": "keys"},
            {"configMapName": "all", "format": "json"},
        ]);
        let owner = json!({"metadata": {},
            "spec": {"clusterRef": {"name": "demo"}, "path": "/shop", "projections": projections}});
        let owner: ConfigNamespace = from_value(owner).expect("a namespace");
        let deploy = json!({"namespace": "/shop", "configMap": "web", "id": "000000000001", "isApplied": true,
            "files": {"mode": {"content": {"text": "tls"}}}});
        let deploy: DeployRequest = from_value(deploy).expect("a deploy");
        for (config_maps, expected) in [
            (vec!["web"], false),
            (vec!["web", "all"], false),
            (vec!["worker", "rest"], false),
            (vec!["all"], true),
            (vec![], true),
        ] {
            let status = json!({"kind": "Deployment", "name": "app", "state": "Delivered", "updated": 2, "desired": 2,
                "restart": {"values": "", "configMaps": config_maps}});
            let workloads: [WorkloadStatus; 1] = [from_value(status).expect("a status")];
            let found = has_other_readers(&owner, &workloads, &deploy);
            assert_eq!(found, expected, "{config_maps:?}");
        }
    }
}
