//! Resolves key and namespace arguments: `payments/rate-limit` by `ConfigNamespace` name, or
//! `/teams/payments/rate-limit` by absolute path.

use std::collections::BTreeSet;

use confman_api::ids::{ConfigKey, NamespacePath};
use confman_api::setting_name::{FOLDER_SEPARATOR, to_shown};
use confman_crds::{ClusterRef, ConfigNamespace};
use futures::future::try_join_all;
use kube::ResourceExt as _;

use crate::client::connection::{Connection, with_nodes_only_advice};
use crate::failure::{Failure, FailureKind};

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ConfigLocation {
    pub(crate) namespace: NamespacePath,
    /// `None` if the location is the namespace itself.
    pub(crate) key: Option<ConfigKey>,
    /// Name and cluster of the `ConfigNamespace` for this path, if the Kubernetes namespace has one.
    pub(crate) object: Option<(String, ClusterRef)>,
}

impl ConfigLocation {
    /// Resolves `text` against the `ConfigNamespace` objects in the selected Kubernetes namespace.
    pub(crate) async fn find(connection: &Connection, text: &str) -> Result<Self, Failure> {
        let namespaces = Box::pin(read_candidates(connection, text)).await?;
        let mut found = Self::resolve(&namespaces, text);
        if let Err(failure) = &mut found
            && namespaces.is_empty()
            && !text.starts_with('/')
        {
            failure.message.push('\n');
            failure.message += &connection.other_namespaces_hint().await;
        }
        found
    }

    /// Like `find`, but defaults to the `ConfigNamespace` that is an ancestor of all the others, or else to `/`.
    pub(crate) async fn find_or_default(connection: &Connection, text: Option<&str>) -> Result<Self, Failure> {
        if let Some(text) = text {
            return Box::pin(Self::find(connection, text)).await;
        }
        let namespaces = connection.list().await.map_err(with_nodes_only_advice)?;
        Self::resolve(&namespaces, topmost_path(&namespaces))
    }

    pub(crate) fn resolve(namespaces: &[ConfigNamespace], text: &str) -> Result<Self, Failure> {
        if text.starts_with('/') {
            return Self::resolve_path(namespaces, text);
        }
        let (name, key) = text
            .split_once('/')
            .map_or((text, None), |(name, key)| (name, Some(key)));
        let Some(object) = namespaces.iter().find(|object| object.name_any() == name) else {
            let known: Vec<_> = namespaces.iter().map(ConfigNamespace::name_any).collect();
            let known = if known.is_empty() {
                "it has none".to_owned()
            } else {
                format!("it has {}", known.join(", "))
            };
            return Err(FailureKind::NotFound.with_message(format!(
                "{}: there is no ConfigNamespace {name} in this Kubernetes namespace: {known}.\nA whole path begins \
                 with a /",
                to_shown(text)
            )));
        };
        Self::from_parts(text, &object.spec.path, key, Some(object))
    }

    fn resolve_path(namespaces: &[ConfigNamespace], text: &str) -> Result<Self, Failure> {
        let declared = |path: &str| namespaces.iter().find(|object| object.spec.path == path);
        if let Some(object) = declared(text) {
            return Self::from_parts(text, text, None, Some(object));
        }
        let (parent, last) = text.rsplit_once('/').unwrap_or(("", text));
        let parent = if parent.is_empty() { "/" } else { parent };
        let key = Some(last).filter(|last| !last.is_empty());
        Self::from_parts(text, parent, key, declared(parent))
    }

    fn from_parts(
        text: &str,
        path: &str,
        key: Option<&str>,
        object: Option<&ConfigNamespace>,
    ) -> Result<Self, Failure> {
        let invalid =
            |error: &dyn std::error::Error| FailureKind::Usage.with_message(format!("{}: {error}", to_shown(text)));
        Ok(Self {
            namespace: NamespacePath::parse(path).map_err(|error| invalid(&error))?,
            key: key.map(ConfigKey::parse).transpose().map_err(|error| invalid(&error))?,
            object: object.map(|object| (object.name_any(), object.spec.cluster_ref.clone())),
        })
    }

    pub(crate) fn cluster(&self) -> Option<&ClusterRef> {
        self.object.as_ref().map(|(_, cluster)| cluster)
    }

    /// Returns the key, or a usage error if the location is only a namespace.
    pub(crate) fn require_key(&self) -> Result<&ConfigKey, Failure> {
        self.key.as_ref().ok_or_else(|| {
            FailureKind::Usage.with_message(format!(
                "{} is a config namespace: name a key in it, as in {0}/KEY",
                self.namespace
            ))
        })
    }

    /// Returns the absolute path, including the key if there is one, as people read it.
    pub(crate) fn path(&self) -> String {
        to_shown(&self.stored_path()).into_owned()
    }

    /// Like [`Self::path`], with the stored name of a nested key.
    pub(crate) fn stored_path(&self) -> String {
        match &self.key {
            Some(key) => self.namespace.join(key),
            None => self.namespace.to_string(),
        }
    }

    /// Interprets the whole path as a namespace. The last segment, parsed as a key, may really be a namespace that has
    /// no `ConfigNamespace` here.
    pub(crate) fn as_namespace(&self) -> Result<NamespacePath, Failure> {
        NamespacePath::parse(&self.stored_path()).map_err(|error| FailureKind::Usage.with_message(error.to_string()))
    }
}

/// Reads the objects that `text` is resolved against. For a path, those are the ones along it. For a name it is the one
/// object, or all of them if it is missing, so that the error can name them.
pub(crate) async fn read_candidates(connection: &Connection, text: &str) -> Result<Vec<ConfigNamespace>, Failure> {
    if text.starts_with('/') {
        let paths = paths_along(text);
        let lists = paths
            .iter()
            .map(|path| Box::pin(connection.list_where::<ConfigNamespace>("spec.path", path.as_str(), usize::MAX)));
        let lists = try_join_all(lists).await.map_err(with_nodes_only_advice)?;
        return Ok(lists.into_iter().flatten().collect());
    }
    let name = text.split_once('/').map_or(text, |(name, _)| name);
    if !name.is_empty()
        && let Ok(Some(object)) = Box::pin(connection.recall::<ConfigNamespace>(name)).await
    {
        return Ok(vec![object]);
    }
    connection.list().await.map_err(with_nodes_only_advice)
}

/// Returns the namespaces that the absolute path `text` can name or lie in.
fn paths_along(text: &str) -> BTreeSet<NamespacePath> {
    let ends = text.match_indices('/').map(|(slash, _)| slash.max(1));
    let prefixes = ends.chain([text.len()]).map(|end| &text[..end]);
    prefixes.filter_map(|path| NamespacePath::parse(path).ok()).collect()
}

/// Returns each way to split an absolute path into a namespace and a key, with the longest namespace first.
pub(crate) fn split_key_path(text: &str) -> Vec<(NamespacePath, ConfigKey)> {
    let mut splits = Vec::new();
    for (slash, _) in text.rmatch_indices('/') {
        let namespace = NamespacePath::parse(&text[..slash.max(1)]);
        let name = &text[slash + 1..];
        splits.extend(namespace.ok().zip(ConfigKey::parse_typed(name).ok()));
        // A stored name says where the key begins.
        if name.contains(FOLDER_SEPARATOR) {
            break;
        }
    }
    splits
}

/// Returns the path among `namespaces` that is an ancestor of all the others, or else `/`.
fn topmost_path(namespaces: &[ConfigNamespace]) -> &str {
    let shortest = namespaces
        .iter()
        .map(|object| object.spec.path.as_str())
        .min_by_key(|path| path.len());
    let top = shortest.unwrap_or("/");
    let is_within_top = |object: &ConfigNamespace| {
        let rest = object.spec.path.strip_prefix(top);
        rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
    };
    if namespaces.iter().all(is_within_top) { top } else { "/" }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn object(name: &str, path: &str) -> ConfigNamespace {
        let object = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfigNamespace", "metadata": {"name": name},
            "spec": {"clusterRef": {"name": "demo"}, "path": path}});
        serde_json::from_value(object).expect("a namespace")
    }

    #[test]
    fn default_location_is_topmost_config_namespace() {
        let top = |paths: &[&str]| {
            let objects: Vec<_> = paths.iter().map(|path| object("any", path)).collect();
            topmost_path(&objects).to_owned()
        };
        assert_eq!(top(&["/teams/payments", "/teams", "/teams/shop"]), "/teams");
        assert_eq!(top(&["/teams/payments"]), "/teams/payments");
        assert_eq!(top(&["/teams", "/teamster"]), "/");
        assert_eq!(top(&["/", "/teams"]), "/");
        assert_eq!(top(&[]), "/");
    }

    #[test]
    fn path_needs_only_the_namespaces_along_it() {
        let along = |text: &str| -> Vec<String> { paths_along(text).iter().map(ToString::to_string).collect() };
        assert_eq!(along("/"), ["/"]);
        assert_eq!(along("/teams/shop"), ["/", "/teams", "/teams/shop"]);
        assert_eq!(along("/teams/a,b=c"), ["/", "/teams"]);
    }

    fn resolved(text: &str) -> Result<(String, Option<String>), Failure> {
        let known = [object("payments", "/teams/payments"), object("teams", "/teams")];
        let location = ConfigLocation::resolve(&known, text)?;
        Ok((location.path(), location.object.map(|(name, _)| name)))
    }

    #[test]
    fn key_resolves_by_object_name_or_absolute_path() {
        let key = Ok(("/teams/payments/rate-limit".to_owned(), Some("payments".to_owned())));
        assert_eq!(resolved("payments/rate-limit"), key);
        assert_eq!(resolved("/teams/payments/rate-limit"), key);
        let namespace = Ok(("/teams/payments".to_owned(), Some("payments".to_owned())));
        assert_eq!(resolved("payments"), namespace);
        assert_eq!(resolved("/teams/payments"), namespace);
        assert_eq!(resolved("/shop/rate"), Ok(("/shop/rate".to_owned(), None)));
        assert_eq!(resolved("/"), Ok(("/".to_owned(), None)));
    }

    #[test]
    fn unknown_name_error_lists_known_names() {
        let message = resolved("payment/rate-limit").expect_err("no such object").message;
        assert!(
            message.contains("no ConfigNamespace payment in") && message.contains("it has payments, teams"),
            "{message}"
        );
        let message = resolved("payments/rate/limit").expect_err("no key").message;
        assert!(message.starts_with("payments/rate/limit: "), "{message}");
    }
}
