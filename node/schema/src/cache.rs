//! Compiled schemas by digest: each is compiled once, however many ask at the same time, and only so many are kept.

use std::convert::Infallible;
use std::sync::Arc;

use confman_core::digest::Digest;
use confman_core::schema_text::StoredTexts;
use quick_cache::sync::Cache;

use super::compile::CompiledSchema;
use super::error::SchemaError;

/// Shared between all requests of a node.
pub struct SchemaCache(Cache<Digest, Result<Arc<CompiledSchema>, SchemaError>>);

impl SchemaCache {
    /// Schemas a node keeps compiled.
    pub const CAPACITY: usize = 256;

    /// Keeps up to about `capacity` schemas, preferring those in use; a power of two is never exceeded.
    pub fn new(capacity: usize) -> Self {
        Self(Cache::new(capacity.max(1)))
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
        let compile = || Ok::<_, Infallible>(CompiledSchema::compile_with(text, stored).map(Arc::new));
        let Ok(compiled) = self.0.get_or_insert_with(&digest, compile);
        compiled
    }

    /// As [`Self::get`], if it is compiled already.
    pub fn ready(&self, digest: Digest) -> Option<Result<Arc<CompiledSchema>, SchemaError>> {
        self.0.get(&digest)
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
