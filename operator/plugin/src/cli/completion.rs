//! Shell completion. kubectl runs this binary under the name `kubectl_complete-confman` and reads one candidate per
//! line, in cobra's format (<https://github.com/spf13/cobra>, `ShellCompDirective`).

use std::ffi::OsString;
use std::path::Path;

use clap::CommandFactory as _;

use crate::cli::args::Args;
use crate::failure::{Failure, FailureKind};
use crate::{candidates, output};

const COMPLETION_BINARY: &str = "kubectl_complete-confman";
/// Cobra directive: do not fall back to file completion.
const DIRECTIVE_NO_FILES: &str = ":4";
/// Cobra directive: no file completion, and no space after the candidate, which is only a prefix.
const DIRECTIVE_NO_SPACE: &str = ":6";

/// Returns the words to complete (the last may be empty), or `None` if the binary was not invoked for completion.
pub(crate) fn words_to_complete(words: impl IntoIterator<Item = OsString>) -> Option<Vec<OsString>> {
    let words: Vec<_> = words.into_iter().collect();
    let binary_name = Path::new(words.first()?).file_stem()?;
    (binary_name == COMPLETION_BINARY).then_some(words)
}

pub(crate) fn complete(words: Vec<OsString>) -> Result<(), Failure> {
    candidates::record_typed_options(Args::command());
    candidates::record_typed_word(words.last().and_then(|word| word.to_str()).unwrap_or_default());
    output::write(&render_candidates(words)?)
}

fn render_candidates(words: Vec<OsString>) -> Result<String, Failure> {
    let last = words.len().saturating_sub(1);
    let current_dir = std::env::current_dir().ok();
    // Like kubectl, offer options only after a `-`. Otherwise the many global options would always be candidates, and
    // the shell could not complete a unique name.
    let wants_options = words.last().is_some_and(|word| word.to_string_lossy().starts_with('-'));
    let candidates = clap_complete::engine::complete(&mut Args::command(), words, last, current_dir.as_deref())
        .map_err(|error| FailureKind::Runtime.with_message(format!("cannot complete: {error}")))?;
    let mut lines = String::new();
    for candidate in candidates.iter().filter(|candidate| !candidate.is_hide_set()) {
        let value = candidate.get_value().to_string_lossy();
        if value.starts_with('-') && !wants_options {
            continue;
        }
        let help = candidate.get_help().map_or_default(ToString::to_string);
        let help = help.lines().next().unwrap_or_default();
        lines.extend([&value, "\t", help, "\n"]);
    }
    let directive = if lines.contains("/\t") {
        DIRECTIVE_NO_SPACE
    } else {
        DIRECTIVE_NO_FILES
    };
    Ok(format!("{lines}{directive}\n"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn options_are_offered_only_after_dash() {
        let offered = |words: &[&str]| {
            let words = [COMPLETION_BINARY].iter().chain(words).map(OsString::from);
            let rendered = render_candidates(words.collect()).expect("it can be completed");
            let words = rendered
                .lines()
                .map(|line| line.split('\t').next().unwrap_or_default().to_owned());
            words.collect::<Vec<_>>()
        };
        assert_eq!(offered(&["su"]), ["submit", DIRECTIVE_NO_FILES]);
        assert_eq!(
            offered(&["submit", "payments/limit", "--re"]),
            ["--reason", DIRECTIVE_NO_FILES]
        );
        assert_eq!(offered(&["submit", "payments/limit", ""]), [DIRECTIVE_NO_FILES]);
        assert_eq!(
            offered(&["submit", "payments/limit", "--file", "Cargo"]),
            ["Cargo.toml", DIRECTIVE_NO_FILES]
        );
    }
}
