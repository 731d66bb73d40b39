//! Clients work through a real nginx with its default timeouts and limits.

use std::path::Path;
use std::process::Command;

use anyhow::Context as _;
use confman_e2e::harness::nodes::{LocalNodes, Options};
use confman_e2e::harness::repository_root;
use confman_launcher::ports::ReservedPort;
use confman_launcher::processes::{Process, workspace_binary};
use confman_launcher::wait::eventually;
use serde_json::json;

use crate::examples::send_expecting_success;

/// Passes `/confman/` to a node, and redirects `/moved/` there. Answers `/login/` with a page, `/maintenance/` with JSON, and
/// anything else with its own 404.
pub(crate) struct Nginx {
    pub(crate) origin: String,
    _process: Process,
    _port: ReservedPort,
}

impl Nginx {
    pub(crate) async fn start(dir: &Path, node: &str) -> anyhow::Result<Self> {
        let port = ReservedPort::new()?;
        let address = port.address();
        let folders = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"];
        let folders = folders.map(|kind| format!("{kind}_temp_path {kind};")).concat();
        let settings = format!(
            "daemon off; master_process off; pid nginx.pid; events {{}} http {{ access_log off; {folders} server {{ \
             listen {address}; location / {{ return 404; }} location /confman/ {{ proxy_pass http://{node}/; }} \
             location /login/ {{ default_type text/html; return 200 'Sign in'; }} \
             location /moved/ {{ return 302 http://{node}/api/v1/effective?plain=true; }} \
             location /maintenance/ {{ default_type application/json; return 200 '{{}}'; }} }} }}"
        );
        std::fs::write(dir.join("nginx.conf"), settings)?;
        let mut find = Command::new(repository_root().join("e2e/build/tool"));
        let program = String::from_utf8(find.args(["--path", "nginx"]).output()?.stdout)?;
        let mut command = Command::new(program.trim());
        command.args(["-e", "stderr", "-c", "nginx.conf", "-p"]).arg(dir);
        let process = Process::start("nginx", &mut command, dir).context("start nginx")?;
        eventually("nginx listens", async || {
            std::net::TcpStream::connect(address).map_err(|error| error.to_string())
        })
        .await;
        Ok(Self {
            origin: format!("http://{address}"),
            _process: process,
            _port: port,
        })
    }
}

/// Returns the body, a space and the status.
async fn curl(url: &str, options: &[&str]) -> anyhow::Result<String> {
    let mut command = tokio::process::Command::new("curl");
    command.args(["-sS", "--noproxy", "*", "-w", " %{http_code}", url]);
    Ok(String::from_utf8(command.args(options).output().await?.stdout)?)
}

#[tokio::test]
async fn default_clients_read_and_wait_through_nginx() -> anyhow::Result<()> {
    let dir = tempfile::tempdir()?;
    let nodes = LocalNodes::start(&Options::new(dir.path(), 1)?).await?;
    let (key, nginx) = (&nodes.api_key, Nginx::start(dir.path(), &nodes.http[0]).await?);
    let admin = format!("x-api-key: {key}");
    send_expecting_success(&nodes, &admin, "PUT /api/v1/config/limit", &json!(5)).await?;
    let url = format!("{}/confman", nginx.origin);

    let java_8 = "Accept: text/html, image/gif, image/jpeg, *; q=.2, */*; q=.2";
    for accept in [
        java_8,
        "Accept: application/json, text/plain, */*",
        "Accept;",
        "Accept:",
    ] {
        for path in [
            "effective?plain=true",
            "effective/limit",
            "config/limit",
            "config",
            "whoami",
        ] {
            let answer = curl(&format!("{url}/api/v1/{path}"), &["--oauth2-bearer", key, "-H", accept]).await?;
            assert!(
                answer.starts_with('{') && answer.ends_with(" 200"),
                "{accept} {path}: {answer}"
            );
        }
    }

    // nginx gives up after 60 seconds. The Consul client also has a password for a proxy.
    let token = format!("X-Consul-Token: {key}");
    let only_index = ["-H", &token, "-o", "/dev/null", "-w", "%header{x-consul-index}"];
    let index = curl(&format!("{url}/v1/kv/limit"), &only_index).await?;
    let (own_url, consul_url) = (
        format!("{url}/api/v1/effective?plain=true&wait=60s&index={index}"),
        format!("{url}/v1/kv/limit?raw&index={index}"),
    );
    let (own_options, consul_options) = (["--oauth2-bearer", key], ["-H", &token, "--user", "proxy:password"]);
    let (own, consul) = tokio::try_join!(curl(&own_url, &own_options), curl(&consul_url, &consul_options))?;
    assert_eq!((own.as_str(), consul.as_str()), (" 304", "5 200"));
    Ok(())
}

#[tokio::test]
async fn plugin_keeps_the_path_and_names_the_proxy() -> anyhow::Result<()> {
    let dir = tempfile::tempdir()?;
    let nodes = LocalNodes::start(&Options::new(dir.path(), 1)?).await?;
    let nginx = Nginx::start(dir.path(), &nodes.http[0]).await?;
    let admin = format!("x-api-key: {}", nodes.api_key);
    send_expecting_success(&nodes, &admin, "PUT /api/v1/config/limit", &json!(5)).await?;
    std::fs::write(dir.path().join("large"), vec![0xff; 900_000])?;

    for (path, arguments, code, expected) in [
        ("/confman", "get /limit", 0, "5"),
        ("/confman/api/v1/", "get /limit", 0, "5"),
        ("/confman", "get /absent", 4, "has no value"),
        ("/elsewhere", "get /limit", 1, "answered 404 Not Found, not Confman"),
        ("/login", "get /limit", 1, "answered 200 OK, not Confman"),
        (
            "/confman",
            "submit /large --file large",
            3,
            "413 Payload Too Large, not Confman",
        ),
    ] {
        let mut plugin = Command::new(workspace_binary("kubectl-confman")?);
        plugin.args(arguments.split(' ')).current_dir(dir.path());
        plugin.args(["--no-kubernetes", "--url", &format!("{}{path}", nginx.origin)]);
        plugin.env("CONFMAN_API_KEY", format!("{}\n", nodes.api_key));
        let output = plugin.env("no_proxy", "*").output()?;
        let printed = String::from_utf8([output.stdout, output.stderr].concat())?;
        assert!(printed.contains(expected), "{path} {arguments}: {printed}");
        assert_eq!(output.status.code(), Some(code), "{printed}");
    }
    Ok(())
}
