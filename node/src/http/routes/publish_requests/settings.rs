//! Finds what a governance request changes: against today's settings while it is open, and as recorded once it is closed.

use confman_api::diff::{DiffView, SettingsDiffView};
use confman_core::publish_request::{GovernanceChange, PublishRequest, RequestState, StepKind};
use confman_core::settings_diff::SettingsDiff;
use confman_core::state::StateView as _;
use confman_core::value::ConfigValue;
use confman_store::{ReadError, SnapshotView};

use crate::budget::large_work::diff;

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

/// Diffs the `settings` that [`find`] has returned, or shows what an open erasure or a new stamp key consists of.
pub(super) fn to_diff(
    request: &PublishRequest,
    change: &GovernanceChange,
    settings: Option<&SettingsDiffView>,
) -> Option<DiffView> {
    let is_open = !request.state.is_final();
    let added = |text: Option<String>| Some(["null".to_owned(), text.filter(|_| is_open)?]);
    let sides = match change {
        GovernanceChange::Erasure(erasure) => added(serde_json::to_string(&erasure.targets).ok()),
        GovernanceChange::StampKey(key) => added(serde_json::to_string(key).ok()),
        GovernanceChange::Settings(_)
        | GovernanceChange::Entry { .. }
        | GovernanceChange::Identity(_)
        | GovernanceChange::Cluster(_) => settings.map(|it| [it.before.get().to_owned(), it.after.get().to_owned()]),
    };
    let parse = |text: String| (text != "null").then(|| ConfigValue::from_json_text(&text)).transpose();
    let [before, after] = sides?.map(parse);
    let (before, after) = (before.ok()?, after.ok()?);
    Some(DiffView::from_diff(diff(before.as_ref(), after.as_ref(), false), false))
}
