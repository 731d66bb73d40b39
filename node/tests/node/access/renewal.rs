//! Tests certificate renewal on running nodes, and that a certificate is valid only for its own member.

use confman_launcher::wait::eventually;
use confman_node::net::tls::{CertificateRole, NodeCertificate, TlsDirectory};
use confman_node::raft::channel::Connector;
use confman_node::raft::peers::{MemberClients, Peers};
use confman_node::raft::wire::{Frame, LocalPeer};
use confman_store::Member;
use serde_json::json;

use crate::access::trust::is_accepted;
use crate::harness::certificates::{TestCa, parameters};
use crate::harness::cluster::{Cluster, INTERNAL_PORT, PEER_PORT, Settings};
use crate::observability::metrics::scrape;
use crate::replication::membership::put;
use crate::replication::status::start_admin_cluster;

/// Issues every node a new certificate from `issuer` and waits until each has loaded it.
async fn renew(cluster: &Cluster, issuer: &TestCa, trusted: &[&TestCa]) {
    let trusted: String = trusted.iter().map(|authority| authority.certificate()).collect();
    let reload_count = |index: u8| cluster.log(index).matches("a new certificate is in use").count();
    let counts = [0, 1, 2].map(reload_count);
    for index in 0..3 {
        let identity = issuer.issue(CertificateRole::Node, &cluster.id, cluster.ip(index));
        let written = identity.write(&cluster.path(&format!("tls-{index}")), &trusted);
        written.expect("the files can be written");
    }
    for (index, before) in (0..3).zip(counts) {
        eventually(&format!("node {index} shows its new certificate"), async || {
            let now = reload_count(index);
            (now > before).then_some(()).ok_or(now)
        })
        .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn certificates_and_ca_rotate_without_restart() {
    let mut cluster = start_admin_cluster(Settings::nodes(3).direct_writes()).await;
    put(&cluster, 0, "before").await.assert_status(200);
    let next = TestCa::new();
    renew(&cluster, &cluster.authority, &[&cluster.authority, &next]).await;
    renew(&cluster, &next, &[&cluster.authority, &next]).await;
    renew(&cluster, &next, &[&next]).await;
    cluster.authority = next;
    // The restarted node trusts only the new CA and connects to nodes that started under the old one.
    let follower = cluster.follower().await;
    cluster.kill(follower);
    put(&cluster, (follower + 1) % 3, "meanwhile").await.assert_status(200);
    cluster.start_ready(follower).await;
    put(&cluster, follower, "after").await.assert_status(200);
    let path = "/config/meanwhile?consistency=linearizable";
    cluster.api(follower).get(path).await.assert_status(200);
}

#[tokio::test(flavor = "multi_thread")]
async fn expired_and_foreign_certificates_are_rejected_and_counted() {
    let cluster = Cluster::running(Settings::nodes(1)).await;
    let expired = |holder| {
        let mut parameters = parameters(holder, &cluster.id, cluster.ip(0));
        parameters.not_after = rcgen::date_time_ymd(2002, 1, 1);
        cluster.authority.sign(&parameters)
    };
    assert!(!is_accepted(&cluster, PEER_PORT, Some(&expired(CertificateRole::Node))).await);
    assert!(!is_accepted(&cluster, INTERNAL_PORT, Some(&expired(CertificateRole::Operator))).await);
    let foreign = TestCa::new().issue(CertificateRole::Node, &cluster.id, cluster.ip(0));
    assert!(!is_accepted(&cluster, PEER_PORT, Some(&foreign)).await);
    let operator = cluster
        .authority
        .issue(CertificateRole::Operator, &cluster.id, cluster.ip(0));
    assert!(!is_accepted(&cluster, PEER_PORT, Some(&operator)).await);
    let counted = [
        ("peer", "expired"),
        ("internal", "expired"),
        ("peer", "unknown-issuer"),
        ("peer", "other-holder"),
    ];
    eventually("each refusal is counted", async || {
        let page = scrape(&cluster, 0).await?;
        let is_counted = |(port, reason)| {
            let line = format!("confman_tls_refused_total{{port=\"{port}\",reason=\"{reason}\"}} 1");
            page.text.contains(&line)
        };
        counted.iter().copied().all(is_counted).then_some(()).ok_or(page.text)
    })
    .await;
}

/// Returns gRPC clients for node `to` that claim the node ID `from` and present the certificate of node `certificate`.
pub(crate) async fn peer_clients(cluster: &Cluster, from: u64, certificate: u8, to: u8) -> MemberClients {
    let dir = TlsDirectory {
        path: cluster.path(&format!("tls-{certificate}")),
        name: "tls".to_owned(),
    };
    let own = NodeCertificate::load(dir, cluster.id.clone()).expect("the certificate is there");
    let local_peer = LocalPeer {
        cluster_id: cluster.id.clone(),
        node_id: from,
    };
    let peers = Peers::new(local_peer, Connector::new(Some(own.peer_client)));
    let address = cluster.peer_address(to);
    let clients = peers.clients_for(raft_node_id(cluster, to).await, &Member { address });
    clients.expect("a usable address")
}

/// Requests node 0's report, claiming the node ID `from` with the certificate of node `certificate`.
async fn request_report(cluster: &Cluster, from: u64, certificate: u8) -> Result<(), String> {
    let mut clients = peer_clients(cluster, from, certificate, 0).await;
    let response = clients.control.report(Frame::default()).await;
    response.map(drop).map_err(|status| status.message().to_owned())
}

pub(crate) async fn raft_node_id(cluster: &Cluster, node: u8) -> u64 {
    let status = cluster.status(node).await.expect("the node answers");
    status.node_id.parse().expect("an id is a number")
}

#[tokio::test(flavor = "multi_thread")]
async fn certificate_authenticates_only_its_own_current_member() {
    let mut cluster = start_admin_cluster(Settings::nodes(3)).await;
    let (second, third) = (raft_node_id(&cluster, 1).await, raft_node_id(&cluster, 2).await);
    assert_eq!(request_report(&cluster, third, 2).await, Ok(()));
    let rejected = request_report(&cluster, second, 2)
        .await
        .expect_err("it is not that of node 1");
    assert!(rejected.contains("the certificate is not that of node"), "{rejected}");

    let body = json!({"remove": third.to_string()});
    cluster.api(0).post("/admin/membership", body).await.assert_status(200);
    cluster.kill(2);
    eventually("the removed member is refused", async || {
        match request_report(&cluster, third, 2).await {
            Err(rejected) if rejected.contains("is no member: it was removed") => Ok(()),
            other => Err(other),
        }
    })
    .await;
    assert_eq!(request_report(&cluster, second, 1).await, Ok(()));
}
