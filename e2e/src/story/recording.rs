//! Runs a release's operator to record the custom resources that it writes, for `e2e/testdata`.

use std::path::PathBuf;

use anyhow::Context as _;
use serde_json::Value;

use super::{DEMO_STEPS, DemoContext, SETUP_STEPS, config_set, people, rollout, shell};
use crate::harness::console::Console;
use crate::harness::kubernetes::Kubernetes;

/// Runs only the release in `binaries`, and returns its custom resources while a change bakes and another is queued.
pub fn record_resources(console: &Console, kubernetes: &Kubernetes, binaries: PathBuf) -> anyhow::Result<Vec<Value>> {
    let mut demo = DemoContext::new(console, kubernetes)?;
    shell::link_plugin(kubernetes, &binaries.join("kubectl-confman"))?;
    demo.use_release(binaries)?;
    demo.run_steps(&DEMO_STEPS[..SETUP_STEPS])?;
    config_set::publish(&mut demo)?;
    people::submit(&mut demo)?;
    rollout::crash_canary(&mut demo)?;
    rollout::start_long_bake(&demo)?;
    rollout::queue_change(&demo)?;
    let kinds = "confignamespaces,configsets,publishrequests,confmanclusters";
    let list: Value = serde_json::from_str(&demo.kubectl.run_silently(&["get", kinds, "-o", "json"])?)?;
    list["items"].as_array().cloned().context("kubectl printed no list")
}
