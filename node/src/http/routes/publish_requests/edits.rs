//! What a published request changed, compared with the last good values before it.

use confman_core::entry::Version;
use confman_core::publish_request::{PublishRequest, RequestedChange};
use confman_core::state::StateView as _;
use confman_core::unsettled::History;
use confman_store::{ReadError, SnapshotView};

/// Lists the keys that `request` changed. One that had its value already counts too if that value had failed.
pub(in crate::http::routes) fn changes_of<'r>(
    history: &mut History<'_, SnapshotView<'_>>,
    request: &'r PublishRequest,
) -> Result<Vec<RequestedChange<'r>>, ReadError> {
    let (namespace, as_of) = (&request.namespace, request.published_index());
    let mut changes = Vec::new();
    for change in request.changes() {
        let (key, base) = (change.key, change.base_version);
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
pub(in crate::http::routes) fn replaced_version<'v>(
    view: &SnapshotView<'v>,
    history: &mut History<'_, SnapshotView<'v>>,
    request: &PublishRequest,
    change: &RequestedChange<'_>,
) -> Result<Option<Version>, ReadError> {
    let (key, as_of) = (change.key, request.published_index());
    let own = history.last_good_as_of(&request.namespace, key, change.base_version, as_of)?;
    let inherited = request
        .inheritance
        .as_ref()
        .and_then(|recorded| recorded.inherited.get(key));
    match inherited.filter(|_| own.digest.is_none() && !own.is_lost) {
        Some(origin) => {
            let good = history.last_good_as_of(&origin.namespace, key, origin.version, as_of)?;
            view.version(&origin.namespace, key, good.number)
        }
        None => view.version(&request.namespace, key, own.number),
    }
}
