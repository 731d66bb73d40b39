//! Shell completion candidates, looked up in Kubernetes, the kubeconfig or the nodes. Used by `cli::completion` through
//! clap's `ArgValueCandidates`.

use std::collections::BTreeSet;
use std::sync::OnceLock;
use std::time::Duration;

use clap::{Arg, Command, FromArgMatches as _};
use clap_complete::engine::{ArgValueCandidates, CompletionCandidate};
use confman_api::client::{KeyFilter, RequestFilter};
use confman_api::ids::NamespacePath;
use confman_api::listing::Paging;
use confman_api::setting_name::to_shown;
use confman_crds::{ConfigNamespace, ConfmanCluster, PublishRequest};
use futures::future::join;
use kube::ResourceExt as _;
use kube::config::Kubeconfig;

use crate::client::connection::{Connection, NAMESPACE_FIELD, OpenedClients, Options};
use crate::client::credential;
use crate::client::nodes::{NodeConnection, collect_pages};
use crate::governance::Governed;
use crate::request::{format_target, inbox, is_final, is_undoable, requester};
use crate::text::{sanitize, shown_path};

/// Timeout of a lookup. Short, because the user is waiting at the prompt.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(2);

/// Global options on the command line being completed, such as `--context bob`.
static TYPED_OPTIONS: OnceLock<Options> = OnceLock::new();

/// The word that is being completed.
static TYPED_WORD: OnceLock<String> = OnceLock::new();

pub(crate) fn record_typed_word(word: &str) {
    TYPED_WORD.get_or_init(|| word.to_owned());
}

/// Parses the global options of the line that is being completed.
pub(crate) fn record_typed_options(command: Command) {
    let matches = command.ignore_errors(true).try_get_matches().ok();
    let options = matches.and_then(|matches| Options::from_arg_matches(&matches).ok());
    TYPED_OPTIONS.get_or_init(|| options.unwrap_or_default());
}

pub(crate) fn add_completion(option: Arg) -> Arg {
    match option.get_id().as_str() {
        "namespace" => option.add(ArgValueCandidates::new(kubernetes_namespaces)),
        "context" => option.add(ArgValueCandidates::new(contexts)),
        "confman" => option.add(ArgValueCandidates::new(clusters)),
        _ => option,
    }
}

pub(crate) fn open_requests() -> Vec<CompletionCandidate> {
    or_from_nodes(requests_matching(|request| !is_final(request)), async |nodes| {
        let open = inbox::list_open(nodes, RequestFilter::default())
            .await
            .unwrap_or_default();
        open.iter().map(|request| request.id.to_string()).collect()
    })
}

pub(crate) fn undoable_requests() -> Vec<CompletionCandidate> {
    or_from_nodes(requests_matching(is_undoable), async |nodes| {
        // The latest changes are enough, and the list of all published requests can be long.
        let (root, paging) = (NamespacePath::root(), Paging::default());
        let page = nodes.client.list_activity(&root, None, None, &paging).await;
        let changes = page.map_or_default(|page| page.items);
        let requests = changes.into_iter().filter_map(|change| change.request);
        requests
            .filter(|request| !request.undone)
            .map(|request| request.id.to_string())
            .collect()
    })
}

fn requests_matching(matches: fn(&PublishRequest) -> bool) -> Vec<CompletionCandidate> {
    let to_candidate = |request: &PublishRequest| {
        let spec = &request.spec;
        let help = format!(
            "{} requests {}",
            requester(request),
            format_target(&spec.namespace_ref.name, request)
        );
        CompletionCandidate::new(request.name_any()).help(Some(sanitize(&help).into()))
    };
    query_api_server(async |connection| {
        let requests = connection.list_active_requests().await.unwrap_or_default();
        requests
            .iter()
            .filter(|request| matches(request))
            .map(to_candidate)
            .collect()
    })
}

/// Returns candidates for the open requests, and for the objects with a governance loosening that awaits review.
pub(crate) fn review_targets() -> Vec<CompletionCandidate> {
    let governed = query_api_server(async |connection| {
        let namespaces = connection.list::<ConfigNamespace>().await.unwrap_or_default();
        let clusters = connection.list::<ConfmanCluster>().await.unwrap_or_default();
        pending_governance(&namespaces)
            .chain(pending_governance(&clusters))
            .collect()
    });
    open_requests().into_iter().chain(governed).collect()
}

fn pending_governance<K: Governed>(objects: &[K]) -> impl Iterator<Item = CompletionCandidate> {
    objects.iter().filter_map(|object| {
        let pending = object.governance_state().pending?;
        let help = format!("{} requests {}", pending.requested_by, pending.loosens);
        Some(CompletionCandidate::new(object.qualified_name()).help(Some(sanitize(&help).into())))
    })
}

pub(crate) fn namespaces() -> Vec<CompletionCandidate> {
    let to_candidate = |object: &ConfigNamespace| {
        CompletionCandidate::new(object.name_any()).help(Some(sanitize(&object.spec.path).into()))
    };
    let found = query_api_server(async |connection| {
        let objects = connection.list::<ConfigNamespace>().await.unwrap_or_default();
        objects.iter().map(to_candidate).collect()
    });
    or_from_nodes(found, async |nodes| {
        namespace_paths(nodes).await.iter().map(ToString::to_string).collect()
    })
}

/// Returns a `NAMESPACE/` prefix for each `ConfigNamespace`, or the keys of the one that is typed.
pub(crate) fn keys() -> Vec<CompletionCandidate> {
    let typed = TYPED_WORD.get().and_then(|word| word.split_once('/'));
    let found = query_api_server(async |connection| {
        let words = match typed {
            Some((name, _)) if !name.is_empty() => Box::pin(requested_keys(connection, name)).await,
            Some(_) | None => {
                let names = connection.list_names::<ConfigNamespace>().await.unwrap_or_default();
                names.into_iter().map(|name| name + "/").collect()
            }
        };
        shell_safe_candidates(words.into_iter())
    });
    or_from_nodes(found, key_paths)
}

/// Returns the keys in a page of the publish requests for the `ConfigNamespace` called `name`, and its own prefix.
async fn requested_keys(connection: &Connection, name: &str) -> Vec<String> {
    let (object, requests) = join(
        Box::pin(connection.recall_json::<ConfigNamespace>(name)),
        Box::pin(connection.list_where::<PublishRequest>(NAMESPACE_FIELD, name, 1)),
    )
    .await;
    let mut words = Vec::from_iter(object.ok().flatten().map(|_| format!("{name}/")));
    for PublishRequest { spec, .. } in requests.unwrap_or_default() {
        if spec.namespace_ref.name == name {
            words.extend(spec.keys().map(|key| format!("{name}/{}", to_shown(key))));
        }
    }
    words
}

/// Returns candidates for the issued API keys that are not revoked.
pub(crate) fn api_keys() -> Vec<CompletionCandidate> {
    let names = async |nodes: &NodeConnection| -> Vec<String> {
        let keys = nodes.list_api_keys().await.unwrap_or_default();
        let unrevoked = keys.into_iter().filter(|key| key.revoked_at.is_none());
        unrevoked.map(|key| key.name).collect()
    };
    let found = query_api_server(async |connection| {
        let Ok(nodes) = Box::pin(NodeConnection::connect(connection, None)).await else {
            return Vec::new();
        };
        shell_safe_candidates(names(&nodes).await.into_iter())
    });
    or_from_nodes(found, names)
}

async fn namespace_paths(nodes: &NodeConnection) -> Vec<NamespacePath> {
    let listed = collect_pages(async |paging| nodes.client.list_namespaces(&paging).await).await;
    listed
        .unwrap_or_default()
        .into_iter()
        .map(|namespace| namespace.path)
        .collect()
}

async fn key_paths(nodes: &NodeConnection) -> Vec<String> {
    let namespaces = namespace_paths(nodes).await;
    let below = KeyFilter {
        prefix: None,
        recursive: true,
    };
    let mut paths = Vec::new();
    for path in &namespaces {
        paths.push(format!("{}/", path.as_str().trim_end_matches('/')));
        let is_topmost = !namespaces.iter().any(|other| path.is_below(other));
        if is_topmost {
            let keys = collect_pages(async |paging| nodes.client.list_keys(path, &below, &paging).await).await;
            paths.extend(keys.iter().flatten().map(|key| shown_path(&key.namespace, &key.key)));
        }
    }
    paths
}

/// Asks the nodes at `--url` if Kubernetes had no candidates, and the command could run without it.
fn or_from_nodes(
    found: Vec<CompletionCandidate>,
    find: impl AsyncFnOnce(&NodeConnection) -> Vec<String>,
) -> Vec<CompletionCandidate> {
    let options = typed_options();
    let may_be_direct =
        options.no_kubernetes || (credential::from_options(&options).is_some() && !options.has_kubernetes_option());
    if !found.is_empty() || !may_be_direct {
        return found;
    }
    let words = look_up(async {
        let nodes = NodeConnection::connect_direct(&options).ok()?;
        Some(find(&nodes).await)
    });
    shell_safe_candidates(words.into_iter())
}

/// Converts `words` to candidates, dropping those that a shell would change. Completion scripts expand candidates
/// (`compgen -W`, `eval`), so a key such as `$(command)` must not be offered.
fn shell_safe_candidates(words: impl Iterator<Item = String>) -> Vec<CompletionCandidate> {
    let is_plain = |letter: char| letter.is_ascii_alphanumeric() || "-_./:@%+=,".contains(letter);
    let is_safe = |word: &String| !word.is_empty() && word.chars().all(is_plain);
    let safe: BTreeSet<_> = words.filter(is_safe).collect();
    safe.into_iter().map(CompletionCandidate::new).collect()
}

pub(crate) fn contexts() -> Vec<CompletionCandidate> {
    let contexts = load_kubeconfig().contexts.into_iter();
    contexts.map(|context| CompletionCandidate::new(context.name)).collect()
}

/// Returns candidates for the Kubernetes namespaces that a kubeconfig context uses, or that contain a `ConfigNamespace`
/// visible to the caller.
fn kubernetes_namespaces() -> Vec<CompletionCandidate> {
    let contexts = load_kubeconfig().contexts.into_iter();
    let from_contexts = contexts.filter_map(|named| named.context?.namespace);
    let visible = query_api_server(async |connection| connection.namespaces_in_use().await.into_iter().collect());
    let all: BTreeSet<_> = from_contexts.chain(visible).collect();
    all.into_iter().map(CompletionCandidate::new).collect()
}

/// Returns a `NAMESPACE/NAME` candidate for each `ConfmanCluster` that the caller can list.
fn clusters() -> Vec<CompletionCandidate> {
    query_api_server(async |connection| {
        let mut clusters = connection.list_all_clusters().await;
        if clusters.is_empty() {
            clusters = connection.list().await.unwrap_or_default();
        }
        let name =
            |cluster: &ConfmanCluster| format!("{}/{}", cluster.namespace().unwrap_or_default(), cluster.name_any());
        clusters.iter().map(name).map(CompletionCandidate::new).collect()
    })
}

fn load_kubeconfig() -> Kubeconfig {
    let found = match typed_options().kubeconfig {
        Some(file) => Kubeconfig::read_from(file),
        None => Kubeconfig::read(),
    };
    found.unwrap_or_default()
}

fn query_api_server<T>(find: impl AsyncFnOnce(&Connection) -> Vec<T>) -> Vec<T> {
    look_up(async {
        let connection = Connection::open(&typed_options()).ok()?;
        Some(find(&connection).await)
    })
}

/// Any error or timeout yields no candidates, so that typing is not disturbed.
fn look_up<T>(found: impl Future<Output = Option<Vec<T>>>) -> Vec<T> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let found = runtime.map(|runtime| runtime.block_on(async { tokio::time::timeout(LOOKUP_TIMEOUT, found).await }));
    found.ok().and_then(Result::ok).flatten().unwrap_or_default()
}

/// Each lookup has a runtime of its own, so it cannot use the clients of another.
fn typed_options() -> Options {
    Options {
        opened: OpenedClients::default(),
        ..TYPED_OPTIONS.get().cloned().unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_with_shell_metacharacters_are_not_offered() {
        let keys = ["a/$(id)", "a/`id`", "a/b c", "a/b>c", "a/Logging:Level"].map(str::to_owned);
        let offered = shell_safe_candidates(keys.into_iter());
        let offered: Vec<_> = offered.iter().map(|it| it.get_value().to_string_lossy()).collect();
        assert_eq!(offered, ["a/Logging:Level"]);
    }
}
