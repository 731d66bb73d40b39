//! Names the largest tables, and warns about filling volumes, unfinished purges and a log whose time is ahead.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use confman_api::cluster::{ClusterMemberView, ClusterStatusView, DiskView};

use super::finding::Finding;
use crate::client::nodes::NodeConnection;
use crate::output::log_time;
use crate::request::purge;
use crate::text::format_bytes;

const CHECK_NAME: &str = "storage";
const MAX_TABLES: usize = 3;

pub(super) async fn check(nodes: Option<&NodeConnection>) -> Vec<Finding> {
    let Some(nodes) = nodes else {
        return vec![Finding::skipped(CHECK_NAME, "this check needs the nodes")];
    };
    match nodes.client.get_cluster_status().await {
        Ok(status) => check_status(&status),
        Err(error) => vec![match error.problem().map(|problem| problem.status) {
            Some(401 | 403 | 404) => Finding::skipped(CHECK_NAME, "disk use is shown to admins of /"),
            Some(_) | None => {
                Finding::from_failure(CHECK_NAME, &nodes.to_failure("query the nodes", &error)).into_warning()
            }
        }],
    }
}

fn check_status(status: &ClusterStatusView) -> Vec<Finding> {
    let tables = largest_tables(&status.table_bytes);
    let named: Vec<_> = tables
        .iter()
        .map(|(table, bytes)| format!("{table} {}", format_bytes(*bytes)))
        .collect();
    let sizes = if named.is_empty() {
        Finding::ok(CHECK_NAME, "the state is still too small to measure")
    } else {
        Finding::ok(CHECK_NAME, format!("the largest tables are {}", named.join(", ")))
    };
    let filling = status.members.iter().filter_map(|member| {
        let disk = member.report.as_ref().map(|report| report.disk).filter(is_filling)?;
        let [free, total, state] = [disk.free_bytes, disk.total_bytes, disk.state_bytes].map(format_bytes);
        let message = format!(
            "the volume of {} has {free} of {total} free, and its state takes {state}",
            member.address
        );
        Some(Finding::warning("volume", message).with_fix(remedy(&tables)))
    });
    let purges = status.members.iter().filter_map(check_purge);
    let time = log_time::describe_ahead(status.log_time_ahead_seconds)
        .map(|(problem, fix)| Finding::warning("log time", problem).with_fix(fix));
    std::iter::once(sizes)
        .chain(filling)
        .chain(purges)
        .chain(time)
        .collect()
}

fn check_purge(member: &ClusterMemberView) -> Option<Finding> {
    let Some(report) = &member.report else {
        let message = format!(
            "{} does not answer, so its files may have what was erased",
            member.address
        );
        return Some(Finding::warning("purge", message).with_fix("bring it back, and it purges them by itself"));
    };
    let fix = if report.purge_missing_bytes > 0 {
        "raise spec.storage.size, and the purge resumes"
    } else {
        "wait; if this lasts and no member lacks space, read that member's log"
    };
    Some(Finding::warning("purge", purge::describe_pending(member)?).with_fix(fix))
}

/// The largest tables that are not empty, largest first.
fn largest_tables(sizes: &BTreeMap<String, u64>) -> Vec<(&str, u64)> {
    let mut tables: Vec<_> = sizes.iter().map(|(table, bytes)| (table.as_str(), *bytes)).collect();
    tables.retain(|(_, bytes)| *bytes > 0);
    tables.sort_by_key(|(_, bytes)| Reverse(*bytes));
    tables.truncate(MAX_TABLES);
    tables
}

/// Whether less than a fifth is free, or too little to receive a snapshot. A total of 0 means that the size is unknown.
fn is_filling(disk: &DiskView) -> bool {
    disk.total_bytes > 0 && disk.free_bytes < disk.state_bytes.max(disk.total_bytes / 5)
}

/// Suggests retention only if it would shrink the largest table.
fn remedy(tables: &[(&str, u64)]) -> String {
    let retention = match tables.first() {
        Some(("versions" | "requests", _)) => ", or set or shorten historyRetention",
        Some(_) | None => "",
    };
    format!("raise spec.storage.size{retention}; see docs/operations/scaling.md#what-grows")
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    const GIB: u64 = 1 << 30;

    /// The findings for one member with a volume of 10 GiB.
    fn findings(tables: &Value, state: u64, free: u64) -> Value {
        let disk = json!({"logBytes": 0, "stateBytes": state, "freeBytes": free, "totalBytes": 10 * GIB});
        let report = json!({
            "version": "0.9.0", "term": 1, "lastLogIndex": 1, "lastAppliedIndex": 1, "snapshotIndex": 0, "lag": 0,
            "disk": disk,
        });
        let role = confman_api::internal::MemberRole::Leader;
        let status = json!({
            "clusterId": "c1", "nodeId": "1", "term": 1, "committedIndex": 1, "tableBytes": tables,
            "members": [{"nodeId": "1", "address": "demo-0:7000", "role": role, "report": report}],
        });
        json!(check_status(&serde_json::from_value(status).expect("a status")))
    }

    #[test]
    fn largest_tables_are_named_in_order() {
        let tables = json!({"audit": 2048, "comments": 0, "other": 1, "requests": GIB, "versions": 1024});
        let message = "the largest tables are requests 1.0 GiB, audit 2.0 KiB, versions 1.0 KiB";
        let expected = json!([{"check": "storage", "status": "ok", "message": message}]);
        assert_eq!(findings(&tables, GIB, 2 * GIB), expected);
    }

    #[test]
    fn filling_volume_warns_with_remedy_for_largest_table() {
        for (table, state, free, suggests_retention) in
            [("versions", GIB, GIB, true), ("audit", 5 * GIB, 4 * GIB, false)]
        {
            let found = findings(&json!({table: state}), state, free);
            assert_eq!(found[1]["status"], "warning", "{found}");
            let fix = found[1]["fix"].as_str().expect("a fix");
            assert!(fix.contains("spec.storage.size"), "{fix}");
            assert_eq!(fix.contains("historyRetention"), suggests_retention, "{fix}");
        }
    }
}
