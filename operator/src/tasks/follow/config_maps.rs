//! Watches the metadata of the `ConfigMap`s in one Kubernetes namespace. Keeps the projection cache valid, and triggers
//! a `ConfigNamespace` when someone else changes one of its projections, or when its schema changes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use confman_crds::ConfigNamespace;
use confman_translate::adoption::backup_name;
use confman_translate::config_map::owner_name;
use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use futures::{FutureExt as _, StreamExt as _};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::core::PartialObjectMeta;
use kube::runtime::reflector::ObjectRef;
use kube::runtime::watcher::Event;
use kube::runtime::{WatchStreamExt as _, watcher};
use kube::{Api, Client, ResourceExt as _};
use parking_lot::Mutex;

use super::triggers::Triggers;
use crate::runtime::caches::projections::OwnerIndex;
use crate::runtime::context::Context;
use crate::runtime::watches;
use crate::uid_map::Forget as _;

type Metadata = PartialObjectMeta<ConfigMap>;

pub(super) struct ConfigMapWatch<'a> {
    pub namespace: &'a str,
    /// The names of all `ConfigMap`s that hold a schema. Even the operator's own write to one concerns other objects.
    pub schema_names: &'a Mutex<BTreeSet<String>>,
    pub triggers: &'a Triggers,
    pub context: &'a Context,
}

impl ConfigMapWatch<'_> {
    pub(super) async fn run(&self, client: Client) {
        let api = Api::<Metadata>::namespaced(client, self.namespace);
        let mut events = watcher(api, watches::config().timeout(watches::CONFIG_MAP_WATCH_SECONDS))
            .default_backoff()
            .boxed();
        let (mut versions, mut index) = (BTreeMap::new(), OwnerIndex::default());
        // A handler waits for writes in flight, which must not delay the events of other objects.
        let mut handlers = FuturesUnordered::<BoxFuture<'_, ()>>::new();
        loop {
            let event = tokio::select! {
                Some(()) = handlers.next() => continue,
                Some(event) = events.next() => event,
                else => return,
            };
            match event {
                Ok(Event::Init) => (versions, index) = Default::default(),
                Ok(Event::InitApply(map)) => {
                    index.set(&map.name_any(), owner_name(&map.metadata));
                    versions.insert(map.name_any(), map.resource_version());
                }
                Ok(Event::InitDone) => {
                    let mut owners = self.context.projections.owners.lock();
                    owners.insert(self.namespace.to_owned(), std::mem::take(&mut index));
                    handlers.push(self.on_list(std::mem::take(&mut versions)).boxed());
                }
                Ok(Event::Apply(map)) => {
                    self.set_owner(&map, owner_name(&map.metadata));
                    handlers.push(self.on_change(map).boxed());
                }
                Ok(Event::Delete(mut map)) => {
                    self.set_owner(&map, None);
                    map.metadata.resource_version = None;
                    handlers.push(self.on_change(map).boxed());
                }
                Err(error) => tracing::debug!(%error, namespace = self.namespace, "cannot watch ConfigMaps"),
            }
        }
    }

    fn set_owner(&self, map: &Metadata, owner: Option<&str>) {
        if let Some(index) = self.context.projections.owners.lock().get_mut(self.namespace) {
            index.set(&map.name_any(), owner);
        }
    }

    /// Catches up on what happened while nothing was watching, given the resource version of every `ConfigMap`.
    async fn on_list(&self, versions: BTreeMap<String, Option<String>>) {
        for object in self.find_objects(|object| config_map_names(object).next().is_some()) {
            let mut synced = self.context.projections.lock(&object).await;
            synced.retain(|name, cached| versions.get(name) == Some(&cached.metadata.resource_version));
            self.context
                .projections
                .unedited
                .forget(&object.uid().unwrap_or_default());
            self.context.backlog.push(&object);
            self.triggers.trigger_rollouts(&object);
        }
    }

    async fn on_change(&self, map: Metadata) {
        let name = map.name_any();
        let owner = owner_name(&map.metadata).map(|owner| ObjectRef::new(owner).within(self.namespace));
        if let Some(owner) = owner.and_then(|owner| self.context.stores.namespaces.get(&owner))
            && self.validate_cache(&owner, &map).await
            && !self.schema_names.lock().contains(&name)
        {
            return;
        }
        let is_deleted = map.metadata.resource_version.is_none();
        let concerns = |used: &str| used == name || (is_deleted && backup_name(used) == name);
        let users = self.find_objects(|object| {
            owner_name(&map.metadata) == object.metadata.name.as_deref() || config_map_names(object).any(concerns)
        });
        for object in users {
            self.triggers.trigger_rollouts(&object);
            self.validate_cache(&object, &map).await;
            self.triggers.trigger_namespace(&object);
        }
    }

    /// Whether `object` has cached this very version of `map`, as after its own write. Evicts any other version.
    async fn validate_cache(&self, object: &ConfigNamespace, map: &Metadata) -> bool {
        let (name, mut synced) = (map.name_any(), self.context.projections.lock(object).await);
        let cached = synced.get(&name);
        let is_current = cached.is_some_and(|it| it.metadata.resource_version == map.metadata.resource_version);
        if !is_current {
            synced.remove(&name);
            self.context
                .projections
                .unedited
                .forget(&object.uid().unwrap_or_default());
        }
        is_current
    }

    fn find_objects(&self, matches: impl Fn(&ConfigNamespace) -> bool) -> Vec<Arc<ConfigNamespace>> {
        let store = &self.context.stores.namespaces;
        store.state_filter(|object| object.metadata.namespace.as_deref() == Some(self.namespace) && matches(object))
    }
}

/// Returns the names of the `ConfigMap`s that `object` projects into or reads its schema from.
pub(super) fn config_map_names(object: &ConfigNamespace) -> impl Iterator<Item = &str> {
    let accepted = object.status.iter().flat_map(|status| &status.projections);
    let rollouts = object.status.iter().flat_map(|status| &status.rollouts);
    let stages = rollouts.flat_map(|rollout| &rollout.stages);
    let projections = object.spec.projections.iter().chain(accepted);
    projections
        .map(|projection| projection.config_map_name.as_str())
        .chain(stages.map(|stage| stage.config_map_name.as_str()))
        .chain(schema_name(object))
}

pub(super) fn schema_name(object: &ConfigNamespace) -> Option<&str> {
    Some(&object.spec.schema.as_ref()?.config_map_ref.as_ref()?.name)
}
