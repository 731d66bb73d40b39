//! Tells a person who is refused that the cause may be the spelling of their name.
//!
//! Roles name their subjects exactly, so a role for `user:Ada` grants nothing to `user:ada`. For approvals, in
//! contrast, two such names count as one person. `Identity::find_namesake` decides which names are that close. This
//! module only adds a sentence to the error, and changes no decision.

use confman_api::problem::Problem;
use confman_core::ids::NamespacePath;
use confman_core::outcome::Rejection;
use confman_core::principal::{Principal, PrincipalKind};

use super::App;
use super::extract::context::{Caller, RequestContext};
use crate::auth::access::lineage;

/// Bounds the work for each missing key.
const MAX_COMPARED_SUBJECTS: usize = 64;
const ALIAS_ADVICE: &str = "if they are two people, give each an alias in spec.identity.aliases of the ConfmanCluster";

/// Adds a sentence to `problem` if a name that differs from the caller's only in spelling explains it.
pub(super) fn explain(app: &App, ctx: &RequestContext, mut problem: Problem) -> Problem {
    if let Some(sentence) = find_explanation(app, ctx, &problem) {
        problem.detail = format!("{}. {sentence}", problem.detail);
    }
    problem
}

fn find_explanation(app: &App, ctx: &RequestContext, problem: &Problem) -> Option<String> {
    let caller = match &ctx.caller {
        Caller::Known(caller, _) => Some(&caller.person.principal),
        Caller::Operator | Caller::Anyone | Caller::Anonymous(_) => None,
    };
    match problem.rejection.as_deref() {
        Some(Rejection::Forbidden {
            principal, namespace, ..
        }) => describe_role(app, principal, namespace),
        Some(Rejection::SelfApproval { principal } | Rejection::AlreadyReviewed { principal }) => {
            let (caller, cluster) = (caller?, app.reader.state().cluster()?);
            let name = cluster.identity.find_namesake(caller, [principal])?;
            Some(format!("{caller} differs from {name} only in spelling; {ALIAS_ADVICE}"))
        }
        _ if matches!(problem.status, 403 | 404) => describe_role(app, caller?, &nearest_namespace(ctx.path())?),
        _ => None,
    }
}

/// Names a subject with a role in `namespace` that is spelt almost like `person`. It reveals no other subject.
fn describe_role(app: &App, person: &Principal, namespace: &NamespacePath) -> Option<String> {
    let state = app.reader.state();
    let cluster = state.cluster().filter(|_| person.kind == PrincipalKind::User)?;
    let lineage = lineage(&state.namespaces(), namespace);
    let subjects = || lineage.iter().flat_map(|it| it.settings.governance.subjects());
    // Someone whom a role names exactly has another problem.
    if subjects().any(|subject| subject == person) {
        return None;
    }
    let users = subjects().filter(|subject| subject.kind == PrincipalKind::User);
    let name = cluster
        .identity
        .find_namesake(person, users.take(MAX_COMPARED_SUBJECTS))?;
    Some(format!(
        "A role names {name}, which differs from {person} only in spelling; an admin must correct the role, or add an alias"
    ))
}

/// Returns the longest namespace path in a URL path of the form `/api/v1/ROUTE/PATH`.
fn nearest_namespace(url_path: &str) -> Option<NamespacePath> {
    let route = url_path.strip_prefix("/api/v1/")?;
    let mut path = &route[route.find('/')?..];
    loop {
        if let Ok(namespace) = NamespacePath::parse(path) {
            return Some(namespace);
        }
        path = &path[..path.rfind('/')?.max(1)];
    }
}
