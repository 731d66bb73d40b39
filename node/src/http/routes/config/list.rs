//! Lists the live keys of a namespace, and optionally of its descendants, in pages that are limited by item count and
//! size.
//!
//! Each page is read from the state at its own time. A change set or deploy that is published between two pages could
//! thus appear only in part. So the cursor carries the log index of its page, and the next page is a 409 if that may
//! have happened.

use std::collections::BTreeSet;
use std::ops::Bound;

use confman_api::config::{KeyView, write_value_view};
use confman_api::history::FailureView;
use confman_api::listing::Pagination;
use confman_api::problem::{Problem, ProblemType};
use confman_core::access::Action;
use confman_core::entry::Version;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::setting_name::to_stored;
use confman_core::snapshot::descendant_prefix;
use confman_core::state::StateView as _;
use confman_store::{
    AuditPosition, AuditRange, FilterAction, LiveRange, PageBudget, ReadError, ScanOrder, SnapshotView,
};
use confman_views::failures;

use super::App;
use crate::auth::access::{Namespaces, is_allowed};
use crate::auth::caller::AuthenticatedCaller;
use crate::http::extract::context::{RequestContext, bad_parameter, storage_problem};
use crate::http::extract::cursor;
use crate::http::response::{listing, reply};
use crate::http::served::{Answer, Application, Decryptor, Fetched, Served, ValueRead};
use crate::validate::Gate;

/// Maximum bytes read for a page without values. Values are still read from disk, though only one is in memory at a
/// time.
const MAX_READ_BYTES: usize = 8 * PageBudget::DEFAULT_BYTES;

/// Maximum number of audit pages searched for a change set since the previous page. Beyond that, the client must
/// restart the listing.
const MAX_AUDIT_PAGES: usize = 100;

/// The parameters of one request to list keys.
struct KeyListQuery {
    caller: AuthenticatedCaller,
    /// The caller as a reader that rollouts apply to, or `None` if they get the published values, as a person does.
    application: Option<Application>,
    namespace: NamespacePath,
    start: ListPosition,
    recursive: bool,
    /// Whether a value that comes from a failed change says so.
    with_failures: bool,
    /// Present if the request asks for values.
    decryptor: Option<Decryptor>,
    prefix: String,
}

/// The position at which a listing resumes: after `key`, or at the start of `namespace`.
struct ListPosition {
    namespace: NamespacePath,
    key: Option<ConfigKey>,
}

/// A page's items as JSON that still lacks its closing brackets, and the position of the next page.
struct PartialPage {
    body: Vec<u8>,
    next: Option<ListPosition>,
    /// The namespaces whose secrets are in `body`.
    with_secrets: BTreeSet<NamespacePath>,
}

/// Responds with one page of the live keys in `namespace`.
pub(super) async fn list(
    app: &App,
    ctx: &RequestContext,
    namespace: &NamespacePath,
    read: ValueRead<'_>,
) -> Result<Answer, Problem> {
    if ctx.parameter("version").is_some() {
        return Err(bad_parameter("version", "is for keys; the path names a namespace"));
    }

    let limit = ctx.page_limit()?;
    let with_values = ctx.bool_parameter("values")?;
    let (start, previous_index) = start_position(ctx, namespace)?;
    if previous_index.is_some_and(|previous_index| previous_index > app.validator.applied_position().index) {
        // The previous page came from a node that is ahead of this one.
        app.read_barrier().await?;
    }

    let query = KeyListQuery {
        caller: ctx.authenticated()?.clone(),
        application: Application::of_request(app, ctx),
        namespace: namespace.clone(),
        start,
        recursive: ctx.bool_parameter("recursive")?,
        with_failures: ctx.bool_parameter(failures::PARAMETER)?,
        decryptor: with_values.then(|| read.decryptor()),
        prefix: to_stored(ctx.parameter("prefix").unwrap_or("")).into_owned(),
    };

    let page = app.read_values(move |gate| {
        let view = gate.view;
        let splits_change_set = previous_index
            .map(|previous_index| query.has_change_set_since(view, previous_index))
            .transpose()?;
        let index = view.applied_position().map_or(0, |applied| applied.index);
        Ok((
            query.serialize_page(gate, limit)?,
            splits_change_set == Some(true),
            index,
        ))
    });

    let (partial, splits_change_set, index) = page.await?;
    if splits_change_set {
        let detail = "a change set may have been published since the last page; start again without a cursor";
        return Err(Problem::new(ProblemType::Conflict, detail).field("cursor"));
    }

    let PartialPage {
        mut body,
        next,
        with_secrets,
    } = partial?;
    let guarded = read.guard_secrets(&with_secrets)?;
    let suffix = cursor::index_suffix(index);
    let next_cursor = next.map(|position| cursor::encode(ctx, &(position.to_cursor_text() + &suffix)));
    body.extend_from_slice(b"],\"pagination\":");
    let pagination = Pagination {
        limit,
        has_more: next_cursor.is_some(),
        next_cursor,
    };
    serde_json::to_writer(&mut body, &pagination).map_err(|error| storage_problem(&error))?;
    body.push(b'}');

    let mut response = listing::respond_with_json(ctx.headers(), body).await?;
    if !with_secrets.is_empty() {
        reply::set_has_secret(&mut response);
    } else if with_values {
        reply::set_no_store(&mut response);
    }
    let fetched = if with_values {
        Fetched::UpTo(read.point().index)
    } else {
        Fetched::NotAsReader
    };
    Ok(guarded.record(fetched).answer(response))
}

impl KeyListQuery {
    /// Returns `true` if a change set may have been published after log index `since` in the namespace where the
    /// previous page ended, so that the listing could show only part of the set. Pages are ordered by namespace, so no
    /// other namespace spans the two pages. Single-key changes are ignored.
    fn has_change_set_since(&self, view: &SnapshotView<'_>, since: u64) -> Result<bool, ReadError> {
        // Without a key, this page starts a new namespace, so none is split.
        let Some(namespace) = self.start.key.as_ref().map(|_| &self.start.namespace) else {
            return Ok(false);
        };

        let mut range = AuditRange {
            from: Bound::Excluded(AuditPosition {
                index: since,
                seq: u32::MAX,
            }),
            to: Bound::Unbounded,
            order: ScanOrder::OldestFirst,
            limit: 1,
            walk: 1000,
        };

        // A rollout has switched the caller's view, which can change many keys without publishing anything.
        if self.served(view, namespace).switched_at > since {
            return Ok(true);
        }
        // No value of the namespace has changed, so the audit log need not be searched.
        if view.content_revision(namespace)? <= since {
            return Ok(false);
        }

        for _ in 0..MAX_AUDIT_PAGES {
            let found = view.audit_in_subtree(namespace, range, |event| {
                let is_in_change_set = event
                    .workflow
                    .as_ref()
                    .is_some_and(|workflow| workflow.set_position.is_some());
                // A deploy has no request, but one event for each of its keys.
                let is_in_deploy = event.seq > 0 && event.workflow.is_none() && event.resource.key.is_some();
                if (is_in_change_set || is_in_deploy) && event.resource.namespace == *namespace {
                    FilterAction::Keep
                } else {
                    FilterAction::PassOver
                }
            })?;
            match found.next {
                Some(last) if found.items.is_empty() => range.from = Bound::Excluded(last),
                Some(_) | None => return Ok(!found.items.is_empty()),
            }
        }

        // Too many events remain to look through, so assume that a change set is among them.
        Ok(true)
    }

    /// Serializes one page of live versions from a single state, ordered by namespace and key.
    ///
    /// The outer error is a failure to read the state, and the inner one a failure to decrypt or write an item.
    fn serialize_page(&self, gate: &Gate<'_, '_>, limit: usize) -> Result<Result<PartialPage, Problem>, ReadError> {
        let mut body = b"{\"items\":[".to_vec();
        let mut written = Ok(());
        let mut with_secrets = BTreeSet::new();
        let mut write = |version: Version, failure: Option<&FailureView>| {
            if self.decryptor.is_some() && gate.is_secret(&version) {
                with_secrets.insert(version.namespace.clone());
            }
            if written.is_ok() {
                written = self.write_item(version, failure, &mut body);
            }
        };
        let next = if self.with_failures {
            // The history is read afterwards, because the visit shows only what the caller is served.
            let mut versions = Vec::new();
            let next = self.visit_live_versions(gate.view, limit, |version| versions.push(version))?;
            for version in versions {
                let failure = failures::find(gate.view, &self.caller, &version)?;
                write(version, failure.as_ref());
            }
            next
        } else {
            self.visit_live_versions(gate.view, limit, |version| write(version, None))?
        };
        Ok(written.map(|()| PartialPage {
            body,
            next,
            with_secrets,
        }))
    }

    /// Passes live versions to `visit` until the page is full, and returns the position of the next page.
    fn visit_live_versions(
        &self,
        view: &SnapshotView<'_>,
        limit: usize,
        mut visit: impl FnMut(Version),
    ) -> Result<Option<ListPosition>, ReadError> {
        let mut budget = PageBudget {
            items: limit,
            bytes: if self.decryptor.is_some() {
                PageBudget::DEFAULT_BYTES
            } else {
                MAX_READ_BYTES
            },
        };
        for namespace in self.visible_namespaces(view.namespaces()) {
            let position = |key| ListPosition {
                namespace: namespace.clone(),
                key,
            };
            if budget.is_used_up() {
                return Ok(Some(position(None)));
            }
            let range = LiveRange {
                namespace,
                prefix: &self.prefix,
                after: self.start.key.as_ref().filter(|_| *namespace == self.start.namespace),
            };
            let read = || view.visit_live_versions(range, &mut budget, &mut visit);
            let last_key = self.served(view, namespace).read(view, read)?;
            if last_key.is_some() {
                return Ok(Some(position(last_key)));
            }
        }
        Ok(None)
    }

    fn served(&self, view: &SnapshotView<'_>, namespace: &NamespacePath) -> Served {
        Served::for_reader(view.namespaces(), self.application.as_ref(), namespace)
    }

    /// Iterates over the namespaces that remain to be listed and that the caller may read, ordered by path.
    fn visible_namespaces<'n>(&'n self, namespaces: &'n Namespaces) -> impl Iterator<Item = &'n NamespacePath> {
        let root = &self.namespace;
        let start = &self.start.namespace;
        let own = namespaces.get_key_value(root).filter(|_| start <= root);
        let prefix = descendant_prefix(root);
        // Descendants are a range of their own, because `/shop-eu` sorts between `/shop` and `/shop/eu`.
        let first_below = if start.as_str() > prefix.as_str() {
            Bound::Included(start.as_str())
        } else {
            Bound::Excluded(prefix.as_str())
        };
        let later = namespaces.range::<str, _>((first_below, Bound::Unbounded));
        let below = later.take_while(move |(path, _)| self.recursive && path.is_below(root));
        own.into_iter()
            .chain(below)
            .map(|(path, _)| path)
            .filter(|path| is_allowed(namespaces, &self.caller, Action::ReadPublished, path))
    }

    /// Appends one item as JSON, in the same form as a read of that key alone.
    fn write_item(&self, version: Version, failure: Option<&FailureView>, body: &mut Vec<u8>) -> Result<(), Problem> {
        let end = body.len();
        if body.last() != Some(&b'[') {
            body.push(b',');
        }
        let written = if let Some(decryptor) = &self.decryptor {
            write_value_view(&decryptor.decrypt(version)?, body)
        } else {
            let view = KeyView::from_version(&version);
            view.is_some_and(|view| serde_json::to_writer(&mut *body, &view).is_ok())
        };
        if !written {
            body.truncate(end);
        } else if let Some(failure) = failure {
            // The member goes before the item's closing brace.
            body.pop();
            body.extend_from_slice(b",\"failure\":");
            serde_json::to_writer(&mut *body, failure).map_err(|error| storage_problem(&error))?;
            body.push(b'}');
        }
        Ok(())
    }
}

impl ListPosition {
    fn to_cursor_text(&self) -> String {
        let key = self.key.as_ref().map_or("", ConfigKey::as_str);
        format!("{} {key}", self.namespace)
    }
}

/// Returns the position to start from and, with a cursor, the log index of the previous page.
fn start_position(ctx: &RequestContext, namespace: &NamespacePath) -> Result<(ListPosition, Option<u64>), Problem> {
    let Some(text) = cursor::decode(ctx)? else {
        let namespace = namespace.clone();
        return Ok((ListPosition { namespace, key: None }, None));
    };
    let (path, rest) = text.split_once(' ').ok_or_else(cursor::invalid_cursor)?;
    let (key, since) = cursor::split_index_suffix(rest)?;
    let key = match key {
        "" => None,
        key => Some(ConfigKey::parse(key).map_err(|_| cursor::invalid_cursor())?),
    };
    let namespace = NamespacePath::parse(path).map_err(|_| cursor::invalid_cursor())?;
    Ok((ListPosition { namespace, key }, Some(since)))
}
