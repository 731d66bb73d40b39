//! Builds the admin API's view of a namespace's webhook targets and their delivery health.

use confman_api::webhook::{WebhookStatusView, WebhooksView};
use confman_core::namespace::ConfigNamespace;
use confman_core::state::StateView as _;
use confman_core::webhook::{TargetHealth, TargetState};
use confman_store::{ReadError, StateReader};

/// Returns the targets of `namespace` in configuration order, each with its health. Reads one row per target.
///
/// # Errors
/// Fails if the state cannot be read.
pub(crate) fn webhooks_view(state: &StateReader, namespace: &ConfigNamespace) -> Result<WebhooksView, ReadError> {
    let ConfigNamespace { path, settings, .. } = namespace;
    let status = state.read(|view| {
        let status = settings.webhooks.iter().map(|target| {
            let health = view.target_health(path, target.name.as_str())?;
            let health = health.unwrap_or_else(|| TargetHealth::new(path, &target.name));
            Ok(WebhookStatusView::new(target, &health))
        });
        status.collect::<Result<_, ReadError>>()
    })?;
    Ok(WebhooksView {
        webhooks: settings.webhooks.clone(),
        status,
    })
}

/// For a node without a secrets directory: says why nothing is sent, also before the first attempt. The stored result
/// knows only that a secret could not be used.
pub(crate) fn note_missing_secrets_dir(view: &mut WebhooksView) {
    let cause = "this node sends no webhooks, since it was started without --webhook-secrets-dir";
    for status in &mut view.status {
        if matches!(status.state, TargetState::Untried | TargetState::Failing) {
            status.last_result = Some(cause.to_owned());
        }
    }
}
