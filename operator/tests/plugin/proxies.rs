//! The plugin behind an HTTP proxy.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use confman_operator_testing::wait::eventually;
use confman_operator_testing::world::World;
use k8s_openapi::api::core::v1::Pod;
use kube::api::PostParams;
use serde_json::json;
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader, copy_bidirectional};
use tokio::net::{TcpListener, TcpStream};
use tokio_util::task::AbortOnDropHandle;

use crate::reviews::assert_shows;
use crate::terminal::Terminal;

/// Tunnels every `CONNECT` to `server`, and counts those that carry the password.
async fn tunnel(listener: TcpListener, server: String, tunnels: Arc<AtomicUsize>) {
    while let Ok((client, _)) = listener.accept().await {
        let (mut client, mut head) = (BufReader::new(client), String::new());
        while client.read_line(&mut head).await.expect("a request") > 2 {}
        // ada:secret
        if head.starts_with("CONNECT ") && head.contains("Basic YWRhOnNlY3JldA==") {
            tunnels.fetch_add(1, Ordering::Relaxed);
        }
        let mut upstream = TcpStream::connect(&server).await.expect("the API server listens");
        client.write_all(b"HTTP/1.1 200 OK\r\n\r\n").await.expect("it reads");
        tokio::spawn(async move { copy_bidirectional(&mut client, &mut upstream).await });
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn proxy_settings_are_honoured_like_kubectl() {
    let world = World::new().await;
    let labels = json!({"app.kubernetes.io/name": "confman", "app.kubernetes.io/instance": "demo"});
    let pod = json!({"metadata": {"name": "demo-0", "labels": labels}, "spec": {"containers": [{"name": "node", "image": "node"}]}});
    let pod: Pod = serde_json::from_value(pod).expect("a pod");
    let pods = world.api::<Pod>("admin").await;
    // The default ServiceAccount appears a moment after its namespace.
    eventually("the pod is admitted", async || {
        pods.create(&PostParams::default(), &pod).await
    })
    .await;
    crate::cluster::mark_pod_ready(&world).await;
    let server = confman_operator_testing::kubernetes::config("admin").await.cluster_url;
    let server = server.authority().expect("it has a host").to_string();
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port is free");
    let proxy = format!("ada:secret@{}", listener.local_addr().expect("it is bound"));
    let tunnels = Arc::new(AtomicUsize::new(0));
    let _proxy = AbortOnDropHandle::new(tokio::spawn(tunnel(listener, server, Arc::clone(&tunnels))));
    let terminal = Terminal::new(&world.namespace, String::new());
    let run = |line: &str| terminal.capture(line);
    // There is no kubelet, so the command gets only as far as the API server's response to the port-forward.
    let is_proxied = |variables: &str| {
        let output = run(&format!(
            "env -u CONFMAN_URL {variables} kubectl confman get payments --context admin"
        ));
        let expected = ["forward a port to pod demo-0", "does not have a host assigned"];
        assert_shows(&output, 3, &expected);
        tunnels.swap(0, Ordering::Relaxed) > 0
    };
    let set_cluster = |flags: &str| {
        let name = "$(kubectl config view -o 'jsonpath={.clusters[0].name}')";
        assert_shows(&run(&format!("kubectl config set-cluster {name} {flags}")), 0, &[]);
    };

    assert!(
        !is_proxied(&format!("HTTPS_PROXY=http://{proxy}")),
        "loopback is direct"
    );
    // A reserved name, which only the proxy maps to the API server.
    set_cluster("--server https://api.invalid --tls-server-name localhost");
    assert!(is_proxied(&format!("HTTPS_PROXY=http://{proxy} NO_PROXY=127.0.0.1,")));
    assert!(is_proxied(&format!("https_proxy={proxy}")));
    set_cluster(&format!("--proxy-url http://{proxy}"));
    assert!(is_proxied("NO_PROXY='*'"), "proxy-url overrides the environment");
}
