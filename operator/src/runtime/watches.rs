//! The watches of the controllers. Each watch restarts every 30 s, so that a frozen connection is noticed, and a failed
//! watch pauses its controller's other watches for only 2 s.
//!
//! A kind with many objects is watched and cached once, by its own controller. The others subscribe to its changes.

use std::collections::HashMap;
use std::fmt::Debug;
use std::sync::Arc;
use std::time::Duration;

use futures::channel::mpsc::{self, UnboundedReceiver, UnboundedSender};
use futures::{Stream, StreamExt as _, TryStreamExt as _, future, stream};
use kube::runtime::Controller;
use kube::runtime::reflector::store::Writer;
use kube::runtime::reflector::{self, ObjectRef, Store};
use kube::runtime::utils::Backoff;
use kube::runtime::watcher::{self, Event};
use kube::{Client, Config, Resource, ResourceExt as _};
use parking_lot::Mutex;
use serde::de::DeserializeOwned;

use super::pages;

/// Server-side timeout of a watch.
const WATCH_TIMEOUT_SECONDS: u32 = 30;
/// Server-side timeout of a watch of `ConfigMap`s, of which each Kubernetes namespace has its own.
pub(crate) const CONFIG_MAP_WATCH_SECONDS: u32 = 120;
/// A watch or list is abandoned after receiving no data for this much longer than the server-side timeout.
const READ_MARGIN: Duration = Duration::from_secs(10);
/// How long a controller pauses after one of its watches fails.
const WATCH_RETRY_DELAY: Duration = Duration::from_secs(2);

/// Builds the client for watches and their initial lists.
pub(crate) fn build_client(config: &Config) -> kube::Result<Client> {
    build_client_for(config, WATCH_TIMEOUT_SECONDS)
}

/// Builds a client for watches that the server ends after `watch_seconds`.
pub(crate) fn build_client_for(config: &Config, watch_seconds: u32) -> kube::Result<Client> {
    let mut config = config.clone();
    config.connect_timeout = Some(Duration::from_secs(5));
    config.read_timeout = Some(Duration::from_secs(watch_seconds.into()) + READ_MARGIN);
    Client::try_from(config).map(pages::bounded)
}

pub(crate) fn config() -> watcher::Config {
    watcher::Config::default().timeout(WATCH_TIMEOUT_SECONDS)
}

pub(crate) fn object_refs<K: Resource<DynamicType = ()>>(objects: &[Arc<K>]) -> Vec<ObjectRef<K>> {
    objects.iter().map(|object| ObjectRef::from_obj(&**object)).collect()
}

/// Announces the objects of one kind that have been created, changed or deleted. Clones share the subscribers.
pub(crate) struct Changes<K>(Arc<Mutex<Vec<UnboundedSender<Arc<K>>>>>);

impl<K> Clone for Changes<K> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<K> Default for Changes<K> {
    fn default() -> Self {
        Self(Arc::default())
    }
}

impl<K> Changes<K>
where
    K: Resource<DynamicType = ()> + Clone + DeserializeOwned + Debug + Send + Sync + 'static,
{
    /// Builds the controller whose watch `events` fill the cache, and are announced here.
    pub(crate) fn cache(
        &self,
        events: impl Stream<Item = watcher::Result<Event<K>>> + Send + 'static,
    ) -> Controller<K> {
        let ((store, mut writer), changes) = (reflector::store(), self.clone());
        let errors = events.try_filter_map(move |event| {
            changes.announce(&apply(event, &mut writer));
            future::ready(Ok(None))
        });
        self.trigger_own(Controller::for_stream(errors, store))
    }

    /// Builds a further controller of the objects in `store`.
    pub(crate) fn share(&self, store: Store<K>) -> Controller<K> {
        self.trigger_own(Controller::for_stream(stream::pending(), store))
    }

    /// Returns the triggers for the objects that `dependents` finds for each change. The cache has the change by then.
    pub(crate) fn triggers<T, I>(
        &self,
        dependents: impl Fn(&K) -> I + Send + 'static,
    ) -> impl Stream<Item = T> + Send + 'static
    where
        I: IntoIterator<Item = T, IntoIter: Send> + 'static,
    {
        self.subscribe()
            .flat_map(move |object| stream::iter(dependents(&object)))
    }

    fn trigger_own(&self, controller: Controller<K>) -> Controller<K> {
        controller
            .reconcile_on(self.triggers(|object| Some(ObjectRef::from_obj(object))))
            .trigger_backoff(ConstantBackoff)
    }

    fn subscribe(&self) -> UnboundedReceiver<Arc<K>> {
        let (sender, receiver) = mpsc::unbounded();
        self.0.lock().push(sender);
        receiver
    }

    fn announce(&self, objects: &[Arc<K>]) {
        let mut subscribers = self.0.lock();
        for object in objects {
            subscribers.retain(|subscriber| subscriber.unbounded_send(Arc::clone(object)).is_ok());
        }
    }
}

/// Applies `event` to the cache, and returns the objects that it has changed or deleted. After a relist, those that are
/// unchanged are left out, since their own requeues still stand.
fn apply<K>(event: Event<K>, writer: &mut Writer<K>) -> Vec<Arc<K>>
where
    K: Resource<DynamicType = ()> + Clone + 'static,
{
    let store = writer.as_reader();
    let mut earlier = HashMap::new();
    if matches!(event, Event::InitDone) {
        earlier.extend(store.state().into_iter().map(|object| (object.uid(), object)));
    }
    writer.apply_watcher_event(&event);

    match event {
        Event::Init | Event::InitApply(_) => Vec::new(),
        Event::Apply(object) | Event::Delete(object) => vec![Arc::new(object)],
        Event::InitDone => {
            let mut changed = store.state_filter(|object| {
                let before = earlier.get(&object.uid());
                before.is_none_or(|before| before.resource_version() != object.resource_version())
            });
            for object in store.state() {
                earlier.remove(&object.uid());
            }
            changed.extend(earlier.into_values());
            changed
        }
    }
}

/// A constant watch backoff. The default in kube grows to 30 s, and pauses all watches of a controller.
pub(crate) struct ConstantBackoff;

impl Iterator for ConstantBackoff {
    type Item = Duration;

    fn next(&mut self) -> Option<Duration> {
        Some(WATCH_RETRY_DELAY)
    }
}

impl Backoff for ConstantBackoff {
    fn reset(&mut self) {}
}

#[cfg(test)]
mod tests {
    use k8s_openapi::api::core::v1::ConfigMap;
    use serde_json::json;

    use super::*;

    #[test]
    fn relist_announces_only_what_has_changed() {
        let mut writer = Writer::<ConfigMap>::default();
        let mut list = |objects: &[(&str, &str)]| {
            apply(Event::Init, &mut writer);
            for (name, version) in objects {
                let object = json!({"metadata": {"name": name, "uid": name, "resourceVersion": version}});
                let object = serde_json::from_value(object).expect("a ConfigMap");
                assert!(apply(Event::InitApply(object), &mut writer).is_empty());
            }
            let mut names: Vec<_> = apply(Event::InitDone, &mut writer)
                .iter()
                .map(|it| it.name_any())
                .collect();
            names.sort();
            names
        };
        assert_eq!(
            list(&[("deleted", "1"), ("edited", "2"), ("same", "3")]),
            ["deleted", "edited", "same"]
        );
        assert_eq!(
            list(&[("edited", "4"), ("new", "5"), ("same", "3")]),
            ["deleted", "edited", "new"]
        );
    }
}
