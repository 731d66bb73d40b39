//! Certificates are renewed while nodes run, and each is worth something in the hands of its own member only.

use confman_node::net::tls::{Holder, NodeCertificate, TlsFolder};
use confman_node::raft::channel::Connector;
use confman_node::raft::peers::{MemberClients, Peers};
use confman_node::raft::wire::{Frame, Speaker};
use confman_store::Member;
use serde_json::json;

use crate::certificates::Authority;
use crate::cluster::{Cluster, INTERNAL, PEER, Settings};
use crate::membership::put;
use crate::metrics::scrape;
use crate::status::running;
use crate::trust::is_let_in;
use crate::wait::eventually;

/// Gives every node a new certificate of `issuer`, and waits until each has taken it up.
async fn renew(cluster: &Cluster, issuer: &Authority, trusted: &[&Authority]) {
    let taken_up = |index: u8| cluster.log(index).matches("a new certificate is in use").count();
    for index in 0..3 {
        let before = taken_up(index);
        let identity = issuer.issue(Holder::Node, &cluster.id, cluster.ip(index));
        identity.write_trusting(&cluster.path(&format!("tls-{index}")), trusted);
        eventually(&format!("node {index} shows its new certificate"), async || {
            let now = taken_up(index);
            (now > before).then_some(()).ok_or(now)
        })
        .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn certificates_and_their_authority_are_replaced_while_the_nodes_run() {
    let mut cluster = running(Settings::nodes(3).direct_writes()).await;
    put(&cluster, 0, "before").await.assert_status(200);
    let next = Authority::new();
    renew(&cluster, &cluster.authority, &[&cluster.authority, &next]).await;
    renew(&cluster, &next, &[&cluster.authority, &next]).await;
    renew(&cluster, &next, &[&next]).await;
    cluster.authority = next;
    // Whoever comes back trusts the new authority only, and meets nodes that began under the old one.
    let follower = cluster.follower().await;
    cluster.kill(follower);
    put(&cluster, (follower + 1) % 3, "meanwhile").await.assert_status(200);
    cluster.start_ready(follower).await;
    put(&cluster, follower, "after").await.assert_status(200);
    let path = "/config/meanwhile?consistency=linearizable";
    cluster.api(follower).get(path).await.assert_status(200);
}

#[tokio::test(flavor = "multi_thread")]
async fn expired_and_foreign_certificates_are_refused_and_counted() {
    let cluster = Cluster::running(Settings::nodes(1)).await;
    let expired = |holder| {
        let past = rcgen::date_time_ymd(2002, 1, 1);
        let end = |params: &mut rcgen::CertificateParams| params.not_after = past;
        cluster.authority.issue_with(holder, &cluster.id, cluster.ip(0), end)
    };
    assert!(!is_let_in(&cluster, PEER, Some(&expired(Holder::Node))).await);
    assert!(!is_let_in(&cluster, INTERNAL, Some(&expired(Holder::Courier))).await);
    let foreign = Authority::new().issue(Holder::Node, &cluster.id, cluster.ip(0));
    assert!(!is_let_in(&cluster, PEER, Some(&foreign)).await);
    let courier = cluster.authority.issue(Holder::Courier, &cluster.id, cluster.ip(0));
    assert!(!is_let_in(&cluster, PEER, Some(&courier)).await);
    let counted = [
        ("peer", "expired"),
        ("internal", "expired"),
        ("peer", "unknown-issuer"),
        ("peer", "other-holder"),
    ];
    eventually("each refusal is counted", async || {
        let page = scrape(&cluster, 0).await?;
        let is_there = |(port, reason)| {
            let line = format!("confman_tls_refused_total{{port=\"{port}\",reason=\"{reason}\"}} 1");
            page.text.contains(&line)
        };
        counted.iter().copied().all(is_there).then_some(()).ok_or(page.text)
    })
    .await;
}

/// Connections to the node `to`, as the node `from` with the certificate of node `certificate`.
pub(crate) async fn connections(cluster: &Cluster, from: u64, certificate: u8, to: u8) -> MemberClients {
    let folder = TlsFolder {
        path: cluster.path(&format!("tls-{certificate}")),
        name: "tls".to_owned(),
    };
    let own = NodeCertificate::load(folder, cluster.id.clone()).expect("the certificate is there");
    let speaker = Speaker {
        cluster_id: cluster.id.clone(),
        node_id: from,
    };
    let peers = Peers::new(speaker, Connector::new(Some(own.peer_client)));
    let address = cluster.peer_address(to);
    let clients = peers.member(id(cluster, to).await, &Member { address });
    clients.expect("a usable address")
}

/// Asks node 0 for its report, as the node `from` with the certificate of node `certificate`.
async fn call(cluster: &Cluster, from: u64, certificate: u8) -> Result<(), String> {
    let mut clients = connections(cluster, from, certificate, 0).await;
    let answer = clients.control.report(Frame::default()).await;
    answer.map(drop).map_err(|status| status.message().to_owned())
}

pub(crate) async fn id(cluster: &Cluster, node: u8) -> u64 {
    let status = cluster.status(node).await.expect("the node answers");
    status.node_id.parse().expect("an id is a number")
}

#[tokio::test(flavor = "multi_thread")]
async fn a_certificate_is_good_for_its_own_member_until_that_is_removed() {
    let mut cluster = running(Settings::nodes(3)).await;
    let (second, third) = (id(&cluster, 1).await, id(&cluster, 2).await);
    assert_eq!(call(&cluster, third, 2).await, Ok(()));
    let refused = call(&cluster, second, 2).await.expect_err("it is not that of node 1");
    assert!(refused.contains("the certificate is not that of node"), "{refused}");

    let body = json!({"remove": third.to_string()});
    cluster.api(0).post("/admin/membership", body).await.assert_status(200);
    cluster.kill(2);
    eventually("the removed member is refused", async || {
        match call(&cluster, third, 2).await {
            Err(refused) if refused.contains("is no member: it was removed") => Ok(()),
            other => Err(other),
        }
    })
    .await;
    assert_eq!(call(&cluster, second, 1).await, Ok(()));
}
