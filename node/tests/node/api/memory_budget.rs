//! Tests the memory budget for request bodies at its minimum, where one principal can hold one maximum-size body.

use std::convert::Infallible;
use std::io::Write as _;
use std::net::TcpStream;
use std::sync::Arc;

use bytes::Bytes;
use confman_api::problem::ProblemType;
use confman_launcher::wait::{ensure, eventually};
use futures::future::join_all;
use http_body_util::StreamBody;
use hyper::body::Frame;
use tokio::sync::Semaphore;

use crate::api::bad_input::parse_raw_response;
use crate::harness::cluster::{Cluster, Settings};
use crate::harness::http::{http2_client, send_raw};
use crate::replication::catch_up::cluster;

async fn small_node() -> Cluster {
    cluster(Settings::nodes(1).with_env("CONFMAN_MEMORY_LIMIT", (256_u64 << 20).to_string())).await
}

/// Builds a chunked PUT that ends after its first chunk of `bytes` bytes.
fn partial_chunked_request(cluster: &Cluster, bytes: usize) -> String {
    format!(
        "PUT /api/v1/config/apps/chunked HTTP/1.1\r\nhost: x\r\nx-api-key: {}\r\nconnection: close\r\n\
         content-type: text/plain\r\ntransfer-encoding: chunked\r\n\r\n{bytes:x}\r\n{}\r\n",
        cluster.reader_key,
        "x".repeat(bytes)
    )
}

fn open_stalled_upload(cluster: &Cluster, bytes: usize) -> TcpStream {
    let mut stream = TcpStream::connect(cluster.http_address(0)).expect("the node listens");
    stream
        .write_all(partial_chunked_request(cluster, bytes).as_bytes())
        .expect("sent");
    stream
}

#[tokio::test(flavor = "multi_thread")]
async fn waiting_writes_do_not_block_http2_connection() {
    let cluster = small_node().await;
    let (client, sent) = (http2_client(), Arc::new(Semaphore::new(0)));
    let writes = (0..12).map(async |number| {
        let url = format!("http://{}/api/v1/config/apps/key-{number}", cluster.http_address(0));
        let request = client.put(url).header("x-api-key", &cluster.reader_key);
        let request = request.header("content-type", "text/plain");
        // The first two requests take the whole budget, and send their bodies only after the other ten have.
        let sent = Arc::clone(&sent);
        let frame = async move {
            if number < 2 {
                drop(sent.acquire_many(10).await);
            } else {
                sent.add_permits(1);
            }
            Ok::<_, Infallible>(Frame::data(Bytes::from(vec![b'x'; 1_000_000])))
        };
        let body = reqwest::Body::wrap(StreamBody::new(futures::stream::once(frame)));
        let request = request.header("content-length", 1_000_000).body(body);
        request.send().await.expect("an answer").status().as_u16()
    });
    assert_eq!(join_all(writes).await, [200; 12]);
}

#[tokio::test(flavor = "multi_thread")]
async fn chunked_body_reserves_memory_only_when_large() {
    let cluster = small_node().await;
    let chunked = |bytes| {
        let request = partial_chunked_request(&cluster, bytes) + "0\r\n\r\n";
        parse_raw_response(&send_raw(&cluster.http_address(0), request.as_bytes())).0
    };
    let api = cluster.api(0);
    let large = || api.put_text("/config/apps/large", "x".repeat(5_000));

    let _small = [5, 4_096].map(|bytes| open_stalled_upload(&cluster, bytes));
    assert_eq!(chunked(100_000), 200);
    let stored = api.get("/config/apps/chunked").await;
    assert!(stored.text.contains(&"x".repeat(100_000)), "the body is whole");
    large().await.assert_status(200);

    let blocking = open_stalled_upload(&cluster, 4_097);
    let rejected = eventually("the budget is used up", async || {
        let response = large().await;
        ensure(response.status != 200, "the write was accepted").map(|()| response)
    })
    .await;
    rejected.assert_problem(ProblemType::RateLimited);
    assert_eq!(rejected.header("retry-after"), "1");
    assert_eq!(chunked(5), 200);
    api.get("/config/apps/large").await.assert_status(200);

    drop(blocking);
    large().await.assert_status(200);
}
