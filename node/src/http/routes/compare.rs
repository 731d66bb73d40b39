//! Reports to the operator which live values differ from a `ConfigSet`'s, without revealing the values, and which keys
//! each set manages.

use axum::body::Body;
use confman_api::internal::Items;
use confman_api::problem::Problem;
use confman_api::projection::{CompareRequest, CompareResponse, LastWrite};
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

/// Compares the expected digests with the live ones, in a linearizable read.
pub async fn compare(app: &App, ctx: &RequestContext, body: Body) -> Result<Response<Body>, Problem> {
    let CompareRequest { namespace, expected } = body::read_json(ctx, body).await?;
    app.read_barrier().await?;
    let compared = app.read_blocking(move |view| {
        let mut response = CompareResponse::default();
        let mut history = History::new(view);
        for (key, digest) in expected {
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
                && let Some(write) = find_last_write(view, &namespace, &key)?
            {
                response.last_writes.insert(key.clone(), write);
            }
            response.differing.push(key);
        }
        Ok(response)
    });
    reply::json(&compared.await?)
}

fn find_last_write(
    view: &SnapshotView<'_>,
    namespace: &NamespacePath,
    key: &ConfigKey,
) -> Result<Option<LastWrite>, ReadError> {
    let number = view.entry(namespace, key)?.map_or(0, |entry| entry.last_version);
    let Some(version) = view.version(namespace, key, number)? else {
        return Ok(None);
    };
    Ok(Some(LastWrite {
        at: view.corrected_time(version.position.index, version.published_at)?,
        request_id: version.request_id.filter(|_| version.restores.is_none()),
    }))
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
