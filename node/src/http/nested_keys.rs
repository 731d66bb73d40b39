//! Tells a caller who wrote a nested key with slashes in a URL how the URL spells it.

use confman_api::problem::Problem;
use confman_core::access::Action;
use confman_core::ids::NamespacePath;

use super::App;
use super::extract::context::{Caller, RequestContext};
use crate::auth::access::is_allowed;

const ROUTES: [&str; 2] = ["/api/v1/config", "/api/v1/effective"];
/// The percent-encoded `¦`.
const SEPARATOR: &str = "%C2%A6";

/// Adds the right URL to a 404 whose path goes on for several segments below a namespace that the caller can read.
pub(super) fn explain(app: &App, ctx: &RequestContext, mut problem: Problem) -> Problem {
    if problem.status == 404
        && let Some((namespace, key)) = split_path(app, ctx).filter(|(_, key)| key.contains('/'))
    {
        let spelt = key.replace('/', SEPARATOR);
        let detail = &problem.detail;
        problem.detail = format!("{detail}. If you mean a nested key of {namespace}, its path is {namespace}/{spelt}");
    }
    problem
}

/// Splits the URL's path after the deepest namespace that the caller can read, other than the root.
fn split_path<'c>(app: &App, ctx: &'c RequestContext) -> Option<(&'c str, &'c str)> {
    let Caller::Known(caller, _) = &ctx.caller else {
        return None;
    };
    let path = ROUTES.iter().find_map(|route| ctx.path().strip_prefix(route))?;
    let namespaces = app.reader.state().namespaces();
    let is_readable = |text: &str| {
        NamespacePath::parse(text).is_ok_and(|path| {
            namespaces.contains_key(&path) && is_allowed(&namespaces, caller, Action::ReadPublished, &path)
        })
    };

    let mut splits = path.rmatch_indices('/').map(|(at, _)| (&path[..at], &path[at + 1..]));
    splits.find(|(namespace, _)| is_readable(namespace))
}
