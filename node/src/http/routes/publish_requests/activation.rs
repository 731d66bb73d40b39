//! Finds the activations that are active. They outlive their standby change, which may be edited or withdrawn meanwhile,
//! so they are found by their name.

use std::collections::BTreeMap;

use confman_api::problem::Problem;
use confman_api::temporary::TemporaryView;
use confman_core::cluster_version::Feature;
use confman_core::ids::RequestId;
use confman_core::publish_request::PublishRequest;
use confman_core::state::StateView as _;
use confman_core::unsettled::{History, Withheld};
use confman_store::{ReadError, SnapshotView};

use crate::http::App;

fn is_active(view: &SnapshotView<'_>, request: &PublishRequest) -> Result<bool, ReadError> {
    if request.activates().is_none() || !request.awaits_expiry() {
        return Ok(false);
    }
    request.can_be_served(&mut History::new(view), &Withheld::around(view, &request.namespace)?)
}

/// Returns the wanted ones among the active activations, by their log index.
pub(super) fn find_active(
    view: &SnapshotView<'_>,
    is_wanted: impl Fn(&PublishRequest) -> bool,
) -> Result<BTreeMap<u64, PublishRequest>, ReadError> {
    let mut found = BTreeMap::new();
    for id in view.list_expiring_request_ids()? {
        if let Some(request) = view.request(&id)?
            && is_wanted(&request)
            && is_active(view, &request)?
        {
            found.insert(request.steps.first().map_or(0, |step| step.position.index), request);
        }
    }
    Ok(found)
}

fn find_by_name(view: &SnapshotView<'_>, standby: &PublishRequest) -> Result<Vec<RequestId>, ReadError> {
    let has_name =
        |other: &PublishRequest| other.namespace == standby.namespace && other.terms.standby == standby.terms.standby;
    Ok(find_active(view, has_name)?
        .into_values()
        .map(|request| request.id)
        .collect())
}

/// Lists the activations that ending `standby` must end one by one, oldest first. Before cluster version 5 there are
/// none, since ending the last one takes back the earlier ones too.
pub(super) async fn list_to_end(app: &App, standby: &PublishRequest) -> Result<Vec<RequestId>, Problem> {
    app.read_barrier().await?;
    let standby = standby.clone();
    app.read_blocking(move |view| {
        if view.has(Feature::UnsettledChanges)? {
            find_by_name(view, &standby)
        } else {
            Ok(Vec::new())
        }
    })
    .await
}

/// Like [`TemporaryView::from_request`], with `is_active` derived from what can be served.
pub(super) fn temporary_view(
    view: &SnapshotView<'_>,
    request: &PublishRequest,
) -> Result<Option<TemporaryView>, ReadError> {
    let Some(mut temporary) = TemporaryView::from_request(request) else {
        return Ok(None);
    };
    if request.is_standby() {
        temporary.is_active = Some(!find_by_name(view, request)?.is_empty());
    } else if request.activates().is_some() {
        temporary.is_active = Some(is_active(view, request)?);
    }
    Ok(Some(temporary))
}

pub(super) async fn load_temporary_view(app: &App, request: &PublishRequest) -> Result<Option<TemporaryView>, Problem> {
    if request.terms.standby.is_none() {
        return Ok(TemporaryView::from_request(request));
    }
    let request = request.clone();
    app.read_blocking(move |view| temporary_view(view, &request)).await
}
