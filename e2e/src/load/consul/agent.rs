//! A single Consul server on the loopback address, set up as for production: a data directory, and ACLs that deny by
//! default.

use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use confman_launcher::ports::ReservedPort;
use serde_json::{Value, json};
use tokio::time::timeout;

use crate::harness::http::Connection;
use crate::load::http::ensure_success;
use confman_launcher::processes::Process;

const TIMEOUT: Duration = Duration::from_mins(1);

/// A running Consul server; dropping it kills the process.
pub(super) struct LocalConsul {
    pub(super) address: String,
    /// May read the keys under the prefix that the server was started with, and nothing else.
    pub(super) reader_token: String,
    pub(super) process: Process,
    admin_token: String,
    _ports: Vec<ReservedPort>,
}

impl LocalConsul {
    /// Starts a server that accepts `connections` connections from one address, and waits until it is the leader.
    pub(super) async fn start(binary: &Path, dir: &Path, prefix: &str, connections: usize) -> anyhow::Result<Self> {
        let ports = ReservedPort::several(3)?;
        let mut config = json!({
            "server": true,
            "bootstrap_expect": 1,
            "node_name": "bench",
            "data_dir": dir.join("data").display().to_string(),
            "log_level": "warn",
            "bind_addr": "127.0.0.1",
            "client_addr": "127.0.0.1",
            "disable_update_check": true,
            "ports": {
                "http": ports[0].number(), "server": ports[1].number(), "serf_lan": ports[2].number(),
                "serf_wan": -1, "dns": -1, "grpc": -1,
            },
            "performance": {"raft_multiplier": 1},
            "limits": {"http_max_conns_per_client": connections},
            "acl": {"enabled": true, "default_policy": "deny"},
        });
        if has_grpc_tls_port(&version(binary)?) {
            config["ports"]["grpc_tls"] = json!(-1);
        }
        let file = dir.join("consul.json");
        std::fs::write(&file, config.to_string()).context("write Consul's configuration")?;
        let mut command = Command::new(binary);
        command.args(["agent", "-config-file"]).arg(file);
        let mut process = Process::start("consul", &mut command, dir)?;

        let (address, deadline) = (ports[0].address().to_string(), Instant::now() + TIMEOUT);
        let admin_token = loop {
            match create_token(&address, "/v1/acl/bootstrap", "", "").await {
                Ok(token) => break token,
                Err(error) => {
                    process.expect_running()?;
                    anyhow::ensure!(Instant::now() < deadline, "Consul's ACLs do not start: {error:#}");
                    tokio::time::sleep(Duration::from_millis(100)).await;
                }
            }
        };
        let policy = json!({"Name": "reader", "Rules": format!("key_prefix \"{prefix}\" {{ policy = \"read\" }}")});
        let mut connection = Connection::open(&address).await?;
        put(&mut connection, "/v1/acl/policy", &admin_token, &policy.to_string()).await?;
        let reader = json!({"Policies": [{"Name": "reader"}]}).to_string();
        let reader_token = create_token(&address, "/v1/acl/token", &admin_token, &reader).await?;
        Ok(Self {
            address,
            reader_token,
            process,
            admin_token,
            _ports: ports,
        })
    }

    pub(super) async fn write(&self, connection: &mut Connection, key: &str, value: &str) -> anyhow::Result<()> {
        let response = put(connection, &format!("/v1/kv/{key}"), &self.admin_token, value).await?;
        anyhow::ensure!(response.as_bool() == Some(true), "Consul did not write {key}");
        Ok(())
    }
}

/// The first line of `consul version`, such as `Consul v1.7.3`.
pub(super) fn version(binary: &Path) -> anyhow::Result<String> {
    let output = Command::new(binary).arg("version").output();
    let output = output.with_context(|| format!("run {}; set CONSUL to Consul's binary", binary.display()))?;
    let text = String::from_utf8_lossy(&output.stdout);
    let line = text.lines().next().filter(|line| line.starts_with("Consul v"));
    let line = line.with_context(|| format!("{} is not Consul", binary.display()))?;
    Ok(line.to_owned())
}

/// Since 1.14 a server opens a fixed port for gRPC over TLS. Older versions reject the setting that closes it.
fn has_grpc_tls_port(version: &str) -> bool {
    let parts = version.trim_start_matches("Consul v").split('.');
    let mut numbers = parts.map_while(|part| part.parse::<u32>().ok());
    (numbers.next(), numbers.next()) >= (Some(1), Some(14))
}

async fn create_token(address: &str, path: &str, token: &str, body: &str) -> anyhow::Result<String> {
    let mut connection = Connection::open(address).await?;
    let created = put(&mut connection, path, token, body).await?;
    let secret = created["SecretID"].as_str().context("the token has no secret")?;
    Ok(secret.to_owned())
}

async fn put(connection: &mut Connection, path: &str, token: &str, body: &str) -> anyhow::Result<Value> {
    let length = body.len();
    let request = format!(
        "PUT {path} HTTP/1.1\r\nhost: consul\r\nx-consul-token: {token}\r\ncontent-length: {length}\r\n\r\n{body}"
    );
    let response = timeout(TIMEOUT, connection.send(request.as_bytes())).await;
    let (status, response) = response.with_context(|| format!("{path}: no answer in time"))??;
    ensure_success(status, response).with_context(|| format!("PUT {path}"))?;
    serde_json::from_slice(response).with_context(|| format!("{path}: no JSON"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn grpc_tls_port_exists_since_1_14() {
        let versions = ["Consul v1.7.3", "Consul v1.13.9", "Consul v1.14.0-dev", "Consul v2.0.0"];
        assert_eq!(versions.map(has_grpc_tls_port), [false, false, true, true]);
    }
}
