//! Tells when a namespace's effective view last changed, as a log index that is the same on every node.
//!
//! The *revision* rises whenever a response may have changed, and keys the cache. The *change index* rises only when
//! the view's values did: not for a new role, or an ancestor's key that the namespace overrides.

use std::ops::Bound;

use confman_api::problem::Problem;
use confman_core::audit::{AuditAction, AuditEvent};
use confman_core::ids::NamespacePath;
use confman_core::namespace::{inheritance_chain, iter_lineage};
use confman_core::state::StateView as _;
use confman_store::{AuditPosition, AuditRange, FilterAction, ReadError, ScanOrder, SnapshotView};

use crate::auth::access::lineage;
use crate::http::App;
use crate::http::extract::context::storage_problem;
use crate::http::response::view_cache::ViewIndex;

/// Returns the last log index at which the namespace's effective values or its inheritance may have changed.
pub(super) fn view_revision(view: &SnapshotView<'_>, namespace: &NamespacePath) -> Result<u64, ReadError> {
    let lineage = lineage(view.namespaces(), namespace);
    let last = inheritance_chain(iter_lineage(&lineage)).try_fold(0, |last: u64, layer| {
        Ok::<_, ReadError>(last.max(layer.revision).max(view.content_revision(&layer.path)?))
    })?;
    // Cap at the applied index: stored rows may be newer than the in-memory namespaces, whose inheritance may since
    // have changed.
    Ok(last.min(view.applied_position().map_or(0, |applied| applied.index)))
}

/// Returns the [`view_revision`] for the currently applied state, through the cache.
pub(super) fn current_revision(app: &App, namespace: &NamespacePath) -> Result<u64, Problem> {
    let found = app.reader.state().read(|view| {
        let applied = view.applied_position().map_or(0, |applied| applied.index);
        app.views
            .cached_revision(namespace, applied, || view_revision(view, namespace))
    });
    found.map_err(|error| storage_problem(&error))
}

/// Returns the revision and change index of the view of `namespace`, which need not exist.
pub(super) async fn current_index(app: &App, namespace: &NamespacePath) -> Result<ViewIndex, Problem> {
    let state = app.reader.state();
    if state.namespace(namespace).is_none() {
        // The deletion, if there was one, is later than any index that the namespace had.
        let found = state.read(|view| {
            let applied = view.applied_position().map_or(0, |applied| applied.index);
            newest_event(view, namespace, 0, applied, |_| true)
        });
        return found
            .map(ViewIndex::changed_at)
            .map_err(|error| storage_problem(&error));
    }
    let revision = current_revision(app, namespace)?;
    let find = |previous: ViewIndex| {
        let namespace = namespace.clone();
        app.read_blocking(move |view| find_change_index(view, &namespace, previous, revision))
    };
    let index = app.views.cached_index(namespace, revision, find).await?;
    let merged_since = merged_since(app);
    Ok(ViewIndex {
        revision: index.revision.max(merged_since),
        changed: index.changed.max(merged_since),
    })
}

/// The log index from which keys merge in an upgraded cluster. That can change a response without a write.
pub(super) fn merged_since(app: &App) -> u64 {
    let cluster = app.reader.state().cluster();
    cluster.and_then(|cluster| cluster.merged_since).unwrap_or(0)
}

/// Finds the last change up to `revision`, searching only what has happened since `previous`.
fn find_change_index(
    view: &SnapshotView<'_>,
    namespace: &NamespacePath,
    previous: ViewIndex,
    revision: u64,
) -> Result<u64, ReadError> {
    let own = view.content_revision(namespace)?.min(revision);
    if namespace.is_root() {
        return Ok(own);
    }
    let changes_view = |event: &AuditEvent| {
        let source = &event.resource.namespace;
        namespace.is_below(source) || (source == namespace && event.action == AuditAction::NamespaceCreated)
    };
    let inherited = newest_event(view, namespace, own.max(previous.revision), revision, changes_view)?;
    Ok(own.max(inherited).max(previous.changed))
}

/// Returns the log index of the newest matching event in the namespace's audit view, or 0 if there is none in the range.
fn newest_event(
    view: &SnapshotView<'_>,
    namespace: &NamespacePath,
    after: u64,
    up_to: u64,
    matches: impl Fn(&AuditEvent) -> bool,
) -> Result<u64, ReadError> {
    if after >= up_to {
        return Ok(0);
    }
    let end_of = |index| AuditPosition { index, seq: u32::MAX };
    let range = AuditRange {
        from: Bound::Excluded(end_of(after)),
        to: Bound::Included(end_of(up_to)),
        order: ScanOrder::NewestFirst,
        limit: 1,
        walk: usize::MAX,
    };
    let page = view.audit_events_with_inherited(namespace, range, |event| {
        if matches(event) {
            FilterAction::Keep
        } else {
            FilterAction::PassOver
        }
    })?;
    Ok(page.items.first().map_or(0, |event| event.position.index))
}
