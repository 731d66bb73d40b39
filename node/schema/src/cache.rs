//! Compiled schemas by digest: each is compiled once, however many ask at the same time, and only so many are kept.

use std::convert::Infallible;
use std::sync::Arc;

use confman_core::digest::Digest;
use confman_core::schema_text::StoredTexts;
use quick_cache::sync::{Cache, DefaultLifecycle};
use quick_cache::{DefaultHashBuilder, OptionsBuilder, Weighter};

use super::compile::CompiledSchema;
use super::error::SchemaError;

/// A schema counts once more for each so many bytes of its text, since its compiled size grows with that.
const BYTES_PER_UNIT: usize = 8 * 1024;

/// Shared between all requests of a node.
pub struct SchemaCache(Cache<Digest, CacheEntry, SizeWeighter>);

#[derive(Clone)]
struct CacheEntry {
    compiled: Result<Arc<CompiledSchema>, SchemaError>,
    /// Of its text and the stored schemas that it refers to.
    bytes: usize,
}

/// Weighs up to `most`: a schema that did not fit would be compiled for every use.
#[derive(Clone)]
struct SizeWeighter {
    max_weight: usize,
}

impl Weighter<Digest, CacheEntry> for SizeWeighter {
    fn weight(&self, _: &Digest, entry: &CacheEntry) -> u64 {
        (1 + entry.bytes / BYTES_PER_UNIT).min(self.max_weight) as u64
    }
}

impl SchemaCache {
    /// Schemas a node keeps compiled.
    pub const CAPACITY: usize = 256;

    /// Keeps up to `capacity` small schemas, or fewer large ones, preferring those in use.
    pub fn new(capacity: usize) -> Self {
        let capacity = capacity.max(1);
        let weighter = SizeWeighter {
            max_weight: capacity.div_ceil(4),
        };
        // One shard, so that a large schema has the whole capacity.
        let mut options = OptionsBuilder::new();
        options
            .shards(1)
            .estimated_items_capacity(capacity)
            .weight_capacity(capacity as u64);
        Self(match options.build() {
            Ok(options) => Cache::with_options(
                options,
                weighter,
                DefaultHashBuilder::default(),
                DefaultLifecycle::default(),
            ),
            Err(_) => Cache::with_weighter(capacity, capacity as u64, weighter),
        })
    }

    /// The schema with this text, compiled now if it is not kept. Who asks while another compiles it waits for that.
    /// `digest` is [`Digest::of`] the bytes of `text`; who stores the text knows it, so it is not computed again.
    ///
    /// # Errors
    /// Of [`CompiledSchema::compile`]; a refusal is kept too.
    pub fn get(&self, digest: Digest, text: &str) -> Result<Arc<CompiledSchema>, SchemaError> {
        self.get_with(digest, text, &StoredTexts::new())
    }

    /// As [`Self::get`], with all stored schemas that `text` refers to. They never change, so the digest stands for them too.
    pub fn get_with(
        &self,
        digest: Digest,
        text: &str,
        stored: &StoredTexts,
    ) -> Result<Arc<CompiledSchema>, SchemaError> {
        debug_assert_eq!(digest, Digest::of(text.as_bytes()), "the digest is of the text");
        let compile = || {
            Ok::<_, Infallible>(CacheEntry {
                compiled: CompiledSchema::compile_with(text, stored).map(Arc::new),
                bytes: text.len() + stored.values().map(String::len).sum::<usize>(),
            })
        };
        let Ok(entry) = self.0.get_or_insert_with(&digest, compile);
        entry.compiled
    }

    /// As [`Self::get`], if it is compiled already.
    pub fn get_cached(&self, digest: Digest) -> Option<Result<Arc<CompiledSchema>, SchemaError>> {
        self.0.get(&digest).map(|entry| entry.compiled)
    }

    /// How many are kept.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// True before the first use.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl Default for SchemaCache {
    fn default() -> Self {
        Self::new(Self::CAPACITY)
    }
}
