//! `promote --request`: has the source's nodes say what a request changed, and the target's nodes merge that.

use std::collections::BTreeMap;

use confman_api::client::ClientError;
use confman_api::ids::ConfigKey;
use confman_api::promotion::{PromotionConflictView, PromotionPlanBody, PromotionSourceBody};

use super::selection::{Selection, Sides, caveat};
use crate::change::view::EffectiveView;
use crate::client::nodes::parse_value;
use crate::command::restore::locate_request;
use crate::contexts::{Context, name_context};
use crate::failure::{Failure, FailureKind};
use crate::output::print_notice;
use crate::text::{sanitize, sanitize_diff};

pub(super) async fn select(sides: &Sides, name: &str, keys: &[ConfigKey]) -> Result<Selection, Failure> {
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
    if !plan.conflicts.is_empty() {
        print_conflicts(&plan.conflicts);
        return Err(FailureKind::Rejected.with_message(format!(
            "{name} conflicts with {}; nothing was submitted.\nMake the change there with `edit`, or name only the \
             other keys after the two namespaces",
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
    let mut changes = BTreeMap::new();
    for change in plan.changes {
        let value = change
            .after
            .map(|after| parse_value(after.value.get(), after.value_type));
        changes.insert(change.key, value.transpose()?);
    }
    Ok(Selection {
        changes,
        source,
        caveat: caveat("leaves out secrets", &plan.secrets),
    })
}

fn print_conflicts(conflicts: &[PromotionConflictView]) {
    for PromotionConflictView { key, message, excerpt } in conflicts {
        print_notice(&sanitize_diff(&format!(
            "conflict in {}: {message}\n{excerpt}",
            key.shown()
        )));
    }
}

fn to_failure(context: &Context, view: &EffectiveView, request: &str, error: &ClientError) -> Failure {
    // The namespace has just been read, so it is the route that is missing.
    let failure = if error.problem().is_some_and(|problem| problem.status == 404) {
        FailureKind::Rejected.with_message("--request needs nodes of 0.6 or later; name the keys to copy instead")
    } else {
        view.nodes.to_failure(&format!("promote {request}"), error)
    };
    name_context(context.name.as_deref(), failure)
}
