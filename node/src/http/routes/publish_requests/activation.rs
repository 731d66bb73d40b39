//! Finds the activations that are active. They outlive their standby change, which may be edited or withdrawn meanwhile,
//! so they are found by their name.

use std::collections::BTreeMap;

use confman_api::problem::Problem;
use confman_api::temporary::TemporaryView;
use confman_core::ids::{Period, RequestId};
use confman_core::log_time::seconds_ahead;
use confman_core::publish_request::PublishRequest;
use confman_core::state::StateView as _;
use confman_core::warning::Warning;
use confman_store::ReadError;
use confman_views::page_history::PageHistory;

use crate::http::App;
use crate::time::now;

fn is_active(page: &mut PageHistory<'_, '_>, request: &PublishRequest) -> Result<bool, ReadError> {
    if request.activates().is_none() || !request.awaits_expiry() {
        return Ok(false);
    }
    page.can_be_served(request)
}

/// Returns the wanted ones among the expiring requests `ids` that are active activations, by their log index.
pub(super) fn find_active(
    page: &mut PageHistory<'_, '_>,
    ids: Vec<RequestId>,
    is_wanted: impl Fn(&PublishRequest) -> bool,
) -> Result<BTreeMap<u64, PublishRequest>, ReadError> {
    let mut found = BTreeMap::new();
    for id in ids {
        if let Some(request) = page.view.request(&id)?
            && is_wanted(&request)
            && is_active(page, &request)?
        {
            found.insert(request.steps.first().map_or(0, |step| step.position.index), request);
        }
    }
    Ok(found)
}

/// Lists the active activations that have the name of `standby`, oldest first.
fn find_by_name(page: &mut PageHistory<'_, '_>, standby: &PublishRequest) -> Result<Vec<RequestId>, ReadError> {
    let mut found = BTreeMap::new();
    for id in page.activations_of(standby)? {
        if let Some(request) = page.view.request(&id)?
            && is_active(page, &request)?
        {
            found.insert(request.steps.first().map_or(0, |step| step.position.index), id);
        }
    }
    Ok(found.into_values().collect())
}

/// Lists the activations that ending `standby` must end one by one, oldest first.
pub(super) async fn list_to_end(app: &App, standby: &PublishRequest) -> Result<Vec<RequestId>, Problem> {
    app.read_barrier().await?;
    let standby = standby.clone();
    app.read_blocking(move |view| find_by_name(&mut PageHistory::new(view), &standby))
        .await
}

/// Like [`TemporaryView::from_request`], with `is_active` derived from what can be served.
pub(super) fn temporary_view(
    page: &mut PageHistory<'_, '_>,
    request: &PublishRequest,
) -> Result<Option<TemporaryView>, ReadError> {
    let Some(mut temporary) = TemporaryView::from_request(request) else {
        return Ok(None);
    };
    if request.is_standby() {
        temporary.is_active = Some(!find_by_name(page, request)?.is_empty());
    } else if request.activates().is_some() {
        temporary.is_active = Some(is_active(page, request)?);
    }
    Ok(Some(temporary))
}

pub(super) async fn load_temporary_view(app: &App, request: &PublishRequest) -> Result<Option<TemporaryView>, Problem> {
    if request.options.standby.is_none() {
        return Ok(TemporaryView::from_request(request));
    }
    let request = request.clone();
    app.read_blocking(move |view| temporary_view(&mut PageHistory::new(view), &request))
        .await
}

/// Timestamps ignore a jump of the clock at first, so an activation in that time loses the jump once it is believed.
pub(super) fn early_end_warning(activation: &PublishRequest, asked: Period) -> Option<Warning> {
    let end = TemporaryView::from_request(activation)?.expires_at?;
    let minutes = seconds_ahead(asked.end_from(now()), end)?.div_ceil(60);
    let message = format!(
        "by this node's clock, the activation ends {minutes} minutes sooner than asked. If the clock has just jumped, as \
         after a virtual machine's pause, that takes effect within five minutes; activate it again then"
    );
    Some(Warning::new(Warning::ENDS_EARLY, activation.keys().next()?, message))
}
