//! The setup that the nodes of one test cluster share: cluster ID, CA, bootstrap token and API keys.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::Context as _;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use confman_api::client::{OperatorClient, OperatorClientOptions};
use confman_api::internal::{Identity, InitialiseRequest};
use confman_launcher::node::{Addresses, NodeConfig};
use ed25519_dalek::SigningKey;
use serde_json::json;
use sha2::{Digest as _, Sha256};

use crate::harness::certificates::Authority;

/// Subdirectory for the service account issuer's files, if a test creates them.
pub(super) const SERVICE_ACCOUNTS_DIR: &str = "service-accounts";
/// Number of API keys for watch clients; a node limits the watches of each principal.
const WATCH_KEYS: usize = 16;

/// The shared identity and credentials of one cluster, with their files in one directory.
pub(crate) struct ClusterFixture {
    dir: PathBuf,
    cluster_id: String,
    token: String,
    authority: Authority,
    /// An API key with the admin role on `/`.
    pub(crate) api_key: String,
    /// More admin keys, for watch clients.
    pub(crate) watch_keys: Vec<String>,
}

impl ClusterFixture {
    pub(crate) fn create(dir: &Path) -> anyhow::Result<Self> {
        let cluster_id = uuid::Uuid::new_v4().to_string();
        let token = uuid::Uuid::new_v4().to_string();
        let keys = dir.join("keys");
        std::fs::create_dir_all(&keys).context("create the folder of API keys")?;
        let watch_keys = (0..WATCH_KEYS).map(|number| create_api_key(&keys, &watch_key_name(number)));
        std::fs::write(dir.join("token"), &token).context("write the token")?;
        Ok(Self {
            dir: dir.to_owned(),
            authority: Authority::new(&cluster_id)?,
            api_key: create_api_key(&keys, "bench")?,
            watch_keys: watch_keys.collect::<anyhow::Result<_>>()?,
            cluster_id,
            token,
        })
    }

    /// Builds the command that runs `binary` as a node at `addresses` with its data in `data_dir`. Issues a certificate
    /// for `host` into `tls_dir` unless that directory exists.
    pub(crate) fn node_command(
        &self,
        binary: &Path,
        data_dir: PathBuf,
        tls_dir: PathBuf,
        addresses: &Addresses,
        host: &str,
    ) -> anyhow::Result<Command> {
        if !tls_dir.exists() {
            self.authority.write_node_folder(&tls_dir, host)?;
        }
        let config = NodeConfig {
            cluster_id: &self.cluster_id,
            addresses,
            data_dir,
            tls_dir,
            api_keys_dir: self.dir.join("keys"),
            bootstrap_token_file: self.dir.join("token"),
        };
        let mut command = Command::new(binary);
        command.arg("run").args(config.into_flags());
        let issuer_dir = self.dir.join(SERVICE_ACCOUNTS_DIR);
        command.env("CONFMAN_SERVICE_ACCOUNT_ISSUER_DIR", issuer_dir);
        Ok(command)
    }

    pub(crate) fn operator_client(&self, addresses: &[Addresses], timeout: Duration) -> anyhow::Result<OperatorClient> {
        let leaf = self.authority.leaf("courier", "localhost")?;
        let options = OperatorClientOptions {
            endpoints: addresses.iter().map(Addresses::internal_url).collect(),
            ca_pem: self.authority.certificate().as_bytes().to_vec(),
            certificate_pem: leaf.certificate.into_bytes(),
            key_pem: leaf.key.into_bytes(),
            timeout,
        };
        OperatorClient::new(&options).context("build the courier's client")
    }

    /// Builds the bootstrap request. It allows direct writes on `/` and makes the API keys admins, so that the load
    /// needs no approvals.
    pub(crate) fn bootstrap_request(
        &self,
        addresses: &[Addresses],
        identity: &Identity,
    ) -> anyhow::Result<InitialiseRequest> {
        let seed: [u8; 32] = Sha256::digest(uuid::Uuid::new_v4().as_bytes()).into();
        let public_key = SigningKey::from_bytes(&seed).verifying_key();
        let not_after = jiff::Timestamp::now() + Duration::from_hours(80 * 24);
        let members: Vec<_> = addresses.iter().map(|address| &address.peer).collect();
        let mut admins = ["user:bench", "user:bench/author", "user:bench/reviewer", "key:bench"]
            .map(str::to_owned)
            .to_vec();
        admins.extend((0..WATCH_KEYS).map(|number| format!("key:{}", watch_key_name(number))));
        let body = json!({
            "token": self.token,
            "clusterId": self.cluster_id,
            "kubernetesNamespace": "bench",
            "name": "bench",
            "members": members,
            "rootAdmins": admins,
            "workflow": {"requireApproval": false, "minApprovers": 1},
            "stampKey": {
                "keyId": "bench",
                "publicKey": STANDARD.encode(public_key.as_bytes()),
                "notAfter": format!("{not_after:.3}"),
            },
            "identity": identity,
        });
        serde_json::from_value(body).context("write the bootstrap request")
    }
}

fn watch_key_name(number: usize) -> String {
    format!("watch-{number}")
}

/// Generates an API key and writes its digest to `dir`, where the nodes read it.
fn create_api_key(dir: &Path, name: &str) -> anyhow::Result<String> {
    let random = || uuid::Uuid::new_v4().simple();
    let key = format!("confman_bench_{}{}", random(), random());
    let digest = format!("sha256:{}", hex::encode(Sha256::digest(&key)));
    std::fs::write(dir.join(name), digest).with_context(|| format!("write the key {name}"))?;
    Ok(key)
}
