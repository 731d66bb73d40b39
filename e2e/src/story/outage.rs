//! Everything that is not a node goes away.

use std::time::Duration;

use super::install::install_operator;
use super::reading::reader_stats;
use super::{DemoContext, SYSTEM_NAMESPACE};
use crate::harness::helm::Helm;

/// How long there is no API server either.
const API_SERVER_OUTAGE: Duration = Duration::from_secs(10);

/// Removes what was installed, stops the API server, and brings both back; the pod reads all the while.
pub(super) fn uninstall_and_reinstall(demo: &mut DemoContext<'_>) -> anyhow::Result<String> {
    let before = reader_stats(demo)?;
    let helm = Helm::for_kubectl(&demo.kubectl);
    for release in ["confman", "confman-crds"] {
        helm.run(demo.console, &["uninstall", release, "-n", SYSTEM_NAMESPACE, "--wait"])?;
    }
    let was_stopped = demo.kubernetes.stop_api_server_for(demo.console, API_SERVER_OUTAGE)?;
    let list_resources = ["get", "confmanclusters,confignamespaces,publishrequests"];
    demo.run_as_admin(&list_resources)?;
    if install_operator(demo).is_err() {
        // After an outage, kube-proxy may take longer to reconnect than `helm test` waits for admission's Service.
        demo.run_as_admin(&["-n", SYSTEM_NAMESPACE, "logs", "confman-check"])?;
        install_operator(demo)?;
    }
    let reads = reader_stats(demo)?.successful_reads_since(before)?;
    let note = if was_stopped {
        ""
    } else {
        ". The API server is not ours to stop"
    };
    Ok(format!(
        "everything was found again; meanwhile all {reads} reads were answered{note}"
    ))
}
