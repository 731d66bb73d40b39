//! Checks that readers are served, that the operator is there to renew the certificates, and that backups succeed.

use confman_crds::ConfmanCluster;
use jiff::Timestamp;

use super::finding::{Finding, Status};
use crate::client::nodes::NodeConnection;
use crate::health::node::OPERATOR;
use crate::health::{Check, Level, backups, node};
use crate::optional::answer_or_warn;

pub(super) async fn check(nodes: Option<&NodeConnection>, cluster: &ConfmanCluster) -> Vec<Finding> {
    let (health, status) = match nodes {
        Some(nodes) => {
            let (health, status) = tokio::join!(
                Box::pin(nodes.client.check_readiness(false)),
                Box::pin(nodes.client.get_cluster_status()),
            );
            (
                answer_or_warn("findings on the nodes' health", health),
                answer_or_warn("findings on backups", status),
            )
        }
        None => (None, None),
    };

    let now = Timestamp::now();
    let mut checks = health.map_or_else(Vec::new, |health| node::check(&health, now));
    let knows_operator = checks.iter().any(|check| check.name == OPERATOR);
    checks.push(backups::check(cluster, status.as_ref(), now));

    let mut findings: Vec<_> = checks.into_iter().map(to_finding).collect();
    // Nodes that do not answer fail the check of the login.
    if !knows_operator {
        let why = "the operator's last call and the certificates: no node reports them";
        findings.push(Finding::skipped(OPERATOR, why));
    }
    findings
}

fn to_finding(check: Check) -> Finding {
    let status = match check.level {
        Level::Ok => Status::Ok,
        Level::Warning => Status::Warning,
        Level::Failed => Status::Failed,
    };
    let finding = Finding::new(check.name, status, check.message);
    match check.fix {
        Some(fix) => finding.with_fix(fix),
        None => finding,
    }
}
