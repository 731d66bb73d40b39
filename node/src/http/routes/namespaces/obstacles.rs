//! Completes the refusal to delete a namespace with all of its obstacles.

use confman_api::problem::Problem;
use confman_core::apply::list_deletion_obstacles;
use confman_core::ids::NamespacePath;
use confman_core::outcome::Rejection;

use crate::http::App;
use crate::http::extract::context::RequestContext;
use crate::time::now;

/// Rewrites the `detail` of `refusal`. It stays as it is if the obstacles cannot be read, or are gone by now.
pub(super) async fn explain(app: &App, ctx: &RequestContext, mut refusal: Problem) -> Problem {
    let Some(Rejection::NamespaceNotEmpty { path, .. } | Rejection::ManagedByKubernetes { path, .. }) =
        refusal.rejection.as_deref()
    else {
        return refusal;
    };
    let obstacles = list(app, ctx, path.clone()).await.unwrap_or_default();
    if !obstacles.is_empty() {
        refusal.detail = format!(
            "{path} still has:\n- {}\nTo delete all of it with one request, run \
             `kubectl confman delete {path} --recursive`",
            obstacles.join("\n- ")
        );
    }
    refusal
}

async fn list(app: &App, ctx: &RequestContext, path: NamespacePath) -> Result<Vec<String>, Problem> {
    let admin = ctx.authenticated()?.person.clone();
    app.read_barrier().await?;
    let claim = app
        .reader
        .state()
        .namespace(&path)
        .and_then(|found| found.claim.clone());
    let mut obstacles = app
        .read_blocking(move |view| list_deletion_obstacles(view, now(), Some(&admin), &path))
        .await?;
    // The object comes last, because requests through Kubernetes need it.
    if let Some(claim) = claim {
        obstacles.push(format!(
            "a ConfigNamespace: run `kubectl -n {} delete confignamespace {}`, and allow the operator ten seconds",
            claim.kubernetes_namespace, claim.name
        ));
    }
    Ok(obstacles)
}
