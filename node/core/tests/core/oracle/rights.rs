//! The oracle's model of roles and required approvals under the settings in force.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::access::Role;
use confman_core::ids::NamespacePath;
use confman_core::namespace::{Governance, PublishMode, Workflow};
use confman_core::principal::{Actor, Principal};
use confman_testing::builders::{UNREVIEWED, subject, workflow};

/// The governance of every namespace, and the aliases.
#[derive(Default)]
pub(super) struct Rights {
    governance: BTreeMap<String, Governance>,
    /// Person by login.
    persons: BTreeMap<Principal, Principal>,
}

impl Rights {
    pub(super) fn set_governance(&mut self, path: &NamespacePath, governance: Governance) {
        self.governance.insert(path.to_string(), governance);
    }

    pub(super) fn set_aliases(&mut self, persons: BTreeMap<Principal, Principal>) {
        self.persons = persons;
    }

    pub(super) fn person(&self, login: &Principal) -> Principal {
        self.persons.get(login).unwrap_or(login).clone()
    }

    pub(super) fn is_human(&self, login: &Principal) -> bool {
        let person = self.person(login).to_string();
        person.starts_with("user:") && !person.starts_with("user:system:") && person != "user:kubernetes-admin"
    }

    /// Governance of `namespace` and of all above it, nearest first.
    fn lineage(&self, namespace: &str) -> Vec<(&str, &Governance)> {
        let is_above = |path: &str| path == "/" || namespace == path || namespace.starts_with(&format!("{path}/"));
        let all = self.governance.iter().rev();
        all.filter(|(path, _)| is_above(path))
            .map(|(path, governance)| (path.as_str(), governance))
            .collect()
    }

    /// The ancestors that `namespace` inherits from.
    pub(super) fn inherited(&self, namespace: &str) -> Vec<&str> {
        let mut above = Vec::new();
        for (path, governance) in self.lineage(namespace) {
            above.push(path);
            if !governance.inherit {
                break;
            }
        }
        above.split_off(1)
    }

    /// The descendants that inherit from `namespace`.
    pub(super) fn heirs<'a>(&'a self, namespace: &'a str) -> impl Iterator<Item = &'a str> {
        let paths = self.governance.keys().map(String::as_str);
        paths.filter(move |path| self.inherited(path).contains(&namespace))
    }

    /// Applies those fields of `wanted` that loosen nothing. `requireApproval` and `minApprovers` are one field.
    pub(super) fn tighten_workflow(&mut self, path: &NamespacePath, wanted: Option<Workflow>) {
        let omitted = if path.is_root() { workflow(1) } else { UNREVIEWED };
        let (old, before) = (self.governance[path.as_str()].clone(), self.workflow(path.as_str()));
        let with = |workflow| Governance {
            workflow,
            ..old.clone()
        };
        self.set_governance(path, with(wanted));
        let after = self.workflow(path.as_str());
        let (mut own, wanted) = (old.workflow.unwrap_or(omitted), wanted.unwrap_or(omitted));
        if after.require_approval >= before.require_approval && after.min_approvers >= before.min_approvers {
            (own.require_approval, own.min_approvers) = (wanted.require_approval, wanted.min_approvers);
        }
        if after.publish >= before.publish {
            own.publish = wanted.publish;
        }
        self.set_governance(path, with(Some(own)));
    }

    pub(super) fn strongest_role(&self, namespace: &str, actor: &Actor) -> Option<Role> {
        let mut names: Vec<String> = actor.groups.iter().map(ToString::to_string).collect();
        names.push(self.person(&actor.principal).to_string());
        self.strongest_role_of_any(namespace, &names)
    }

    /// The strongest role that one of the subjects `names` holds.
    fn strongest_role_of_any(&self, namespace: &str, names: &[String]) -> Option<Role> {
        let mut ranks = BTreeSet::new();
        let mut reaches = true;
        for (path, governance) in self.lineage(namespace) {
            for (role, subjects) in &governance.roles {
                let held = subjects.iter().any(|subject| names.contains(&subject.to_string()));
                let counts = reaches || (path == "/" && *role == Role::Admin);
                ranks.extend((held && counts).then_some(*role));
            }
            reaches &= governance.inherit;
        }
        ranks.last().copied()
    }

    /// The strictest workflow of `namespace` and its ancestors.
    pub(super) fn workflow(&self, namespace: &str) -> Workflow {
        let mut strictest: Option<Workflow> = None;
        for (path, governance) in self.lineage(namespace) {
            let root_default = (path == "/").then(|| workflow(1));
            if let Some(own) = governance.workflow.or(root_default) {
                let before = strictest.unwrap_or(own);
                strictest = Some(Workflow {
                    require_approval: before.require_approval | own.require_approval,
                    publish: before.publish.max(own.publish),
                    ..workflow(before.min_approvers.max(own.min_approvers))
                });
            }
        }
        strictest.expect("the root has a workflow")
    }

    pub(super) fn is_manual(&self, namespace: &str) -> bool {
        self.workflow(namespace).publish == Some(PublishMode::Manual)
    }

    pub(super) fn required(&self, namespace: &str, requester: &Principal) -> usize {
        let by_machine = !self.is_human(requester);
        usize::from(self.workflow(namespace).min_approvers) + usize::from(by_machine)
    }
}

pub(super) fn login_of(username: &str) -> Principal {
    match username.strip_prefix("system:serviceaccount:") {
        Some(account) => subject(&format!("serviceaccount:{}", account.replacen(':', "/", 1))),
        None => subject(&format!("user:{username}")),
    }
}
