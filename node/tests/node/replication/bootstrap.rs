//! Tests that a cluster is bootstrapped exactly once.

use confman_api::client::{ClientError, OperatorClient};
use confman_api::internal::InitialiseRequest;
use confman_api::problem::{Problem, ProblemType};
use confman_core::ids::ClusterId;
use confman_core::outcome::{Outcome, Rejection};
use confman_launcher::wait::eventually;

use crate::harness::cluster::{Cluster, Settings};

fn problem(error: ClientError) -> Problem {
    match error {
        ClientError::Refused(_, problem) | ClientError::Problem(problem) => *problem,
        ClientError::Unreachable(_) | ClientError::Unreadable(_) | ClientError::OutcomeUnknown(_) => {
            unreachable!("no problem: {error}")
        }
    }
}

async fn assert_rejected(node_client: &OperatorClient, body: &InitialiseRequest, kind: ProblemType, field: &str) {
    let rejected = problem(node_client.initialise(body).await.expect_err("it is refused"));
    assert_eq!((rejected.kind(), rejected.field.as_deref()), (Some(kind), Some(field)));
}

#[tokio::test(flavor = "multi_thread")]
async fn bootstrap_waits_for_all_members_and_is_idempotent() {
    let mut cluster = Cluster::prepare(Settings::nodes(3));
    cluster.start_node(0);
    cluster.start_node(1);
    let node_client = cluster.operator_client(0);
    let status = eventually("the internal port answers before bootstrap", async || {
        node_client.get_status().await
    })
    .await;
    assert_eq!((status.cluster_id, status.members.len()), (None, 0));
    cluster.health(0, "/ready").await.assert_status(503);

    let mut wrong_token = cluster.bootstrap_request();
    wrong_token.token = "guessed".to_owned();
    assert_rejected(&node_client, &wrong_token, ProblemType::Forbidden, "token").await;

    // Members are contacted in order, so node 1 must be up for the error to name node 2.
    let other = cluster.operator_client(1);
    eventually("the second node answers", async || other.get_status().await).await;
    let body = cluster.bootstrap_request();
    let waiting = problem(node_client.initialise(&body).await.expect_err("a peer is missing"));
    assert_eq!(waiting.kind(), Some(ProblemType::NotInitialised));
    assert!(waiting.detail.contains(&cluster.peer_address(2)), "{}", waiting.detail);
    let second = problem(other.initialise(&body).await.expect_err("it is not the first member"));
    assert_eq!(
        second.field.as_deref(),
        Some("members"),
        "only the first member bootstraps"
    );

    cluster.start_node(2);
    let first = cluster.bootstrap(&body).await;
    let expected = Outcome::ClusterInitialised {
        cluster_id: cluster.id.clone(),
    };
    assert_eq!(first.outcome, expected);
    let repeat = node_client
        .initialise(&body)
        .await
        .expect("a repeat is answered like the first");
    assert_eq!(repeat.outcome, expected);

    let mut other = cluster.bootstrap_request();
    other.cluster_id = ClusterId::parse("another").expect("a valid id");
    match node_client.initialise(&other).await {
        Err(ClientError::Refused(Rejection::ClusterAlreadyInitialised { cluster_id }, _)) => {
            assert_eq!(cluster_id, cluster.id);
        }
        unexpected => unreachable!("another cluster id is refused: {unexpected:?}"),
    }
    for index in 0..3 {
        cluster.wait_ready(index).await;
        let status = cluster.status(index).await.expect("the status is served");
        assert_eq!(status.cluster_id.as_ref(), Some(&cluster.id));
        assert_eq!(status.members.len(), 3);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn retried_bootstrap_needs_token_and_same_members() {
    let cluster = Cluster::start(Settings::nodes(1));
    let node_client = cluster.operator_client(0);
    let mut nobody = cluster.bootstrap_request();
    nobody.root_admins.clear();
    let rejected = eventually("Raft begins, the record is refused", async || {
        match node_client.initialise(&nobody).await {
            Err(ClientError::Refused(rejection, _)) => Ok(rejection),
            other => Err(other),
        }
    })
    .await;
    assert!(matches!(rejected, Rejection::InvalidField { .. }), "{rejected:?}");

    let mut wrong_token = cluster.bootstrap_request();
    wrong_token.token = "guessed".to_owned();
    assert_rejected(&node_client, &wrong_token, ProblemType::Forbidden, "token").await;
    let mut others = cluster.bootstrap_request();
    others.members.push("127.0.0.1:1".to_owned());
    assert_rejected(&node_client, &others, ProblemType::Conflict, "members").await;
    cluster.bootstrap(&cluster.bootstrap_request()).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn empty_volume_at_member_address_cannot_impersonate_member() {
    let mut cluster = Cluster::running(Settings::nodes(3)).await;
    let follower = cluster.follower().await;
    let old_id = cluster.status(follower).await.expect("the status is served").node_id;
    cluster.lose_volume(follower);
    cluster.start_node(follower);
    let node_client = cluster.operator_client(follower);
    let fresh = eventually("the node answers", async || node_client.get_status().await).await;
    assert_ne!(fresh.node_id, old_id, "a lost volume is a new node");

    // The others keep writing and dialling this address. The empty node must not be taken for the old member.
    crate::approval::workflow::declare_apps(&cluster).await;
    let rejection = format!("node id \\\"{old_id}\\\" is not");
    cluster.wait_logged(cluster.leader().await, &rejection).await;
    let status = node_client.get_status().await.expect("the status is served");
    assert_eq!((status.cluster_id, status.last_log_index), (None, 0));

    // It also cannot bootstrap a new cluster while the other members have one.
    let mut body = cluster.bootstrap_request();
    let own = cluster.peer_address(follower);
    body.members.retain(|address| *address != own);
    body.members.insert(0, own);
    assert_rejected(&node_client, &body, ProblemType::Conflict, "members").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn volume_of_another_cluster_fails_at_startup() {
    let mut cluster = Cluster::running(Settings::nodes(1)).await;
    cluster.process(0).stop("TERM").await;
    let old = cluster.data_dir(0);
    let mut other = Cluster::prepare(Settings::nodes(1));
    std::fs::rename(&old, other.data_dir(0)).expect("the volume can be moved");
    other.start_node(0);
    let status = other.process(0).wait_exit().await;
    assert_eq!(status.code(), Some(1));
    let log = other.log(0);
    assert!(log.contains(cluster.id.as_str()), "the log names the cluster: {log}");
}
