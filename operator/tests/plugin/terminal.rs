//! Runs shell commands with the plugin on `PATH` and a test kubeconfig, optionally answering its prompts.

use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};

use confman_operator_testing::service::pki_path;
use kube::config::Kubeconfig;
use serde_json::{Value, json};

use crate::reviews::screen_and_code;

/// Saves the start of kubectl, which takes longer than most plugin commands. Commands on a pseudo-terminal or in the
/// background still reach the plugin through kubectl.
const CALL_PLUGIN_DIRECTLY: &str =
    r#"kubectl() { if [[ $1 = confman ]]; then kubectl-confman "${@:2}"; else command kubectl "$@"; fi; }"#;

/// A shell environment with its own working directory, kubeconfig and login cache.
pub(crate) struct Terminal {
    directory: tempfile::TempDir,
    url: String,
}

impl Terminal {
    /// Creates a terminal whose kubeconfig contexts use `namespace` and whose nodes are at `url`. The current context
    /// is ada's.
    pub(crate) fn new(namespace: &str, url: String) -> Self {
        let directory = tempfile::tempdir().expect("a temporary folder");
        let pki = pki_path("ca.crt");
        let own = pki.ancestors().nth(2).expect("it is in a folder").join("kubeconfig");
        let mut kubeconfig = Kubeconfig::read_from(own).expect("the kubeconfig can be read");
        let contexts = kubeconfig.contexts.iter_mut();
        for context in contexts.filter_map(|named| named.context.as_mut()) {
            context.namespace = Some(namespace.to_owned());
        }
        kubeconfig.current_context = Some("ada".to_owned());
        let text = serde_yaml::to_string(&kubeconfig).expect("a kubeconfig is YAML");
        std::fs::write(directory.path().join("kubeconfig"), text).expect("it can be written");
        Self { directory, url }
    }

    /// Replaces how the context `name` authenticates.
    pub(crate) fn set_user(&self, name: &str, user: &Value) {
        self.edit_kubeconfig(|mut kubeconfig| {
            let named = kubeconfig.auth_infos.iter_mut().find(|named| named.name == name);
            named.expect("the user is there").auth_info = serde_json::from_value(user.clone()).expect("a user");
            kubeconfig
        });
    }

    /// Adds the context `name`, which impersonates `user` at `server`.
    pub(crate) fn add_context(&self, name: &str, server: &str, user: &str, namespace: &str) {
        let added = json!({"clusters": [{"name": name, "cluster": {"server": server}}],
            "users": [{"name": name, "user": {"as": user}}],
            "contexts": [{"name": name, "context": {"cluster": name, "user": name, "namespace": namespace}}]});
        let added = serde_json::from_value(added).expect("a kubeconfig");
        self.edit_kubeconfig(|kubeconfig| kubeconfig.merge(added).expect("they can be merged"));
    }

    fn edit_kubeconfig(&self, edit: impl FnOnce(Kubeconfig) -> Kubeconfig) {
        let path = self.directory.path().join("kubeconfig");
        let kubeconfig = edit(Kubeconfig::read_from(&path).expect("the kubeconfig can be read"));
        let text = serde_yaml::to_string(&kubeconfig).expect("a kubeconfig is YAML");
        std::fs::write(path, text).expect("it can be written");
    }

    /// Runs a shell command line without standard input, so prompts fail.
    pub(crate) fn run(&self, line: &str) -> Output {
        let line = format!("{CALL_PLUGIN_DIRECTLY}; {line}");
        self.command("bash", &["-c", &line]).output().expect("bash can be run")
    }

    /// Returns the output and exit code of [`Self::run`], without blocking the other tasks of an async test.
    pub(crate) fn capture(&self, line: &str) -> (String, Option<i32>) {
        tokio::task::block_in_place(|| screen_and_code(&self.run(line)))
    }

    /// Like [`Self::capture`], on a pseudo-terminal where the user confirms with `y`.
    pub(crate) fn capture_confirmed(&self, line: &str) -> (String, Option<i32>) {
        tokio::task::block_in_place(|| screen_and_code(&self.run_with_input(line, "y")))
    }

    /// Starts a background command, which is killed when the handle is dropped.
    pub(crate) fn start(&self, line: &str) -> tokio::process::Child {
        self.start_with(line, Stdio::inherit())
    }

    pub(crate) fn start_with(&self, line: &str, stdout: Stdio) -> tokio::process::Child {
        let mut command = tokio::process::Command::from(self.command("bash", &["-c", line]));
        command.kill_on_drop(true).stdout(stdout);
        command.spawn().expect("bash can be run")
    }

    /// Runs a command line on a pseudo-terminal and types `answer`.
    pub(crate) fn run_with_input(&self, line: &str, answer: &str) -> Output {
        let mut command = if cfg!(target_os = "linux") {
            self.command("script", &["--quiet", "--return", "--command", line, "/dev/null"])
        } else {
            // BSD's `script` takes the command last, and always returns its exit status.
            self.command("script", &["-q", "/dev/null", "bash", "-c", line])
        };
        let command = command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        let mut child = command.spawn().expect("script can be run");
        let mut stdin = child.stdin.take().expect("it is piped");
        writeln!(stdin, "{answer}").expect("the answer is written");
        child.wait_with_output().expect("the command exits")
    }

    fn command(&self, program: &str, arguments: &[&str]) -> Command {
        let (plugin_dir, kubernetes_dir) = (plugin_bin_dir(), kubernetes_bin_dir());
        let path = std::env::var("PATH").unwrap_or_default();
        let path = format!("{}:{}:{path}", plugin_dir.display(), kubernetes_dir.display());
        let mut command = Command::new(program);
        for name in ["CONFMAN_API_KEY", "CONFMAN_TOKEN", "HTTPS_PROXY", "NO_PROXY"] {
            command.env_remove(name).env_remove(name.to_lowercase());
        }
        command
            .args(arguments)
            .current_dir(self.directory.path())
            .env("PATH", path)
            .env("KUBECONFIG", self.directory.path().join("kubeconfig"))
            .env("CONFMAN_URL", &self.url)
            .env("KUBECACHEDIR", self.directory.path().join("cache"))
            .env("NO_COLOR", "1")
            .stdin(Stdio::null());
        command
    }
}

pub(crate) fn kubernetes_bin_dir() -> PathBuf {
    let home = std::env::var_os("HOME").expect("HOME is set");
    Path::new(&home).join(".cache/confman/kube/bin")
}

/// Returns the directory above the test binary, into which Cargo builds the plugin. kubectl finds it by name.
pub(crate) fn plugin_bin_dir() -> PathBuf {
    let plugin = confman_launcher::processes::workspace_binary("kubectl-confman").expect("it is built");
    let directory = plugin.parent().expect("target/debug");
    let binary = directory.join("kubectl-confman");
    let missing = "is missing: build it with `make build`";
    assert!(binary.exists(), "{} {missing}", binary.display());
    directory.to_owned()
}
