//! Demo step: reads keep working while the operator, admission and the API server are down.

use std::time::Duration;

use super::install::install_operator;
use super::reading::reader_stats;
use super::{DemoContext, SYSTEM_NAMESPACE};
use crate::harness::helm::Helm;

const API_SERVER_OUTAGE: Duration = Duration::from_secs(10);

/// Uninstalls the charts, stops the API server, and restores both, while the reader pod keeps reading.
pub(super) fn uninstall_and_reinstall(demo: &mut DemoContext<'_>) -> anyhow::Result<String> {
    let before = reader_stats(demo)?;
    let helm = Helm::for_kubectl(&demo.kubectl);
    for release in ["confman", "confman-crds"] {
        helm.run(demo.console, &["uninstall", release, "-n", SYSTEM_NAMESPACE, "--wait"])?;
    }
    let was_stopped = demo.kubernetes.stop_api_server_for(demo.console, API_SERVER_OUTAGE)?;
    let list_resources = ["get", "confmanclusters,confignamespaces,publishrequests"];
    demo.run_as_admin(&list_resources)?;
    install_operator(demo)?;
    let reads = reader_stats(demo)?.successful_reads_since(&before)?;
    let note = if was_stopped {
        ""
    } else {
        ". The API server was not stopped, because the cluster is not local"
    };
    Ok(format!("all objects survived, and all {reads} reads succeeded{note}"))
}
