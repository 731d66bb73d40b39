//! `whoami`: shows the caller's identity and roles as the nodes see them.

mod lookup;

use confman_api::principal::Principal;
use confman_api::whoami::{CredentialKind, WhoamiView};

use crate::backend::{Backend, Target};
use crate::client::connection::Options;
use crate::client::credential;
use crate::failure::{Failure, FailureKind};
use crate::objects::ownership;
use crate::output::table::Table;
use crate::request::format_fields;
use crate::text::sanitize;

/// Prints the caller's subject, whether they count as a person, and their roles. With `-o json` or `-o yaml`, prints
/// the node's response instead.
pub(crate) async fn run(options: &Options) -> Result<(), Failure> {
    let has_kubernetes_login = !options.no_kubernetes && credential::from_options(options).is_none();
    if let Some(name) = &options.impersonate
        && (!has_kubernetes_login || Principal::parse(name).is_ok())
    {
        return Box::pin(lookup::run(options, name)).await;
    }
    let nodes = Backend::select(options, Target::Any).await?.nodes(None).await?;
    let caller = nodes.whoami().await?;
    if let Some(name) = &options.impersonate
        && caller.credential != CredentialKind::KubernetesLogin
    {
        let subject = Principal::from_kubernetes_username(name);
        return Err(FailureKind::Rejected.with_message(format!(
            "cannot log in as {name}; an admin can look them up with --as {subject}"
        )));
    }
    options.output.print(&caller, || render(&caller))
}

fn render(caller: &WhoamiView) -> String {
    let kind = match caller.person {
        Some(true) => "person",
        Some(false) => "machine",
        None => "unknown",
    };
    let credential = match caller.credential {
        CredentialKind::KubernetesLogin => "Kubernetes login",
        CredentialKind::ApiKey => "API key",
        CredentialKind::BearerToken => "bearer token",
        CredentialKind::ClientCertificate | CredentialKind::Operator => "client certificate",
        CredentialKind::Nothing => "none",
        CredentialKind::Unknown => "unknown",
    };

    let login = (caller.login != caller.principal).then(|| caller.login.to_string());
    let groups: Vec<_> = caller.groups.iter().map(ToString::to_string).collect();
    let groups = if caller.groups_overage {
        "too many for the token; roles granted to groups do not apply".to_owned()
    } else {
        groups.join(", ")
    };

    let mut parts = vec![format_fields([
        ("Subject", caller.principal.to_string()),
        ("Login", login.unwrap_or_default()),
        ("Kind", kind.to_owned()),
        ("Groups", groups),
        ("Credential", credential.to_owned()),
    ])];

    parts.push(if caller.roles.is_empty() {
        sanitize(&format!(
            "No roles. An admin grants one by adding {} to spec.roles of a ConfigNamespace.\n",
            caller.principal
        ))
    } else {
        let mut table = Table::new(&["NAMESPACE", "ROLE"]);
        for grant in &caller.roles {
            let role = lookup::describe_role(grant.role, grant.until);
            table.add_row([grant.namespace.as_str().into(), role.into()]);
        }
        table.to_string()
    });

    let reason = caller.not_a_person_because.as_deref();
    parts.extend(reason.map(|reason| format!("You cannot approve: {}\n", sanitize(reason.trim_end()))));
    parts.extend(caller.cluster_owner.as_ref().map(ownership::render_notice));
    parts.join("\n")
}
