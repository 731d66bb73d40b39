//! The handlers for publish requests, and the request views that they share.
//!
//! A request's view is built in up to three steps. `request_view` converts the stored record. `view_with_review` adds
//! the diff, the approvals and the warnings. `with_delivery` adds how far the change has reached applications, and the
//! actions that the caller can take.
//!
//! A request changes either values, and then has a `spec()`, or governance.

mod activation;
mod attention;
pub(crate) mod decide;
pub(crate) mod list;
pub(crate) mod open;
pub(in crate::http) mod revisions;
pub(super) mod unreviewed;

use std::sync::Arc;

use axum::body::Body;
use confman_api::approval_status::PullRequestsView;
use confman_api::delivery::DeliveryView;
use confman_api::problem::{Problem, ProblemType};
use confman_api::publish_request::PublishRequestView;
use confman_api::reading::Consistency;
use confman_api::{limits, target};
use confman_core::access::Action;
use confman_core::cluster::ClusterRecord;
use confman_core::ids::{NamespacePath, RequestId};
use confman_core::namespace::{effective_workflow, iter_lineage};
use confman_core::publish_request::{GovernanceChange, PublishRequest, RequestState};
use confman_core::reviewers::{assess_approval, current_evidence};
use confman_core::state::StateView as _;
use confman_store::SnapshotView;
use confman_views::actions::ActionFinder;
use confman_views::page_history::PageHistory;
use confman_views::permissions::Permissions;
use confman_views::request_names::ReadableNames;
use confman_views::review::{self, conflicts, denials, impact, lost_roles, unreached};
use confman_views::{carriers, delivery, reverted};
use http::Response;

use super::actions::action_finder;
use super::write::{self, IncomingWrite};
use crate::auth::access::{Namespaces, is_allowed, lineage, may_read_request};
use crate::auth::caller::AuthenticatedCaller;
use crate::http::App;
use crate::http::extract::context::{RequestContext, not_found, storage_problem};
use crate::http::response::reply;
use crate::raft::read::ReadPoint;
use crate::time::now;
use crate::validate::MaskedRequest;

const PREFIX: &str = "/api/v1/publish-requests/";

/// Returns the request ID in the path, and what follows it.
pub(super) fn parse_path(ctx: &RequestContext) -> Result<(RequestId, &str), Problem> {
    let rest = ctx.path().strip_prefix(PREFIX).unwrap_or("");
    let (id, action) = rest.split_once('/').unwrap_or((rest, ""));
    Ok((target::parse_request_id(id)?, action))
}

/// Begins a write to the request in the path, which the caller must be able to read. The state machine authorizes the
/// write itself: a requester needs no other role to withdraw.
pub(super) async fn begin_write(
    app: &App,
    ctx: &RequestContext,
    body: Body,
) -> Result<(Arc<PublishRequest>, IncomingWrite), Problem> {
    let (request, caller) = (find_for_write(app, &parse_path(ctx)?.0).await?, ctx.authenticated()?);
    let check = |_: &Namespaces| {
        let is_readable = app.reader.state().read(|view| may_read_request(view, caller, &request));
        is_readable.then_some(()).ok_or_else(not_found)
    };
    let incoming = write::begin_if(app, ctx, body, check).await?;
    Ok((request, incoming))
}

/// Loads a request. If it is not found, catches up with the leader and retries, in case it was just opened through
/// another node.
pub(super) async fn find_for_write(app: &App, id: &RequestId) -> Result<Arc<PublishRequest>, Problem> {
    let state = app.reader.state();
    if let Some(request) = state.get_shared_request(id).map_err(|error| storage_problem(&error))? {
        return Ok(request);
    }
    app.read_barrier().await?;
    let request = state.get_shared_request(id).map_err(|error| storage_problem(&error))?;
    request.ok_or_else(not_found)
}

/// The state machine would reject a long comment too, but only after a viewer's megabytes have reached the log.
pub(super) fn check_comment_length(comment: &str) -> Result<(), Problem> {
    let (bytes, limit) = (comment.len(), limits::COMMENT.value);
    if bytes <= limit {
        return Ok(());
    }
    let detail = format!("the comment has {bytes} bytes, the limit is {limit}");
    let problem = Problem::new(ProblemType::InvalidBody, detail);
    Err(problem.field("comment").limit(limits::COMMENT.format_value()))
}

/// Loads the request in the path at the requested consistency, if the caller may read it.
pub(super) async fn find_for_read(app: &App, ctx: &RequestContext) -> Result<(PublishRequest, ReadPoint), Problem> {
    let (id, _) = parse_path(ctx)?;
    let (state, actor) = (app.reader.state(), ctx.authenticated()?);
    let may_read = |request: &PublishRequest| state.read(|view| may_read_request(view, actor, request));
    let is_visible = |_: &Namespaces| {
        let request = state.get_request(&id).ok().flatten();
        request.is_some_and(|request| may_read(&request))
    };
    let read_point = app.wait_for_consistency(ctx, is_visible).await?;
    let request = state.get_request(&id).map_err(|error| storage_problem(&error))?;
    let request = request.filter(may_read);
    Ok((request.ok_or_else(not_found)?, read_point))
}

/// Returns one request with its review details, and with the reason for each decision that the caller may not make.
pub(crate) async fn read(app: &App, ctx: &RequestContext) -> Result<Response<Body>, Problem> {
    let (request, read_point) = find_for_read(app, ctx).await?;
    let actor = ctx.authenticated()?;
    let is_kubernetes_login = ctx.has_kubernetes_login();
    let (caller, position) = (actor.clone(), app.validator.applied_position());
    // No decision is possible on a closed request that cannot be undone, so there are no refusals to explain.
    let (request, refusals) = if request.state.is_final() && !request.options.allows_undo() {
        (request, None)
    } else {
        app.read_blocking(move |view| {
            let mut refusals =
                denials::compute_for_caller(view, position, &request, &caller.login, is_kubernetes_login, now())?;
            for refusal in [&mut refusals.approve, &mut refusals.publish, &mut refusals.undo]
                .into_iter()
                .flatten()
            {
                // The message may mention other requests by ID. This adds the names that the caller may read.
                ReadableNames::new(view, Some(&caller)).add_to(&mut refusal.message);
            }
            Ok((request, Some(refusals)))
        })
        .await?
    };
    let state = request.state;
    let mut view = view_with_review(app, request, Some(actor)).await?;
    // The request may have been decided since the denials were computed.
    let is_current = !view.state.is_final() || view.state == state;
    if is_current && let Some(review) = &mut view.review {
        review.refusals = refusals;
        denials::refuse_if_outdated(review);
    }
    let view = Box::pin(with_delivery(app, action_finder(app, ctx)?, view)).await?;
    reply::json_with_freshness(read_point, &view)
}

/// Adds where the change is, and what the caller can do with it.
async fn with_delivery(
    app: &App,
    finder: ActionFinder,
    mut shown: PublishRequestView,
) -> Result<PublishRequestView, Problem> {
    let completed = app.read_values(move |gate| {
        let view = gate.view;
        // A request that has been decided meanwhile would contradict the rest of the response.
        let Some(request) = view.request(&shown.id)?.filter(|request| request.state == shown.state) else {
            return Ok(shown);
        };
        shown.delivery = delivery::of_request(&mut PageHistory::new(view), finder.caller(), &request)?;
        if let Some(found) = &mut shown.delivery {
            found.carriers = carriers::find(view, &finder, &request)?;
            found.steps = delivery::steps::find(view, finder.caller(), &request)?;
        }
        // For a standby change or its activation, these are the namespaces that do not get its values.
        shown.unreached = unreached::find(gate, finder.caller(), &request)?;
        shown.actions = finder.for_request(view, &request)?;
        if let Some(review) = &shown.review {
            shown.actions.extend(finder.for_review(&request, review));
        }
        Ok(shown)
    });
    let mut shown = completed.await?;
    if let Some(found) = &mut shown.delivery {
        count_pods(app, found).await;
    }
    Ok(shown)
}

/// Adds how many pods have a change that is in a stage. It asks the other nodes, so listings go without it.
async fn count_pods(app: &App, delivery: &mut DeliveryView) {
    let Some(path) = delivery.rollout.as_ref().filter(|_| delivery.stage.is_some()) else {
        return;
    };
    let Some(observed) = Box::pin(app.reporter.fetch_observation(path)).await else {
        return;
    };
    let owner = app.reader.state().namespace(path);
    let revision = owner.and_then(|owner| owner.rollout_or_watch().map(|rollout| rollout.revision));
    if revision == Some(observed.latest.revision) {
        let workloads = &observed.latest.workloads;
        delivery.updated = workloads
            .iter()
            .map(|workload| workload.updated)
            .reduce(u32::saturating_add);
        delivery.desired = workloads
            .iter()
            .map(|workload| workload.desired)
            .reduce(u32::saturating_add);
    }
}

/// Builds a request's view with its review details. The view names other namespaces only if `caller` may read them.
///
/// `caller` is `None` for the operator, which shows the result to everyone who can read the Kubernetes object. It gets
/// neither the conflicts nor the impact on descendants, but is told whether a reason or comment has been erased.
pub(super) async fn view_with_review(
    app: &App,
    loaded: PublishRequest,
    caller: Option<&AuthenticatedCaller>,
) -> Result<PublishRequestView, Problem> {
    let (caller, validator) = (caller.cloned(), app.validator.clone());
    let (review, warnings, request) = app
        .read_values(move |gate| {
            let view = gate.view;
            // Reload the request, so that it comes from the same snapshot as the rest of the view.
            let request = view.request(&loaded.id)?.unwrap_or(loaded);
            let request = gate.marked_keys(&request.namespace).mask_request(request);
            let may_read = |path: &NamespacePath| may_read(view, caller.as_ref(), path);
            let names = ReadableNames::new(view, caller.as_ref().map(|it| it as &dyn Permissions));

            if request.state.is_final() {
                let mut review = review::review_view(gate, &request, None, &may_read, &names, now())?;
                if caller.is_some() && request.state == RequestState::Superseded {
                    review.conflicts = conflicts::find(gate, &request, &[])?;
                }
                if caller.is_none() {
                    review.reason_erased = Some(request.has_erased_reason(view)?);
                    review.comment_erased = Some(request.has_erased_comment(view)?);
                }
                return Ok((review, Vec::new(), request));
            }

            // The request is open, so its review depends on the effect that it would have now.
            let mut current = PublishRequest::clone(&request);
            let (lineage, cluster) = (lineage(view.namespaces(), &request.namespace), view.cluster()?);
            let effect = request.compute_effect(view, &lineage)?;
            if let Some((effect, cluster)) = effect.as_ref().zip(cluster.as_ref()) {
                // Affected descendants may now need more approvals than at submission. Only the copy is raised.
                current.raise_requirements(effect, cluster);
            }
            current.raise_subtree_requirements(view)?;

            let mut review = review::review_view(gate, &current, effect.as_ref(), &may_read, &names, now())?;
            if let Some((caller, cluster)) = caller.as_ref().zip(cluster) {
                // Tell the caller what their approval would do. That of an outdated request would only close it.
                let freezes = current.freezes_to_pass(&lineage, effect.as_ref(), &cluster, now());
                let mut own = assess_approval(&current, &lineage, &cluster.identity, &caller.login, &freezes);
                own.would_count &= review.outdated.is_none();
                review.own_approval = Some(own.into());
            }
            if caller.is_some() && review.outdated.is_some() {
                review.conflicts = conflicts::find(gate, &request, &review.outdated_keys)?;
            }

            let mut warnings = validator.warnings_with_names(view, &current, effect.as_ref(), &may_read, &names)?;
            // Warn of what a revert leaves of the request that it takes back.
            if let Some(id) = &review.reverts {
                reverted::add_warnings(
                    &mut warnings,
                    reverted::leftovers(gate, &current, id, &may_read, &names)?,
                );
            }

            warnings.extend(lost_roles::warning(
                &request,
                &lineage,
                view.cluster()?.as_deref(),
                now(),
            ));

            if let Some(effect) = &effect {
                review.rollouts = impact::rollouts(view.namespaces(), effect, &may_read);
                review.impact = caller.is_some().then(|| impact::impact_view(effect, &may_read));
                let indirect = impact::indirect_changes(gate, &request, effect, &may_read)?;
                review.effective.extend(indirect);
            }

            Ok((review, warnings, request))
        })
        .await?;

    let lineage = lineage(&app.reader.state().namespaces(), &request.namespace);
    // A request from an earlier, deleted namespace at the same path cannot be undone, so it shows no deadline.
    let is_recreated = lineage
        .first()
        .is_some_and(|namespace| request.predates_namespace(namespace));
    let longest = effective_workflow(iter_lineage(&lineage)).effective_max_undo_window();
    let cluster = app.reader.state().cluster();
    let undo_until = cluster
        .as_ref()
        .and_then(|it| it.time_resets.undo_deadline(&request, longest));

    let uses_pull_requests = uses_pull_requests(app, &request.namespace);
    // The evidence is what the leader's last check of pull requests has found. A pending request shows only a result
    // that is still valid under the current settings. Without one it shows "checking", or nothing if the namespace does
    // not use pull requests.
    let is_outdated = |cluster: &ClusterRecord| {
        request.evidence().is_some() && current_evidence(&request, &lineage, &cluster.identity).is_none()
    };
    let lacks_result = request.state == RequestState::PendingReview
        && request.spec().is_some()
        && (!uses_pull_requests || request.pull_request_check.is_none() || cluster.as_deref().is_some_and(is_outdated));

    let open_change = request.settings_change().filter(|_| !request.state.is_final());
    let settings = open_change
        .zip(lineage.first())
        .map(|(change, own)| change.applied_to(&own.settings).into_owned());
    let temporary = activation::load_temporary_view(app, &request).await?;

    let mut view = request_view(request)?;
    view.temporary = temporary;
    if let (Some(GovernanceChange::Settings(change)), Some(settings)) = (&mut view.governance, settings) {
        // Other settings may have changed since the request was made.
        change.settings = settings;
    }
    if lacks_result {
        view.pull_requests = uses_pull_requests.then_some(PullRequestsView::CHECKING);
    }

    Ok(PublishRequestView {
        undo_until: undo_until.filter(|_| !is_recreated),
        review: Some(review),
        warnings,
        ..view
    })
}

fn uses_pull_requests(app: &App, path: &NamespacePath) -> bool {
    let namespace = app.reader.state().namespace(path);
    namespace.is_some_and(|namespace| namespace.settings.governance.review_rules.pull_requests.is_some())
}

/// Builds the response view of `request` after the write at log `index` created or changed it. Includes warnings if the
/// request is still open, and the review details if its number of approvals does not tell what it needs.
pub(super) async fn view_after_write(
    app: &App,
    ctx: &RequestContext,
    request: PublishRequest,
    index: u64,
) -> Result<PublishRequestView, Problem> {
    let mask = async |request: PublishRequest| {
        let marked = app.validator.marked_keys(&request.namespace).await;
        marked.mask_request(request)
    };

    // With as many approvals as it asked for, only the review details tell who is still missing.
    let is_short_despite_count = request.state == RequestState::PendingReview
        && request.required_approvals > 0
        && request.approvers().count() >= usize::from(request.required_approvals);
    if is_short_despite_count && app.reader.wait_for(Consistency::AtLeast(index)).await.is_ok() {
        return Box::pin(view_with_review(app, request, Some(ctx.authenticated()?))).await;
    }

    // A change that is published already, and a governance request, get the plain view.
    if (request.state == RequestState::Published && request.undone.is_none()) || request.spec().is_none() {
        return request_view(mask(request).await);
    }

    // The write has succeeded, so ignore a failure to catch up and compute the warnings from the local state.
    let is_caught_up = !request.state.is_final() && app.reader.wait_for(Consistency::AtLeast(index)).await.is_ok();
    let is_revert = request.spec().is_some_and(|spec| spec.reverts.is_some());
    // A revert needs the warnings about what it leaves in place. With further requirements or pull requests, the number
    // of approvals does not tell what is missing.
    if is_caught_up && (is_revert || !request.requirements.is_empty() || uses_pull_requests(app, &request.namespace)) {
        // Boxed, so that the common case keeps a small future.
        return Box::pin(view_with_review(app, request, Some(ctx.authenticated()?))).await;
    }

    let caller = ctx.authenticated()?;
    let request = mask(request).await;
    // `cheap_warnings` returns `None` if the work is too much for an async worker. It then moves to a blocking thread.
    let inline = app.reader.state().read(|view| {
        let may_read = |path: &NamespacePath| may_read(view, Some(caller), path);
        app.validator.cheap_warnings(view, &request, &may_read)
    });
    // The simplest requests concern no other request, so their warnings need no names.
    let (warnings, request) = if let Some(warnings) = inline.map_err(|error| storage_problem(&error))? {
        (warnings, request)
    } else if request.state.is_final() {
        (Vec::new(), request)
    } else {
        let caller = caller.clone();
        let validator = app.validator.clone();
        Box::pin(app.read_blocking(move |view| {
            let may_read = |path: &NamespacePath| may_read(view, Some(&caller), path);
            let names = ReadableNames::new(view, Some(&caller));
            let effect = request.compute_effect(view, &lineage(view.namespaces(), &request.namespace))?;
            let warnings = validator.warnings_with_names(view, &request, effect.as_ref(), &may_read, &names)?;
            Ok((warnings, request))
        }))
        .await?
    };

    Ok(PublishRequestView {
        warnings,
        ..request_view(request)?
    })
}

/// Returns `true` if `caller` may read `path`. `None` stands for the operator and yields `false`, because the operator
/// shows the response to anyone who can read the Kubernetes object.
fn may_read(view: &SnapshotView<'_>, caller: Option<&AuthenticatedCaller>, path: &NamespacePath) -> bool {
    caller.is_some_and(|caller| is_allowed(view.namespaces(), caller, Action::ReadPublished, path))
}

/// Converts a request to its API view, without the review details.
fn request_view(request: MaskedRequest) -> Result<PublishRequestView, Problem> {
    let corrupt = || Problem::new(ProblemType::Internal, "the stored request cannot be shown");
    PublishRequestView::from_request(request.into_inner()).ok_or_else(corrupt)
}
