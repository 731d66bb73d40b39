//! Merges the edits of a request with the permanent values of another namespace.

use std::collections::BTreeMap;

use axum::body::Body;
use confman_api::merge::{CONFLICT_END, CONFLICT_START};
use confman_api::problem::Problem;
use confman_api::promotion::{
    PromotedChangeView, PromotedValue, PromotionConflictView, PromotionPlanBody, PromotionPlanView,
};
use confman_core::access::Action;
use confman_core::entry::Version;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::state::StateView as _;
use confman_core::value::{ConfigValue, ValueType};
use confman_store::ReadError;
use http::Response;

use crate::auth::access::inheritance_layers;
use crate::http::App;
use crate::http::extract::body;
use crate::http::extract::context::{RequestContext, not_found};
use crate::http::response::reply;
use crate::http::routes::write::authorize_read;
use crate::http::served::Served;
use crate::merge::{MAX_LINES, count_lines, merge_change};
use crate::validate::Gate;

/// How much of a conflict is shown.
const MAX_EXCERPT_CHARS: usize = 2000;
/// A merge can take the square of its lines. One plan may take as long as four of the longest files.
const MAX_MERGE_COST: usize = 4 * MAX_LINES * MAX_LINES;
const OPENING_MARKER: &str = "<<<<<<< the request";
const CLOSING_MARKER: &str = ">>>>>>> the target";

struct Edit {
    before: Option<ConfigValue>,
    after: Option<ConfigValue>,
    is_secret: bool,
}

struct Conflict {
    message: String,
    excerpt: String,
}

pub(crate) async fn read(app: &App, ctx: &RequestContext, body: Body) -> Result<Response<Body>, Problem> {
    let query: PromotionPlanBody = body::read_request(ctx, body).await?;
    let target = query.namespace;
    authorize_read(app, ctx, Action::ReadDrafts, &target).await?;
    app.read_barrier().await?;
    if app.reader.state().namespace(&target).is_none() {
        return Err(not_found());
    }
    let mut edits = BTreeMap::new();
    for given in query.edits {
        let edit = Edit {
            before: parse(given.before.as_ref())?,
            after: parse(given.after.as_ref())?,
            is_secret: given.sensitive,
        };
        edits.insert(given.key, edit);
    }
    let plan = app.read_values(move |gate| plan_edits(gate, &target, edits)).await?;
    let mut response = reply::json(&plan)?;
    reply::set_no_store(&mut response);
    Ok(response)
}

fn parse(value: Option<&PromotedValue>) -> Result<Option<ConfigValue>, Problem> {
    let parsed = value.map(PromotedValue::to_value).transpose();
    parsed.map_err(|error| body::invalid_value_problem(&error).field("edits"))
}

fn plan_edits(
    gate: &Gate<'_, '_>,
    target: &NamespacePath,
    edits: BTreeMap<ConfigKey, Edit>,
) -> Result<PromotionPlanView, ReadError> {
    let view = gate.view;
    let layers = inheritance_layers(view.namespaces(), target);
    let held = Served::permanent().held_values(view)?;
    let mut plan = PromotionPlanView::default();
    let mut budget = MAX_MERGE_COST;
    for (key, edit) in edits {
        let live = view.effective_version(&layers, &key)?;
        let permanent = view.with_held_values(held.clone(), || view.effective_version(&layers, &key))?;
        // A secret is not even compared with the edit, since the outcome would confirm a guess.
        if edit.is_secret || gate.is_secret_key(target, &key) || gate.has_secrets(live.iter().chain(&permanent)) {
            plan.secrets.push(key);
            continue;
        }
        let current = permanent.as_ref().and_then(|version| version.value.as_ref());
        let is_own = permanent.as_ref().is_some_and(|version| version.namespace == *target);
        let Conflict { message, excerpt } = match apply(&edit, current, is_own, &mut budget) {
            Ok(after) if after.as_ref() == current => continue,
            Ok(_) if live.as_ref().map(origin) != permanent.as_ref().map(origin) => Conflict {
                message: "the target has a temporary value; wait for it to expire, or end it".to_owned(),
                excerpt: String::new(),
            },
            Ok(after) => {
                plan.changes.push(PromotedChangeView {
                    expected_version: view.live_head(target, &key)?.map_or(0, |head| head.number),
                    after: after.as_ref().map(PromotedValue::new),
                    key,
                });
                continue;
            }
            Err(conflict) => conflict,
        };
        plan.conflicts.push(PromotionConflictView { key, message, excerpt });
    }
    Ok(plan)
}

fn origin(version: &Version) -> (&NamespacePath, u64) {
    (&version.namespace, version.number)
}

/// Returns what the `current` value of the target becomes; `None` for no value of its own.
fn apply(
    edit: &Edit,
    current: Option<&ConfigValue>,
    is_own: bool,
    budget: &mut usize,
) -> Result<Option<ConfigValue>, Conflict> {
    let (before, after) = (edit.before.as_ref(), edit.after.as_ref());
    // A deletion removes only a namespace's own value.
    if after.is_none() && !is_own {
        return Ok(current.cloned());
    }
    if current == before {
        return Ok(after.cloned());
    }
    let whole = |message: &str| Conflict {
        message: message.to_owned(),
        excerpt: format!(
            "{OPENING_MARKER}\n{}\n=======\n{}\n{CLOSING_MARKER}\n",
            shown(after),
            shown(current)
        ),
    };
    let Some(theirs) = current else {
        return Err(whole("the request changed a value that the target does not have"));
    };
    let longest = [before, after, current].into_iter().flatten().map(count_lines).max();
    let cost = longest.unwrap_or(0).min(MAX_LINES).pow(2);
    *budget = budget.checked_sub(cost).ok_or_else(|| Conflict {
        message: "too many long files to merge at once; promote this key separately".to_owned(),
        excerpt: String::new(),
    })?;
    let Some(merged) = after.and_then(|ours| merge_change(before, ours, theirs)) else {
        return Err(whole(
            "the target has another value than the one that the request replaced",
        ));
    };
    if merged.conflicts.is_empty() {
        return Ok(Some(merged.value));
    }
    if let Some(text) = merged.value.json_string() {
        return Err(Conflict {
            message: "the target differs in the lines that the request changed".to_owned(),
            excerpt: conflicting_lines(&text),
        });
    }
    let members = merged.conflicts.join(", ");
    let place = if members.is_empty() { "the top level" } else { &members };
    Err(whole(&format!("the target has another value at {place}")))
}

fn shown(value: Option<&ConfigValue>) -> String {
    match value {
        None => "(no value)".to_owned(),
        Some(value) if value.value_type() == ValueType::Binary => "(a binary value)".to_owned(),
        Some(value) => shorten(&value.json_string().map_or_else(|| value.to_json_text(), String::from)),
    }
}

/// Keeps the lines between conflict markers, and names the two sides.
fn conflicting_lines(text: &str) -> String {
    let mut kept = Vec::new();
    let mut is_inside = false;
    for line in text.lines() {
        if line == CONFLICT_START {
            is_inside = true;
            kept.push(OPENING_MARKER);
        } else if line == CONFLICT_END {
            is_inside = false;
            kept.push(CLOSING_MARKER);
        } else if is_inside {
            kept.push(line);
        }
    }
    shorten(&kept.join("\n")) + "\n"
}

fn shorten(text: &str) -> String {
    let mut start: String = text.chars().take(MAX_EXCERPT_CHARS).collect();
    if start.len() < text.len() {
        start.push('…');
    }
    start
}
