//! Undoes a request whose rollout or health watch failed, if it was approved with `autoUndo`.

use crate::apply::StateUpdate;
use crate::apply::context::{ApplyError, ApplyResult, Context, Lineage, check_digest_matches, check_length};
use crate::apply::governance::rules::effective_rollout_settings;
use crate::apply::validation::rules_for_key;
use crate::apply::workflow::undo::{UndoInput, apply_undo, undo_unavailable};
use crate::cluster_version::Feature;
use crate::ids::{ConfigKey, NamespacePath};
use crate::outcome::Rejection;
use crate::proposal::{FailedRollout, UndoRollout};
use crate::stamp::ReviewStatement;
use crate::state::StateView;
use crate::stored_text::StoredText;
use crate::unsettled::History;
use crate::verdict::Verdict;

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &UndoRollout) -> ApplyResult<StateUpdate, V> {
    let FailedRollout {
        namespace,
        digest,
        cause,
    } = &command.rollout;
    check_length("cause", Some(cause), ReviewStatement::MAX_COMMENT_BYTES)?;
    let request = context.load_request(&command.request_id)?;
    check_digest_matches(request.digest, *digest)?;

    if request.activates().is_some() && context.has(Feature::UnsettledChanges) {
        Err(undo_unavailable(
            "an activation is never undone automatically; a reviewer can end it",
        ))?;
    }
    if !request.options.auto_undo {
        Err(undo_unavailable("it was approved without autoUndo"))?;
    }
    if request.namespace != *namespace {
        let own = &request.namespace;
        Err(undo_unavailable(format!(
            "it changed {own}, and the rollout that failed belongs to {namespace}"
        )))?;
    }

    let lineage = context.existing_lineage(namespace)?;
    check_is_monitored(context, &lineage, namespace)?;
    if !request.spec().is_some_and(|spec| spec.options.auto_undo) {
        for change in request.effective_changes() {
            let verdict = command.verdict.as_ref();
            check_restores_no_secret(context, namespace, change.key, change.base_version, verdict)?;
        }
    }

    let input = UndoInput {
        request,
        lineage: &lineage,
        caller: None,
        comment: Some(StoredText::text_of(&command.rollout)),
        is_expiry: false,
        verdict: command.verdict.as_ref(),
    };
    apply_undo(context, input)
}

pub(crate) fn check_is_monitored<V: StateView>(
    context: &Context<'_, V>,
    lineage: &Lineage,
    namespace: &NamespacePath,
) -> Result<(), Rejection> {
    let is_monitored = lineage.first().is_some_and(|own| {
        own.is_projected()
            || effective_rollout_settings(context, &own.settings).watch.is_some()
            || own.active_rollout().is_some()
    });
    let unmonitored = || undo_unavailable(format!("{namespace} has no projection, and so no rollout"));
    is_monitored.then_some(()).ok_or_else(unmonitored)
}

/// Rejects an undo under `workflow.autoUndo` that would restore `version` of a key that is or was a secret.
pub(crate) fn check_restores_no_secret<V: StateView>(
    context: &Context<'_, V>,
    namespace: &NamespacePath,
    key: &ConfigKey,
    version: u64,
    verdict: Option<&Verdict>,
) -> ApplyResult<(), V> {
    let layer = History::new(context.view).restored(namespace, key, version);
    let restored = context
        .view
        .version(namespace, key, layer.map_err(ApplyError::Storage)?.number);
    let was_secret = restored.map_err(ApplyError::Storage)?.is_some_and(|it| it.is_secret());
    if was_secret || rules_for_key(verdict, key).is_masked() {
        Err(undo_unavailable(format!(
            "{key} is a secret, which workflow.autoUndo never restores; a reviewer can take it back"
        )))?;
    }
    Ok(())
}
