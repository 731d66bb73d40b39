//! Finds the failures of listed values, for the `failures` parameter.

use confman_api::history::FailureView;
use confman_core::access::Action;
use confman_core::entry::Version;
use confman_core::ids::NamespacePath;
use confman_core::unsettled::History;
use confman_store::{ReadError, SnapshotView};

use crate::permissions::Permissions;

/// The query parameter that asks for failures.
pub const PARAMETER: &str = "failures";

/// Returns the failure that `version` has or repeats. A request's unpublished value has none; its warnings tell.
pub fn find(
    view: &SnapshotView<'_>,
    caller: &dyn Permissions,
    version: &Version,
) -> Result<Option<FailureView>, ReadError> {
    let (owner, key) = (&version.namespace, &version.key);
    let mut history = History::new(view);
    if history.outcomes(owner, key)?.is_empty() {
        return Ok(None);
    }
    let layer = history.at(owner, key, version.number)?;
    let failure = history.failure_in(owner, key, &layer)?;
    let may_read = |path: &NamespacePath| caller.is_allowed(view.namespaces(), Action::ReadPublished, path);
    Ok(failure.map(|failure| FailureView::new(owner, &failure, may_read)))
}
