//! Lists the publish requests of the namespaces that the caller may read, newest first.
//!
//! There are four kinds of list. `waiting-for=me` is the inbox: the open requests that the caller can move on.
//! `waiting-for=author` has the caller's own requests that need attention, such as a rejected one. `state=active` has
//! the activations of standby changes that are in effect. Any other query scans the requests and filters them.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

use super::activation;
use axum::body::Body;
use confman_api::approval_status::ApprovalCountView;
use confman_api::limits;
use confman_api::listing::Page;
use confman_api::problem::{Problem, ProblemType};
use confman_api::publish_request::PublishRequestItem;
use confman_core::access::Action;
use confman_core::apply::outdated_reason;
use confman_core::cluster::ClusterRecord;
use confman_core::ids::{ConfigKey, NamespacePath, RequestId};
use confman_core::principal::Principal;
use confman_core::publish_request::{PublishRequest, RequestState};
use confman_core::reviewers::{Approvals, assess_approval, count_approvals, is_key_of_contributor, is_waiting_for};
use confman_core::setting_name::show_keys;
use confman_core::snapshot::Snapshot as _;
use confman_core::state::StateView as _;
use confman_store::{PageBudget, ReadError, RequestSources, SnapshotView};
use confman_views::delivery;
use confman_views::page_history::PageHistory;
use confman_views::review::waiting_view;
use http::Response;

use super::attention::OwnRequests;
use crate::auth::access::{Namespaces, is_allowed, lineage, may_read_request, with_rules_naming};
use crate::auth::caller::AuthenticatedCaller;
use crate::auth::subtree::{ReadableSubtree, Subtrees};
use crate::http::App;
use crate::http::extract::context::{RequestContext, bad_parameter};
use crate::http::extract::cursor;
use crate::http::response::listing;
use crate::http::routes::text_query::fold;
use crate::time::now;

/// Maximum bytes of requests scanned for one page.
const MAX_READ_BYTES: usize = 8 * PageBudget::DEFAULT_BYTES;
const MAX_WORDS: usize = 32;

/// A position in the listing: the submission's log index and the request ID.
type ListPosition = (u64, RequestId);

/// The role in which the caller is needed.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Waiting {
    Reviewer,
    Author,
}

/// The parameters of one request to list publish requests.
#[expect(clippy::struct_excessive_bools, reason = "they are independent parameters")]
struct RequestListQuery {
    actor: AuthenticatedCaller,
    subtree: NamespacePath,
    state: Option<RequestState>,
    /// `state=open`.
    is_open: bool,
    /// `state=active`.
    is_active: bool,
    /// The words of `q`, in lower case.
    words: Vec<String>,
    with_keys: bool,
    with_delivery: bool,
    submitter: Option<Principal>,
    waiting_for: Option<Waiting>,
    before: Option<ListPosition>,
}

/// Returns one page of publish requests. The scan is bounded, so a page may be short or empty without being the last.
pub(crate) async fn read(app: &App, ctx: &RequestContext) -> Result<Response<Body>, Problem> {
    let limit = ctx.page_limit()?;
    let query = RequestListQuery::from_query(ctx)?;
    let has_namespace = ctx.parameter("namespace").is_some();
    let may_wait = |namespaces: &Namespaces| {
        let reads_any = || app.allows_anywhere(&query.actor, Action::ReadPublished, &query.subtree);
        query.may_list(namespaces) || (!has_namespace && reads_any())
    };
    let read_point = app.wait_for_consistency(ctx, may_wait).await?;
    // Without a `namespace` parameter, list whatever the caller may read.
    if has_namespace && !query.may_list(&app.reader.state().namespaces()) {
        let detail = "the parameter namespace names none that the caller may read";
        return Err(Problem::new(ProblemType::NotFound, detail).field("namespace"));
    }
    let page = app.read_blocking(move |view| query.read_page(view, limit)).await?;
    let next_cursor = page
        .next
        .map(|(submitted, id)| cursor::encode(ctx, &format!("{submitted}.{id}")));
    listing::respond(ctx.headers(), read_point, Page::new(page.items, limit, next_cursor)).await
}

/// Returns the first page of `waiting-for=me`.
pub(in crate::http::routes) fn read_inbox(
    view: &SnapshotView<'_>,
    caller: &AuthenticatedCaller,
    limit: usize,
) -> Result<confman_store::Page<PublishRequestItem, ListPosition>, ReadError> {
    let query = RequestListQuery {
        actor: caller.clone(),
        subtree: NamespacePath::root(),
        state: None,
        is_open: true,
        is_active: false,
        words: Vec::new(),
        with_keys: false,
        with_delivery: false,
        submitter: None,
        waiting_for: Some(Waiting::Reviewer),
        before: None,
    };
    query.read_page(view, limit)
}

impl RequestListQuery {
    fn from_query(ctx: &RequestContext) -> Result<Self, Problem> {
        let subtree = match ctx.parameter("namespace") {
            None => NamespacePath::root(),
            Some(text) => NamespacePath::parse(text)
                .map_err(|error| bad_parameter("namespace", &format!("is no namespace: {error}")))?,
        };

        let is_open = ctx.parameter("state") == Some("open");
        let is_active = ctx.parameter("state") == Some("active");
        let state = ctx
            .parameter("state")
            .filter(|_| !is_open && !is_active)
            .map(parse_state)
            .transpose()?;

        let words = ctx.parameter("q").unwrap_or("").split_whitespace();
        let words: Vec<String> = words.map(fold).map(show_keys).collect();
        if words.len() > MAX_WORDS {
            return Err(bad_parameter("q", "has too many words").limit(format!("{MAX_WORDS} words")));
        }

        let submitter = ctx.parameter("submitter").map(Principal::parse).transpose();
        let submitter = submitter.map_err(|error| bad_parameter("submitter", &format!("is no principal: {error}")))?;
        let waiting_for = match ctx.parameter("waiting-for") {
            None => None,
            Some(_) if is_active => return Err(bad_parameter("waiting-for", "does not go with state=active")),
            Some("me") => Some(Waiting::Reviewer),
            Some("author") => Some(Waiting::Author),
            Some(_) => return Err(bad_parameter("waiting-for", "must be me or author")),
        };

        Ok(Self {
            actor: ctx.authenticated()?.clone(),
            subtree,
            state,
            is_open,
            is_active,
            words,
            with_keys: ctx.bool_parameter("keys")?,
            with_delivery: true,
            submitter,
            waiting_for,
            before: cursor::decode(ctx)?.map(|text| parse_cursor(&text)).transpose()?,
        })
    }

    fn may_list(&self, namespaces: &Namespaces) -> bool {
        namespaces.contains_key(&self.subtree) && self.may_read(namespaces, &self.subtree)
    }

    fn may_read(&self, namespaces: &Namespaces, path: &NamespacePath) -> bool {
        is_allowed(namespaces, &self.actor, Action::ReadPublished, path)
    }

    fn is_for_reviewer(&self) -> bool {
        self.waiting_for == Some(Waiting::Reviewer)
    }

    fn is_open_only(&self) -> bool {
        self.is_open || self.is_for_reviewer() || self.state.is_some_and(|state| !state.is_final())
    }

    /// Returns the subtrees that can have requests for this list, and the namespaces outside them whose open requests may
    /// still ask for the caller: by an approver rule further down, or as a new root admin.
    fn find_sources(&self, view: &SnapshotView<'_>) -> (Subtrees, Vec<NamespacePath>) {
        let action = if self.is_for_reviewer() {
            Action::Review
        } else {
            Action::ReadPublished
        };
        let with_role = Subtrees::allowing(view, &self.actor, action);
        let naming = Subtrees::new(view.namespaces_with_rules_naming(&self.actor.person));
        // An approver rule that names the caller can involve them in a request of an ancestor. No index finds those
        // requests once they are closed, so the whole subtree is scanned.
        let lists_closed = !self.is_open_only() && !self.is_active;
        let whole = (lists_closed && !naming.roots().is_empty()).then_some(&self.subtree);
        let roots = with_role.roots().iter().chain(naming.roots()).chain(whole);
        let subtrees = Subtrees::new(roots).within(&self.subtree);

        let mut ancestors = naming.ancestors();
        ancestors.insert(NamespacePath::root());
        let wanted = Subtrees::new([&self.subtree]);
        ancestors.retain(|path| wanted.contains(path) && !subtrees.contains(path));
        (subtrees, ancestors.into_iter().collect())
    }

    fn read_page(
        &self,
        view: &SnapshotView<'_>,
        limit: usize,
    ) -> Result<confman_store::Page<PublishRequestItem, ListPosition>, ReadError> {
        if self.waiting_for == Some(Waiting::Author) {
            return self.read_author_page(view, limit);
        }
        if self.is_active {
            return self.read_active_page(view, limit);
        }

        let (subtrees, ancestors) = self.find_sources(view);
        let sources = RequestSources {
            subtrees: subtrees.roots(),
            only_open: self.is_open_only(),
            namespaces: &ancestors,
        };
        let mut budget = PageBudget {
            items: limits::REQUESTS_SCANNED.value,
            bytes: MAX_READ_BYTES,
        };

        let cluster = view.cluster()?;
        let mut history = PageHistory::new(view);
        let page = view.list_requests(sources, self.before.as_ref(), limit, &mut budget, |request| {
            let is_listed = self.matches(&request, cluster.as_ref())
                && !(self.is_open && request.state.is_final())
                && may_read_request(view, &self.actor, &request)
                && self.has_words(&request);
            match (is_listed, self.is_for_reviewer()) {
                (false, _) => None,
                (true, false) => Some(self.build_item(&mut history, &request)),
                (true, true) => self
                    .build_inbox_item(&mut history, &request, cluster.as_ref()?)
                    .transpose(),
            }
        })?;

        Ok(confman_store::Page {
            items: page.items.into_iter().collect::<Result<_, _>>()?,
            next: page.next,
        })
    }

    /// Returns `None` unless `request` awaits the caller. An outdated request awaits its author.
    fn build_inbox_item(
        &self,
        history: &mut PageHistory<'_, '_>,
        request: &PublishRequest,
        cluster: &ClusterRecord,
    ) -> Result<Option<PublishRequestItem>, ReadError> {
        let view = history.view;
        let lineage = lineage(view.namespaces(), &request.namespace);
        let current = if request.requirements.rules.is_empty() {
            with_rules_naming(view, &self.actor, request)
        } else {
            // A rule that the request waits for may have been removed.
            Cow::Owned(request.with_current_rules(view, &lineage)?)
        };
        let (identity, login) = (&cluster.identity, &self.actor.login);
        // An API key that belongs to one of the request's authors is not asked to review it.
        if request.state == RequestState::PendingReview
            && is_key_of_contributor(view, request, identity, &login.principal)?
        {
            return Ok(None);
        }
        // An urgent request also awaits those whose approval would help it to pass a freeze.
        if request.options.urgent {
            let effect = request.compute_effect(view, &lineage)?;
            let freezes = request.freezes_to_pass(&lineage, effect.as_ref(), cluster, now());
            if !freezes.is_empty() && assess_approval(&current, &lineage, identity, login, &freezes).would_count {
                let item = self.build_item(history, request)?;
                return Ok((!item.outdated).then_some(item));
            }
        }
        if !is_waiting_for(&current, &lineage, identity, login) {
            return Ok(None);
        }
        let item = self.build_item(history, request)?;
        // Nobody can publish an approved request before its schedule or freeze ends.
        let is_waiting = item.state == RequestState::Approved && item.waiting.is_some() && !request.is_admin_recovery();
        Ok((!is_waiting && !item.outdated).then_some(item))
    }

    /// Lists the caller's own requests that need attention. Each page repeats the whole search, since a newer request
    /// can follow up on an older one, which then needs none.
    fn read_author_page(
        &self,
        view: &SnapshotView<'_>,
        limit: usize,
    ) -> Result<confman_store::Page<PublishRequestItem, ListPosition>, ReadError> {
        let readable = ReadableSubtree::find(view, &self.actor, &self.subtree);
        let roots = readable.map_or_default(|it| it.roots);
        let (own, cluster) = (
            OwnRequests::find(view, &roots, &self.actor.person.principal)?,
            view.cluster()?,
        );
        let mut history = PageHistory::new(view);
        let mut found = BTreeMap::new();
        for request in own.requests.values() {
            let position = (
                request.steps.first().map_or(0, |step| step.position.index),
                request.id.clone(),
            );
            if self.before.as_ref().is_none_or(|before| position < *before)
                && !(self.is_open && request.state.is_final())
                && self.matches(request, cluster.as_ref())
                && may_read_request(view, &self.actor, request)
                && self.has_words(request)
            {
                let mut item = self.build_item(&mut history, request)?;
                item.attention = own.attention(view, request, item.outdated)?;
                found.extend((!item.attention.is_empty()).then_some((position, item)));
            }
        }
        Ok(newest_page(found, limit))
    }

    fn read_active_page(
        &self,
        view: &SnapshotView<'_>,
        limit: usize,
    ) -> Result<confman_store::Page<PublishRequestItem, ListPosition>, ReadError> {
        let cluster = view.cluster()?;
        let is_listed = |request: &PublishRequest| {
            self.matches(request, cluster.as_ref())
                && may_read_request(view, &self.actor, request)
                && self.has_words(request)
        };
        let (subtrees, ancestors) = self.find_sources(view);
        let mut ids = Vec::new();
        for root in subtrees.roots() {
            ids.extend(view.expiring_ids_in_subtree(root));
        }
        for ancestor in &ancestors {
            ids.extend(view.expiring_ids_in(ancestor)?);
        }

        let mut history = PageHistory::new(view);
        let mut found = BTreeMap::new();
        for (index, request) in activation::find_active(&mut history, ids, is_listed)?.into_iter().rev() {
            let position = (index, request.id.clone());
            if found.len() <= limit && self.before.as_ref().is_none_or(|before| position < *before) {
                found.insert(position, self.build_item(&mut history, &request)?);
            }
        }
        Ok(newest_page(found, limit))
    }

    fn build_item(
        &self,
        history: &mut PageHistory<'_, '_>,
        request: &PublishRequest,
    ) -> Result<PublishRequestItem, ReadError> {
        let view = history.view;
        let namespaces = view.namespaces();
        let counted = view
            .cluster()?
            .and_then(|cluster| count_under_review_rules(request, namespaces, &cluster));
        // An effect visits every descendant, so skip it for a pending request that reveals no inherited value.
        let may_reveal = request.spec().is_none() || request.changes().any(|change| change.value.is_none());
        let effect = if request.state == RequestState::Approved || (may_reveal && !request.state.is_final()) {
            request.compute_effect(view, &lineage(namespaces, &request.namespace))?
        } else {
            None
        };
        let listed_changes = request.effective_changes().filter(|_| self.with_keys);
        Ok(PublishRequestItem {
            approvals: counted.as_ref().map(ApprovalCountView::from_approvals),
            outdated: outdated_reason(view, request, effect.as_ref())?.is_some(),
            waiting: waiting_view(
                view,
                request,
                effect.as_ref(),
                &|path| self.may_read(namespaces, path),
                now(),
            )?,
            undo_until: history.undoable_until(request, now())?,
            changed_keys: listed_changes.map(|change| change.key.clone()).collect(),
            temporary: activation::temporary_view(history, request)?,
            delivery: if self.with_delivery {
                delivery::of_request(history, &self.actor, request)?
            } else {
                None
            },
            ..PublishRequestItem::from_request(request)
        })
    }

    /// Values are not searched, since they may be secret.
    fn has_words(&self, request: &PublishRequest) -> bool {
        if self.words.is_empty() {
            return true;
        }
        let requester = request.requested_by.to_string();
        let mut texts = vec![request.id.as_str(), request.namespace.as_str(), requester.as_str()];
        texts.extend(request.reason());
        texts.extend(request.object.as_ref().map(|object| object.name.as_str()));
        texts.extend(request.keys().map(ConfigKey::as_str));
        let text = show_keys(fold(&texts.join(" ")));
        self.words.iter().all(|word| text.contains(word))
    }

    /// Returns `true` if `request` passes the state and submitter filters. A submitter matches under any of their
    /// logins.
    fn matches(&self, request: &PublishRequest, cluster: Option<&Arc<ClusterRecord>>) -> bool {
        let person = |login: &Principal| match cluster {
            Some(cluster) => cluster.identity.resolve_person(login),
            None => login.clone(),
        };
        let by_submitter = |submitter: &Principal| person(submitter) == person(&request.requested_by);
        self.state.is_none_or(|state| state == request.state) && self.submitter.as_ref().is_none_or(by_submitter)
    }
}

/// Counts the approvals of an open request that has approver rules or pull requests, or that may lack an admin despite
/// its approvals. Others are not counted, to keep listings cheap.
fn count_under_review_rules(
    request: &PublishRequest,
    namespaces: &Namespaces,
    cluster: &ClusterRecord,
) -> Option<Approvals> {
    let requirements = &request.requirements;
    let has_rules = !requirements.rules.is_empty() || requirements.accepts_more_deploys || request.evidence().is_some();
    let may_lack_admin = (request.spec().is_none() || request.needs_admin()) && request.approvers().next().is_some();
    ((has_rules || may_lack_admin) && !request.state.is_final())
        .then(|| count_approvals(request, &lineage(namespaces, &request.namespace), &cluster.identity))
}

fn parse_state(text: &str) -> Result<RequestState, Problem> {
    text.parse().map_err(|_| {
        let names = RequestState::ALL.map(|state| state.to_string());
        bad_parameter("state", "is not known").limit(format!("one of: {}, open, active", names.join(", ")))
    })
}

fn parse_cursor(cursor: &str) -> Result<ListPosition, Problem> {
    let parsed = cursor
        .split_once('.')
        .and_then(|(submitted, id)| Some((submitted.parse().ok()?, RequestId::parse(id).ok()?)));
    parsed.ok_or_else(cursor::invalid_cursor)
}

fn newest_page(
    found: BTreeMap<ListPosition, PublishRequestItem>,
    limit: usize,
) -> confman_store::Page<PublishRequestItem, ListPosition> {
    let has_more = found.len() > limit;
    let (mut positions, items): (Vec<_>, Vec<_>) = found.into_iter().rev().take(limit).unzip();
    confman_store::Page {
        items,
        next: positions.pop().filter(|_| has_more),
    }
}
