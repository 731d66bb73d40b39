//! Reports to the operator which live values differ from a `ConfigSet`'s, without revealing the values.

use axum::body::Body;
use confman_api::problem::Problem;
use confman_api::projection::{CompareRequest, CompareResponse};
use confman_core::state::StateView as _;
use http::Response;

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
        for (key, digest) in expected {
            let live = view.get_live_version(&namespace, &key)?;
            let expiry = if let Some(live) = &live {
                live.expiry
            } else {
                // The deletion may be temporary.
                let last = view.entry(&namespace, &key)?.map_or(0, |entry| entry.last_version);
                view.version(&namespace, &key, last)?.and_then(|last| last.expiry)
            };
            if let Some(expiry) = expiry {
                let permanent = view.version(&namespace, &key, expiry.returns_to)?;
                response
                    .temporary
                    .insert(key.clone(), permanent.and_then(|it| it.digest) == digest);
            }
            if live.and_then(|live| live.digest) != digest {
                response.differing.push(key);
            }
        }
        Ok(response)
    });
    reply::json(&compared.await?)
}
