//! Runs a real S3-compatible server on a loopback address.

use std::process::{Command, Stdio};

use confman_launcher::ports::ReservedPort;
use confman_launcher::processes::Process;
use confman_launcher::wait::eventually;
use tempfile::TempDir;

/// Installs the server and, if given arguments, runs it.
const SCRIPT: &str = "../e2e/suites/s3-server";
pub(crate) const ACCESS_KEY_ID: &str = "confman-test";
pub(crate) const SECRET_ACCESS_KEY: &str = "not-much-of-a-secret";

/// Stopped on drop.
pub(crate) struct S3Server {
    pub(crate) address: String,
    _process: Process,
    _dir: TempDir,
}

impl S3Server {
    /// Starts a server with an empty `backups` bucket.
    pub(crate) async fn start() -> Self {
        let installed = Command::new(SCRIPT).status().expect("the script runs");
        assert!(installed.success(), "the server can be installed");
        let dir = tempfile::tempdir().expect("a temporary folder");
        // The server treats each directory as a bucket.
        std::fs::create_dir_all(dir.path().join("buckets/backups")).expect("the folder can be made");
        let port = ReservedPort::new().expect("a port");
        let address = port.address().to_string();
        let mut command = Command::new(SCRIPT);
        command
            .args([&address, ACCESS_KEY_ID, SECRET_ACCESS_KEY])
            .arg(dir.path().join("buckets"))
            .stdout(Stdio::null());
        let process = Process::spawn(command, &dir.path().join("log"));
        let server = Self {
            address,
            _process: process,
            _dir: dir,
        };
        eventually("the server listens", async || {
            tokio::net::TcpStream::connect(&server.address).await.map(drop)
        })
        .await;
        server
    }

    pub(crate) fn environment(&self, url: &str) -> Vec<(&'static str, String)> {
        vec![
            ("CONFMAN_BACKUP_URL", url.to_owned()),
            ("AWS_ENDPOINT", format!("http://{}", self.address)),
            ("AWS_ALLOW_HTTP", "true".to_owned()),
            ("AWS_REGION", "us-east-1".to_owned()),
            ("AWS_ACCESS_KEY_ID", ACCESS_KEY_ID.to_owned()),
            ("AWS_SECRET_ACCESS_KEY", SECRET_ACCESS_KEY.to_owned()),
        ]
    }
}
