//! Finds what a governance request changes: against today's settings while it is open, and as recorded once it is closed.

use confman_api::diff::SettingsDiffView;
use confman_core::publish_request::{PublishRequest, RequestState, StepKind};
use confman_core::settings_diff::SettingsDiff;
use confman_core::state::StateView as _;
use confman_store::{ReadError, SnapshotView};

/// Returns `None` for a request that is not about settings, or that was closed without a record.
pub(super) fn find(view: &SnapshotView<'_>, request: &PublishRequest) -> Result<Option<SettingsDiffView>, ReadError> {
    if request.spec().is_some() {
        return Ok(None);
    }
    if !request.state.is_final() {
        let namespace = view.namespace(&request.namespace)?;
        let found = namespace.map_or(Ok(None), |it| SettingsDiff::requested(view, request, &it))?;
        return Ok(found.and_then(|it| SettingsDiffView::from_json(it.before.to_string(), it.after.to_string())));
    }
    let kind = if request.state == RequestState::Published {
        StepKind::Published
    } else {
        StepKind::Submitted
    };
    let step = request.steps.iter().find(|step| step.kind == kind);
    let index = step.map_or(0, |step| step.position.index);
    for event in (0..=u32::MAX).map_while(|seq| view.audit_event(index, seq).transpose()) {
        let event = event?;
        if event.workflow.is_some_and(|it| it.request_id == request.id)
            && let Some(record) = view.settings_record(index, event.seq)?
        {
            return Ok(SettingsDiffView::from_json(record.before, record.after));
        }
    }
    Ok(None)
}
