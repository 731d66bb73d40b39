//! Grants everyone with a Confman role the RBAC permissions to port-forward to the cluster's nodes and to log in, which
//! `kubectl confman` needs. A `RoleBinding` in a team's own Kubernetes namespace cannot grant the port-forward. The
//! nodes still authenticate and authorise every request.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use std::time::{Duration, Instant};

use confman_api::ids::Timestamp;
use confman_api::internal::ConfigNamespace;
use confman_api::principal::{KUBERNETES_REALM, Principal, PrincipalKind};
use confman_crds::ConfmanCluster;
use k8s_openapi::NamespaceResourceScope;
use k8s_openapi::api::rbac::v1::{Role, RoleBinding};
use kube::api::{Patch, PatchParams};
use kube::{Resource, ResourceExt as _};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use crate::error::Error;
use crate::names::{ClusterNames, FIELD_MANAGER};
use crate::runtime::conditions;
use crate::runtime::context::Context;

const RBAC_GROUP: &str = "rbac.authorization.k8s.io";
/// How long an edit of the `Role` or `RoleBinding` by someone else can go unnoticed.
const RECHECK_INTERVAL: Duration = Duration::from_mins(2);

/// What was last granted for each cluster, by UID, and when.
pub(super) type Grants = BTreeMap<String, (Value, Instant)>;

/// Syncs the cluster's port-forward `Role` and `RoleBinding` with the role holders in `namespaces`, as read from the
/// nodes.
pub(super) async fn grant_access(
    context: &Context,
    cluster: &ConfmanCluster,
    namespaces: &[ConfigNamespace],
    grants: &mut Grants,
) -> Result<(), Error> {
    let names = ClusterNames::for_cluster(cluster);
    let name = format!("confman:{}:port-forward", names.cluster);

    let replicas = usize::try_from(cluster.spec.replicas).unwrap_or_default();
    let pods: Vec<_> = (0..replicas).map(|ordinal| names.pod(ordinal)).collect();
    let role = json!({"kind": "Role", "rules": [
        {"apiGroups": ["confman.io"], "resources": ["confmanclusters"], "resourceNames": [names.cluster], "verbs": ["get"]},
        {"apiGroups": [""], "resources": ["pods"], "resourceNames": pods, "verbs": ["get"]},
        {"apiGroups": [""], "resources": ["pods/portforward"], "resourceNames": pods, "verbs": ["get", "create"]},
        {"apiGroups": ["confman.io"], "resources": ["confmanlogins"], "verbs": ["create"]},
        {"apiGroups": ["confman.io"], "resources": ["confmanlogins/status"], "verbs": ["patch"]},
    ]});

    let now = Timestamp::from_millis(conditions::now().0.as_millisecond());
    let roles: Vec<_> = namespaces
        .iter()
        .map(|it| it.settings.governance.roles_at(now))
        .collect();
    let holders = roles.iter().flat_map(BTreeMap::values).flatten();
    let aliases = cluster.spec.identity.as_ref().map(|identity| &identity.aliases);
    let subjects = rbac_subjects(holders, aliases.unwrap_or(&BTreeMap::new()));
    let binding = json!({"kind": "RoleBinding", "roleRef": {"apiGroup": RBAC_GROUP, "kind": "Role", "name": name},
        "subjects": (!subjects.is_empty()).then_some(subjects)});

    let (uid, desired) = (cluster.uid().unwrap_or_default(), json!([role, binding]));
    grants.retain(|_, (_, at)| at.elapsed() < RECHECK_INTERVAL);
    if grants.get(&uid).is_some_and(|(granted, _)| *granted == desired) {
        return Ok(());
    }

    // A write that fails may still have been applied.
    grants.remove(&uid);
    let applied = async {
        // The operator may lack a permission that the `Role` should gain. Leavers must lose the others all the same.
        let role = apply_if_changed::<Role>(context, cluster, &name, role).await;
        let binding = apply_if_changed::<RoleBinding>(context, cluster, &name, binding).await;
        role.and(binding)
    };
    match applied.await {
        Ok(()) => {
            grants.insert(uid, (desired, Instant::now()));
            Ok(())
        }
        // The installation opted out of this permission; its admins bind `confman-reach-nodes` themselves.
        Err(kube::Error::Api(status)) if status.code == 403 => Ok(()),
        other => other.map_err(Error::kubernetes("let role holders port-forward")),
    }
}

/// Returns RBAC subjects for the Kubernetes users and groups among `holders`, and for their aliases. Service accounts
/// are left out because they use the Service, and `system:` groups because they are too broad.
fn rbac_subjects<'p>(holders: impl Iterator<Item = &'p Principal>, aliases: &BTreeMap<String, String>) -> Vec<Value> {
    let mut holders: BTreeSet<_> = holders.cloned().collect();
    let is_holder = |person: &str| Principal::parse(person).is_ok_and(|person| holders.contains(&person));
    let logins = aliases.iter().filter(|(_, person)| is_holder(person));
    let logins: Vec<_> = logins.filter_map(|(login, _)| Principal::parse(login).ok()).collect();
    holders.extend(logins);
    let subject = |holder: Principal| {
        let kind = match holder.kind {
            PrincipalKind::User => "User",
            PrincipalKind::Group => "Group",
            PrincipalKind::ServiceAccount | PrincipalKind::ApiKey => return None,
        };
        let is_bindable = holder.realm == KUBERNETES_REALM && !holder.name.starts_with("system:");
        is_bindable.then(|| json!({"apiGroup": RBAC_GROUP, "kind": kind, "name": holder.name}))
    };
    holders.into_iter().filter_map(subject).collect()
}

/// Applies `object`, owned by `cluster`, with server-side apply. Skips the write if the stored object already matches.
async fn apply_if_changed<K>(
    context: &Context,
    cluster: &ConfmanCluster,
    name: &str,
    mut object: Value,
) -> kube::Result<()>
where
    K: Resource<DynamicType = (), Scope = NamespaceResourceScope> + Clone + Debug + DeserializeOwned + Serialize,
{
    let api = context.namespaced_api::<K>(&cluster.namespace().unwrap_or_default());
    let stored = json!(api.get_opt(name).await?);
    let owners = json!([cluster.controller_owner_ref(&())]);
    let mut fields = object.as_object().into_iter().flatten();
    if fields.all(|(field, desired)| stored[field] == *desired) && stored["metadata"]["ownerReferences"] == owners {
        return Ok(());
    }
    object["apiVersion"] = json!(K::api_version(&()));
    object["metadata"] = json!({"name": name, "ownerReferences": owners,
        "labels": {"app.kubernetes.io/instance": cluster.name_any(), "app.kubernetes.io/managed-by": FIELD_MANAGER}});
    let params = PatchParams::apply(FIELD_MANAGER).force();
    api.patch(name, &params, &Patch::Apply(object)).await.map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_kubernetes_users_groups_and_aliases_are_bound() {
        let holders = [
            "user:ada",
            "user:corp/bob",
            "group:devs",
            "group:system:authenticated",
            "serviceaccount:shop/web",
            "key:reader",
        ]
        .map(|text| Principal::parse(text).expect("a subject"));
        let aliases = [("user:bob@corp", "user:corp/bob"), ("user:eve", "user:nobody")];
        let aliases = aliases.map(|(login, person)| (login.to_owned(), person.to_owned()));
        let bound = rbac_subjects(holders.iter(), &aliases.into());
        let bound: Vec<_> = bound
            .iter()
            .map(|subject| json!([subject["kind"], subject["name"]]))
            .collect();
        assert_eq!(
            json!(bound),
            json!([["User", "ada"], ["User", "bob@corp"], ["Group", "devs"]])
        );
    }
}
