//! Parses a configuration file for clients that have no parser, such as the console. Reads and changes no state.

use std::sync::Arc;

use axum::body::Body;
use confman_api::change_set::KeyChangeBody;
use confman_api::limits;
use confman_api::parse::{ParseMessageView, ParseOptionView, ParsedView};
use confman_api::problem::{Problem, ProblemType};
use confman_formats::options::Options;
use confman_formats::{ImportResult, Message, SourceFile, import};
use http::Response;
use tokio::time::timeout;

use crate::http::extract::body;
use crate::http::extract::context::{RequestContext, bad_parameter};
use crate::http::response::reply;
use crate::http::{App, run_blocking};

const FILE_NAME_PARAMETER: &str = "fileName";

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
    for (name, value) in ctx.query().iter().filter(|(name, _)| name != FILE_NAME_PARAMETER) {
        options
            .set(name, value)
            .map_err(|reason| bad_parameter(name, &reason))?;
    }
    let name = ctx.parameter(FILE_NAME_PARAMETER).unwrap_or_default().to_owned();
    let bytes = body::read(ctx, body).await?;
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
    let parsed = run_blocking(move || {
        // The task holds the permit, because it keeps running if the client disconnects.
        let _permit = permit;
        let source = SourceFile {
            name: &name,
            bytes: &bytes,
            key: None,
        };
        reply::json(&parsed_view(import(&[source], &options)))
    });
    let mut response = parsed.await??;
    reply::set_no_store(&mut response);
    Ok(response)
}

fn parsed_view(imported: ImportResult) -> ParsedView {
    let entries = imported.entries.into_iter();
    ParsedView {
        format: imported.format.map(|format| format.to_string()),
        changes: entries
            .map(|(key, entry)| KeyChangeBody::put_or_delete(key, Some(&entry.value)))
            .collect(),
        messages: imported.messages.into_iter().map(message_view).collect(),
    }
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
