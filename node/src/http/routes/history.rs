//! Serves a key's version history, and diffs between two versions. The values of secret versions are not shown in
//! either.

use axum::body::Body;
use confman_api::diff::DiffView;
use confman_api::history::{FailureView, VersionDiffView, VersionView};
use confman_api::listing::Page;
use confman_api::names::object_name;
use confman_api::problem::{Problem, ProblemType};
use confman_api::target::{self, KeyTarget};
use confman_core::access::Action;
use confman_core::audit::AuditAction;
use confman_core::entry::Version;
use confman_core::ids::NamespacePath;
use confman_core::principal::Principal;
use confman_core::publish_request::PublishRequest;
use confman_core::state::StateView as _;
use confman_store::{PageBudget, ReadError, SnapshotView};
use http::Response;

use crate::auth::access::{Namespaces, is_allowed};
use crate::auth::caller::AuthenticatedCaller;
use crate::budget::large_work::diff;
use crate::http::App;
use crate::http::extract::context::{RequestContext, bad_parameter, not_found, reject_parameters};
use crate::http::extract::cursor;
use crate::http::response::{listing, reply};
use crate::raft::read::ReadPoint;
use crate::validate::Gate;

const PREFIX: &str = "/api/v1/history";
/// A page ends early once the requests behind its versions have this size.
const MAX_REQUEST_BYTES: usize = 8 * PageBudget::DEFAULT_BYTES;

/// Lists a key's versions or, for `KEY:diff`, compares two of them.
pub async fn read(app: &App, ctx: &RequestContext) -> Result<Response<Body>, Problem> {
    let path = target::strip_route_prefix(ctx.path(), PREFIX);
    let (key, is_diff) = match target::parse_suffixed_key(path, target::DIFF_SUFFIX)? {
        Some(key) => (key, true),
        None => (target::parse_key(path)?, false),
    };
    let actor = ctx.authenticated()?;
    let may_read = |namespaces: &Namespaces| is_allowed(namespaces, actor, Action::ReadPublished, &key.namespace);
    let read_point = app.wait_for_consistency(ctx, may_read).await?;
    if !may_read(&app.reader.state().namespaces()) {
        return Err(not_found());
    }
    // Secrets are masked whether or not the caller asks.
    ctx.masks_secrets()?;
    if is_diff {
        compare(app, ctx, key, read_point).await
    } else {
        list(app, ctx, key, read_point).await
    }
}

async fn list(
    app: &App,
    ctx: &RequestContext,
    key: KeyTarget,
    read_point: ReadPoint,
) -> Result<Response<Body>, Problem> {
    reject_parameters(ctx, &["from", "to"], "is for KEY:diff")?;
    let with_values = ctx.bool_parameter("values")?;
    let limit = ctx.page_limit()?;
    let before = cursor::decode(ctx)?
        .map(|text| parse_version("cursor", &text))
        .transpose()?;
    let caller = ctx.authenticated()?.clone();
    let page = app
        .read_values(move |gate| read_versions(gate, &caller, &key, before, limit, with_values))
        .await?
        .ok_or_else(not_found)?;
    let next_cursor = page.next.map(|number| cursor::encode(ctx, &number.to_string()));
    listing::respond(ctx.headers(), read_point, Page::new(page.items, limit, next_cursor)).await
}

fn read_versions(
    gate: &Gate<'_, '_>,
    caller: &AuthenticatedCaller,
    KeyTarget { namespace, key }: &KeyTarget,
    before: Option<u64>,
    limit: usize,
    with_values: bool,
) -> Result<Option<confman_store::Page<VersionView, u64>>, ReadError> {
    let view = gate.view;
    let Some(entry) = view.entry(namespace, key)? else {
        return Ok(None);
    };
    let may_read = |path: &NamespacePath| is_allowed(view.namespaces(), caller, Action::ReadPublished, path);
    let page = view.list_versions(namespace, key, before, limit)?;
    let (mut items, mut next, mut bytes) = (Vec::<VersionView>::new(), page.next, 0);
    for version in page.items {
        if bytes > MAX_REQUEST_BYTES {
            next = items.last().map(|it| it.version);
            break;
        }
        let request = version.request_id.as_ref().map_or(Ok(None), |id| view.request(id))?;
        bytes += request.as_ref().map_or(0, PublishRequest::value_bytes);
        let (author, reason) = author_and_reason(view, &version, request.as_ref())?;
        let failure = entry.outcomes.failure_of(version.restores.unwrap_or(version.number));
        items.push(VersionView {
            failure: failure.map(|failure| FailureView::new(namespace, failure, may_read)),
            live: entry.live == Some(version.number),
            pinned: entry.meta.pins.contains(&version.number),
            author: Some(author),
            request_name: request.as_ref().and_then(object_name),
            reason,
            ..VersionView::from_version(gate.mask(version), with_values)
        });
    }
    Ok(Some(confman_store::Page { items, next }))
}

/// The reason is read where it is stored, so that an erased one stays erased.
fn author_and_reason(
    view: &SnapshotView<'_>,
    version: &Version,
    request: Option<&PublishRequest>,
) -> Result<(Principal, Option<String>), ReadError> {
    let Some(request) = request else {
        // Of the changes without a request, only an instant rollback has a reason.
        let event = view.audit_event(version.position.index, 0)?;
        let rollback = event.filter(|it| it.action == AuditAction::ConfigRolledBack);
        return Ok((version.published_by.clone(), rollback.and_then(|it| it.comment)));
    };
    Ok(
        match request.undone.as_ref().filter(|it| it.position == version.position) {
            Some(undo) => (undo.by.clone(), undo.comment.clone()),
            None => (request.requested_by.clone(), request.reason().map(str::to_owned)),
        },
    )
}

/// One side of a diff; `None` stands for version 0, before the key existed.
type DiffSide = Option<Version>;

/// The result of looking up the two versions to diff.
enum VersionLookup {
    /// The old and the new version.
    Found(Box<(DiffSide, DiffSide)>),
    /// The key has never existed.
    UnknownKey,
    /// The name of the query parameter, and the version number in it that does not exist or is no longer retained.
    UnknownVersion(&'static str, u64),
}

async fn compare(
    app: &App,
    ctx: &RequestContext,
    key: KeyTarget,
    read_point: ReadPoint,
) -> Result<Response<Body>, Problem> {
    let reason = "is for the versions of a key, not for KEY:diff";
    reject_parameters(ctx, &["values", "limit", "cursor"], reason)?;
    let version_parameter = |name| ctx.parameter(name).map(|text| parse_version(name, text)).transpose();
    let (from, to) = (version_parameter("from")?, version_parameter("to")?);
    let target = key.clone();
    let lookup = app
        .read_values(move |gate| load_version_pair(gate, &target, from, to))
        .await?;
    let (before, after) = match lookup {
        VersionLookup::Found(sides) => *sides,
        VersionLookup::UnknownKey => return Err(not_found()),
        VersionLookup::UnknownVersion(name, number) => {
            let detail = format!("version {number} is not there, or not retained any more");
            return Err(Problem::new(ProblemType::NotFound, detail).field(name));
        }
    };
    let number_of = |side: &DiffSide| side.as_ref().map_or(0, |version| version.number);
    let (from, to) = (number_of(&before), number_of(&after));
    let diff = crate::http::run_blocking(move || diff_versions(before.as_ref(), after.as_ref())).await?;
    let view = VersionDiffView {
        namespace: key.namespace,
        key: key.key,
        from,
        to,
        diff,
    };
    reply::json_with_freshness(read_point, &view)
}

/// Diffs two versions. If either is secret, the diff shows only whether the value changed.
fn diff_versions(before: Option<&Version>, after: Option<&Version>) -> DiffView {
    let masked = before.into_iter().chain(after).any(Version::is_secret);
    let before = before.and_then(|version| version.value.as_ref());
    let after = after.and_then(|version| version.value.as_ref());
    DiffView::from_diff(diff(before, after, masked), masked)
}

/// Loads the two versions to diff. `to` defaults to the live version, or to the last one of a deleted key. `from`
/// defaults to the version before `to`.
fn load_version_pair(
    gate: &Gate<'_, '_>,
    KeyTarget { namespace, key }: &KeyTarget,
    from: Option<u64>,
    to: Option<u64>,
) -> Result<VersionLookup, ReadError> {
    let view = gate.view;
    let Some(entry) = view.entry(namespace, key)? else {
        return Ok(VersionLookup::UnknownKey);
    };
    let version = |number| match number {
        0 => Ok(None),
        number => view.version(namespace, key, number),
    };
    let to = to.unwrap_or(entry.live.unwrap_or(entry.last_version));
    let after = version(to)?;
    if after.is_none() && to != 0 {
        return Ok(VersionLookup::UnknownVersion("to", to));
    }
    let before = match from {
        Some(number) => version(number)?,
        None => view.list_versions(namespace, key, Some(to), 1)?.items.pop(),
    };
    match from {
        Some(number) if number != 0 && before.is_none() => Ok(VersionLookup::UnknownVersion("from", number)),
        Some(_) | None => {
            let sides = [before, after].map(|side| side.map(|version| gate.mask(version)));
            Ok(VersionLookup::Found(Box::new(sides.into())))
        }
    }
}

fn parse_version(name: &str, text: &str) -> Result<u64, Problem> {
    text.parse()
        .map_err(|_| bad_parameter(name, "must be the number of a version"))
}
