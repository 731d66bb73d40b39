//! Reads and patches a key's metadata, at `…/{key}:meta`.

use axum::body::Body;
use confman_api::config::MetaPatch;
use confman_api::problem::{Problem, ProblemType};
use confman_api::target::{self, KeyTarget};
use confman_core::access::Action;
use confman_core::digest::Digest;
use confman_core::entry::EntryMeta;
use confman_core::ids::NamespacePath;
use confman_core::outcome::Outcome;
use confman_core::proposal::{Command, Precondition, UpdateEntryMetadata};
use confman_core::state::StateView as _;
use confman_core::warning::Warning;
use confman_validate::standby_warnings_for_final;
use http::{Response, StatusCode};

use super::super::write;
use super::PREFIX;
use crate::auth::access::is_allowed;
use crate::http::App;
use crate::http::extract::body;
use crate::http::extract::context::{RequestContext, not_found, storage_problem};
use crate::http::response::reply;

/// The path suffix that addresses a key's metadata.
pub(crate) const SUFFIX: &str = target::META_SUFFIX;

/// Maximum read-modify-write attempts when concurrent requests change the same key.
const MAX_ATTEMPTS: u32 = 8;

pub fn read(app: &App, target: &KeyTarget) -> Result<Response<Body>, Problem> {
    reply::json(&load_meta(app, target)?)
}

fn load_meta(app: &App, KeyTarget { namespace, key }: &KeyTarget) -> Result<EntryMeta, Problem> {
    let entry = app.reader.state().read(|view| view.entry(namespace, key));
    let entry = entry.map_err(|error| storage_problem(&error))?;
    Ok(entry.ok_or_else(not_found)?.meta)
}

async fn final_warnings(app: &App, ctx: &RequestContext, target: &KeyTarget) -> Result<Vec<Warning>, Problem> {
    let (caller, target) = (ctx.authenticated()?.clone(), target.clone());
    app.read_blocking(move |view| {
        let may_read = |path: &NamespacePath| is_allowed(view.namespaces(), &caller, Action::ReadPublished, path);
        standby_warnings_for_final(view, &target.namespace, &target.key, &may_read)
    })
    .await
}

/// Applies a JSON merge patch (RFC 7396) to a key's metadata. Clearing `final` or a pin requires approval.
pub async fn patch(app: &App, ctx: &RequestContext, body: Body) -> Result<Response<Body>, Problem> {
    let path = target::strip_route_prefix(ctx.path(), PREFIX);
    let target = target::parse_suffixed_key(path, SUFFIX)?.ok_or_else(|| {
        let detail = "only a key's metadata can be patched: the path must end with :meta";
        Problem::new(ProblemType::InvalidPath, detail)
            .field("path")
            .limit("…/{key}:meta")
    })?;
    let incoming = write::begin(app, ctx, body, Action::Govern, &target.namespace).await?;
    let changes: MetaPatch = body::parse_request(&incoming.bytes)?;
    for _ in 0..MAX_ATTEMPTS {
        // Fields that the patch omits must keep their latest value, even if it was just written through another node.
        app.read_barrier().await?;
        let before = load_meta(app, &target)?;
        let expected = Precondition::Digest(Digest::of_canonical(&before));
        let patched = changes.clone().apply_to(before);
        let command = Command::DescribeEntry(UpdateEntryMetadata {
            actor: incoming.actor.clone(),
            namespace: target.namespace.clone(),
            key: target.key.clone(),
            meta: patched.clone(),
            expected,
            verdict: None,
        });
        match write::propose(app, incoming.clone(), command).await {
            Ok(result) if matches!(result.outcome, Outcome::EntryDescribed) => {
                return write::json_response(StatusCode::OK, &patched, result.index);
            }
            Ok(result) if patched.is_final => {
                return write::pending_response_with(result, final_warnings(app, ctx, &target).await?);
            }
            Ok(result) => return write::pending_response(result),
            Err(problem) if problem.kind() == Some(ProblemType::PreconditionFailed) => {}
            Err(problem) => return Err(problem),
        }
    }
    let detail = "concurrent updates keep changing this key's metadata; nothing was written, try again";
    Err(Problem::new(ProblemType::Conflict, detail))
}
