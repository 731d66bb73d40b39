//! Lists the drafts of a namespace.

use std::collections::BTreeMap;

use axum::body::Body;
use confman_api::draft::DraftView;
use confman_api::limits;
use confman_api::listing::Page;
use confman_api::problem::Problem;
use confman_core::entry::Draft;
use confman_core::ids::{ConfigKey, NamespacePath, RequestId};
use confman_core::value::ConfigValue;
use confman_store::{PageBudget, ReadError, RequestRange, SnapshotView};
use http::Response;

use super::draft_view;
use crate::http::App;
use crate::http::extract::context::RequestContext;
use crate::http::extract::cursor;
use crate::http::response::listing;
use crate::raft::read::ReadPoint;

/// Responds with one page of the drafts in `namespace`. The caller must already be authorized.
pub(super) async fn list(
    app: &App,
    ctx: &RequestContext,
    namespace: &NamespacePath,
    read_point: ReadPoint,
) -> Result<Response<Body>, Problem> {
    let limit = ctx.page_limit()?;
    let after = cursor::decode_key(ctx)?;
    let namespace = namespace.clone();
    let page = app.read_values(move |gate| {
        let page = gate.view.list_drafts(&namespace, after.as_ref(), limit)?;
        let mut submitted = find_open_requests(gate.view, &namespace, &page.items)?;
        let items = page.items.into_iter().map(|draft| DraftView {
            submitted_in: submitted.remove(&draft.key),
            ..draft_view(gate, draft)
        });
        Ok((items.collect::<Vec<_>>(), page.next))
    });
    let (items, next) = page.await?;
    let page = Page::new(items, limit, next.map(|key| cursor::encode(ctx, key.as_str())));
    listing::respond(ctx.headers(), read_point, page).await
}

/// Returns, by key, the newest open request that makes the same change as the draft. The scan is bounded.
fn find_open_requests(
    view: &SnapshotView<'_>,
    namespace: &NamespacePath,
    drafts: &[Draft],
) -> Result<BTreeMap<ConfigKey, RequestId>, ReadError> {
    let mut found = BTreeMap::new();
    if drafts.is_empty() {
        return Ok(found);
    }
    let drafts: BTreeMap<&ConfigKey, &Draft> = drafts.iter().map(|draft| (&draft.key, draft)).collect();
    let range = RequestRange {
        below: namespace,
        only_open: true,
        before: None,
    };
    let mut budget = PageBudget::for_items(limits::REQUESTS_SCANNED.value);
    view.list_requests_in_subtree(range, usize::MAX, &mut budget, |request| {
        for change in request.changes().filter(|_| request.namespace == *namespace) {
            // A draft that was rebased on a newer version is a new change, even with the same value.
            let is_same = |draft: &&Draft| {
                draft.proposes(change.value.map(ConfigValue::digest))
                    && draft.expected_version <= Some(change.base_version)
            };
            if drafts.get(change.key).is_some_and(is_same) {
                found.entry(change.key.clone()).or_insert_with(|| request.id.clone());
            }
        }
        None::<()>
    })?;
    Ok(found)
}
