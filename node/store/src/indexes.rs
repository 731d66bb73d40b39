//! Keeps each namespace's standby changes and temporary values in memory, so that a write needs no scan to count them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use confman_core::ids::{NamespacePath, RequestId};
use confman_core::publish_request::PublishRequest;
use rocksdb::ReadOptions;

use crate::generation::{Generation, ReadError};
use crate::keys::{self, Family};

/// An update copies only the backlog of its own namespace.
#[derive(Clone, Default)]
pub(crate) struct BacklogIndex(BTreeMap<NamespacePath, Arc<Backlog>>);

#[derive(Clone, Default)]
struct Backlog {
    standby: BTreeSet<RequestId>,
    temporary_values: BTreeMap<RequestId, usize>,
}

impl BacklogIndex {
    pub(crate) fn load(generation: &Generation) -> Result<Self, ReadError> {
        let list = |prefix: &[u8]| generation.list_row_keys(Family::State, prefix, usize::MAX, ReadOptions::default());
        let mut ids = Vec::<RequestId>::new();
        for row in list(&[keys::OPEN_REQUESTS_PREFIX])? {
            ids.extend(keys::parse_open_request_id(&row));
        }
        let expiring = keys::expiring_request_index_prefix();
        for row in list(&expiring)? {
            ids.extend(RequestId::parse(&String::from_utf8_lossy(&row[expiring.len()..])).ok());
        }
        let mut index = Self::default();
        for id in ids {
            // A damaged request is reported when it is used, and does not keep the store from opening.
            if let Ok(Some(request)) = generation.get_record::<PublishRequest>(Family::State, &keys::request_key(&id)) {
                index.update(&request);
            }
        }
        Ok(index)
    }

    pub(crate) fn update(&mut self, request: &PublishRequest) {
        let backlog = Arc::make_mut(self.0.entry(request.namespace.clone()).or_default());
        if request.is_standby() && !request.state.is_final() {
            backlog.standby.insert(request.id.clone());
        } else {
            backlog.standby.remove(&request.id);
        }
        match request.temporary_value_count() {
            0 => backlog.temporary_values.remove(&request.id),
            count => backlog.temporary_values.insert(request.id.clone(), count),
        };
        if backlog.standby.is_empty() && backlog.temporary_values.is_empty() {
            self.0.remove(&request.namespace);
        }
    }

    pub(crate) fn standby_ids(&self, namespace: &NamespacePath) -> Vec<RequestId> {
        let found = self.0.get(namespace);
        found.map_or_else(Vec::new, |backlog| backlog.standby.iter().cloned().collect())
    }

    pub(crate) fn temporary_value_count(&self, namespace: &NamespacePath) -> usize {
        let found = self.0.get(namespace);
        found.map_or(0, |backlog| backlog.temporary_values.values().sum())
    }
}
