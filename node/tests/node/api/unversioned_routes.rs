//! Tests that `/api/config` and `/api/admin` redirect to `/api/v1`.

use std::net::SocketAddr;

use reqwest::Method;
use serde_json::json;

use crate::api::writing::DevNode;
use crate::harness::http::{HttpRequest, send_raw};

/// Sends an unauthenticated request and returns its status and `Location`, without following the redirect.
fn send(address: SocketAddr, method: &str, target: &str) -> (u16, Option<String>) {
    let request = format!("{method} {target} HTTP/1.1\r\nhost: other.example\r\nconnection: close\r\n\r\n");
    let response = send_raw(&address.to_string(), request.as_bytes());
    let status = response.split(' ').nth(1).and_then(|status| status.parse().ok());
    let location = response.lines().find_map(|line| line.strip_prefix("location: "));
    (status.expect("a status line"), location.map(str::to_owned))
}

#[tokio::test(flavor = "multi_thread")]
async fn redirect_preserves_path_and_query_for_every_method() {
    let dev = DevNode::start().await;
    let address = dev.node.addresses().http;
    for rest in [
        "/config",
        "/config/",
        "/config?prefix=a%20b&limit=1",
        "/config/shop%2Frate/100%25%3Ameta?version=1&x=%2f+",
        "/config/größe",
        "/config//other.example/a",
        "/config/../../..//other.example",
        "/config/a%0D%0Ax:y",
        "/admin",
        "/admin/audit/shop?values=true",
    ] {
        for method in ["GET", "HEAD", "PUT", "POST", "PATCH", "DELETE", "OPTIONS"] {
            let expected = (308, Some(format!("/api/v1{rest}")));
            assert_eq!(send(address, method, &format!("/api{rest}")), expected, "{method}");
        }
    }
    let absolute = send(address, "GET", "http://other.example/api/config/a?b");
    assert_eq!(absolute, (308, Some("/api/v1/config/a?b".to_owned())));
}

#[tokio::test(flavor = "multi_thread")]
async fn other_paths_and_ports_are_not_redirected() {
    let dev = DevNode::start().await;
    let addresses = dev.node.addresses();
    for target in [
        "/api",
        "/api/configs",
        "/api/admin.example",
        "/api/v2/config",
        "//api/config",
    ] {
        assert_eq!(send(addresses.http, "GET", target), (404, None), "{target}");
    }
    assert_eq!(send(addresses.metrics, "GET", "/api/config"), (404, None));
}

#[tokio::test(flavor = "multi_thread")]
async fn client_following_redirects_reaches_every_route() {
    let dev = DevNode::start().await;
    dev.create_namespace("/shop", json!({"inherit": true})).await;
    let url = |path: &str| format!("http://{}{path}", dev.node.addresses().http);
    let call = |method, path: &str| HttpRequest::new(method, url(path), Some(&dev.key));
    let rate = "/api/config/shop/rate";
    call(Method::PUT, rate).json(500).await.assert_status(200);
    call(Method::PUT, rate).json(1000).await.assert_status(200);
    let rollback = json!({"namespace": "/shop", "key": "rate", "toVersion": 1});
    let requested = call(Method::POST, "/api/admin/rollback").json(rollback).await;
    requested.assert_status(202);
    assert_eq!(requested.json()["value"], 500);
    assert_eq!(call(Method::GET, rate).await.json()["value"], 1000);
    assert_eq!(call(Method::GET, "/api/config/shop").await.item_fields("key"), ["rate"]);
    call(Method::DELETE, rate).await.assert_status(200);
    let audit = call(Method::GET, "/api/admin/audit/shop?action=config.unreviewed").await;
    assert_eq!(audit.item_fields("id").len(), 3);
    call(Method::GET, "/api/admin/status").await.assert_status(200);
    let anonymous = HttpRequest::new(Method::GET, url("/api/admin/status"), None).await;
    anonymous.assert_status(401);
}
