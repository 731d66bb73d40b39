//! Compares the replicas at one log index: the values that each node serves and the head of its audit trail.

use anyhow::Context as _;

use super::cluster::{Cluster, eventually};
use super::oracle::{Violation, ViolationKind};
use crate::harness::http;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Replica {
    /// Number of audit events, and hash of the last.
    pub head: (u64, String),
    /// Every live key with its value, as pages of JSON.
    pub pages: Vec<String>,
}

/// Reads each node's state once it has applied the leader's current log; also returns any divergence or audit
/// violation.
pub(crate) async fn read(cluster: &Cluster) -> anyhow::Result<(Vec<Replica>, Vec<Violation>)> {
    let (leader, _) = cluster.leader().await?;
    let status = cluster.status(leader).await?;
    let index = status.last_log_index;
    let (mut replicas, mut violations) = (Vec::new(), Vec::new());
    for (node, address) in cluster.http_addresses().iter().enumerate() {
        // A node that has just rejoined may first have to replay the whole log.
        let (replica, is_chain_valid) = eventually(&format!("node {node} has applied {index}"), async || {
            read_replica(address, cluster.api_key(), index).await
        })
        .await?;
        if !is_chain_valid {
            let evidence = format!("node {node} finds its own chain broken");
            violations.push(Violation::new(ViolationKind::AuditBroken, evidence));
        }
        replicas.push(replica);
    }
    violations.extend(compare(&replicas));
    Ok((replicas, violations))
}

async fn read_replica(address: &str, api_key: &str, index: u64) -> anyhow::Result<(Replica, bool)> {
    let at = format!("consistency=index={index}");
    let verified = http::get(address, api_key, &format!("/api/v1/audit:verify?{at}")).await?;
    let is_chain_valid = verified["ok"] == true;
    // Verification of a broken chain stops at the break.
    anyhow::ensure!(
        verified["complete"] == true || !is_chain_valid,
        "the chain is too long for one call"
    );
    let head = &verified["head"];
    let head = (
        head["count"].as_u64().context("a head has a count")?,
        head["hash"].as_str().context("a head has a hash")?.to_owned(),
    );
    let (mut pages, mut cursor) = (Vec::new(), String::new());
    loop {
        let path = format!("/api/v1/config?values=true&limit=1000&{at}{cursor}");
        let page = http::get(address, api_key, &path).await?;
        pages.push(page["items"].to_string());
        match page["pagination"]["nextCursor"].as_str() {
            Some(next) => cursor = format!("&cursor={next}"),
            None => break,
        }
    }
    Ok((Replica { head, pages }, is_chain_valid))
}

fn compare(replicas: &[Replica]) -> Vec<Violation> {
    let mut violations = Vec::new();
    let first = replicas.first();
    for (node, replica) in replicas.iter().enumerate().skip(1) {
        if Some(replica) != first {
            let head = first.map(|first| &first.head);
            let evidence = format!("node 0 ends at {head:?}, node {node} at {:?}", replica.head);
            violations.push(Violation::new(ViolationKind::ReplicasDiffer, evidence));
        }
    }
    violations
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn diverging_audit_head_or_value_is_detected() {
        let replica = |hash: &str, value: &str| Replica {
            head: (7, hash.to_owned()),
            pages: vec![value.to_owned()],
        };
        assert_eq!(compare(&[replica("h", "a"), replica("h", "a")]), []);
        let last_differs = [replica("h", "a"), replica("h", "a"), replica("i", "a")];
        assert_eq!(compare(&last_differs).len(), 1);
        assert_eq!(compare(&[replica("h", "a"), replica("h", "b")]).len(), 1);
    }
}
