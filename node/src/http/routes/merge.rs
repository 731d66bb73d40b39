//! Merges an edit of an earlier version of a key with the live version.

use axum::body::Body;
use confman_api::diff::DiffView;
use confman_api::merge::{MergeBody, MergeOutcome, MergeView};
use confman_api::problem::Problem;
use confman_core::access::Action;
use confman_core::state::StateView as _;
use confman_core::value::ConfigValue;
use confman_store::ReadError;
use http::Response;
use serde_json::value::RawValue;

use super::write::authorize_read;
use crate::budget::large_work::diff;
use crate::http::App;
use crate::http::extract::body;
use crate::http::extract::context::RequestContext;
use crate::http::response::reply;
use crate::validate::Gate;

pub(crate) async fn merge(app: &App, ctx: &RequestContext, body: Body) -> Result<Response<Body>, Problem> {
    let edit: MergeBody = body::read_request(ctx, body).await?;
    authorize_read(app, ctx, Action::ReadDrafts, &edit.namespace).await?;
    let value = edit.value.as_ref().map(|json| ConfigValue::from_json_text(json.get()));
    let value = value
        .transpose()
        .map_err(|error| body::invalid_value_problem(&error).field("value"))?;
    // The caller may have learnt of the later version from another node.
    app.read_barrier().await?;
    let view = app
        .read_values(move |gate| merge_view(gate, &edit, value.as_ref()))
        .await?;
    let mut response = reply::json(&view)?;
    reply::set_no_store(&mut response);
    Ok(response)
}

fn merge_view(gate: &Gate<'_, '_>, edit: &MergeBody, ours: Option<&ConfigValue>) -> Result<MergeView, ReadError> {
    let (view, namespace, key) = (gate.view, &edit.namespace, &edit.key);
    let last_number = view.entry(namespace, key)?.map_or(0, |entry| entry.last_version);
    let (base, last) = (
        view.version(namespace, key, edit.base_version)?,
        view.version(namespace, key, last_number)?,
    );
    let is_base_known = base.is_some() || edit.base_version == 0;
    // A secret is not even compared with the edit, since the outcome would confirm a guess.
    let is_secret = gate.is_secret_key(namespace, key) || gate.has_secrets(base.iter().chain(&last));
    let [before, live] = [&base, &last].map(|version| version.as_ref()?.value.as_ref());
    let is_current = is_base_known && before.map(ConfigValue::digest) == live.map(ConfigValue::digest);
    let sides = ours.zip(live).filter(|_| !is_current && !is_secret);
    let merged = sides.and_then(|(ours, live)| crate::merge::merge(before, ours, live));
    let (outcome, conflicts) = match &merged {
        None if is_current => (MergeOutcome::Current, Vec::new()),
        None => (MergeOutcome::Conflict, vec![String::new()]),
        Some(merged) if merged.conflicts.is_empty() => (MergeOutcome::Merged, Vec::new()),
        Some(merged) => (MergeOutcome::Conflict, merged.conflicts.clone()),
    };
    let id = last.as_ref().and_then(|version| version.request_id.clone());
    let request = id.as_ref().map(|id| view.request(id)).transpose()?.flatten();
    let publisher = last.as_ref().map(|version| version.published_by.clone());
    Ok(MergeView {
        outcome,
        live_version: live.map_or(0, |_| last_number),
        value: merged.and_then(|merged| RawValue::from_string(merged.value.to_json_text()).ok()),
        conflicts,
        diff: DiffView::from_diff(diff(before, live, is_secret), is_secret),
        changed_by: request.map(|request| request.requested_by).or(publisher),
        request: id,
    })
}
