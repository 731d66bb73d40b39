//! Waits for a cluster that has just been created. `helm install --wait` can return before its nodes serve.

use std::time::{Duration, Instant};

use confman_crds::ConfmanCluster;
use jiff::Timestamp;
use kube::ResourceExt as _;

use crate::client::connection::Connection;
use crate::client::nodes::NodeConnection;
use crate::failure::{Failure, FailureKind};
use crate::objects::conditions::{find, find_true};
use crate::output::Progress;
use crate::output::suggestion::KUBECTL_CONFMAN;
use crate::text::sanitize;

const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// Beyond this age, a cluster that has served and does not now is down, rather than starting.
const MAX_AGE_SECONDS: i64 = 900;
/// The reasons for `Stalled` that waiting does not end. A missing role or Secret may still be on its way.
const LASTING_STALLS: [&str; 7] = [
    "InvalidSpec",
    "Invalid",
    "PresetRequired",
    "NothingToAdopt",
    "SecretsOfAnotherCluster",
    "CertManagerMissing",
    "ClusterVersionTooOld",
];

/// Any other failure, such as a cluster that cannot be read, is left for the onboarding to report.
pub(super) async fn wait(connection: &Connection, timeout: Duration) -> Result<(), Failure> {
    let (mut progress, started) = (Progress::default(), Instant::now());
    while let Ok(cluster) = connection.select_cluster(None).await {
        if let Some(why) = lasting_stall(&cluster) {
            return Err(FailureKind::Rejected.with_message(format!(
                "ConfmanCluster {} cannot start: {why}\nCorrect that, then run this again",
                cluster.name_any()
            )));
        }
        let Some(why) = Box::pin(obstacle(connection, &cluster)).await else {
            break;
        };
        let message = format!("ConfmanCluster {} is starting: {why}", cluster.name_any());
        if started.elapsed() > timeout {
            return Err(FailureKind::Timeout.with_message(format!(
                "{message}.\nNothing was changed. `{KUBECTL_CONFMAN} doctor` lists what is missing"
            )));
        }
        progress.update(sanitize(&message));
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    Ok(())
}

fn lasting_stall(cluster: &ConfmanCluster) -> Option<&str> {
    let status = cluster.status.as_ref().filter(|status| status.cluster_id.is_none())?;
    let stalled = find_true(&status.conditions, "Stalled")?;
    let is_current = stalled.observed_generation == cluster.metadata.generation;
    (is_current && LASTING_STALLS.contains(&stalled.reason.as_str())).then_some(stalled.message.as_str())
}

async fn obstacle(connection: &Connection, cluster: &ConfmanCluster) -> Option<String> {
    let Some(status) = &cluster.status else {
        return Some("it is waiting for the operator".to_owned());
    };
    let age = Timestamp::now().as_second() - cluster.creation_timestamp()?.0.as_second();
    let is_true = |type_: &str| find_true(&status.conditions, type_).is_some();
    if status.cluster_id.is_some() && (age > MAX_AGE_SECONDS || is_true("Stalled")) {
        return None;
    }
    if !is_true("Available") {
        return Some(
            find(&status.conditions, "Ready")
                .map_or("no node serves", |it| it.message.as_str())
                .to_owned(),
        );
    }
    // The version is reported together with the governance, which says whether review is off.
    if status.cluster_version.is_none() {
        return Some("the operator has yet to read its settings".to_owned());
    }
    if connection.options.url.is_empty() && status.ready_replicas == Some(0) {
        return Some("no pod is ready".to_owned());
    }
    // Only an owner is certain to be let in, once the nodes trust admission's keys.
    cluster.spec.owner.as_ref()?;
    let failure = Box::pin(log_in(connection, cluster)).await.err()?;
    (failure.kind == FailureKind::Runtime).then_some(failure.message)
}

async fn log_in(connection: &Connection, cluster: &ConfmanCluster) -> Result<(), Failure> {
    let nodes = NodeConnection::for_cluster(connection, cluster, None).await?;
    nodes.whoami().await.map(drop)
}
