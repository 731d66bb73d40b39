//! `kubectl confman` in the commands that are suggested: with the options that were given, so that they work when they are copied.

use std::fmt;
use std::sync::OnceLock;

use clap::parser::ValueSource;
use clap::{ArgMatches, Command};
use confman_crds::PublishRequest;
use kube::ResourceExt as _;

/// `kubectl confman` as the caller types it again: in the same place, as the same person.
pub(crate) const KUBECTL_CONFMAN: CommandPrefix = CommandPrefix;

/// Options as they were typed, each with a space before it. One command line is read in the life of this program; before that
/// nothing was given.
static REPEATED_OPTIONS: OnceLock<String> = OnceLock::new();

/// What the caller has typed.
#[derive(Clone, Copy, Debug)]
pub(crate) struct CommandPrefix;

impl fmt::Display for CommandPrefix {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let options = REPEATED_OPTIONS.get().map_or("", String::as_str);
        write!(formatter, "kubectl confman{options}")
    }
}

/// `kubectl confman` as others type it to decide about `request`: their contexts are their own, and may be in another Kubernetes
/// namespace.
pub(crate) fn prefix_for_others(request: &PublishRequest) -> String {
    let namespace_flag = request.namespace().map(|namespace| format!(" -n {namespace}"));
    format!("kubectl confman{}", namespace_flag.unwrap_or_default())
}

/// Remembers what was given on the command line.
pub(crate) fn record_options(command: &Command, matches: &ArgMatches) {
    // It is read once.
    let _ = REPEATED_OPTIONS.set(options_to_repeat(command, matches));
}

/// How Kubernetes and the nodes are reached. Credentials are not repeated: screens are copied to others.
pub(crate) fn options_to_repeat(command: &Command, matches: &ArgMatches) -> String {
    let mut options = String::new();
    for argument in command.get_arguments() {
        let is_repeated = argument.get_help_heading().is_some() && !argument.is_hide_env_values_set();
        let id = argument.get_id().as_str();
        // What is in the environment is there the next time, too.
        if !is_repeated || matches.value_source(id) != Some(ValueSource::CommandLine) {
            continue;
        }
        let name = match argument.get_long().unwrap_or(id) {
            "namespace" => "-n".to_owned(),
            name => format!("--{name}"),
        };
        if !argument.get_action().takes_values() {
            options.extend([" ", &name]);
            continue;
        }
        for value in matches.get_raw(id).into_iter().flatten() {
            options.extend([" ", &name, " ", &shell_quote(&value.to_string_lossy())]);
        }
    }
    options
}

/// A word as a shell reads it.
pub(crate) fn shell_quote(word: &str) -> String {
    let is_plain = |letter: char| letter.is_ascii_alphanumeric() || "-_./:@%+=,".contains(letter);
    if !word.is_empty() && word.chars().all(is_plain) {
        return word.to_owned();
    }
    format!("'{}'", word.replace('\'', r"'\''"))
}
