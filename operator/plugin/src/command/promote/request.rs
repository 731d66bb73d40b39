//! `promote --request`: has the source's nodes say what a request changed, and the target's nodes merge that.

use std::collections::BTreeMap;

use confman_api::client::ClientError;
use confman_api::ids::ConfigKey;
use confman_api::promotion::{PromotionConflictView, PromotionPlanBody, PromotionSourceBody};
use confman_api::value::ConfigValue;

use super::selection::{Selection, Sides, caveat};
use crate::change::credentials::CredentialsFlag;
use crate::change::editor::Editor;
use crate::change::view::EffectiveView;
use crate::client::nodes::parse_value;
use crate::command::restore::{conflicts, locate_request};
use crate::contexts::{Context, name_context};
use crate::failure::{Failure, FailureKind};
use crate::output::print_notice;
use crate::text::{sanitize, sanitize_diff};

/// With an `editor`, the user resolves the files that conflict.
pub(super) async fn select(
    sides: &Sides,
    name: &str,
    keys: &[ConfigKey],
    editor: Option<&mut Editor>,
    credentials: CredentialsFlag,
) -> Result<Selection, Failure> {
    let Sides {
        from_context,
        from,
        to_context,
        to,
        ..
    } = sides;
    let (id, _) = from_context
        .run(Box::pin(locate_request(&from_context.backend, name)))
        .await?;
    let body = PromotionSourceBody {
        namespace: from.path.clone(),
        request: Some(id),
        keys: keys.to_vec(),
    };
    let source = from.nodes.client.promotion_source(&body).await;
    let mut source = source.map_err(|error| to_failure(from_context, from, name, &error))?;

    let body = PromotionPlanBody {
        namespace: to.path.clone(),
        edits: std::mem::take(&mut source.edits),
    };
    let plan = to.nodes.client.promotion_plan(&body).await;
    let plan = plan.map_err(|error| to_failure(to_context, to, name, &error))?;
    print_conflicts(&plan.conflicts);
    let are_files = plan.conflicts.iter().all(|conflict| conflict.file.is_some());
    let editor = editor.filter(|_| are_files);
    if !plan.conflicts.is_empty() && editor.is_none() {
        let way_out = if are_files {
            "Add --resolve to choose the lines"
        } else {
            "Make the change there with `edit`"
        };
        return Err(FailureKind::Rejected.with_message(format!(
            "{name} conflicts with {}; nothing was submitted.\n{way_out}, or name only the other keys after the two \
             namespaces",
            to_context.label(to)
        )));
    }
    for key in &plan.secrets {
        let why = format!(
            "{} is sensitive, and is not promoted; use `submit --draft`",
            key.shown()
        );
        if !keys.is_empty() {
            return Err(FailureKind::Rejected.with_message(why));
        }
        print_notice(&sanitize(&format!("skipped: {why}")));
    }
    let (mut changes, mut last_good) = (BTreeMap::new(), BTreeMap::new());
    for change in plan.changes {
        if let Some(good) = change.last_good {
            last_good.insert(change.key.clone(), parse_value(good.value.get(), good.value_type)?);
        }
        let value = change
            .after
            .map(|after| parse_value(after.value.get(), after.value_type));
        changes.insert(change.key, value.transpose()?);
    }
    let mut resolved = Vec::new();
    if let Some(editor) = editor {
        for file in plan.conflicts.into_iter().filter_map(|conflict| conflict.file) {
            let value = ConfigValue::from_text(&conflicts::edit(&file, editor, credentials)?);
            let value =
                value.map_err(|error| FailureKind::Usage.with_message(format!("{}: {error}", file.key.shown())))?;
            changes.insert(file.key.clone(), Some(value));
            resolved.push(file.key);
        }
    }
    let caveats = caveat("leaves out secrets", &plan.secrets)
        .into_iter()
        .chain(caveat("resolves conflicts", &resolved));
    Ok(Selection {
        changes,
        last_good,
        source,
        caveat: caveats.reduce(|first, second| format!("{first}; {second}")),
    })
}

fn print_conflicts(found: &[PromotionConflictView]) {
    for conflict in found {
        let lines = match &conflict.file {
            Some(file) => format!(
                "ours is the target, theirs is the request\n{}",
                conflicts::numbered(file)
            ),
            None => conflict.excerpt.clone(),
        };
        let (key, message) = (conflict.key.shown(), &conflict.message);
        print_notice(&sanitize_diff(&format!("conflict in {key}: {message}\n{lines}")));
    }
}

fn to_failure(context: &Context, view: &EffectiveView, request: &str, error: &ClientError) -> Failure {
    let failure = view.nodes.to_failure(&format!("promote {request}"), error);
    name_context(context.name.as_deref(), failure)
}
