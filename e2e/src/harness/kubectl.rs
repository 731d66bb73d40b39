//! `kubectl` as a person types it: every command is shown, and so is what it answered.

use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::time::Duration;

use anyhow::Context as _;
use serde_json::{Value, json};

use crate::harness::console::{Console, Look};
use crate::harness::repository_root;

/// How a command is run in a person's name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Identity {
    /// The kubeconfig has a context with own credentials for each person.
    Context,
    /// The kubeconfig's user may impersonate.
    Impersonation,
}

/// One Kubernetes, spoken to through `kubectl`.
#[derive(Clone, Debug)]
pub struct Kubectl {
    /// The program.
    pub program: PathBuf,
    /// The kubeconfig; none for what `kubectl` finds by itself.
    pub kubeconfig: Option<PathBuf>,
    /// How people are told apart.
    pub identity: Identity,
    /// More variables of the environment.
    pub variables: Vec<(&'static str, String)>,
}

/// The word by which `kubectl` finds our plugin. It takes flags behind that word only.
const PLUGIN: &str = "confman";
/// What a terminal is told to forget the line that is on it.
const ERASE: &str = "\u{1b}[K";
/// How a question of the plugin ends.
const QUESTION: &str = "[y/N] ";
/// More than one line of shell asks.
const MOST_QUESTIONS: usize = 8;

impl Kubectl {
    /// The same for people who work in the Kubernetes namespace `namespace`: a kubeconfig in `folder`, laid over the present
    /// one, says so for every context. The present one stays as it is.
    pub fn inside(&self, namespace: &str, folder: &Path) -> anyhow::Result<Self> {
        let known: Value = serde_json::from_str(&self.quiet(&["config", "view", "-o", "json"])?)?;
        let mut over = json!({"apiVersion": "v1", "kind": "Config"});
        for field in ["current-context", "contexts"] {
            over[field] = known[field].clone();
        }
        for context in over["contexts"].as_array_mut().into_iter().flatten() {
            context["context"]["namespace"] = json!(namespace);
        }
        let path = folder.join("kubeconfig");
        std::fs::write(&path, over.to_string()).with_context(|| format!("write {}", path.display()))?;
        let below = match &self.kubeconfig {
            Some(own) => own.display().to_string(),
            None => {
                std::env::var("KUBECONFIG").or_else(|_| std::env::var("HOME").map(|home| home + "/.kube/config"))?
            }
        };
        Ok(Self {
            kubeconfig: Some(format!("{}:{below}", path.display()).into()),
            ..self.clone()
        })
    }

    /// Runs a command as `person` (none: the admin), shows it and its output.
    ///
    /// # Errors
    /// When it fails; the error holds what it printed.
    pub fn run(&self, console: &Console, person: Option<&str>, arguments: &[&str]) -> anyhow::Result<String> {
        console.command(&self.typed(person, arguments));
        let printed = succeeded(&self.start(person, arguments)?)?;
        console.output(&printed);
        Ok(printed)
    }

    /// Runs a command of which only the command is worth showing.
    pub fn briefly(&self, console: &Console, arguments: &[&str]) -> anyhow::Result<()> {
        console.command(&self.typed(None, arguments));
        succeeded(&self.start(None, arguments)?).map(drop)
    }

    /// Runs lines of shell on a terminal where somebody types `y` whenever they are asked; shows it and what is on the
    /// terminal in the end, and returns that.
    ///
    /// # Errors
    /// When it fails; the error holds what was on the terminal.
    pub fn agree(&self, console: &Console, lines: &str) -> anyhow::Result<String> {
        console.command(lines);
        let mut command = self.surrounded(Command::new("script"));
        let shell = format!("bash -ec {}", quoted(lines));
        command.args(["--quiet", "--return", "--command", &shell, "/dev/null"]);
        command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        let mut child = command.spawn().context("run script(1), which brings a terminal")?;
        // Held until the end: a terminal whose input ends is one that somebody has left.
        let mut keyboard = child.stdin.take().context("script(1) reads")?;
        keyboard.write_all(&b"y\n".repeat(MOST_QUESTIONS)).context("answer")?;
        let output = child.wait_with_output().context("wait for the terminal")?;
        // What was typed in advance is not beside its question.
        let text = String::from_utf8_lossy(&output.stdout).replace(QUESTION, &format!("{QUESTION}y\n"));
        let left = |line: &str| line.rsplit(ERASE).next().unwrap_or_default().trim_end().to_owned();
        let on_terminal = text.lines().map(left).skip_while(|line| line == "y");
        let printed = on_terminal.collect::<Vec<_>>().join("\n");
        console.output(&printed);
        anyhow::ensure!(output.status.success(), "{lines}: {}\n{printed}", output.status);
        Ok(printed)
    }

    /// Runs a command that must be refused, shows it and the refusal, and returns the refusal.
    ///
    /// # Errors
    /// When it is accepted.
    pub fn refused(&self, console: &Console, person: Option<&str>, arguments: &[&str]) -> anyhow::Result<String> {
        console.command(&self.typed(person, arguments));
        let output = self.start(person, arguments)?;
        let refusal = String::from_utf8_lossy(&output.stderr).into_owned();
        console.output(&refusal);
        anyhow::ensure!(!output.status.success(), "this was accepted, and must not be");
        Ok(refusal)
    }

    /// Runs a command without showing it.
    pub fn quiet(&self, arguments: &[&str]) -> anyhow::Result<String> {
        let output = self.start(None, arguments)?;
        anyhow::ensure!(
            output.status.success(),
            "{}: {}",
            self.typed(None, arguments),
            String::from_utf8_lossy(&output.stderr).trim()
        );
        Ok(String::from_utf8_lossy(&output.stdout).into_owned())
    }

    /// One object as JSON; none when it does not exist.
    pub fn get(&self, namespace: &str, kind: &str, name: &str) -> anyhow::Result<Option<Value>> {
        let printed = self.quiet(&["-n", namespace, "get", kind, name, "--ignore-not-found", "-o", "json"])?;
        if printed.trim().is_empty() {
            return Ok(None);
        }
        serde_json::from_str(&printed)
            .map(Some)
            .context("read what kubectl printed")
    }

    /// Waits until `look` finds something in the object.
    pub fn wait_for<T>(
        &self,
        console: &Console,
        (namespace, kind, name): (&str, &str, &str),
        timeout: Duration,
        look: impl Fn(&Value) -> anyhow::Result<Look<T>>,
    ) -> anyhow::Result<T> {
        console.wait_for(&format!("{kind} {name}"), timeout, || {
            match self.get(namespace, kind, name)? {
                Some(object) => look(&object),
                None => Ok(Look::NotYet("does not exist yet".to_owned())),
            }
        })
    }

    /// The command as a person would type it.
    pub fn typed(&self, person: Option<&str>, arguments: &[&str]) -> String {
        let words = self.words(person, arguments);
        let words: Vec<_> = words.iter().map(|word| quoted(word)).collect();
        format!("kubectl {}", words.join(" "))
    }

    /// The command, to be run by the caller; relative paths start at the repository's root.
    pub fn command(&self, person: Option<&str>, arguments: &[&str]) -> Command {
        let mut command = self.surrounded(Command::new(&self.program));
        command.args(self.words(person, arguments)).stdin(Stdio::null());
        command
    }

    fn surrounded(&self, mut command: Command) -> Command {
        command.current_dir(repository_root());
        command.envs(self.variables.iter().map(|(name, value)| (name, value)));
        if let Some(kubeconfig) = &self.kubeconfig {
            command.env("KUBECONFIG", kubeconfig);
        }
        command
    }

    fn start(&self, person: Option<&str>, arguments: &[&str]) -> anyhow::Result<Output> {
        let output = self.command(person, arguments).output();
        output.with_context(|| format!("run {}", self.program.display()))
    }

    fn words(&self, person: Option<&str>, arguments: &[&str]) -> Vec<String> {
        let mut words: Vec<_> = arguments.iter().map(|&argument| argument.to_owned()).collect();
        if let Some(person) = person {
            let place = if arguments.first() == Some(&PLUGIN) {
                words.len()
            } else {
                0
            };
            let flag = match self.identity {
                Identity::Context => "--context",
                Identity::Impersonation => "--as",
            };
            words.insert(place, format!("{flag}={person}"));
        }
        words
    }
}

/// What a command printed.
fn succeeded(output: &Output) -> anyhow::Result<String> {
    let complaint = String::from_utf8_lossy(&output.stderr);
    anyhow::ensure!(output.status.success(), "{}", complaint.trim());
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

/// An argument as a shell takes it.
pub(crate) fn quoted(argument: &str) -> String {
    let plain = |letter: char| letter.is_ascii_alphanumeric() || "-_=./:,@".contains(letter);
    if !argument.is_empty() && argument.chars().all(plain) {
        argument.to_owned()
    } else {
        format!("'{}'", argument.replace('\'', r"'\''"))
    }
}

/// The text at a JSON pointer (RFC 6901), empty where there is none.
pub fn text_at<'a>(object: &'a Value, pointer: &str) -> &'a str {
    object.pointer(pointer).and_then(Value::as_str).unwrap_or_default()
}

/// The condition of this type in an object's status.
pub fn condition<'a>(object: &'a Value, kind: &str) -> Option<&'a Value> {
    let conditions = object.pointer("/status/conditions")?.as_array()?;
    conditions.iter().find(|condition| text_at(condition, "/type") == kind)
}

/// Found when the condition is `True` for the newest generation; otherwise what it says.
pub fn is_true(object: &Value, kind: &str) -> Look<()> {
    let Some(condition) = condition(object, kind) else {
        return Look::NotYet(format!("no condition {kind} yet"));
    };
    let generation = object.pointer("/metadata/generation").and_then(Value::as_i64);
    let observed = object.pointer("/status/observedGeneration").and_then(Value::as_i64);
    if text_at(condition, "/status") == "True" && (observed.is_none() || observed == generation) {
        return Look::Found(());
    }
    let (reason, message) = (text_at(condition, "/reason"), text_at(condition, "/message"));
    Look::NotYet(format!("{kind}={} {reason}: {message}", text_at(condition, "/status")))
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
    fn commands_are_shown_as_they_can_be_typed() {
        let patch = r#"[{"op":"add"}]"#;
        assert_eq!(
            kubectl(Identity::Context).typed(Some("bob"), &["patch", "cpr", "x", "-p", patch]),
            r#"kubectl --context=bob patch cpr x -p '[{"op":"add"}]'"#
        );
        assert_eq!(
            kubectl(Identity::Impersonation).typed(Some("bob"), &["get", "cpr"]),
            "kubectl --as=bob get cpr"
        );
        assert_eq!(
            kubectl(Identity::Context).typed(None, &["get", "cpr"]),
            "kubectl get cpr"
        );
        assert_eq!(
            kubectl(Identity::Context).typed(Some("bob"), &["confman", "review"]),
            "kubectl confman review --context=bob"
        );
    }

    #[test]
    fn a_condition_of_an_older_generation_is_not_believed() {
        let object = |observed: i64| {
            json!({"metadata": {"generation": 2}, "status": {"observedGeneration": observed,
                "conditions": [{"type": "Ready", "status": "True", "reason": "AllReady", "message": "3 of 3"}]}})
        };
        assert!(matches!(is_true(&object(2), "Ready"), Look::Found(())));
        assert!(matches!(is_true(&object(1), "Ready"), Look::NotYet(_)));
        assert!(matches!(is_true(&object(2), "Available"), Look::NotYet(_)));
    }
}
