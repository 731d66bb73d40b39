//! Terminal output of the demo: steps, the commands that run, their output, and progress while waiting.

use std::io::{IsTerminal as _, Write as _};
use std::time::{Duration, Instant};

const POLL_INTERVAL: Duration = Duration::from_millis(300);
/// Without a terminal, a progress line is printed this often during a wait.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(10);
const MAX_OUTPUT_WIDTH: usize = 160;
/// Progress lines are truncated to this width, because they must not wrap.
const MAX_PROGRESS_WIDTH: usize = 74;
const ERASE_LINE: &str = "\r\u{1b}[K";
const RESET_STYLE: &str = "\u{1b}[0m";
const SPINNER: [char; 4] = ['|', '/', '-', '\\'];

/// Writes to standard output; uses colours and a progress line only on a terminal.
#[derive(Debug)]
pub struct Console {
    is_terminal: bool,
    colour: bool,
    started: Instant,
}

impl Default for Console {
    fn default() -> Self {
        let is_terminal = std::io::stdout().is_terminal() && std::env::var_os("CI").is_none();
        Self {
            is_terminal,
            colour: is_terminal && std::env::var_os("NO_COLOR").is_none(),
            started: Instant::now(),
        }
    }
}

impl Console {
    pub fn title(&self, text: &str) {
        print_line(&format!("\n{}", self.paint("1", text)));
    }

    pub(crate) fn step(&self, number: usize, total: usize, title: &str) {
        let elapsed = format_duration(self.started.elapsed());
        let counter = self.paint("1;36", &format!("[{number}/{total}]"));
        print_line(&format!("\n{counter} {}  ({elapsed})", self.paint("1", title)));
    }

    /// Prints one sentence on why the step matters.
    pub(crate) fn explain(&self, text: &str) {
        print_line(&format!("  {}", self.paint("2", text)));
    }

    pub fn command(&self, text: &str) {
        print_line(&format!("  {} {text}", self.paint("1", "$")));
    }

    pub fn output(&self, text: &str) {
        for full_line in text.trim_end().lines() {
            let truncated: String = full_line.chars().take(MAX_OUTPUT_WIDTH).collect();
            let ellipsis = if truncated.len() < full_line.len() { " …" } else { "" };
            // Truncation may have removed the sequence that resets the colour.
            let reset = if truncated.contains('\u{1b}') { RESET_STYLE } else { "" };
            print_line(&format!("    {truncated}{ellipsis}{reset}"));
        }
    }

    /// Replaces the progress line, on a terminal only; an empty string clears it.
    pub(crate) fn progress(&self, status: &str) {
        if self.is_terminal {
            let truncated: String = status.trim().chars().take(MAX_PROGRESS_WIDTH).collect();
            print_flushed(&format!("{ERASE_LINE}    {}", self.paint("2", &truncated)));
        }
    }

    pub(crate) fn done(&self, text: &str, elapsed: Duration) {
        let elapsed = format_duration(elapsed);
        print_line(&format!("  {} {text}  ({elapsed})", self.paint("1;32", "ok")));
    }

    pub(crate) fn failed(&self, text: &str) {
        print_line(&format!("  {} {text}", self.paint("1;31", "FAILED")));
    }

    pub fn note(&self, text: &str) {
        for note_line in text.lines() {
            print_line(&format!("  {note_line}"));
        }
    }

    /// Polls `check` until it returns `Found`, showing progress meanwhile.
    ///
    /// # Errors
    /// If `check` fails, or `timeout` passes; the timeout error includes the last status.
    pub(crate) fn wait_for<T>(
        &self,
        what: &str,
        timeout: Duration,
        mut check: impl FnMut() -> anyhow::Result<PollResult<T>>,
    ) -> anyhow::Result<T> {
        let started = Instant::now();
        let mut last_progress = started;
        loop {
            let found = check();
            if self.is_terminal {
                print_flushed(ERASE_LINE);
            }
            let status = match found? {
                PollResult::Found(found) => return Ok(found),
                PollResult::NotYet(status) => status,
            };
            let elapsed = started.elapsed();
            anyhow::ensure!(
                elapsed < timeout,
                "{what}: not within {}; last seen: {status}",
                format_duration(timeout)
            );
            if self.is_terminal {
                let frame = usize::try_from(elapsed.as_millis() / 300).unwrap_or(0);
                let waiting = format!("{what} ({}): {status}", format_duration(elapsed));
                let truncated: String = waiting.chars().take(MAX_PROGRESS_WIDTH).collect();
                print_flushed(&format!("  {} {truncated}", SPINNER[frame % SPINNER.len()]));
            } else if last_progress.elapsed() >= PROGRESS_INTERVAL {
                let waited = format_duration(elapsed);
                print_line(&format!("    waiting for {what}: {status} ({waited})"));
                last_progress = Instant::now();
            }
            std::thread::sleep(POLL_INTERVAL);
        }
    }

    pub(crate) fn has_colour(&self) -> bool {
        self.colour
    }

    fn paint(&self, code: &str, text: &str) -> String {
        if self.colour {
            format!("\u{1b}[{code}m{text}\u{1b}[0m")
        } else {
            text.to_owned()
        }
    }
}

#[derive(Debug)]
pub(crate) enum PollResult<T> {
    Found(T),
    /// The condition is not met yet; holds the current status for display.
    NotYet(String),
}

impl PollResult<()> {
    pub(crate) fn found_if(is_met: bool, status: impl Into<String>) -> Self {
        if is_met {
            Self::Found(())
        } else {
            Self::NotYet(status.into())
        }
    }
}

impl<T> PollResult<T> {
    pub(crate) fn map<U>(self, change: impl FnOnce(T) -> U) -> PollResult<U> {
        match self {
            Self::Found(found) => PollResult::Found(change(found)),
            Self::NotYet(status) => PollResult::NotYet(status),
        }
    }
}

/// Formats a duration as `7.3 s` or `2 min 5 s`.
pub fn format_duration(duration: Duration) -> String {
    if duration < Duration::from_mins(1) {
        format!("{:.1} s", duration.as_secs_f64())
    } else {
        format!("{} min {} s", duration.as_secs() / 60, duration.as_secs() % 60)
    }
}

fn print_line(content: &str) {
    print_flushed(&format!("{content}\n"));
}

#[expect(clippy::print_stdout, reason = "the demo's output goes to stdout")]
fn print_flushed(content: &str) {
    print!("{content}");
    // A closed pipe is no reason to stop the demo.
    let _ = std::io::stdout().flush();
}

#[cfg(test)]
mod tests {
    use super::*;

    fn plain_console() -> Console {
        Console {
            is_terminal: false,
            colour: false,
            started: Instant::now(),
        }
    }

    #[test]
    fn wait_for_returns_found_value() -> anyhow::Result<()> {
        let mut polls = 0;
        let found = plain_console().wait_for("three", Duration::from_mins(1), || {
            polls += 1;
            Ok(PollResult::found_if(polls >= 3, "too few polls").map(|()| polls))
        })?;
        assert_eq!(found, 3);
        Ok(())
    }

    #[test]
    fn wait_for_timeout_reports_last_status() {
        let result = plain_console().wait_for("pods", Duration::ZERO, || {
            Ok(PollResult::<()>::NotYet("1 of 3 ready".to_owned()))
        });
        let error = result.expect_err("nothing was found").to_string();
        assert_eq!(error, "pods: not within 0.0 s; last seen: 1 of 3 ready");
    }
}
