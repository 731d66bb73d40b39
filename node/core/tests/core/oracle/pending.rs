//! The oracle's model of governance requests that await a second admin.

use std::collections::BTreeMap;

use confman_core::access::Role;
use confman_core::entry::EntryMeta;
use confman_core::ids::NamespacePath;
use confman_core::namespace::{Governance, NamespaceSettings};
use confman_core::outcome::Outcome;
use confman_core::principal::Principal;
use confman_core::proposal::{Command, Review, ReviewRequest};
use confman_core::publish_request::RequestState;

use super::Oracle;
use super::keys::{KeyPath, key_path};
use super::requests::request;

/// A change that one admin may not make alone.
#[allow(clippy::large_enum_variant, reason = "a history has few of them")]
enum PendingChange {
    Settings {
        path: NamespacePath,
        /// Name of the requesting object.
        object: Option<String>,
        governance: Governance,
    },
    EntryMeta(KeyPath, EntryMeta),
    Aliases(BTreeMap<Principal, Principal>),
}

pub(super) struct Pending {
    by: Principal,
    change: PendingChange,
}

impl Pending {
    pub(super) fn from_command(command: &Command) -> Self {
        let settings = |path: &NamespacePath, object, settings: &NamespaceSettings| PendingChange::Settings {
            path: path.clone(),
            object,
            governance: settings.governance.clone(),
        };
        let (by, change) = if let Command::SetIdentity(command) = command {
            let aliases = command.identity.aliases.clone();
            (command.actor.clone(), PendingChange::Aliases(aliases))
        } else if let Command::DescribeEntry(command) = command {
            let location = key_path(&command.namespace, &command.key);
            let change = PendingChange::EntryMeta(location, command.meta.clone());
            (command.actor.clone(), change)
        } else if let Command::DeclareNamespace(command) = command {
            let change = settings(&command.path, Some(command.claim.name.clone()), &command.settings);
            (command.governance.statement.user.actor(), change)
        } else if let Command::PutNamespace(command) = command {
            (command.actor.clone(), settings(&command.path, None, &command.settings))
        } else {
            unreachable!("{command:?} waits for no admin")
        };
        Self {
            by: by.principal,
            change,
        }
    }
}

impl Oracle {
    /// From cluster version 4, what a pending spec tightens applies at once, unless its object adopts the namespace. In
    /// histories, only a new workflow both tightens and loosens.
    pub(super) fn apply_tightening(&mut self, command: &Command) {
        if let Command::DeclareNamespace(command) = command
            && self.version >= 4
            && self.claims.contains_key(&command.claim.name)
        {
            self.rights
                .tighten_workflow(&command.path, command.settings.governance.workflow);
        }
    }

    /// Applies a pending change that another root admin has approved.
    pub(super) fn on_governance_approved(&mut self, review: &ReviewRequest, outcome: &Outcome) {
        let pending = self.pending.remove(review.request_id.as_str());
        let Pending { by, change } = pending.expect("a pending change");
        let Review::Authenticated(review) = &review.review else {
            unreachable!("histories approve governance over HTTP");
        };
        let approver = &review.actor;
        assert_ne!(approver.principal, by, "self-approval");
        self.assert_role(approver, Role::Admin, &NamespacePath::root());
        if let PendingChange::EntryMeta(location, meta) = &change
            && self.required_for_edit(location, self.keys.live(location), meta.is_final) > 1
        {
            // A protected descendant needs a further approval, which no history gives.
            assert_eq!(request(outcome).state, RequestState::PendingReview);
            return;
        }
        match change {
            PendingChange::Settings {
                path,
                object,
                governance,
            } => {
                self.rights.set_governance(&path, governance);
                self.claims.extend(object.map(|object| (object, path)));
            }
            PendingChange::EntryMeta(location, meta) => self.keys.set_meta(location, meta),
            PendingChange::Aliases(persons) => self.rights.set_aliases(persons),
        }
    }
}
