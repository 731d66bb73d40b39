//! Makes a retry obey freezes. It gives applications values that they do not have, just as a publish does.

use std::collections::BTreeSet;

use super::moving::MovingRollout;
use crate::apply::context::{ApplyError, ApplyResult, Context, Lineage};
use crate::effect::{inheriting_descendants, is_protected};
use crate::hold::Hold;
use crate::namespace::{inheritance_chain, iter_lineage};
use crate::outcome::Rejection;
use crate::rollout::WithheldChange;
use crate::state::StateView;
use crate::unsettled::{History, Withheld};

/// Rejects retrying the failed ones among `changes` while the rollout's namespace is frozen, or a protected descendant
/// that would get them. An urgent request passes the freezes that it could pass when it is published.
pub(super) fn check_not_frozen<V: StateView>(
    moving: &MovingRollout<'_, '_, V>,
    changes: &BTreeSet<u64>,
) -> ApplyResult<(), V> {
    let (context, cluster) = (moving.context, moving.context.cluster()?);
    let chosen = moving
        .rollout
        .changes
        .iter()
        .filter(|change| changes.contains(&change.index));
    for change in chosen.filter(|change| change.has_failed()) {
        let request = change
            .request_id
            .as_ref()
            .map(|id| context.load_request(id))
            .transpose()?;
        let freeze_of = |lineage: &Lineage| {
            let hold = match &request {
                Some(request) => context.find_hold(|now| request.freeze(lineage, &cluster.identity, now)),
                None => context.find_hold(|now| Hold::find(None, lineage, now)),
            };
            hold.map(|hold| Rejection::Frozen {
                detail: format!(
                    "{hold}; retry {} afterwards, or submit an urgent request",
                    change.name()
                ),
            })
        };

        freeze_of(&moving.lineage).map_or(Ok(()), Err)?;
        for descendant in inheriting_descendants(context.view, &moving.namespace.path).map_err(ApplyError::Storage)? {
            let lineage = context.lineage(&descendant.path)?;
            if let Some(frozen) = freeze_of(&lineage)
                && (descendant.path == change.namespace || is_protected(&lineage, cluster))
                && reaches(context, change, &lineage)?
            {
                Err(frozen)?;
            }
        }
    }
    Ok(())
}

/// Returns whether the first namespace of `lineage` can get a value of `change`.
fn reaches<V: StateView>(context: &Context<'_, V>, change: &WithheldChange, lineage: &Lineage) -> ApplyResult<bool, V> {
    if !change.finals.is_empty() {
        return Ok(inheritance_chain(iter_lineage(lineage)).any(|provider| provider.path == change.namespace));
    }
    let mut history = History::new(context.view);
    let withheld = Withheld::by(lineage.iter().rev());
    for key in change.keys() {
        let possible = history
            .inheritable(lineage, key, &withheld)
            .map_err(ApplyError::Storage)?;
        if possible.layers.iter().any(|(path, _)| *path == change.namespace) {
            return Ok(true);
        }
    }
    Ok(false)
}
