//! Shares the [`Layer`]s of keys among the rows of one page, so that many requests for one key read its history once.
//!
//! A list of requests needs the layers for each row, for example to tell whether an activation is still in effect.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use confman_core::apply::undoable_until;
use confman_core::ids::{ConfigKey, NamespacePath, RequestId, Timestamp};
use confman_core::publish_request::PublishRequest;
use confman_core::snapshot::Snapshot as _;
use confman_core::state::StateView as _;
use confman_core::unsettled::{History, Layer};
use confman_store::{ReadError, SnapshotView};

/// Bounds the memory of a page whose requests have thousands of keys each.
const MAX_KEPT_KEYS: usize = 5_000;

/// The namespace and the name of a standby change.
type Switch = (NamespacePath, Option<String>);

/// Caches what the rows of one response read from one snapshot.
pub struct PageHistory<'a, 'v> {
    pub view: &'a SnapshotView<'v>,
    pub history: History<'a, SnapshotView<'v>>,
    layers: BTreeMap<(NamespacePath, ConfigKey), Rc<[Layer]>>,
    activations: BTreeMap<Switch, Vec<RequestId>>,
    searched_for_activations: BTreeSet<NamespacePath>,
}

impl<'a, 'v> PageHistory<'a, 'v> {
    pub fn new(view: &'a SnapshotView<'v>) -> Self {
        Self {
            view,
            history: History::new(view),
            layers: BTreeMap::new(),
            activations: BTreeMap::new(),
            searched_for_activations: BTreeSet::new(),
        }
    }

    /// Lists the layers that a reader can get for a key, newest first.
    pub(crate) fn layers(&mut self, namespace: &NamespacePath, key: &ConfigKey) -> Result<Rc<[Layer]>, ReadError> {
        let id = (namespace.clone(), key.clone());
        if let Some(known) = self.layers.get(&id) {
            return Ok(Rc::clone(known));
        }
        if self.layers.len() == MAX_KEPT_KEYS {
            self.layers.clear();
            self.history = History::new(self.view);
        }
        let withheld = self.history.withheld_around(namespace)?;
        let layers: Rc<[Layer]> = self.history.layers(namespace, key, &withheld)?.into();
        self.layers.insert(id, Rc::clone(&layers));
        Ok(layers)
    }

    /// Returns whether some reader has a value of the published `request`, or can get it when a later change ends. Like
    /// [`PublishRequest::can_be_served`], with cached layers.
    pub fn can_be_served(&mut self, request: &PublishRequest) -> Result<bool, ReadError> {
        request.can_be_served_from(|key| self.layers(&request.namespace, key))
    }

    /// Like [`undoable_until`], which would read the history again for each temporary change that another one covers.
    pub fn undoable_until(&mut self, request: &PublishRequest, now: Timestamp) -> Result<Option<Timestamp>, ReadError> {
        let view = self.view;
        if request.awaits_expiry()
            && let Some(namespace) = view.namespaces().get(&request.namespace)
            && !request.predates_namespace(namespace)
            && self.can_be_served(request)?
        {
            return Ok(request.expires_at());
        }
        undoable_until(view, request, now)
    }

    /// Lists the activations that have the name of `standby`, and have not ended.
    pub fn activations_of(&mut self, standby: &PublishRequest) -> Result<Vec<RequestId>, ReadError> {
        if self.searched_for_activations.insert(standby.namespace.clone()) {
            for id in self.view.expiring_ids_in(&standby.namespace)? {
                let expiring = self.view.request(&id)?.filter(PublishRequest::awaits_expiry);
                if let Some(request) = expiring.filter(|request| request.activates().is_some()) {
                    self.activations.entry(switch_of(&request)).or_default().push(id);
                }
            }
        }
        Ok(self.activations.get(&switch_of(standby)).cloned().unwrap_or_default())
    }
}

fn switch_of(request: &PublishRequest) -> Switch {
    (
        request.namespace.clone(),
        request.options.standby.map(|name| name.to_string()),
    )
}
