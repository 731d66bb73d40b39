//! Loads the Kubernetes client configuration for the operator and admission.

use anyhow::Context as _;
use http::HeaderValue;
use http::header::USER_AGENT;
use kube::Config;

/// `User-Agent` that identifies this binary in the API server's audit log; kube sends none by default.
const OPERATOR_USER_AGENT: &str = concat!("confman-operator/", env!("CARGO_PKG_VERSION"));

pub(crate) async fn load() -> anyhow::Result<Config> {
    let mut config = Config::infer().await.context("find the Kubernetes API server")?;
    config
        .headers
        .push((USER_AGENT, HeaderValue::from_static(OPERATOR_USER_AGENT)));
    Ok(config)
}
