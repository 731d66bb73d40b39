//! Merges the edits of a request with the last good values of another namespace.
//!
//! This is the second step of promoting a request to another environment, after `source` has read its edits. For
//! example, a request changed one line of a file in `/staging`. The plan makes the same edit in the file of `/prod` and
//! keeps that file's other lines, or reports a conflict. Nothing is stored.

use std::collections::BTreeMap;

use confman_api::merge::{CONFLICT_END, CONFLICT_MIDDLE, CONFLICT_START, ConflictedFile};
use confman_api::problem::Problem;
use confman_api::promotion::{
    PromotedChangeView, PromotedEdit, PromotedValue, PromotionConflictView, PromotionPlanView,
};
use confman_core::entry::Version;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::snapshot::inheritance_layers;
use confman_core::state::StateView as _;
use confman_core::unsettled::History;
use confman_core::value::{ConfigValue, ValueType};
use confman_store::{ReadError, SnapshotView};
use confman_validate::baseline::permanent_values_of;

use crate::Gate;
use crate::merge::{MAX_LINES, ValueEdit, count_lines, merge};

/// How much of a conflict is shown.
const MAX_EXCERPT_CHARS: usize = 2000;
/// A merge can take the square of its lines. One plan may take as long as four of the longest files.
const MAX_MERGE_COST: usize = 4 * MAX_LINES * MAX_LINES;
const OPENING_MARKER: &str = "<<<<<<< the request";
const CLOSING_MARKER: &str = ">>>>>>> the target";

/// What the request did to one key at its source. `None` stands for no value.
pub struct Edit {
    before: Option<ConfigValue>,
    after: Option<ConfigValue>,
    is_secret: bool,
}

struct Conflict {
    message: String,
    excerpt: String,
    /// The whole file, with conflict markers.
    text: Option<String>,
}

impl Conflict {
    fn without_lines(message: &str) -> Self {
        Self {
            message: message.to_owned(),
            excerpt: String::new(),
            text: None,
        }
    }
}

/// Parses the edits that `source` has returned. Of several for one key, the last counts.
pub fn parse_edits(given: Vec<PromotedEdit>) -> Result<BTreeMap<ConfigKey, Edit>, Problem> {
    let mut edits = BTreeMap::new();
    for given in given {
        let edit = Edit {
            before: parse(given.before.as_ref())?,
            after: parse(given.after.as_ref())?,
            is_secret: given.sensitive,
        };
        edits.insert(given.key, edit);
    }
    Ok(edits)
}

fn parse(value: Option<&PromotedValue>) -> Result<Option<ConfigValue>, Problem> {
    let parsed = value.map(PromotedValue::to_value).transpose();
    parsed.map_err(|error| Problem::from_value_error(&error).field("edits"))
}

/// Sorts each edit into the plan's changes, conflicts or secrets. An edit that the target already has is left out.
///
/// Three values of the target matter. `live` is the published one, `permanent` is that without temporary changes, and
/// `good` is that without failed changes too. The edit is applied to `good`. If it would change a key that has a
/// temporary value, that is a conflict.
pub fn plan_edits(
    gate: &Gate<'_, '_>,
    target: &NamespacePath,
    edits: BTreeMap<ConfigKey, Edit>,
) -> Result<PromotionPlanView, ReadError> {
    let view = gate.view;
    let layers = inheritance_layers(view.namespaces(), target);
    let permanent_values = permanent_values_of(view, target)?;

    let mut plan = PromotionPlanView::default();
    let mut history = History::new(view);
    let mut budget = MAX_MERGE_COST;
    for (key, edit) in edits {
        let live = view.effective_version(&layers, &key)?;
        let permanent =
            view.with_earlier_values(Some(permanent_values.clone()), || view.effective_version(&layers, &key))?;
        let good = last_good(view, &mut history, &layers, &key, permanent.as_ref())?;

        // A secret is not even compared with the edit, since the outcome would confirm a guess.
        if edit.is_secret
            || gate.is_secret_key(target, &key)
            || gate.has_secrets(live.iter().chain(&permanent).chain(&good))
        {
            plan.secrets.push(key);
            continue;
        }

        let current = good.as_ref().and_then(|version| version.value.as_ref());
        let is_own = good.as_ref().is_some_and(|version| version.namespace == *target);
        let expected_version = view.live_head(target, &key)?.map_or(0, |head| head.number);
        let Conflict { message, excerpt, text } = match apply(&key, &edit, current, is_own, &mut budget) {
            Ok(after) if after.as_ref() == current => continue,
            Ok(_) | Err(_) if live.as_ref().map(origin) != permanent.as_ref().map(origin) => {
                Conflict::without_lines("the target has a temporary value; wait for it to expire, or end it")
            }
            Ok(after) => {
                let has_failed = good.as_ref().map(origin) != permanent.as_ref().map(origin);
                plan.changes.push(PromotedChangeView {
                    key,
                    after: after.as_ref().map(PromotedValue::new),
                    expected_version,
                    last_good: current.filter(|_| has_failed).map(PromotedValue::new),
                });
                continue;
            }
            Err(conflict) => conflict,
        };

        let file = text.map(|text| ConflictedFile {
            key: key.clone(),
            expected_version,
            text,
        });
        plan.conflicts.push(PromotionConflictView {
            key,
            message,
            excerpt,
            file,
        });
    }
    Ok(plan)
}

/// Returns the last good version of `key` in the nearest of `layers` that has one. Without a failure, that is `permanent`.
fn last_good<'v>(
    view: &SnapshotView<'v>,
    history: &mut History<'_, SnapshotView<'v>>,
    layers: &[NamespacePath],
    key: &ConfigKey,
    permanent: Option<&Version>,
) -> Result<Option<Version>, ReadError> {
    let (mut has_failed, mut found) = (false, None);
    for namespace in layers {
        let last = view.entry(namespace, key)?.map_or(0, |entry| entry.last_version);
        let good = history.last_good_at(namespace, key, last)?;
        has_failed |= good.original != history.permanent_up_to(namespace, key, last)?.original;
        if good.digest.is_some() || good.is_lost {
            found = view.version(namespace, key, good.number)?;
            break;
        }
    }
    Ok(if has_failed { found } else { permanent.cloned() })
}

/// Identifies a version among those of several namespaces.
fn origin(version: &Version) -> (&NamespacePath, u64) {
    (&version.namespace, version.number)
}

/// Returns what the `current` value of the target becomes; `None` for no value of its own.
fn apply(
    key: &ConfigKey,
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
    if current == before || current == after {
        return Ok(after.cloned());
    }

    let whole = |message: &str| Conflict {
        message: message.to_owned(),
        excerpt: format!(
            "{OPENING_MARKER}\n{}\n=======\n{}\n{CLOSING_MARKER}\n",
            shown(after),
            shown(current)
        ),
        text: None,
    };
    let Some(theirs) = current else {
        return Err(whole("the request changed a value that the target does not have"));
    };

    let longest = [before, after, current].into_iter().flatten().map(count_lines).max();
    let cost = longest.unwrap_or(0).min(MAX_LINES).pow(2);
    *budget = budget
        .checked_sub(cost)
        .ok_or_else(|| Conflict::without_lines("too many long files to merge at once; promote this key separately"))?;

    if let Some((before, after)) = before.zip(after) {
        match ValueEdit::new(key, before, after).apply_to(theirs) {
            Ok(merged) => return Ok(Some(merged)),
            Err(Some(file)) => {
                return Err(Conflict {
                    message: format!("the target differs where the request made its change: {}", file.reason),
                    excerpt: conflicting_lines(&file.text),
                    text: Some(file.text),
                });
            }
            Err(None) => {}
        }
    }

    // The edit does not apply. The merge only serves to name the members that conflict.
    let merged = after.and_then(|ours| merge(key, before, ours, theirs));
    let members = merged.map_or_default(|merged| merged.conflicts.join(", "));
    Err(if members.is_empty() {
        whole("the target has another value than the one that the request replaced")
    } else {
        whole(&format!("the target has another value at {members}"))
    })
}

fn shown(value: Option<&ConfigValue>) -> String {
    match value {
        None => "(no value)".to_owned(),
        Some(value) if value.value_type() == ValueType::Binary => "(a binary value)".to_owned(),
        Some(value) => shorten(&value.json_string().map_or_else(|| value.to_json_text(), String::from)),
    }
}

/// Keeps the lines between conflict markers, with the request's side first, and names the two sides.
fn conflicting_lines(text: &str) -> String {
    let (mut kept, mut lines) = (Vec::new(), text.lines());
    while lines.any(|line| line == CONFLICT_START) {
        let mut target: Vec<_> = lines.by_ref().take_while(|line| *line != CONFLICT_MIDDLE).collect();
        kept.push(OPENING_MARKER);
        kept.extend(lines.by_ref().take_while(|line| *line != CONFLICT_END));
        kept.push(CONFLICT_MIDDLE);
        kept.append(&mut target);
        kept.push(CLOSING_MARKER);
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
