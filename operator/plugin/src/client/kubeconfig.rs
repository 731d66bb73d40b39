//! Turns a context of the kubeconfig into a client configuration. `Config::from_kubeconfig` would do the same, but it applies
//! its own [proxy rules](crate::client::proxy) and fails on a `NO_PROXY` that it cannot parse.

use std::error::Error;
use std::path::Path;

use kube::Config;
use kube::config::{ExecAuthCluster, Kubeconfig, KubeconfigError};
use tokio_rustls::rustls::pki_types::CertificateDer;
use tokio_rustls::rustls::pki_types::pem::PemObject as _;

use crate::client::proxy::{self, Proxies};

type ConfigResult = Result<Config, Box<dyn Error + Send + Sync>>;

/// Loads the client configuration of `context` from the kubeconfig `file`. Either argument defaults as in kubectl.
pub(crate) fn load(file: Option<&Path>, context: Option<&str>) -> ConfigResult {
    let kubeconfig = file.map_or_else(Kubeconfig::read, Kubeconfig::read_from);
    let current = kubeconfig
        .as_ref()
        .ok()
        .and_then(|found| found.current_context.as_deref());
    // Without a kubeconfig, use the pod's ServiceAccount.
    if current.is_none_or(str::is_empty)
        && file.is_none()
        && context.is_none()
        && let Ok(config) = Config::incluster()
    {
        return with_proxy(config, None);
    }
    config_for_context(&kubeconfig?, context)
}

pub(crate) fn current_context(file: Option<&Path>) -> Option<String> {
    let kubeconfig = file.map_or_else(Kubeconfig::read, Kubeconfig::read_from);
    kubeconfig.ok()?.current_context
}

fn config_for_context(kubeconfig: &Kubeconfig, name: Option<&str>) -> ConfigResult {
    let name = name.or(kubeconfig.current_context.as_deref());
    let name = name.ok_or(KubeconfigError::CurrentContextNotSet)?;
    let context = kubeconfig.contexts.iter().find(|named| named.name == name);
    let context = context.and_then(|named| named.context.as_ref());
    let context = context.ok_or_else(|| KubeconfigError::LoadContext(name.to_owned()))?;
    let cluster = kubeconfig.clusters.iter().find(|named| named.name == context.cluster);
    let cluster = cluster.and_then(|named| named.cluster.as_ref());
    let cluster = cluster.ok_or_else(|| KubeconfigError::LoadClusterOfContext(context.cluster.clone()))?;
    let server = cluster.server.as_ref().ok_or(KubeconfigError::MissingClusterUrl)?;
    let mut config = Config::new(server.parse().map_err(KubeconfigError::ParseClusterUrl)?);
    if let Some(namespace) = &context.namespace {
        config.default_namespace.clone_from(namespace);
    }
    // This conversion reads the CA, whether inline or in a file.
    let resolved = ExecAuthCluster::try_from(cluster)?;
    if let Some(pem) = &resolved.certificate_authority_data {
        let certificates = CertificateDer::pem_slice_iter(pem).map(|found| found.map(|der| der.to_vec()));
        let certificates = certificates.collect::<Result<_, _>>();
        config.root_cert =
            Some(certificates.map_err(|error| format!("the certificate authority is invalid: {error}"))?);
    }
    config.accept_invalid_certs = cluster.insecure_skip_tls_verify.unwrap_or_default();
    config.disable_compression = cluster.disable_compression.unwrap_or_default();
    config.tls_server_name.clone_from(&cluster.tls_server_name);
    let mut users = kubeconfig.auth_infos.iter();
    let user = users.find(|named| Some(&named.name) == context.user.as_ref());
    config.auth_info = user.and_then(|named| named.auth_info.clone()).unwrap_or_default();
    if let Some(exec) = config.auth_info.exec.as_mut().filter(|exec| exec.provide_cluster_info) {
        exec.cluster = Some(resolved);
    }
    with_proxy(config, cluster.proxy_url.as_deref().filter(|url| !url.is_empty()))
}

/// Sets the proxy of `config`: the kubeconfig's `proxy_url` if there is one, even for hosts in `NO_PROXY`; otherwise
/// the one from the environment.
fn with_proxy(mut config: Config, proxy_url: Option<&str>) -> ConfigResult {
    let proxies = Proxies::from_env();
    let setting = proxy_url.or_else(|| proxies.for_server(&config.cluster_url));
    config.proxy_url = setting.map(proxy::parse).transpose()?;
    Ok(config)
}
