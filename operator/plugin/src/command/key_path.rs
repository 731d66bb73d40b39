//! Finds the key that a typed path means: `/shop/db/url` is `url` in `/shop/db`, or the nested key `db/url` in `/shop`.
//!
//! A command first runs with the longest namespace, so an ordinary key costs no extra request. After a miss, the other
//! splits are looked up one by one, which needs no role in any namespace but the key's own.
//!
//! A *split* is one way to divide the path into a namespace and a key. A *miss* is a failure of the command that may
//! only mean that it ran with the wrong split.
//!
//! The *stored name* of a nested key has `¦` for each slash, so `/shop/db¦url` means `db/url` in `/shop`.

use confman_api::client::ClientError;
use confman_api::ids::ConfigKey;
use confman_api::listing::Paging;
use confman_api::setting_name::{Naming, SettingName, to_shown};

use crate::backend::{self, Backend, Target};
use crate::change::view::EffectiveView;
use crate::client::connection::{Connection, Options};
use crate::client::location::{ConfigLocation, read_candidates, split_key_path};
use crate::client::nodes::NodeConnection;
use crate::failure::{Failure, FailureKind};
use crate::output::suggestion::{KUBECTL_CONFMAN, key_arguments, shell_quote};
use crate::text::shown_path;

/// The flag that says where the namespace ends.
#[derive(Clone, Debug, clap::Args)]
pub(super) struct KeyFlag {
    /// The key, if the first argument is only its namespace. A new nested key, such as db/url, needs this.
    #[arg(long = "key", value_name = "KEY", value_parser = ConfigKey::parse_typed)]
    key_in_namespace: Option<ConfigKey>,
}

impl KeyFlag {
    /// Appends the key's stored name to `argument`, if the flag was given.
    pub(super) fn to_path(&self, argument: &str) -> String {
        match &self.key_in_namespace {
            Some(key) => format!("{}/{key}", argument.trim_end_matches('/')),
            None => argument.to_owned(),
        }
    }
}

/// What a command does with the key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Purpose {
    ReadValue,
    ReadHistory,
    /// Reads the value in order to change it.
    Edit,
    Put,
    Delete,
    Rollback,
    Render,
}

impl Purpose {
    fn is_change(self) -> bool {
        !matches!(self, Self::ReadValue | Self::ReadHistory | Self::Edit)
    }

    /// Returns the command that takes `location` as it is, without looking it up.
    fn exact_command(self, location: &ConfigLocation) -> Option<String> {
        let key = location.key.as_ref()?;
        let arguments = key_arguments(location.namespace.as_str(), key);
        match self {
            Self::ReadValue | Self::ReadHistory | Self::Edit => None,
            Self::Put => Some(format!("submit {arguments} VALUE")),
            Self::Delete => Some(format!("submit {arguments} --delete")),
            Self::Rollback => Some(format!("rollback {arguments} --to-version N")),
            Self::Render => {
                let (object, _) = location.object.as_ref()?;
                let path = shell_quote(&format!("{object}/{}", key.shown()));
                Some(format!("render {path} VALUE"))
            }
        }
    }
}

/// Runs `command` on the key that `text` means. The path that it gets ends with the key's stored name.
pub(super) async fn run<T>(
    options: &Options,
    text: &str,
    purpose: Purpose,
    command: impl AsyncFn(&Backend, &str) -> Result<T, Failure>,
) -> Result<T, Failure> {
    // A manifest names a `ConfigNamespace`, which only Kubernetes knows.
    let mut backend = if purpose == Purpose::Render {
        Backend::Kubernetes(Box::new(Connection::open(options)?))
    } else if matches!(purpose, Purpose::ReadValue | Purpose::ReadHistory) {
        Box::pin(Backend::select_to_read(options, Some(text))).await?
    } else {
        Backend::select(options, Target::Location(text)).await?
    };

    let completed = complete_path(&backend, text, purpose)?;
    let text = completed.as_str();
    let paths = stored_paths(text);
    // `first` is the path to try before any lookup: the split with the longest namespace, or else `text` itself, as for
    // `/shop/`. It equals `text` unless a nested key had to be assumed.
    let may_be_namespace = text.starts_with('/') && text.ends_with('/');
    let first = match paths.first() {
        Some(path) if !may_be_namespace => path.as_str(),
        Some(_) | None => text,
    };

    // A change never tries a nested key that it has not found, because a mistyped namespace would create one.
    let mut miss = None;
    if first == text || !purpose.is_change() {
        match Box::pin(command(&backend, first)).await {
            Err(failure) if may_be_miss(&failure, purpose, paths.len()) => miss = Some(failure),
            result => return result,
        }
    }

    let lookup = match Box::pin(Lookup::open(&backend, &paths, purpose)).await {
        Ok(lookup) => lookup,
        Err(failure) => return Err(miss.unwrap_or(failure)),
    };
    let position = Box::pin(lookup.find(first == text)).await?;

    match (position.and_then(|position| paths.get(position)), miss) {
        // The split that was tried is the right one, so its failure stands.
        (Some(path), Some(failure)) if path == first => Err(failure),
        (Some(path), _) => {
            // Unlike the namespace that was tried first, this one may take its requests through Kubernetes.
            if purpose.is_change() && backend.kubernetes().is_none() {
                backend = Backend::select(options, Target::Location(path)).await?;
            }
            Box::pin(command(&backend, path)).await
        }
        // No split exists. `explain_miss` adds advice to the command's failure, or creates one if it did not run.
        (None, miss) => Err(blame_invalid_namespace(
            text,
            Box::pin(lookup.explain_miss(text, miss)).await,
        )),
    }
}

/// Without Kubernetes, no path begins with the name of an object, so its first slash is optional.
fn complete_path(backend: &Backend, text: &str, purpose: Purpose) -> Result<String, Failure> {
    if backend.kubernetes().is_some() {
        return Ok(text.to_owned());
    }
    // A forgotten namespace must not change a key of `/`, which every namespace inherits.
    if purpose.is_change() && !text.contains('/') {
        let message = format!("give the whole path of the key, such as /NAMESPACE/{}", to_shown(text));
        return Err(FailureKind::Usage.with_message(message));
    }
    backend::to_absolute(text)
}

/// A path such as `/Shop/limit` can only be a nested key of `/`. If there is none, it is a usage error.
fn blame_invalid_namespace(text: &str, miss: Failure) -> Failure {
    if miss.kind == FailureKind::NotFound
        && text.starts_with('/')
        && stored_paths(text).len() == 1
        && let Err(invalid) = backend::parse_location(text)
    {
        return FailureKind::Usage.with_message(format!("{}\n{}", invalid.message, miss.message));
    }
    miss
}

/// Like [`backend::connect_to_location`], for a command that cannot tell a miss and so looks the key up beforehand.
pub(super) async fn connect(
    options: &Options,
    text: Option<&str>,
) -> Result<(NodeConnection, ConfigLocation), Failure> {
    let Some(text) = text else {
        return Box::pin(backend::connect_to_location(options, None)).await;
    };
    let connect_if_known = async |backend: &Backend, path: &str| -> Result<_, Failure> {
        let (nodes, location) = backend.connect(Some(path)).await?;
        // A path with one split needs no lookup. Otherwise `NotFound` makes `run` try the other splits.
        if stored_paths(path).len() > 1 && !exists(&nodes, &location, true).await? {
            return Err(FailureKind::NotFound.with_message(format!("{} was not found", location.path())));
        }
        Ok((nodes, location))
    };
    match Box::pin(run(options, text, Purpose::ReadHistory, connect_if_known)).await {
        // A key can be followed before it has its first value.
        Err(failure) if failure.kind == FailureKind::NotFound => {
            Box::pin(backend::connect_to_location(options, Some(text))).await
        }
        result => result,
    }
}

/// Returns each key that `text` can mean, as a path with its stored name. The longest namespace comes first.
fn stored_paths(text: &str) -> Vec<String> {
    match text.split_once('/') {
        Some(("", _)) => {
            let splits = split_key_path(text);
            splits.iter().map(|(namespace, key)| namespace.join(key)).collect()
        }
        Some((object, key)) => Vec::from_iter(ConfigKey::parse_typed(key).ok().map(|key| format!("{object}/{key}"))),
        None => Vec::new(),
    }
}

/// A read of the wrong split can also fail because its namespace selects no cluster, or no credential that works.
fn may_be_miss(failure: &Failure, purpose: Purpose, splits: usize) -> bool {
    if failure.kind == FailureKind::NotFound {
        return splits > 0;
    }
    splits > 1 && !purpose.is_change() && matches!(failure.kind, FailureKind::Usage | FailureKind::Rejected)
}

/// The keys that a path can mean, and the nodes to ask about them.
struct Lookup {
    locations: Vec<ConfigLocation>,
    /// Those who submit through Kubernetes may be unable to reach a node.
    nodes: Result<NodeConnection, Failure>,
    purpose: Purpose,
}

impl Lookup {
    async fn open(backend: &Backend, paths: &[String], purpose: Purpose) -> Result<Self, Failure> {
        let mut locations = Vec::new();
        let nodes = if let Some(connection) = backend.kubernetes() {
            // The paths differ only in where the key begins.
            let objects = Box::pin(read_candidates(connection, paths.first().map_or("/", String::as_str))).await?;
            for path in paths {
                locations.push(ConfigLocation::resolve(&objects, path)?);
            }
            let cluster = locations.iter().find_map(ConfigLocation::cluster);
            Box::pin(NodeConnection::connect(connection, cluster)).await
        } else {
            for path in paths {
                locations.push(backend::parse_location(path)?);
            }
            backend.nodes(None).await
        };
        Ok(Self {
            locations,
            nodes,
            purpose,
        })
    }

    /// Returns the position of the key that is meant. `is_first_as_typed` if the first split needed no guess.
    async fn find(&self, is_first_as_typed: bool) -> Result<Option<usize>, Failure> {
        if !self.purpose.is_change() {
            // A deleted key has no value to read, but still has a history.
            return self.first_existing(self.purpose == Purpose::ReadHistory).await;
        }
        // A change that failed in a real namespace must not move on to a key of an ancestor.
        if is_first_as_typed
            && let Some(first) = self.locations.first()
            && self.has_namespace(first).await
        {
            return Ok(Some(0));
        }
        // A key with a value wins over a deleted one, even if its namespace is shorter.
        if let Some(live) = self.first_existing(false).await? {
            return Ok(Some(live));
        }
        self.first_existing(true).await
    }

    async fn first_existing(&self, includes_deleted: bool) -> Result<Option<usize>, Failure> {
        let Ok(nodes) = &self.nodes else {
            return Ok(None);
        };
        for (position, location) in self.locations.iter().enumerate() {
            if exists(nodes, location, includes_deleted).await? {
                return Ok(Some(position));
            }
        }
        Ok(None)
    }

    async fn has_namespace(&self, location: &ConfigLocation) -> bool {
        if location.object.is_some() {
            return true;
        }
        let Ok(nodes) = &self.nodes else {
            return false;
        };
        matches!(
            Box::pin(nodes.client.get_namespace(&location.namespace)).await,
            Ok(Some(_))
        )
    }

    /// Returns the failure for a key that was not found, with advice. `miss` is the command's own failure, if it ran.
    async fn explain_miss(&self, text: &str, miss: Option<Failure>) -> Failure {
        let mut failure = miss.or_else(|| self.nodes.clone().err()).unwrap_or_else(|| {
            FailureKind::NotFound.with_message(format!("{} does not exist, or you may not read it", to_shown(text)))
        });
        if failure.kind != FailureKind::NotFound && !self.purpose.is_change() {
            return failure;
        }
        for location in &self.locations {
            if self.has_namespace(location).await {
                failure.message += &self.advice(location).await;
                break;
            }
        }
        failure
    }

    async fn advice(&self, location: &ConfigLocation) -> String {
        let namespace = &location.namespace;
        let mut lines = Vec::new();
        if let (Ok(nodes), Some(key)) = (&self.nodes, &location.key)
            && let Ok(view) = Box::pin(EffectiveView::from_nodes(nodes, namespace.clone())).await
        {
            lines.push(spelling_hint(&view, key));
        }
        if matches!(self.purpose, Purpose::ReadValue | Purpose::Edit) {
            lines.push(format!("\n`{KUBECTL_CONFMAN} tree {namespace}` shows what there is"));
        }
        if let Some(command) = self.purpose.exact_command(location) {
            lines.push(format!(
                "\nIf you mean a nested key of {namespace}:\n  {KUBECTL_CONFMAN} {command}"
            ));
        }
        lines.concat()
    }
}

/// Returns whether `location` is a namespace, or a key with an own or inherited value. A refusal counts as no. An
/// outage is an error, so that it never selects another key.
pub(super) async fn exists(
    nodes: &NodeConnection,
    location: &ConfigLocation,
    includes_deleted: bool,
) -> Result<bool, Failure> {
    let Some(key) = &location.key else {
        return Ok(true);
    };
    let found = match Box::pin(nodes.client.get_masked_value(&location.namespace, key)).await {
        // The path of a namespace returns a page of its view.
        Err(ClientError::Unreadable(_)) if location.as_namespace().is_ok() => Ok(true),
        Ok(None) if includes_deleted => {
            let paging = Paging {
                limit: Some(1),
                cursor: None,
            };
            let versions = Box::pin(nodes.client.list_versions(&location.namespace, key, false, &paging)).await;
            versions.map(|page| page.is_some_and(|page| !page.items.is_empty()))
        }
        value => value.map(|value| value.is_some()),
    };
    match found {
        Err(error)
            if error
                .problem()
                .is_some_and(|problem| matches!(problem.status, 400..=404)) =>
        {
            Ok(false)
        }
        found => found.map_err(|error| nodes.to_failure(&format!("look up {}", location.path()), &error)),
    }
}

/// Returns a line that names the key of `view` which is another spelling of the missing `key`, or else nothing.
pub(super) fn spelling_hint(view: &EffectiveView, key: &ConfigKey) -> String {
    let relaxed = |key: &ConfigKey| SettingName::parse(Naming::Spring, &key.as_str().replace(':', "."));
    let wanted = relaxed(key);
    let mut others = view.values.keys().filter(|other| *other != key);
    let meant = others.find(|other| relaxed(other).as_str() == wanted.as_str());
    meant.map_or_else(String::new, |meant| {
        format!("\nDid you mean {}?", shown_path(&view.path, meant))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn path_splits_after_each_possible_namespace() {
        for (text, expected) in [
            ("/shop/db/url", "/shop/db/url /shop/db¦url /shop¦db¦url"),
            ("/web/loadBalancer/url", "/web/loadBalancer¦url /web¦loadBalancer¦url"),
            ("/web/tcp/", "/web/tcp¦ /web¦tcp¦"),
            ("/shop/db¦url", "/shop/db¦url"),
            ("shop/db/url", "shop/db¦url"),
            ("shop", ""),
            ("/", ""),
        ] {
            assert_eq!(stored_paths(text).join(" "), expected, "{text}");
        }
    }
}
