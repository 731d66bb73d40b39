//! A bounded cache of compiled schemas, keyed by digest. Concurrent requests for a schema compile it only once.

use std::convert::Infallible;
use std::sync::Arc;

use confman_core::digest::Digest;
use confman_core::schema_text::StoredSchemaTexts;
use quick_cache::Weighter;
use quick_cache::sync::Cache;

use super::compiled::CompiledSchema;
use super::error::SchemaError;
use super::source::SchemaSource;
use super::validator_cache::{MIN_ENTRY_BYTES, SizeWeighter, ValidatorCache, sized_cache};

/// The memory that [`SchemaCache::new`] allows for each small schema's validator.
const SMALL_VALIDATOR_BYTES: u64 = 256 << 10;

type CacheEntry = Result<Arc<CompiledSchema>, SchemaError>;

/// Cache of compiled schemas, shared by all requests on a node.
pub struct SchemaCache {
    schemas: Cache<Digest, CacheEntry, SizeWeighter>,
    validators: Arc<ValidatorCache>,
}

impl Weighter<Digest, CacheEntry> for SizeWeighter {
    fn weight(&self, _: &Digest, entry: &CacheEntry) -> u64 {
        let bytes = entry
            .as_ref()
            .map_or_else(|error| error.pointer.len(), |schema| schema.memory_bytes());
        (bytes as u64).max(MIN_ENTRY_BYTES).min(self.max_weight)
    }
}

impl SchemaCache {
    pub(crate) const DEFAULT_CAPACITY: usize = 256;

    /// Creates a cache for up to `capacity` small schemas, or fewer large ones. Eviction favours keeping the schemas
    /// that are in use.
    pub fn new(capacity: usize) -> Self {
        let bytes = |each| (capacity as u64).saturating_mul(each);
        Self::with_sizes(bytes(MIN_ENTRY_BYTES), bytes(SMALL_VALIDATOR_BYTES))
    }

    /// Creates a cache of about `bytes`: a quarter for schemas, and the rest for their validators. One entry of each
    /// kind may be larger.
    pub fn with_memory_limit(bytes: usize) -> Self {
        let quarter = bytes as u64 / 4;
        Self::with_sizes(quarter, 3 * quarter)
    }

    fn with_sizes(schema_bytes: u64, validator_bytes: u64) -> Self {
        Self {
            schemas: sized_cache(schema_bytes),
            validators: Arc::new(ValidatorCache::new(validator_bytes)),
        }
    }

    /// Returns the compiled schema for `text`, compiling it on a cache miss. Concurrent callers wait for the first.
    /// `digest` must be [`Digest::of`] `text`; callers already have it, so it is not recomputed.
    ///
    /// # Errors
    /// Those of [`CompiledSchema::compile`]. Errors are cached too.
    pub fn get(&self, digest: Digest, text: &str) -> Result<Arc<CompiledSchema>, SchemaError> {
        self.get_with_stored(digest, text, &StoredSchemaTexts::new())
    }

    /// Like [`Self::get`], for a schema that references the `stored` schemas. Stored schemas are immutable, so `digest`
    /// alone still identifies the result.
    pub fn get_with_stored(
        &self,
        digest: Digest,
        text: &str,
        stored: &StoredSchemaTexts,
    ) -> Result<Arc<CompiledSchema>, SchemaError> {
        debug_assert_eq!(digest, Digest::of(text.as_bytes()), "the digest is of the text");
        let compile = || {
            let compiled = CompiledSchema::compile_into(&self.validators, digest, SchemaSource::new(text, stored));
            Ok::<_, Infallible>(compiled.map(Arc::new))
        };
        let Ok(entry) = self.schemas.get_or_insert_with(&digest, compile);
        entry
    }

    /// Like [`Self::get`], but returns `None` on a cache miss instead of compiling.
    pub fn get_cached(&self, digest: Digest) -> Option<Result<Arc<CompiledSchema>, SchemaError>> {
        self.schemas.get(&digest)
    }

    /// Frees the schemas that nobody holds. They are compiled again when they are needed.
    pub fn clear(&self) {
        self.schemas.clear();
        self.validators.clear();
    }

    pub fn len(&self) -> usize {
        self.schemas.len()
    }

    pub fn is_empty(&self) -> bool {
        self.schemas.is_empty()
    }
}

impl Default for SchemaCache {
    fn default() -> Self {
        Self::new(Self::DEFAULT_CAPACITY)
    }
}
