//! Certificates that change while the node runs: their files are read again every few seconds, and each handshake uses what
//! they held last. Connections that are open stay open.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use confman_core::ids::ClusterId;
use rustls::{ClientConfig, ServerConfig};
use tokio::time::MissedTickBehavior;
use tokio_util::sync::CancellationToken;

use super::files::{Material, TlsFolder};
use super::{NodeTls, TlsError, public_server};
use crate::auth::certificates::PeopleCa;
use crate::telemetry::metrics::Metrics;

/// A mounted Secret changes a minute after it was written; looking more often than this gains nothing.
const LOOK_AGAIN: Duration = Duration::from_secs(5);

/// What the next handshake uses.
pub type Live<T> = Arc<ArcSwap<T>>;

/// The node's own certificate, as every side of its connections uses it.
pub struct NodeCertificate {
    folder: TlsFolder,
    cluster_id: ClusterId,
    seen: Material,
    /// Towards peers.
    pub peer_client: Live<ClientConfig>,
    /// The port for peers.
    pub peer_server: Live<ServerConfig>,
    /// The port for the courier.
    pub internal_server: Live<ServerConfig>,
}

impl NodeCertificate {
    /// Reads it.
    ///
    /// # Errors
    /// A file is missing or no PEM, or the certificate is not that of a node of the cluster.
    pub fn load(folder: TlsFolder, cluster_id: ClusterId) -> Result<Self, TlsError> {
        let seen = Material::read(&folder)?;
        let tls = NodeTls::new(&seen, &cluster_id)?;
        Ok(Self {
            peer_client: live(tls.peer_client()?),
            peer_server: live(tls.peer_server()?),
            internal_server: live(tls.internal_server()?),
            folder,
            cluster_id,
            seen,
        })
    }

    /// Takes up what changes, until `stop`. What cannot be used is logged, and the last certificate stays in use.
    pub async fn follow(self, metrics: Metrics, stop: CancellationToken) {
        let take_up = move |material: &Material| {
            let tls = NodeTls::new(material, &self.cluster_id)?;
            let (client, peer, internal) = (tls.peer_client()?, tls.peer_server()?, tls.internal_server()?);
            self.peer_client.store(client);
            self.peer_server.store(peer);
            self.internal_server.store(internal);
            Ok(())
        };
        let read = move || Material::read(&self.folder);
        follow(read, self.seen, take_up, (metrics, "peer"), stop).await;
    }
}

/// The certificate of the clients' port.
pub struct PublicCertificate {
    folder: PathBuf,
    people: Arc<PeopleCa>,
    seen: Material,
    /// The port.
    pub server: Live<ServerConfig>,
}

impl PublicCertificate {
    /// Reads `tls.crt` and `tls.key` in `folder`; clients may show a certificate of a CA of `people`.
    ///
    /// # Errors
    /// A file is missing or no PEM, or the two do not belong together.
    pub fn load(folder: PathBuf, people: Arc<PeopleCa>) -> Result<Self, TlsError> {
        let seen = Material::read_pair(&folder, "tls")?;
        let server = live(public_server(&seen, Arc::clone(&people))?);
        Ok(Self {
            folder,
            people,
            seen,
            server,
        })
    }

    /// Takes up what changes, until `stop`.
    pub async fn follow(self, metrics: Metrics, stop: CancellationToken) {
        let take_up = move |material: &Material| {
            self.server.store(public_server(material, Arc::clone(&self.people))?);
            Ok(())
        };
        let read = move || Material::read_pair(&self.folder, "tls");
        follow(read, self.seen, take_up, (metrics, "http"), stop).await;
    }
}

fn live<T>(now: Arc<T>) -> Live<T> {
    Arc::new(ArcSwap::new(now))
}

/// Reads again and again, and hands over what is not as it was `seen`. The metrics tell how long what is shown at `port` is valid.
async fn follow(
    read: impl Fn() -> Result<Material, TlsError> + Clone + Send + 'static,
    mut seen: Material,
    take_up: impl Fn(&Material) -> Result<(), TlsError>,
    (metrics, port): (Metrics, &'static str),
    stop: CancellationToken,
) {
    let tell = |shown: &Material| {
        if let Some(validity) = shown.validity() {
            metrics.certificate(port, &validity);
        }
    };
    tell(&seen);
    let mut ticks = tokio::time::interval(LOOK_AGAIN);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Skip);
    while stop.run_until_cancelled(ticks.tick()).await.is_some() {
        let Ok(found) = tokio::task::spawn_blocking(read.clone()).await else {
            return;
        };
        // The files of a folder that is just being replaced may not belong together; the next look finds them whole.
        let taken = found.and_then(|found| {
            if found != seen {
                take_up(&found)?;
                tell(&found);
                let ends_at = found.validity().map(|validity| validity.end.to_string());
                tracing::info!(ends_at, "a new certificate is in use");
                seen = found;
            }
            Ok(())
        });
        if let Err(error) = taken {
            let error = anyhow::Error::from(error);
            tracing::warn!("a certificate cannot be renewed, the last one stays in use: {error:#}");
        }
    }
}

#[cfg(test)]
mod tests {
    use rcgen::{CertificateParams, KeyPair, date_time_ymd};

    use super::*;

    #[tokio::test]
    async fn the_metrics_say_when_the_certificate_ends_that_clients_see() {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let mut params = CertificateParams::new(["demo".to_owned()]).expect("a name");
        params.not_after = date_time_ymd(2030, 1, 1);
        let key = KeyPair::generate().expect("a key can be made");
        let certificate = params.self_signed(&key).expect("it can sign itself");
        std::fs::write(folder.path().join("tls.crt"), certificate.pem()).expect("the file can be written");
        std::fs::write(folder.path().join("tls.key"), key.serialize_pem()).expect("the file can be written");
        let shown = PublicCertificate::load(folder.path().to_owned(), Arc::default()).expect("it can be used");
        let (metrics, stop) = (Metrics::default(), CancellationToken::new());
        stop.cancel();
        shown.follow(metrics.clone(), stop).await;
        let text = metrics.counted();
        let expected = "confman_tls_certificate_end_timestamp_seconds{port=\"http\"} 1893456000\n";
        assert!(text.contains(expected), "{text}");
    }
}
