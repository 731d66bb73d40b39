//! The Prometheus that the cases share. It runs as a pod, because pods cannot reach the host.

use std::fmt::Write as _;
use std::sync::{PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};

use anyhow::Context as _;
use jiff::Timestamp;
use serde_json::{Value, json};

use crate::harness::prometheus;
use crate::story::{CLUSTER, DemoContext, NAMESPACE};

const IMAGE: &str = "localhost/prometheus:dev";
const MANIFEST: &str = "e2e/src/story/rollout_cases/prometheus.yaml";

pub(super) struct Prometheus<'a> {
    demo: &'a DemoContext<'a>,
    /// A cluster has one Prometheus, so the case that stops it must not overlap with those that query it.
    users: RwLock<()>,
}

impl<'a> Prometheus<'a> {
    pub(super) fn new(demo: &'a DemoContext<'a>) -> Self {
        Self {
            demo,
            users: RwLock::new(()),
        }
    }

    pub(super) fn install(&self) -> anyhow::Result<()> {
        let demo = self.demo;
        demo.kubernetes
            .load_image(demo.console, IMAGE, &prometheus::binary()?)?;
        demo.apply(MANIFEST)?;
        let patch = json!({"spec": {"prometheus": {"url": format!("http://prometheus.{NAMESPACE}:9090")}}});
        demo.patch_cluster(&patch.to_string())?;
        demo.await_condition("confmancluster", CLUSTER, "Ready")?;
        demo.await_condition("deployment", "prometheus", "Available").map(drop)
    }

    /// Keeps other cases from stopping Prometheus while the guard lives.
    pub(super) fn lock_shared(&self) -> RwLockReadGuard<'_, ()> {
        self.users.read().unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits until no other case uses Prometheus, and excludes them while the guard lives.
    pub(super) fn lock_exclusive(&self) -> RwLockWriteGuard<'_, ()> {
        self.users.write().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn stop(&self) -> anyhow::Result<()> {
        let kubectl = &self.demo.kubectl;
        kubectl.run_silently(&["scale", "deployment", "prometheus", "--replicas=0"])?;
        kubectl.run_silently(&["delete", "pods", "-l", "app=prometheus", "--ignore-not-found"])?;
        Ok(())
    }

    pub(super) fn start(&self) -> anyhow::Result<()> {
        let kubectl = &self.demo.kubectl;
        kubectl.run_silently(&["scale", "deployment", "prometheus", "--replicas=1"])?;
        kubectl.run_silently(&["rollout", "status", "deployment", "prometheus", "--timeout=5m"])?;
        Ok(())
    }

    /// The first second, from `since` on, at which `query` has a result.
    pub(super) fn first_result(&self, query: &str, since: Timestamp) -> anyhow::Result<Option<Timestamp>> {
        let path = format!(
            "/api/v1/namespaces/{NAMESPACE}/services/prometheus:9090/proxy/api/v1/query_range?query={}&start={}&end={}&step=1",
            percent_encode(query),
            since.as_second(),
            Timestamp::now().as_second()
        );
        let response = self.demo.kubectl.run_silently(&["get", "--raw", &path])?;
        let response: Value = serde_json::from_str(&response).context("parse the response of Prometheus")?;
        let first = response.pointer("/data/result/0/values/0/0").and_then(Value::as_i64);
        Ok(first.map(Timestamp::from_second).transpose()?)
    }
}

fn percent_encode(text: &str) -> String {
    text.bytes().fold(String::new(), |mut encoded, byte| {
        let _ = write!(encoded, "%{byte:02X}");
        encoded
    })
}
