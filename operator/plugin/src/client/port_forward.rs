//! An open port-forward to a node, and TLS for the connections through it. The API server already guarantees that a
//! connection ends at the pod's loopback interface, so any certificate is accepted and users do not need the cluster's
//! CA to read a value.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::Arc;

use confman_crds::ConfmanCluster;
use futures::future::try_join;
use k8s_openapi::api::core::v1::Pod;
use kube::{Api, Client, ResourceExt as _};
use tokio::io::{DuplexStream, copy_bidirectional};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::AbortHandle;
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use tokio_rustls::rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature};
use tokio_rustls::rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use tokio_rustls::rustls::{ClientConfig, DigitallySignedStruct, Error, SignatureScheme};

use crate::failure::{Failure, FailureKind, kube_failure};
use crate::output::suggestion::KUBECTL_CONFMAN;

const NODE_HTTP_PORT: u16 = 8080;

/// A loopback port that leads to a node of one cluster, in clear text even if the node uses TLS. Each connection goes
/// to a pod that is ready then, so the port outlives a restart. It closes when this is dropped.
pub(crate) struct PortForward {
    pub(crate) address: SocketAddr,
    /// The task that accepts connections.
    task: AbortHandle,
}

impl PortForward {
    pub(crate) async fn start(client: Client, cluster: &ConfmanCluster) -> Result<Self, Failure> {
        let pods = NodePods::of(client, cluster);
        // Open the first connection now, so that an RBAC error is reported immediately.
        let first = Box::pin(pods.open_tunnel()).await?;

        let listen_error = |error: std::io::Error| {
            FailureKind::Runtime.with_message(format!("cannot open a port on the loopback: {error}"))
        };
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await;
        let listener = listener.map_err(listen_error)?;
        let address = listener.local_addr().map_err(listen_error)?;
        let tls = tls_connector();
        let tls = tls.map_err(|error| FailureKind::Runtime.with_message(format!("cannot set up TLS: {error}")))?;

        let task = tokio::spawn(accept_connections(listener, pods, first, tls)).abort_handle();
        Ok(Self { address, task })
    }
}

impl Drop for PortForward {
    fn drop(&mut self) {
        self.task.abort();
    }
}

async fn accept_connections(listener: TcpListener, pods: NodePods, first: Tunnel, tls: TlsConnector) {
    let mut unused = Some(first);
    while let Ok((local, _)) = listener.accept().await {
        let tunnel = match unused.take() {
            Some(tunnel) => Ok(tunnel),
            None => Box::pin(pods.open_tunnel()).await,
        };
        // On failure the local connection is closed, and the HTTP client reports the error.
        if let Ok(tunnel) = tunnel {
            tokio::spawn(tunnel.carry(local, tls.clone()));
        }
    }
}

/// A connection to a node's HTTP port, through the API server.
struct Tunnel {
    stream: DuplexStream,
    has_tls: bool,
}

impl Tunnel {
    async fn carry(mut self, mut local: TcpStream, tls: TlsConnector) -> std::io::Result<(u64, u64)> {
        local.set_nodelay(true)?;
        if !self.has_tls {
            return copy_bidirectional(&mut local, &mut self.stream).await;
        }
        let name = ServerName::from(IpAddr::from(Ipv4Addr::LOCALHOST));
        let mut remote = tls.connect(name, self.stream).await?;
        copy_bidirectional(&mut local, &mut remote).await
    }
}

/// The pods of a cluster. They are read by name, because RBAC may allow only those names.
struct NodePods {
    api: Api<Pod>,
    cluster: String,
    /// The leader is first, since it has the latest state.
    names: Vec<String>,
}

impl NodePods {
    fn of(client: Client, cluster: &ConfmanCluster) -> Self {
        let name = cluster.name_any();
        let leader = cluster.status.as_ref().and_then(|status| status.leader.as_ref());
        let mut names: Vec<String> = (0..cluster.spec.replicas)
            .map(|ordinal| format!("{name}-{ordinal}"))
            .collect();
        names.sort_by_key(|pod| Some(pod) != leader);
        Self {
            api: Api::namespaced(client, &cluster.namespace().unwrap_or_default()),
            cluster: name,
            names,
        }
    }

    /// Connects to the first pod that is a ready node. Nothing is sent to a pod before that is known.
    async fn open_tunnel(&self) -> Result<Tunnel, Failure> {
        for name in &self.names {
            let forward = async { Ok::<_, Unusable>(self.api.portforward(name, &[NODE_HTTP_PORT]).await) };
            let (has_tls, forwarder) = match try_join(Box::pin(self.check_pod(name)), Box::pin(forward)).await {
                Ok(both) => both,
                Err(Unusable::NotReady) => continue,
                Err(Unusable::Unreadable(failure)) => return Err(failure),
            };
            let what = format!("forward a port to pod {name}");
            let mut forwarder = forwarder.map_err(|error| kube_failure(&what, &error))?;
            let stream = forwarder.take_stream(NODE_HTTP_PORT);
            let stream = stream.ok_or_else(|| FailureKind::Runtime.with_message(format!("cannot {what}")))?;
            return Ok(Tunnel { stream, has_tls });
        }
        Err(FailureKind::Runtime.with_message(format!(
            "no node of {} is ready: `{KUBECTL_CONFMAN} status` shows the cluster's health",
            self.cluster
        )))
    }

    /// Fails unless pod `name` is a ready node. Returns whether it uses TLS.
    async fn check_pod(&self, name: &str) -> Result<bool, Unusable> {
        match self.api.get_opt(name).await {
            Ok(Some(pod)) if is_node_of(&pod, &self.cluster) && is_ready(&pod) => Ok(uses_tls(&pod)),
            Ok(_) => Err(Unusable::NotReady),
            Err(error) => {
                let what = format!("find the pods of {}", self.cluster);
                Err(Unusable::Unreadable(kube_failure(&what, &error)))
            }
        }
    }
}

enum Unusable {
    /// The pod is missing, is not ready, or is no node of the cluster.
    NotReady,
    Unreadable(Failure),
}

/// Whether the pod serves TLS on [`NODE_HTTP_PORT`]. The cluster's spec does not tell while a change rolls out.
fn uses_tls(pod: &Pod) -> bool {
    let containers = pod.spec.iter().flat_map(|spec| &spec.containers);
    let mut variables = containers.flat_map(|container| container.env.iter().flatten());
    variables.any(|variable| variable.name == "CONFMAN_HTTP_TLS_DIR")
}

fn is_node_of(pod: &Pod, cluster: &str) -> bool {
    let label = |name: &str| pod.labels().get(name).map(String::as_str);
    label("app.kubernetes.io/name") == Some("confman") && label("app.kubernetes.io/instance") == Some(cluster)
}

fn is_ready(pod: &Pod) -> bool {
    let mut conditions = pod.status.iter().flat_map(|status| status.conditions.iter().flatten());
    conditions.any(|condition| condition.type_ == "Ready" && condition.status == "True")
}

/// Returns a connector that accepts any certificate. Use it only through a port-forward.
fn tls_connector() -> Result<TlsConnector, Error> {
    let provider = Arc::new(confman_api::client::crypto_provider());
    let verifier = PortForwardVerifier(provider.signature_verification_algorithms);
    let mut config = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier))
        .with_no_client_auth();
    config.alpn_protocols = vec![b"h2".to_vec()];
    Ok(TlsConnector::from(Arc::new(config)))
}

/// Accepts any certificate, but still verifies that the server holds its private key.
#[derive(Debug)]
struct PortForwardVerifier(WebPkiSupportedAlgorithms);

impl ServerCertVerifier for PortForwardVerifier {
    fn verify_server_cert(
        &self,
        _end_entity: &CertificateDer<'_>,
        _intermediates: &[CertificateDer<'_>],
        _server_name: &ServerName<'_>,
        _ocsp_response: &[u8],
        _now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls12_signature(message, certificate, signature, &self.0)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(message, certificate, signature, &self.0)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.0.supported_schemes()
    }
}
