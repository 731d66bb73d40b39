//! Before cluster version 10, names who reads secrets now and will not afterwards.

use std::collections::{BTreeMap, BTreeSet};

use confman_api::access::Role;
use confman_api::cluster_version::Feature;
use confman_api::ids::NamespacePath;
use confman_api::namespace::Governance;
use confman_api::principal::{Principal, PrincipalKind};
use confman_crds::ConfmanCluster;
use futures::StreamExt as _;

use super::finding::Finding;
use crate::client::nodes::{NodeConnection, collect_pages};
use crate::concurrent;
use crate::optional::answer_or_warn;
use crate::text::comma_separated;

const CHECK_NAME: &str = "secret-readers";

/// The governance of the namespaces that the caller may read.
type Namespaces<'a> = BTreeMap<&'a NamespacePath, &'a Governance>;

/// Who loses the secrets of a namespace.
#[derive(Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Losers {
    /// Users and groups. The machines in a group with `viewer` lose nothing.
    people: BTreeSet<Principal>,
    /// Those that read only through a stronger role than `viewer`.
    machines: BTreeSet<Principal>,
}

pub(super) async fn check(nodes: Option<&NodeConnection>, cluster: &ConfmanCluster) -> Vec<Finding> {
    let version = cluster.status.as_ref().and_then(|status| status.cluster_version);
    let is_ahead = version.is_some_and(|version| version < i32::from(Feature::SecretReaders.version()));
    let Some(nodes) = nodes.filter(|_| is_ahead) else {
        return Vec::new();
    };
    let Ok(listed) = collect_pages(async |paging| nodes.client.list_namespaces(&paging).await).await else {
        let message = "the nodes do not list the config namespaces for you";
        return vec![Finding::skipped(CHECK_NAME, message)];
    };
    let namespaces: Namespaces<'_> = listed.iter().map(|it| (&it.path, &it.settings.governance)).collect();

    // Only root admins may read the identity settings. Without them, every user counts as a person.
    let identity = answer_or_warn("findings on machine users", nodes.client.get_identity().await);
    let is_machine = |subject: &Principal| {
        matches!(subject.kind, PrincipalKind::ServiceAccount | PrincipalKind::ApiKey)
            || (subject.kind == PrincipalKind::User
                && identity
                    .as_ref()
                    .is_some_and(|it| it.is_machine(subject, &BTreeSet::new())))
    };

    let (mut findings, mut paths_by_losers) = (Vec::new(), BTreeMap::<Losers, Vec<&NamespacePath>>::new());
    let mut views = concurrent::in_order(listed.iter().map(|it| async move {
        let values = collect_pages(async |paging| nodes.client.list_masked_values(&it.path, &paging).await).await;
        (&it.path, values)
    }));
    while let Some((path, values)) = views.next().await {
        match values {
            Ok(values) if values.iter().any(|value| value.sensitive) => {
                let losers = find_losers(&namespaces, path, is_machine);
                paths_by_losers.entry(losers).or_default().push(path);
            }
            Ok(_) => {}
            Err(_) => findings.push(Finding::skipped(CHECK_NAME, format!("{path} cannot be read"))),
        }
    }
    for (losers, paths) in &paths_by_losers {
        findings.extend(describe(losers, &comma_separated(paths)));
    }
    findings
}

fn find_losers(namespaces: &Namespaces<'_>, path: &NamespacePath, is_machine: impl Fn(&Principal) -> bool) -> Losers {
    let (mut readers, mut viewers) = (BTreeSet::<&Principal>::new(), BTreeSet::<&Principal>::new());
    let mut is_inherited = true;
    for above in path.self_and_ancestors() {
        let Some(governance) = namespaces.get(&above) else {
            continue;
        };
        for (role, subjects) in &governance.roles {
            if is_inherited || (above.is_root() && *role == Role::Admin) {
                readers.extend(subjects);
            }
            if is_inherited && *role == Role::Viewer {
                viewers.extend(subjects);
            }
        }
        is_inherited &= governance.gets_roles_from_above();
    }

    let mut losers = Losers::default();
    for subject in readers.into_iter().filter(|it| **it != Principal::operator()) {
        // Kubernetes' groups of service accounts have no people in them.
        if !is_machine(subject) && !subject.name.starts_with("system:serviceaccounts") {
            losers.people.insert(subject.clone());
        } else if !viewers.contains(subject) {
            losers.machines.insert(subject.clone());
        }
    }
    losers
}

fn describe(losers: &Losers, paths: &str) -> Vec<Finding> {
    let for_machines = "add those that need them to roles.viewer now, beside their other role";
    let for_people = "once the cluster is at version 10, add those who need them to roles.secretReader. A machine \
                      among them keeps its secrets with roles.viewer, which you can grant now";
    let mut findings = Vec::new();
    for (subjects, fix) in [(&losers.machines, for_machines), (&losers.people, for_people)] {
        if !subjects.is_empty() {
            let subjects = comma_separated(subjects);
            let message = format!("from cluster version 10, {subjects} can no longer read the secrets of {paths}");
            findings.push(Finding::warning(CHECK_NAME, message).with_fix(fix));
        }
    }
    findings
}

#[cfg(test)]
mod tests {
    use super::*;

    fn subjects(names: &[&str]) -> BTreeSet<Principal> {
        let parse = |name: &&str| Principal::parse(name).expect("a subject");
        names.iter().map(parse).collect()
    }

    #[test]
    fn people_and_machines_without_viewer_lose_secrets() {
        let governance = |inherit: bool, roles: &[(Role, &[&str])]| Governance {
            inherit,
            roles: roles.iter().map(|(role, names)| (*role, subjects(names))).collect(),
            ..Governance::inherited()
        };
        let root = governance(true, &[(Role::Admin, &["user:root"]), (Role::Viewer, &["key:ci"])]);
        let viewers = ["key:app", "user:ada", "group:system:serviceaccounts:shop"];
        let shop = governance(
            false,
            &[(Role::Viewer, &viewers), (Role::Editor, &["key:app", "key:ci"])],
        );
        let paths = ["/", "/shop"].map(|path| NamespacePath::parse(path).expect("a path"));
        let namespaces = Namespaces::from([(&paths[0], &root), (&paths[1], &shop)]);

        let losers = find_losers(&namespaces, &paths[1], |subject| subject.kind == PrincipalKind::ApiKey);
        assert_eq!(losers.people, subjects(&["user:ada", "user:root"]));
        assert_eq!(losers.machines, subjects(&["key:ci"]));
    }
}
