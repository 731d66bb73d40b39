//! What a namespace sees: its own values over those that it inherits. Who may read the namespace may read what it sees,
//! since that is what inheriting means.

use std::sync::Arc;

use axum::body::Body;
use confman_api::effective::EffectiveValueView;
use confman_api::history::is_hidden;
use confman_api::limits;
use confman_api::listing::Page;
use confman_api::problem::{Problem, ProblemType};
use confman_api::reading::ViewRepresentation;
use confman_api::target::{self, KeyTarget};
use confman_core::access::Action;
use confman_core::digest::Digest;
use confman_core::entry::Version;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::namespace::{inheritance_chain, iter_lineage};
use confman_core::state::StateView as _;
use confman_formats::write::dotenv::{self, Dialect};
use confman_formats::write::{Layout, properties};
use confman_schema::SchemaSet;
use confman_store::{PageBudget, ReadError, SnapshotView};
use http::header::{CONTENT_ENCODING, VARY};
use http::{HeaderValue, Response, StatusCode};

use super::collisions::oldest_first;
use super::config::represent;
use crate::auth::access::{self, Namespaces, lineage};
use crate::auth::known::Known;
use crate::http::App;
use crate::http::extract::call::{Call, bad_parameter, not_found, refuse_parameters, storage_problem};
use crate::http::extract::cursor;
use crate::http::extract::named::{Named, Target};
use crate::http::response::negotiate;
use crate::http::response::reply;
use crate::http::response::view_cache::{Rendered, ViewKey};
use crate::raft::read::Seen;

const PREFIX: &str = "/api/v1/effective";

/// One value, or all of them: whichever the path names.
pub async fn read(app: &App, call: &Call) -> Result<Response<Body>, Problem> {
    let target = Target::parse(target::strip_route_prefix(call.path(), PREFIX))?;
    let actor = call.actor()?;
    let named = |namespaces: &Namespaces| named(&target, namespaces, actor);
    let seen = app.fresh_for(call, |namespaces| named(namespaces).is_some()).await?;
    match named(&app.reader.state().namespaces()) {
        Some(Named::Namespace(namespace)) => view(app, call, namespace, seen).await,
        Some(Named::Key(key)) => value(app, call, key, seen).await,
        None => Err(not_found()),
    }
}

/// What `target` names for `actor`, in a namespace that exists.
fn named<'t>(target: &'t Target, namespaces: &Namespaces, actor: &Known) -> Option<Named<'t>> {
    let named = target.resolve(namespaces, actor, Action::ReadPublished);
    named.filter(|named| namespaces.contains_key(named.namespace()))
}

/// The namespace whose view the path of `call` names, or a key of it, for its caller now; none if nothing that they may read.
pub(super) fn viewed(app: &App, call: &Call) -> Result<Option<NamespacePath>, Problem> {
    let target = Target::parse(target::strip_route_prefix(call.path(), PREFIX))?;
    let named = named(&target, &app.reader.state().namespaces(), call.actor()?);
    Ok(named.map(|named| named.namespace().clone()))
}

/// The last log index at which a value that `namespace` sees may have changed, or what it inherits from.
pub(super) fn revision(view: &SnapshotView<'_>, namespace: &NamespacePath) -> Result<u64, ReadError> {
    let lineage = lineage(view.namespaces(), namespace);
    let last = inheritance_chain(iter_lineage(&lineage)).try_fold(0, |last: u64, layer| {
        Ok::<_, ReadError>(last.max(layer.revision).max(view.content_revision(&layer.path)?))
    })?;
    // Rows may be newer than the namespaces: what is inherited may be another thing by then.
    Ok(last.min(view.applied().map_or(0, |applied| applied.index)))
}

/// [`revision`] of the state that is applied now.
pub(super) fn current_revision(app: &App, namespace: &NamespacePath) -> Result<u64, Problem> {
    let found = app.reader.state().read(|view| {
        let applied = view.applied().map_or(0, |applied| applied.index);
        app.views.revision(namespace, applied, || revision(view, namespace))
    });
    found.map_err(|error| storage_problem(&error))
}

/// The namespaces that are seen through `namespace` at the moment of `view`, nearest first.
pub(super) fn layers(view: &SnapshotView<'_>, namespace: &NamespacePath) -> Vec<NamespacePath> {
    access::layers(view.namespaces(), namespace)
}

/// The value of one key as its namespace sees it.
async fn value(app: &App, call: &Call, key: &KeyTarget, seen: Seen) -> Result<Response<Body>, Problem> {
    let of_namespaces = ["limit", "cursor", "dialect", "partial"];
    refuse_parameters(call, &of_namespaces, "is for namespaces; the path does not name one")?;
    let representation = negotiate::representation(call.headers())?;
    let wanted = key.clone();
    let version = app
        .list(move |view| view.effective_version(&layers(view, &wanted.namespace), &wanted.key))
        .await?
        .ok_or_else(not_found)?;
    let number = version.number;
    let digest = version.digest.ok_or_else(not_found)?;
    let is_secret = is_hidden(&version);
    let deprecated = app.deprecating(&key.namespace).key_rules(key.key.as_str()).deprecated;
    let mut response = if negotiate::is_known(call.headers(), &digest) {
        reply::not_modified()
    } else {
        let version = app.open(Arc::new(version))?;
        let value = version.value.as_ref().ok_or_else(not_found)?;
        let shown = EffectiveValueView::of(&version, deprecated.clone()).ok_or_else(damaged)?;
        let document = serde_json::to_vec(&shown).map_err(|error| storage_problem(&error))?;
        represent(value, representation, || document)?
    };
    reply::mark_value(&mut response, number, &digest);
    if let Some(advice) = deprecated {
        reply::mark_deprecated(&mut response, &advice);
    }
    if is_secret {
        reply::mark_secret(&mut response);
    }
    reply::mark_seen(&mut response, seen);
    Ok(response)
}

/// The format that a view is asked for in.
#[derive(Clone, Copy)]
struct Form {
    representation: ViewRepresentation,
    dialect: Dialect,
    /// True to leave out what dotenv cannot render, instead of refusing.
    is_partial: bool,
}

impl Form {
    fn of(call: &Call, representation: ViewRepresentation) -> Result<Self, Problem> {
        if representation != ViewRepresentation::Dotenv {
            refuse_parameters(call, &["dialect", "partial"], "is for Accept: text/x-dotenv")?;
        }
        let dialect = call.parameter("dialect").map(str::parse).transpose();
        let dialect = dialect.map_err(|_| bad_parameter("dialect", "must be sh, docker or node"))?;
        Ok(Self {
            representation,
            dialect: dialect.unwrap_or_default(),
            is_partial: call.flag("partial")?,
        })
    }

    /// What tells it from the others in an entity tag.
    fn name(self) -> String {
        let media_type = self.representation.media_type();
        if self.representation == ViewRepresentation::Dotenv {
            return format!("{media_type} {} {}", self.dialect, self.is_partial);
        }
        media_type.to_owned()
    }
}

/// One page of the view as JSON, or all of it as something else.
async fn view(app: &App, call: &Call, namespace: &NamespacePath, seen: Seen) -> Result<Response<Body>, Problem> {
    let representation = negotiate::view_representation(call.headers())?;
    let (limit, bytes) = match representation {
        ViewRepresentation::Json => (call.page_limit()?, PageBudget::BYTES),
        ViewRepresentation::Yaml | ViewRepresentation::Dotenv | ViewRepresentation::Properties => {
            refuse_parameters(
                call,
                &["limit", "cursor"],
                "is for JSON; other formats are not paginated",
            )?;
            (limits::VIEW.value, limits::VIEW_BYTES.value)
        }
    };
    let (after, first_page) = place(call)?;
    let wanted = Wanted {
        namespace: namespace.clone(),
        form: Form::of(call, representation)?,
        after,
        room: PageBudget { items: limit, bytes },
    };
    let state = app.reader.state();
    // Before the values are read: a tag may be older than they are, and then is asked about once more, but never newer.
    let key = ViewKey {
        tag: tag(app, &wanted)?,
        cursor: (representation == ViewRepresentation::Json)
            .then(|| (cursor::fingerprint(call), state.cluster_version())),
        keys: app.judge.secrets().fingerprint(),
        accepts_gzip: confman_console::accepts_gzip(call.headers()),
    };
    let is_known = negotiate::is_known(call.headers(), &key.tag);
    // A later page is only worth keeping if it still fits the first, so its cursor is checked first.
    if first_page.is_none() && is_known {
        return Ok(marked(reply::not_modified(), &key, seen));
    }
    let cached = if let Some(cached) = app.views.get(&key) {
        cached
    } else {
        // A publish wakes every watcher at once. Those who wait for the one that renders must not use up the node's places.
        let rendering = app.views.get_or_render(&key, load(app, call, wanted, key.accepts_gzip));
        Box::pin(call.pausing(rendering)).await?
    };
    let rendered = cached.as_ref().as_ref().map_err(Problem::clone)?;
    if first_page.is_some_and(|first| first != rendered.revision) {
        let detail = "the view has changed since its first page; start again without a cursor";
        return Err(Problem::new(ProblemType::Conflict, detail).field("cursor"));
    }
    if is_known {
        return Ok(marked(reply::not_modified(), &key, seen));
    }
    let content_type = HeaderValue::from_static(representation.media_type());
    let mut response = reply::with_shared_body(StatusCode::OK, content_type, rendered.body.clone());
    if rendered.is_gzip {
        response
            .headers_mut()
            .insert(CONTENT_ENCODING, HeaderValue::from_static("gzip"));
    }
    if rendered.has_secrets {
        reply::mark_secret(&mut response);
    }
    Ok(marked(response, &key, seen))
}

/// A page of a view, or all of it.
struct Wanted {
    namespace: NamespacePath,
    form: Form,
    after: Option<ConfigKey>,
    room: PageBudget,
}

/// Reads and renders what is not cached.
async fn load(app: &App, call: &Call, wanted: Wanted, compress: bool) -> Result<Rendered, Problem> {
    let (form, limit) = (wanted.form, wanted.room.items);
    let deprecating = app.deprecating(&wanted.namespace);
    let ((versions, next), revision) = app
        .list(move |view| Ok((collect(view, &wanted)?, revision(view, &wanted.namespace)?)))
        .await?;
    let suffix = cursor::state_suffix(app.reader.state(), revision);
    let next_cursor = next.map(|key| cursor::encode(call, &format!("{key}{suffix}")));
    if next_cursor.is_some() && form.representation != ViewRepresentation::Json {
        return Err(too_large_to_be_whole());
    }
    let secrets = app.judge.secrets().clone();
    let rendered = crate::http::off_thread(move || {
        let has_secrets = versions.iter().any(is_hidden);
        let opened = versions.into_iter().map(|version| crate::http::open(&secrets, version));
        let versions = opened.collect::<Result<Vec<_>, _>>()?;
        let rendered = Rendered {
            body: render(&versions, &deprecating, limit, next_cursor, form)?
                .into_boxed_slice()
                .into(),
            is_gzip: false,
            has_secrets,
            revision,
        };
        Ok(if compress { rendered.compressed() } else { rendered })
    });
    rendered.await?
}

/// The key that a page begins after, and the revision of the first page. Cursors from version 0.1 have no revision.
fn place(call: &Call) -> Result<(Option<ConfigKey>, Option<u64>), Problem> {
    let Some(text) = cursor::decode(call)? else {
        return Ok((None, None));
    };
    let (key, revision) = cursor::split_state(&text)?;
    Ok((Some(ConfigKey::parse(key).map_err(|_| cursor::foreign())?), revision))
}

/// The entity tag of a page of the view, or of all of it: another one as soon as anything in it may be another.
fn tag(app: &App, wanted: &Wanted) -> Result<Digest, Problem> {
    let (namespace, limit) = (&wanted.namespace, wanted.room.items);
    let state = app.reader.state();
    let revision = current_revision(app, namespace)?;
    let cluster = state.cluster().map(|cluster| cluster.cluster_id.to_string());
    let (form, after) = (wanted.form.name(), wanted.after.as_ref().map_or("", ConfigKey::as_str));
    let text = format!(
        "{} {revision} {namespace} {form} {limit} {after}",
        cluster.unwrap_or_default()
    );
    Ok(Digest::of(text.as_bytes()))
}

fn marked(mut response: Response<Body>, key: &ViewKey, seen: Seen) -> Response<Body> {
    // Only one encoding may have the strong tag. `If-None-Match` takes either.
    let tag = negotiate::etag(&key.tag);
    reply::mark_tag(&mut response, if key.accepts_gzip { format!("W/{tag}") } else { tag });
    response
        .headers_mut()
        .insert(VARY, HeaderValue::from_static("accept, accept-encoding"));
    reply::mark_seen(&mut response, seen);
    response
}

/// The versions of a page, and the last key if more are left.
fn collect(view: &SnapshotView<'_>, wanted: &Wanted) -> Result<(Vec<Version>, Option<ConfigKey>), ReadError> {
    let (mut versions, mut room) = (Vec::new(), wanted.room);
    let layers = layers(view, &wanted.namespace);
    let next = view.effective_versions(&layers, wanted.after.as_ref(), &mut room, |version| {
        versions.push(version);
    })?;
    if wanted.form.is_partial {
        oldest_first(view, &layers, Layout::Dotenv(wanted.form.dialect), &mut versions)?;
    }
    Ok((versions, next))
}

fn render(
    versions: &[Version],
    deprecating: &SchemaSet,
    limit: usize,
    next_cursor: Option<String>,
    form: Form,
) -> Result<Vec<u8>, Problem> {
    let document = || {
        let advice = |version: &Version| deprecating.key_rules(version.key.as_str()).deprecated;
        let items = versions
            .iter()
            .map(|version| EffectiveValueView::of(version, advice(version)));
        let items: Option<Vec<_>> = items.collect();
        let page = Page::new(items.ok_or_else(damaged)?, limit, next_cursor);
        serde_json::to_vec(&page).map_err(|error| storage_problem(&error))
    };
    let values = || {
        versions
            .iter()
            .filter_map(|version| Some((&version.key, version.value.as_ref()?)))
    };
    match form.representation {
        ViewRepresentation::Json => document(),
        ViewRepresentation::Yaml => reply::to_yaml(&document()?),
        ViewRepresentation::Dotenv => {
            let file = dotenv::render(values(), form.dialect);
            match file.omitted.first() {
                // A reader that did not ask for a partial file must not start with a variable missing.
                Some(error) if !form.is_partial => Err(error.problem()),
                Some(_) | None => Ok(file.output.into_bytes()),
            }
        }
        ViewRepresentation::Properties => Ok(properties::render(values()).into_bytes()),
    }
}

fn too_large_to_be_whole() -> Problem {
    let detail = "the effective view is too large for one file; JSON is paginated";
    let limit = format!("{} and {}", limits::VIEW.text(), limits::VIEW_BYTES.text());
    Problem::new(ProblemType::NotAcceptable, detail)
        .field("Accept")
        .limit(limit)
}

fn damaged() -> Problem {
    Problem::new(ProblemType::Internal, "a stored value cannot be shown")
}
