//! Names that the shell offers while somebody types: Kubernetes is asked for them.

use std::collections::BTreeSet;
use std::sync::OnceLock;
use std::time::Duration;

use clap::{Arg, Command, FromArgMatches as _};
use clap_complete::engine::{ArgValueCandidates, CompletionCandidate};
use confman_crds::{ConfigNamespace, ConfmanCluster, PublishRequest};
use kube::ResourceExt as _;
use kube::config::Kubeconfig;

use crate::connection::{Connection, Options};
use crate::governance::Governed;
use crate::request::{is_final, is_undoable, requester, subject};
use crate::suggested::quoted;
use crate::text::plain;

/// Whoever presses a key does not wait for longer.
const PATIENCE: Duration = Duration::from_secs(2);

/// The options of the unfinished line, such as `--context bob`.
static TYPED: OnceLock<Options> = OnceLock::new();

/// Parses the global options of the line that is being completed.
pub(crate) fn read_options(command: Command) {
    let matches = command.ignore_errors(true).try_get_matches().ok();
    let options = matches.and_then(|matches| Options::from_arg_matches(&matches).ok());
    TYPED.get_or_init(|| options.unwrap_or_default());
}

/// Adds value completion to the global options that have it.
pub(crate) fn for_option(option: Arg) -> Arg {
    match option.get_id().as_str() {
        "namespace" => option.add(ArgValueCandidates::new(places)),
        "context" => option.add(ArgValueCandidates::new(contexts)),
        "confman" => option.add(ArgValueCandidates::new(clusters)),
        _ => option,
    }
}

/// Requests that are open.
pub(crate) fn requests() -> Vec<CompletionCandidate> {
    requests_that(|request| !is_final(request))
}

/// Requests whose undo window is open.
pub(crate) fn undoable() -> Vec<CompletionCandidate> {
    requests_that(is_undoable)
}

fn requests_that(matches: fn(&PublishRequest) -> bool) -> Vec<CompletionCandidate> {
    let offered = |request: &PublishRequest| {
        let spec = &request.spec;
        let about = format!(
            "{} requests {}",
            requester(request),
            subject(&spec.namespace_ref.name, spec)
        );
        CompletionCandidate::new(request.name_any()).help(Some(plain(&about).into()))
    };
    ask(async |connection| {
        let requests = connection.list::<PublishRequest>().await.unwrap_or_default();
        requests
            .iter()
            .filter(|request| matches(request))
            .map(offered)
            .collect()
    })
}

/// Requests that are open, and objects whose looser governance waits.
pub(crate) fn decidable() -> Vec<CompletionCandidate> {
    let governed = ask(async |connection| {
        let namespaces = connection.list::<ConfigNamespace>().await.unwrap_or_default();
        let clusters = connection.list::<ConfmanCluster>().await.unwrap_or_default();
        offered(&namespaces).chain(offered(&clusters)).collect()
    });
    requests().into_iter().chain(governed).collect()
}

/// Those of `objects` whose looser governance waits.
fn offered<K: Governed>(objects: &[K]) -> impl Iterator<Item = CompletionCandidate> {
    objects.iter().filter_map(|object| {
        let pending = object.standing().pending?;
        let about = format!("{} requests {}", pending.requested_by, pending.loosens);
        Some(CompletionCandidate::new(object.address()).help(Some(plain(&about).into())))
    })
}

/// Config namespaces.
pub(crate) fn namespaces() -> Vec<CompletionCandidate> {
    let offered = |object: &ConfigNamespace| {
        CompletionCandidate::new(object.name_any()).help(Some(plain(&object.spec.path).into()))
    };
    ask(async |connection| {
        let objects = connection.list::<ConfigNamespace>().await.unwrap_or_default();
        objects.iter().map(offered).collect()
    })
}

/// Keys that somebody has asked about, and namespaces where another one may be.
pub(crate) fn keys() -> Vec<CompletionCandidate> {
    ask(async |connection| {
        let objects = connection.list::<ConfigNamespace>().await.unwrap_or_default();
        let requests = connection.list::<PublishRequest>().await.unwrap_or_default();
        let keys = requests.iter().map(|request| &request.spec);
        let keys = keys.flat_map(|spec| spec.keys().map(|key| format!("{}/{key}", spec.namespace_ref.name)));
        let namespaces = objects.iter().map(|object| format!("{}/", object.name_any()));
        shell_safe(namespaces.chain(keys))
    })
}

/// Completion scripts expand candidates (`compgen -W`, `eval`), so a key such as `$(command)` must not be offered.
fn shell_safe(words: impl Iterator<Item = String>) -> Vec<CompletionCandidate> {
    let safe: BTreeSet<_> = words.filter(|word| quoted(word) == *word).collect();
    safe.into_iter().map(CompletionCandidate::new).collect()
}

/// Contexts of the kubeconfig.
fn contexts() -> Vec<CompletionCandidate> {
    let contexts = kubeconfig().contexts.into_iter();
    contexts.map(|context| CompletionCandidate::new(context.name)).collect()
}

/// Kubernetes namespaces that a context is in, or that have config namespaces which the caller may see.
fn places() -> Vec<CompletionCandidate> {
    let contexts = kubeconfig().contexts.into_iter();
    let of_contexts = contexts.filter_map(|named| named.context?.namespace);
    let seen = ask(async |connection| connection.places().await.into_iter().collect());
    let all: BTreeSet<_> = of_contexts.chain(seen).collect();
    all.into_iter().map(CompletionCandidate::new).collect()
}

/// Clusters, each with its Kubernetes namespace.
fn clusters() -> Vec<CompletionCandidate> {
    ask(async |connection| {
        let mut clusters = connection.clusters_everywhere().await;
        if clusters.is_empty() {
            clusters = connection.list().await.unwrap_or_default();
        }
        let name =
            |cluster: &ConfmanCluster| format!("{}/{}", cluster.namespace().unwrap_or_default(), cluster.name_any());
        clusters.iter().map(name).map(CompletionCandidate::new).collect()
    })
}

fn kubeconfig() -> Kubeconfig {
    let found = match typed_so_far().kubeconfig {
        Some(file) => Kubeconfig::read_from(file),
        None => Kubeconfig::read(),
    };
    found.unwrap_or_default()
}

/// Nothing is offered where nobody answers: the line is somebody's to finish.
fn ask<T>(find: impl AsyncFnOnce(&Connection) -> Vec<T>) -> Vec<T> {
    let found = async {
        let connection = Connection::open(&typed_so_far()).ok()?;
        Some(find(&connection).await)
    };
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let found = runtime.map(|runtime| runtime.block_on(async { tokio::time::timeout(PATIENCE, found).await }));
    found.ok().and_then(Result::ok).flatten().unwrap_or_default()
}

fn typed_so_far() -> Options {
    TYPED.get().cloned().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_that_a_shell_would_expand_are_not_offered() {
        let keys = ["a/$(id)", "a/`id`", "a/b c", "a/b>c", "a/Logging:Level"].map(str::to_owned);
        let offered = shell_safe(keys.into_iter());
        let offered: Vec<_> = offered.iter().map(|it| it.get_value().to_string_lossy()).collect();
        assert_eq!(offered, ["a/Logging:Level"]);
    }
}
