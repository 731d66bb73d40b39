//! `whoami --as SUBJECT`: shows an admin what someone else holds, from what the admin may read anyway.

use std::collections::BTreeSet;

use confman_api::access::Role;
use confman_api::api_keys::ApiKeyView;
use confman_api::client::RequestFilter;
use confman_api::ids::{NamespacePath, Timestamp};
use confman_api::internal::Identity;
use confman_api::names::request_name;
use confman_api::principal::{Actor, Principal};
use confman_api::publish_request::PublishRequestItem;
use serde::Serialize;

use crate::backend::{Backend, Target, http_api};
use crate::change::publishing::now;
use crate::client::connection::Options;
use crate::client::nodes::{NodeConnection, collect_pages};
use crate::failure::{Failure, FailureKind};
use crate::output::print_notice;
use crate::output::suggestion::shell_quote;
use crate::output::table::Table;
use crate::request::named::{self, RequestObjects};
use crate::request::{format_fields, inbox};
use crate::text::{comma_separated, sanitize};

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Holdings {
    principal: Principal,
    roles: Vec<Grant>,
    /// The keys that the person issued, and that still work.
    api_keys: Vec<ApiKeyView>,
    /// The open requests and standby changes that the person approved.
    approvals: Vec<PublishRequestItem>,
    /// The open requests and standby changes that the person wrote, and that need no approval.
    unreviewed_requests: Vec<PublishRequestItem>,
    /// The other open requests that the person submitted, including approved ones that are scheduled or on standby.
    requests: Vec<PublishRequestItem>,
}

/// A role, in the namespace that grants it.
#[derive(Serialize)]
struct Grant {
    namespace: NamespacePath,
    role: Role,
    subject: Principal,
    #[serde(skip_serializing_if = "Option::is_none")]
    until: Option<Timestamp>,
}

/// Names `role`, with its end if it is temporary.
pub(super) fn describe_role(role: Role, until: Option<Timestamp>) -> String {
    match until {
        None => role.to_string(),
        Some(end) if end <= now() => format!("{role} (ended {end})"),
        Some(end) => format!("{role} (until {end})"),
    }
}

pub(super) async fn run(options: &Options, name: &str) -> Result<(), Failure> {
    let mut login = Actor::new(Principal::parse(name).unwrap_or_else(|_| Principal::from_kubernetes_username(name)));
    for group in &options.impersonate_groups {
        login
            .groups
            .insert(Principal::parse(group).unwrap_or_else(|_| Principal::group(group)));
    }
    let as_caller = Options {
        impersonate: None,
        impersonate_groups: Vec::new(),
        ..options.clone()
    };
    let nodes = Backend::select(&as_caller, Target::Any).await?.nodes(None).await?;
    let identity = Box::pin(read_identity_as_admin(&nodes)).await?;
    let person = identity.resolve_actor(&login);
    let is_person = |subject: &Principal| identity.resolve_person(subject) == person.principal;

    let (roles, others): (Vec<_>, Vec<_>) = Box::pin(list_grants(&nodes))
        .await?
        .into_iter()
        .partition(|grant| is_person(&grant.subject) || person.groups.contains(&grant.subject));
    let mut api_keys = Box::pin(list_working_keys(&nodes)).await?;
    api_keys.retain(|key| is_person(&key.created_by));
    let mut approvals = Box::pin(inbox::list_open(&nodes, RequestFilter::default())).await?;
    let mut unreviewed_requests = Vec::new();
    for item in approvals.iter().filter(|it| it.required_approvals == 0) {
        // Only the request itself lists its co-authors.
        let request = Box::pin(http_api::get_request(&nodes, item.id.as_str())).await?;
        if request.contributors.iter().any(is_person) {
            unreviewed_requests.push(item.clone());
        }
    }
    let mut requests = approvals.clone();
    requests.retain(|request| request.required_approvals > 0 && is_person(&request.requested_by));
    approvals.retain(|request| request.approvers.iter().any(is_person));
    let listed = approvals.iter().chain(&unreviewed_requests).chain(&requests);
    let ids = listed.map(|request| request.id.clone()).collect();
    let objects = Box::pin(named::find_objects(&nodes, ids)).await;

    let holdings = Holdings {
        principal: person.principal,
        roles,
        api_keys,
        approvals,
        unreviewed_requests,
        requests,
    };
    options.output.print(&holdings, || render(&holdings, &objects))?;
    warn_about_namesakes(&holdings.principal, &others);
    if options.impersonate_groups.is_empty() {
        print_notice("note: the nodes do not know who is in a group; add --as-group GROUP to see its roles");
    }
    Ok(())
}

/// Fails unless the caller is an admin. Only an admin of `/` may read the aliases.
async fn read_identity_as_admin(nodes: &NodeConnection) -> Result<Identity, Failure> {
    let mut caller = nodes.whoami().await?;
    caller.roles.retain(|it| it.role == Role::Admin);
    if caller.roles.is_empty() {
        return Err(
            FailureKind::Rejected.with_message("only an admin can look someone up; leave out --as to see yourself")
        );
    }
    if caller.roles.iter().any(|it| it.namespace.is_root()) {
        let identity = nodes.client.get_identity().await;
        return identity.map_err(|error| nodes.to_failure("read the aliases", &error));
    }
    print_notice("note: this covers only your namespaces, and follows no aliases; an admin of / sees everything");
    Ok(Identity::default())
}

async fn list_grants(nodes: &NodeConnection) -> Result<Vec<Grant>, Failure> {
    let namespaces = collect_pages(async |paging| nodes.client.list_namespaces(&paging).await).await;
    let mut grants = Vec::new();
    for namespace in namespaces.map_err(|error| nodes.to_failure("list the namespaces", &error))? {
        for (role, subjects) in &namespace.settings.governance.roles {
            grants.extend(subjects.iter().map(|subject| Grant {
                namespace: namespace.path.clone(),
                role: *role,
                subject: subject.clone(),
                until: None,
            }));
        }
        let temporary = &namespace.settings.governance.temporary_roles;
        grants.extend(temporary.iter().map(|grant| Grant {
            namespace: namespace.path.clone(),
            role: grant.role,
            subject: grant.subject.clone(),
            until: Some(grant.until),
        }));
    }
    Ok(grants)
}

async fn list_working_keys(nodes: &NodeConnection) -> Result<Vec<ApiKeyView>, Failure> {
    let mut keys = nodes.list_api_keys().await?;
    keys.retain(|key| key.revoked_at.is_none() && key.expires_at.is_none_or(|end| end > now()));
    Ok(keys)
}

/// A forgotten realm must not look like a person without access.
fn warn_about_namesakes(person: &Principal, others: &[Grant]) {
    let subjects = others.iter().map(|grant| &grant.subject);
    let namesakes: BTreeSet<_> = subjects.filter(|subject| subject.name == person.name).collect();
    if !namesakes.is_empty() {
        print_notice(&sanitize(&format!(
            "warning: did you mean {}? That is another subject, and it holds roles",
            comma_separated(namesakes)
        )));
    }
}

fn render(holdings: &Holdings, objects: &RequestObjects) -> String {
    let person = holdings.principal.to_string();
    let mut roles = Table::new(&["NAMESPACE", "ROLE", "GRANTED TO"]);
    for grant in &holdings.roles {
        let cells = [
            grant.namespace.to_string(),
            describe_role(grant.role, grant.until),
            grant.subject.to_string(),
        ];
        roles.add_row(cells.map(Into::into));
    }

    let mut keys = Table::new(&["ISSUED API KEY", "TO REVOKE"]);
    for key in &holdings.api_keys {
        let command = format!("kubectl confman keys revoke {}", shell_quote(&key.name));
        keys.add_row([key.name.as_str().into(), command.into()]);
    }

    let approvals = dismissal_table("APPROVED REQUEST", &holdings.approvals, &person, objects);
    let unreviewed = dismissal_table("UNREVIEWED REQUEST", &holdings.unreviewed_requests, &person, objects);

    let requests = rejection_table(&holdings.requests, objects);

    let mut parts = vec![format_fields([("Subject", person)])];
    for (table, is_empty, what) in [
        (roles, holdings.roles.is_empty(), "roles granted by name"),
        (keys, holdings.api_keys.is_empty(), "issued API keys"),
        (
            approvals,
            holdings.approvals.is_empty(),
            "approvals of open requests or standby changes",
        ),
        (
            unreviewed,
            holdings.unreviewed_requests.is_empty(),
            "unreviewed requests that are scheduled or on standby",
        ),
        (requests, holdings.requests.is_empty(), "other open requests"),
    ] {
        parts.push(if is_empty {
            format!("No {what}.\n")
        } else {
            table.to_string()
        });
    }
    parts.join("\n")
}

fn dismissal_table(heading: &str, requests: &[PublishRequestItem], person: &str, objects: &RequestObjects) -> Table {
    let mut table = Table::new(&[heading, "NAMESPACE", "TO DISMISS"]);
    for request in requests {
        let target = request_arguments(request, objects);
        // `KUBECTL_CONFMAN` would repeat `--as`.
        let command = format!("kubectl confman dismiss {target} {}", shell_quote(person));
        table.add_row([
            request_name(&request.id, request.name.as_deref()).into(),
            request.namespace.as_str().into(),
            command.into(),
        ]);
    }
    table
}

fn rejection_table(requests: &[PublishRequestItem], objects: &RequestObjects) -> Table {
    let mut table = Table::new(&["OPEN REQUEST", "NAMESPACE", "STATE", "TO REJECT"]);
    for request in requests {
        table.add_row([
            request_name(&request.id, request.name.as_deref()).into(),
            request.namespace.as_str().into(),
            request.state.to_string().into(),
            format!("kubectl confman reject {}", request_arguments(request, objects)).into(),
        ]);
    }
    table
}

/// The name alone could mean another request in the admin's own Kubernetes namespace.
fn request_arguments(request: &PublishRequestItem, objects: &RequestObjects) -> String {
    match objects.get(&request.id) {
        Some(object) => format!(
            "{} -n {}",
            shell_quote(&object.name),
            shell_quote(&object.kubernetes_namespace)
        ),
        None => request.id.to_string(),
    }
}
