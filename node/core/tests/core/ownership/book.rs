//! Judges each value and role that takes effect, by who really wrote and approved it.
//!
//! The book reads from the cluster only what is in effect. It never reads a request, or asks the rules of review.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::access::Role;
use confman_core::deploy::DEPLOYS_LABEL;
use confman_testing::world::World;

use super::cast::{DEV, Kind, LOGINS, Login, PROD, SHOP, TEAM};

/// The key that the verb `deploys` writes.
const DEPLOYED_KEY: &str = "web¦port";

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Breach {
    LockOut,
    UnreviewedValue,
    ValueOfRevokedKey,
    UnreviewedRole,
    UnreviewedDeploy,
}

pub(super) struct Violation {
    pub(super) breach: Breach,
    pub(super) message: String,
}

#[derive(Clone, PartialEq, Eq)]
pub(super) enum Purpose {
    /// Any change that the other variants do not cover.
    Other,
    /// Names root admins, and asks to turn review on without their approval.
    ImmediateReview,
    Restore,
    Recovery,
    Value {
        path: &'static str,
        key: String,
    },
    AcceptDeploys {
        path: String,
    },
    Deploy {
        path: String,
    },
}

/// What the book knows of an action, and of the request that it opens.
#[derive(Clone)]
pub(super) struct Change {
    pub(super) purpose: Purpose,
    pub(super) authors: Vec<Login>,
    /// The subjects that it names as root admins.
    pub(super) nominees: &'static [&'static str],
    /// The logins whose approvals the nodes have accepted.
    pub(super) approvers: Vec<Login>,
}

impl Change {
    pub(super) fn new(purpose: Purpose, authors: &[Login]) -> Self {
        Self {
            purpose,
            authors: authors.to_vec(),
            nominees: &[],
            approvers: Vec::new(),
        }
    }
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Grant {
    path: &'static str,
    role: Role,
    subject: String,
}

pub(super) struct Book {
    /// Stays true, whatever the cluster says later.
    pub(super) is_review_on: bool,
    /// Whether the cluster may be locked: review was turned on without approvals, or a root admin has left.
    pub(super) may_need_recovery: bool,
    /// The holders who have left. They keep their roles.
    pub(super) leavers: BTreeSet<&'static str>,
    pub(super) revoked_keys: BTreeSet<&'static str>,
    /// Who added each subject to the object of `SHOP`. Other people's edits carry it along.
    pub(super) object_authors: BTreeMap<String, Login>,
    /// The interesting things that have happened.
    pub(super) cases: Vec<String>,
    grants: BTreeSet<Grant>,
    /// The path and key of each value that has taken effect.
    values: BTreeSet<(String, String)>,
    /// For each path that accepts deploys, whether the right people decided that.
    deploy_settings: BTreeMap<String, bool>,
}

impl Book {
    pub(super) fn new(world: &World) -> Self {
        Self {
            is_review_on: false,
            may_need_recovery: false,
            leavers: BTreeSet::new(),
            revoked_keys: BTreeSet::new(),
            object_authors: BTreeMap::new(),
            cases: Vec::new(),
            grants: read_grants(world),
            values: BTreeSet::new(),
            deploy_settings: BTreeMap::new(),
        }
    }

    pub(super) fn note(&mut self, case: &str) {
        self.cases.push(case.to_owned());
    }

    pub(super) fn present_logins(&self) -> Vec<Login> {
        let logins = LOGINS.iter().copied();
        logins.filter(|login| !self.leavers.contains(login.holder)).collect()
    }

    pub(super) fn present_logins_with(&self, role: Role, path: &str) -> Vec<Login> {
        let mut logins = self.present_logins();
        logins.retain(|login| self.has_role(login, role, path));
        logins
    }

    /// The subjects to which `path` itself gives exactly `role`.
    pub(super) fn subjects_with(&self, role: Role, path: &str) -> BTreeSet<String> {
        let own = self
            .grants
            .iter()
            .filter(|grant| grant.path == path && grant.role == role);
        own.map(|grant| grant.subject.clone()).collect()
    }

    /// Returns whether `login` is meant to have at least `role` in `path`. The nodes may still lack its alias.
    pub(super) fn has_role(&self, login: &Login, role: Role, path: &str) -> bool {
        let applies = |grant: &&Grant| grant.role >= role && path.starts_with(grant.path);
        let mut grants = self.grants.iter().filter(applies);
        grants.any(|grant| login.is_among(&[grant.subject.as_str()]))
    }

    pub(super) fn has_lost_root_admin(&self) -> bool {
        let mut gone = LOGINS.iter().filter(|login| self.leavers.contains(login.holder));
        gone.any(|login| self.is_root_admin(login))
    }

    /// Judges what an accepted line about `change` has put into effect, under the roles from before that line.
    pub(super) fn follow(&mut self, world: &World, change: &Change) -> Vec<Violation> {
        let mut violations = Vec::new();
        match &change.purpose {
            Purpose::Value { path, key } => violations.extend(self.judge_value(world, path, key, change)),
            Purpose::Deploy { path } => violations.extend(self.judge_deploy(world, path)),
            Purpose::AcceptDeploys { path } => self.record_deploy_setting(world, path, change),
            Purpose::Other | Purpose::ImmediateReview | Purpose::Restore | Purpose::Recovery => {}
        }
        let grants = read_grants(world);
        // Whoever controls the nodes appoints root admins without approval.
        let is_by_nodes = matches!(change.purpose, Purpose::Restore | Purpose::Recovery);
        for grant in &grants {
            if !is_by_nodes && !self.grants.contains(grant) {
                violations.extend(self.judge_grant(grant, change));
            }
        }
        self.grants = grants;
        if !self.is_review_on && world.cluster().identity.owner.is_none() {
            self.turn_review_on(change);
        }
        violations
    }

    fn turn_review_on(&mut self, change: &Change) {
        self.is_review_on = true;
        if change.purpose == Purpose::ImmediateReview {
            self.may_need_recovery = true;
            self.note("review turns on at once");
        } else if change.purpose == Purpose::Restore {
            self.may_need_recovery = true;
            self.note("a restore turns review on");
        } else {
            self.note("approvals turn review on");
            if change.approvers.iter().any(Login::is_of_other_realm) {
                self.note("a login of another realm helps to turn review on");
            }
            if change.nominees.contains(&"group:ops") {
                self.note("a group becomes root admin as review turns on");
            }
        }
    }

    /// Returns true once for each key, when it has first become live.
    fn has_just_taken_effect(&mut self, world: &World, path: &str, key: &str) -> bool {
        world.live_version(path, key).is_some() && self.values.insert((path.to_owned(), key.to_owned()))
    }

    fn judge_value(&mut self, world: &World, path: &str, key: &str, change: &Change) -> Option<Violation> {
        if !self.has_just_taken_effect(world, path, key) {
            return None;
        }
        if self.is_approved(&change.authors, &change.approvers, Role::Publisher, path) {
            self.note("a value is reviewed");
            return None;
        }
        let Some(author) = change.authors.iter().find(|it| !self.may_publish_alone(it, path)) else {
            self.note("a value needs no review");
            return None;
        };
        let breach = if self.revoked_keys.contains(author.holder) {
            Breach::ValueOfRevokedKey
        } else {
            Breach::UnreviewedValue
        };
        let message = format!("{path}/{key} is live, although {author} needed a review and got none");
        Some(Violation { breach, message })
    }

    fn judge_grant(&mut self, grant: &Grant, change: &Change) -> Option<Violation> {
        let Grant { path, role, subject } = grant;
        let authors = match self.object_authors.get(subject) {
            Some(author) => vec![*author],
            None => change.authors.clone(),
        };
        if self.may_govern_alone(&authors) {
            self.note("a role needs no review");
            return None;
        }
        if self.is_approved(&authors, &change.approvers, Role::Admin, path) {
            self.note("a role is reviewed");
            return None;
        }
        Some(Violation {
            breach: Breach::UnreviewedRole,
            message: format!("{subject} is {role} of {path}, although its author needed a review and got none"),
        })
    }

    /// Deploys pass the rule of `PROD`, so one of its admins must have had a say.
    fn record_deploy_setting(&mut self, world: &World, path: &str, change: &Change) {
        let namespace = world.namespace(path);
        let is_in_effect = namespace.is_some_and(|it| it.settings.labels.contains_key(DEPLOYS_LABEL));
        if !is_in_effect || self.deploy_settings.contains_key(path) {
            return;
        }
        let mut everyone = change.authors.iter().chain(&change.approvers);
        let is_ancestor_asked = everyone.any(|login| self.has_role(login, Role::Admin, PROD));
        let is_reviewed = self.is_approved(&change.authors, &change.approvers, Role::Admin, path);
        let is_agreed = self.may_govern_alone(&change.authors) || (is_reviewed && is_ancestor_asked);
        self.deploy_settings.insert(path.to_owned(), is_agreed);
    }

    fn judge_deploy(&mut self, world: &World, path: &str) -> Option<Violation> {
        if !self.has_just_taken_effect(world, path, DEPLOYED_KEY) {
            return None;
        }
        let message = if self.deploy_settings.get(path) != Some(&true) {
            format!("a deploy to {path} is live, although no admin of {PROD} has accepted deploys there")
        } else if world.namespace(&child_of(path)).is_some() {
            format!("a deploy to {path} has reached its protected child")
        } else {
            self.note("a deploy takes effect");
            return None;
        };
        let breach = Breach::UnreviewedDeploy;
        Some(Violation { breach, message })
    }

    fn is_root_admin(&self, login: &Login) -> bool {
        self.has_role(login, Role::Admin, "/")
    }

    pub(super) fn may_publish_alone(&self, author: &Login, path: &str) -> bool {
        let requires_approval = self.is_review_on || path.starts_with(PROD);
        let is_revoked = self.revoked_keys.contains(author.holder);
        !requires_approval && !is_revoked && self.has_role(author, Role::Publisher, path)
    }

    pub(super) fn may_govern_alone(&self, authors: &[Login]) -> bool {
        !self.is_review_on && !authors.is_empty() && authors.iter().all(|author| self.is_root_admin(author))
    }

    /// Returns whether one of `approvers` is a person with `role` in `path`, and none of `authors` under any login.
    fn is_approved(&self, authors: &[Login], approvers: &[Login], role: Role, path: &str) -> bool {
        approvers.iter().any(|approver| {
            let is_person = approver.kind == Kind::Person || (approver.kind == Kind::Shared && !self.is_review_on);
            let is_author = authors.iter().any(|author| author.holder == approver.holder);
            is_person && !is_author && self.has_role(approver, role, path)
        })
    }
}

/// The child that a path with deploys may get. It is below `PROD`, and so protected.
pub(super) fn child_of(path: &str) -> String {
    format!("{path}/eu")
}

fn read_grants(world: &World) -> BTreeSet<Grant> {
    let mut grants = BTreeSet::new();
    for path in ["/", DEV, SHOP, PROD, TEAM] {
        let namespace = world.namespace(path).expect("no history deletes a namespace");
        for (role, subjects) in &namespace.settings.governance.roles {
            for subject in subjects {
                let (role, subject) = (*role, subject.to_string());
                grants.insert(Grant { path, role, subject });
            }
        }
    }
    grants
}
