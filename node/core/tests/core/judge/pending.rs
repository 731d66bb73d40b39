//! What loosens, and so waits for another admin.

use std::collections::BTreeMap;

use confman_core::access::Role;
use confman_core::entry::EntryMeta;
use confman_core::ids::NamespacePath;
use confman_core::namespace::{Governance, NamespaceSettings};
use confman_core::principal::Principal;
use confman_core::proposal::{Command, Review, ReviewRequest};

use super::Judge;
use super::keys::{Place, place};

/// What one admin alone does not decide.
enum Wanted {
    Settings {
        path: NamespacePath,
        /// Name of the object that asked.
        object: Option<String>,
        governance: Governance,
    },
    Said(Place, EntryMeta),
    Persons(BTreeMap<Principal, Principal>),
}

/// The same, and the login that asked for it.
pub(super) struct Pending {
    by: Principal,
    wanted: Wanted,
}

impl Pending {
    /// What `command` asked for.
    pub(super) fn of(command: &Command) -> Self {
        let settings = |path: &NamespacePath, object, settings: &NamespaceSettings| Wanted::Settings {
            path: path.clone(),
            object,
            governance: settings.governance.clone(),
        };
        let (by, wanted) = if let Command::SetIdentity(command) = command {
            (command.actor.clone(), Wanted::Persons(command.identity.aliases.clone()))
        } else if let Command::DescribeEntry(command) = command {
            let place = place(&command.namespace, &command.key);
            (command.actor.clone(), Wanted::Said(place, command.meta.clone()))
        } else if let Command::DeclareNamespace(command) = command {
            let wanted = settings(&command.path, Some(command.claim.name.clone()), &command.settings);
            (command.governance.statement.user.actor(), wanted)
        } else if let Command::PutNamespace(command) = command {
            (command.actor.clone(), settings(&command.path, None, &command.settings))
        } else {
            unreachable!("{command:?} waits for no admin")
        };
        Self {
            by: by.principal,
            wanted,
        }
    }
}

impl Judge {
    /// Another admin of `/` has agreed.
    pub(super) fn agreed(&mut self, review: &ReviewRequest) {
        let pending = self.pending.remove(review.request_id.as_str());
        let Pending { by, wanted } = pending.expect("it is there");
        let Review::Authenticated(review) = &review.review else {
            unreachable!("nobody stamps that");
        };
        let approver = &review.actor;
        assert_ne!(approver.principal, by, "another one agreed");
        self.may(approver, Role::Admin, &NamespacePath::root());
        match wanted {
            Wanted::Settings {
                path,
                object,
                governance,
            } => {
                self.rights.govern(&path, governance);
                self.claims.extend(object.map(|object| (object, path)));
            }
            Wanted::Said(place, meta) => self.keys.described(place, meta),
            Wanted::Persons(persons) => self.rights.identify(persons),
        }
    }
}
