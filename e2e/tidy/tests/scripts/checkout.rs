//! A scratch directory with the layout of the repository.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

pub(crate) struct Checkout {
    root: PathBuf,
}

impl Checkout {
    /// Copies `files` from the repository.
    pub(crate) fn new(name: &str, files: &[&str]) -> Self {
        let root = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("scripts-{name}-{}", std::process::id()));
        let checkout = Self { root };
        for file in files {
            let text = fs::read_to_string(confman_tidy::repository_root().join(file));
            checkout.write(file, &text.expect("the repository has the file"));
        }
        checkout
    }

    pub(crate) fn write(&self, file: &str, text: &str) {
        let path = self.root.join(file);
        fs::create_dir_all(path.parent().expect("a parent")).expect("create the directory");
        fs::write(path, text).expect("write the file");
    }

    /// Empty if the file does not exist.
    pub(crate) fn read(&self, file: &str) -> String {
        fs::read_to_string(self.root.join(file)).unwrap_or_default()
    }

    /// A Bash command that sees neither the variables of an outer make nor an outer Git repository.
    fn command(&self, script: &str) -> Command {
        let mut command = Command::new("bash");
        command.args(["-c", &format!("exec 2>&1; {script}")]);
        command.current_dir(&self.root).env_clear();
        command.env("PATH", std::env::var_os("PATH").expect("PATH is set"));
        // The toolchain need not be under the home directory.
        command.envs(std::env::vars_os().filter(|(name, _)| name == "RUSTUP_HOME" || name == "CARGO_HOME"));
        command.env("GIT_CEILING_DIRECTORIES", env!("CARGO_TARGET_TMPDIR"));
        command
    }

    /// Runs `script`, checks its exit status and returns its output, with each run of spaces reduced to one.
    #[track_caller]
    pub(crate) fn run(&self, script: &str, status: i32) -> String {
        let output = self.command(script).output().expect("run bash");
        let text = String::from_utf8_lossy(&output.stdout);
        assert_eq!(output.status.code(), Some(status), "{script}\n{text}");
        let words: Vec<_> = text.split(' ').filter(|word| !word.is_empty()).collect();
        words.join(" ")
    }
}

impl Drop for Checkout {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.root);
    }
}

#[track_caller]
pub(crate) fn assert_contains(output: &str, expected: &str) {
    assert!(output.contains(expected), "no {expected:?} in:\n{output}");
}
