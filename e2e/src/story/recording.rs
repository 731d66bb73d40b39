//! Has a release's operator write custom resources, for `e2e/testdata`.

use std::path::PathBuf;

use anyhow::Context as _;
use serde_json::Value;

use super::{STORY, Stage, UNTIL_IT_SERVES, config_set, people, rollout, shell};
use crate::harness::console::Console;
use crate::harness::kubernetes::Kubernetes;

/// Runs only the release in `binaries`, and returns its custom resources while a rollout is in progress.
pub fn record_resources(console: &Console, kubernetes: &Kubernetes, binaries: PathBuf) -> anyhow::Result<Vec<Value>> {
    let mut stage = Stage::new(console, kubernetes)?;
    shell::link_plugin(kubernetes, &binaries.join("kubectl-confman"))?;
    stage.use_release(binaries)?;
    stage.play(&STORY[..UNTIL_IT_SERVES])?;
    config_set::publish(&mut stage)?;
    people::ask(&mut stage)?;
    rollout::crash_the_canary(&mut stage)?;
    rollout::start(&stage)?;
    let kinds = "confignamespaces,configsets,publishrequests,confmanclusters";
    let list: Value = serde_json::from_str(&stage.kubectl.quiet(&["get", kinds, "-o", "json"])?)?;
    list["items"].as_array().cloned().context("kubectl printed no list")
}
