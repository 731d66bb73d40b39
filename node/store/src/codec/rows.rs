//! `Record` implementations for the types that are stored as a JSON document or as a single number.

use confman_core::api_key::ApiKeyRecord;
use confman_core::comment::Comment;
use confman_core::entry::Draft;
use confman_core::idempotency::IdempotencyRecord;
use confman_core::managed_keys::ManagedKeys;
use confman_core::settings_diff::SettingsRecord;
use confman_core::state::StoredSchema;
use confman_core::webhook::{Delivery, TargetHealth};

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
}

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
