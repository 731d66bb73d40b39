//! Tells the operator which live values differ from those of a `ConfigSet`, without revealing any.

use axum::body::Body;
use confman_api::problem::Problem;
use confman_api::projection::{CompareResponse, CompareValues};
use http::Response;

use crate::http::App;
use crate::http::extract::body;
use crate::http::extract::call::Call;
use crate::http::response::reply;

/// Compares digests, linearizable.
pub async fn compare(app: &App, call: &Call, body: Body) -> Result<Response<Body>, Problem> {
    let CompareValues { namespace, expected } = body::read_json(call, body).await?;
    app.caught_up().await?;
    let compared = app.list(move |view| {
        let mut differing = Vec::new();
        for (key, digest) in expected {
            if view.live(&namespace, &key)?.and_then(|live| live.digest) != digest {
                differing.push(key);
            }
        }
        Ok(CompareResponse { differing })
    });
    reply::json(&compared.await?)
}
