//! Declares a tree top down, because the roles of an ancestor that is added later need a second admin.
//!
//! A new namespace waits while the `ConfigNamespace` of an ancestor is not declared yet, but on its way. The event that
//! ends that state wakes the descendants, so no level of a tree waits for a timer.

use std::sync::Arc;

use confman_api::internal::ConfigNamespace as Declared;
use confman_crds::ConfigNamespace;
use confman_translate as translate;
use futures::Stream;
use kube::runtime::reflector::{ObjectRef, Store};
use kube::{Resource as _, ResourceExt as _};

use crate::names::ClusterNames;
use crate::reason::{Cause, Reason};
use crate::runtime::conditions;
use crate::runtime::context::Context;
use crate::uid_map::UidMap;

/// Returns why `object` must wait, if it is a new namespace and an ancestor is pending. The cache suffices, because it
/// has every object that was created before `object`.
pub(super) fn find_wait(
    object: &ConfigNamespace,
    declared: &[Declared],
    cache: &Store<ConfigNamespace>,
) -> Option<Cause> {
    let path = translate::namespace_path(&object.spec).ok()?;
    if declared.iter().any(|declared| declared.path == path) {
        return None;
    }

    let ancestor = cache.find(|other| is_pending(other) && is_ancestor(other, object))?;
    let (name, ancestor_path) = (ancestor.name_any(), &ancestor.spec.path);
    let message = format!("ConfigNamespace {name} declares {ancestor_path}, which comes first");
    Some(Reason::AncestorNotDeclared.with(message))
}

/// Yields the waiting descendants of each object that stops being pending. Call it before the watch starts.
pub(super) fn woken_descendants(context: &Context) -> impl Stream<Item = Arc<ConfigNamespace>> + Send + 'static {
    let (pending, cache) = (UidMap::<()>::default(), context.stores.namespaces.clone());
    let find = move |changed: &ConfigNamespace| find_woken(changed, &pending, &cache);
    context.namespace_changes.triggers(find)
}

/// Returns the descendants that wait, from the top down, if `changed` was pending until this change.
///
/// `pending` remembers the objects that were, so that other changes need no scan of the cache. A descendant whose status
/// does not show its wait yet is left out, since the write of that status triggers it.
fn find_woken(
    changed: &ConfigNamespace,
    pending: &UidMap<()>,
    cache: &Store<ConfigNamespace>,
) -> Vec<Arc<ConfigNamespace>> {
    let uid = changed.uid().unwrap_or_default();
    // A deleted object is announced in its last state.
    let cached = cache.get(&ObjectRef::from_obj(changed));
    let exists = cached.is_some_and(|cached| cached.metadata.uid == changed.metadata.uid);
    if exists && is_pending(changed) {
        pending.set(&uid, ());
        return Vec::new();
    }

    let was_pending = pending.with_entries(|all| all.remove(&uid)).is_some() || is_pending(changed);
    if !was_pending {
        return Vec::new();
    }

    let mut woken = cache.state_filter(|other| is_waiting(other) && is_ancestor(changed, other));
    woken.sort_by_key(|descendant| descendant.spec.path.len());
    woken
}

/// A stalled ancestor is not pending, since it must not block its descendants.
fn is_pending(object: &ConfigNamespace) -> bool {
    let status = object.status.as_ref();
    object.meta().deletion_timestamp.is_none()
        && status.is_none_or(|status| status.revision.is_none() && !conditions::is_true(&status.conditions, "Stalled"))
}

fn is_waiting(object: &ConfigNamespace) -> bool {
    let status = object.status.as_ref();
    let reconciling = status.and_then(|status| conditions::find(&status.conditions, "Reconciling", "True"));
    reconciling.is_some_and(|condition| condition.reason == Reason::AncestorNotDeclared)
}

/// Whether `above` declares an ancestor of `below`, in the same cluster and from the same Kubernetes namespace.
fn is_ancestor(above: &ConfigNamespace, below: &ConfigNamespace) -> bool {
    let path_of = |object: &ConfigNamespace| translate::namespace_path(&object.spec).ok();
    below.spec.path.starts_with(&above.spec.path)
        && above.metadata.namespace == below.metadata.namespace
        && ClusterNames::referred_to_by(above) == ClusterNames::referred_to_by(below)
        && path_of(above)
            .zip(path_of(below))
            .is_some_and(|(ancestor, path)| path.is_below(&ancestor))
}

#[cfg(test)]
mod tests {
    use kube::runtime::reflector;
    use kube::runtime::watcher::Event;
    use serde_json::{Value, json};

    use super::*;

    fn object(path: &str, status: &Value) -> ConfigNamespace {
        let name = path.replace('/', "-");
        let object = json!({"metadata": {"namespace": "config", "name": name, "uid": name},
            "spec": {"clusterRef": {"name": "demo"}, "path": path}, "status": status});
        serde_json::from_value(object).expect("a namespace")
    }

    fn status_with(type_: &str, reason: &str) -> Value {
        json!({"conditions": [{"type": type_, "status": "True", "reason": reason, "message": "",
            "lastTransitionTime": "2026-01-01T00:00:00Z"}]})
    }

    /// Applies `events` to a cache with some waiting objects, and only then announces them, as a subscriber may lag.
    /// Returns the paths that are woken.
    fn woken_by(events: &[Event<ConfigNamespace>]) -> Vec<String> {
        let (cache, mut writer) = reflector::store();
        let waiting = status_with("Reconciling", "AncestorNotDeclared");
        for path in ["/shop/eu/web", "/shop/eu", "/shopping/eu"] {
            writer.apply_watcher_event(&Event::Apply(object(path, &waiting)));
        }
        writer.apply_watcher_event(&Event::Apply(object("/shop/us", &json!({"revision": 3}))));
        for event in events {
            writer.apply_watcher_event(event);
        }

        let (pending, mut woken) = (UidMap::<()>::default(), Vec::new());
        for event in events {
            if let Event::Apply(changed) | Event::Delete(changed) = event {
                woken.extend(find_woken(changed, &pending, &cache));
            }
        }
        woken.iter().map(|found| found.spec.path.clone()).collect()
    }

    fn applied(status: &Value) -> Event<ConfigNamespace> {
        Event::Apply(object("/shop", status))
    }

    #[test]
    fn ancestor_wakes_its_waiting_descendants_once_and_top_down() {
        for end in [json!({"revision": 7}), status_with("Stalled", "Forbidden")] {
            let events = [applied(&Value::Null), applied(&end), applied(&end)];
            assert_eq!(woken_by(&events), ["/shop/eu", "/shop/eu/web"], "{end}");
        }
    }

    #[test]
    fn ancestor_that_awaits_approval_wakes_nobody_until_it_is_deleted() {
        let unapproved = status_with("GovernancePending", "WaitingForReviews");
        assert!(woken_by(&[applied(&Value::Null), applied(&unapproved)]).is_empty());

        let events = [applied(&unapproved), Event::Delete(object("/shop", &unapproved))];
        assert!(woken_by(&events).iter().any(|path| path == "/shop/eu"));
    }
}
