//! The programs in `docs/examples` follow a real node through a change, a restart, a new credential and a start
//! during an outage, directly and through nginx.

use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use confman_e2e::harness::kubectl::text_at;
use confman_e2e::harness::nodes::{LocalNodes, Options};
use confman_e2e::harness::people::{AUTHOR, REVIEWER, TokenIssuer};
use confman_e2e::harness::repository_root;
use confman_launcher::processes::Process;
use confman_launcher::wait::eventually;
use serde_json::{Map, Value, json};

use crate::nginx::Nginx;
use crate::service_accounts::send;

/// One more key than fit on a page of the view with metadata.
const KEYS: usize = 1001;

#[tokio::test]
async fn examples_follow_changes_across_restart_and_token_rotation() -> anyhow::Result<()> {
    let dir = tempfile::tempdir()?;
    let issuer = TokenIssuer::new();
    let mut options = Options::new(dir.path(), 1)?;
    options.identity = issuer.identity()?;
    let mut nodes = LocalNodes::start(&options).await?;
    let subject = |name: &str| format!("user:{}/{name}", TokenIssuer::REALM);
    let admin = format!("x-api-key: {}", nodes.api_key);
    let bearer = |name: &str| format!("authorization: Bearer {}", issuer.token(name));
    let roles = json!({"viewer": [subject("old"), subject("new")], "publisher": [subject(AUTHOR), subject(REVIEWER)]});
    let namespace = json!({"path": "/apps", "settings": {"governance": {"roles": roles}}});
    send_expecting_success(&nodes, &admin, "POST /api/v1/namespaces", &namespace).await?;
    let mut view: Map<_, _> = (0..KEYS)
        .map(|number| (format!("key-{number}"), json!(number)))
        .collect();
    let changes: Vec<_> = view
        .iter()
        .map(|(key, value)| json!({"key": key, "value": value}))
        .collect();
    let request = json!({"namespace": "/apps", "changes": changes});
    let opened = send_expecting_success(&nodes, &bearer(AUTHOR), "POST /api/v1/publish-requests", &request).await?;
    let approve = format!("POST /api/v1/publish-requests/{}/approve", text_at(&opened, "/id"));
    let approval = json!({"digest": opened["digest"]});
    send_expecting_success(&nodes, &bearer(REVIEWER), &approve, &approval).await?;

    let token_file = dir.path().join("token");
    std::fs::write(&token_file, issuer.token("old"))?;
    let nginx = Nginx::start(dir.path(), &nodes.http[0]).await?;
    let urls = [
        format!("http://{}", nodes.http[0]),
        format!("{}/confman/", nginx.origin),
    ];
    build_go_example(dir.path())?;
    let mut examples = start_examples(dir.path(), "first", &urls)?;
    wait_until_printed(&mut examples, &view).await?;

    view.insert("inherited".to_owned(), json!({"retries": 3}));
    send_expecting_success(&nodes, &admin, "PUT /api/v1/config/inherited", &view["inherited"]).await?;
    wait_until_printed(&mut examples, &view).await?;

    std::fs::write(&token_file, issuer.token("new"))?;
    let roles = json!({"roles": {"viewer": [subject("new")]}});
    send_expecting_success(&nodes, &admin, "PUT /api/v1/namespaces/apps:roles", &roles).await?;
    nodes.restart(0).await?;
    view.insert("key-999".to_owned(), json!("größer"));
    send_expecting_success(&nodes, &admin, "PUT /api/v1/config/apps/key-999", &view["key-999"]).await?;
    wait_until_printed(&mut examples, &view).await?;
    wait_until_saved(dir.path(), examples.len(), &view).await;

    drop(examples);
    let behind_maintenance = [format!("{}/maintenance/", nginx.origin)];
    wait_until_printed(&mut start_examples(dir.path(), "foreign", &behind_maintenance)?, &view).await?;

    nodes.processes()[0].signal("KILL")?;
    let mut examples = start_examples(dir.path(), "second", &urls)?;
    wait_until_printed(&mut examples, &view).await?;

    std::fs::write(&token_file, format!("{}\n", nodes.api_key))?;
    nodes.restart(0).await?;
    view.insert("db".to_owned(), json!({"url": "postgres"}));
    send_expecting_success(
        &nodes,
        &admin,
        "PUT /api/v1/config/apps/db%C2%A6url",
        &json!("postgres"),
    )
    .await?;
    wait_until_printed(&mut examples, &view).await
}

async fn wait_until_saved(dir: &Path, count: usize, view: &Map<String, Value>) {
    for number in 0..count {
        eventually("the values are saved", async || {
            let text = std::fs::read(dir.join(format!("{number}.json"))).unwrap_or_default();
            let is_saved = serde_json::from_slice(&text).ok().as_ref() == Some(view);
            is_saved.then_some(()).ok_or(format!("watcher {number}"))
        })
        .await;
    }
}

pub(crate) async fn send_expecting_success(
    nodes: &LocalNodes,
    credential: &str,
    line: &str,
    body: &Value,
) -> anyhow::Result<Value> {
    let (status, response) = send(&nodes.http[0], credential, line, Some(body)).await?;
    anyhow::ensure!(matches!(status, 200 | 201), "{line}: {status} {response}");
    Ok(response)
}

/// `go run` would leave its child behind when it is killed.
fn build_go_example(dir: &Path) -> anyhow::Result<()> {
    let mut build = Command::new(repository_root().join("e2e/build/go"));
    build.args(["build", "-o"]).arg(dir.join("watch"));
    build.arg(repository_root().join("docs/examples/watch.go"));
    let outcome = build.output().context("run go")?;
    anyhow::ensure!(outcome.status.success(), "{}", String::from_utf8_lossy(&outcome.stderr));
    Ok(())
}

/// Starts each example for each of `urls`. Each saves its values under its position in the result.
fn start_examples(dir: &Path, run: &str, urls: &[String]) -> anyhow::Result<Vec<Process>> {
    let (examples, mut started) = (repository_root().join("docs/examples"), Vec::new());
    for url in urls {
        let (mut python, mut javascript) = (Command::new("python3"), Command::new("node"));
        python.arg(examples.join("watch.py"));
        javascript.arg(examples.join("watch.mjs"));
        for (name, mut command) in [
            ("go", Command::new(dir.join("watch"))),
            ("python", python),
            ("node", javascript),
        ] {
            let number = started.len();
            command.arg("/apps").arg(dir.join(format!("{number}.json")));
            command
                .env("CONFMAN_URL", url)
                .env("CONFMAN_TOKEN_FILE", dir.join("token"));
            started.push(Process::start(
                &format!("{run}-{number}-{name}"),
                command.env("no_proxy", "*"),
                dir,
            )?);
        }
    }
    Ok(started)
}

async fn wait_until_printed(examples: &mut [Process], view: &Map<String, Value>) -> anyhow::Result<()> {
    let deadline = Instant::now() + Duration::from_mins(1);
    for example in examples {
        loop {
            example.expect_running()?;
            let log = std::fs::read_to_string(example.log())?;
            let last = log.lines().rev().find_map(|line| serde_json::from_str(line).ok());
            if last.as_ref() == Some(view) {
                break;
            }
            anyhow::ensure!(
                Instant::now() < deadline,
                "{} lacks the view: {:#?}",
                example.log().display(),
                log.lines()
                    .map(|line| line.get(..200).unwrap_or(line))
                    .collect::<Vec<_>>()
            );
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    }
    Ok(())
}
