//! Lists the live keys of a namespace, and of those below it, in pages that are bounded by number and by bytes.

use std::ops::Bound;

use axum::body::Body;
use confman_api::config::{KeyView, render};
use confman_api::listing::Pagination;
use confman_api::problem::{Problem, ProblemType};
use confman_core::access::Action;
use confman_core::entry::Version;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::state::StateView as _;
use confman_store::{AuditPosition, AuditRange, FilterAction, LiveRange, Order, PageBudget, ReadError, SnapshotView};
use http::Response;

use super::App;
use crate::auth::access::{Namespaces, may};
use crate::auth::known::Known;
use crate::http::extract::call::{Call, bad_parameter, storage_problem};
use crate::http::extract::cursor;
use crate::http::open;
use crate::http::response::{listing, reply};
use crate::raft::read::Seen;
use crate::secrets::Secrets;

/// Most bytes that a page without values reads: only one value is in memory at a time, but each comes from the disk.
const READ_BYTES: usize = 8 * PageBudget::BYTES;

/// Pages of the audit log that are searched for a change set; a listing that paused for longer restarts.
const MAX_AUDIT_PAGES: usize = 100;

/// What is listed, and for whom.
struct Listing {
    caller: Known,
    namespace: NamespacePath,
    start: Place,
    recursive: bool,
    /// What opens sealed values, where values are asked for.
    values: Option<Secrets>,
    prefix: String,
}

/// Where a listing goes on: behind this key of this namespace.
struct Place {
    namespace: NamespacePath,
    key: Option<ConfigKey>,
}

/// The beginning of a page as JSON, and where the next one begins.
struct Listed {
    body: Vec<u8>,
    next: Option<Place>,
}

/// One page of `namespace`, which the caller may read.
pub(super) async fn list(
    app: &App,
    call: &Call,
    namespace: &NamespacePath,
    seen: Seen,
) -> Result<Response<Body>, Problem> {
    if call.parameter("version").is_some() {
        return Err(bad_parameter("version", "is for keys; the path names a namespace"));
    }
    let limit = call.page_limit()?;
    let with_values = call.flag("values")?;
    let (start, since) = start_of(call, namespace)?;
    if since.is_some_and(|since| since > app.judge.applied().index) {
        // The last page came from a node that is ahead of this one.
        app.caught_up().await?;
    }
    let listing = Listing {
        caller: call.actor()?.clone(),
        namespace: namespace.clone(),
        start,
        recursive: call.flag("recursive")?,
        values: with_values.then(|| app.judge.secrets().clone()),
        prefix: call.parameter("prefix").unwrap_or("").to_owned(),
    };
    let page = app.list(move |view| {
        let is_torn = since.map(|since| listing.has_change_set(view, since)).transpose()?;
        let index = view.applied().map_or(0, |applied| applied.index);
        Ok((listing.collect(view, limit)?, is_torn == Some(true), index))
    });
    let (listed, is_torn, index) = page.await?;
    if is_torn {
        let detail = "a change set may have been published since the last page; start again without a cursor";
        return Err(Problem::new(ProblemType::Conflict, detail).field("cursor"));
    }
    let Listed { mut body, next } = listed?;
    let suffix = cursor::state_suffix(app.reader.state(), index);
    let next_cursor = next.map(|place| cursor::encode(call, &(place.text() + &suffix)));
    body.extend_from_slice(b"],\"pagination\":");
    let pagination = Pagination {
        limit,
        has_more: next_cursor.is_some(),
        next_cursor,
    };
    serde_json::to_writer(&mut body, &pagination).map_err(|error| storage_problem(&error))?;
    body.push(b'}');
    let mut response = listing::from_json(call.headers(), body).await?;
    if with_values {
        // There may be a secret among them.
        reply::mark_secret(&mut response);
    }
    reply::mark_seen(&mut response, seen);
    Ok(response)
}

impl Listing {
    /// Whether the state of `view` and that at log index `since` may differ by a change set in the namespace that the last page ended
    /// in. Pages are ordered by namespace, so no other can be split. Changes of single keys do not restart a listing.
    fn has_change_set(&self, view: &SnapshotView<'_>, since: u64) -> Result<bool, ReadError> {
        let Some(namespace) = self.start.key.as_ref().map(|_| &self.start.namespace) else {
            return Ok(false);
        };
        let mut range = AuditRange {
            from: Bound::Excluded(AuditPosition {
                index: since,
                seq: u32::MAX,
            }),
            to: Bound::Unbounded,
            order: Order::OldestFirst,
            limit: 1,
            walk: 1000,
        };
        if view.content_revision(namespace)? <= since {
            return Ok(false);
        }
        for _ in 0..MAX_AUDIT_PAGES {
            let found = view.audit_below(namespace, range, |event| {
                let is_of_set = event.workflow.as_ref().is_some_and(|it| it.set_position.is_some());
                if is_of_set && event.resource.namespace == *namespace {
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
        Ok(true)
    }

    /// The beginning of a page: the live versions of the namespaces, in order of path and key, from one state.
    fn collect(&self, view: &SnapshotView<'_>, limit: usize) -> Result<Result<Listed, Problem>, ReadError> {
        let mut body = b"{\"items\":[".to_vec();
        let mut written = Ok(());
        let next = self.walk(view, limit, |version| {
            if written.is_ok() {
                written = self.write(version, &mut body);
            }
        })?;
        Ok(written.map(|()| Listed { body, next }))
    }

    /// Hands the live versions to `take`; all namespaces share one page's room. Where the next page begins.
    fn walk(
        &self,
        view: &SnapshotView<'_>,
        limit: usize,
        mut take: impl FnMut(Version),
    ) -> Result<Option<Place>, ReadError> {
        let mut room = PageBudget {
            items: limit,
            bytes: if self.values.is_some() {
                PageBudget::BYTES
            } else {
                READ_BYTES
            },
        };
        for namespace in self.visible(view.namespaces()) {
            let place = |key| Place {
                namespace: namespace.clone(),
                key,
            };
            if room.is_used_up() {
                return Ok(Some(place(None)));
            }
            let range = LiveRange {
                namespace,
                prefix: &self.prefix,
                after: self.start.key.as_ref().filter(|_| *namespace == self.start.namespace),
            };
            let left = view.live_versions(range, &mut room, &mut take)?;
            if left.is_some() {
                return Ok(Some(place(left)));
            }
        }
        Ok(None)
    }

    fn visible<'n>(&'n self, namespaces: &'n Namespaces) -> impl Iterator<Item = &'n NamespacePath> {
        let top = &self.namespace;
        namespaces
            .range(self.start.namespace.clone()..)
            .map(|(path, _)| path)
            .take_while(move |path| self.recursive || *path == top)
            .filter(move |path| *path == top || path.is_below(top))
            .filter(|path| may(namespaces, &self.caller, Action::ReadPublished, path))
    }

    /// Appends one item as JSON, its value as a read of it alone shows it.
    fn write(&self, version: Version, body: &mut Vec<u8>) -> Result<(), Problem> {
        let end = body.len();
        if body.last() != Some(&b'[') {
            body.push(b',');
        }
        let written = if let Some(secrets) = &self.values {
            render(&open(secrets, version)?, body)
        } else {
            let view = KeyView::of(&version);
            view.is_some_and(|view| serde_json::to_writer(&mut *body, &view).is_ok())
        };
        if !written {
            body.truncate(end);
        }
        Ok(())
    }
}

impl Place {
    fn text(&self) -> String {
        let key = self.key.as_ref().map_or("", ConfigKey::as_str);
        format!("{} {key}", self.namespace)
    }
}

/// The place that the cursor names, or the beginning, and the log index of the last page where the cursor has it.
fn start_of(call: &Call, namespace: &NamespacePath) -> Result<(Place, Option<u64>), Problem> {
    let Some(text) = cursor::decode(call)? else {
        let namespace = namespace.clone();
        return Ok((Place { namespace, key: None }, None));
    };
    let (path, rest) = text.split_once(' ').ok_or_else(cursor::foreign)?;
    let (key, since) = cursor::split_state(rest)?;
    let key = match key {
        "" => None,
        key => Some(ConfigKey::parse(key).map_err(|_| cursor::foreign())?),
    };
    let namespace = NamespacePath::parse(path).map_err(|_| cursor::foreign())?;
    Ok((Place { namespace, key }, since))
}
