//! Command-line options of the admission service.

use std::net::SocketAddr;
use std::path::PathBuf;

/// Options of the `admission` subcommand.
#[derive(Clone, Debug, clap::Args)]
pub struct AdmissionArgs {
    /// Kubernetes namespace of the webhook, which holds its Secrets and the ConfigMap of stamp keys.
    #[arg(long, env = "CONFMAN_NAMESPACE", default_value = "confman-system")]
    pub namespace: String,
    /// Name of the webhook's Service, for its serving certificate.
    #[arg(long, env = "CONFMAN_SERVICE", default_value = "confman-admission")]
    pub service: String,
    /// Additional host names for the certificate, for an API server that calls the webhook by URL.
    #[arg(long, env = "CONFMAN_WEBHOOK_HOSTS", value_delimiter = ',', hide = true)]
    pub further_hosts: Vec<String>,
    /// Name of the MutatingWebhookConfiguration to inject the CA bundle into.
    #[arg(long, env = "CONFMAN_WEBHOOK_CONFIGURATION", default_value = "confman-admission")]
    pub webhook_configuration: String,
    /// PEM file with the CA of the API server's client certificate. If set, admission reviews without such a
    /// certificate are rejected.
    #[arg(long, env = "CONFMAN_CLIENT_CA_FILE")]
    pub client_ca_file: Option<PathBuf>,
    /// Listen address for the API server and the operator.
    #[arg(long, env = "CONFMAN_WEBHOOK_ADDRESS", default_value = "0.0.0.0:8443")]
    pub webhook_address: SocketAddr,
    /// Listen address for health probes and metrics.
    #[arg(long, env = "CONFMAN_OBSERVE_ADDRESS", default_value = "0.0.0.0:8081")]
    pub observe_address: SocketAddr,
    /// Sign stamps even if the admission policies or the webhook are missing or altered; for tests.
    #[arg(long, env = "CONFMAN_UNGUARDED", hide = true)]
    pub unguarded: bool,
}

impl AdmissionArgs {
    pub(crate) fn certificate_hosts(&self) -> Vec<String> {
        let service = format!("{}.{}.svc", self.service, self.namespace);
        let mut hosts = vec![format!("{service}.cluster.local"), service];
        hosts.extend(self.further_hosts.iter().cloned());
        hosts
    }
}
