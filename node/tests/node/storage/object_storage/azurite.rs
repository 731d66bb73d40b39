//! Runs Azurite, Microsoft's Blob Storage emulator, with a mock Entra ID token endpoint.

use std::net::SocketAddr;
use std::process::{Command, Stdio};

use axum::{Json, Router};
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use confman_launcher::ports::ReservedPort;
use confman_launcher::processes::Process;
use confman_launcher::wait::eventually;
use http::StatusCode;
use rcgen::CertificateParams;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio_util::task::AbortOnDropHandle;

use super::Environment;
use super::gateway::serve;
use crate::harness::certificates::{TestCa, tls_client};

const TOOL_SCRIPT: &str = "../e2e/build/tool";
pub(super) const ACCOUNT: &str = "confman";
pub(super) const KEY: &str = "bm90LW11Y2gtb2YtYS1zZWNyZXQ=";
/// Content of the projected service account token.
const FEDERATED_TOKEN: &str = "projected-token";

/// Stopped on drop.
pub(super) struct Azurite {
    address: SocketAddr,
    entra_url: String,
    _entra: AbortOnDropHandle<()>,
    _process: Process,
    dir: TempDir,
}

impl Azurite {
    /// Starts Azurite with an empty `backups` container. Uses HTTPS, which Azurite requires for bearer tokens.
    pub(super) async fn start() -> Self {
        let installed = Command::new(TOOL_SCRIPT).args(["azurite", "--version"]).output();
        let installed = installed.expect("the script runs");
        assert!(installed.status.success(), "{installed:?}");
        let dir = tempfile::tempdir().expect("a temporary folder");
        let port = ReservedPort::new().expect("a port");
        let (address, authority) = (port.address(), TestCa::new());
        let names = CertificateParams::new([address.ip().to_string()]).expect("a name");
        authority.write(&authority.sign(&names), dir.path());
        std::fs::write(dir.path().join("token"), FEDERATED_TOKEN).expect("it can be written");

        let mut command = Command::new(std::fs::canonicalize(TOOL_SCRIPT).expect("the script"));
        command
            .args(["azurite", "--disableTelemetry", "--inMemoryPersistence", "--silent"])
            .args(["--skipApiVersionCheck", "--oauth", "basic"])
            .args(["--cert", "tls.crt", "--key", "tls.key"])
            .args(["--blobHost", &address.ip().to_string()])
            .args(["--blobPort", &address.port().to_string()])
            .env("AZURITE_ACCOUNTS", format!("{ACCOUNT}:{KEY}"))
            .current_dir(dir.path())
            .stdout(Stdio::null());
        let process = Process::spawn(command, &dir.path().join("log"));
        let client = reqwest::Client::builder().tls_backend_preconfigured(tls_client(Some(&authority), None));
        let client = client.no_proxy().build().expect("a client");
        let created = eventually("Azurite answers", async || {
            let request = client.put(format!("https://{address}/{ACCOUNT}/backups?restype=container"));
            request.bearer_auth(access_token()).send().await
        })
        .await;
        assert_eq!(created.status(), 201, "{created:?}");

        let entra = Router::new().route("/tenant/oauth2/v2.0/token", axum::routing::post(exchange_token));
        let (entra_url, entra) = serve(entra).await;
        Self {
            address,
            entra_url,
            _entra: entra,
            _process: process,
            dir,
        }
    }

    fn file(&self, name: &str) -> String {
        self.dir.path().join(name).display().to_string()
    }

    /// Returns the environment for backups to `url`, without credentials.
    pub(super) fn environment(&self, url: &str) -> Environment {
        vec![
            ("CONFMAN_BACKUP_URL", url.to_owned()),
            ("AZURE_STORAGE_ENDPOINT", format!("https://{}/{ACCOUNT}", self.address)),
            ("SSL_CERT_FILE", self.file("ca.crt")),
            // Overrides the metadata service, which the client would query if it found no credentials.
            ("AZURE_MSI_ENDPOINT", self.entra_url.clone()),
        ]
    }

    /// Returns the variables that the AKS workload identity webhook injects, and allows plain HTTP for the token
    /// endpoint.
    pub(super) fn workload_identity(&self) -> Environment {
        vec![
            ("AZURE_AUTHORITY_HOST", format!("{}/", self.entra_url)),
            ("AZURE_TENANT_ID", "tenant".to_owned()),
            ("AZURE_CLIENT_ID", "client".to_owned()),
            ("AZURE_FEDERATED_TOKEN_FILE", self.file("token")),
            ("AZURE_ALLOW_HTTP", "true".to_owned()),
        ]
    }
}

async fn exchange_token(form: String) -> Result<Json<Value>, StatusCode> {
    let has = |field: &str| form.split('&').any(|found| found == field);
    if has("client_id=client") && has(&format!("client_assertion={FEDERATED_TOKEN}")) {
        return Ok(Json(json!({"access_token": access_token(), "expires_in": 3600})));
    }
    Err(StatusCode::UNAUTHORIZED)
}

/// Builds an unsigned token. Azurite checks the issuer, audience and lifetime, but not the signature.
fn access_token() -> String {
    let now = jiff::Timestamp::now().as_second();
    let claims = json!({"iss": "https://sts.windows.net/tenant/", "aud": "https://storage.azure.com",
        "iat": now - 60, "nbf": now - 60, "exp": now + 3600});
    let [header, claims] = [json!({"alg": "RS256"}), claims].map(|part| URL_SAFE_NO_PAD.encode(part.to_string()));
    format!("{header}.{claims}.unsigned")
}
