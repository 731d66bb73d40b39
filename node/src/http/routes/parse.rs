//! Parses a configuration file for clients that have no parser, such as the console. Changes no state.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::body::Body;
use confman_api::change_set::KeyChangeBody;
use confman_api::limits;
use confman_api::parse::{ParseMessageView, ParseOptionView, ParsedView};
use confman_api::problem::{Problem, ProblemType};
use confman_core::access::Action;
use confman_core::entry::Version;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::value::ValueType;
use confman_formats::options::Options;
use confman_formats::{ImportResult, LiveValue, Message, SourceFile, import};
use confman_schema::SchemaSet;
use confman_store::ReadError;
use http::Response;
use tokio::time::timeout;

use super::write::authorize_read;
use crate::budget::large_work;
use crate::http::App;
use crate::http::extract::body;
use crate::http::extract::context::{RequestContext, bad_parameter, not_found};
use crate::http::response::reply;
use crate::validate::Gate;

const FILE_NAME_PARAMETER: &str = "fileName";
const NAMESPACE_PARAMETER: &str = "namespace";

// The documented limits must match the parsers' limits.
const _: () = {
    assert!(limits::IMPORT_FILE.value == confman_formats::limits::MAX_FILE_BYTES);
    assert!(limits::IMPORT_DEPTH.value == confman_formats::limits::MAX_DEPTH);
    assert!(limits::IMPORT_VALUES.value == confman_formats::limits::MAX_VALUES);
    assert!(limits::IMPORT_ALIASES.value == confman_formats::limits::MAX_ALIAS_BYTES);
};

/// Parses the file in the request body. Responds 200 even if the file is invalid; the response's messages explain why.
pub async fn parse(app: &App, ctx: &RequestContext, body: Body) -> Result<Response<Body>, Problem> {
    let mut options = Options::default();
    for (name, value) in ctx
        .query()
        .iter()
        .filter(|(name, _)| name != FILE_NAME_PARAMETER && name != NAMESPACE_PARAMETER)
    {
        options
            .set(name, value)
            .map_err(|reason| bad_parameter(name, &reason))?;
    }

    let name = ctx.parameter(FILE_NAME_PARAMETER).unwrap_or_default().to_owned();
    let bytes = body::read(ctx, body).await?;
    let namespace = ctx.parameter(NAMESPACE_PARAMETER).map(NamespacePath::parse).transpose();
    let namespace = namespace.map_err(|error| bad_parameter(NAMESPACE_PARAMETER, &format!("is not valid: {error}")))?;
    let schemas = if let Some(namespace) = &namespace {
        authorize_read(app, ctx, Action::ReadPublished, namespace).await?;
        app.reader.state().namespace(namespace).ok_or_else(not_found)?;
        app.load_schemas(namespace).await?
    } else {
        SchemaSet::default()
    };

    // While it waits for a parse permit, the request gives up its slot among the node's concurrent requests.
    let permit = ctx.without_slot(async {
        let permit = timeout(
            limits::LEADER_WAIT_TIMEOUT.duration(),
            Arc::clone(&app.parses).acquire_owned(),
        )
        .await;
        permit.ok().and_then(Result::ok).ok_or_else(|| {
            let detail = "the node is at its limit of concurrent file parses";
            Problem::new(ProblemType::Overloaded, detail).limit(limits::CONCURRENT_PARSES.format_value())
        })
    });
    let permit = permit.await?;

    let parsed = app.read_values(move |gate| {
        // The task holds the permit, because it keeps running if the client disconnects.
        let _permit = permit;
        let source = SourceFile {
            name: &name,
            bytes: &bytes,
            key: None,
        };
        let imported = large_work::run(bytes.len(), || import(&[source], &options));
        let view = parsed_view(gate, namespace.as_ref(), &schemas, imported)?;
        Ok(reply::json(&view))
    });

    let mut response = parsed.await??;
    reply::set_no_store(&mut response);
    Ok(response)
}

/// Turns the parsed file into the changes of a request. With a `namespace`, they are fitted to its live values and
/// its `schemas`.
///
/// `gate` holds the snapshot, and tells which values are secret.
fn parsed_view(
    gate: &Gate<'_, '_>,
    namespace: Option<&NamespacePath>,
    schemas: &SchemaSet,
    mut imported: ImportResult,
) -> Result<ParsedView, ReadError> {
    let state = gate.view;
    if let Some(namespace) = namespace {
        // A placeholder is dummy text where a credential could be. It must not overwrite a real credential, so
        // `keep_live_credentials` leaves such a key out, and returns a warning.
        let (layers, mut live) = (super::effective::view_layers(state, namespace), BTreeMap::new());
        for key in &imported.placeholders {
            live.extend(
                state
                    .effective_version(&layers, key)?
                    .map(|version| (key.clone(), version)),
            );
        }
        let messages = imported.keep_live_credentials(|key| {
            live.get(key)
                .and_then(|it| Some((it.value.clone()?, gate.is_secret(it))))
        });
        imported.messages.extend(messages);

        let live = live_values(gate, &layers, &imported)?;
        let messages = imported.apply_known_types(
            |key| live.get(key).cloned(),
            |key, value| schemas.type_mismatch(key, value),
        );
        imported.messages.extend(messages);
    }

    let entries = imported.entries.iter();
    let mut changes: Vec<KeyChangeBody> = entries
        .map(|(key, entry)| KeyChangeBody::put_or_delete(key.clone(), Some(&entry.value)))
        .collect();

    if let Some(namespace) = namespace {
        let own_keys = state.live_keys(namespace, "", usize::MAX)?;
        let is_plain = |live: Version| {
            !gate.is_secret(&live) && live.value.is_some_and(|it| it.value_type() != ValueType::SecretRef)
        };
        // A value that cannot be read is kept and reported, like a secret.
        let is_secret = |key: &ConfigKey| {
            !state
                .get_live_version(namespace, key)
                .is_ok_and(|live| live.is_some_and(is_plain))
        };

        // A list in the file replaces the live list as a whole. `deleted` has the live keys that this removes.
        let (deleted, messages) = imported.replace_lists(&own_keys, is_secret);
        changes.extend(
            deleted
                .into_iter()
                .map(|key| KeyChangeBody::put_or_delete(key.clone(), None)),
        );
        changes.sort_by(|one, other| one.key.cmp(&other.key));
        imported.messages.extend(messages);
        imported.messages.sort_by_key(|message| message.severity);
    }

    Ok(ParsedView {
        format: imported.format.map(|format| format.to_string()),
        changes,
        messages: imported.messages.into_iter().map(message_view).collect(),
    })
}

/// Reads the effective values of the imported keys, as far as their types depend on them.
fn live_values(
    gate: &Gate<'_, '_>,
    layers: &[NamespacePath],
    imported: &ImportResult,
) -> Result<BTreeMap<ConfigKey, LiveValue>, ReadError> {
    let mut live = BTreeMap::new();
    for (key, entry) in &imported.entries {
        if let Some(version) = gate.view.effective_version(layers, key)?
            && let Some(value) = &version.value
        {
            // A longer value is not the imported one, so it need not stay in memory. A secret is not compared, since
            // the response would tell whether the file has guessed it.
            let may_be_equal = value.canonical_bytes().len() <= entry.value.canonical_bytes().len();
            let found = LiveValue {
                value_type: value.value_type(),
                value: (may_be_equal && !gate.is_secret(&version)).then(|| value.clone()),
            };
            live.insert(key.clone(), found);
        }
    }
    Ok(live)
}

fn message_view(message: Message) -> ParseMessageView {
    let options = message.fixes.iter().map(|fix| ParseOptionView {
        name: fix.option.to_owned(),
        value: fix.value.map(str::to_owned),
        description: fix.effect.to_owned(),
    });
    ParseMessageView {
        severity: message.severity.to_string(),
        line: message.line,
        options: options.collect(),
        key: message.key,
        text: message.text,
    }
}
