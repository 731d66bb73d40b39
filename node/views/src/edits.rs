//! Tells which keys a published request changed, and from which values. Reverts and promotions to another environment
//! start from this.
//!
//! A request is compared with the last good values at its publication ([`History::last_good_as_of`]). Suppose that
//! `limit` was 10, a change to 20 failed but stayed published, and the request set 30. It then changed `limit` from 10,
//! so a revert does not bring back 20.

use confman_core::entry::Version;
use confman_core::publish_request::{PublishRequest, RequestedChange};
use confman_core::state::StateView as _;
use confman_core::unsettled::History;
use confman_store::{ReadError, SnapshotView};

/// Lists the keys that `request` changed, compared with their last good values.
///
/// A key is `is_unchanged` if it already had the requested value, so that the request wrote no version of it. It is
/// listed all the same if that value had failed: in the example above, asking for 20 again is a change from 10.
pub(crate) fn changes_of<'r>(
    history: &mut History<'_, SnapshotView<'_>>,
    request: &'r PublishRequest,
) -> Result<Vec<RequestedChange<'r>>, ReadError> {
    let (namespace, as_of) = (&request.namespace, request.published_index());
    let mut changes = Vec::new();
    for change in request.changes() {
        let (key, base) = (change.key, change.base_version);
        // `last_good_as_of` starts at the version that `permanent_at` returns, and goes further back only past
        // failures. So the two differ only if the permanent value had failed, or kept an edit that had.
        if !change.is_unchanged
            || history.last_good_as_of(namespace, key, base, as_of)?.digest
                != history.permanent_at(namespace, key, base)?.digest
        {
            changes.push(change);
        }
    }
    Ok(changes)
}

/// Loads the last good version, own or inherited, before `change` of `request`.
///
/// Returns `None` if there was none, or it is no longer stored. The version may be a deletion, or have an erased value.
pub(crate) fn replaced_version<'v>(
    view: &SnapshotView<'v>,
    history: &mut History<'_, SnapshotView<'v>>,
    request: &PublishRequest,
    change: &RequestedChange<'_>,
) -> Result<Option<Version>, ReadError> {
    let (key, as_of) = (change.key, request.published_index());
    let own = history.last_good_as_of(&request.namespace, key, change.base_version, as_of)?;
    // If the request added an override or deleted one, it recorded which version of which ancestor was inherited.
    let inherited = request
        .inheritance
        .as_ref()
        .and_then(|recorded| recorded.inherited.get(key));
    // That version applied only if the namespace had no value of its own. A missing digest does not prove this if the
    // version `is_lost`, which means that retention or an erasure has removed its value.
    match inherited.filter(|_| own.digest.is_none() && !own.is_lost) {
        Some(origin) => {
            let good = history.last_good_as_of(&origin.namespace, key, origin.version, as_of)?;
            view.version(&origin.namespace, key, good.number)
        }
        None => view.version(&request.namespace, key, own.number),
    }
}
