//! Keeps `workflow.autoUndo`, `workflow.pullRequests.valuesPath` and `historyRetention.allCopies` from the typed
//! clients of releases up to 0.3, which reject settings with an unknown field and erase it when they write them.

use confman_api::publish_request::PublishRequestView;
use confman_core::namespace::{ConfigNamespace, NamespaceSettings, Workflow};
use confman_core::publish_request::GovernanceChange;
use http::HeaderMap;

use crate::http::extract::released_client::is_released_client;

/// The request's list of loosenings still names what is hidden.
pub(in crate::http::routes) fn hide_new_request_fields(headers: &HeaderMap, view: &mut PublishRequestView) {
    if let Some(GovernanceChange::Settings(change)) = &mut view.governance
        && is_released_client(headers)
    {
        hide_new_fields(&mut change.settings);
    }
}

pub(super) fn hide_new_fields(settings: &mut NamespaceSettings) {
    hide_new_workflow_fields(settings.governance.workflow.as_mut());
    if let Some(source) = &mut settings.governance.review_rules.pull_requests {
        source.values_path = None;
    }
    if let Some(retention) = &mut settings.governance.history_retention {
        retention.all_copies = false;
    }
}

pub(super) fn hide_new_workflow_fields(workflow: Option<&mut Workflow>) {
    if let Some(workflow) = workflow {
        workflow.auto_undo = None;
    }
}

pub(super) fn keep_new_fields(settings: &mut NamespaceSettings, current: Option<&ConfigNamespace>) {
    let stored = current.and_then(|it| it.settings.governance.workflow?.auto_undo);
    if let Some(workflow) = &mut settings.governance.workflow {
        workflow.auto_undo = workflow.auto_undo.or(stored);
    }
    let stored = current.and_then(|it| it.settings.governance.review_rules.pull_requests.as_ref());
    if let Some((source, stored)) = settings.governance.review_rules.pull_requests.as_mut().zip(stored) {
        source.values_path = source.values_path.take().or_else(|| stored.values_path.clone());
    }
    let stored = current.and_then(|it| it.settings.governance.history_retention);
    if let Some((retention, stored)) = settings.governance.history_retention.as_mut().zip(stored) {
        retention.all_copies |= stored.all_copies;
    }
}
