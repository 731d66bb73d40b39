//! Tests the second public port, which serves TLS beside plain HTTP.

use confman_core::access::Role;
use confman_launcher::wait::{ensure, eventually};
use reqwest::{Client, StatusCode};
use serde_json::json;
use tokio::net::TcpStream;

use crate::harness::certificates::tls_client;
use crate::harness::cluster::{Cluster, NODE_BINARY, Settings};

const PLAIN: (&str, u16) = ("http", 8080);
const SECURE: (&str, u16) = ("https", 8443);

/// Makes the next start of node 0 take a client port's certificate from the directory of its peer certificate.
fn use_certificate(cluster: &mut Cluster, variable: &'static str) {
    let dir = cluster.path("tls-0").display().to_string();
    cluster.set_binary_and_env(NODE_BINARY.as_ref(), variable, &dir);
}

/// Starts one node with both ports, and publishes `/apps/a`.
async fn start(settings: Settings) -> Cluster {
    let mut cluster = Cluster::prepare(settings.direct_writes());
    let address = cluster.address(0, SECURE.1).to_string();
    cluster.set_binary_and_env(NODE_BINARY.as_ref(), "CONFMAN_HTTPS_ADDRESS", &address);
    use_certificate(&mut cluster, "CONFMAN_HTTPS_TLS_DIR");
    cluster.start_node(0);
    let cluster = cluster.ready(|_| {}).await;
    cluster
        .declare("apps", "/apps", &[(Role::Publisher, "key:reader")])
        .await;
    cluster.api(0).put("/config/apps/a", 1).retry_until(200, "").await;
    cluster
}

/// Reads `/apps/a` over a new connection.
async fn read(cluster: &Cluster, (scheme, port): (&str, u16)) -> reqwest::Result<StatusCode> {
    let builder = Client::builder().tls_backend_preconfigured(tls_client(Some(&cluster.authority), None));
    let url = format!("{scheme}://{}/api/v1/config/apps/a", cluster.address(0, port));
    let request = builder.no_proxy().build()?.get(url);
    let response = request.header("x-api-key", &cluster.reader_key).send().await?;
    Ok(response.status())
}

async fn wait_readable(cluster: &Cluster, port: (&str, u16)) {
    eventually("the value is served", async || {
        let status = read(cluster, port).await;
        ensure(matches!(status, Ok(StatusCode::OK)), status)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn both_ports_serve_and_readers_show_which_they_use() {
    let cluster = start(Settings::nodes(1)).await;
    let status = cluster.operator_client(0).get_status().await;
    assert!(status.expect("the node answers").serves_https);
    let marks = async || {
        let mut marks = cluster.api(0).get("/readers/apps").await.item_fields("tls");
        marks.sort_by_key(serde_json::Value::as_bool);
        marks
    };
    wait_readable(&cluster, SECURE).await;
    assert_eq!(marks().await, [json!(true)]);
    wait_readable(&cluster, PLAIN).await;
    wait_readable(&cluster, SECURE).await;
    assert_eq!(marks().await, [json!(false), json!(true)], "a later read hides nothing");
}

#[tokio::test(flavor = "multi_thread")]
async fn certificate_on_first_port_closes_plain_http() {
    let mut cluster = start(Settings::nodes(1)).await;
    cluster.kill(0);
    use_certificate(&mut cluster, "CONFMAN_HTTP_TLS_DIR");
    cluster.start_node(0);
    wait_readable(&cluster, SECURE).await;
    wait_readable(&cluster, (SECURE.0, PLAIN.1)).await;
    read(&cluster, PLAIN).await.expect_err("plain HTTP is closed");
}

#[tokio::test(flavor = "multi_thread")]
async fn both_ports_share_the_connection_limit() {
    let cluster = start(Settings::nodes(1).with_env("CONFMAN_MAX_CONNECTIONS", "8")).await;
    wait_readable(&cluster, SECURE).await;
    let mut idle = Vec::new();
    eventually("the second port is full too", async || {
        // The connection of an earlier read may have held a slot, so add one each time.
        idle.push(TcpStream::connect(cluster.http_address(0)).await.expect("a connection"));
        let status = read(&cluster, SECURE).await;
        ensure(matches!(status, Ok(status) if status != StatusCode::OK), status)
    })
    .await;
    drop(idle);
    wait_readable(&cluster, SECURE).await;
}
