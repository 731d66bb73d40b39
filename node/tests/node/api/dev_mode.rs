//! Tests `confman-node dev`: the commands that it prints work, and it cleans up its temporary data.

use std::io::{BufRead as _, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use confman_launcher::processes::Process;
use reqwest::Method;
use serde_json::json;

use crate::harness::cluster::NODE_BINARY;
use crate::harness::http::{HttpRequest, HttpResponse, get};

pub(crate) struct DevBanner {
    pub(crate) url: String,
    pub(crate) key: String,
    data_dir: PathBuf,
    /// The `Authorization` header value for Ada; `bob` is the same for Bob.
    pub(crate) ada: String,
    pub(crate) bob: String,
    /// The sample shell commands in the banner.
    commands: String,
}

impl DevBanner {
    async fn get(&self, authorization: &str, path: &str) -> HttpResponse {
        let request = HttpRequest::new(Method::GET, format!("{}/api/v1{path}", self.url), None);
        let request = request.header("authorization", authorization);
        request.send().await.expect("an answer")
    }
}

/// Returns the command that runs a dev-mode node on a free port.
pub(crate) fn dev_command() -> Command {
    let mut command = Command::new(NODE_BINARY);
    command.args(["dev", "--port", "0"]);
    command
}

/// Starts `command` with its log in `dir/log`, and reads its banner.
pub(crate) fn start_dev(mut command: Command, dir: &Path) -> (Process, DevBanner) {
    command.stdout(Stdio::piped());
    let mut process = Process::spawn(command, &dir.join("log"));
    let banner = read_banner(&mut process);
    (process, banner)
}

fn read_banner(process: &mut Process) -> DevBanner {
    let out = process.take_stdout().expect("standard output is a pipe");
    let mut lines = BufReader::new(out).lines().map(|line| line.expect("text"));
    let first = lines.next().expect("a first line");
    let key = lines.next().expect("a second line");
    let (head, dir) = first.split_once("; data in ").expect("the folder is named");
    let mut commands = Vec::new();
    let mut lines = lines.skip_while(|line| !line.starts_with("export "));
    while commands.last().is_none_or(|line| line != "Ctrl-C stops it.") {
        commands.push(lines.next().expect("the end of the welcome"));
    }
    commands.pop();
    let authorization = |variable: &str| {
        let begin = format!("export {variable}='Authorization: ");
        let line = commands.iter().find(|line| line.starts_with(&begin));
        let line = line.expect("the token is named");
        line[begin.len()..].trim_end_matches('\'').to_owned()
    };
    let (ada, bob) = (authorization("ADA"), authorization("BOB"));
    DevBanner {
        ada,
        bob,
        commands: commands.join("\n"),
        url: head.rsplit(' ').next().expect("the URL is named").to_owned(),
        key: key.rsplit(' ').next().expect("the key is named").to_owned(),
        data_dir: PathBuf::from(dir),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn dev_mode_serves_values_and_removes_temporary_data() {
    let dir = tempfile::tempdir().expect("a temporary folder");
    let (mut process, banner) = start_dev(dev_command(), dir.path());

    let url = format!("{}/api/v1/config/greeting", banner.url);
    let request = HttpRequest::new(Method::PUT, url.clone(), Some(&banner.key)).body("application/json", "\"hello\"");
    let written = request.send().await.expect("an answer");
    assert_eq!(written.status, 200, "{}", written.text);
    let read = get(&url, Some(&banner.key)).await.expect("an answer");
    assert_eq!(read.json()["value"].as_str(), Some("hello"));
    assert_eq!(read.json()["version"].as_u64(), Some(1));
    let audit = HttpRequest::new(Method::GET, format!("{}/api/v1/audit", banner.url), Some(&banner.key)).await;
    assert_eq!(audit.json()["items"][0]["action"], "config.unreviewed");
    let url = format!("{}/health/ready?level=linearizable", banner.url);
    HttpRequest::new(Method::GET, url, None).await.assert_status(200);

    let login =
        |host| HttpRequest::new(Method::GET, format!("{}/ui/config.json", banner.url), None).header("host", host);
    let token = login("localhost:8080").await.json()["users"][1]["token"].take();
    let bob = format!("Bearer {}", token.as_str().expect("a token"));
    assert_eq!(banner.get(&bob, "/whoami").await.json()["principal"], "user:dev/bob");
    let foreign = login("site.example").await.json();
    assert_eq!(
        foreign,
        json!({"mode": "node", "providers": []}),
        "no other site gets the tokens"
    );

    assert!(banner.data_dir.exists());
    let status = process.stop("INT").await;
    assert_eq!(status.code(), Some(0));
    assert!(!banner.data_dir.exists(), "the temporary folder is gone");
}

#[tokio::test(flavor = "multi_thread")]
async fn printed_walkthrough_drafts_publishes_and_rolls_back() {
    let dir = tempfile::tempdir().expect("a temporary folder");
    let (mut process, dev) = start_dev(dev_command(), dir.path());
    let script = include_str!("../../../src/cli/dev/people.txt").trim_end();
    assert!(dev.commands.contains(script), "{}", dev.commands);
    let calls = script
        .lines()
        .filter(|line| line.contains("curl ") || line.starts_with("decide "));
    // One extra match is the definition of `decide`.
    assert_eq!(calls.count(), 10 + 1, "ten commands");
    let mut shell = tokio::process::Command::new("bash");
    shell.args(["-euc", script]).current_dir(dir.path());
    shell.env("url", format!("{}/api/v1", dev.url));
    shell
        .env("ADA", format!("Authorization: {}", dev.ada))
        .env("BOB", format!("Authorization: {}", dev.bob));
    let output = shell.output().await.expect("bash runs");
    let printed = String::from_utf8(output.stdout).expect("text");
    let errors = String::from_utf8_lossy(&output.stderr).into_owned();
    assert!(output.status.success(), "{printed}{errors}");
    assert!(printed.contains("/problems/self-approval"), "{printed}");
    for version in 1..=3 {
        assert!(
            printed.contains(&format!("\"publishedVersion\":{version}")),
            "{version}: {printed}"
        );
    }
    assert_eq!(dev.get(&dev.ada, "/whoami").await.json()["principal"], "user:dev/ada");
    let read = dev.get(&dev.ada, "/config/shop/rate-limit").await.json();
    assert_eq!((&read["value"], &read["version"]), (&json!(1000), &json!(3)));
    assert!(
        printed.trim_end().ends_with('}') && printed.contains("\"version\":3"),
        "{printed}"
    );
    process.stop("INT").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn dev_mode_keeps_explicit_data_dir() {
    let dir = tempfile::tempdir().expect("a temporary folder");
    let data = dir.path().join("data");
    for round in 1..=2 {
        let mut command = dev_command();
        command.arg("--data-dir").arg(&data);
        let (mut process, banner) = start_dev(command, dir.path());
        let url = format!("{}/api/v1/config/round", banner.url);
        let request = HttpRequest::new(Method::PUT, url, Some(&banner.key)).body("application/json", round.to_string());
        let written = request.send().await.expect("an answer");
        assert_eq!(written.json()["version"].as_u64(), Some(round), "{}", written.text);
        let whoami = banner.get(&banner.ada, "/whoami").await;
        assert_eq!(whoami.json()["principal"], "user:dev/ada", "{}", whoami.text);
        process.stop("TERM").await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn samples_and_keys_survive_restart() {
    let dir = tempfile::tempdir().expect("a temporary folder");
    let start = || {
        let mut command = dev_command();
        command.args(["--samples", "--data-dir"]);
        command.arg(dir.path().join("data"));
        start_dev(command, dir.path())
    };
    let read_as_canary = |banner: &DevBanner| {
        let read = r#"curl -sS -H "X-API-Key: $CANARY_KEY" -H 'Accept: text/x-dotenv' $url/effective/search"#;
        let script = format!("{}\n{read}", banner.commands);
        let output = Command::new("bash").args(["-euc", &script]).output();
        let output = output.expect("bash runs");
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stdout).expect("text")
    };

    let (mut process, first) = start();
    let before = first.get(&first.bob, "/config/payments/rate-limit").await;
    assert_eq!(before.json()["value"], 100);
    process.kill();

    let (_process, banner) = start();
    assert_eq!(banner.key, first.key, "an exported key survives a restart");
    assert_eq!(read_as_canary(&banner), "workers=4\n");
    let requests = banner.get(&banner.bob, "/publish-requests").await;
    assert_eq!(
        requests.item_fields("state"),
        [
            "Published",
            "Published",
            "Published",
            "PendingReview",
            "PendingReview",
            "Published",
            "Published"
        ],
        "the samples are added once"
    );
    let inbox = banner.get(&banner.ada, "/publish-requests?waiting-for=me").await;
    assert_eq!(inbox.item_fields("keys"), [3]);
    let path = crate::harness::bodies::request_path(&inbox.json()["items"][0]);
    let waiting = banner.get(&banner.ada, &path).await;
    waiting.assert_contains("30 (from /payments) → 3");
    waiting.assert_omits("warnings");
}

#[test]
fn keys_generate_prints_key_and_digest() {
    let generated = Command::new(NODE_BINARY)
        .args(["keys", "generate", "--environment", "prod"])
        .output();
    let generated = String::from_utf8(generated.expect("the program runs").stdout).expect("text");
    let mut lines = generated
        .lines()
        .map(|line| line.rsplit(' ').next().unwrap_or("").to_owned());
    let (key, digest) = (lines.next().expect("a key"), lines.next().expect("a digest"));
    assert!(key.starts_with("confman_prod_"), "{key}");
    assert_eq!(confman_node::auth::api_keys::api_key_digest(&key).to_string(), digest);
}
