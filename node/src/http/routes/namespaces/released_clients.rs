//! Keeps `workflow.autoUndo` and `historyRetention.allCopies` from the typed clients of releases up to 0.3, which
//! reject settings with an unknown field and would erase it when they write them.

use confman_core::namespace::{ConfigNamespace, NamespaceSettings, Workflow};

pub(super) fn hide_new_fields(settings: &mut NamespaceSettings) {
    hide_new_workflow_fields(settings.governance.workflow.as_mut());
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
    let stored = current.and_then(|it| it.settings.governance.history_retention);
    if let Some((retention, stored)) = settings.governance.history_retention.as_mut().zip(stored) {
        retention.all_copies |= stored.all_copies;
    }
}
