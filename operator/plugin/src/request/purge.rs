//! Says which members may still have erased bytes in their files, and why.

use confman_api::cluster::{ClusterMemberView, ClusterStatusView};

use crate::text::format_bytes;

/// What keeps `member` from ending the purge that it reports, if any.
pub(crate) fn describe_pending(member: &ClusterMemberView) -> Option<String> {
    let report = member.report.as_ref()?;
    let address = &member.address;
    if report.purge_missing_bytes > 0 {
        let missing = format_bytes(report.purge_missing_bytes);
        return Some(format!("{address} lacks {missing} of free space to purge its files"));
    }
    report
        .is_purge_pending
        .then(|| format!("{address} has not purged its files yet"))
}

/// Describes each member that may not have purged the erasure which ended at the log index `end`.
pub(super) fn list_obstacles(status: &ClusterStatusView, end: u64) -> Vec<String> {
    let mut obstacles = Vec::new();
    for member in &status.members {
        match &member.report {
            None => obstacles.push(format!("{} does not answer", member.address)),
            Some(report) if report.last_applied_index < end => {
                obstacles.push(format!("{} has not caught up", member.address));
            }
            Some(_) => obstacles.extend(describe_pending(member)),
        }
    }
    obstacles
}

#[cfg(test)]
mod tests {
    use confman_api::internal::MemberRole;
    use serde_json::{Value, json};

    use super::*;

    fn report(applied: u64, is_pending: bool, missing: u64) -> Value {
        json!({
            "version": "0.9.0", "clusterVersion": 9, "term": 1, "lastLogIndex": 9, "lastAppliedIndex": applied,
            "snapshotIndex": 0, "lag": 0, "isPurgePending": is_pending, "purgeMissingBytes": missing,
            "disk": {"logBytes": 0, "stateBytes": 0, "freeBytes": 0, "totalBytes": 0},
        })
    }

    #[test]
    fn member_is_named_until_it_has_applied_the_end_and_purged() {
        for (report, expected) in [
            (Value::Null, "n0 does not answer"),
            (report(8, false, 0), "n0 has not caught up"),
            (
                report(9, true, 2048),
                "n0 lacks 2.0 KiB of free space to purge its files",
            ),
            (report(9, true, 0), "n0 has not purged its files yet"),
            (report(9, false, 0), ""),
        ] {
            let member = json!({"nodeId": "1", "address": "n0", "role": MemberRole::Leader, "report": report});
            let status = json!({"clusterId": "c1", "nodeId": "1", "term": 1, "committedIndex": 9, "members": [member]});
            let status: ClusterStatusView = serde_json::from_value(status).expect("a status");
            assert_eq!(list_obstacles(&status, 9).concat(), expected);
        }
    }
}
