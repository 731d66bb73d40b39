//! `reader`: the sample client service that the demo's pods run. Reads with an API key from the environment, and
//! verifies an `https` URL with the CAs in `CONFMAN_CA_FILE`.

mod serve;

use std::time::{Duration, Instant};

use anyhow::Context as _;
use clap::Parser;
use confman_api::client::{Client, ClientOptions, Credential};
use confman_api::ids::{ConfigKey, NamespacePath};
use confman_e2e::harness::http::Connection;

/// Reads one URL, `http://host:port/path` or the same with `https`; the API key is in `CONFMAN_API_KEY`.
#[derive(Debug, Parser)]
enum Arguments {
    /// Reads once as JSON and prints the response.
    Get {
        /// The URL to read.
        url: String,
    },
    /// Reads the raw value in a loop, each time over a new connection; prints the counts and the last error every second.
    Loop {
        /// The URL to read.
        url: String,
    },
    /// Simulates a service configured by `envFrom`: prints `WORKERS` and keeps running, or exits if it exceeds the
    /// limit.
    Work {
        /// Maximum accepted value of `WORKERS`.
        #[arg(long, default_value_t = 100)]
        most: u32,
    },
    /// Serves probes and metrics on port 8080, and fails in the way that the variable `MODE` selects.
    Serve {
        /// Value of the `workload` label on the metrics.
        workload: String,
        /// Poll this URL for the mode instead of reading the variable.
        #[arg(long)]
        poll: Option<String>,
    },
}

const READ_INTERVAL: Duration = Duration::from_millis(50);
/// A slower read counts as failed; the next one may reach another node.
const READ_TIMEOUT: Duration = Duration::from_secs(1);
const REPORT_INTERVAL: Duration = Duration::from_secs(1);

#[tokio::main(flavor = "current_thread")]
async fn main() -> anyhow::Result<()> {
    let api_key = || std::env::var("CONFMAN_API_KEY").context("CONFMAN_API_KEY is not set");
    match Arguments::parse() {
        Arguments::Get { url } => {
            print(&read(&url, api_key()?.trim(), "application/json").await?);
            Ok(())
        }
        Arguments::Loop { url } => read_loop(&url, api_key()?.trim()).await,
        Arguments::Work { most } => {
            let workers = std::env::var("WORKERS").map_or(Ok(1), |text| text.parse::<u32>());
            let workers = workers.context("WORKERS is no number")?;
            anyhow::ensure!(workers <= most, "WORKERS is {workers}, the limit is {most}");
            print(&format!("workers={workers}"));
            std::future::pending().await
        }
        Arguments::Serve { workload, poll } => {
            let source = match poll {
                Some(url) => serve::Source::Http {
                    url,
                    api_key: api_key()?.trim().to_owned(),
                },
                None => serve::Source::Environment,
            };
            serve::run(workload, source).await
        }
    }
}

async fn read(url: &str, api_key: &str, accept: &str) -> anyhow::Result<String> {
    if url.starts_with("https://") {
        return Box::pin(read_over_tls(url, api_key, accept)).await;
    }
    let (address, path) = split_url(url)?;
    let request = format!(
        "GET {path} HTTP/1.1\r\nhost: {address}\r\naccept: {accept}\r\nx-api-key: {api_key}\r\nconnection: close\r\n\r\n"
    );
    let mut connection = Connection::open(address).await?;
    let (status, body) = connection.send(request.as_bytes()).await?;
    let body = String::from_utf8_lossy(body).into_owned();
    anyhow::ensure!(status == 200, "status {status}: {body}");
    Ok(body)
}

/// Reads one value over a new connection, with the CAs that the file has now. Returns what a node would for `accept`.
async fn read_over_tls(url: &str, api_key: &str, accept: &str) -> anyhow::Result<String> {
    let (base, path) = url.split_once("/api/v1/config").context("the URL must name a value")?;
    let (namespace, key) = path.rsplit_once('/').context("the URL must name a key")?;
    let ca_file = std::env::var("CONFMAN_CA_FILE").context("CONFMAN_CA_FILE is not set")?;
    let client = Client::new(&ClientOptions {
        endpoints: vec![base.to_owned()],
        credential: Credential::ApiKey(api_key.to_owned()),
        ca_pem: Some(std::fs::read(ca_file).context("read the CA")?),
        timeout: READ_TIMEOUT,
    })?;
    let (namespace, key) = (NamespacePath::parse(namespace)?, ConfigKey::parse(key)?);
    let found = client.get_value(&namespace, &key).await?;
    let found = found.context("there is no such value")?;
    if accept == "application/json" {
        return Ok(serde_json::to_string(&found)?);
    }
    let json = found.value.get();
    Ok(serde_json::from_str(json).unwrap_or_else(|_| json.to_owned()))
}

/// Splits a URL into `host:port` and path.
fn split_url(url: &str) -> anyhow::Result<(&str, &str)> {
    let rest = url.strip_prefix("http://").context("the URL must begin with http://")?;
    let slash = rest.find('/').context("the URL must have a path")?;
    Ok(rest.split_at(slash))
}

async fn read_loop(url: &str, api_key: &str) -> anyhow::Result<()> {
    if !url.starts_with("https://") {
        split_url(url)?;
    }
    let (mut reads, mut failures) = (0_u64, 0_u64);
    let (mut last_success, mut longest_gap) = (None::<Instant>, Duration::ZERO);
    let mut last_report = Instant::now();
    let (mut value, mut last_error) = (String::new(), String::new());
    loop {
        let result = tokio::time::timeout(READ_TIMEOUT, read(url, api_key, "text/plain")).await;
        match result.context("no response in time").flatten() {
            Ok(body) => {
                reads += 1;
                let now = Instant::now();
                longest_gap = longest_gap.max(last_success.replace(now).map_or(Duration::ZERO, |before| now - before));
                value = body;
            }
            Err(error) => {
                failures += 1;
                last_error = format!("{error:#}");
            }
        }
        if last_report.elapsed() >= REPORT_INTERVAL {
            last_report = Instant::now();
            // An ongoing gap counts too.
            let gap = longest_gap.max(last_success.map_or(Duration::ZERO, |before| before.elapsed()));
            print(&format!(
                "reads={reads} failures={failures} longest-gap-ms={} value={value} last-error={last_error:?}",
                gap.as_millis()
            ));
        }
        tokio::time::sleep(READ_INTERVAL).await;
    }
}

#[expect(clippy::print_stdout, reason = "tests read this output from the pod's log")]
fn print(line: &str) {
    println!("{line}");
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn url_splits_into_address_and_path() -> anyhow::Result<()> {
        let parts = split_url("http://demo:8080/api/v1/config/a")?;
        assert_eq!(parts, ("demo:8080", "/api/v1/config/a"));
        assert!(split_url("https://demo/").is_err());
        assert!(split_url("http://demo").is_err());
        Ok(())
    }
}
