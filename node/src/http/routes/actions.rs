//! Finds the next steps that a response offers its caller.

use confman_api::delivery::CarrierView;
use confman_api::problem::Problem;
use confman_views::actions::ActionFinder;
use confman_views::carriers;

use crate::http::App;
use crate::http::extract::context::RequestContext;
use crate::time::now;

pub(super) fn action_finder(app: &App, ctx: &RequestContext) -> Result<ActionFinder, Problem> {
    let caller = ctx.authenticated()?;
    Ok(ActionFinder::new(
        Box::new(caller.clone()),
        caller.login.clone(),
        ctx.has_kubernetes_login(),
        confman_validate::Validator::clone(&app.validator),
        now(),
    ))
}

/// Lists the carriers of the requests `ids`. Those have been taken back already, so a failure here must not fail the call.
pub(super) async fn carriers_after_taking_back(app: &App, ctx: &RequestContext, ids: Vec<String>) -> Vec<CarrierView> {
    let Ok(finder) = action_finder(app, ctx) else {
        return Vec::new();
    };
    let found = app.read_blocking(move |view| carriers::of_taken_back(view, &finder, &ids));
    found.await.unwrap_or_default()
}
