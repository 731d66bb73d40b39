//! Writes command output: human-readable text, JSON or YAML to standard output, and notices to standard error.
//! The submodules format tables, warnings and suggested commands.

pub(crate) mod actions;
pub(crate) mod closed_pipe;
pub(crate) mod csv;
pub(crate) mod log_time;
pub(crate) mod suggestion;
pub(crate) mod table;
pub(crate) mod warnings;

use std::cell::RefCell;
use std::io::{self, BufRead as _, IsTerminal as _, Write};

use clap::ValueEnum;
use serde::Serialize;

use self::table::BOLD;
use crate::failure::{Failure, FailureKind};

tokio::task_local! {
    /// Set while a command keeps standard output for a result that it prints later.
    static WRITES_TO_STDERR: ();
    /// Collects the text for standard output while a command decides where it goes.
    static CAPTURED: RefCell<String>;
    /// Collects the notices of one of several concurrent calls.
    static BUFFERED_NOTICES: RefCell<Vec<String>>;
}

/// Runs `work`, and returns its notices instead of printing them.
pub(crate) async fn hold_notices<T>(work: impl Future<Output = T>) -> (T, Vec<String>) {
    let collect = async { (work.await, BUFFERED_NOTICES.with(RefCell::take)) };
    BUFFERED_NOTICES.scope(RefCell::default(), collect).await
}

/// Runs `work`, and returns the text that it would write to standard output.
pub(crate) async fn capture(work: impl Future<Output = Result<(), Failure>>) -> Result<String, Failure> {
    let collect = async { work.await.map(|()| CAPTURED.with(RefCell::take)) };
    CAPTURED.scope(RefCell::default(), collect).await
}

/// Runs `work` with the text that it would write to standard output on standard error.
pub(crate) async fn on_stderr<T>(work: impl Future<Output = T>) -> T {
    WRITES_TO_STDERR.scope((), work).await
}

/// The output format.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum Format {
    /// Human-readable.
    #[default]
    #[value(alias = "text")]
    Table,
    /// Human-readable, with more detail.
    Wide,
    /// Machine-readable JSON.
    Json,
    /// Machine-readable YAML.
    Yaml,
    /// For a comment on a pull request; `validate` and `diff -f` only.
    Markdown,
    /// Annotations for GitHub Actions; `validate` only.
    Github,
    /// For a spreadsheet; `audit` only.
    Csv,
}

impl Format {
    pub(crate) fn print(self, data: &impl Serialize, text: impl FnOnce() -> String) -> Result<(), Failure> {
        match self {
            Self::Table | Self::Wide | Self::Markdown | Self::Github | Self::Csv => write(&text()),
            Self::Json => write(&(serde_json::to_string_pretty(data).map_err(|error| serialize_error(&error))? + "\n")),
            Self::Yaml => write(&to_yaml(data, confman_api::yaml::from_json)?),
        }
    }

    /// Prints text that accompanies the result: to standard error if standard output is for a machine.
    pub(crate) fn print_aside(self, text: &str) -> Result<(), Failure> {
        if self.is_machine_readable() {
            print_notice(text.trim_end());
            return Ok(());
        }
        write(text)
    }

    pub(crate) fn is_wide(self) -> bool {
        self == Self::Wide
    }

    pub(crate) fn is_machine_readable(self) -> bool {
        matches!(self, Self::Json | Self::Yaml)
    }
}

/// Serializes `data` as YAML that YAML 1.1 and 1.2 parsers read alike. kubectl uses YAML 1.1, where an unquoted `no` is
/// false.
fn to_yaml(data: &impl Serialize, convert: fn(&str) -> Option<String>) -> Result<String, Failure> {
    let json = serde_json::to_string(data).map_err(|error| serialize_error(&error))?;
    let yaml = convert(&json);
    yaml.ok_or_else(|| FailureKind::Runtime.with_message("the response is nested too deeply for YAML: use -o json"))
}

/// Serializes `data` as YAML for Git, with multi-line strings as block scalars.
pub(crate) fn to_yaml_file(data: &impl Serialize) -> Result<String, Failure> {
    to_yaml(data, confman_api::yaml::from_json_with_block_scalars)
}

fn serialize_error(error: &dyn std::error::Error) -> Failure {
    FailureKind::Runtime.with_message(format!("the response cannot be printed: {error}"))
}

/// Writes text to standard output, stripping colours unless it is a terminal that supports them.
pub(crate) fn write(text: &str) -> Result<(), Failure> {
    if CAPTURED
        .try_with(|captured| captured.borrow_mut().push_str(text))
        .is_ok()
    {
        return Ok(());
    }
    if WRITES_TO_STDERR.try_with(|()| ()).is_ok() {
        anstream::eprint!("{text}");
        return Ok(());
    }
    let mut out = anstream::AutoStream::auto(io::stdout().lock());
    map_write_error(out.write_all(text.as_bytes()).and_then(|()| out.flush()))
}

pub(crate) fn write_raw(bytes: &[u8]) -> Result<(), Failure> {
    let mut out = io::stdout().lock();
    map_write_error(out.write_all(bytes).and_then(|()| out.flush()))
}

fn map_write_error(result: io::Result<()>) -> Result<(), Failure> {
    match result {
        Ok(()) => Ok(()),
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => closed_pipe::handle(),
        Err(error) => Err(FailureKind::Runtime.with_message(format!("cannot write to standard output: {error}"))),
    }
}

/// Prints a notice or warning to standard error, keeping standard output for the result.
pub(crate) fn print_notice(text: &str) {
    let buffered = BUFFERED_NOTICES.try_with(|buffered| buffered.borrow_mut().push(text.to_owned()));
    if buffered.is_err() {
        anstream::eprintln!("{text}");
    }
}

/// Returns whether a person would see a prompt, so that an optional one is worth asking.
pub(crate) fn can_prompt() -> bool {
    io::stdin().is_terminal() && io::stderr().is_terminal()
}

/// Asks a yes-or-no `question`. If nobody can answer, or has seen the output that it is about, fails with `advice` on how to
/// confirm instead.
pub(crate) fn confirm(question: &str, advice: &str) -> Result<bool, Failure> {
    if !io::stdin().is_terminal() {
        return Err(FailureKind::Usage.with_message(format!("cannot prompt without a terminal. {advice}")));
    }
    if closed_pipe::has_lost_output() {
        return Err(FailureKind::Usage.with_message(
            "cannot prompt, because standard output was closed before everything was shown.\nRun the command without \
             the pipe",
        ));
    }

    let mut reply = String::new();
    let mut out = anstream::stderr().lock();
    let prompted = write!(out, "{BOLD}{question}{BOLD:#} [y/N] ").and_then(|()| out.flush());
    prompted
        .and_then(|()| io::stdin().lock().read_line(&mut reply))
        .map_err(|error| FailureKind::Runtime.with_message(format!("cannot prompt: {error}")))?;
    Ok(matches!(reply.trim().to_lowercase().as_str(), "y" | "yes"))
}

/// A progress message on standard error. On a terminal it is one line, updated in place and erased on drop; otherwise
/// each update is a new line.
#[derive(Default)]
pub(crate) struct Progress {
    last: String,
}

impl Progress {
    const ERASE_LINE: &'static str = "\r\u{1b}[K";

    pub(crate) fn update(&mut self, text: String) {
        if text == self.last {
            return;
        }
        if io::stderr().is_terminal() {
            // Only one line can be erased, so a longer message stays on the screen.
            let end = if text.contains('\n') { "\n" } else { " …" };
            // Ignore errors: a closed terminal needs no progress.
            let _ = write!(io::stderr(), "{}{text}{end}", Self::ERASE_LINE);
        } else {
            print_notice(&text);
        }
        self.last = text;
    }

    pub(crate) fn last_message(&self) -> &str {
        &self.last
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        if !self.last.is_empty() && io::stderr().is_terminal() {
            let _ = write!(io::stderr(), "{}", Self::ERASE_LINE);
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn yaml_quotes_strings_that_resemble_other_types() {
        let data = json!({"value": {"country": "no", "code": "1_000"}, "text": "yes", "open": true});
        let expected = "open: true\ntext: \"yes\"\nvalue:\n  code: \"1_000\"\n  country: \"no\"\n";
        assert_eq!(to_yaml_file(&data).as_deref(), Ok(expected));
    }
}
