//! `confman-node healthcheck`: queries a node's health endpoints, for containers without a shell.

use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::time::Duration;

use anyhow::Context as _;

use super::args::HealthcheckArgs;

const TIMEOUT: Duration = Duration::from_secs(2);
const MAX_RESPONSE_BYTES: u64 = 16 * 1024;

/// Queries the liveness or readiness endpoint. Fails if the node is unhealthy or unreachable.
pub fn run(args: &HealthcheckArgs) -> anyhow::Result<()> {
    let path = if args.ready { "/health/ready" } else { "/health" };
    let mut stream = TcpStream::connect_timeout(&args.address, TIMEOUT).context("no connection")?;
    stream.set_read_timeout(Some(TIMEOUT))?;
    stream.set_write_timeout(Some(TIMEOUT))?;
    let host = args.address;
    write!(
        stream,
        "GET {path} HTTP/1.1\r\nhost: {host}\r\nconnection: close\r\n\r\n"
    )?;
    let mut response = String::new();
    let read = stream.take(MAX_RESPONSE_BYTES).read_to_string(&mut response);
    read.context("no answer")?;
    let status = response.lines().next().unwrap_or("");
    anyhow::ensure!(status.starts_with("HTTP/1.1 200"), "the node answered {status:?}");
    Ok(())
}
