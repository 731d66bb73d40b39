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

/// The options to repeat, each preceded by a space. Set once, when the command line is parsed.
static REPEATED_OPTIONS: OnceLock<Vec<String>> = OnceLock::new();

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
    let mut options = current_options();
    options.retain(|option| !option.starts_with(" -n "));
    format!("kubectl confman{}", options.concat())
}

/// Returns the context of the enclosing [`with_context`].
pub(crate) fn scoped_context() -> Option<String> {
    CONTEXT.try_with(Clone::clone).ok().flatten()
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct CommandPrefix;

impl fmt::Display for CommandPrefix {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "kubectl confman{}", current_options().concat())
    }
}

fn current_options() -> Vec<String> {
    let mut options = REPEATED_OPTIONS.get().cloned().unwrap_or_default();
    if let Some(context) = scoped_context() {
        options.retain(|option| !option.starts_with(" --context "));
        options.push(format!(" --context {}", shell_quote(&context)));
    }
    if let Ok(namespace) = NAMESPACE.try_with(|namespace| shell_quote(namespace)) {
        options.retain(|option| !option.starts_with(" -n "));
        options.insert(0, format!(" -n {namespace}"));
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
pub(crate) fn options_to_repeat(command: &Command, matches: &ArgMatches) -> Vec<String> {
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
            options.push(format!(" {name}"));
            continue;
        }
        for value in matches.get_raw(id).into_iter().flatten() {
            options.push(format!(" {name} {}", shell_quote(&value.to_string_lossy())));
        }
    }
    options
}
