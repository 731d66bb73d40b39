//! Additional data recorded for releases at cluster version 9 or later: the keys that a `ConfigSet` manages.

use confman_core::ids::NamespacePath;
use serde_json::json;

use crate::harness::cluster::Cluster;

pub(super) async fn record(cluster: &Cluster) {
    for (set, keys, replaces) in [
        ("renamed", json!(["colour"]), json!([])),
        ("shop", json!(["colour", "size"]), json!(["renamed"])),
    ] {
        let command = json!({"record": {"namespace": "/apps", "set": set, "keys": keys}, "replaces": replaces});
        let command = serde_json::from_value(command).expect("a command");
        let recorded = cluster.operator_client(0).record_managed_keys(&command).await;
        recorded.expect("the keys are recorded");
    }
}

pub(super) async fn finish(cluster: &Cluster) {
    let namespace = NamespacePath::parse("/apps").expect("a path");
    let records = cluster.operator_client(0).list_managed_keys(&namespace).await;
    let records = records.expect("the records");
    let sets: Vec<_> = records.iter().map(|record| json!([record.set, record.keys])).collect();
    assert_eq!(sets, [json!(["shop", ["colour", "size"]])]);
}
