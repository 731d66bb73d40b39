//! Describes the authenticated caller.

use axum::body::Body;
use confman_api::limits;
use confman_api::problem::Problem;
use confman_api::whoami::{CredentialKind, RoleView, WhoamiView};
use confman_core::access::Role;
use confman_core::ids::NamespacePath;
use confman_core::namespace::role_end;
use confman_core::principal::PrincipalKind;
use confman_core::secret_access::is_granted;
use http::Response;

use crate::auth::access::{Namespaces, iter_ancestry, strongest_role};
use crate::auth::caller::AuthenticatedCaller;
use crate::auth::credential::Credential;
use crate::auth::jws::Token;
use crate::http::App;
use crate::http::extract::context::{Caller, RequestContext};
use crate::http::response::reply;

/// Returns the caller's identity, credential, expiry and roles in each namespace.
pub fn read(app: &App, ctx: &RequestContext) -> Result<Response<Body>, Problem> {
    let caller = ctx.authenticated()?;
    let (namespaces, subtrees) = app.readable_subtrees(caller);
    let namespaces: &Namespaces = &namespaces;
    let roles = subtrees.namespaces(namespaces).flat_map(|namespace| {
        roles_in(namespaces, caller, &namespace.path)
            .into_iter()
            .map(move |role| RoleView {
                namespace: namespace.path.clone(),
                role,
                until: role_end(iter_ancestry(namespaces, &namespace.path), &caller.person, role),
            })
    });
    let login = &caller.login.principal;
    let realm = match login.kind {
        PrincipalKind::User | PrincipalKind::Group => Some(login.realm.to_string()),
        PrincipalKind::ServiceAccount | PrincipalKind::ApiKey => None,
    };
    let cluster = app.reader.state().cluster();
    let cluster_owner = cluster.as_ref().and_then(|cluster| cluster.identity.owner.clone());
    let person_check = cluster.map(|cluster| cluster.identity.check_person(login, &caller.login.groups));
    reply::json(&WhoamiView {
        principal: caller.person.principal.clone(),
        login: login.clone(),
        realm,
        credential: credential_kind(&ctx.caller),
        expires_at: caller.expires_at,
        scope: (!caller.scope.is_unlimited()).then(|| caller.scope.clone()),
        groups: caller.login.groups.iter().cloned().collect(),
        groups_overage: has_groups_overage(&ctx.caller),
        person: person_check.as_ref().map(Result::is_ok),
        not_a_person_because: person_check.and_then(Result::err).map(|reason| reason.to_string()),
        cluster_owner,
        roles: roles.take(limits::PAGE_SIZE.value).collect(),
    })
}

/// The caller's strongest role at `path`, followed by `secretReader` if they have that too.
fn roles_in(namespaces: &Namespaces, caller: &AuthenticatedCaller, path: &NamespacePath) -> Vec<Role> {
    match strongest_role(namespaces, caller, path) {
        Some(role)
            if role > Role::SecretReader
                && is_granted(iter_ancestry(namespaces, path), &caller.person, Role::SecretReader) =>
        {
            vec![role, Role::SecretReader]
        }
        strongest => Vec::from_iter(strongest),
    }
}

/// Returns `true` if the caller's token omits its groups because there are too many: Entra ID replaces more than 200
/// groups with a link or a flag. The token was already verified at login.
fn has_groups_overage(caller: &Caller) -> bool {
    let Caller::Known(_, Credential::Bearer(text)) = caller else {
        return false;
    };
    Token::parse(text).is_ok_and(|token| {
        let has_link = token
            .unverified_claim("_claim_names")
            .is_some_and(|names| names.get("groups").is_some());
        has_link || token.unverified_claim("hasgroups").is_some()
    })
}

fn credential_kind(caller: &Caller) -> CredentialKind {
    match caller {
        Caller::Known(_, credential) if credential.login_token().is_some() => CredentialKind::KubernetesLogin,
        Caller::Known(_, Credential::ApiKey(_)) => CredentialKind::ApiKey,
        Caller::Known(_, Credential::Bearer(_)) => CredentialKind::BearerToken,
        Caller::Known(_, Credential::ClientCertificate(_)) => CredentialKind::ClientCertificate,
        Caller::Known(_, Credential::Operator) | Caller::Operator => CredentialKind::Operator,
        Caller::Anonymous(_) | Caller::Anyone => CredentialKind::Nothing,
    }
}
