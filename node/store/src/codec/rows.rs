//! `Record` implementations for the types that are stored as a JSON document or as a single number.

use confman_core::api_key::ApiKeyRecord;
use confman_core::comment::Comment;
use confman_core::entry::Draft;
use confman_core::idempotency::IdempotencyRecord;
use confman_core::managed_keys::ManagedKeys;
use confman_core::rollout::WithheldChange;
use confman_core::settings_diff::SettingsRecord;
use confman_core::state::StoredSchema;
use confman_core::webhook::{Delivery, TargetHealth};
use serde::{Deserialize, Serialize};

use super::proto::{DocumentBody, RevisionBody};
use super::{CodecError, Kind, Record};

/// Implements `Record` for types stored as JSON. Each type must have the same name as its `Kind` variant.
macro_rules! documents {
    ($($type:ident, $field:literal;)+) => {$(
        impl Record for $type {
            const KIND: Kind = Kind::$type;
            type Body = DocumentBody;

            fn to_body(&self) -> DocumentBody {
                DocumentBody::from_value(self)
            }

            fn from_body(body: DocumentBody) -> Result<Self, CodecError> {
                body.read($field)
            }
        }
    )+};
}
documents! {
    ApiKeyRecord, "apiKey";
    Comment, "comment";
    Draft, "draft";
    IdempotencyRecord, "idempotency";
    ManagedKeys, "managedKeys";
    SettingsRecord, "settings";
    StoredSchema, "schema";
    Delivery, "delivery";
    TargetHealth, "targetHealth";
    SharedChange, "sharedChange";
    LedgerQueue, "ledgerQueue";
}

/// A ledger entry that the rollouts below its namespace have in common; see `shared_changes.rs`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SharedChange {
    pub change: WithheldChange,
    /// How many queues list it.
    pub queues: u64,
}

/// The log indexes of the shared changes that follow those in a namespace's row, oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct LedgerQueue(pub Vec<u64>);

/// A monotonically increasing number: a namespace's content revision, or a schema's latest revision.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Revision(pub u64);

impl Record for Revision {
    const KIND: Kind = Kind::Revision;
    type Body = RevisionBody;

    fn to_body(&self) -> RevisionBody {
        RevisionBody { number: self.0 }
    }

    fn from_body(body: RevisionBody) -> Result<Self, CodecError> {
        Ok(Self(body.number))
    }
}
