//! Serves the key-value reads of Azure App Configuration. A store is a namespace, and its labels are that namespace's
//! children. Each holds its effective keys.
//!
//! For example, `/azure/shop/kv?label=prod` lists the effective keys of `/shop/prod`, and the empty label those of
//! `/shop`. The store's namespace is called the root here. `shadowed` removes the settings that .NET would merge in
//! the wrong order.
//!
//! A list comes in pages, ordered by label and key. Each link to the next page carries the change index, and a later
//! page is refused if the values have changed since.

mod filter;
mod key_value;
mod nested;
mod shadowed;

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::ops::Bound;

use axum::body::Body;
use confman_api::problem::{Problem, ProblemType};
use confman_api::spring::{child_path, parse_root};
use confman_api::{cursor, limits, target};
use confman_core::digest::Digest;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::snapshot::descendant_namespaces;
use confman_formats::dotnet::Remainder;
use confman_store::{PageBudget, ReadError};
use http::header::{IF_MATCH, IF_NONE_MATCH, LINK};
use http::{HeaderValue, Method, Response, StatusCode};
use serde::Serialize;

use self::key_value::KeyValue;
use self::shadowed::Rivals;
use super::adapter::{self, NamePattern, Selection};
use super::view_index::{current_index, view_revision};
use crate::auth::access::Namespaces;
use crate::http::extract::context::{RequestContext, bad_parameter, not_found};
use crate::http::response::view_cache::RenderedView;
use crate::http::response::{negotiate, reply};
use crate::http::served::{Answer, Decryptor, Entrance, Fetched, Rendering, Served, ValueRead};
use crate::http::{App, run_blocking};
use crate::validate::Gate;

const ITEM_TYPE: HeaderValue = HeaderValue::from_static("application/vnd.microsoft.appconfig.kv+json; charset=utf-8");
const LIST_TYPE: HeaderValue =
    HeaderValue::from_static("application/vnd.microsoft.appconfig.kvset+json; charset=utf-8");
const CURSOR_SCOPE: &str = "azure";

/// The selected namespaces, by label as the client spelled it. The root's label is empty.
type Labels = BTreeMap<String, NamespacePath>;

/// Returns one key-value or a page of them, depending on the path.
pub(in crate::http) async fn read(app: &App, ctx: &RequestContext) -> Result<Option<Response<Body>>, Problem> {
    if ctx.headers().contains_key("accept-datetime") {
        let detail = "only current values are served here; read earlier ones with `kubectl confman history`";
        return Err(Problem::new(ProblemType::InvalidParameter, detail).field("Accept-Datetime"));
    }

    let path = target::percent_decode(target::strip_route_prefix(ctx.path(), "/azure/"));
    let (root, rest) = path.split_once("/kv").ok_or_else(not_found)?;
    // `key` is set for a read of one key-value, `/kv/KEY`, and is `None` for a list.
    let (root, key) = (parse_root(root)?, rest.strip_prefix('/'));
    let exact = |text: &str| {
        vec![NamePattern {
            text: text.to_owned(),
            is_prefix: false,
        }]
    };
    let filter = |name| filter::parse(name, ctx.parameter(name).unwrap_or("*"));
    let (keys, labels) = match key {
        Some(key) => (exact(key), exact(ctx.parameter("label").unwrap_or(""))),
        None => (filter("key")?, filter("label")?),
    };

    let after = ctx
        .parameter("after")
        .or(ctx.parameter("After"))
        .map(PageStart::parse)
        .transpose()?;
    let read_point = match &after {
        // The previous page came from a node that is ahead of this one.
        Some(start) if start.changed > app.validator.applied_position().index => app.read_barrier().await?,
        // Roles are checked afterwards, by `resolve_labels`.
        Some(_) | None => app.wait_for_consistency(ctx, |_| true).await?,
    };

    let labels = resolve_labels(ctx, &app.reader.state().namespaces(), &root, &labels)?;
    let (labels, is_list) = (&labels, key.is_none());
    let entrance = Entrance::combining(app, ctx, read_point, labels.values().map(Cow::Borrowed));
    entrance
        .serve(move |read| answer(app, ctx, labels, keys, after, is_list, read))
        .await
}

async fn answer(
    app: &App,
    ctx: &RequestContext,
    labels: &Labels,
    keys: Vec<NamePattern>,
    after: Option<PageStart>,
    is_list: bool,
    read: ValueRead<'_>,
) -> Result<Answer, Problem> {
    let query = ctx.head().uri.query().unwrap_or("");
    // `inputs` is the cache key. All callers share the cache, so it names the query, and the revision and rollout view
    // of each namespace that the caller may read, and whether they get its secrets. `changed` is the highest change
    // index among them, and `published` the same without the switches of rollouts.
    let (mut inputs, mut changed, mut published) = (query.to_owned(), 0, 0);
    let mut without_secrets = Vec::new();
    for view in read.views() {
        let (namespace, served) = (&*view.namespace, &view.served);
        let live = current_index(app, namespace).await?;
        published = published.max(live.changed);
        let index = served.adjust(live);
        changed = changed.max(index.changed);
        let reads_secrets = read.gets_secrets(namespace);
        without_secrets.extend((!reads_secrets).then_some(namespace));
        let (revision, view) = (index.revision, served.cache_key_part());
        // Writing to a string does not fail.
        let _ = write!(inputs, " {namespace} {revision} {view} {reads_secrets}");
    }

    let first_page_change = after.as_ref().map(|start| start.changed);
    let render = async {
        let views: Vec<_> = read.views().iter().map(|view| view.served.clone()).collect();
        let labels = labels.clone().into_iter().zip(views).collect();
        let decryptor = read.decryptor();
        let page = app
            .read_values(move |gate| read_page(gate, labels, &keys, after.as_ref()))
            .await?;
        if let Some(namespace) = page.with_secrets.iter().find(|it| without_secrets.contains(it)) {
            return Ok(Rendering::ForbiddenSecret(namespace.clone()));
        }
        let query = is_list.then(|| query.to_owned());
        let rendered = run_blocking(move || render(page, query.as_deref(), changed, &decryptor));
        rendered.await?.map(Rendering::Done)
    };
    let namespaces: Vec<_> = labels.values().collect();
    let cache_key = adapter::cache_key(app, ctx, &namespaces, &inputs).await;
    let (guarded, rendered) = read.cached_guarded_view(&cache_key, render).await?;

    // A later page must fit the first one. A conditional request is exempt, because it only asks whether to reload.
    if let Some(expected) = first_page_change.filter(|_| !ctx.headers().contains_key(IF_NONE_MATCH)) {
        check_unchanged(app, ctx, labels, expected, rendered.revision).await?;
    }
    let response = conditional_response(ctx, &rendered, if is_list { LIST_TYPE } else { ITEM_TYPE })?;

    let has_values = match response.status() {
        // A client that watches a sentinel key has loaded no other key since that one was written.
        StatusCode::NOT_MODIFIED if !is_list => {
            let running = read.served().newest_running(&app.reader.state().namespaces());
            rendered.written_at >= running.unwrap_or(published)
        }
        // The client had the key, and learns of its deletion.
        StatusCode::NOT_FOUND => ctx.headers().contains_key(IF_NONE_MATCH),
        _ => true,
    };
    // A poll for feature flags and a `HEAD` request fetch no values.
    let fetched = if has_values && !query.contains(".appconfig.featureflag") && ctx.head().method == Method::GET {
        Fetched::UpTo(rendered.revision)
    } else {
        Fetched::NoValues
    };
    Ok(guarded.record(fetched).answer(response))
}

/// Selects and authorizes the namespaces of the label `patterns`. As in Azure, a label that does not exist is empty.
///
/// A wildcard selects only the children that the caller may read, whereas naming an unreadable one is a 403. If no
/// selected namespace exists, the root is checked, so that a mistyped store is an error and not an empty list.
fn resolve_labels(
    ctx: &RequestContext,
    namespaces: &Namespaces,
    root: &NamespacePath,
    patterns: &[NamePattern],
) -> Result<Labels, Problem> {
    let authorize = |path: &NamespacePath| adapter::authorize(ctx, namespaces, path);
    let mut labels = Labels::new();
    for pattern in patterns {
        // Azure's clients write the empty label as a NUL character.
        let name = pattern.text.trim_start_matches('\0');
        if pattern.is_prefix {
            let (parent, prefix) = (child_path(root, ""), child_path(root, name));
            let later = namespaces.range::<str, _>((Bound::Included(&*prefix), Bound::Unbounded));
            let matching = later.take_while(|(path, _)| path.as_str().starts_with(&prefix));
            let own = namespaces.get_key_value(root).filter(|_| name.is_empty());
            for (path, _) in own.into_iter().chain(matching) {
                let label = path.as_str().strip_prefix(&parent).unwrap_or("");
                if !label.contains('/') && authorize(path).is_ok() {
                    labels.insert(label.to_owned(), path.clone());
                }
            }
        } else if name.is_empty() {
            labels.insert(String::new(), root.clone());
        } else if let Ok(path) = NamespacePath::parse(&child_path(root, name)) {
            labels.insert(name.to_owned(), path);
        }
    }
    labels.values().try_for_each(authorize)?;
    if !labels.values().any(|path| namespaces.contains_key(path)) {
        authorize(root)?;
        // A root that only groups other namespaces need not exist itself.
        if !namespaces.contains_key(root) && descendant_namespaces(namespaces, root).next().is_none() {
            let detail = format!("there is no namespace {root}; in the root, - is a slash and -- a hyphen");
            return Err(Problem::new(ProblemType::NotFound, detail).field("root"));
        }
    }
    Ok(labels)
}

/// The content of the `after` parameter: where the previous page ended, and the views' change index at the time.
struct PageStart {
    changed: u64,
    label: String,
    key: ConfigKey,
}

impl PageStart {
    fn parse(token: &str) -> Result<Self, Problem> {
        let start = cursor::decode(token, CURSOR_SCOPE).and_then(|text| {
            let mut parts = text.splitn(3, ' ');
            Some(Self {
                changed: parts.next()?.parse().ok()?,
                label: parts.next()?.to_owned(),
                key: ConfigKey::parse(parts.next()?).ok()?,
            })
        });
        start.ok_or_else(|| bad_parameter("after", "must come from the link to the next page"))
    }
}

/// Builds the link to the page after `last`. Clients append it to their endpoint, so it leaves out `/azure/{root}`.
fn next_link(query: &str, changed: u64, (label, key): &(String, ConfigKey)) -> String {
    let start = format!("{changed} {label} {key}");
    let after = format!("after={}", cursor::encode(CURSOR_SCOPE, &start));
    let others = query
        .split('&')
        .filter(|pair| !pair.is_empty() && !pair.to_ascii_lowercase().starts_with("after="));
    format!("/kv?{}", others.chain([after.as_str()]).collect::<Vec<_>>().join("&"))
}

/// Rejects a later page if the values have changed since the first, so that no client loads part of a change set.
///
/// `expected` is the change index in the link, and `read_at` the revision at which this page was read. The values have
/// changed if a rollout has switched the caller's view, or if a change was published. A page that was read at or before
/// `expected` cannot have a later change, so it needs no second check.
async fn check_unchanged(
    app: &App,
    ctx: &RequestContext,
    labels: &Labels,
    expected: u64,
    read_at: u64,
) -> Result<(), Problem> {
    for namespace in labels.values() {
        if Served::find(app, ctx, namespace).switched_at > expected
            || (read_at > expected && current_index(app, namespace).await?.changed > expected)
        {
            let detail = "the values have changed since the first page; load them again";
            // A 503, because clients start again from the first page only after a transient error.
            return Err(Problem::new(ProblemType::TooStale, detail).field("after"));
        }
    }
    Ok(())
}

#[derive(Default)]
struct Page {
    key_filter: Vec<NamePattern>,
    /// For each label, its values on this page, and the keys that may be the same setting to .NET.
    selections: Vec<(String, Selection, Rivals)>,
    has_more: bool,
    /// The namespaces whose selection has a secret.
    with_secrets: Vec<NamespacePath>,
    /// The highest revision of all selected namespaces, including those with no key on this page.
    revision: u64,
}

/// Reads the values of one page from one snapshot, starting behind `after`. All labels share the page's size limit.
fn read_page(
    gate: &Gate<'_, '_>,
    labels: Vec<((String, NamespacePath), Served)>,
    keys: &[NamePattern],
    after: Option<&PageStart>,
) -> Result<Page, ReadError> {
    let (mut page, mut budget) = (Page::default(), PageBudget::for_items(limits::PAGE_SIZE.value));
    page.key_filter = keys.to_vec();
    for ((label, namespace), served) in labels {
        page.revision = page
            .revision
            .max(view_revision(gate.view, &namespace)?)
            .max(served.switched_at);
        // Skip the labels that earlier pages have finished, and those after the page is full.
        if !page.has_more && after.is_none_or(|start| start.label <= label) {
            let after = after
                .filter(|start| start.label == label)
                .map(|start| start.key.clone());
            let (rivals, selection) = served.read(gate.view, || {
                let patterns = nested::stored_patterns(gate.view, &namespace, keys)?;
                let selection = adapter::select_values(gate.view, &namespace, &patterns, after, &mut budget)?;
                Ok((
                    Rivals::load(gate.view, &namespace, &selection.versions, &patterns)?,
                    selection,
                ))
            })?;
            page.has_more = selection.has_more;
            if gate.has_secrets(&selection.versions) {
                page.with_secrets.push(namespace);
            }
            page.selections.push((label, selection, rivals));
        }
    }
    Ok(page)
}

#[derive(Serialize)]
struct KeyValueList<'l> {
    etag: Digest,
    items: &'l [KeyValue],
    #[serde(rename = "@nextLink", skip_serializing_if = "Option::is_none")]
    next_link: Option<&'l str>,
}

/// Renders `page` as the list for `list_query`, or without one as a single key-value.
fn render(page: Page, list_query: Option<&str>, changed: u64, decryptor: &Decryptor) -> Result<RenderedView, Problem> {
    let (mut items, mut last_key, has_secrets) = (Vec::new(), None, !page.with_secrets.is_empty());
    let mut written_at = 0;
    for (label, selection, rivals) in page.selections {
        let mut remainders = rivals.resolve(decryptor)?;
        for version in selection.versions {
            // The next page starts after the last key that was read, even if that key is left out of this one.
            last_key = Some((label.clone(), version.key.clone()));
            let Some(name) = nested::served_name(&version.key, &page.key_filter) else {
                continue;
            };
            written_at = written_at.max(version.position.index);
            let remainder = remainders.remove(&version.key).unwrap_or(Remainder::Whole);
            items.extend(KeyValue::new(name, &decryptor.decrypt(version)?, remainder, &label));
        }
    }

    let rendered = match (list_query, items.last()) {
        (None, None) => RenderedView {
            status: StatusCode::NOT_FOUND,
            ..RenderedView::default()
        },
        (None, Some(item)) => RenderedView {
            etag: Some(item.etag),
            ..RenderedView::new(reply::to_json(item)?, has_secrets)
        },

        (Some(query), _) => {
            let link = last_key
                .filter(|_| page.has_more)
                .map(|last| next_link(query, changed, &last));
            // The tag covers only the selected keys, because clients reload whenever it changes.
            let mut tags: Vec<u8> = items.iter().flat_map(|item| *item.etag.as_bytes()).collect();
            // The link is part of the response, and contains the change index.
            if link.is_some() {
                tags.extend(changed.to_be_bytes());
            }
            let etag = Digest::of(&tags);
            let body = reply::to_json(&KeyValueList {
                etag,
                items: &items,
                next_link: link.as_deref(),
            })?;
            RenderedView {
                etag: Some(etag),
                link: link.and_then(|link| format!("<{link}>; rel=\"next\"").try_into().ok()),
                ..RenderedView::new(body, has_secrets)
            }
        }
    };

    Ok(RenderedView {
        revision: page.revision,
        written_at,
        ..rendered
    })
}

fn conditional_response(
    ctx: &RequestContext,
    rendered: &RenderedView,
    content_type: HeaderValue,
) -> Result<Response<Body>, Problem> {
    let Some(etag) = &rendered.etag else {
        return Ok(rendered.to_response(content_type));
    };
    let tag = negotiate::format_etag(etag);
    if ctx
        .headers()
        .get(IF_MATCH)
        .is_some_and(|expected| expected != "*" && *expected != tag)
    {
        return Err(Problem::new(ProblemType::PreconditionFailed, "the entity tag has changed").field("If-Match"));
    }
    let mut response = if negotiate::is_not_modified(ctx.headers(), etag) {
        reply::not_modified()
    } else {
        rendered.to_response(content_type)
    };
    reply::set_etag(&mut response, tag);
    // A 304 has the link too, for clients that check every page.
    if let Some(link) = &rendered.link {
        response.headers_mut().insert(LINK, link.clone());
    }
    Ok(response)
}
