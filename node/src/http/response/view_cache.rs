//! Rendered effective views, shared by everybody who reads the same state in the same format.
//!
//! Nothing is ever invalidated: a key names the state that it was rendered from, so a change leads to another key, and a write
//! to an unrelated namespace does not. Callers are authorised before they get here.

use std::io::Write as _;
use std::num::NonZero;
use std::sync::Arc;

use bytes::Bytes;
use confman_api::problem::{Problem, ProblemType};
use confman_core::digest::Digest;
use confman_core::ids::NamespacePath;
use flate2::Compression;
use flate2::write::GzEncoder;
use quick_cache::sync::{Cache, DefaultLifecycle};
use quick_cache::{DefaultHashBuilder, OptionsBuilder, Weighter};
use tokio::sync::Semaphore;

/// Memory of an entry besides its body.
const ENTRY_OVERHEAD_BYTES: usize = 512;
/// A smaller body fits one packet anyway.
const MIN_COMPRESSED_BYTES: usize = 1024;

/// Everything that a rendered view depends on.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct ViewKey {
    /// The entity tag: cluster, revision, namespace, format and page.
    pub(crate) tag: Digest,
    /// What the cursor of the next page is made of besides: the query's fingerprint and the cluster version.
    pub(crate) cursor: Option<(String, u16)>,
    /// The encryption keys.
    pub(crate) keys: Option<Digest>,
    pub(crate) accepts_gzip: bool,
}

/// A view, or one page of it.
#[derive(Debug)]
pub(crate) struct RenderedView {
    pub(crate) body: Bytes,
    pub(crate) is_gzip: bool,
    pub(crate) has_secrets: bool,
    /// The revision that was read, which may be newer than the tag's.
    pub(crate) revision: u64,
}

impl RenderedView {
    /// Compresses it, unless it is small or has secrets: their size would leak to whoever can add values beside them.
    pub(crate) fn compressed(self) -> Self {
        if self.has_secrets || self.body.len() < MIN_COMPRESSED_BYTES {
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

/// A view, or why the format cannot show it. That is cached too: a thousand pods would each render it to be refused.
pub(crate) type CachedView = Arc<Result<RenderedView, Problem>>;

#[derive(Clone)]
struct SizeWeighter;

impl Weighter<ViewKey, CachedView> for SizeWeighter {
    fn weight(&self, _: &ViewKey, view: &CachedView) -> u64 {
        (ENTRY_OVERHEAD_BYTES + view.as_ref().as_ref().map_or(0, |view| view.body.len())) as u64
    }
}

/// The cache of a node.
pub struct ViewCache {
    views: Cache<ViewKey, CachedView, SizeWeighter>,
    /// By namespace: an applied log index, and the revision of its view at that index.
    revisions: Cache<NamespacePath, (u64, u64)>,
    /// Bounds the memory of views that are being rendered.
    renderers: Semaphore,
}

impl ViewCache {
    /// Holds up to `bytes`.
    pub fn new(bytes: usize) -> Self {
        let items = bytes / (16 << 10);
        // In several shards, the largest view would not fit one.
        let options = OptionsBuilder::new()
            .shards(1)
            .estimated_items_capacity(items)
            .weight_capacity(bytes as u64)
            .build();
        let views = options.map_or_else(
            |_| Cache::with_weighter(items, bytes as u64, SizeWeighter),
            |options| {
                Cache::with_options(
                    options,
                    SizeWeighter,
                    DefaultHashBuilder::default(),
                    DefaultLifecycle::default(),
                )
            },
        );
        let cpus = std::thread::available_parallelism().map_or(1, NonZero::get);
        Self {
            views,
            revisions: Cache::new(items),
            renderers: Semaphore::new(cpus.clamp(2, 8)),
        }
    }

    /// The revision of the view of `namespace` at the log index `applied`, which is `read` once per index.
    pub(crate) fn revision<E>(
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

    pub(crate) fn get(&self, key: &ViewKey) -> Option<CachedView> {
        self.views.get(key)
    }

    /// Of all who miss `key` at once, one runs `render` and the others wait. If it faults or is dropped, the next one tries.
    pub(crate) async fn get_or_render(
        &self,
        key: &ViewKey,
        render: impl Future<Output = Result<RenderedView, Problem>>,
    ) -> Result<CachedView, Problem> {
        let rendering = async {
            let _permit = self.renderers.acquire().await;
            match render.await {
                Err(problem) if problem.kind() != Some(ProblemType::NotAcceptable) => Err(problem),
                rendered => Ok(Arc::new(rendered)),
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
            tag: Digest::of(&number.to_be_bytes()),
            cursor: None,
            keys: None,
            accepts_gzip: false,
        }
    }

    fn view(bytes: usize) -> RenderedView {
        RenderedView {
            body: vec![b'x'; bytes].into(),
            is_gzip: false,
            has_secrets: false,
            revision: 1,
        }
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
