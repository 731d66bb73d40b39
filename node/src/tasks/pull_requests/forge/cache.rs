//! A cache for what the forges answered, bounded in bytes. Values are stored as JSON, which gives their size, and which
//! leaves out the fields of a response that nothing reads.

use std::sync::Arc;

use parking_lot::Mutex;
use quick_cache::{Weighter, unsync};
use serde::Serialize;
use serde::de::DeserializeOwned;

/// The approximate memory of an item besides its key and value.
const ITEM_OVERHEAD_BYTES: usize = 128;

#[derive(Clone)]
struct SizeWeighter;

impl Weighter<String, Arc<[u8]>> for SizeWeighter {
    fn weight(&self, key: &String, value: &Arc<[u8]>) -> u64 {
        (key.len() + value.len() + ITEM_OVERHEAD_BYTES) as u64
    }
}

/// Not sharded, because an item must fit into one shard.
pub(super) struct Cache(Mutex<unsync::Cache<String, Arc<[u8]>, SizeWeighter>>);

impl Cache {
    pub(super) fn new(bytes: usize) -> Self {
        let cache = unsync::Cache::with_weighter(bytes as u64, SizeWeighter);
        Self(Mutex::new(cache))
    }

    pub(super) fn get<T: DeserializeOwned>(&self, key: &str) -> Option<T> {
        let json = Arc::clone(self.0.lock().get(key)?);
        serde_json::from_slice(&json).ok()
    }

    pub(super) fn insert(&self, key: String, value: &impl Serialize) {
        if let Ok(json) = serde_json::to_vec(value) {
            self.0.lock().insert(key, json.into());
        }
    }
}
