//! What a person sees while the story runs: steps, real commands, their output, progress where it waits.

pub use crate::compat::harness_console::*;
use std::io::{IsTerminal as _, Write as _};
use std::time::{Duration, Instant};

/// Pause between two looks at a condition.
const POLL_INTERVAL: Duration = Duration::from_millis(300);
/// Without a terminal, a wait is mentioned this often.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(10);
/// Longest line of a command's output that is shown whole.
const MAX_OUTPUT_WIDTH: usize = 160;
/// The same where a line must not break.
const MAX_PROGRESS_WIDTH: usize = 74;
const ERASE_LINE: &str = "\r\u{1b}[K";
const RESET_STYLE: &str = "\u{1b}[0m";
const SPINNER: [char; 4] = ['|', '/', '-', '\\'];

/// Writes to standard output; colours and a moving line only on a terminal.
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
    /// A heading above the steps.
    pub fn title(&self, text: &str) {
        print_line(&format!("\n{}", self.paint("1", text)));
    }

    /// Step `number` of `total` begins.
    pub fn step(&self, number: usize, total: usize, title: &str) {
        let elapsed = format_duration(self.started.elapsed());
        print_line(&format!(
            "\n{} {}  ({elapsed})",
            self.paint("1;36", &format!("[{number}/{total}]")),
            self.paint("1", title)
        ));
    }

    /// Why the step matters, in one sentence.
    pub fn explain(&self, text: &str) {
        print_line(&format!("  {}", self.paint("2", text)));
    }

    /// A command that is about to run, as one would type it.
    pub fn command(&self, text: &str) {
        print_line(&format!("  {} {text}", self.paint("1", "$")));
    }

    /// What a command printed.
    pub fn output(&self, text: &str) {
        for full_line in text.trim_end().lines() {
            let truncated: String = full_line.chars().take(MAX_OUTPUT_WIDTH).collect();
            let ellipsis = if truncated.len() < full_line.len() { " …" } else { "" };
            // A colour may have been cut off from its end.
            let reset = if truncated.contains('\u{1b}') { RESET_STYLE } else { "" };
            print_line(&format!("    {truncated}{ellipsis}{reset}"));
        }
    }

    /// How far something is, on a terminal: one line, which the next one replaces and an empty one takes away.
    pub fn progress(&self, status: &str) {
        if self.is_terminal {
            let truncated: String = status.trim().chars().take(MAX_PROGRESS_WIDTH).collect();
            print_flushed(&format!("{ERASE_LINE}    {}", self.paint("2", &truncated)));
        }
    }

    /// The step's result.
    pub fn done(&self, text: &str, elapsed: Duration) {
        print_line(&format!(
            "  {} {text}  ({})",
            self.paint("1;32", "ok"),
            format_duration(elapsed)
        ));
    }

    /// The step failed.
    pub fn failed(&self, text: &str) {
        print_line(&format!("  {} {text}", self.paint("1;31", "FAILED")));
    }

    /// Plain text under the step.
    pub fn note(&self, text: &str) {
        for note_line in text.lines() {
            print_line(&format!("  {note_line}"));
        }
    }

    /// Looks again and again until `look` finds something; shows what it sees meanwhile.
    ///
    /// # Errors
    /// When `look` fails, or found nothing within `timeout`: then with what was seen last.
    pub fn wait_for<T>(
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
                print_line(&format!(
                    "    waiting for {what}: {status} ({})",
                    format_duration(elapsed)
                ));
                last_progress = Instant::now();
            }
            std::thread::sleep(POLL_INTERVAL);
        }
    }

    /// Whether programs may use colours.
    pub fn has_colour(&self) -> bool {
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

/// What one look at a condition saw.
#[derive(Debug)]
pub enum PollResult<T> {
    /// The condition holds.
    Found(T),
    /// It does not hold yet; how far it is.
    NotYet(String),
}

impl<T> PollResult<T> {
    /// With what was found changed.
    pub fn map<U>(self, change: impl FnOnce(T) -> U) -> PollResult<U> {
        match self {
            Self::Found(found) => PollResult::Found(change(found)),
            Self::NotYet(status) => PollResult::NotYet(status),
        }
    }
}

/// `7.3 s` or `2 min 5 s`.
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

#[expect(clippy::print_stdout, reason = "showing the story is what the program is for")]
fn print_flushed(content: &str) {
    print!("{content}");
    // A closed pipe on the other end is no reason to stop the story.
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
            Ok(if polls < 3 {
                PollResult::NotYet(format!("{polls}"))
            } else {
                PollResult::Found(polls)
            })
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
