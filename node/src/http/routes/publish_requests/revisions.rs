//! Follows the links between the revisions of a request, and compares two of them.
//!
//! Amending or resubmitting a request creates a new one, which `resubmits` and `revised_by` link with the old one. The
//! diff shows a reviewer what is new since the last revision that they reviewed or commented on. If there is none, it
//! starts from the previous revision. The parameter `since` chooses another.

use std::collections::BTreeMap;

use axum::body::Body;
use confman_api::diff::DiffView;
use confman_api::problem::Problem;
use confman_api::publish_request::StepView;
use confman_api::revision::{KeyDiffView, RevisionDiffView, RevisionView, RevisionsView};
use confman_core::ids::{ConfigKey, RequestId};
use confman_core::publish_request::{PublishRequest, RequestedChange, StepKind};
use confman_core::state::StateView as _;
use confman_core::unsettled::History;
use confman_store::{ReadError, SnapshotView};
use confman_views::merge;
use http::Response;

use super::find_for_read;
use crate::auth::access::may_read_request;
use crate::auth::caller::AuthenticatedCaller;
use crate::budget::large_work::diff;
use crate::http::App;
use crate::http::extract::context::{RequestContext, bad_parameter};
use crate::http::response::reply;
use crate::validate::Gate;

/// How many revisions are followed in each direction.
const MAX_LINKS: usize = 50;

pub(crate) async fn read(app: &App, ctx: &RequestContext) -> Result<Response<Body>, Problem> {
    let unknown = || bad_parameter("since", "must be the ID of an earlier revision of this request");
    let given = ctx
        .parameter("since")
        .map(RequestId::parse)
        .transpose()
        .map_err(|_| unknown())?;
    let (request, read_point) = find_for_read(app, ctx).await?;
    let (caller, is_given) = (ctx.authenticated()?.clone(), given.is_some());
    let read = app.read_values(move |gate| {
        let revisions = load_chain(gate.view, &caller, &request)?;
        let mut candidates = Vec::new();
        for revision in revisions.iter().take_while(|it| it.id != request.id) {
            if given.as_ref().is_none_or(|id| *id == revision.id) {
                candidates.push((revision.id.clone(), has_seen(gate.view, &caller, revision)?));
            }
        }
        let mut since = None;
        if let Some((id, seen)) = candidates.iter().rfind(|(_, seen)| *seen).or(candidates.last())
            && let Some(earlier) = gate.view.request(id)?
        {
            since = Some(RevisionDiffView {
                id: id.clone(),
                seen: *seen,
                options_changed: earlier.options != request.options,
                keys: diff_revisions(gate, &earlier, &request)?,
            });
        }
        Ok(RevisionsView { revisions, since })
    });
    let view = read.await?;
    if is_given && view.since.is_none() {
        return Err(unknown());
    }
    reply::json_with_freshness(read_point, &view)
}

/// Returns the revisions around `request`, oldest first, up to the first on each side that `caller` may not read.
pub(in crate::http) fn load_chain(
    view: &SnapshotView<'_>,
    caller: &AuthenticatedCaller,
    request: &PublishRequest,
) -> Result<Vec<RevisionView>, ReadError> {
    let follow = |link: fn(&PublishRequest) -> Option<RequestId>| {
        let (mut found, mut next) = (Vec::new(), link(request));
        while let Some(id) = next.take().filter(|_| found.len() < MAX_LINKS) {
            if let Some(revision) = view.request(&id)?.filter(|it| may_read_request(view, caller, it)) {
                found.push(RevisionView::from(&revision));
                next = link(&revision);
            }
        }
        Ok::<_, ReadError>(found)
    };
    let mut chain = follow(|it| it.resubmits.clone())?;
    chain.reverse();
    chain.push(RevisionView::from(request));
    chain.extend(follow(|it| it.revised_by.clone())?);
    Ok(chain)
}

fn has_seen(view: &SnapshotView<'_>, caller: &AuthenticatedCaller, revision: &RevisionView) -> Result<bool, ReadError> {
    let person = &caller.person.principal;
    let is_review =
        |step: &StepView| step.actor == *person && matches!(step.kind, StepKind::Approved | StepKind::Rejected);
    Ok(revision.steps.iter().any(is_review) || view.comments(&revision.id)?.iter().any(|it| it.author == *person))
}

fn diff_revisions(
    gate: &Gate<'_, '_>,
    earlier: &PublishRequest,
    later: &PublishRequest,
) -> Result<Vec<KeyDiffView>, ReadError> {
    let mut pairs: BTreeMap<&ConfigKey, (Option<RequestedChange<'_>>, Option<RequestedChange<'_>>)> = BTreeMap::new();
    for change in earlier.effective_changes() {
        let key = change.key;
        pairs.entry(key).or_default().0 = Some(change);
    }
    for change in later.changes() {
        let key = change.key;
        pairs.entry(key).or_default().1 = Some(change);
    }
    let mut keys = Vec::new();
    for (key, (old, new)) in pairs {
        let diff = diff_key(gate, [earlier, later], key, old.as_ref(), new.as_ref())?;
        if !diff.entries.is_empty() {
            keys.push(KeyDiffView { key: key.clone(), diff });
        }
    }
    Ok(keys)
}

/// Diffs what each revision makes of `key`. The old change is first merged onto the new base: the plain diff would hide
/// that the new revision takes back what was published in between. If that fails, the whole new change is shown.
fn diff_key(
    gate: &Gate<'_, '_>,
    [earlier, later]: [&PublishRequest; 2],
    key: &ConfigKey,
    old: Option<&RequestedChange<'_>>,
    new: Option<&RequestedChange<'_>>,
) -> Result<DiffView, ReadError> {
    let mut history = History::new(gate.view);
    let base = |change: Option<&RequestedChange<'_>>| change.map_or(0, |change| change.base_version);
    let namespace = &later.namespace;
    // What has failed since the earlier revision was submitted was not in its diff.
    let submitted = earlier.steps.first().map(|step| step.position.index);
    let old_layer = history.last_good_as_of(namespace, key, base(old.or(new)), submitted)?;
    let new_layer = history.last_good_as_of(namespace, key, base(new.or(old)), later.published_index())?;
    let replaced = gate.view.version(namespace, key, base(new.or(old)))?;
    let old_base = gate.view.version(namespace, key, old_layer.number)?;
    let new_base = gate.view.version(namespace, key, new_layer.number)?;
    let is_secret = gate.is_secret_key(namespace, key)
        || gate.has_secrets(old_base.iter().chain(&new_base).chain(&replaced))
        || old.into_iter().chain(new).any(RequestedChange::is_masked);
    let (old_base, new_base) = (old_base.and_then(|it| it.value), new_base.and_then(|it| it.value));
    let before = match old {
        Some(old) if old_layer.original == new_layer.original => old.value.cloned(),
        Some(old) if !is_secret => {
            let sides = old.value.zip(new_base.as_ref());
            let merged = sides.and_then(|(ours, theirs)| merge::merge(key, old_base.as_ref(), ours, theirs));
            let merged = merged.filter(|it| it.conflicts.is_empty());
            merged.map(|it| it.value).or_else(|| new_base.clone())
        }
        Some(_) | None => new_base.clone(),
    };
    let after = new.map_or(new_base.as_ref(), |new| new.value);
    Ok(DiffView::from_diff(diff(before.as_ref(), after, is_secret), is_secret))
}
