//! Tests mutual TLS on the peer and internal ports, and re-authentication of forwarded writes.

use std::sync::Arc;

use confman_api::problem::ProblemType;
use confman_core::access::Role;
use confman_launcher::certificates::Leaf;
use confman_node::auth::api_keys::{api_key_digest, generate};
use confman_node::net::tls::CertificateRole;
use rustls::pki_types::ServerName;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;

use crate::approval::workflow::APPS;
use crate::harness::certificates::{TestCa, tls_client};
use crate::harness::cluster::{Cluster, INTERNAL_PORT, PEER_PORT, Settings};

/// Whether the node on `port` accepts `identity`. Sends a request, since a TLS 1.3 client learns only after the
/// handshake whether its certificate was accepted (RFC 8446, section 4.4.2.4).
pub(crate) async fn is_accepted(cluster: &Cluster, port: u16, identity: Option<&Leaf>) -> bool {
    let stream = TcpStream::connect(cluster.address(0, port))
        .await
        .expect("the port is open");
    let name = ServerName::from(cluster.ip(0));
    let connector = TlsConnector::from(Arc::new(tls_client(Some(&cluster.authority), identity)));
    let Ok(mut stream) = connector.connect(name, stream).await else {
        return false;
    };
    let request = b"GET / HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n";
    let mut response = [0; 16];
    stream.write_all(request).await.is_ok() && stream.read(&mut response).await.is_ok_and(|length| length > 0)
}

#[tokio::test(flavor = "multi_thread")]
async fn each_port_accepts_only_its_certificate_kind() {
    let cluster = Cluster::running(Settings::nodes(1)).await;
    let other = Cluster::prepare(Settings::nodes(1));
    let own = &cluster.authority;
    let node = own.issue(CertificateRole::Node, &cluster.id, cluster.ip(0));
    let operator = own.issue(CertificateRole::Operator, &cluster.id, cluster.ip(0));
    let stranger = TestCa::new();
    for (port, own_kind, other_kind) in [(INTERNAL_PORT, &operator, &node), (PEER_PORT, &node, &operator)] {
        assert!(is_accepted(&cluster, port, Some(own_kind)).await, "port {port}");
        assert!(!is_accepted(&cluster, port, Some(other_kind)).await, "port {port}");
        assert!(!is_accepted(&cluster, port, None).await, "port {port}");
        for holder in [CertificateRole::Operator, CertificateRole::Node] {
            for (what, issuer, id) in [("CA", &stranger, &cluster.id), ("cluster", own, &other.id)] {
                let foreign = issuer.issue(holder, id, cluster.ip(0));
                let accepted = is_accepted(&cluster, port, Some(&foreign)).await;
                assert!(!accepted, "{holder:?} of another {what} at {port}");
            }
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn certificate_for_another_cluster_fails_at_startup() {
    let mut cluster = Cluster::prepare(Settings::nodes(1));
    let other = Cluster::prepare(Settings::nodes(1));
    let foreign = cluster.authority.issue(CertificateRole::Node, &other.id, cluster.ip(0));
    cluster.authority.write(&foreign, &cluster.path("tls-0"));
    cluster.start_node(0);
    let status = cluster.process(0).wait_exit().await;
    assert_eq!(status.code(), Some(1));
}

#[tokio::test(flavor = "multi_thread")]
async fn leader_reauthenticates_forwarded_writes() {
    let mut cluster = Cluster::prepare(Settings::nodes(3).direct_writes());
    let key_dirs: Vec<_> = (0..3).map(|index| cluster.private_api_keys_dir(index)).collect();
    for index in 0..3 {
        cluster.start_node(index);
    }
    cluster.bootstrap(&cluster.bootstrap_request()).await;
    let roles = [(Role::Publisher, "key:reader"), (Role::Publisher, "key:late")];
    let index = cluster.declare(APPS, "/apps", &roles).await;
    let (leader, follower) = (cluster.leader().await, cluster.follower().await);
    cluster.wait_applied(follower, index).await;

    let late = generate("test").expect("a random key");
    let install_key = |node: u8| {
        std::fs::write(
            key_dirs[usize::from(node)].join("late"),
            api_key_digest(&late).to_string(),
        )
    };
    install_key(follower).expect("the key can be written");
    let api = cluster.api(follower);
    let put = |key: &str| api.with_key(key).put_text("/config/apps/colour", "blue");
    api.with_key(&late).get("/whoami").retry_until(200, "").await;
    let rejected = put(&late).await.problem();
    assert_eq!(rejected.kind(), Some(ProblemType::Unauthorized), "{rejected:?}");
    assert!(rejected.detail.contains("leader"), "{}", rejected.detail);
    assert_eq!(put(&cluster.reader_key).await.status, 200);

    install_key(leader).expect("the key can be written");
    put(&late).retry_until(200, "").await;
    for node in [leader, follower] {
        assert!(!cluster.log(node).contains(&late), "a key is never logged");
    }
}
