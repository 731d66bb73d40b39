//! The nodes of a cluster, which know values, versions and the audit trail: reached through a port that is forwarded to one
//! of their pods, as `kubectl port-forward` does it.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::time::Duration;

use confman_api::causes::with_causes;
use confman_api::client::{Client, ClientError, ClientOptions, Credential};
use confman_api::listing::{Page, Paging};
use confman_crds::{ClusterRef, ConfmanCluster};
use k8s_openapi::api::core::v1::Pod;
use kube::api::ListParams;
use kube::{Api, ResourceExt as _};
use tokio::io::copy_bidirectional;
use tokio::net::TcpListener;
use tokio_rustls::rustls::pki_types::ServerName;

use crate::connection::Connection;
use crate::credential;
use crate::failure::{Failure, Kind, kubernetes};
use crate::forwarded;
use crate::suggested::KUBECTL_CONFMAN;

/// Port of a pod where nodes answer.
const PORT: u16 = 8080;
/// Nodes themselves wait up to 10 s for a commit.
const TIMEOUT: Duration = Duration::from_secs(20);

/// Nodes that can be asked.
pub(crate) struct Nodes {
    pub(crate) client: Client,
    cluster: String,
    credential: Credential,
}

impl Nodes {
    /// Nodes of this cluster, or of the only one.
    pub(crate) async fn of(connection: &Connection, cluster: Option<&ClusterRef>) -> Result<Self, Failure> {
        let cluster = connection.cluster(cluster).await?;
        Self::of_cluster(connection, &cluster).await
    }

    /// Nodes of this cluster.
    pub(crate) async fn of_cluster(connection: &Connection, cluster: &ConfmanCluster) -> Result<Self, Failure> {
        let options = &connection.options;
        let endpoints = if options.url.is_empty() {
            vec![format!("http://{}", forward(connection, cluster).await?)]
        } else {
            options.url.clone()
        };
        let ca_pem = options.ca_file.as_ref().map(|file| {
            let unreadable = |error| Kind::Usage.because(format!("--ca-file {}: {error}", file.display()));
            std::fs::read(file).map_err(unreadable)
        });
        let credential = credential::find(connection, cluster).await;
        let options = ClientOptions {
            endpoints,
            credential: credential.clone(),
            ca_pem: ca_pem.transpose()?,
            timeout: TIMEOUT,
        };
        let unusable = |error| Kind::Usage.because(format!("cannot ask the nodes: {}", with_causes(&error)));
        Ok(Self {
            client: Client::new(&options).map_err(unusable)?,
            cluster: cluster.name_any(),
            credential,
        })
    }

    /// What an error means that came while the nodes were asked to do `what`.
    pub(crate) fn failure(&self, what: &str, error: &ClientError) -> Failure {
        let status = error.problem().map(|problem| problem.status);
        let said = error
            .problem()
            .map_or_else(|| error.to_string(), |problem| problem.detail.clone());
        match status {
            Some(401) => Kind::Refused.because(format!("cannot {what}: {}", self.unknown(&said))),
            Some(404) => Kind::NotFound.because(format!(
                "cannot {what}: {said}.\nIt does not exist, or you hold no role there: what one may not read is answered as if it \
                 were not there"
            )),
            Some(400..=499) => Kind::Refused.because(format!("cannot {what}: {said}")),
            Some(_) | None => Kind::Fault.because(format!(
                "cannot {what}: {said}.\n`{KUBECTL_CONFMAN} status` says how the cluster does"
            )),
        }
    }

    /// What to do when the nodes do not know the caller.
    fn unknown(&self, said: &str) -> String {
        let cluster = &self.cluster;
        match self.credential {
            Credential::Anonymous => format!(
                "the nodes of {cluster} do not know you. Kubernetes vouches for your requests and reviews, not for reading values. \
                 Use one of these:\n  \
                 export CONFMAN_API_KEY=confman_…   an API key, which an admin of the config namespace issues\n  \
                 export CONFMAN_TOKEN=$(kubectl create token ACCOUNT --audience confman)   the token of a ServiceAccount\n  \
                 a kubeconfig whose user logs in with a token of an issuer that spec.identity of the ConfmanCluster names"
            ),
            Credential::ApiKey(_) => format!(
                "the nodes of {cluster} refuse the API key of --api-key or CONFMAN_API_KEY: {said}.\nIt may have been revoked, or \
                 be of another cluster"
            ),
            Credential::Token(_) => format!(
                "the nodes of {cluster} refuse the token: {said}.\nIt may have ended, or be for another audience; `kubectl confman` \
                 takes another one in CONFMAN_TOKEN"
            ),
        }
    }
}

/// Every item of a list that comes in pages.
pub(crate) async fn all<T>(
    mut page: impl AsyncFnMut(Paging) -> Result<Page<T>, ClientError>,
) -> Result<Vec<T>, ClientError> {
    let mut items = Vec::new();
    let mut next = Some(Paging::default());
    while let Some(paging) = next {
        let found = page(paging).await?;
        next = found.next_page();
        items.extend(found.items);
    }
    Ok(items)
}

/// Opens a port on the loopback that leads to a node, for as long as this program runs. It is plain HTTP here, whatever the node
/// speaks.
async fn forward(connection: &Connection, cluster: &ConfmanCluster) -> Result<SocketAddr, Failure> {
    let pods = Api::<Pod>::namespaced(connection.client.clone(), &cluster.namespace().unwrap_or_default());
    let pod = ready_pod(&pods, cluster).await?;
    let what = format!("forward a port to pod {pod}");
    // The first connection is made at once: it says whether one may.
    let first = pods.portforward(&pod, &[PORT]).await;
    let mut opened = Some(first.map_err(|error| kubernetes(&what, &error))?);
    let unable = |error| Kind::Fault.because(format!("cannot open a port on the loopback: {error}"));
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.map_err(unable)?;
    let address = listener.local_addr().map_err(unable)?;
    let unusable = |error| Kind::Fault.because(format!("cannot set up TLS: {error}"));
    let tls = cluster.spec.tls.as_ref().map(|_| forwarded::connector());
    let tls = tls.transpose().map_err(unusable)?;
    tokio::spawn(async move {
        while let Ok((mut here, _)) = listener.accept().await {
            let forwarder = match opened.take() {
                Some(forwarder) => Ok(forwarder),
                None => pods.portforward(&pod, &[PORT]).await,
            };
            // Where that fails, the connection ends unanswered, and the caller is told so.
            let Some(mut there) = forwarder.ok().and_then(|mut forwarder| forwarder.take_stream(PORT)) else {
                continue;
            };
            let tls = tls.clone();
            tokio::spawn(async move {
                let Some(tls) = tls else {
                    return copy_bidirectional(&mut here, &mut there).await;
                };
                let node = ServerName::from(IpAddr::from(Ipv4Addr::LOCALHOST));
                copy_bidirectional(&mut here, &mut tls.connect(node, there).await?).await
            });
        }
    });
    Ok(address)
}

/// A pod that serves; the leader's if it does, which has seen everything.
async fn ready_pod(pods: &Api<Pod>, cluster: &ConfmanCluster) -> Result<String, Failure> {
    let name = cluster.name_any();
    let of_cluster = format!("app.kubernetes.io/name=confman,app.kubernetes.io/instance={name}");
    let found = pods.list(&ListParams::default().labels(&of_cluster)).await;
    let found = found.map_err(|error| kubernetes(&format!("find the pods of {name}"), &error))?;
    let ready = found.items.iter().filter(|pod| is_ready(pod)).map(Pod::name_any);
    let leader = cluster.status.as_ref().and_then(|status| status.leader.clone());
    ready.max_by_key(|pod| Some(pod) == leader.as_ref()).ok_or_else(|| {
        Kind::Fault.because(format!(
            "no node of {name} is ready: `{KUBECTL_CONFMAN} status` says how the cluster does"
        ))
    })
}

fn is_ready(pod: &Pod) -> bool {
    let mut conditions = pod.status.iter().flat_map(|status| status.conditions.iter().flatten());
    conditions.any(|condition| condition.type_ == "Ready" && condition.status == "True")
}
