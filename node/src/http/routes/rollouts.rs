//! Shows a namespace's rollout or watch, and lets reviewers promote, abort or retry its changes.
//!
//! A response combines three sources. The replicated state has the unfinished changes and their stage. The nodes'
//! reader logs tell which applications have fetched them. The operator's observation has the pods and metric checks.
//! The last two are only in the memory of each node, so they are collected from all nodes for each response.

mod overrides;
mod readers;
mod stages;
mod view;

use std::sync::Arc;
use std::time::Instant;

use axum::body::Body;
use confman_api::problem::{Problem, ProblemType};
use confman_api::reading::Consistency;
use confman_api::rollout::{RolloutAction, RolloutDecisionBody, RolloutObservation, RolloutView};
use confman_api::{limits, target};
use confman_core::access::Action;
use confman_core::ids::NamespacePath;
use confman_core::outcome::Outcome;
use confman_core::proposal::{Command, DecideRollout, RolloutDecision};
use confman_core::rollout::governing_rollout;
use http::{Response, StatusCode};

use self::view::Audience;
use super::actions::{action_finder, carriers_after_taking_back};
use super::dry_run;
use super::projection::namespace_parameter;
use super::watch::check_readable;
use super::write;
use crate::auth::access::{is_allowed, iter_ancestry};
use crate::http::extract::body;
use crate::http::extract::context::{Caller, RequestContext, missing_credential};
use crate::http::response::reply;
use crate::http::{App, run_blocking};
use crate::readers::{ReaderRecord, without_people};

const PREFIX: &str = "/api/v1/rollouts";

fn no_rollout(path: &NamespacePath) -> Problem {
    let detail = format!("{path} has no rollout; set spec.rollout of its ConfigNamespace");
    Problem::new(ProblemType::NotFound, detail)
}

/// Shows the namespace's own rollout or watch, or else the rollout of the nearest ancestor that applies to its readers.
pub(in crate::http) async fn read(app: &App, ctx: &RequestContext) -> Result<Response<Body>, Problem> {
    // Anonymous access covers values, not the names of a cluster's pods.
    let Caller::Known(caller, _) = &ctx.caller else {
        return Err(missing_credential());
    };
    let path = target::parse_namespace(target::strip_route_prefix(ctx.path(), PREFIX))?;
    check_readable(app, ctx, &path).await?;
    let namespaces = app.reader.state().namespaces();
    let owner = match namespaces.get(&path).filter(|own| own.rollout_or_watch().is_some()) {
        Some(own) => Arc::as_ref(own),
        None => {
            governing_rollout(iter_ancestry(&namespaces, &path))
                .ok_or_else(|| no_rollout(&path))?
                .0
        }
    };
    if !is_allowed(&namespaces, caller, Action::ReadPublished, &owner.path) {
        let detail = format!(
            "the rollout of an ancestor applies to {path}; a viewer of {} can see it",
            owner.path
        );
        return Err(Problem::new(ProblemType::NotFound, detail));
    }
    let mut response = reply::json(&public_view(app, ctx, &owner.path).await?)?;
    reply::set_no_store(&mut response);
    Ok(response)
}

/// Promotes, retries or aborts, and responds with the rollout afterwards. `decided` lists the changes concerned.
pub(in crate::http) async fn decide(app: &App, ctx: &RequestContext, body: Body) -> Result<Response<Body>, Problem> {
    let path = target::parse_namespace(target::strip_route_prefix(ctx.path(), PREFIX))?;
    let incoming = write::begin(app, ctx, body, Action::Publish, &path).await?;
    body::expect_json(ctx.headers())?;
    let given: RolloutDecisionBody = body::parse_request(&incoming.bytes)?;
    let decision = match given.action {
        RolloutAction::Promote | RolloutAction::Retry => RolloutDecision::Promote {
            is_full: given.full,
            is_retry: given.retry || given.action == RolloutAction::Retry,
        },
        RolloutAction::Abort if given.full || given.retry => {
            return Err(Problem::new(ProblemType::InvalidBody, "full and retry are for promote").field("action"));
        }
        RolloutAction::Abort => RolloutDecision::Abort,
    };
    let command = Command::DecideRollout(DecideRollout {
        actor: incoming.actor.clone(),
        namespace: path.clone(),
        decision,
        revision: given.revision,
        comment: given.comment,
        request_id: given.request,
        batch: None,
    });
    if let Some(response) = dry_run::intercept(app, ctx, &incoming, &path, &command, &[]).await? {
        return Ok(response);
    }
    let result = write::propose(app, incoming, command).await?;
    // The decision has taken effect, so ignore a failure to catch up and show the local state.
    let _ = app.reader.wait_for(Consistency::AtLeast(result.index)).await;
    let mut view = public_view(app, ctx, &path).await?;
    if let Outcome::RolloutMoved { decided, .. } = result.outcome {
        view.decided = decided;
    }
    if decision == RolloutDecision::Abort {
        view.carriers = carriers_after_taking_back(app, ctx, view.decided.clone()).await;
    }
    write::json_response(StatusCode::OK, &view, result.index)
}

/// Returns what the operator needs to move the namespace's own rollout, or null if there is none.
pub(in crate::http) async fn read_for_operator(app: &App, ctx: &RequestContext) -> Result<Response<Body>, Problem> {
    let path = namespace_parameter(ctx)?;
    let mut readers = fetch_readers(app, &path).await;
    // No rollout applies to an exempt reader, such as a tool that asks for the published values.
    readers.retain(|reader| !reader.is_exempt);
    app.read_barrier().await?;
    let state = app.read_blocking(move |view| view::load(view, &path, readers, Audience::Operator));
    reply::json(&state.await?)
}

/// Keeps what the operator has seen of a rollout in this node's memory.
pub(in crate::http) async fn observe(app: &App, ctx: &RequestContext, body: Body) -> Result<Response<Body>, Problem> {
    let path = namespace_parameter(ctx)?;
    let observation: RolloutObservation = body::read_json(ctx, body).await?;
    let log = Arc::clone(&app.reporter.observations);
    run_blocking(move || log.record(path, observation, Instant::now())).await?;
    reply::json(&())
}

/// Builds the view of the rollout of `path` for a person, with the actions that they can take.
async fn public_view(app: &App, ctx: &RequestContext, path: &NamespacePath) -> Result<RolloutView, Problem> {
    // Only a few of these views are built at once, since each holds a copy of every node's reader log.
    let _permit = ctx
        .long_wait_without_slot(async { Ok(app.reader_lists.acquire().await) })
        .await?;
    let fetches = futures::future::join(fetch_readers(app, path), app.reporter.fetch_observation(path));
    let (mut records, observed) = Box::pin(fetches).await;
    let owner = path.clone();
    let caller = ctx.authenticated()?.clone();
    let latest = observed.as_ref().map(|observed| observed.latest.clone());
    let state = app.read_blocking(move |view| {
        if let Some(observed) = &observed {
            // This drops the readers whose pods are gone, and names those that are known only by their address.
            readers::match_with_pods(&mut records, observed);
        }
        let mut loaded = view::load(view, &owner, records, Audience::Public)?;
        if let Some(rollout) = &mut loaded {
            // This adds a message to each running change that a descendant's temporary value keeps from being tested.
            overrides::explain(view, &caller, &mut rollout.view)?;
            // A descendant's change can join this rollout, although the descendant has roles of its own.
            for change in rollout.view.changes.iter_mut().chain(&mut rollout.view.covered) {
                let may_read = is_allowed(view.namespaces(), &caller, Action::ReadPublished, &change.namespace);
                if change.namespace.is_below(&owner) && !may_read {
                    change.keys.clear();
                }
            }
        }
        Ok(loaded)
    });
    let mut view = state.await?.ok_or_else(|| no_rollout(path))?.view;
    // `unstaged` names those who get a change at once, without stages. If some projections have stages, only the
    // operator knows which others have none, so add those from its report.
    if !view.unstaged.iter().any(|name| name == view::ALL_CONFIG_MAPS) {
        let names = latest.iter().flat_map(|latest| &latest.unstaged_config_maps);
        view.unstaged
            .extend(names.map(|name| format!("the users of ConfigMap {name}")));
    }
    view.observed = latest;
    let finder = action_finder(app, ctx)?;
    let owner = path.clone();
    view.actions = app
        .read_blocking(move |state| finder.for_rollout(state, &owner))
        .await?;
    view.readers.truncate(limits::PAGE_SIZE.value);
    Ok(view)
}

async fn fetch_readers(app: &App, path: &NamespacePath) -> Vec<ReaderRecord> {
    let reports = app.reporter.fetch_readers(path).await;
    without_people(reports)
}
