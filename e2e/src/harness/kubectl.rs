//! Runs `kubectl` as a user would, showing each command and its output.

use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::time::Duration;

use anyhow::Context as _;
use serde_json::{Value, json};

use crate::harness::console::{Console, PollResult};
use crate::harness::repository_root;

/// How a command is run as a particular user.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Identity {
    /// The kubeconfig has a context with separate credentials for each user.
    Context,
    /// The kubeconfig's user may impersonate.
    Impersonation,
}

#[derive(Clone, Debug)]
pub struct Kubectl {
    pub program: PathBuf,
    /// `None` uses the default kubeconfig.
    pub kubeconfig: Option<PathBuf>,
    pub identity: Identity,
    pub variables: Vec<(&'static str, String)>,
}

/// The subcommand of our plugin. `kubectl` accepts flags for a plugin only after this word.
const PLUGIN: &str = "confman";
const ERASE_LINE: &str = "\u{1b}[K";
const PROMPT_SUFFIX: &str = "[y/N] ";
/// More prompts than any one shell snippet shows.
const MAX_PROMPTS: usize = 8;

impl Kubectl {
    /// Returns a copy whose contexts all default to `namespace`. Writes an overlay kubeconfig into `dir` and leaves the
    /// current one unchanged.
    pub(crate) fn with_namespace(&self, namespace: &str, dir: &Path) -> anyhow::Result<Self> {
        let current: Value = serde_json::from_str(&self.run_silently(&["config", "view", "-o", "json"])?)?;
        let mut overlay = json!({"apiVersion": "v1", "kind": "Config"});
        for field in ["current-context", "contexts"] {
            overlay[field] = current[field].clone();
        }
        for context in overlay["contexts"].as_array_mut().into_iter().flatten() {
            context["context"]["namespace"] = json!(namespace);
        }
        let path = dir.join("kubeconfig");
        std::fs::write(&path, overlay.to_string()).with_context(|| format!("write {}", path.display()))?;
        let base = match &self.kubeconfig {
            Some(own) => own.display().to_string(),
            None => {
                std::env::var("KUBECONFIG").or_else(|_| std::env::var("HOME").map(|home| home + "/.kube/config"))?
            }
        };
        Ok(Self {
            kubeconfig: Some(format!("{}:{base}", path.display()).into()),
            ..self.clone()
        })
    }

    /// Runs a command as `user` (`None` for the admin), and shows it and its output.
    ///
    /// # Errors
    /// If the command fails; the error includes its stderr.
    pub fn run(&self, console: &Console, user: Option<&str>, arguments: &[&str]) -> anyhow::Result<String> {
        console.command(&self.format_command(user, arguments));
        let printed = stdout_or_error(&self.execute(user, arguments)?)?;
        console.output(&printed);
        Ok(printed)
    }

    pub(crate) fn run_hiding_output(&self, console: &Console, arguments: &[&str]) -> anyhow::Result<()> {
        console.command(&self.format_command(None, arguments));
        stdout_or_error(&self.execute(None, arguments)?).map(drop)
    }

    /// Runs shell `lines` in a pseudo-terminal and answers `y` to every prompt. Shows the lines, then shows and returns
    /// the final terminal contents.
    ///
    /// # Errors
    /// If the shell fails; the error includes the terminal contents.
    pub(crate) fn run_confirming_prompts(&self, console: &Console, lines: &str) -> anyhow::Result<String> {
        console.command(lines);
        let mut command = self.with_environment(Command::new("script"));
        let shell = format!("bash -ec {}", shell_quote(lines));
        command.args(["--quiet", "--return", "--command", &shell, "/dev/null"]);
        command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        let mut child = command.spawn().context("run script(1), which brings a terminal")?;
        // Keep stdin open until the end: closing it looks like the user leaving the terminal.
        let mut stdin = child.stdin.take().context("script(1) reads")?;
        stdin.write_all(&b"y\n".repeat(MAX_PROMPTS)).context("answer")?;
        let output = child.wait_with_output().context("wait for the terminal")?;
        // The answers were typed ahead, so put each one next to its prompt.
        let text = String::from_utf8_lossy(&output.stdout).replace(PROMPT_SUFFIX, &format!("{PROMPT_SUFFIX}y\n"));
        let visible_text = |line: &str| line.rsplit(ERASE_LINE).next().unwrap_or_default().trim_end().to_owned();
        let on_terminal = text.lines().map(visible_text).skip_while(|line| line == "y");
        let screen = on_terminal.collect::<Vec<_>>().join("\n");
        console.output(&screen);
        anyhow::ensure!(output.status.success(), "{lines}: {}\n{screen}", output.status);
        Ok(screen)
    }

    /// Runs a command that must be rejected, shows it and its error message, and returns the message.
    ///
    /// # Errors
    /// If the command succeeds.
    pub fn run_expecting_rejection(
        &self,
        console: &Console,
        user: Option<&str>,
        arguments: &[&str],
    ) -> anyhow::Result<String> {
        console.command(&self.format_command(user, arguments));
        let output = self.execute(user, arguments)?;
        let rejection = String::from_utf8_lossy(&output.stderr).into_owned();
        console.output(&rejection);
        anyhow::ensure!(!output.status.success(), "this was accepted, and must not be");
        Ok(rejection)
    }

    pub fn run_silently(&self, arguments: &[&str]) -> anyhow::Result<String> {
        let output = self.execute(None, arguments)?;
        anyhow::ensure!(
            output.status.success(),
            "{}: {}",
            self.format_command(None, arguments),
            String::from_utf8_lossy(&output.stderr).trim()
        );
        Ok(String::from_utf8_lossy(&output.stdout).into_owned())
    }

    pub fn get(&self, namespace: &str, kind: &str, name: &str) -> anyhow::Result<Option<Value>> {
        let printed = self.run_silently(&["-n", namespace, "get", kind, name, "--ignore-not-found", "-o", "json"])?;
        if printed.trim().is_empty() {
            return Ok(None);
        }
        serde_json::from_str(&printed)
            .map(Some)
            .context("read what kubectl printed")
    }

    pub(crate) fn wait_for<T>(
        &self,
        console: &Console,
        (namespace, kind, name): (&str, &str, &str),
        timeout: Duration,
        check: impl Fn(&Value) -> anyhow::Result<PollResult<T>>,
    ) -> anyhow::Result<T> {
        console.wait_for(&format!("{kind} {name}"), timeout, || {
            match self.get(namespace, kind, name)? {
                Some(object) => check(&object),
                None => Ok(PollResult::NotYet("does not exist yet".to_owned())),
            }
        })
    }

    /// Formats the command as a user would type it.
    pub(crate) fn format_command(&self, user: Option<&str>, arguments: &[&str]) -> String {
        let words = self.arguments_for_user(user, arguments);
        let words: Vec<_> = words.iter().map(|word| shell_quote(word)).collect();
        format!("kubectl {}", words.join(" "))
    }

    /// The working directory is the repository root.
    pub fn command(&self, user: Option<&str>, arguments: &[&str]) -> Command {
        let mut command = self.with_environment(Command::new(&self.program));
        command
            .args(self.arguments_for_user(user, arguments))
            .stdin(Stdio::null());
        command
    }

    fn with_environment(&self, mut command: Command) -> Command {
        command.current_dir(repository_root());
        command.envs(self.variables.iter().map(|(name, value)| (name, value)));
        if let Some(kubeconfig) = &self.kubeconfig {
            command.env("KUBECONFIG", kubeconfig);
        }
        command
    }

    fn execute(&self, user: Option<&str>, arguments: &[&str]) -> anyhow::Result<Output> {
        let output = self.command(user, arguments).output();
        output.with_context(|| format!("run {}", self.program.display()))
    }

    fn arguments_for_user(&self, user: Option<&str>, arguments: &[&str]) -> Vec<String> {
        let mut words: Vec<_> = arguments.iter().map(|&argument| argument.to_owned()).collect();
        if let Some(user) = user {
            let is_plugin = arguments.first() == Some(&PLUGIN);
            let position = if is_plugin { words.len() } else { 0 };
            let flag = match self.identity {
                Identity::Context => "--context",
                Identity::Impersonation => "--as",
            };
            words.insert(position, format!("{flag}={user}"));
        }
        words
    }
}

fn stdout_or_error(output: &Output) -> anyhow::Result<String> {
    let stderr = String::from_utf8_lossy(&output.stderr);
    anyhow::ensure!(output.status.success(), "{}", stderr.trim());
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

/// Leaves the `=` of an argument such as `--as=bob` outside the quotes, as a user would.
pub(crate) fn shell_quote(argument: &str) -> String {
    let quote = |word: &str| shlex::try_quote(word).as_deref().unwrap_or("''").to_owned();
    match argument.split_once('=') {
        Some((name, value)) if quote(name) == name => format!("{name}={}", quote(value)),
        _ => quote(argument),
    }
}

/// Returns the string at a JSON pointer (RFC 6901), or `""` if there is none.
pub fn text_at<'a>(object: &'a Value, pointer: &str) -> &'a str {
    object.pointer(pointer).and_then(Value::as_str).unwrap_or_default()
}

pub fn condition<'a>(object: &'a Value, kind: &str) -> Option<&'a Value> {
    let conditions = object.pointer("/status/conditions")?.as_array()?;
    conditions.iter().find(|condition| text_at(condition, "/type") == kind)
}

/// Returns `Found` if the condition is `True` for the current generation, and otherwise its reason and message.
pub(crate) fn check_condition(object: &Value, kind: &str) -> PollResult<()> {
    let Some(condition) = condition(object, kind) else {
        return PollResult::NotYet(format!("no condition {kind} yet"));
    };
    let generation = object.pointer("/metadata/generation").and_then(Value::as_i64);
    let observed = object.pointer("/status/observedGeneration").and_then(Value::as_i64);
    if text_at(condition, "/status") == "True" && (observed.is_none() || observed == generation) {
        return PollResult::Found(());
    }
    let (reason, message) = (text_at(condition, "/reason"), text_at(condition, "/message"));
    PollResult::NotYet(format!("{kind}={} {reason}: {message}", text_at(condition, "/status")))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn kubectl(identity: Identity) -> Kubectl {
        Kubectl {
            program: PathBuf::from("kubectl"),
            kubeconfig: None,
            identity,
            variables: Vec::new(),
        }
    }

    #[test]
    fn typed_commands_are_quoted_and_name_user() {
        let (context, impersonation) = (kubectl(Identity::Context), kubectl(Identity::Impersonation));
        let patch = context.format_command(Some("bob"), &["patch", "cpr", "x", "-p", r#"[{"op":"add"}]"#]);
        assert_eq!(patch, r#"kubectl --context=bob patch cpr x -p '[{"op":"add"}]'"#);
        let get = impersonation.format_command(Some("bob"), &["get", "cpr"]);
        assert_eq!(get, "kubectl --as=bob get cpr");
        assert_eq!(context.format_command(None, &["get", "cpr"]), "kubectl get cpr");
        let review = context.format_command(Some("bob"), &["confman", "review"]);
        assert_eq!(review, "kubectl confman review --context=bob");
    }

    #[test]
    fn condition_of_older_generation_is_ignored() {
        let object = |observed: i64| {
            json!({"metadata": {"generation": 2}, "status": {"observedGeneration": observed,
                "conditions": [{"type": "Ready", "status": "True", "reason": "AllReady", "message": "3 of 3"}]}})
        };
        let is_true = |observed, kind: &str| matches!(check_condition(&object(observed), kind), PollResult::Found(()));
        assert!(is_true(2, "Ready"));
        assert!(!is_true(1, "Ready"));
        assert!(!is_true(2, "Available"));
    }
}
