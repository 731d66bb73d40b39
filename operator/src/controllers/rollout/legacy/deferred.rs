//! Lets an undo or an urgent change overtake the unproven changes of a projection, and gives those their turn afterwards. A change that an
//! ancestor's rollout releases late gets its turn in the same way.
//!
//! A change is *unproven* until it is part of the last good content, and *deferred* while it is left out of the content
//! to wait for its turn. For example, change 10 is in its canary when the urgent change 12 is published. Change 10 is
//! deferred, and 12 is rolled out alone. When 10 gets its turn, the last good revision goes back to 9, and
//! `delivered_early` remembers that 12 has already passed.

use confman_api::projection::Publication;
use confman_crds::RolloutStatus;

use super::history::record_indexes;
use crate::rollout_phase::{RolloutPhase, is_baking, last_good_revision, phase, saturating_i64};

fn index(publication: &Publication) -> i64 {
    saturating_i64(publication.index)
}

fn has_failed(status: &RolloutStatus, publication: &Publication) -> bool {
    status.failed.iter().any(|it| it.revision == index(publication))
}

/// Whether `publication` is not part of the last good content.
fn is_unproven(status: &RolloutStatus, publication: &Publication) -> bool {
    let index = index(publication);
    let is_new = index > last_good_revision(status) && !status.delivered_early.contains(&index);
    is_new || status.deferred.contains(&index) || has_failed(status, publication)
}

/// Whether `publication` goes first: it is urgent or undoes a proven change, and is itself still to be delivered.
fn overtakes(status: &RolloutStatus, all: &[Publication], publication: &Publication) -> bool {
    let is_its_change = |it: &Publication| !it.is_undo && it.request_id == publication.request_id;
    let undoes_good_change = publication.is_undo && !all.iter().any(|it| is_its_change(it) && is_unproven(status, it));
    let is_void = publication.is_undo || publication.is_undone || has_failed(status, publication);
    (undoes_good_change || (publication.is_urgent && !is_void))
        && is_unproven(status, publication)
        && !publication.is_replaced
        && !publication.waits_for_ancestor
}

/// Returns the log indexes of the changes that must wait, although they have not failed.
///
/// A change always waits while an ancestor's rollout withholds it. If another change overtakes, those that are already
/// deferred or not in the content yet wait too, and those in the content are taken out unless it is baking or already
/// has the overtaking change. If none overtakes, a deferred change waits until the running rollout ends.
pub(super) fn changes_to_defer(status: &RolloutStatus, all: &[Publication]) -> Vec<i64> {
    let first = all.iter().find(|it| overtakes(status, all, it));
    let must_wait = |it: &&Publication| {
        let is_deferred = status.deferred.contains(&index(it));
        if it.is_undone || has_failed(status, it) || overtakes(status, all, it) {
            return false;
        }
        let Some(first) = first.filter(|_| !it.is_undo) else {
            return it.waits_for_ancestor || (is_deferred && phase(status) == RolloutPhase::Running);
        };
        let is_in_content = status.changes.contains(&index(it)) && is_unproven(status, it);
        // What every pod has already is not taken away again.
        let stays = is_baking(status) || index(first) <= status.revision;
        it.waits_for_ancestor || is_deferred || index(it) > status.revision || (is_in_content && !stays)
    };
    all.iter().filter(must_wait).map(index).collect()
}

/// Records which of `all` are `deferred` now, and returns the publications that the planner has to consider.
///
/// If a change gets its turn after later ones, the last good revision goes back to before it, so that it can be blamed.
pub(super) fn record(status: &mut RolloutStatus, mut all: Vec<Publication>, deferred: Vec<i64>) -> Vec<Publication> {
    let is_late = |it: &Publication| status.deferred.contains(&index(it)) && !deferred.contains(&index(it));
    let first_late = all.iter().find(|it| is_late(it) && !it.is_undone).map(index);
    if let Some(first) = first_late.filter(|first| *first <= last_good_revision(status)) {
        let early = all.iter().filter(|it| index(it) > first && !is_unproven(status, it));
        let early: Vec<_> = early.collect();
        record_indexes(&mut status.delivered_early, early.into_iter());
        status.last_good.iter_mut().for_each(|good| good.revision = first - 1);
    }
    let last_good = last_good_revision(status);
    status.delivered_early.retain(|it| *it > last_good);
    status.deferred = deferred;
    all.retain(|it| !status.deferred.contains(&index(it)) && !status.delivered_early.contains(&index(it)));
    all
}
