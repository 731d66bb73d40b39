//! The values that a namespace sees, and the request that changes some of its own.

use std::collections::BTreeMap;

use confman_api::effective::EffectiveValueView;
use confman_api::ids::{ConfigKey, NamespacePath};
use confman_api::value::ConfigValue;
use confman_crds::{ConfigNamespace, ConfigSet, PublishRequest};
use confman_translate::config_set;
use kube::ResourceExt as _;
use serde_json::{Value, json};

use crate::connection::Connection;
use crate::failure::{Failure, FailureKind};
use crate::location::ConfigLocation;
use crate::nodes::{NodeConnection, collect_pages};
use crate::output::print_notice;
use crate::value::{RequestArgs, value_field};

/// The effective values of one namespace.
pub(crate) struct EffectiveView {
    pub(crate) path: NamespacePath,
    /// Name of its `ConfigNamespace`, if this Kubernetes namespace has one.
    object: Option<String>,
    pub(crate) values: BTreeMap<ConfigKey, EffectiveValueView>,
    /// The nodes that it was read from.
    pub(crate) nodes: NodeConnection,
}

impl EffectiveView {
    /// Of the namespace with this object name or path.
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

    /// Of the namespace at `path`, without Kubernetes.
    pub(crate) async fn from_nodes(nodes: &NodeConnection, path: NamespacePath) -> Result<Self, Failure> {
        let values = collect_pages(async |paging| nodes.client.effective(&path, &paging).await).await;
        let values = values.map_err(|error| nodes.to_failure(&format!("read {path}"), &error))?;
        let values = values.into_iter().map(|value| (value.key.clone(), value)).collect();
        Ok(Self {
            path,
            object: None,
            values,
            nodes: nodes.clone(),
        })
    }

    /// The value of `key`, unless it is inherited.
    pub(crate) fn own_value(&self, key: &ConfigKey) -> Option<&EffectiveValueView> {
        self.values.get(key).filter(|live| live.origin == self.path)
    }

    /// The values that it does not inherit.
    pub(crate) fn own_values(&self) -> impl Iterator<Item = &EffectiveValueView> {
        self.values.values().filter(|value| value.origin == self.path)
    }

    /// Name of its `ConfigNamespace`, which a request needs.
    pub(crate) fn object_name(&self) -> Result<&str, Failure> {
        self.object.as_deref().ok_or_else(|| {
            FailureKind::NotFound.with_message(format!(
                "no ConfigNamespace in this Kubernetes namespace declares {}; -n chooses another",
                self.path
            ))
        })
    }

    /// One request for `changes`, where no value is a deletion. It is refused if one of the keys has changed since it was read.
    pub(crate) async fn build_request(
        &self,
        connection: &Connection,
        changes: &BTreeMap<ConfigKey, Option<ConfigValue>>,
        request_args: &RequestArgs,
    ) -> Result<PublishRequest, Failure> {
        let object = self.object_name()?;
        // Only a hint, so a caller who may not list them goes on.
        let sets = connection.list::<ConfigSet>().await.unwrap_or_default();
        for set in sets.iter().filter(|set| set.spec.namespace_ref.name == object) {
            let listed = config_set::desired_values(&set.spec).unwrap_or_default();
            if let Some(key) = changes.keys().find(|key| listed.contains_key(*key)) {
                let name = set.name_any();
                print_notice(&format!(
                    "warning: ConfigSet {name} lists {key}, and will show Drifted until it has the new value"
                ));
            }
        }
        let change = |(key, value): (&ConfigKey, &Option<ConfigValue>)| {
            let live = self.own_value(key);
            let mut change = value
                .as_ref()
                .map_or_else(|| json!({"operation": "Delete"}), value_field);
            change["key"] = json!(key);
            change["expectedVersion"] = json!(live.map_or(0, |live| live.version));
            change
        };
        let changes: Vec<Value> = changes.iter().map(change).collect();
        request_args.build_request(json!({"namespaceRef": {"name": object}, "changes": changes}))
    }
}

/// A line to add to a failure, if the `ConfigNamespace` says why it is not ready.
async fn not_ready_note(connection: &Connection, name: &str) -> Option<String> {
    let namespaces = connection.list::<ConfigNamespace>().await.ok()?;
    let status = namespaces
        .into_iter()
        .find(|object| object.name_any() == name)?
        .status?;
    let mut conditions = status.conditions.into_iter();
    let ready = conditions.find(|condition| condition.type_ == "Ready" && condition.status != "True")?;
    Some(format!(
        "\nConfigNamespace {name} is not Ready: {}: {}",
        ready.reason, ready.message
    ))
}
