//! Caches rendered effective views for all callers who read the same state in the same format.
//!
//! Nothing is ever invalidated: the cache key identifies the revision that was rendered, so a change produces a new
//! key, while a write to an unrelated namespace does not. Callers must be authorized before they use the cache.

use std::io::Write as _;
use std::num::NonZero;
use std::sync::Arc;

use axum::body::Body;
use bytes::Bytes;
use confman_api::problem::{Problem, ProblemType};
use confman_core::digest::Digest;
use confman_core::ids::NamespacePath;
use flate2::Compression;
use flate2::write::GzEncoder;
use http::header::CONTENT_ENCODING;
use http::{HeaderValue, Response, StatusCode};
use quick_cache::sync::{Cache, DefaultLifecycle};
use quick_cache::{DefaultHashBuilder, OptionsBuilder, Weighter};
use tokio::sync::{Mutex, Semaphore};

use super::reply;

/// Estimated memory of an entry, excluding its body.
const ENTRY_OVERHEAD_BYTES: usize = 512;
/// Minimum size of a body that is compressed; a smaller one fits in one packet anyway.
const MIN_BYTES_TO_COMPRESS: usize = 1024;

/// The cache key: everything that a rendered view depends on.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct ViewKey {
    /// A digest of the view's revision, namespace, format and page.
    pub(crate) inputs: Digest,
    /// The query's fingerprint, on which the next page's cursor depends; `None` if the format is not paginated.
    pub(crate) cursor_inputs: Option<String>,
    /// A digest of the keys that decrypt secret values.
    pub(crate) sealing_keys_digest: Option<Digest>,
    /// Changes when a schema outside the view's lineage makes one of its keys secret, or ceases to.
    pub(crate) secrecy_revision: u64,
    pub(crate) accepts_gzip: bool,
}

/// Two log indexes that tell when an effective view last changed.
#[derive(Clone, Copy, Default)]
pub(crate) struct ViewIndex {
    /// Rises whenever a response may have changed, even for a new role. It is part of the cache key.
    pub(crate) revision: u64,
    /// The change index, which rises only when the view's values have changed.
    pub(crate) changed: u64,
}

impl ViewIndex {
    pub(crate) const fn changed_at(index: u64) -> Self {
        Self {
            revision: index,
            changed: index,
        }
    }
}

#[derive(Clone, Debug, Default)]
pub(crate) struct RenderedView {
    pub(crate) status: StatusCode,
    /// The entity tag, which is derived from the content.
    pub(crate) etag: Option<Digest>,
    /// The `Link` header that names the next page.
    pub(crate) link: Option<HeaderValue>,
    pub(crate) body: Bytes,
    pub(crate) is_gzip: bool,
    pub(crate) has_secrets: bool,
    /// The view's revision when it was read, which may be newer than the revision in the cache key.
    pub(crate) revision: u64,
    /// The log index of the newest version in the body. Only Azure's protocol sets it.
    pub(crate) written_at: u64,
}

impl RenderedView {
    pub(crate) fn new(body: Vec<u8>, has_secrets: bool) -> Self {
        Self {
            body: body.into_boxed_slice().into(),
            has_secrets,
            ..Self::default()
        }
    }

    pub(crate) fn to_response(&self, content_type: HeaderValue) -> Response<Body> {
        let mut response = reply::with_shared_body(self.status, content_type, self.body.clone());
        if self.is_gzip {
            response
                .headers_mut()
                .insert(CONTENT_ENCODING, HeaderValue::from_static("gzip"));
        }
        if self.has_secrets {
            reply::set_has_secret(&mut response);
        }
        response
    }

    /// Gzips the body, unless it is small or contains secrets: the compressed size would leak them to anyone who can
    /// add values to the same view.
    pub(crate) fn compress(self) -> Self {
        if self.has_secrets || self.body.len() < MIN_BYTES_TO_COMPRESS {
            return self;
        }
        let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
        match encoder.write_all(&self.body).and_then(|()| encoder.finish()) {
            Ok(body) => Self {
                body: body.into_boxed_slice().into(),
                is_gzip: true,
                ..self
            },
            Err(_) => self,
        }
    }
}

/// A rendered view, or the reason why the format cannot represent it. The error is cached too; otherwise every pod's
/// request would render the view again only to be rejected.
pub(crate) type CachedView = Arc<Result<RenderedView, Problem>>;

#[derive(Clone)]
struct SizeWeighter;

impl Weighter<ViewKey, CachedView> for SizeWeighter {
    fn weight(&self, _: &ViewKey, view: &CachedView) -> u64 {
        (ENTRY_OVERHEAD_BYTES + view.as_ref().as_ref().map_or(0, |view| view.body.len())) as u64
    }
}

pub struct ViewCache {
    views: Cache<ViewKey, CachedView, SizeWeighter>,
    /// The entity tags of rendered views. They outlast the views, so that a conditional request rarely renders one.
    etags: Cache<ViewKey, Digest>,
    /// For each namespace, an applied log index and the revision of its view at that index.
    revisions: Cache<NamespacePath, (u64, u64)>,
    indexes: Cache<NamespacePath, ViewIndex>,
    /// Makes the watchers of a namespace share one search for its change index.
    index_locks: Cache<NamespacePath, Arc<Mutex<()>>>,
    /// Limits concurrent rendering, to bound its memory.
    render_permits: Semaphore,
}

impl ViewCache {
    /// Creates a cache with a capacity of `bytes`.
    pub fn new(bytes: usize) -> Self {
        let items = bytes / (16 << 10);
        // Use one shard, because the largest view would not fit in a fraction of the capacity.
        let options = OptionsBuilder::new()
            .shards(1)
            .estimated_items_capacity(items)
            .weight_capacity(bytes as u64)
            .build();
        let (hasher, lifecycle) = (DefaultHashBuilder::default(), DefaultLifecycle::default());
        let views = match options {
            Ok(options) => Cache::with_options(options, SizeWeighter, hasher, lifecycle),
            Err(_) => Cache::with_weighter(items, bytes as u64, SizeWeighter),
        };
        let cpus = std::thread::available_parallelism().map_or(1, NonZero::get);
        Self {
            views,
            etags: Cache::new(items * 4),
            revisions: Cache::new(items),
            indexes: Cache::new(items * 8),
            index_locks: Cache::new(items),
            render_permits: Semaphore::new(cpus.clamp(2, 8)),
        }
    }

    /// Returns the revision of the namespace's view at log index `applied`, calling `read` only if it is not cached for
    /// that index.
    pub(crate) fn cached_revision<E>(
        &self,
        namespace: &NamespacePath,
        applied: u64,
        read: impl FnOnce() -> Result<u64, E>,
    ) -> Result<u64, E> {
        if let Some((_, revision)) = self.revisions.get(namespace).filter(|(index, _)| *index == applied) {
            return Ok(revision);
        }
        let revision = read()?;
        self.revisions.insert(namespace.clone(), (applied, revision));
        Ok(revision)
    }

    /// Returns the cached index, or calls `find` with the last known one to get the change index at `revision`.
    pub(crate) async fn cached_index<F: Future<Output = Result<u64, Problem>>>(
        &self,
        namespace: &NamespacePath,
        revision: u64,
        find: impl FnOnce(ViewIndex) -> F,
    ) -> Result<ViewIndex, Problem> {
        if let Some(known) = self.indexes.get(namespace).filter(|known| known.revision >= revision) {
            return Ok(known);
        }
        let lock = self
            .index_locks
            .get_or_insert_with(namespace, || Ok::<_, Problem>(Arc::default()))?;
        let _searching = lock.lock().await;
        let mut index = self.indexes.get(namespace).unwrap_or_default();
        if index.revision < revision {
            index = ViewIndex {
                revision,
                changed: find(index).await?,
            };
            self.indexes.insert(namespace.clone(), index);
        }
        Ok(index)
    }

    pub(crate) fn get(&self, key: &ViewKey) -> Option<CachedView> {
        self.views.get(key)
    }

    pub(crate) fn known_etag(&self, key: &ViewKey) -> Option<Digest> {
        self.etags.get(key)
    }

    /// Returns the cached view or renders it. Concurrent misses share one `render`; if that fails or is cancelled, the
    /// next waiter tries.
    pub(crate) async fn get_or_render(
        &self,
        key: &ViewKey,
        render: impl Future<Output = Result<RenderedView, Problem>>,
    ) -> Result<CachedView, Problem> {
        let rendering = async {
            let _permit = self.render_permits.acquire().await;
            match render.await {
                Err(problem) if problem.kind() != Some(ProblemType::NotAcceptable) => Err(problem),
                rendered => {
                    if let Some(etag) = rendered.as_ref().ok().and_then(|view| view.etag) {
                        self.etags.insert(key.clone(), etag);
                    }
                    Ok(Arc::new(rendered))
                }
            }
        };
        self.views.get_or_insert_async(key, rendering).await
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use super::*;

    fn key(number: u32) -> ViewKey {
        ViewKey {
            inputs: Digest::of(&number.to_be_bytes()),
            cursor_inputs: None,
            sealing_keys_digest: None,
            secrecy_revision: 0,
            accepts_gzip: false,
        }
    }

    fn view(bytes: usize) -> RenderedView {
        RenderedView::new(vec![b'x'; bytes], false)
    }

    #[tokio::test]
    async fn concurrent_misses_share_render_but_not_errors() {
        let (cache, renders, key) = (ViewCache::new(1 << 20), AtomicUsize::new(0), key(1));
        let render = async || {
            tokio::task::yield_now().await;
            match renders.fetch_add(1, Ordering::Relaxed) {
                0 => Err(Problem::new(ProblemType::Internal, "the disk failed")),
                _ => Ok(view(10)),
            }
        };
        let results = futures::future::join_all((0..100).map(|_| cache.get_or_render(&key, render()))).await;
        assert_eq!(results.iter().filter(|result| result.is_ok()).count(), 99);
        assert_eq!(renders.into_inner(), 2);
    }

    #[tokio::test]
    async fn cache_respects_capacity_and_serves_oversized_views() {
        let cache = ViewCache::new(1 << 20);
        for (number, bytes) in (0..100).zip([100 << 10, 2 << 20].into_iter().cycle()) {
            let served = cache.get_or_render(&key(number), async { Ok(view(bytes)) }).await;
            assert!(served.is_ok_and(|served| served.is_ok()));
            assert!(cache.views.weight() <= 1 << 20);
        }
        assert!(!cache.views.is_empty());
    }
}
