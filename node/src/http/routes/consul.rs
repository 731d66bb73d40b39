//! Serves the reads of Consul's KV API, and the routes that its clients use as health checks. A Consul folder is a
//! namespace, and holds that namespace's effective keys; [`folders`] serves the other folders.
//!
//! A path such as `shop/db/url` can name the key `url` of `/shop/db`, or the nested key `db/url` of `/shop`. The
//! deepest namespace on the path answers, with two exceptions. If it does not exist, the nearest one above it answers,
//! which is called the holder. If it was created while an ancestor had keys in its folder, that ancestor, the keeper,
//! answers until it has deleted them all. That deletion hands the folder over (see `confman_core::folder_owner`).
//!
//! Consul's clients watch with blocking queries: they send back the last `X-Consul-Index`, and the response waits until
//! it is higher. That index must therefore rise with every change of the response. The router calls
//! `BlockingQuery::wait` first, and `read` afterwards.

mod folders;
mod handover;
mod order;

use std::time::Duration;

use axum::body::Body;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use confman_api::problem::{Problem, ProblemType};
use confman_api::routes::RouteId;
use confman_api::target;
use confman_core::entry::Version;
use confman_core::ids::NamespacePath;
use confman_core::setting_name::{FOLDER_SEPARATOR, parse_folder};
use confman_core::state::StateView as _;
use confman_formats::spring::FinalLocks;
use confman_store::{ReadError, SnapshotView};
use http::header::{CONTENT_SECURITY_POLICY, HOST, X_CONTENT_TYPE_OPTIONS};
use http::{HeaderName, HeaderValue, Response, StatusCode};
use openraft::async_runtime::WatchReceiver as _;
use serde::Serialize;
use serde_json::json;
use tokio::time::{Instant, timeout_at};

use self::handover::Handover;
use super::adapter::{self, NamePattern, WHOLE_VIEW};
use super::view_index::current_index;
use super::watch::acquire_permit;
use crate::http::extract::context::{LONGEST_WAIT, RequestContext, bad_parameter};
use crate::http::response::reply;
use crate::http::response::view_cache::RenderedView;
use crate::http::served::{Answer, Entrance, Fetched, Served, ValueRead, Wanted};
use crate::http::{App, run_blocking};
use crate::readers::ReadScope;
use crate::tasks::watch::Listener;

const INDEX_HEADER: HeaderName = HeaderName::from_static("x-consul-index");
const KNOWN_LEADER_HEADER: HeaderName = HeaderName::from_static("x-consul-knownleader");
const LAST_CONTACT_HEADER: HeaderName = HeaderName::from_static("x-consul-lastcontact");

/// The form of the response: one key with its metadata, one bare value (`?raw`), all keys with a prefix (`?recurse`),
/// or only their names (`?keys`).
#[derive(Clone, Copy, PartialEq, Eq)]
enum Shape {
    Pair,
    Raw,
    Pairs,
    Keys,
}

/// What a request reads.
#[derive(Clone)]
struct KvQuery {
    namespace: NamespacePath,
    /// The namespace as the client spelled it, with a trailing slash. Clients strip it from the keys that they get.
    folder: String,
    /// The key or key prefix: the part of the path after `folder`.
    pattern: NamePattern,
    shape: Shape,
    /// The namespace that the path names, if a holder or keeper answers in its place. `namespace` is then that
    /// ancestor.
    missing: Option<NamespacePath>,
    /// The ancestors whose keys decide whether there is a keeper, with the reader's view of each. A change in one of
    /// them can change the response, so it raises the index.
    deciders: Vec<(NamespacePath, Served)>,
}

impl KvQuery {
    /// Resolves the request's path, and authorizes the caller.
    fn resolve(app: &App, ctx: &RequestContext) -> Result<Self, Problem> {
        // Consul ignores the value of a flag.
        let flags = [("keys", Shape::Keys), ("recurse", Shape::Pairs), ("raw", Shape::Raw)];
        let flag = flags.into_iter().find(|(name, _)| ctx.parameter(name).is_some());
        let shape = flag.map_or(Shape::Pair, |(_, shape)| shape);
        let is_prefix = matches!(shape, Shape::Keys | Shape::Pairs);

        let path = target::percent_decode(target::strip_route_prefix(ctx.path(), "/v1/kv"));
        let path = path.trim_start_matches('/');
        if path.is_empty() && !is_prefix {
            return Err(Problem::new(
                ProblemType::InvalidPath,
                "the key is missing; name one, or add ?recurse",
            )
            .field("key"));
        }

        let namespaces = app.reader.state().namespaces();
        // A prefix that names an existing namespace, as in `shop/db?recurse`, is read as if it ended with a slash.
        let whole = if is_prefix { parse_folder(path) } else { None };
        let whole = whole.filter(|whole| namespaces.contains_key(whole));
        let (namespace, folder, name) = match whole {
            Some(namespace) if !path.is_empty() && !path.ends_with('/') => (namespace, format!("{path}/"), ""),
            Some(_) | None => split_path(path),
        };

        let Handover { keeper, deciders } = Handover::find(app, ctx, &namespaces, &namespace, &folder)?;
        let pattern = NamePattern {
            text: name.to_owned(),
            is_prefix,
        };
        let mut query = Self {
            namespace,
            folder,
            pattern,
            shape,
            missing: None,
            deciders,
        };
        if let Some(keeper) = keeper {
            query.move_to_keeper(keeper, path);
        }

        adapter::authorize(ctx, &namespaces, &query.namespace)?;
        // Spring writes a profile as `orders,prod`. The folder ends with the comma if the profile is not a valid name
        // for a namespace, and is then treated like a missing namespace.
        if !namespaces.contains_key(&query.namespace) || query.folder.ends_with(',') {
            query.move_to_holder(&namespaces, ctx.authenticated()?);
        }
        Ok(query)
    }

    /// The namespace that a prefix without a trailing slash would name, if it existed.
    fn possible_child(&self) -> Option<NamespacePath> {
        let name = Some(&self.pattern.text).filter(|name| self.pattern.is_prefix && !name.is_empty())?;
        parse_folder(&format!("{}{name}", self.folder))
    }

    /// Returns the `X-Consul-Index`, given the change index of the caller's view. It is never 0, on which clients would
    /// spin.
    ///
    /// It also covers the namespaces that decide which one answers, because a change there can replace the whole
    /// response without touching the view.
    async fn consul_index(&self, app: &App, changed: u64) -> Result<u64, Problem> {
        let mut index = changed.max(1);
        if let Some(child) = self.outermost_missing() {
            index = index.max(current_index(app, &child).await?.changed);
        }
        for (ancestor, served) in &self.deciders {
            index = index.max(served.adjust(current_index(app, ancestor).await?).changed);
        }
        Ok(index)
    }
}

/// Splits a path into its namespace, folder and key. A folder that no namespace can be named after stays part of the
/// key, so that it is merely missing: Spring tries one for each of its profiles.
fn split_path(path: &str) -> (NamespacePath, String, &str) {
    let parent = &path[..path.rfind('/').map_or(0, |slash| slash + 1)];
    let ends: Vec<_> = parent
        .match_indices(['/', ','])
        .take(NamespacePath::MAX_SEGMENTS)
        .collect();
    let longest = ends
        .into_iter()
        .rev()
        .find_map(|(end, _)| Some((parse_folder(&path[..end])?, end + 1)));
    let (namespace, length) = longest.unwrap_or_else(|| (NamespacePath::root(), 0));
    (namespace, path[..length].to_owned(), &path[length..])
}

/// Serves a read of `/v1/kv`, from the cache if possible, and records the caller as a reader of the namespace.
pub(in crate::http) async fn read(app: &App, ctx: &RequestContext) -> Result<Option<Response<Body>>, Problem> {
    // The closure only decides who may wait for a future log index, which Consul's routes have no parameter for.
    // `KvQuery::resolve` authorizes the caller.
    let read_point = match ctx.parameter("consistent") {
        Some(_) => app.read_barrier().await?,
        None => app.wait_for_consistency(ctx, |_| true).await?,
    };

    let query = &KvQuery::resolve(app, ctx)?;
    let entrance = Entrance::new(
        app,
        ctx,
        read_point,
        ReadScope::Effective,
        &query.namespace,
        Wanted::Current,
    );
    entrance.serve(move |read| answer(app, ctx, query, read)).await
}

async fn answer(app: &App, ctx: &RequestContext, query: &KvQuery, read: ValueRead<'_>) -> Result<Answer, Problem> {
    // `view.changed` wakes clients, and `view.revision` keys the cache.
    let view = read.served().adjust(current_index(app, &query.namespace).await?);
    let index = query.consul_index(app, view.changed).await?;
    let separator = ctx.parameter("separator").unwrap_or("");
    // All callers share the cache, so this must name everything that the body depends on besides the request's path.
    let inputs = format!(
        "{} {index} {} {} {}/{separator}",
        view.revision,
        query.namespace,
        query.shape as u8,
        read.served().cache_key_part()
    );
    // Boxed only if it runs: most reads are cached, and would copy this large future for nothing.
    let render = async { Box::pin(load_and_render(app, read, query, separator, index)).await };
    let cache_key = adapter::cache_key(app, ctx, &[&query.namespace], &inputs).await;
    let rendered = read.cached_view(&cache_key, render).await?;

    if !query.deciders.is_empty() && KvQuery::resolve(app, ctx)?.namespace != query.namespace {
        // The keeper has changed during this read, as when it deleted its last key in the folder. The read may have
        // found the folder empty, so ask the namespace that answers now.
        return Ok(Answer::start_again());
    }

    let guarded = read.guard_secrets(rendered.has_secrets.then_some(&query.namespace))?;

    let response = if query.shape == Shape::Raw {
        let mut response = rendered.to_response(HeaderValue::from_static("text/plain; charset=utf-8"));
        // The console shares this origin, so a browser must not take a value for a page.
        let headers = response.headers_mut();
        headers.insert(X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
        headers.insert(CONTENT_SECURITY_POLICY, HeaderValue::from_static("sandbox"));
        response
    } else {
        rendered.to_response(reply::JSON_CONTENT_TYPE)
    };

    // Under a rollout, a 404 counts as fetched too, because the change may have deleted the key.
    let fetched = if query.shape != Shape::Keys && (rendered.status.is_success() || read.served().is_staged()) {
        Fetched::UpTo(view.revision)
    } else {
        Fetched::NoValues
    };
    // Trying a folder that is not there, as Spring does, makes no one a reader of the namespace above it.
    let is_empty_folder = query.pattern.is_prefix && !rendered.status.is_success();
    let missing = query.missing.as_ref().filter(|_| is_empty_folder);
    let answer = guarded
        .record_in(missing.unwrap_or(&query.namespace), fetched)
        .answer(response);
    Ok(answer.amend(|response| set_query_headers(app, response, index)))
}

#[derive(Serialize)]
#[serde(rename_all = "PascalCase")]
struct KvPair {
    lock_index: u64,
    key: String,
    flags: u64,
    /// Base64, or `null` for an empty value.
    value: Option<String>,
    create_index: u64,
    modify_index: u64,
}

/// Reads the values that the caller is served and builds the body, after a cache miss. `index` is the `X-Consul-Index`.
/// If no key matches, the result is an empty 404, as in Consul.
async fn load_and_render(
    app: &App,
    read: ValueRead<'_>,
    query: &KvQuery,
    separator: &str,
    index: u64,
) -> Result<RenderedView, Problem> {
    let (namespace, patterns, mut budget) = (query.namespace.clone(), [query.stored_pattern()], WHOLE_VIEW);
    let (is_profile, served) = (query.folder.contains(','), read.served().clone());
    let selection = app.read_values(move |gate| {
        let view = gate.view;
        let selection = served.read(view, || {
            let mut selection = adapter::select_values(view, &namespace, &patterns, None, &mut budget)?;
            // A folder with a comma, such as `orders,prod`, is a Spring profile.
            if is_profile {
                retain_profile_keys(view, &namespace, &mut selection.versions)?;
            } else if selection
                .versions
                .iter()
                .any(|it| it.key.as_str().contains(FOLDER_SEPARATOR))
            {
                // Spring reads `tls/version` after `tls.version`, and would let it win.
                for layer in namespace.self_and_ancestors() {
                    drop_overrides_of_final_keys(view, &layer, &mut selection.versions)?;
                }
            }
            order::sort(view, &mut selection.versions)?;
            Ok(selection)
        })?;
        Ok((gate.has_secrets(&selection.versions), selection))
    });

    let (has_secrets, selection) = selection.await?;
    if selection.has_more || super::effective::exceeds_view_bytes(&selection.versions) {
        return Err(super::effective::view_too_large("read a longer prefix"));
    }
    let versions = selection.versions;
    if versions.is_empty() {
        return Ok(RenderedView {
            status: StatusCode::NOT_FOUND,
            ..RenderedView::default()
        });
    }

    let (query, separator, decryptor) = (query.clone(), separator.to_owned(), read.decryptor());
    let render = move || {
        if query.shape == Shape::Keys {
            return Ok(RenderedView::new(
                reply::to_json(&query.key_names(&separator, &versions))?,
                false,
            ));
        }

        let mut pairs = Vec::new();
        for version in versions {
            let version = decryptor.decrypt(version)?;
            let bytes = version.value.as_ref().map_or(&[][..], |value| value.canonical_bytes());
            if query.shape == Shape::Raw {
                return Ok(RenderedView::new(bytes.to_vec(), has_secrets));
            }
            pairs.push(KvPair {
                lock_index: 0,
                key: query.full_name(&version.key, ""),
                flags: 0,
                value: (!bytes.is_empty()).then(|| STANDARD.encode(bytes)),
                create_index: version.position.index.min(index),
                // Not the version's own index, which goes back when deleting an override uncovers an older value.
                modify_index: index,
            });
        }
        Ok(RenderedView::new(reply::to_json(&pairs)?, has_secrets))
    };
    run_blocking(render).await?
}

/// Keeps only the profile's own keys, without those that override a final key.
///
/// Spring reads a folder such as `orders,prod` on top of its other folders, so inherited keys in it would undo another
/// profile's overrides.
fn retain_profile_keys(
    view: &SnapshotView<'_>,
    profile: &NamespacePath,
    versions: &mut Vec<Version>,
) -> Result<(), ReadError> {
    drop_overrides_of_final_keys(view, profile, versions)?;
    versions.retain(|version| version.namespace == *profile);
    Ok(())
}

/// Drops the keys of `layer` that are, to Spring, another spelling of a final key from above it.
fn drop_overrides_of_final_keys(
    view: &SnapshotView<'_>,
    layer: &NamespacePath,
    versions: &mut Vec<Version>,
) -> Result<(), ReadError> {
    let (mut locks, none) = (FinalLocks::default(), FinalLocks::default());
    for inherited in versions.iter().filter(|version| layer.is_below(&version.namespace)) {
        let entry = view.described_entry(&inherited.namespace, &inherited.key)?;
        if let Some(value) = inherited
            .value
            .as_ref()
            .filter(|_| entry.is_some_and(|it| it.meta.is_final))
        {
            locks.add_key(&inherited.key, value);
        }
    }
    let is_locked = |own: &Version| {
        own.value
            .as_ref()
            .is_some_and(|value| locks.locks_more_than(&none, &own.key, value))
    };
    versions.retain(|version| version.namespace != *layer || locks.is_empty() || !is_locked(version));
    Ok(())
}

/// A blocking query: the index that the client has, and how long it waits for a higher one.
#[derive(Clone, Copy)]
pub(super) struct BlockingQuery {
    index: u64,
    wait: Duration,
}

impl BlockingQuery {
    /// Returns `None` if the request does not block. A long `wait` is shortened, since clients repeat the query.
    pub(super) fn parse(ctx: &RequestContext) -> Result<Option<Self>, Problem> {
        let parameter = |name| ctx.parameter(name).filter(|text| !matches!(*text, "" | "0" | "-1"));
        let wait = parameter("wait").map(str::parse::<jiff::SignedDuration>).transpose();
        let wait = wait.map_err(|_| bad_parameter("wait", "must be a duration such as 30s or 5m"))?;
        let wait = wait
            .filter(jiff::SignedDuration::is_positive)
            .map_or(LONGEST_WAIT, |wait| wait.unsigned_abs().min(LONGEST_WAIT));
        let index = parameter("index").map(str::parse).transpose();
        let index = index.map_err(|_| bad_parameter("index", "must be the X-Consul-Index of the last response"))?;
        Ok(index.map(|index| Self { index, wait }))
    }

    /// Waits until the view changes, the caller loses access, or the time is up. The steps around the wait are boxed,
    /// so that they take no memory during it.
    pub(super) async fn wait(self, app: &App, ctx: &RequestContext) -> Result<(), Problem> {
        let deadline = Instant::now() + self.wait;
        // Subscribe before the first check, so that no change falls between the check and the wait.
        let mut listener = listen(app, ctx)?;
        let _parked = ctx.park_connection();
        if Box::pin(self.is_from_other_history(app)).await? {
            return Ok(());
        }
        loop {
            if Box::pin(self.is_outdated(app, ctx)).await? || timeout_at(deadline, listener.changed()).await != Ok(true)
            {
                return Ok(());
            }
        }
    }

    /// Whether the index is from another log, such as the Consul that the client read before, or from entries that a
    /// restore took back. A lower index in the response resets the client.
    async fn is_from_other_history(self, app: &App) -> Result<bool, Problem> {
        let is_ahead = || self.index > app.validator.applied_position().index;
        if is_ahead() {
            // It may be from a node that is ahead of this one; responding now would take the client back in time.
            app.read_barrier().await?;
        }
        let cluster = app.reader.state().cluster();
        Ok(is_ahead() || cluster.is_some_and(|it| it.has_lost_entry(self.index)))
    }

    async fn is_outdated(self, app: &App, ctx: &RequestContext) -> Result<bool, Problem> {
        let query = KvQuery::resolve(app, ctx)?;
        let served = Served::find(app, ctx, &query.namespace);
        let changed = served.adjust(current_index(app, &query.namespace).await?).changed;
        Ok(query.consul_index(app, changed).await? > self.index)
    }
}

/// Subscribes to everything that may change the response to the request.
fn listen(app: &App, ctx: &RequestContext) -> Result<Listener, Problem> {
    let query = KvQuery::resolve(app, ctx)?;
    let permit = acquire_permit(app, &ctx.authenticated()?.person.principal)?;
    // A listener also wakes for ancestors, so use the deepest namespace that could answer, even if it is missing.
    let deepest = query.possible_child().or(query.missing).unwrap_or(query.namespace);
    Ok(Listener::new(app.feed.clone(), permit, &deepest))
}

/// Serves the health routes. They need no token, so they give the address that the client used instead of a member's.
pub(in crate::http) fn read_status(app: &App, ctx: &RequestContext) -> Result<Response<Body>, Problem> {
    let host = ctx.headers().get(HOST).and_then(|host| host.to_str().ok());
    let address = host.or(ctx.head().uri.host()).unwrap_or("confman");
    let mut response = reply::json(&if ctx.route.id == RouteId::ConsulLeader {
        json!(if has_leader(app) { address } else { "" })
    } else if ctx.route.id == RouteId::ConsulPeers {
        json!([address])
    } else if ctx.route.id == RouteId::ConsulAgent {
        // `consul watch` asks for the name to test its connection.
        json!({"Config": {"NodeName": "confman"}})
    } else {
        json!({})
    })?;
    set_query_headers(app, &mut response, 1);
    Ok(response)
}

fn has_leader(app: &App) -> bool {
    app.raft.server_metrics().borrow_watched().current_leader.is_some()
}

fn set_query_headers(app: &App, response: &mut Response<Body>, index: u64) {
    let headers = response.headers_mut();
    let age = headers.get(reply::AGE_HEADER).cloned();
    headers.insert(INDEX_HEADER, index.into());
    headers.insert(LAST_CONTACT_HEADER, age.unwrap_or(HeaderValue::from_static("0")));
    headers.insert(
        KNOWN_LEADER_HEADER,
        HeaderValue::from_static(if has_leader(app) { "true" } else { "false" }),
    );
}
