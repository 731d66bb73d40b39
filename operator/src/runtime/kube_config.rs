//! How the operator and admission find the API server.

use anyhow::Context as _;
use http::HeaderValue;
use http::header::USER_AGENT;
use kube::Config;

/// Names the program in the API server's audit log; kube sends none by itself.
const OPERATOR_USER_AGENT: &str = concat!("confman-operator/", env!("CARGO_PKG_VERSION"));

/// The configuration from the pod or the kubeconfig.
pub(crate) async fn infer() -> anyhow::Result<Config> {
    let mut config = Config::infer().await.context("find the Kubernetes API server")?;
    config
        .headers
        .push((USER_AGENT, HeaderValue::from_static(OPERATOR_USER_AGENT)));
    Ok(config)
}
