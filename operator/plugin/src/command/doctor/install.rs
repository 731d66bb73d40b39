//! Checks the CRDs, the operator and admission Deployments, and the cluster's conditions.

use confman_crds::{ConfmanCluster, PublishRequest, Requests};
use kube::api::ListParams;
use kube::{Api, ResourceExt as _};

use super::finding::{Finding, Status, find_condition};
use crate::client::connection::Connection;
use crate::failure::{Failure, kube_failure};
use crate::objects::installation::{DEPLOYMENTS, list_deployments};
use crate::optional::or_warn;

const REQUIRED_CRDS: [&str; 5] = [
    "confmanclusters",
    "confignamespaces",
    "configsets",
    "publishrequests",
    "confmanlogins",
];
/// From this many requests on, a cluster without a TTL gets a warning.
const MANY_REQUESTS: i64 = 1000;
/// Condition types and statuses that produce a warning.
const WARNING_CONDITIONS: [(&str, &str); 7] = [
    ("Paused", "True"),
    ("StampKeyExpires", "True"),
    ("BackupsPruned", "False"),
    ("GovernancePending", "True"),
    ("GovernanceDiffers", "True"),
    ("OrphanedPaths", "True"),
    ("Spread", "False"),
];

pub(super) async fn check(connection: &Connection, cluster: &Result<ConfmanCluster, Failure>) -> Vec<Finding> {
    let mut findings = vec![check_crds(connection).await];
    findings.extend(check_deployments(connection).await);
    match cluster {
        Ok(cluster) => {
            findings.extend(check_conditions(cluster));
            findings.extend(check_request_ttl(cluster, connection).await);
        }
        Err(failure) => findings.push(Finding::from_failure("cluster", failure)),
    }
    findings
}

/// Checks the CRDs through API discovery, which every user may read.
async fn check_crds(connection: &Connection) -> Finding {
    let served = match connection.client.list_api_group_resources("confman.io/v1alpha1").await {
        Ok(list) => list.resources,
        Err(kube::Error::Api(status)) if status.code == 404 => Vec::new(),
        Err(error) => return Finding::from_failure("crds", &kube_failure("list the CRDs", &error)),
    };
    let is_missing = |name: &&str| !served.iter().any(|resource| resource.name == *name);
    let missing: Vec<_> = REQUIRED_CRDS.into_iter().filter(is_missing).collect();
    if missing.is_empty() {
        return Finding::ok("crds", "the CRDs are installed");
    }
    Finding::failed("crds", format!("CRDs are missing: {}", missing.join(", ")))
        .with_fix("install or upgrade the chart confman-crds, then confman; see docs/operations/installation.md")
}

async fn check_deployments(connection: &Connection) -> Vec<Finding> {
    let found = match list_deployments(connection).await {
        Ok(found) => found,
        Err(kube::Error::Api(status)) if status.code == 403 => {
            let why = "operator and admission pods: you may not list Deployments";
            return vec![Finding::skipped("deployments", why)];
        }
        Err(error) => {
            let failure = kube_failure("list Deployments", &error);
            return vec![Finding::from_failure("deployments", &failure)];
        }
    };
    let check = |name: &'static str| {
        let Some(deployment) = found.iter().find(|deployment| deployment.name_any() == name) else {
            return Finding::failed(name, format!("there is no Deployment {name}"))
                .with_fix("install the chart confman; see docs/operations/installation.md");
        };
        let available = deployment.status.as_ref().and_then(|status| status.available_replicas);
        match available.unwrap_or_default() {
            0 => Finding::failed(name, format!("Deployment {name} has no available pod")).with_fix(format!(
                "kubectl -n {} describe pods -l app.kubernetes.io/name={name}",
                deployment.namespace().unwrap_or_default()
            )),
            _ => Finding::ok(name, format!("Deployment {name} is available")),
        }
    };
    DEPLOYMENTS.map(check).into()
}

/// Recommends a TTL once finished requests have piled up, since each takes space in etcd.
async fn check_request_ttl(cluster: &ConfmanCluster, connection: &Connection) -> Option<Finding> {
    if cluster.spec.requests.as_ref().and_then(Requests::ttl).is_some() {
        return None;
    }
    let count = match count_requests(Api::all(connection.client.clone())).await {
        Some(count) => count,
        None => count_requests(connection.api()).await?,
    };
    if count < MANY_REQUESTS {
        let message = "finished PublishRequests are kept for ever; spec.requests.ttlAfterFinished would delete them";
        return Some(Finding::ok("requests", message));
    }

    let (namespace, name) = (cluster.namespace().unwrap_or_default(), cluster.name_any());
    let message = format!("etcd holds {count} PublishRequests, and finished ones are kept for ever");
    Some(Finding::warning("requests", message).with_fix(format!(
        "set spec.requests.ttlAfterFinished of ConfmanCluster {namespace}/{name}, such as to 30d; the audit log keeps \
         their history"
    )))
}

/// Counts the requests without reading them. `None` if the caller may not list them.
async fn count_requests(api: Api<PublishRequest>) -> Option<i64> {
    let page = api.list_metadata(&ListParams::default().limit(1)).await;
    let page = page.map_err(|error| kube_failure("count the PublishRequests", &error));
    let page = or_warn("findings on finished requests", page)?;
    Some(i64::from(!page.items.is_empty()) + page.metadata.remaining_item_count.unwrap_or(0))
}

fn check_conditions(cluster: &ConfmanCluster) -> Vec<Finding> {
    let (namespace, name) = (cluster.namespace().unwrap_or_default(), cluster.name_any());
    let check_operator = "check the log of Deployment confman-operator";
    let is_available = find_condition(cluster, "Available").is_some_and(|available| available.status == "True");
    let mut findings = vec![match find_condition(cluster, "Ready") {
        Some(ready) if ready.status == "True" => {
            Finding::ok("cluster", format!("ConfmanCluster {namespace}/{name} is ready"))
        }
        Some(ready) => {
            let is_stalled = find_condition(cluster, "Stalled").is_some_and(|stalled| stalled.status == "True");
            // A cluster that is available but not ready, as during a rolling update, has not failed.
            let status = if is_available && !is_stalled {
                Status::Warning
            } else {
                Status::Failed
            };
            Finding::from_condition("cluster", status, ready).with_fix(format!(
                "kubectl -n {namespace} describe confmancluster {name}; see docs/operations/troubleshooting.md"
            ))
        }
        None => Finding::failed(
            "cluster",
            format!("no operator has reconciled ConfmanCluster {namespace}/{name}"),
        )
        .with_fix(check_operator),
    }];
    let observed = cluster.status.as_ref().and_then(|status| status.observed_generation);
    if observed.is_some() && observed < cluster.metadata.generation {
        let message = "the operator has not seen the cluster's latest spec";
        findings.push(Finding::warning("generation", message).with_fix(format!("if this lasts, {check_operator}")));
    }
    findings.extend(WARNING_CONDITIONS.into_iter().filter_map(|(type_, status)| {
        let found = find_condition(cluster, type_).filter(|found| found.status == status)?;
        Some(Finding::from_condition(type_, Status::Warning, found))
    }));
    findings
}
