//! Reports to the operator which live values differ from a `ConfigSet`'s, without revealing the values.

use axum::body::Body;
use confman_api::problem::Problem;
use confman_api::projection::{CompareRequest, CompareResponse};
use confman_core::unsettled::{History, Withheld};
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
        let mut history = History::new(view);
        for (key, digest) in expected {
            let live = view.get_live_version(&namespace, &key)?;
            if let Some(stack) = history.stack(&namespace, &key, &Withheld::default())? {
                response.temporary.insert(key.clone(), stack.settled.digest == digest);
            }
            if live.and_then(|live| live.digest) != digest {
                response.differing.push(key);
            }
        }
        Ok(response)
    });
    reply::json(&compared.await?)
}
