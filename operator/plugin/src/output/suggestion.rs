//! Builds the `kubectl confman` prefix of suggested commands. It repeats the caller's global options, so that a
//! suggestion works when pasted.

use std::fmt;
use std::sync::OnceLock;

use clap::parser::ValueSource;
use clap::{ArgMatches, Command};
use confman_api::ids::ConfigKey;
use confman_crds::PublishRequest;
pub(crate) use confman_translate::kubectl::shell_quote;
use kube::ResourceExt as _;

/// Displays as `kubectl confman` plus the caller's options, which select the same cluster, namespace and user.
pub(crate) const KUBECTL_CONFMAN: CommandPrefix = CommandPrefix;

/// Set once, when the command line is parsed.
static REPEATED_OPTIONS: OnceLock<Vec<RepeatedOption>> = OnceLock::new();

/// An option of the caller. It displays with a space before it.
#[derive(Clone, Debug)]
pub(crate) struct RepeatedOption {
    flag: String,
    value: Option<String>,
}

impl RepeatedOption {
    fn new(flag: &str, value: Option<&str>) -> Self {
        Self {
            flag: flag.to_owned(),
            value: value.map(str::to_owned),
        }
    }
}

impl fmt::Display for RepeatedOption {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.value {
            Some(value) => write!(formatter, " {} {}", self.flag, shell_quote(value)),
            None => write!(formatter, " {}", self.flag),
        }
    }
}

tokio::task_local! {
    /// Replaces `--context` while a command works in one of several contexts.
    static CONTEXT: Option<String>;
    /// Replaces `-n` while a command works in another Kubernetes namespace.
    static NAMESPACE: String;
}

/// Runs `work` with `context`, if there is one, in every suggested command.
pub(crate) async fn with_context<T>(context: Option<String>, work: impl Future<Output = T>) -> T {
    CONTEXT.scope(context, work).await
}

/// Runs `work` with `-n namespace` in every suggested command.
pub(crate) async fn with_namespace<T>(namespace: String, work: impl Future<Output = T>) -> T {
    NAMESPACE.scope(namespace, work).await
}

/// Returns [`KUBECTL_CONFMAN`] without `-n`, for arguments that have their own.
pub(crate) fn prefix_without_namespace() -> String {
    prefix_without("-n")
}

/// Returns [`KUBECTL_CONFMAN`] for a command that needs Kubernetes, even if the caller's does not.
pub(crate) fn prefix_with_kubernetes() -> String {
    prefix_without("--no-kubernetes")
}

fn prefix_without(flag: &str) -> String {
    let mut options = current_options();
    options.retain(|option| option.flag != flag);
    to_prefix(&options)
}

fn to_prefix(options: &[RepeatedOption]) -> String {
    let options: String = options.iter().map(ToString::to_string).collect();
    format!("kubectl confman{options}")
}

/// Returns the context of the enclosing [`with_context`].
pub(crate) fn scoped_context() -> Option<String> {
    CONTEXT.try_with(Clone::clone).ok().flatten()
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct CommandPrefix;

impl fmt::Display for CommandPrefix {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&to_prefix(&current_options()))
    }
}

fn current_options() -> Vec<RepeatedOption> {
    let mut options = REPEATED_OPTIONS.get().cloned().unwrap_or_default();
    if let Some(context) = scoped_context() {
        options.retain(|option| option.flag != "--context");
        options.push(RepeatedOption::new("--context", Some(&context)));
    }
    if let Ok(namespace) = NAMESPACE.try_with(Clone::clone) {
        options.retain(|option| option.flag != "-n");
        options.insert(0, RepeatedOption::new("-n", Some(&namespace)));
    }
    options
}

/// Returns the prefix for a command that another user should run on `request`. It includes only `-n`: that user has
/// their own kubeconfig context, which may default to another Kubernetes namespace.
pub(crate) fn prefix_for_other_user(request: &PublishRequest) -> String {
    let namespace_flag = request.namespace().map(|namespace| format!(" -n {namespace}"));
    format!("kubectl confman{}", namespace_flag.unwrap_or_default())
}

/// Returns the arguments that name exactly this key to `submit`, `history` or `rollback`.
pub(crate) fn key_arguments(namespace: &str, key: &ConfigKey) -> String {
    let shown = key.shown();
    if !shown.contains('/') {
        return shell_quote(&format!("{}/{shown}", namespace.trim_end_matches('/')));
    }
    let separator = if shown.starts_with('-') { '=' } else { ' ' };
    format!("{} --key{separator}{}", shell_quote(namespace), shell_quote(&shown))
}

/// Says how to find a request, to someone who gave `text`, such as a key, in its place.
pub(crate) fn how_to_find_request(text: &str) -> String {
    let is_path = text.contains('/') && !text.starts_with('-');
    let key = if is_path { shell_quote(text) } else { "KEY".to_owned() };
    format!(
        "`{KUBECTL_CONFMAN} review --all` lists the open requests. For those that changed a key:\n  \
         {KUBECTL_CONFMAN} activity {key}"
    )
}

pub(crate) fn record_options(command: &Command, matches: &ArgMatches) {
    // The command line is parsed only once, so this cannot fail.
    let _ = REPEATED_OPTIONS.set(options_to_repeat(command, matches));
}

/// Returns the Kubernetes and node options from the command line. Omits credentials, because people share terminal
/// output.
pub(crate) fn options_to_repeat(command: &Command, matches: &ArgMatches) -> Vec<RepeatedOption> {
    let mut options = Vec::new();
    for argument in command.get_arguments() {
        let is_repeated = argument.get_help_heading().is_some() && !argument.is_hide_env_values_set();
        let id = argument.get_id().as_str();
        // Options from environment variables need no repeating.
        if !is_repeated || matches.value_source(id) != Some(ValueSource::CommandLine) {
            continue;
        }
        let name = match argument.get_long().unwrap_or(id) {
            "namespace" => "-n".to_owned(),
            name => format!("--{name}"),
        };
        if !argument.get_action().takes_values() {
            options.push(RepeatedOption::new(&name, None));
            continue;
        }
        for value in matches.get_raw(id).into_iter().flatten() {
            options.push(RepeatedOption::new(&name, Some(&*value.to_string_lossy())));
        }
    }
    options
}
