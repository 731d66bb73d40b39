//! Handles an incident with the plugin and a real node, while the Kubernetes API is down.

use std::net::TcpListener;
use std::path::Path;
use std::process::Command;

use anyhow::Context as _;
use serde_json::{Value, json};

use crate::quickstart::{run_confirming_prompt, start_with_samples};

#[test]
fn harmful_change_among_twenty_is_found_and_taken_back_without_kubernetes() -> anyhow::Result<()> {
    let dir = tempfile::tempdir()?;
    let (_node, setup) = start_with_samples(dir.path())?;
    for number in 1..=20 {
        let change = if number == 7 {
            "/payments/connect-timeout 1 --undo-window 1h -m 'Fail faster'".to_owned()
        } else {
            format!("/payments/flag-{number} true --undo-window 0s")
        };
        publish(&setup, &change)?;
    }

    // From here on, the plugin has to find out for itself that Kubernetes does not answer.
    write_kubeconfig_of_broken_server(&dir.path().join("kubeconfig"))?;
    let setup = setup.replace("CONFMAN_NO_KUBERNETES=true", "KUBECONFIG=kubeconfig NO_PROXY=127.0.0.1");
    let run = |line: &str| run_confirming_prompt(dir.path(), &format!("{setup}\n{line}"));
    let status = run("bob status")?;
    find_line(&status, &["cannot be read from Kubernetes"])?;
    find_line(&status, &["Review ", "rate-limit", "by user:dev/ada"])?;
    find_line(&run("bob search TIMEOUT")?, &["/payments/connect-timeout"])?;
    find_line(&run("bob audit /payments --values")?, &["user:dev/ada", "30 → 1"])?;
    let activity = run("bob activity --since 1h -o wide")?;
    let harmful = find_request(&activity, &["user:dev/ada", "30 → 1", "Delivered", "Fail faster"])?;
    find_line(&run(&format!("bob undo {harmful} -r outage"))?, &["needs nobody else"])?;
    run(r#"test "$(bob get /payments/connect-timeout)" = 30"#)?;
    find_line(
        &run("bob activity /payments --limit 1 -o wide")?,
        &["user:dev/bob", "1 → 30", "outage"],
    )?;

    // Without an undo window, nothing is asked and nothing else is done.
    let other = find_request(&activity, &["flag-20"])?;
    let refused = run(&format!("bob undo {other} || echo exit $?"))?;
    for part in ["needs 1 approval", &format!("revert {other}"), "exit 3"] {
        find_line(&refused, &[part])?;
    }
    assert!(!refused.contains("[y/N]"), "{refused}");
    run(r#"test "$(bob get /payments/flag-20)" = true"#)?;
    Ok(())
}

/// Ada submits `change`, and Bob approves it.
fn publish(setup: &str, change: &str) -> anyhow::Result<()> {
    let run = |line: &str| -> anyhow::Result<Value> {
        let mut shell = Command::new("bash");
        shell.arg("-c").arg(format!("{setup}\n{line} -o json"));
        let output = shell.env_remove("CONFMAN_API_KEY").output()?;
        anyhow::ensure!(output.status.success(), "{line}: {output:?}");
        Ok(serde_json::from_slice(&output.stdout)?)
    };
    let request = run(&format!("ada submit {change}"))?;
    run(&format!(
        "bob approve {} --yes --digest {}",
        request["id"], request["digest"]
    ))?;
    Ok(())
}

/// The server closes every connection at once.
fn write_kubeconfig_of_broken_server(path: &Path) -> anyhow::Result<()> {
    let listener = TcpListener::bind("127.0.0.1:0")?;
    let server = format!("http://{}", listener.local_addr()?);
    std::thread::spawn(move || listener.incoming().for_each(drop));
    let kubeconfig = json!({"apiVersion": "v1", "kind": "Config", "current-context": "down",
        "clusters": [{"name": "down", "cluster": {"server": server}}],
        "users": [{"name": "bob", "user": {}}],
        "contexts": [{"name": "down", "context": {"cluster": "down", "user": "bob"}}]});
    Ok(std::fs::write(path, kubeconfig.to_string())?)
}

fn find_line<'a>(screen: &'a str, parts: &[&str]) -> anyhow::Result<&'a str> {
    let found = screen
        .lines()
        .find(|line| parts.iter().all(|part| line.contains(*part)));
    found.with_context(|| format!("no line has {parts:?}:\n{screen}"))
}

fn find_request<'a>(screen: &'a str, parts: &[&str]) -> anyhow::Result<&'a str> {
    let mut words = find_line(screen, parts)?.split_whitespace();
    words
        .find(|word| word.starts_with("pr-"))
        .context("the row names no request")
}
