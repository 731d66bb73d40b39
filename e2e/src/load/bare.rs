//! A bare axum server that returns the same value for every request: the upper bound for read throughput.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use anyhow::Context as _;
use axum::Router;
use axum::serve::ListenerExt as _;
use confman_launcher::ports::ReservedPort;
use tokio::net::TcpListener;

use crate::harness::http::Connection;
use confman_launcher::processes::Process;

/// Re-executes this binary as the bare server, logging to `dir`; returns its address and process.
pub async fn start(body_bytes: usize, dir: &Path) -> anyhow::Result<(String, Process)> {
    let port = ReservedPort::new()?;
    let address = port.address().to_string();
    let mut command = Command::new(std::env::current_exe().context("find this program")?);
    command.args(["bare", "--port", &port.number().to_string(), "--body-bytes"]);
    let mut server = Process::start("bare", command.arg(body_bytes.to_string()), dir)?;
    while Connection::open(&address).await.is_err() {
        server.expect_running()?;
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    Ok((address, server))
}

pub async fn serve(port: u16, body_bytes: usize) -> anyhow::Result<()> {
    let body: &'static str = super::value(0, body_bytes).leak();
    let listener = TcpListener::bind(("127.0.0.1", port)).await.context("listen")?;
    let listener = listener.tap_io(|stream| {
        // This fails only on a connection that is already broken.
        let _ = stream.set_nodelay(true);
    });
    let router = Router::new().fallback(async move || body);
    axum::serve(listener, router).await.context("serve")
}
