//! Everything that is not a node goes away.

use std::time::Duration;

use super::install::install_operator;
use super::reading::counted;
use super::{SYSTEM, Stage};
use crate::harness::helm::Helm;

/// How long there is no API server either.
const OUTAGE: Duration = Duration::from_secs(10);

/// Removes what was installed, stops the API server, and brings both back; the pod reads all the while.
pub(super) fn remove_and_install_again(stage: &mut Stage<'_>) -> anyhow::Result<String> {
    let before = counted(stage)?;
    let helm = Helm::of(&stage.kubectl);
    for release in ["confman", "confman-crds"] {
        helm.run(stage.console, &["uninstall", release, "-n", SYSTEM, "--wait"])?;
    }
    let was_stopped = stage.kubernetes.without_api_server(stage.console, OUTAGE)?;
    let kept = ["get", "confmanclusters,confignamespaces,publishrequests"];
    stage.admin(&kept)?;
    if install_operator(stage).is_err() {
        // After an outage, kube-proxy may take longer to reconnect than `helm test` waits for admission's Service.
        stage.admin(&["-n", SYSTEM, "logs", "confman-check"])?;
        install_operator(stage)?;
    }
    let reads = counted(stage)?.answered_since(before)?;
    let whose = if was_stopped {
        ""
    } else {
        ". The API server is not ours to stop"
    };
    Ok(format!(
        "everything was found again; meanwhile all {reads} reads were answered{whose}"
    ))
}
