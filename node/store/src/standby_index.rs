//! Keeps the IDs of the open standby changes in memory, so that a write learns without a scan that it concerns none.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::ids::{NamespacePath, RequestId};
use confman_core::publish_request::PublishRequest;
use rocksdb::ReadOptions;

use crate::generation::{Generation, ReadError};
use crate::keys::{self, Family};

#[derive(Clone, Default)]
pub(crate) struct StandbyIndex(BTreeMap<NamespacePath, BTreeSet<RequestId>>);

impl StandbyIndex {
    pub(crate) fn load(generation: &Generation) -> Result<Self, ReadError> {
        let mut index = Self::default();
        let prefix = [keys::OPEN_REQUESTS_PREFIX];
        for row in generation.list_row_keys(Family::State, &prefix, usize::MAX, ReadOptions::default())? {
            // A damaged request is reported when it is used, and does not keep the store from opening.
            if let Some(id) = keys::parse_open_request_id(&row)
                && let Ok(Some(request)) =
                    generation.get_record::<PublishRequest>(Family::State, &keys::request_key(&id))
                && request.is_standby()
            {
                index.update(&request);
            }
        }
        Ok(index)
    }

    pub(crate) fn update(&mut self, standby: &PublishRequest) {
        let ids = self.0.entry(standby.namespace.clone()).or_default();
        if standby.state.is_final() {
            ids.remove(&standby.id);
        } else {
            ids.insert(standby.id.clone());
        }
        if ids.is_empty() {
            self.0.remove(&standby.namespace);
        }
    }

    pub(crate) fn ids_in(&self, namespace: &NamespacePath) -> Vec<RequestId> {
        self.0.get(namespace).into_iter().flatten().cloned().collect()
    }
}
