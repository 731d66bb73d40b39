//! Serves the Spring Cloud Config read protocol: selects the namespaces of an application and its profiles, and returns
//! their keys.
//!
//! For example, `/spring/shop/orders/prod` asks for the application `orders` below the root `/shop`, with the profile
//! `prod`. Its property sources are `/shop/orders/prod`, `/shop/orders` and the ancestors that those inherit from,
//! highest precedence first. `/spring/shop/orders-prod.yml` returns the same keys merged into one file.

use std::borrow::Cow;
use std::collections::BTreeSet;

use axum::body::Body;
use confman_api::problem::{Problem, ProblemType};
use confman_api::routes::RouteId;
use confman_api::spring::{SpringEnvironment, SpringFileFormat, SpringTarget};
use confman_core::access::Action;
use confman_core::entry::Version;
use confman_core::ids::NamespacePath;
use confman_core::state::StateView as _;
use confman_formats::spring::{Layer, LayerKey, SpringError, build_property_sources, render_file};
use confman_store::{PageBudget, ReadError, SnapshotView};
use http::{HeaderValue, Response};

use super::adapter;
use super::effective::exceeds_view_bytes;
use super::view_index::{current_revision, view_revision};
use crate::auth::access::{Namespaces, inheritance_layers, is_allowed};
use crate::auth::caller::AuthenticatedCaller;
use crate::budget::large_work;
use crate::http::extract::context::{RequestContext, bad_parameter, not_found};
use crate::http::response::reply;
use crate::http::response::view_cache::RenderedView;
use crate::http::served::{Answer, Decryptor, Entrance, Fetched, NamespaceView, Rendering, Served, ValueRead};
use crate::http::{App, run_blocking};
use crate::validate::Gate;

/// What a path asks for: a target, and the format if it names a file.
type Reading = (SpringTarget, Option<SpringFileFormat>);

/// The ways to read a path. In a file name, any hyphen could be the one before the profiles.
struct Readings {
    /// The reading of Spring's server, in which the profiles of a file follow the last hyphen.
    usual: Result<Reading, Problem>,
    others: Vec<(SpringTarget, SpringFileFormat)>,
}

impl Readings {
    /// Returns the usual reading unless it finds no application, and otherwise the only one whose profiles exist. A
    /// namespace that the caller may not read counts as missing, so the choice reveals none.
    fn select(
        &self,
        namespaces: &Namespaces,
        actor: &AuthenticatedCaller,
    ) -> Result<(Reading, Vec<SourceNamespace>), Problem> {
        let resolve = |reading: Reading| source_namespaces(namespaces, actor, &reading.0).map(|it| (reading, it));
        let mut problem = match self.usual.clone().and_then(resolve) {
            Err(problem) if !self.others.is_empty() && problem.kind() != Some(ProblemType::Forbidden) => problem,
            result => return result,
        };
        let is_visible = |path: &NamespacePath| {
            namespaces.contains_key(path) && is_allowed(namespaces, actor, Action::ReadPublished, path)
        };
        // Otherwise `order-api-prod.yml` would get the configuration of `order` whenever `order-api` is missing.
        let has_profiles = |target: &SpringTarget| {
            let mut hyphenated = target.profiles.iter().filter(|profile| profile.contains('-'));
            hyphenated.clone().next().is_some()
                && hyphenated.all(|profile| {
                    let mut paths = target.profile_namespaces();
                    paths.any(|(path, name)| name == profile.as_str() && is_visible(&path))
                })
        };
        let found: Vec<_> = self.others.iter().filter(|(target, _)| has_profiles(target)).collect();
        match found.as_slice() {
            [] => {
                problem.detail += ". If a profile has a hyphen and no namespace that the caller may read, write that \
                                   hyphen as %2D";
                Err(problem)
            }
            [(target, format)] => resolve((target.clone(), Some(*format))),
            [(one, _), (other, _), ..] => {
                let detail = format!(
                    "the application could be {} or {}; write the hyphens of the profiles as %2D",
                    one.name, other.name
                );
                Err(Problem::new(ProblemType::InvalidPath, detail).field("file"))
            }
        }
    }
}

/// A namespace that becomes a Spring property source.
#[derive(Clone)]
struct SourceNamespace {
    namespace: NamespacePath,
    profile: Option<String>,
    is_readable: bool,
    /// Whether the caller gets the secrets in its view. `answer` sets it.
    reads_secrets: bool,
    /// Whether the namespace has `inherit: false`.
    is_isolated: bool,
    /// Which of this namespace's values a rollout gives the caller, such as the last good ones. `assign_views` sets it.
    served: Served,
}

/// A live key of a source namespace. A secret value is still encrypted.
struct SourceKey {
    version: Version,
    is_final: bool,
    /// False if the caller neither may read the source, nor inherits this value in a namespace that they may read.
    is_visible: bool,
}

/// The keys of each source namespace, and the highest revision among them.
struct SourceContents {
    sources: Vec<(SourceNamespace, Vec<SourceKey>)>,
    revision: u64,
    /// The log index of the last change to their values, which clients see as `version`.
    changed: u64,
    has_secrets: bool,
    /// A source with a secret that the response would have, and that the caller may not read.
    forbidden: Option<NamespacePath>,
}

/// Returns an application's environment, or its merged properties as a file. `Accept` is ignored, because this JSON
/// suits every version of the protocol.
pub async fn read(app: &App, ctx: &RequestContext) -> Result<Option<Response<Body>>, Problem> {
    let readings = parse_request(ctx)?;
    let actor = ctx.authenticated()?;
    let may_read = |namespaces: &Namespaces| readings.select(namespaces, actor).is_ok();
    let read_point = app.wait_for_consistency(ctx, may_read).await?;
    let (reading, sources) = readings.select(&app.reader.state().namespaces(), actor)?;
    let entrance = Entrance::combining(app, ctx, read_point, leaves(&sources).cloned().map(Cow::Owned));
    entrance
        .serve(move |read| answer(app, ctx, reading, sources, read))
        .await
}

async fn answer(
    app: &App,
    ctx: &RequestContext,
    (target, format): Reading,
    mut sources: Vec<SourceNamespace>,
    read: ValueRead<'_>,
) -> Result<Answer, Problem> {
    assign_views(app, read.views(), &mut sources);
    for source in &mut sources {
        source.reads_secrets = read.gets_secrets(&source.namespace);
    }

    // `inputs` is the cache key. It must name everything besides the path that the response depends on. A switch
    // changes it without a new revision.
    let mut inputs = vec![target.name.clone()];
    for SourceNamespace {
        namespace,
        is_readable,
        reads_secrets,
        is_isolated,
        served,
        ..
    } in &sources
    {
        inputs.push(format!(
            "{namespace} {} {is_readable} {reads_secrets} {is_isolated} {}",
            current_revision(app, namespace)?.max(served.switched_at),
            served.cache_key_part()
        ));
    }

    // This runs only if the cache has no response.
    let render = async {
        let (sources, decryptor) = (sources.clone(), read.decryptor());
        let contents = app.read_values(move |gate| read_sources(gate, sources)).await?;
        let contents = contents.ok_or_else(|| SpringError::TooLarge.to_problem())?;
        if let Some(namespace) = &contents.forbidden {
            return Ok(Rendering::ForbiddenSecret(namespace.clone()));
        }
        let keys = contents.sources.iter().flat_map(|(_, keys)| keys);
        let bytes = large_work::value_bytes(keys.filter_map(|key| key.version.value.as_ref()));
        let rendered = run_blocking(move || large_work::run(bytes, || render(target, format, contents, &decryptor)));
        rendered.await?.map(Rendering::Done)
    };

    let namespaces: Vec<_> = sources.iter().map(|source| &source.namespace).collect();
    let cache_key = adapter::cache_key(app, ctx, &namespaces, &inputs.join(" ")).await;
    let (guarded, rendered) = read.cached_guarded_view(&cache_key, render).await?;

    let response = rendered.to_response(match format {
        None | Some(SpringFileFormat::Json) => reply::JSON_CONTENT_TYPE,
        Some(SpringFileFormat::Yaml | SpringFileFormat::Properties) => {
            HeaderValue::from_static("text/plain; charset=utf-8")
        }
    });
    Ok(guarded.record(Fetched::UpTo(rendered.revision)).answer(response))
}

/// The sources with no other source below them.
fn leaves(sources: &[SourceNamespace]) -> impl Iterator<Item = &NamespacePath> {
    let paths = sources.iter().map(|source| &source.namespace);
    paths.filter(move |path| !sources.iter().any(|other| other.namespace.is_below(path)))
}

/// Assigns each source a view: among those of the `leaves` at or below it, the one that withholds most of the source's
/// changes.
fn assign_views(app: &App, leaves: &[NamespaceView<'_>], sources: &mut [SourceNamespace]) {
    let namespaces = app.reader.state().namespaces();
    for source in sources {
        let below = leaves
            .iter()
            .filter(|leaf| *leaf.namespace == source.namespace || leaf.namespace.is_below(&source.namespace));
        let rank = |served: &&Served| {
            (
                served.is_staged(),
                served.count_withheld(&namespaces, &source.namespace),
            )
        };
        let withholding_most = below.map(|leaf| &leaf.served).max_by_key(rank);
        source.served = withholding_most.cloned().unwrap_or_default();
    }
}

fn parse_request(ctx: &RequestContext) -> Result<Readings, Problem> {
    if ctx.bool_parameter("resolvePlaceholders")? {
        return Err(bad_parameter(
            "resolvePlaceholders",
            "must be false: values are served as they were reviewed",
        ));
    }
    let path = ctx.path().strip_prefix("/spring/").ok_or_else(not_found)?;
    let others = SpringTarget::other_file_readings(path);
    match parse_path(ctx, path) {
        Err(problem) if others.is_empty() => Err(problem),
        usual => Ok(Readings { usual, others }),
    }
}

fn parse_path(ctx: &RequestContext, path: &str) -> Result<Reading, Problem> {
    match SpringTarget::parse_file(path).transpose()? {
        Some((target, format)) => Ok((target, Some(format))),
        None if ctx.route.id == RouteId::SpringFile => {
            let detail = "request APPLICATION/PROFILES, or the file APPLICATION-PROFILES.yml, .properties or .json";
            Err(Problem::new(ProblemType::NotFound, detail).field("file"))
        }
        None => Ok((
            SpringTarget::parse(path, ctx.route.id == RouteId::SpringLabelled)?,
            None,
        )),
    }
}

/// Returns the namespaces to read, highest precedence first: those of the profiles, then those of the applications,
/// then their ancestors.
fn source_namespaces(
    namespaces: &Namespaces,
    actor: &AuthenticatedCaller,
    target: &SpringTarget,
) -> Result<Vec<SourceNamespace>, Problem> {
    let is_readable = |path: &NamespacePath| is_allowed(namespaces, actor, Action::ReadPublished, path);
    let profiles = target.profile_namespaces();
    let profiles: Vec<_> = profiles.filter(|(path, _)| namespaces.contains_key(path)).collect();

    let mut inherited = BTreeSet::new();
    for application in &target.applications {
        let own = profiles.iter().map(|(path, _)| path);
        let mut views: Vec<_> = own.filter(|path| path.parent().as_ref() == Some(application)).collect();
        let is_accessible = namespaces.contains_key(application) && is_readable(application);
        if !is_accessible && !views.iter().any(|view| is_readable(view)) {
            let detail = format!(
                "{application} is no namespace that the caller may read; create it and grant the viewer role. In the \
                 root, - is a slash and -- a hyphen"
            );
            return Err(Problem::new(ProblemType::NotFound, detail).field("application"));
        }

        // Respond 403 for an unreadable profile. After a 404, or with the profile left out, the application would start
        // with another environment's configuration.
        if let Some(unreadable) = views.iter().find(|view| !is_readable(view)) {
            let detail =
                format!("the caller may not read {unreadable}; grant the viewer role there, or drop the profile");
            return Err(Problem::new(ProblemType::Forbidden, detail).field("profiles"));
        }

        if views.is_empty() {
            views.push(application);
        }
        inherited.extend(views.into_iter().flat_map(|view| inheritance_layers(namespaces, view)));
    }

    // A namespace that is listed more than once keeps only its place of highest precedence.
    let profiles = profiles.into_iter().map(|(path, name)| (path, Some(name.to_owned())));
    let applications = target.applications.iter().map(|path| (path.clone(), None));
    let ancestors: Vec<_> = inherited.iter().map(|path| (path.clone(), None)).collect();
    // `inherited` is sorted with ancestors before their descendants, so the reversed chain has the highest precedence
    // first. The filter also drops an application that none of its selected profiles inherits from.
    let all = ancestors.into_iter().chain(applications).chain(profiles).rev();
    let all = all.filter(|(path, _)| inherited.remove(path));

    let source = |(namespace, profile)| SourceNamespace {
        is_readable: is_readable(&namespace),
        reads_secrets: false,
        is_isolated: namespaces
            .get(&namespace)
            .is_some_and(|own| !own.settings.governance.inherit),
        namespace,
        profile,
        served: Served::default(),
    };
    Ok(all.map(source).collect())
}

/// Reads the keys that each source namespace defines itself. Returns `None` if together they exceed the size limits of
/// an effective view.
fn read_sources(gate: &Gate<'_, '_>, sources: Vec<SourceNamespace>) -> Result<Option<SourceContents>, ReadError> {
    let view = gate.view;
    // The effective views through which the caller inherits keys from sources that they may not read directly.
    let readable = sources.iter().filter(|source| source.is_readable);
    let mut views: Vec<_> = readable
        .map(|candidate| inheritance_layers(view.namespaces(), &candidate.namespace))
        .collect();
    let is_unreadable = |path: &NamespacePath| {
        sources
            .iter()
            .any(|candidate| !candidate.is_readable && candidate.namespace == *path)
    };
    views.retain(|layers| layers.get(1).is_some_and(is_unreadable));
    // Likewise, the views through which they inherit secrets.
    let with_secrets = sources.iter().filter(|source| source.reads_secrets);
    let secret_views: Vec<_> = with_secrets
        .map(|candidate| inheritance_layers(view.namespaces(), &candidate.namespace))
        .collect();
    let mut budget = adapter::WHOLE_VIEW;
    let mut contents = SourceContents {
        sources: Vec::new(),
        revision: 0,
        changed: 0,
        has_secrets: false,
        forbidden: None,
    };
    for source in sources {
        let read = || read_source_keys(view, &source, &views, &mut budget);
        let Some(keys) = source.served.read(view, read)? else {
            return Ok(None);
        };
        let check = || has_forbidden_secret(gate, &keys, &secret_views);
        if !source.reads_secrets && source.served.read(view, check)? {
            contents.forbidden = Some(source.namespace.clone());
        }
        let switched_at = source.served.switched_at;
        contents.has_secrets |= gate.has_secrets(keys.iter().map(|key| &key.version));
        contents.revision = contents
            .revision
            .max(view_revision(view, &source.namespace)?)
            .max(switched_at);
        contents.changed = contents
            .changed
            .max(view.content_revision(&source.namespace)?)
            .max(switched_at);
        contents.sources.push((source, keys));
    }
    let keys = contents.sources.iter().flat_map(|(_, keys)| keys);
    let is_too_large = exceeds_view_bytes(keys.map(|key| &key.version));
    Ok((!is_too_large).then_some(contents))
}

/// Reads the keys of one source, or returns `None` if they exceed `budget`. If the caller may not read the source, only
/// the values that are effective in one of `views` are visible.
fn read_source_keys(
    view: &SnapshotView<'_>,
    source: &SourceNamespace,
    views: &[Vec<NamespacePath>],
    budget: &mut PageBudget,
) -> Result<Option<Vec<SourceKey>>, ReadError> {
    let (mut versions, own) = (Vec::new(), std::slice::from_ref(&source.namespace));
    // If earlier sources have used up the budget, any key here is one too many.
    let has_no_room = budget.is_used_up() && !view.live_keys(&source.namespace, "", 1)?.is_empty();
    let next_key = view.visit_effective_versions(own, None, budget, |version| versions.push(version))?;
    if has_no_room || next_key.is_some() {
        return Ok(None);
    }
    let keys = versions.into_iter().map(|version| {
        let entry = view.described_entry(&source.namespace, &version.key)?;
        Ok(SourceKey {
            is_final: entry.is_some_and(|entry| entry.meta.is_final),
            is_visible: source.is_readable || is_effective_in_any(view, views, &version)?,
            version,
        })
    });
    keys.collect::<Result<_, _>>().map(Some)
}

/// Returns `true` if the response would have a secret among `keys` that is effective in none of `secret_views`.
fn has_forbidden_secret(
    gate: &Gate<'_, '_>,
    keys: &[SourceKey],
    secret_views: &[Vec<NamespacePath>],
) -> Result<bool, ReadError> {
    for key in keys.iter().filter(|key| key.is_visible && gate.is_secret(&key.version)) {
        if !is_effective_in_any(gate.view, secret_views, &key.version)? {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns `true` if `version` is the effective value of its key in one of `views`, each given as its list of layers.
fn is_effective_in_any(
    view: &SnapshotView<'_>,
    views: &[Vec<NamespacePath>],
    version: &Version,
) -> Result<bool, ReadError> {
    for layers in views {
        let effective = view.effective_version(layers, &version.key)?;
        if effective.is_some_and(|effective| effective.namespace == version.namespace) {
            return Ok(true);
        }
    }
    Ok(false)
}

fn render(
    target: SpringTarget,
    format: Option<SpringFileFormat>,
    contents: SourceContents,
    decryptor: &Decryptor,
) -> Result<RenderedView, Problem> {
    let mut layers = Vec::new();
    for (source, rows) in contents.sources {
        let (namespace, profile) = (source.namespace, source.profile);
        // Reject an empty profile that does not inherit. Creating one needs no review, and it would make the
        // application start without its configuration.
        if profile.is_some() && source.is_isolated && rows.is_empty() {
            let detail = format!("{namespace} has inherit: false and no keys; publish its values, or delete it");
            return Err(Problem::new(ProblemType::NotAcceptable, detail).field("profiles"));
        }

        let mut keys = Vec::new();
        for row in rows {
            let version = decryptor.decrypt(row.version)?;
            keys.extend(version.value.map(|value| LayerKey {
                name: version.key,
                value,
                is_final: row.is_final,
                is_visible: row.is_visible,
            }));
        }
        layers.push(Layer {
            namespace,
            profile,
            keys,
        });
    }

    let property_sources = build_property_sources(&target, &layers).map_err(|error| error.to_problem())?;
    let body = match format {
        Some(format) => render_file(property_sources, format).into_bytes(),
        None => reply::to_json(&SpringEnvironment {
            property_sources: property_sources.into_iter().map(Into::into).collect(),
            name: target.name,
            profiles: target.profiles,
            label: target.label,
            version: contents.changed.to_string(),
        })?,
    };

    Ok(RenderedView {
        revision: contents.revision,
        ..RenderedView::new(body, contents.has_secrets)
    })
}
