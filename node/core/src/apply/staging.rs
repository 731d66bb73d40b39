//! Enters what a command has done into the ledgers of the rollouts: a publish, an ending, or a change of settings.
//!
//! It looks at the rows that the command writes, so no way of publishing can avoid it.
//!
//! Each namespace with a rollout has a [ledger](crate::rollout::Rollout). An *ending* is an undo or an expiry. For
//! example, a publish in `/shop` is queued in the ledger of `/shop`, and in that of `/shop/eu` if that inherits the key
//! and has a rollout of its own. Undoing the publish removes it from both.

mod ending;
mod legacy;
mod needs;
mod publish;
mod rows;
mod settings;

use std::collections::BTreeMap;

use self::ending::Ending;
pub(super) use self::legacy::upgrade_ledgers;
use self::publish::Publish;
pub(super) use self::rows::put_rollout;
use self::rows::{retain_earlier_versions, written_namespace};
pub(super) use self::settings::with_scope;
use super::context::{ApplyError, ApplyResult, Context};
use super::failures::record_if_untested;
use crate::cluster_version::Feature;
use crate::proposal::Command;
use crate::state::{Change, StateView};
use crate::unsettled::{History, Withheld, rollouts_around};

/// Adds to `rows` what they mean for rollouts.
///
/// It first adjusts the rollout of each namespace whose settings are written. It then describes the written versions
/// once, as a `Publish`, and enters that or the ending into every ledger above, at and below their namespace.
pub(super) fn stage_changes<V: StateView>(
    context: &Context<'_, V>,
    command: &Command,
    rows: &mut Vec<Change>,
) -> ApplyResult<(), V> {
    // These commands write entries, but change no value that is served.
    if !context.has(Feature::StagedReads) || matches!(command, Command::SweepRows(_) | Command::ResetTime(_)) {
        return Ok(());
    }
    if !context.has(Feature::UnsettledChanges) {
        return legacy::stage_changes(context, command, rows);
    }

    for row in rows.iter_mut() {
        if let Change::PutNamespace(namespace) = row {
            settings::follow_settings(context, namespace)?;
        }
    }

    // A recursive deletion leaves no reader from whom its changes could be withheld.
    if rows.iter().any(|row| matches!(row, Change::DeleteNamespace(_))) {
        return Ok(());
    }
    // These commands have updated the ledgers themselves, and write a key's entry only to record a failure.
    // `WithdrawDeploy` writes no version if it fails the deploy instead of undoing it.
    let fails_deploy =
        matches!(command, Command::WithdrawDeploy(_)) && !rows.iter().any(|row| matches!(row, Change::PutVersion(_)));
    if fails_deploy || matches!(command, Command::MoveRollout(_) | Command::DecideRollout(_)) {
        return Ok(());
    }
    // Extending an activation rewrites its existing versions with a later end. No value changes.
    let is_rewritten =
        |row: &Change| matches!(row, Change::PutVersion(version) if version.position != context.position);
    if matches!(command, Command::ActivateStandby(_)) && rows.iter().any(is_rewritten) {
        return Ok(());
    }

    let ended = ending::find_ended_change(context, command, rows)?;
    // An automatic undo of a change that was accepted untested counts as that change's failure.
    if let (Some(undone), Command::UndoRollout(_) | Command::UndoWrite(_)) = (&ended, command) {
        record_if_untested(context, undone, rows).map_err(ApplyError::Storage)?;
    }

    // A command writes the keys of one namespace.
    let written = rows.iter().find_map(|row| {
        let Change::PutEntry(entry) = row else { return None };
        Some(&entry.namespace)
    });
    let Some(source) = written.or(ended.as_ref().map(|ended| &ended.namespace)) else {
        return Ok(());
    };
    let owners = rollouts_around(context.view, source).map_err(ApplyError::Storage)?;
    if owners.is_empty() {
        return Ok(());
    }

    // `withheld` is an index of the changes in these ledgers. `history` reads each key's versions, and after an ending
    // it already leaves the ended change out.
    let withheld = Withheld::by(&owners);
    let mut history = match &ended {
        Some(ended) => History::after_ending(context.view, ended.index),
        None => History::new(context.view),
    };
    let publish = Publish::from_rows(context, &mut history, &withheld, command, source, rows)?;

    let mut updated = Vec::new();
    // There can be a row for each descendant, so the few that write a namespace are picked out once.
    let namespace_rows: Vec<_> = rows
        .iter()
        .filter(|row| matches!(row, Change::PutNamespace(_)))
        .collect();
    for owner in &owners {
        // If the command writes this namespace too, build on that row, or the new one would revert it.
        let written = namespace_rows
            .iter()
            .rev()
            .find_map(|row| written_namespace(row, &owner.path));
        let owner = written.unwrap_or(owner);
        let Some(mut rollout) = owner.rollout.as_deref().cloned() else {
            continue;
        };
        match &ended {
            Some(ended) => Ending {
                ended,
                restore: &publish,
            }
            .enter(context, &mut history, owner, &mut rollout)?,
            None => publish.enter(context, &mut history, owner, &mut rollout)?,
        }
        if owner.rollout.as_deref() != Some(&rollout) {
            updated.push(put_rollout(owner, rollout));
        }
    }

    retain_unsettled_versions(&mut history, &withheld, rows).map_err(ApplyError::Storage)?;
    rows.extend(updated);
    Ok(())
}

/// Keeps retention from dropping a version that some reader has, or can get again.
fn retain_unsettled_versions<V: StateView>(
    history: &mut History<'_, V>,
    withheld: &Withheld,
    rows: &mut Vec<Change>,
) -> Result<(), V::Error> {
    let mut oldest = BTreeMap::new();
    for row in rows.iter() {
        if let Change::DeleteVersion { namespace, key, number } = row
            && let Some(stack) = history.stack(namespace, key, withheld)?
            && stack.oldest_version() <= *number
        {
            oldest.entry(key.clone()).or_insert(*number);
        }
    }
    retain_earlier_versions(rows, &oldest);
    Ok(())
}
