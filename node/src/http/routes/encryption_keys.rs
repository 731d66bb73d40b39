//! Shows how many stored values need each encryption key, and starts re-encrypting them with the current one.

use axum::body::Body;
use confman_api::encryption::{EncryptionKeyView, EncryptionKeysView, ReencryptionBody};
use confman_api::problem::Problem;
use confman_core::access::Action;
use confman_core::ids::NamespacePath;
use confman_core::proposal::{Command, StartReencryption};
use confman_core::sweep::{Row, Sweep, Table};
use confman_store::SnapshotView;
use http::{Response, StatusCode};

use super::{tables, write};
use crate::http::App;
use crate::http::extract::body;
use crate::http::extract::context::{RequestContext, bad_parameter, not_found};
use crate::http::response::reply;
use crate::secrets::SecretError;
use crate::validate::{ValidationError, Validator};

/// Lists the encryption keys that this node has loaded, and any others that values in the subtree still need.
pub(crate) async fn list(app: &App, ctx: &RequestContext) -> Result<Response<Body>, Problem> {
    let scope = NamespacePath::parse(ctx.parameter("namespace").unwrap_or("/"));
    let scope = scope.map_err(|_| bad_parameter("namespace", "must be a path, such as /shop"))?;
    let read_point = write::authorize_read(app, ctx, Action::Govern, &scope).await?;
    app.reader.state().namespace(&scope).ok_or_else(not_found)?;
    let (secrets, cluster) = (app.validator.secrets(), app.reader.state().cluster());
    let current = secrets.current_key_name();
    let items = secrets.key_names().into_iter().map(|name| EncryptionKeyView {
        current: current.as_ref() == Some(&name),
        name,
        loaded: true,
        ..EncryptionKeyView::default()
    });
    let overlaps = |it: &NamespacePath| *it == scope || it.is_below(&scope) || scope.is_below(it);
    let mut pending = cluster.iter().flat_map(|it| &it.sweeps.pending);
    let view = EncryptionKeysView {
        items: items.collect(),
        reencrypting: pending.any(|it| matches!(it, Sweep::Reencryption(path) if overlaps(path))),
        ..EncryptionKeysView::default()
    };
    // `fold` reads every table that has values, page by page, and passes each page to `count`.
    let counter = (app.validator.clone(), scope, view);
    let (_, _, view) = tables::fold(app, &Table::WITH_VALUES, counter, count).await?;
    reply::json_with_freshness(read_point, &view)
}

/// Adds the secret values among `rows` to the counts in `view`, if they are in the subtree `scope`.
///
/// A value counts for the key that encrypts it, and a key that is not loaded gets an item with `loaded` false. A value
/// that a schema wants encrypted, but that is not, counts as `plain`.
fn count(
    state: &SnapshotView<'_>,
    rows: Vec<Row>,
    (validator, scope, view): &mut (Validator, NamespacePath, EncryptionKeysView),
) -> Result<(), ValidationError> {
    for mut row in rows {
        let secrets = validator.row_secrets(state, scope, &mut row)?;
        for (_, value) in secrets.into_iter().flat_map(|it| it.values) {
            let name = value.protection().filter(|it| it.is_sealed).map(|it| &it.key_id);
            if let Some(name) = name.filter(|name| view.items.iter().all(|it| it.name != **name)) {
                view.items.push(EncryptionKeyView {
                    name: name.clone(),
                    ..EncryptionKeyView::default()
                });
            }
            let key = view.items.iter_mut().find(|it| Some(&it.name) == name);
            let usage = key.map_or(&mut view.plain, |it| &mut it.usage);
            if let Row::Version(_) = row {
                usage.versions += 1;
            } else {
                usage.other_copies += 1;
            }
        }
    }
    Ok(())
}

/// Starts re-encrypting a subtree. The leader does the work afterwards, and `list` says whether it is still going on.
pub(crate) async fn reencrypt(app: &App, ctx: &RequestContext, body: Body) -> Result<Response<Body>, Problem> {
    ctx.authenticated()?;
    body::expect_json(ctx.headers())?;
    let bytes = body::read(ctx, body).await?;
    let body: ReencryptionBody = body::parse_request(&bytes)?;
    let incoming = write::begin_with_bytes(app, ctx, bytes, Action::Govern, &body.namespace).await?;
    if app.validator.secrets().current_key_name().is_none() {
        let kind = confman_api::problem::ProblemType::Conflict;
        return Err(Problem::new(kind, SecretError::NoKey.to_string()));
    }
    let command = Command::StartReencryption(StartReencryption {
        actor: incoming.actor.clone(),
        namespace: body.namespace.clone(),
    });
    let result = write::propose(app, incoming, command).await?;
    write::json_response(StatusCode::OK, &body, result.index)
}
