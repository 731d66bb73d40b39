//! Refuses an application's read while its view lacks some of its first values, so that it does not start on the rest.

use confman_api::problem::{Problem, ProblemType};
use confman_core::first_values;
use confman_core::ids::NamespacePath;

use super::view::Application;
use crate::http::App;
use crate::http::extract::context::{RequestContext, storage_problem};

/// People are not refused, since they have to review those values.
pub(super) fn require(app: &App, ctx: &RequestContext, namespace: &NamespacePath) -> Result<(), Problem> {
    let state = app.reader.state();
    let Some(declared) = state.namespace(namespace) else {
        return Ok(());
    };
    let named = first_values::from_labels(namespace, &declared.settings.labels);
    if named.is_empty() || Application::of_request(app, ctx).is_none() {
        return Ok(());
    }

    let refuse = |advice: &str| {
        let detail = format!("{namespace} awaits its first values: {advice}");
        Err(Problem::new(ProblemType::AwaitingValues, detail).retry_after(1))
    };
    for (source, key) in &named {
        let live = state.get_live_version(source, key);
        if live.map_err(|error| storage_problem(&error))?.is_none() {
            return refuse(&format!("approve the ConfigSet of {source}, or delete it"));
        }
    }
    if first_values::may_omit_keys(&named) {
        return refuse("the operator has yet to check its other ConfigSets; see the status of its ConfigNamespace");
    }
    Ok(())
}
