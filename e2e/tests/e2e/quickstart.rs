//! Runs the quick start's `sh` blocks against the node that `make run` starts. Each line of a `text` block must be in
//! the output of the block before it.

use std::io::Write as _;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::Context as _;
use confman_e2e::harness::repository_root;
use confman_launcher::processes::{Process, workspace_binary};

const BANNER_END: &str = "Ctrl-C stops it.";
const START_TIMEOUT: Duration = Duration::from_mins(1);

#[test]
fn quick_start_commands_produce_documented_output() -> anyhow::Result<()> {
    let page = std::fs::read_to_string(repository_root().join("docs/quickstart.md"))?;
    let (_, steps) = page.split_once("\n### Review a change\n").context("no first step")?;
    let (steps, _) = steps.split_once("\n## ").context("no section follows the steps")?;
    let dir = tempfile::tempdir()?;
    let (_node, setup) = start_with_samples(dir.path())?;

    let mut output = String::new();
    for block in steps.split("```").skip(1).step_by(2) {
        if let Some(commands) = block.strip_prefix("sh\n") {
            let request = output.split_whitespace().rfind(|word| word.starts_with("pr-"));
            let commands = commands.replace("REQUEST", request.unwrap_or_default());
            output = run_confirming_prompt(dir.path(), &format!("{setup}\n{commands}"))?;
        } else if let Some(expected) = block.strip_prefix("text\n") {
            for line in expected.lines() {
                anyhow::ensure!(output.contains(line), "{line:?} is not in:\n{output}");
            }
        }
    }
    anyhow::ensure!(!output.is_empty(), "the page has no commands");
    Ok(())
}

/// Starts the node of `make run`, and returns it with the commands that set up a shell.
pub(crate) fn start_with_samples(dir: &Path) -> anyhow::Result<(Process, String)> {
    workspace_binary("kubectl-confman")?;
    let mut command = Command::new(workspace_binary("confman-node")?);
    command.args(["dev", "--samples", "--port", "0", "--data-dir"]);
    command.arg(dir.join("data")).env("CONFMAN_LOG", "off");
    let mut node = Process::start("node", &mut command, dir)?;
    let setup = wait_for_shell_setup(&mut node)?;
    Ok((node, setup))
}

/// Returns the commands that the node's banner says to paste.
fn wait_for_shell_setup(node: &mut Process) -> anyhow::Result<String> {
    let started = Instant::now();
    loop {
        let printed = std::fs::read_to_string(node.log())?;
        if let Some((start, end)) = printed.find("export ").zip(printed.find(BANNER_END)) {
            return Ok(printed[start..end].to_owned());
        }
        node.expect_running()?;
        anyhow::ensure!(started.elapsed() < START_TIMEOUT, "no banner in:\n{printed}");
        std::thread::sleep(Duration::from_millis(50));
    }
}

/// Runs `commands` on a pseudo-terminal, answers `y` to their one prompt, and returns the output.
pub(crate) fn run_confirming_prompt(dir: &Path, commands: &str) -> anyhow::Result<String> {
    std::fs::write(dir.join("step"), commands)?;
    let mut command = Command::new("script");
    command.args(["--quiet", "--return", "--command", "bash -eu step", "/dev/null"]);
    command.current_dir(dir).env("NO_COLOR", "1");
    command.env_remove("CONFMAN_API_KEY");
    let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
    // Keep stdin open until the end: closing it looks like the user leaving the terminal.
    let mut stdin = child.stdin.take().context("script(1) reads")?;
    stdin.write_all(b"y\n")?;
    let output = child.wait_with_output()?;
    let printed = String::from_utf8_lossy(&output.stdout).into_owned();
    anyhow::ensure!(output.status.success(), "{commands}\n{printed}");
    Ok(printed)
}
