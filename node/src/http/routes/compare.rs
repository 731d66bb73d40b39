//! Reports to the operator which live values differ from a `ConfigSet`'s, without revealing the values, and which keys
//! each set manages.

use axum::body::Body;
use confman_api::internal::Items;
use confman_api::problem::Problem;
use confman_api::projection::{CompareRequest, CompareResponse, LastWrite};
use confman_core::entry::Version;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::proposal::Command;
use confman_core::state::StateView as _;
use confman_core::unsettled::{History, Withheld};
use confman_store::{ReadError, SnapshotView};
use http::Response;

use super::{internal, projection};
use crate::http::App;
use crate::http::extract::body;
use crate::http::extract::context::RequestContext;
use crate::http::response::reply;

const MAX_VERSIONS_SEARCHED: usize = 32;

/// Compares the expected digests with the live ones, in a linearizable read.
///
/// For a key with a temporary value, the response also says whether the key returns to the expected value afterwards.
/// For any other key that differs, it says when that was last written.
pub(crate) async fn compare(app: &App, ctx: &RequestContext, body: Body) -> Result<Response<Body>, Problem> {
    let CompareRequest { namespace, expected } = body::read_json(ctx, body).await?;
    app.read_barrier().await?;
    let compared = app.read_blocking(move |view| {
        let mut response = CompareResponse::default();
        let mut history = History::new(view);
        for (key, digest) in expected {
            // No rollout is passed in, so a key has a stack only while it has a temporary change. `settled` is the
            // permanent value that returns when that ends.
            if let Some(stack) = history.stack(&namespace, &key, &Withheld::default())? {
                response.temporary.insert(key.clone(), stack.settled.digest == digest);
            }
            let live = view.live_head(&namespace, &key)?;
            if live.and_then(|live| live.digest) == digest {
                continue;
            }
            if live.is_none() {
                response.absent.insert(key.clone());
            }
            if !response.temporary.contains_key(&key)
                && let Some(write) = find_last_write(view, &namespace, &key, digest.is_none())?
            {
                response.last_writes.insert(key.clone(), write);
            }
            response.differing.push(key);
        }
        Ok(response)
    });
    reply::json(&compared.await?)
}

/// Says when `key` was last written, and by which request unless that was an undo or expiry. If the key should be
/// absent, also says when it was deleted before that write.
fn find_last_write(
    view: &SnapshotView<'_>,
    namespace: &NamespacePath,
    key: &ConfigKey,
    should_be_absent: bool,
) -> Result<Option<LastWrite>, ReadError> {
    let number = view.entry(namespace, key)?.map_or(0, |entry| entry.last_version);
    let Some(last) = view.version(namespace, key, number)? else {
        return Ok(None);
    };
    let time_of = |version: &Version| view.corrected_time(version.position.index, version.published_at);
    let deletion = should_be_absent
        .then(|| find_deletion(view, &last))
        .transpose()?
        .flatten();
    Ok(Some(LastWrite {
        at: time_of(&last)?,
        deleted_at: deletion.as_ref().map(time_of).transpose()?,
        request_id: last.request_id.filter(|_| last.restores.is_none()),
    }))
}

/// Finds the newest deletion before `last`, passing over those that were undone or have expired.
fn find_deletion(view: &SnapshotView<'_>, last: &Version) -> Result<Option<Version>, ReadError> {
    // An undo or expiry names the version that it restores. Going there skips the versions that it took back.
    let earlier = |version: &Version| version.restores.unwrap_or(version.number.saturating_sub(1));
    let mut number = earlier(last);
    for _ in 0..MAX_VERSIONS_SEARCHED {
        match view.version(&last.namespace, &last.key, number)? {
            Some(version) if version.digest.is_some() => number = earlier(&version),
            deletion => return Ok(deletion),
        }
    }
    Ok(None)
}

pub(in crate::http) async fn list_managed_keys(app: &App, ctx: &RequestContext) -> Result<Response<Body>, Problem> {
    let namespace = projection::namespace_parameter(ctx)?;
    app.read_barrier().await?;
    let items = app
        .read_blocking(move |view| view.list_managed_keys(&namespace))
        .await?;
    reply::json(&Items { items })
}

pub(in crate::http) async fn record_managed_keys(
    app: &App,
    ctx: &RequestContext,
    body: Body,
) -> Result<Response<Body>, Problem> {
    let origin = ctx.write_origin()?;
    let command = Command::RecordManagedKeys(body::read_json(ctx, body).await?);
    internal::propose(app, command, origin).await
}
