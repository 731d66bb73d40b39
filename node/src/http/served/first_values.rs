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
    for (source, key) in first_values::from_labels(namespace, &declared.settings.labels) {
        let live = state.get_live_version(&source, &key);
        if live.map_err(|error| storage_problem(&error))?.is_none() && Application::of_request(app, ctx).is_some() {
            let detail =
                format!("{namespace} awaits its first values: approve the ConfigSet of {source}, or delete it");
            return Err(Problem::new(ProblemType::AwaitingValues, detail).retry_after(1));
        }
    }
    Ok(())
}
