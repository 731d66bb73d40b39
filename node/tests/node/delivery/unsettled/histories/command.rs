//! The vocabulary of a history. A change is known by the number of the step that published it.

use std::collections::BTreeMap;

use serde_json::{Value, json};

pub(super) const FILE: &str = "app.conf";
pub(super) const SECRET: &str = "pw";
/// The region requires the DBA's approval for this key.
pub(super) const GUARDED: &str = "db.url";
pub(super) const KEYS: [&str; 6] = ["mode", GUARDED, "host", "port", FILE, SECRET];
/// Production's schema forbids a value with this text.
pub(super) const FORBIDDEN: &str = "-dev";
/// Every secret starts with this text.
pub(super) const SECRET_PREFIX: &str = "swordfish-";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Permanent,
    Urgent,
    Temporary,
    /// A standby change that is approved and then activated.
    Switch,
}

impl Kind {
    pub(super) fn expires(self) -> bool {
        matches!(self, Self::Temporary | Self::Switch)
    }
}

#[derive(Clone, Debug)]
pub(super) struct Edit {
    pub(super) level: usize,
    pub(super) kind: Kind,
    /// `None` deletes the key. No two edits give a key the same value.
    pub(super) values: BTreeMap<&'static str, Option<String>>,
}

impl Edit {
    pub(super) fn value(&self, key: &str) -> Option<&str> {
        self.values.get(key)?.as_deref()
    }

    pub(super) fn deletes(&self, key: &str) -> bool {
        self.values.get(key).is_some_and(Option::is_none)
    }

    pub(super) fn shares_key_with(&self, other: &Self) -> bool {
        self.values.keys().any(|key| other.values.contains_key(key))
    }

    pub(super) fn to_json(&self) -> Value {
        json!(self.values)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Action {
    Promote,
    /// Promotes the change until the rollout has finished with it.
    Deliver,
    Abort,
    Retry,
    /// The operator starts whatever it may.
    Start,
    /// The operator reports that pods fail.
    Fail,
}

#[derive(Clone, Debug)]
pub(super) enum Command {
    Publish(Edit),
    Undo(usize),
    Move {
        level: usize,
        action: Action,
        step: usize,
    },
    Freeze {
        level: usize,
        is_on: bool,
    },
    Rollout {
        level: usize,
        is_on: bool,
    },
    /// Sets or clears `final` in the parent.
    Final {
        key: &'static str,
        is_on: bool,
    },
    /// Sets `inherit` in the region.
    Inherit(bool),
}

impl Command {
    pub(super) fn name(&self) -> String {
        match self {
            Self::Publish(edit) => format!("{:?}", edit.kind),
            Self::Move { action, .. } => format!("{action:?}"),
            Self::Undo(_) => "Undo".to_owned(),
            Self::Freeze { .. } => "Freeze".to_owned(),
            Self::Rollout { .. } => "Rollout".to_owned(),
            Self::Final { .. } => "Final".to_owned(),
            Self::Inherit(_) => "Inherit".to_owned(),
        }
    }
}

/// Counts the cases that the histories have reached.
#[derive(Debug, Default)]
pub(super) struct Cases(BTreeMap<String, u32>);

impl Cases {
    pub(super) fn add(&mut self, case: &str) {
        *self.0.entry(case.to_owned()).or_default() += 1;
    }

    pub(super) fn has(&self, case: &str) -> bool {
        self.0.contains_key(case)
    }
}
