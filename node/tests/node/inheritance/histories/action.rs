//! The actions that make up a random history, and the users who perform them.

use serde_json::Value;

use super::model::{Key, Path, Seconds};

pub(super) type Person = &'static str;

pub(super) const ROOT_ADMINS: [Person; 4] = ["ada", "bob", "cy", "dan"];
/// An admin of some namespaces below `/`.
pub(super) const LOCAL_ADMIN: Person = "amy";
pub(super) const PUBLISHERS: [Person; 4] = ["pat", "pam", "pia", "pete"];
pub(super) const EDITOR: Person = "eve";
/// An API key with the editor role.
pub(super) const MACHINE: Person = "ci";

pub(super) fn subject(person: Person) -> String {
    let kind = if person == MACHINE { "key" } else { "user" };
    format!("{kind}:{person}")
}

#[derive(Clone, Debug)]
pub(super) enum Action {
    /// A direct write. `None` deletes the key.
    Write(Path, Key, Option<i64>),
    /// Writes a draft. `None` discards it.
    Draft(Path, Key, Option<i64>),
    RollBack(Path, Key, u64),
    Submit(Submission),
    Approve(String, Person),
    Reject(String),
    Publish(String),
    /// The scheduler's proposal to publish, expire or recheck a request, which may arrive at any time.
    PublishDue(String),
    Undo(String),
    /// Activates a standby change for some time.
    Activate(String, Person, Seconds),
    /// Ends the last activation of a standby change.
    End(String),
    SetFinal(Path, Key, bool),
    /// Creates the namespace, or replaces its governance.
    Govern(Path, Value),
    DeleteNamespace(Path),
}

/// Performs the actions that name no user. Root admins have every role in every namespace.
pub(super) const DEFAULT_ACTOR: Person = ROOT_ADMINS[0];

#[derive(Clone, Debug)]
pub(super) struct Submission {
    pub(super) by: Person,
    pub(super) namespace: Path,
    pub(super) edits: Vec<(Key, Edit)>,
    pub(super) undo_window: Option<Seconds>,
    pub(super) publish_at: Option<Seconds>,
    pub(super) options: Options,
    pub(super) basis: Basis,
}

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Options {
    pub(super) is_urgent: bool,
    /// For a standby change, the longest activation.
    pub(super) expires_after: Option<Seconds>,
    pub(super) is_standby: bool,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Edit {
    Put(i64),
    Delete,
    FromDraft,
    ToVersion(u64),
}

/// The earlier state that a revert or restore was computed from.
#[derive(Clone, Debug)]
pub(super) enum Basis {
    None,
    /// Reverts a request that published these versions.
    Revert(Vec<(Key, u64)>),
    /// Restores the namespace's own values to these. The number is the content revision at submission.
    Restore(Vec<(Key, Option<i64>)>, u64),
}
