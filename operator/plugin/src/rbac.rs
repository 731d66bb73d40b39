//! Which `ClusterRole`s a team needs, and which of them answers a refusal by the API server.

use confman_api::access::Role;
use confman_api::principal::Principal;
use confman_translate::cluster_roles::{
    CLUSTER_ADMIN_ROLE, EDIT_ROLE, GOVERNOR_ROLE, REACH_NODES_ROLE, REVIEWER_ROLE, VIEW_ROLE,
};
use confman_translate::kubectl::bind_role_command;

/// The `ClusterRole`s of a team, each with the weakest Confman role that needs it.
pub(crate) const TEAM_ROLES: [(Role, &str); 3] = [
    (Role::Editor, EDIT_ROLE),
    (Role::Publisher, REVIEWER_ROLE),
    (Role::Admin, GOVERNOR_ROLE),
];

/// The operator lets role holders port-forward only at its next sweep.
pub(crate) const NEW_ROLE_DELAY: &str = "a new Confman role takes about 10 seconds to allow this";

/// Returns what to do about the refusal `message`, if it is about a missing permission.
pub(crate) fn refusal_advice(message: &str) -> Option<String> {
    if message.contains("is attempting to grant RBAC permissions") {
        let advice = "Only those who hold a role can bind it, and a namespace's admins do not hold Confman's. Ask a \
                      Kubernetes cluster admin to run this";
        return Some(advice.to_owned());
    }
    // The API server passes on only the text of admission's denial.
    if message.contains("the verb `govern`") && !message.contains(GOVERNOR_ROLE) {
        return Some(format!("Ask for the role {GOVERNOR_ROLE}"));
    }
    let (user, refusal) = message.split_once("User \"")?.1.split_once("\" cannot ")?;
    let (verb, refusal) = refusal.split_once(" resource \"")?;
    let (resource, scope) = refusal.split_once('"')?;
    if resource.starts_with("pods") {
        return Some(format!(
            "Ask for the role {REACH_NODES_ROLE} in the Kubernetes namespace of the cluster, or give the URL of a node \
             with --url.\nIf you were just onboarded, try again: {NEW_ROLE_DELAY}"
        ));
    }
    let Some(role) = role_for(verb, resource) else {
        return Some(format!(
            "No Confman role permits this. Ask a Kubernetes admin for the permission to {verb} {resource}"
        ));
    };
    let namespace = scope.split_once("in the namespace \"");
    let Some((namespace, _)) = namespace.and_then(|(_, rest)| rest.split_once('"')) else {
        return Some(format!("Ask for the role {role}"));
    };
    let command = bind_role_command(namespace, role, &Principal::from_kubernetes_username(user));
    Some(format!(
        "If your team's group has access, check that `kubectl auth whoami` lists it.\nAsk for the role {role} otherwise. \
         A Kubernetes cluster admin grants it with:\n  {command}"
    ))
}

fn role_for(verb: &str, resource: &str) -> Option<&'static str> {
    let is_read = matches!(verb, "get" | "list" | "watch");
    match resource {
        "confmanclusters" if verb == "get" => Some(REACH_NODES_ROLE),
        "configsets" | "publishrequests" | "confignamespaces" | "confmanclusters" if is_read => Some(VIEW_ROLE),
        "configsets" | "publishrequests" => Some(EDIT_ROLE),
        "publishrequests/status" => Some(REVIEWER_ROLE),
        "confignamespaces" | "confignamespaces/status" | "confmanclusters/status" => Some(GOVERNOR_ROLE),
        "confmanclusters" => Some(CLUSTER_ADMIN_ROLE),
        "confmanlogins" | "confmanlogins/status" => Some(REACH_NODES_ROLE),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn refusal_names_the_role_and_the_command_that_binds_it() {
        let advice = |verb: &str, resource: &str| {
            let message = format!(
                r#"x is forbidden: User "ada" cannot {verb} resource "{resource}" in API group "g" in the namespace "shop""#
            );
            refusal_advice(&message).expect("advice")
        };
        for (verb, resource, role) in [
            ("list", "publishrequests", VIEW_ROLE),
            ("get", "confmanclusters", REACH_NODES_ROLE),
            ("create", "configsets", EDIT_ROLE),
            ("patch", "publishrequests/status", REVIEWER_ROLE),
            ("create", "confignamespaces", GOVERNOR_ROLE),
            ("patch", "confmanclusters", CLUSTER_ADMIN_ROLE),
        ] {
            let command = format!("kubectl -n shop create rolebinding {role}-ada --clusterrole={role} --user=ada");
            assert!(advice(verb, resource).ends_with(&command), "{verb} {resource}");
        }
        assert!(advice("create", "pods/portforward").contains(REACH_NODES_ROLE));
        assert!(advice("patch", "deployments").ends_with("the permission to patch deployments"));
    }

    #[test]
    fn escalation_and_policy_refusals_get_advice_and_others_do_not() {
        let escalation = r#"user "lead" (groups=[]) is attempting to grant RBAC permissions not currently held"#;
        assert!(refusal_advice(escalation).is_some_and(|advice| advice.contains("cluster admin")));
        let policy = "lead may not govern config namespace shop: the verb `govern` is missing";
        assert!(refusal_advice(policy).is_some_and(|advice| advice.contains(GOVERNOR_ROLE)));
        assert_eq!(refusal_advice("nobody reviews their own request"), None);
    }
}
