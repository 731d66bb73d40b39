//! Tests heartbeats and snapshot transfer to a peer that stalls.

use std::convert::Infallible;

use bytes::Bytes;
use confman_core::ids::ClusterId;
use http::{HeaderMap, HeaderName, HeaderValue, Request, Response};
use http_body_util::combinators::BoxBody;
use http_body_util::{BodyExt as _, Full, StreamBody};
use hyper::body::Incoming;
use hyper::server::conn::http2;
use hyper_util::rt::{TokioExecutor, TokioIo};
use openraft::RaftSnapshotBuilder as _;
use openraft::storage::RaftStateMachine as _;
use tokio::net::TcpListener;

use super::*;
use crate::raft::channel::Connector;
use crate::raft::wire::LocalPeer;

async fn respond_only_to_offer(request: Request<Incoming>) -> Result<Response<BoxBody<Bytes, Infallible>>, Infallible> {
    if !request.uri().path().ends_with("/OfferSnapshot") {
        std::future::pending::<()>().await;
    }
    let ok = HeaderMap::from_iter([(HeaderName::from_static("grpc-status"), HeaderValue::from(0))]);
    let empty_message = Full::new(Bytes::from_static(&[0; 5]));
    let body = empty_message.with_trailers(std::future::ready(Some(Ok(ok))));
    Ok(Response::new(body.boxed()))
}

/// Responds to keepalives and the offer only, like a node whose disk hangs.
async fn serve_stalled(listener: TcpListener) {
    let service = hyper::service::service_fn(respond_only_to_offer);
    let (stream, _) = listener.accept().await.expect("a connection");
    let connection = http2::Builder::new(TokioExecutor::new()).serve_connection(TokioIo::new(stream), service);
    drop(connection.await);
}

async fn stalled_peer() -> (Peers, Member) {
    start_peer(serve_stalled).await
}

async fn start_peer<F>(serve: impl FnOnce(TcpListener) -> F) -> (Peers, Member)
where
    F: Future<Output = ()> + Send + 'static,
{
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let address = listener.local_addr().expect("an address").to_string();
    tokio::spawn(serve(listener));
    let local_node = LocalPeer {
        cluster_id: ClusterId::parse("test").expect("an id"),
        node_id: 1,
    };
    (Peers::new(local_node, Connector::new(None)), Member { address })
}

/// Hands each new stream to the test, which writes its responses.
async fn serve_scripted(listener: TcpListener, streams: UnboundedSender<(Incoming, UnboundedSender<Bytes>)>) {
    let service = hyper::service::service_fn(|request: Request<Incoming>| {
        let (responder, responses) = unbounded();
        streams
            .unbounded_send((request.into_body(), responder))
            .expect("the test is running");
        let frames = responses.map(|data| Ok::<_, Infallible>(hyper::body::Frame::data(data)));
        std::future::ready(Ok::<_, Infallible>(Response::new(StreamBody::new(frames))))
    });
    let (stream, _) = listener.accept().await.expect("a connection");
    let connection = http2::Builder::new(TokioExecutor::new()).serve_connection(TokioIo::new(stream), service);
    drop(connection.await);
}

fn heartbeat() -> AppendRequest {
    AppendRequest {
        vote: Vote::new_committed(1, 1),
        prev_log_id: None,
        entries: Vec::new(),
        leader_commit: None,
    }
}

/// The gRPC message with which a follower accepts a heartbeat.
fn acceptance() -> Bytes {
    let message = prost::Message::encode_to_vec(&Frame::new(wire::encode_append_result(&Ok(None))));
    let length = u32::try_from(message.len()).expect("a short message");
    [&[0][..], &length.to_be_bytes(), &message].concat().into()
}

#[tokio::test]
async fn heartbeats_share_a_stream_and_a_late_response_confirms_no_later_one() {
    let (opened, mut streams) = unbounded();
    let (mut peers, member) = start_peer(|listener| serve_scripted(listener, opened)).await;
    let mut peer = peers.new_heartbeat_client(2, &member).await;
    let patient = || RPCOption::new(Duration::from_secs(10));
    let hasty = || RPCOption::new(Duration::from_millis(50));

    let accept_first = async {
        let (requests, responder) = streams.next().await.expect("a stream");
        responder.unbounded_send(acceptance()).expect("an open stream");
        (requests, responder)
    };
    let (first, (_requests, responder)) = tokio::join!(peer.append_entries(heartbeat(), patient()), accept_first);
    assert!(matches!(first, Ok(Ok(_))), "{first:?}");

    responder.unbounded_send(acceptance()).expect("the stream stays open");
    let second = peer.append_entries(heartbeat(), patient()).await;
    assert!(matches!(second, Ok(Ok(_))), "{second:?}");

    peer.append_entries(heartbeat(), hasty())
        .await
        .expect_err("no response");
    // The leader may already have closed the stream.
    drop(responder.unbounded_send(acceptance()));
    let after_late_response = peer.append_entries(heartbeat(), hasty()).await;
    after_late_response.expect_err("the response belongs to the previous heartbeat");
}

#[tokio::test]
async fn unanswered_heartbeat_fails_before_the_follower_would_start_an_election() {
    let (mut peers, member) = stalled_peer().await;
    let mut peer = peers.new_heartbeat_client(2, &member).await;
    let option = RPCOption::new(Duration::from_millis(50));
    let error = peer.append_entries(heartbeat(), option).await.expect_err("a timeout");
    assert!(error.to_string().contains("no answer within 150 ms"), "{error}");
}

#[tokio::test]
async fn snapshot_transfer_fails_at_deadline() {
    let dir = tempfile::tempdir().expect("a folder");
    let mut store = confman_store::open(dir.path(), &confman_store::Options::default()).expect("a store");
    let mut builder = store.state_machine.get_snapshot_builder().await;
    let snapshot = builder.build_snapshot().await.expect("a snapshot");

    let (mut peers, member) = stalled_peer().await;
    let mut peer = peers.new_client(2, &member).await;

    let option = RPCOption::new(Duration::from_millis(50));
    let sending = peer.full_snapshot(Vote::new_committed(1, 1), snapshot, std::future::pending(), option);
    let ended = tokio::time::timeout(Duration::from_secs(30), sending).await;
    let error = ended.expect("it gives up").expect_err("a timeout").to_string();
    assert!(error.contains("not taken in time"), "{error}");
}
