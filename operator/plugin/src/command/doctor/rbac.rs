//! Checks the caller's RBAC: permissions that the plugin needs, and permissions that would let them bypass approval.

use confman_api::principal::Principal;
use confman_crds::ConfmanCluster;
use confman_translate::cluster_roles::{EDIT_ROLE, REACH_NODES_ROLE, REVIEWER_ROLE, VIEW_ROLE};
use confman_translate::kubectl::bind_role_command;
use futures::future::try_join_all;
use k8s_openapi::api::authorization::v1::ResourceAttributes;
use kube::ResourceExt as _;

use super::finding::{Finding, Status};
use crate::client::connection::Connection;
use crate::client::user::KubernetesUser;
use crate::failure::Failure;
use crate::objects::ownership;
use crate::rbac::NEW_ROLE_DELAY;

/// An RBAC permission: a verb, and a resource written as `RESOURCE[.GROUP][/SUBRESOURCE]`.
pub(super) type Permission = (&'static str, &'static str);

/// A user task, the permissions it needs, and the `ClusterRole` that grants them.
struct Requirement {
    check: &'static str,
    task: &'static str,
    permissions: &'static [Permission],
    role: &'static str,
    /// Status to report if a permission is missing. Not everyone needs to submit or review.
    status_if_missing: Status,
}

const NAMESPACE_REQUIREMENTS: [Requirement; 3] = [
    Requirement {
        check: "view",
        task: "list config namespaces and requests",
        permissions: &[
            ("list", "confignamespaces.confman.io"),
            ("list", "publishrequests.confman.io"),
        ],
        role: VIEW_ROLE,
        status_if_missing: Status::Failed,
    },
    Requirement {
        check: "submit",
        task: "submit requests",
        permissions: &[("create", "publishrequests.confman.io")],
        role: EDIT_ROLE,
        status_if_missing: Status::Warning,
    },
    Requirement {
        check: "review",
        task: "review requests",
        permissions: &[
            ("approve", "confignamespaces.confman.io"),
            ("patch", "publishrequests.confman.io/status"),
        ],
        role: REVIEWER_ROLE,
        status_if_missing: Status::Warning,
    },
];

const PORT_FORWARD_REQUIREMENT: Requirement = Requirement {
    check: "port-forward",
    task: "port-forward to the nodes",
    permissions: &[
        ("get", "pods"),
        ("get", "pods/portforward"),
        ("create", "pods/portforward"),
    ],
    role: REACH_NODES_ROLE,
    status_if_missing: Status::Failed,
};

pub(super) async fn check(
    connection: &Connection,
    cluster: Option<&ConfmanCluster>,
    user: &KubernetesUser,
) -> Vec<Finding> {
    let findings = check_permissions(connection, cluster, &Principal::from_kubernetes_username(&user.name)).await;
    findings.unwrap_or_else(|failure| vec![Finding::from_failure("rbac", &failure)])
}

async fn check_permissions(
    connection: &Connection,
    cluster: Option<&ConfmanCluster>,
    caller: &Principal,
) -> Result<Vec<Finding>, Failure> {
    let checks = NAMESPACE_REQUIREMENTS.iter();
    let checks = checks.map(|requirement| requirement.check(connection, caller, &connection.namespace, None));
    let mut findings = try_join_all(checks).await?;

    if connection.options.namespace.is_none() && findings.iter().all(|finding| finding.status != Status::Ok) {
        let message = format!(
            "you have no rights in {}, the namespace of your context",
            connection.namespace
        );
        findings
            .push(Finding::warning("namespace", message).with_fix("choose your team's Kubernetes namespace with -n"));
    }

    let Some(cluster) = cluster else {
        return Ok(findings);
    };
    let namespace = cluster.namespace().unwrap_or_default();
    let pod = format!("{}-0", cluster.name_any());
    if connection.options.url.is_empty() {
        findings.push(
            PORT_FORWARD_REQUIREMENT
                .check(connection, caller, &namespace, Some(&pod))
                .await?,
        );
    }

    // The owner has full control anyway, and no review to bypass.
    if ownership::owner(cluster) == Some(caller.to_string().as_str()) {
        return Ok(findings);
    }
    for (verb, resource) in [("get", "secrets"), ("create", "pods"), ("create", "pods/exec")] {
        if is_allowed(connection, (verb, resource), Some(&namespace), None).await? {
            let risk = format!("you may {verb} {resource} in {namespace}, which gives full control of the cluster");
            let fix = "keep this for break-glass admins; give others only the confman-* roles there";
            findings.push(Finding::warning("cluster-secrets", risk).with_fix(fix));
            break;
        }
    }
    if is_allowed(connection, ("impersonate", "users"), None, None).await? {
        let risk = "you may impersonate any user, and so approve your own requests";
        findings.push(Finding::warning("impersonation", risk).with_fix("keep this for break-glass admins"));
    }

    Ok(findings)
}

impl Requirement {
    async fn check(
        &self,
        connection: &Connection,
        caller: &Principal,
        namespace: &str,
        name: Option<&str>,
    ) -> Result<Finding, Failure> {
        let Self { check, task, role, .. } = *self;
        let permissions = self.permissions.iter();
        let allowed = try_join_all(permissions.map(|it| is_allowed(connection, *it, Some(namespace), name))).await?;
        if !allowed.contains(&false) {
            return Ok(Finding::ok(check, format!("you may {task} in {namespace}")));
        }

        let mut fix = bind_role_command(namespace, role, caller);
        if self.status_if_missing == Status::Warning {
            fix.insert_str(0, "only if that is your task: ");
        } else if role == PORT_FORWARD_REQUIREMENT.role {
            fix = format!("{NEW_ROLE_DELAY}; otherwise: {fix}");
        }
        let message = format!("you may not {task} in {namespace}");
        Ok(Finding::new(check, self.status_if_missing, message).with_fix(fix))
    }
}

pub(super) fn resource_attributes(
    (verb, resource): Permission,
    namespace: Option<&str>,
    name: Option<&str>,
) -> ResourceAttributes {
    let (resource, subresource) = resource.split_once('/').unwrap_or((resource, ""));
    let (resource, group) = resource.split_once('.').unwrap_or((resource, ""));
    ResourceAttributes {
        verb: Some(verb.to_owned()),
        group: Some(group.to_owned()),
        resource: Some(resource.to_owned()),
        subresource: Some(subresource.to_owned()),
        namespace: namespace.map(str::to_owned),
        name: name.map(str::to_owned),
        ..ResourceAttributes::default()
    }
}

async fn is_allowed(
    connection: &Connection,
    permission: Permission,
    namespace: Option<&str>,
    name: Option<&str>,
) -> Result<bool, Failure> {
    Box::pin(connection.is_allowed(resource_attributes(permission, namespace, name))).await
}
