//! Runs one page of a query that spans a subtree: on a blocking thread, within the caller's roles, for a limited time.

use std::time::{Duration, Instant};

use axum::body::Body;
use confman_api::listing::Page;
use confman_api::problem::Problem;
use confman_api::{cursor, target};
use confman_core::access::Action;
use confman_core::ids::NamespacePath;
use confman_store::SnapshotView;
use http::Response;
use serde::Serialize;

use super::audit::values::LoadError;
use crate::auth::access::is_allowed;
use crate::auth::caller::AuthenticatedCaller;
use crate::auth::subtree::ReadableSubtree;
use crate::http::App;
use crate::http::extract::context::{RequestContext, not_found, storage_problem};
use crate::http::extract::cursor::query_fingerprint;
use crate::http::response::{listing, reply};
use crate::validate::Validator;

/// A limit on time rather than rows, because the cost of a row depends on its size, its history and the schemas.
const PAGE_TIME: Duration = Duration::from_millis(600);

/// The items of a page, and the position at which the next one starts.
pub(super) type ScanResult<T> = Result<(Vec<T>, Option<String>), LoadError>;

pub(super) struct Scan<'a, 'r> {
    pub(super) view: &'a SnapshotView<'r>,
    pub(super) validator: &'a Validator,
    pub(super) caller: AuthenticatedCaller,
    pub(super) path: NamespacePath,
    pub(super) subtree: ReadableSubtree,
    pub(super) limit: usize,
    started: Instant,
}

impl Scan<'_, '_> {
    pub(super) fn may_read(&self, path: &NamespacePath) -> bool {
        is_allowed(self.view.namespaces(), &self.caller, Action::ReadPublished, path)
    }

    /// Check this only after making progress, so that a client that follows the cursors always finishes.
    pub(super) fn is_out_of_time(&self) -> bool {
        self.started.elapsed() >= PAGE_TIME
    }
}

pub(super) async fn respond<T: Serialize>(
    app: &App,
    ctx: &RequestContext,
    read_page: impl FnOnce(&Scan<'_, '_>) -> ScanResult<T> + Send + 'static,
) -> Result<Response<Body>, Problem> {
    let path = target::parse_namespace(target::strip_route_prefix(ctx.path(), ctx.route.prefix()))?;
    let (limit, caller) = (ctx.page_limit()?, ctx.authenticated()?.clone());
    let reads_any = || app.allows_anywhere(&caller, Action::ReadPublished, &path);
    let read_point = app.wait_for_consistency(ctx, |_| reads_any()).await?;
    // Refuse on the request's own task, where the access log learns of it.
    if !reads_any() {
        return Err(not_found());
    }
    let (validator, fingerprint) = (app.validator.clone(), query_fingerprint(ctx));
    let serialize = move |view: &SnapshotView<'_>| {
        let scan = Scan {
            started: Instant::now(),
            subtree: ReadableSubtree::find(view, &caller, &path).ok_or_else(not_found)?,
            validator: &validator,
            view,
            caller,
            path,
            limit,
        };
        let (items, next) = read_page(&scan).map_err(|error| storage_problem(&error))?;
        let next = next.map(|position| cursor::encode(&fingerprint, &position));
        reply::to_json(&Page::new(items, limit, next))
    };
    let json = app.read_blocking(move |view| Ok(serialize(view))).await??;
    let mut response = listing::respond_with_json(ctx.headers(), json).await?;
    reply::set_freshness_headers(&mut response, read_point);
    Ok(response)
}
