//! The watchers in `docs/examples`, copied as the manual says and given a callback that can fail.

use std::path::Path;
use std::process::Command;

use confman_e2e::harness::nodes::{LocalNodes, Options};
use confman_e2e::harness::repository_root;
use confman_launcher::processes::Process;
use confman_launcher::wait::eventually;
use serde_json::json;

use crate::examples::send_expecting_success;
use crate::nginx::Nginx;

/// Each file, its callback, and the replacement. That fails on its first call, and after it has taken the limit 0.
const CALLBACKS: [(&str, &str, &str); 3] = [
    (
        "watch.py",
        "lambda values: print(json.dumps(values), flush=True)",
        r#"lambda values, first=[1]: 1 / 0 if first and first.pop() else
            (print("limit", values["limit"], flush=True), 1 / values["limit"])"#,
    ),
    (
        "watch.mjs",
        "(values) => console.log(JSON.stringify(values))",
        r#"async (values) => {
            if (!globalThis.called) { globalThis.called = true; throw new Error("not yet"); }
            console.log(`limit ${values.limit}`);
            if (!values.limit) throw new Error("no limit");
        }"#,
    ),
    (
        "watch.go",
        "return json.NewEncoder(os.Stdout).Encode(values)",
        r#"if os.Getenv("CALLED") == "" { os.Setenv("CALLED", "yes"); return fmt.Errorf("not yet") }
        var config struct{ Limit int }
        json.Unmarshal(values, &config)
        fmt.Println("limit", config.Limit)
        _ = 1 / config.Limit
        return nil"#,
    ),
];

#[tokio::test]
async fn watchers_deliver_values_after_a_failure_and_keep_their_token() -> anyhow::Result<()> {
    let dir = tempfile::tempdir()?;
    let nodes = LocalNodes::start(&Options::new(dir.path(), 1)?).await?;
    let admin = format!("x-api-key: {}", nodes.api_key);
    let set_limit =
        async |limit: u32| send_expecting_success(&nodes, &admin, "PUT /api/v1/config/limit", &json!(limit)).await;
    set_limit(10).await?;
    std::fs::write(dir.path().join("token"), &nodes.api_key)?;
    copy_with_callbacks(dir.path())?;

    // The second start has a saved file that equals the live values.
    let url = format!("http://{}", nodes.http[0]);
    for run in ["first", "second"] {
        let watchers = start(dir.path(), run, &url)?;
        wait_for_limit(&watchers, 10).await;
        set_limit(0).await?;
        wait_for_limit(&watchers, 0).await;
        set_limit(10).await?;
        wait_for_limit(&watchers, 10).await;
    }

    // With the token, the redirect would lead to the live limit instead of the saved one.
    set_limit(20).await?;
    let nginx = Nginx::start(dir.path(), &nodes.http[0]).await?;
    let watchers = start(dir.path(), "moved", &format!("{}/moved", nginx.origin))?;
    wait_for_limit(&watchers, 10).await;
    for watcher in &watchers {
        eventually("the redirect is refused", async || {
            let log = std::fs::read_to_string(watcher.log()).unwrap_or_default();
            let is_refused = log.contains("302") || log.contains("401");
            is_refused.then_some(()).ok_or(log)
        })
        .await;
    }
    Ok(())
}

fn copy_with_callbacks(dir: &Path) -> anyhow::Result<()> {
    for (name, callback, replacement) in CALLBACKS {
        let source = std::fs::read_to_string(repository_root().join("docs/examples").join(name))?;
        anyhow::ensure!(source.contains(callback), "{name} has another callback");
        std::fs::write(dir.join(name), source.replace(callback, replacement))?;
    }
    let mut build = Command::new(repository_root().join("e2e/build/go"));
    build.args(["build", "-o"]).arg(dir.join("watch"));
    let outcome = build.arg(dir.join("watch.go")).output()?;
    anyhow::ensure!(outcome.status.success(), "{}", String::from_utf8_lossy(&outcome.stderr));
    Ok(())
}

fn start(dir: &Path, run: &str, url: &str) -> anyhow::Result<Vec<Process>> {
    let (mut python, mut javascript) = (Command::new("python3"), Command::new("node"));
    python.arg(dir.join("watch.py"));
    javascript.arg(dir.join("watch.mjs"));
    let go = Command::new(dir.join("watch"));
    let mut started = Vec::new();
    for (name, mut command) in [("go", go), ("python", python), ("node", javascript)] {
        command.arg("/").arg(dir.join(format!("{name}.json")));
        command.env("CONFMAN_URL", url).env("no_proxy", "*");
        command.env("CONFMAN_TOKEN_FILE", dir.join("token"));
        started.push(Process::start(&format!("{run}-{name}"), &mut command, dir)?);
    }
    Ok(started)
}

async fn wait_for_limit(watchers: &[Process], limit: u32) {
    for watcher in watchers {
        eventually("the application has the limit", async || {
            let log = std::fs::read_to_string(watcher.log()).unwrap_or_default();
            let last = log.lines().rev().find_map(|line| line.strip_prefix("limit "));
            let has_limit = last == Some(limit.to_string().as_str());
            has_limit
                .then_some(())
                .ok_or(format!("{}: {log}", watcher.log().display()))
        })
        .await;
    }
}
