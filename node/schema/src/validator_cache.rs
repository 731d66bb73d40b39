//! Caches validators by size, and compiles an evicted one again when it is needed.

use std::sync::{Arc, Mutex, PoisonError};
use std::thread;

use confman_core::digest::Digest;
use quick_cache::sync::{Cache, DefaultLifecycle};
use quick_cache::{DefaultHashBuilder, OptionsBuilder, Weighter};

use super::compile::{Compilation, SchemaSummary, SizedValidator, compile, estimate_validator_bytes};
use super::error::SchemaError;
use super::source::SchemaSource;
use super::stopwatch::Stopwatch;

/// The least that a cache entry counts as, in bytes.
pub(super) const MIN_ENTRY_BYTES: u64 = 1 << 10;
/// Schemas with at least this much text, or with a validator of at least this size, are compiled one at a time.
const LARGE_TEXT_BYTES: usize = 64 << 10;
const LARGE_VALIDATOR_BYTES: u64 = 4 << 20;

/// The validators of a `SchemaCache`, which are evicted independently of their schemas.
pub(super) struct ValidatorCache {
    validators: Cache<Digest, Arc<SizedValidator>, SizeWeighter>,
    exclusive: Mutex<()>,
}

/// Weighs entries in bytes, capped at `max_weight`: a schema too heavy for the cache would be recompiled on every use.
#[derive(Clone)]
pub(super) struct SizeWeighter {
    pub(super) max_weight: u64,
}

impl Weighter<Digest, Arc<SizedValidator>> for SizeWeighter {
    fn weight(&self, _: &Digest, validator: &Arc<SizedValidator>) -> u64 {
        validator.memory_bytes.max(MIN_ENTRY_BYTES).min(self.max_weight)
    }
}

/// More than half of `capacity`, so that a cache has at most one oversized entry.
fn max_weight(capacity: u64) -> u64 {
    capacity / 8 * 7
}

pub(super) fn sized_cache<V: Clone>(bytes: u64) -> Cache<Digest, V, SizeWeighter>
where
    SizeWeighter: Weighter<Digest, V>,
{
    const EXPECTED_ENTRIES: usize = 1_024;
    let bytes = bytes.max(MIN_ENTRY_BYTES);
    let weighter = SizeWeighter {
        max_weight: max_weight(bytes),
    };
    // Use one shard, so that a large schema is weighed against the whole capacity rather than one shard's part.
    let mut options = OptionsBuilder::new();
    options
        .shards(1)
        .estimated_items_capacity(EXPECTED_ENTRIES)
        .weight_capacity(bytes);
    match options.build() {
        Ok(options) => Cache::with_options(
            options,
            weighter,
            DefaultHashBuilder::default(),
            DefaultLifecycle::default(),
        ),
        Err(_) => Cache::with_weighter(EXPECTED_ENTRIES, bytes, weighter),
    }
}

impl ValidatorCache {
    pub(super) fn new(bytes: u64) -> Self {
        Self {
            validators: sized_cache(bytes),
            exclusive: Mutex::default(),
        }
    }

    pub(super) fn get(&self, key: Digest) -> Option<Arc<SizedValidator>> {
        self.validators.get(&key)
    }

    pub(super) fn get_or_rebuild(
        &self,
        key: Digest,
        source: &SchemaSource,
    ) -> Result<Arc<SizedValidator>, SchemaError> {
        self.validators.get_or_insert_with(&key, || Ok(self.compile(source)?.1))
    }

    pub(super) fn compile_and_insert(&self, key: Digest, source: &SchemaSource) -> Result<SchemaSummary, SchemaError> {
        let (summary, validator) = self.compile(source)?;
        self.validators.insert(key, validator);
        Ok(summary)
    }

    fn compile(&self, source: &SchemaSource) -> Compilation {
        if source.text_bytes < LARGE_TEXT_BYTES && estimate_validator_bytes(source) < LARGE_VALIDATOR_BYTES {
            return compile(source);
        }
        self.run_exclusive(|| {
            // Two oversized validators do not fit in a small container, so free the old one before building another.
            let max_bytes = max_weight(self.validators.capacity());
            self.validators
                .retain(|_, validator| validator.memory_bytes <= max_bytes);
            compile(source)
        })
    }

    pub(super) fn clear(&self) {
        self.validators.clear();
    }

    /// Runs `work`, which may take about 100 MB, while no other such work runs. Blocks the thread.
    pub(super) fn run_exclusive<T: Send>(&self, work: impl Fn() -> T + Sync) -> T {
        let _guard = Stopwatch::pause(|| self.exclusive.lock().unwrap_or_else(PoisonError::into_inner));
        // The allocator keeps a thread's freed memory for that thread until it exits, so use a new one.
        let timed_work = || {
            let stopwatch = Stopwatch::start();
            (work(), stopwatch.elapsed())
        };
        thread::scope(|scope| match thread::Builder::new().spawn_scoped(scope, timed_work) {
            Ok(thread) => {
                let (result, spent) = thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic));
                Stopwatch::add_delegated(spent);
                result
            }
            Err(_) => work(),
        })
    }
}
