//! Serves a namespace's effective view: its own values on top of those it inherits. Read access to the namespace covers
//! the inherited values too. Rendered views are shared through the `ViewCache`, unless they have a preview or failures.
//!
//! A preview (`request=ID`) shows the view as if that open request were published. With `failures=true`, a value that
//! comes from a failed change says so.
//!
//! Cursors carry the view's [change index](crate::http::response::view_cache::ViewIndex), so that no client combines
//! pages from before and after a change.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::body::Body;
use confman_api::effective::EffectiveValueView;
use confman_api::history::FailureView;
use confman_api::limits;
use confman_api::listing::Page;
use confman_api::problem::{Problem, ProblemType};
use confman_api::reading::{Representation, ViewRepresentation};
use confman_api::target::{self, KeyTarget};
use confman_core::access::Action;
use confman_core::digest::Digest;
use confman_core::entry::Version;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_formats::write::dotenv::{self, Dialect};
use confman_formats::write::{Layout, object, properties};
use confman_schema::SchemaSet;
use confman_store::{PageBudget, ReadError, SnapshotView};
use confman_views::failures;
use http::header::{IF_NONE_MATCH, VARY};
use http::{HeaderValue, Response};

use super::collisions::{remove_lost_members, sort_for_nesting, sort_winners_first};
use super::config::value_response;
use super::preview::{self, Preview};
use super::view_index::{current_index, current_revision, merged_since, view_revision};
use crate::auth::access::{self, Namespaces};
use crate::auth::caller::AuthenticatedCaller;
use crate::budget::large_work;
use crate::http::extract::context::{
    RequestContext, bad_parameter, not_found, reject_namespace_parameters, reject_parameters, storage_problem,
};
use crate::http::extract::cursor;
use crate::http::extract::path_target::{PathTarget, ResolvedTarget};
use crate::http::response::listing::page_to_yaml;
use crate::http::response::negotiate;
use crate::http::response::reply;
use crate::http::response::view_cache::{RenderedView, ViewKey};
use crate::http::served::{Answer, Entrance, Fetched, Guarded, Served, ValueRead, Wanted};
use crate::http::{App, run_blocking};
use crate::readers::ReadScope;

const PREFIX: &str = "/api/v1/effective";

/// Returns one effective value or the whole view, depending on the path.
pub async fn read(app: &App, ctx: &RequestContext) -> Result<Option<Response<Body>>, Problem> {
    let target = PathTarget::parse(target::strip_route_prefix(ctx.path(), PREFIX))?;
    let actor = ctx.authenticated()?;
    let resolve = |namespaces: &Namespaces| resolve_existing(&target, namespaces, actor);
    let read_point = app
        .wait_for_consistency(ctx, |namespaces| resolve(namespaces).is_some())
        .await?;
    let resolved = resolve(&app.reader.state().namespaces()).ok_or_else(not_found)?;
    let (resolved, wanted) = (&resolved, wanted_values(ctx)?);
    let entrance = Entrance::new(app, ctx, read_point, ReadScope::Effective, resolved.namespace(), wanted);
    entrance.serve(move |read| answer(app, ctx, resolved, read)).await
}

async fn answer(
    app: &App,
    ctx: &RequestContext,
    target: &ResolvedTarget<'_>,
    read: ValueRead<'_>,
) -> Result<Answer, Problem> {
    let preview = Preview::from_query(app, ctx, target.namespace()).await?;
    let is_preview = preview.is_some();
    let (guarded, mut response) = match target {
        ResolvedTarget::Namespace(namespace) => read_view(app, ctx, namespace, preview, read).await?,
        ResolvedTarget::Key(key) => read_value(app, ctx, key, preview, read).await?,
    };
    let fetched = if is_preview {
        reply::set_no_store(&mut response);
        Fetched::NotAsReader
    } else {
        Fetched::UpTo(read.point().index)
    };
    Ok(guarded.record(fetched).answer(response))
}

fn wanted_values(ctx: &RequestContext) -> Result<Wanted, Problem> {
    if ctx.bool_parameter("permanent")? || ctx.parameter(preview::PARAMETER).is_some() {
        return Ok(Wanted::Permanent);
    }
    Ok(Wanted::Current)
}

/// Resolves `target` for `actor`, requiring its namespace to exist.
fn resolve_existing<'t>(
    target: &'t PathTarget<'_>,
    namespaces: &Namespaces,
    actor: &AuthenticatedCaller,
) -> Option<ResolvedTarget<'t>> {
    let resolved = target.resolve(namespaces, actor, Action::ReadPublished);
    resolved.filter(|resolved| namespaces.contains_key(resolved.namespace()))
}

/// Returns the namespace that the request's path currently refers to, or `None` if the caller may not read it.
pub(super) fn target_namespace(app: &App, ctx: &RequestContext) -> Result<Option<NamespacePath>, Problem> {
    let target = PathTarget::parse(target::strip_route_prefix(ctx.path(), PREFIX))?;
    let resolved = resolve_existing(&target, &app.reader.state().namespaces(), ctx.authenticated()?);
    Ok(resolved.map(|resolved| resolved.namespace().clone()))
}

/// Returns the namespaces that contribute to the effective view of `namespace`, nearest first.
pub(super) fn view_layers(view: &SnapshotView<'_>, namespace: &NamespacePath) -> Vec<NamespacePath> {
    access::inheritance_layers(view.namespaces(), namespace)
}

/// Responds with the effective value of one key.
async fn read_value<'r>(
    app: &App,
    ctx: &RequestContext,
    key: &KeyTarget,
    preview: Option<Arc<Preview>>,
    read: ValueRead<'r>,
) -> Result<(Guarded<'r>, Response<Body>), Problem> {
    let representation = negotiate::select_representation(ctx.headers())?;
    let masks_secrets = masks_secrets(
        ctx,
        matches!(representation, Representation::Json | Representation::Yaml),
    )?;

    let (target, caller_view) = (key.clone(), read.served().clone());
    let found = app.read_values(move |gate| {
        if let Some(preview) = preview {
            return preview.read_value(gate, &target.key);
        }
        let layers = view_layers(gate.view, &target.namespace);
        let version = caller_view.read(gate.view, || gate.view.effective_version(&layers, &target.key))?;
        // `mask` only flags the version if a schema makes its key secret. The value is left out later, if at all.
        Ok(Ok(version.map(|version| gate.mask(version))))
    });

    let Some(version) = found.await?? else {
        // `attempt` is above 0 if a rollout's stage has selected the caller. A canary that finds its key deleted has
        // fetched the change too, and `answer` records nothing after an error.
        if read.served().attempt > 0 {
            read.guard_secrets(None)?.record(Fetched::UpTo(read.point().index));
        }
        return Err(not_found());
    };

    let for_views = ["limit", "cursor", "dialect", "partial", "plain", failures::PARAMETER];
    reject_namespace_parameters(ctx, &for_views)?;
    let is_secret = version.is_secret();
    let guarded = read.guard_secrets((is_secret && !masks_secrets).then_some(&key.namespace))?;
    let number = version.number;
    let digest = version.digest.ok_or_else(not_found)?;
    let schemas = app.deprecation_schemas(&key.namespace).await;
    let deprecated = schemas.key_rules(key.key.as_str()).deprecated;

    // A masked secret never gets a 304. The digest is the same as before the key became a secret, so the client would
    // keep an earlier response that has the value.
    let mut response = if !(masks_secrets && is_secret) && negotiate::is_not_modified(ctx.headers(), &digest) {
        reply::not_modified()
    } else {
        let version = if masks_secrets {
            Arc::new(version)
        } else {
            guarded.decrypt(Arc::new(version))?
        };
        let value = version.value.as_ref().ok_or_else(not_found)?;
        let value_view = value_view(&version, &schemas, masks_secrets).ok_or_else(corrupt_value_problem)?;
        let document = serde_json::to_vec(&value_view).map_err(|error| storage_problem(&error))?;
        value_response(value, representation, || document)?
    };

    reply::set_value_headers(&mut response, number, &digest);
    if let Some(advice) = deprecated {
        reply::set_deprecated(&mut response, &advice);
    }
    if is_secret && !masks_secrets {
        reply::set_has_secret(&mut response);
    } else if is_secret {
        reply::set_no_store(&mut response);
    }
    Ok((guarded, response))
}

/// Parses `secrets=masked`. Only a format with metadata can tell a masked value from a real one.
fn masks_secrets(ctx: &RequestContext, has_metadata: bool) -> Result<bool, Problem> {
    if !has_metadata {
        reject_parameters(
            ctx,
            &["secrets", failures::PARAMETER],
            "is for JSON and YAML with metadata",
        )?;
    }
    ctx.masks_secrets()
}

fn value_view(version: &Version, schemas: &SchemaSet, masks_secrets: bool) -> Option<EffectiveValueView> {
    let rules = schemas.key_rules(version.key.as_str());
    if masks_secrets && version.is_secret() {
        return EffectiveValueView::masked(version, rules.deprecated);
    }
    EffectiveValueView::from_version(version, rules.deprecated)
}

#[derive(Clone, Copy)]
struct ViewFormat {
    representation: ViewRepresentation,
    dialect: Dialect,
    /// Whether to omit keys that dotenv cannot represent, instead of failing.
    is_partial: bool,
    /// Whether JSON and YAML are one object of keys and values, instead of a list with metadata.
    is_plain: bool,
    masks_secrets: bool,
}

impl ViewFormat {
    fn from_query(ctx: &RequestContext, representation: ViewRepresentation) -> Result<Self, Problem> {
        if representation != ViewRepresentation::Dotenv {
            reject_parameters(ctx, &["dialect", "partial"], "is for Accept: text/x-dotenv")?;
        }
        let dialect = ctx.parameter("dialect").map(str::parse).transpose();
        let dialect = dialect.map_err(|_| bad_parameter("dialect", "must be sh, docker or node"))?;
        let mut format = Self {
            representation,
            dialect: dialect.unwrap_or_default(),
            is_partial: ctx.bool_parameter("partial")?,
            is_plain: ctx.bool_parameter("plain")?,
            masks_secrets: false,
        };
        format.masks_secrets = masks_secrets(ctx, format.has_metadata())?;
        Ok(format)
    }

    fn has_metadata(self) -> bool {
        !self.is_plain && self.is_document()
    }

    fn is_document(self) -> bool {
        matches!(self.representation, ViewRepresentation::Json | ViewRepresentation::Yaml)
    }

    fn is_paged(self) -> bool {
        !self.is_plain && self.representation == ViewRepresentation::Json
    }

    /// Returns the text that identifies this format in a view's cache key and `ETag`.
    fn cache_key_part(self) -> String {
        let (media_type, plain) = (
            self.representation.media_type(),
            if self.is_plain { " plain" } else { "" },
        );
        format!(
            "{media_type} {} {} {}{plain}",
            self.dialect, self.is_partial, self.masks_secrets
        )
    }
}

/// Responds with one page of the view as JSON with metadata, or with the whole view in another format.
async fn read_view<'r>(
    app: &App,
    ctx: &RequestContext,
    namespace: &NamespacePath,
    preview: Option<Arc<Preview>>,
    read: ValueRead<'r>,
) -> Result<(Guarded<'r>, Response<Body>), Problem> {
    let representation = negotiate::select_view_representation(ctx.headers())?;
    let format = ViewFormat::from_query(ctx, representation)?;
    let (limit, bytes) = if format.is_paged() {
        (ctx.page_limit()?, PageBudget::DEFAULT_BYTES)
    } else {
        let reason = "is for JSON with metadata; other formats are not paginated";
        reject_parameters(ctx, &["limit", "cursor"], reason)?;
        (limits::VIEW_KEYS.value, limits::VIEW_BYTES.value)
    };
    let (after, first_page_index) = parse_cursor(ctx)?;

    let caller = ctx.authenticated()?;
    let failures_for = ctx
        .bool_parameter(failures::PARAMETER)?
        .then(|| AuthenticatedCaller::clone(caller));
    // The cache key names neither a request nor the caller's roles, so previews and failures bypass the cache.
    let is_shared = preview.is_none() && failures_for.is_none();
    let query = ViewQuery {
        namespace: namespace.clone(),
        served: read.served().clone(),
        preview,
        failures_for,
        format,
        after,
        budget: PageBudget { items: limit, bytes },
    };

    // Read the revision before the values. A cache key that is older than its values soon falls out of use, but one
    // that is newer than its values would hide a change.
    let key = ViewKey {
        cursor_inputs: format.is_paged().then(|| cursor::query_fingerprint(ctx)),
        accepts_gzip: confman_console::accepts_gzip(ctx.headers()),
        ..app.view_key(view_inputs(app, &query)?, &[namespace]).await
    };

    let is_current = |etag: &Digest| negotiate::is_not_modified(ctx.headers(), etag);
    // Only a first page can return 304 this early; a later page must first be checked against the first page. A
    // tag does not tell whether its view has secrets, so the caller must be one who would get them.
    if is_shared
        && first_page_index.is_none()
        && ctx.headers().contains_key(IF_NONE_MATCH)
        && let Some(etag) = app.views.known_etag(&key).filter(is_current)
        && (format.masks_secrets || read.gets_secrets(namespace))
    {
        let response = with_view_headers(reply::not_modified(), &key, &etag);
        return Ok((read.guard_secrets(None)?, response));
    }

    let rendered = if is_shared {
        read.cached_view(&key, load_and_render(app, ctx, read, query, key.accepts_gzip))
            .await?
    } else {
        Box::pin(load_and_render(app, ctx, read, query, key.accepts_gzip)).await?
    };
    let guarded = read.guard_secrets(rendered.has_secrets.then_some(namespace))?;

    if let Some(first) = first_page_index
        && has_changed_since(app, ctx, namespace, first).await?
    {
        let detail = "the view has changed since its first page; start again without a cursor";
        return Err(Problem::new(ProblemType::Conflict, detail).field("cursor"));
    }

    let etag = rendered.etag.ok_or_else(corrupt_value_problem)?;
    let response = if is_current(&etag) {
        reply::not_modified()
    } else {
        rendered.to_response(HeaderValue::from_static(representation.media_type()))
    };
    Ok((guarded, with_view_headers(response, &key, &etag)))
}

/// Returns whether the view may differ from the one at log `index`: it has changed since, this node has not applied
/// that entry yet, or a restore lost that entry.
async fn has_changed_since(
    app: &App,
    ctx: &RequestContext,
    namespace: &NamespacePath,
    index: u64,
) -> Result<bool, Problem> {
    let is_lost = app.reader.state().cluster().is_some_and(|it| it.has_lost_entry(index));
    let is_ahead = index > app.validator.applied_position().index;
    let served = wanted_values(ctx)?.find(app, ctx, namespace);
    let current = served.adjust(current_index(app, namespace).await?);
    Ok(is_lost || is_ahead || current.changed > index)
}

/// Identifies a page of a view, or the whole view.
struct ViewQuery {
    namespace: NamespacePath,
    served: Served,
    preview: Option<Arc<Preview>>,
    /// The caller, if they ask for failures. What those name depends on their roles.
    failures_for: Option<AuthenticatedCaller>,
    format: ViewFormat,
    /// The last key of the previous page.
    after: Option<ConfigKey>,
    budget: PageBudget,
}

/// Reads and renders a view after a cache miss.
async fn load_and_render(
    app: &App,
    ctx: &RequestContext,
    read: ValueRead<'_>,
    query: ViewQuery,
    compress: bool,
) -> Result<RenderedView, Problem> {
    let (view_format, limit) = (query.format, query.budget.items);
    let schemas = app.deprecation_schemas(&query.namespace).await;
    // Only a paged view needs its change index, but that must be read before the values.
    let changed = if view_format.is_paged() {
        query.served.adjust(current_index(app, &query.namespace).await?).changed
    } else {
        0
    };

    let loaded = app.read_values(move |gate| {
        let page = if let Some(preview) = &query.preview {
            let mut page = preview.read_page(gate, query.after.as_ref(), query.budget)?;
            if let Ok((versions, _)) = &mut page {
                sort_contested(gate.view, query.format, versions)?;
            }
            page
        } else {
            let (versions, next) = query.served.read(gate.view, || read_versions(gate.view, &query))?;
            Ok((versions.into_iter().map(|version| gate.mask(version)).collect(), next))
        };

        let mut failed = BTreeMap::new();
        if let (Some(caller), Ok((versions, _))) = (&query.failures_for, &page) {
            for version in versions {
                let failure = failures::find(gate.view, caller, version)?;
                failed.extend(failure.map(|failure| (version.key.clone(), failure)));
            }
        }
        Ok((page, failed, view_revision(gate.view, &query.namespace)?))
    });

    let (page, failed, revision) = loaded.await?;
    let (versions, next) = page?;
    let has_secrets = !view_format.masks_secrets && versions.iter().any(Version::is_secret);
    let suffix = cursor::index_suffix(changed);
    let next_cursor = next.map(|key| cursor::encode(ctx, &format!("{key}{suffix}")));

    // This format has no next page. Fail rather than return a part of the view.
    if !view_format.is_paged() && (next_cursor.is_some() || exceeds_view_bytes(&versions)) {
        let field = if view_format.is_plain { "plain" } else { "Accept" };
        return Err(view_too_large("JSON is paginated, unless it is plain").field(field));
    }

    let decryptor = read.decryptor();
    let rendered = run_blocking(move || {
        // A tag must not let anyone test guesses of a secret, so a view with secrets is tagged by its masked form.
        let masked =
            has_secrets.then(|| masked_tag_input(&versions, &failed, &schemas, next_cursor.as_deref(), view_format));
        let versions = if view_format.masks_secrets {
            versions
        } else {
            let decrypted = versions.into_iter().map(|version| decryptor.decrypt(version));
            decrypted.collect::<Result<_, _>>()?
        };

        let bytes = large_work::json_bytes(versions.iter().filter_map(|version| version.value.as_ref()));
        let body = large_work::run(bytes, || {
            render_view(&versions, &failed, &schemas, limit, next_cursor, view_format)
        })?;

        let content = Digest::of(masked.as_ref().map_or(body.as_slice(), String::as_bytes));
        let rendered = RenderedView {
            etag: Some(Digest::of(
                format!("{} {content}", view_format.cache_key_part()).as_bytes(),
            )),
            revision,
            ..RenderedView::new(body, has_secrets)
        };
        Ok(if compress { rendered.compress() } else { rendered })
    });
    rendered.await?
}

/// Identifies a response that has secrets, by their versions instead of their values.
///
/// A plain value contributes its digest. A secret contributes only the namespace and log index of its version. Formats
/// with metadata also show the origin and deprecation of every key, so those count too.
fn masked_tag_input(
    versions: &[Version],
    failed: &BTreeMap<ConfigKey, FailureView>,
    schemas: &SchemaSet,
    next_cursor: Option<&str>,
    format: ViewFormat,
) -> String {
    let has_metadata = format.has_metadata();
    let items = versions.iter().map(|version| {
        let (key, digest) = (&version.key, version.digest.filter(|_| !version.is_secret()));
        let origin = (has_metadata || digest.is_none()).then_some((&version.namespace, version.position.index));
        let advice = has_metadata.then(|| schemas.key_rules(key.as_str()).deprecated);
        serde_json::json!([key, digest, origin, advice]).to_string()
    });
    let failed = failed.iter().map(|failure| serde_json::json!(failure).to_string());
    items.chain(failed).chain(next_cursor.map(str::to_owned)).collect()
}

/// Parses the cursor into the key to resume after and the first page's change index.
fn parse_cursor(ctx: &RequestContext) -> Result<(Option<ConfigKey>, Option<u64>), Problem> {
    let Some(text) = cursor::decode(ctx)? else {
        return Ok((None, None));
    };
    let (key, revision) = cursor::split_index_suffix(&text)?;
    let key = ConfigKey::parse(key).map_err(|_| cursor::invalid_cursor())?;
    Ok((Some(key), Some(revision)))
}

/// Computes a digest that changes whenever the response may have changed.
fn view_inputs(app: &App, query: &ViewQuery) -> Result<Digest, Problem> {
    let (namespace, limit) = (&query.namespace, query.budget.items);
    let (revision, format) = (
        current_revision(app, namespace)?.max(merged_since(app)),
        query.format.cache_key_part(),
    );
    let after = query.after.as_ref().map_or("", ConfigKey::as_str);
    let served = query.served.cache_key_part();
    let text = format!("{revision} {namespace} {format} {limit} {served}/{after}");
    Ok(Digest::of(text.as_bytes()))
}

fn with_view_headers(mut response: Response<Body>, key: &ViewKey, etag: &Digest) -> Response<Body> {
    // A strong entity tag must identify one encoding, so clients that accept gzip get a weak tag. `If-None-Match`
    // matches both kinds.
    let tag = negotiate::format_etag(etag);
    reply::set_etag(&mut response, if key.accepts_gzip { format!("W/{tag}") } else { tag });
    response
        .headers_mut()
        .insert(VARY, HeaderValue::from_static("accept, accept-encoding"));
    response
}

/// Reads the versions of one page, and returns the last key if more remain.
fn read_versions(view: &SnapshotView<'_>, query: &ViewQuery) -> Result<(Vec<Version>, Option<ConfigKey>), ReadError> {
    let (mut versions, mut budget) = (Vec::new(), query.budget);
    let layers = view_layers(view, &query.namespace);
    let next = view.visit_effective_versions(&layers, query.after.as_ref(), &mut budget, |version| {
        versions.push(version);
    })?;
    sort_contested(view, query.format, &mut versions)?;
    Ok((versions, next))
}

/// Where several keys want one name in `format`, puts the winner first, so that it gets the name.
///
/// In dotenv, `db.url` and `db-url` both become `db_url`; the order matters only for a partial file, since a complete
/// one fails. In a plain document, the key `db` competes with the object that holds `db/url`.
fn sort_contested(view: &SnapshotView<'_>, format: ViewFormat, versions: &mut [Version]) -> Result<(), ReadError> {
    if !format.is_document() {
        remove_lost_members(view, versions)?;
    }
    if format.is_partial {
        let layout = Layout::Dotenv(format.dialect);
        sort_winners_first(view, versions, |key| layout.name_for_key(key).ok())?;
    } else if format.is_plain && format.is_document() {
        sort_for_nesting(view, versions)?;
    }
    Ok(())
}

fn render_view(
    versions: &[Version],
    failed: &BTreeMap<ConfigKey, FailureView>,
    schemas: &SchemaSet,
    limit: usize,
    next_cursor: Option<String>,
    view_format: ViewFormat,
) -> Result<Vec<u8>, Problem> {
    let document = || {
        let items = versions.iter().map(|version| {
            Some(EffectiveValueView {
                failure: failed.get(&version.key).cloned(),
                ..value_view(version, schemas, view_format.masks_secrets)?
            })
        });
        let items: Option<Vec<_>> = items.collect();
        let page = Page::new(items.ok_or_else(corrupt_value_problem)?, limit, next_cursor);
        serde_json::to_vec(&page).map_err(|error| storage_problem(&error))
    };

    let values = || {
        versions
            .iter()
            .filter_map(|version| Some((&version.key, version.value.as_ref()?)))
    };

    match view_format.representation {
        ViewRepresentation::Json if view_format.is_plain => Ok(object::render_nested(values()).into_bytes()),
        ViewRepresentation::Yaml if view_format.is_plain => reply::to_yaml(object::render_nested(values()).as_bytes()),
        ViewRepresentation::Json => document(),
        ViewRepresentation::Yaml => page_to_yaml(&document()?),
        ViewRepresentation::Dotenv => {
            let file = dotenv::render(values(), view_format.dialect);
            match file.omitted.first() {
                // Fail unless the client asked for a partial file, so that an application never starts with a variable
                // missing.
                Some(error) if !view_format.is_partial => Err(error.to_problem()),
                Some(_) | None => Ok(file.output.into_bytes()),
            }
        }
        ViewRepresentation::Properties => Ok(properties::render(values()).into_bytes()),
    }
}

/// Whether `versions` are too large for a response without pages. A `PageBudget` alone lets the last value exceed it.
pub(super) fn exceeds_view_bytes<'v>(versions: impl IntoIterator<Item = &'v Version>) -> bool {
    let values = versions.into_iter().filter_map(|version| version.value.as_ref());
    let bytes: usize = values.map(|value| value.canonical_bytes().len()).sum();
    bytes > limits::VIEW_BYTES.value
}

pub(super) fn view_too_large(advice: &str) -> Problem {
    let detail = format!("the effective view is too large for one response; {advice}");
    let limit = format!(
        "{} and {}",
        limits::VIEW_KEYS.format_value(),
        limits::VIEW_BYTES.format_value()
    );
    Problem::new(ProblemType::NotAcceptable, detail).limit(limit)
}

fn corrupt_value_problem() -> Problem {
    Problem::new(ProblemType::Internal, "a stored value cannot be shown")
}
