//! Refuses a read that would return a secret to a caller who may not have it.
//!
//! The whole read fails, because a program would take a mask or a missing key for the value. The check comes
//! after the cache, which all callers share, and before a 304 or the record of the read.

use confman_api::problem::{Problem, ProblemType};
use confman_core::access::Role;
use confman_core::ids::NamespacePath;

use crate::auth::access::{may_read_secrets, strongest_role};
use crate::auth::notes::note_denial;
use crate::http::App;
use crate::http::extract::context::RequestContext;

/// Returns whether the caller gets the secrets in the view of `namespace`.
pub(super) fn is_allowed(app: &App, ctx: &RequestContext, namespace: &NamespacePath) -> bool {
    let state = app.reader.state();
    let (Ok(caller), Some(cluster)) = (ctx.authenticated(), state.cluster()) else {
        return false;
    };
    let namespaces = state.namespaces();
    // `confman-node dev` prints the credentials of its root admins, and keeps its encryption key beside the data.
    let is_dev_admin = || {
        app.sample_users.get().is_some()
            && strongest_role(&namespaces, caller, &NamespacePath::root()) == Some(Role::Admin)
    };
    may_read_secrets(&cluster, &namespaces, caller, namespace) || is_dev_admin()
}

pub(super) fn refuse(namespace: &NamespacePath) -> Problem {
    note_denial(namespace);
    let detail = format!(
        "the answer would have a secret of {namespace}, which needs a login with the role secretReader there, or for a \
         machine the role viewer itself; ask an admin for it, or read the effective view with secrets=masked"
    );
    Problem::new(ProblemType::Forbidden, detail)
}
