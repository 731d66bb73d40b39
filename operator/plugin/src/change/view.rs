//! Reads a namespace's effective values, and builds a request that changes the namespace's own values. Used by
//! `compare`, `edit`, `export`, `import` and `promote`. Secrets are masked: a `sensitive` value is `null`, and must not be
//! parsed.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use confman_api::client::{ClientError, KeyFilter};
use confman_api::effective::EffectiveValueView;
use confman_api::ids::{ConfigKey, NamespacePath};
use confman_api::value::ConfigValue;
use confman_crds::{ConfigNamespace, ConfigSet, PublishRequest};
use confman_translate::config_set;
use kube::ResourceExt as _;
use serde_json::{Value, json};

use crate::change::value::{RequestArgs, to_spec_field};
use crate::client::connection::Connection;
use crate::client::location::ConfigLocation;
use crate::client::memo::Memo;
use crate::client::nodes::{NodeConnection, collect_pages};
use crate::failure::{Failure, FailureKind};
use crate::optional;
use crate::output::{print_notice, warnings};
use crate::text::{sanitize, shown_keys};

pub(crate) struct EffectiveView {
    pub(crate) path: NamespacePath,
    /// Name of the `ConfigNamespace`, if this Kubernetes namespace has one for `path`.
    object: Option<String>,
    pub(crate) values: BTreeMap<ConfigKey, EffectiveValueView>,
    /// The keys whose temporary change is left out of `values`, each with the namespace's own live version or 0.
    temporary: BTreeMap<ConfigKey, u64>,
    pub(crate) nodes: NodeConnection,
    /// The sensitive keys that dry runs have found, by the body of the dry run.
    pub(super) sensitive_keys: Memo<Vec<ConfigKey>, Arc<ClientError>>,
}

impl EffectiveView {
    /// Reads the namespace with this object name or absolute path.
    pub(crate) async fn read(connection: &Connection, name: &str) -> Result<Self, Failure> {
        let location = ConfigLocation::find(connection, name).await?;
        let (path, object) = match location.key {
            Some(_) => (location.as_namespace()?, None),
            None => (
                location.namespace.clone(),
                location.object.clone().map(|(name, _)| name),
            ),
        };
        let read = async { Self::from_nodes(&NodeConnection::for_location(connection, &location).await?, path).await };
        match read.await {
            Ok(view) => Ok(Self { object, ..view }),
            Err(mut failure) => {
                if let Some(name) = object {
                    failure.message.extend(not_ready_note(connection, &name).await);
                }
                Err(failure)
            }
        }
    }

    /// Reads the namespace at `path` without using Kubernetes.
    pub(crate) async fn from_nodes(nodes: &NodeConnection, path: NamespacePath) -> Result<Self, Failure> {
        let values = collect_pages(async |paging| nodes.client.list_masked_values(&path, &paging).await).await;
        let values = values.map_err(|error| nodes.to_failure(&format!("read {path}"), &error))?;
        let values = values.into_iter().map(|value| (value.key.clone(), value)).collect();
        Ok(Self {
            path,
            object: None,
            values,
            temporary: BTreeMap::new(),
            nodes: nodes.clone(),
            sensitive_keys: Memo::default(),
        })
    }

    /// Leaves the temporary changes out, so that an edit of the values does not make one permanent by accident.
    /// A failed value stays, since a request must replace it, and has its `failure`.
    pub(crate) async fn into_permanent(self) -> Result<Self, Failure> {
        Box::pin(self.read_permanent(true)).await
    }

    /// Like [`Self::into_permanent`]. Unless it `masks_secrets`, the result has them, and the caller needs that right.
    pub(crate) async fn read_permanent(mut self, masks_secrets: bool) -> Result<Self, Failure> {
        let (nodes, path) = (&self.nodes, &self.path);
        let listed = collect_pages(async |paging| {
            nodes
                .client
                .list_values_with_failures(path, masks_secrets, &paging)
                .await
        })
        .await;
        let listed = listed.map_err(|error| nodes.to_failure(&format!("read {path}"), &error))?;
        let permanent: BTreeMap<_, _> = listed.into_iter().map(|value| (value.key.clone(), value)).collect();
        let source = |value: &EffectiveValueView| (value.origin.clone(), value.version);
        let mut temporary = BTreeMap::new();
        for key in self.values.keys().chain(permanent.keys()) {
            if self.values.get(key).map(source) != permanent.get(key).map(source) {
                temporary.insert(key.clone(), self.own_version(key));
            }
        }
        self.temporary = temporary;
        self.values = permanent;
        Ok(self)
    }

    /// Returns the keys that have a temporary change, after [`Self::into_permanent`].
    pub(crate) fn temporary_keys(&self) -> Vec<ConfigKey> {
        self.temporary.keys().cloned().collect()
    }

    /// Names the keys that have a temporary change, on standard error.
    pub(crate) fn print_temporary_keys(&self) {
        if !self.temporary.is_empty() {
            let keys = sanitize(&shown_keys(self.temporary.keys()));
            print_notice(&format!(
                "note: using the permanent values, without the temporary changes of {keys}"
            ));
        }
    }

    pub(crate) fn is_in_cluster_of(&self, other: &Self) -> bool {
        self.nodes.object_uid == other.nodes.object_uid
    }

    /// Returns a log index at which the namespace had exactly these permanent values. Fails if they have changed since.
    pub(crate) async fn confirm_index(&self) -> Result<u64, Failure> {
        let (path, filter) = (&self.path, KeyFilter::default());
        // A long poll from index 0 returns at once, with the current index.
        let polled = self
            .nodes
            .client
            .wait_for_keys(path, &filter, 0, Duration::from_secs(1))
            .await;
        let polled = polled.map_err(|error| self.nodes.to_failure(&format!("read {path}"), &error))?;
        let live = Self::from_nodes(&self.nodes, path.clone()).await?;
        let permanent = Box::pin(live.into_permanent()).await?;
        if !permanent.versions().eq(self.versions()) {
            return Err(FailureKind::Runtime.with_message(format!("{path} changed while it was read: try again")));
        }
        Ok(polled.index)
    }

    fn versions(&self) -> impl Iterator<Item = (&ConfigKey, &NamespacePath, u64)> {
        self.values.values().map(|live| (&live.key, &live.origin, live.version))
    }

    pub(crate) fn own_value(&self, key: &ConfigKey) -> Option<&EffectiveValueView> {
        self.values.get(key).filter(|live| live.origin == self.path)
    }

    /// The live version of the namespace's own value of `key`, or 0.
    pub(crate) fn own_version(&self, key: &ConfigKey) -> u64 {
        let shown = self.own_value(key).map_or(0, |value| value.version);
        self.temporary.get(key).copied().unwrap_or(shown)
    }

    pub(crate) fn own_values(&self) -> impl Iterator<Item = &EffectiveValueView> {
        self.values.values().filter(|value| value.origin == self.path)
    }

    /// Warns about flattened lists that one namespace starts and an ancestor continues.
    pub(crate) fn warn_about_mixed_lists(&self) {
        let origins: BTreeSet<&NamespacePath> = self.values.values().map(|live| &live.origin).collect();
        for origin in origins {
            let own = self.values.values().filter(|live| live.origin == *origin);
            let inherited = self.values.values().filter(|live| origin.is_below(&live.origin));
            let message = format!("the list of {origin} is shorter than the one it inherits, and continues with");
            warnings::print_mixed_lists(own.map(|live| &live.key), inherited.map(|live| &live.key), &message);
        }
    }

    /// Returns the name of the `ConfigNamespace`, which a request needs, or fails if there is none.
    pub(crate) fn require_object_name(&self) -> Result<&str, Failure> {
        self.object.as_deref().ok_or_else(|| {
            FailureKind::NotFound.with_message(format!(
                "no ConfigNamespace in this Kubernetes namespace declares {}; -n chooses another",
                self.path
            ))
        })
    }

    /// Lists the `ConfigSet`s of this namespace. Empty if the caller may not list them, and with a warning on any other
    /// failure.
    pub(crate) async fn config_sets(&self, connection: &Connection) -> Vec<ConfigSet> {
        let Some(name) = &self.object else {
            return Vec::new();
        };
        match connection.recall_config_sets(name).await {
            Err(failure) if failure.is_forbidden() => Vec::new(),
            listed => optional::or_warn("the ConfigSets that list these keys", listed).unwrap_or_default(),
        }
    }

    /// Builds one request for `changes`, where `None` deletes a key. The cluster rejects it if any of the keys has
    /// changed since this view was read.
    pub(crate) async fn build_request(
        &self,
        connection: &Connection,
        changes: &BTreeMap<ConfigKey, Option<ConfigValue>>,
        request_args: &RequestArgs,
    ) -> Result<PublishRequest, Failure> {
        let object = self.require_object_name()?;
        for set in self.config_sets(connection).await {
            let listed = config_set::desired_values(&set.spec).unwrap_or_default();
            if let Some((key, _)) = changes
                .iter()
                .find(|(key, new)| listed.get(*key).is_some_and(|value| Some(value) != new.as_ref()))
            {
                let name = set.name_any();
                print_notice(&format!(
                    "warning: ConfigSet {name} lists {}, and will show Drifted until it has the new value",
                    key.shown()
                ));
            }
        }
        let change = |(key, value): (&ConfigKey, &Option<ConfigValue>)| {
            let mut change = value
                .as_ref()
                .map_or_else(|| json!({"operation": "Delete"}), to_spec_field);
            change["key"] = json!(key);
            change["expectedVersion"] = json!(self.own_version(key));
            change
        };
        let changes: Vec<Value> = changes.iter().map(change).collect();
        request_args.build_request(json!({"namespaceRef": {"name": object}, "changes": changes}))
    }
}

/// Returns a line to append to an error message if the `ConfigNamespace` is not ready.
async fn not_ready_note(connection: &Connection, name: &str) -> Option<String> {
    let status = Box::pin(connection.get::<ConfigNamespace>(name)).await.ok()?.status?;
    let mut conditions = status.conditions.into_iter();
    let ready = conditions.find(|condition| condition.type_ == "Ready" && condition.status != "True")?;
    Some(format!(
        "\nConfigNamespace {name} is not Ready: {}: {}",
        ready.reason, ready.message
    ))
}
