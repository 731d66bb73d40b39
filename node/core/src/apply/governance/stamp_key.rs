//! Validation and storage of stamp keys, shared by the commands that add or retire one.

use ed25519_dalek::VerifyingKey;

use crate::apply::context::{ApplyError, ApplyResult, Context, invalid_field};
use crate::apply::journal::{AuditEventBuilder, Journal};
use crate::audit::AuditAction;
use crate::cluster::StampKey;
use crate::ids::{NamespacePath, Timestamp};
use crate::outcome::Rejection;
use crate::principal::Principal;
use crate::state::{Change, StateView};
use crate::stored_text::StoredText;

/// Rejects a key that has an invalid ID, is not a valid Ed25519 key, has expired, or expires too far in the future.
pub(crate) fn validate_stamp_key(key: &StampKey, now: Timestamp) -> Result<(), Rejection> {
    let is_id_byte = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'_' | b'-');
    if !(1..=64).contains(&key.key_id.len()) || !key.key_id.bytes().all(is_id_byte) {
        let detail = "it must be 1 to 64 letters, digits, dots, dashes or underscores";
        return Err(invalid_field("keyId", detail));
    }
    let is_valid_key = <[u8; 32]>::try_from(key.public_key.as_slice())
        .ok()
        .and_then(|bytes| VerifyingKey::from_bytes(&bytes).ok())
        .is_some_and(|public| !public.is_weak());
    if !is_valid_key {
        return Err(invalid_field("publicKey", "it is not a valid Ed25519 key of 32 bytes"));
    }
    if key.not_after <= now {
        return Err(Rejection::StampKeyExpired {
            key_id: key.key_id.clone(),
        });
    }
    let latest_expiry = now.as_millis() + StampKey::MAX_LIFETIME_MS;
    if key.not_after.as_millis() > latest_expiry {
        let detail = format!("{} is more than 90 days ahead", key.not_after);
        return Err(invalid_field("notAfter", detail));
    }
    Ok(())
}

/// Validates `key` and returns whether this exact key is already stored. Fails if another key has its ID.
pub(crate) fn is_registered<V: StateView>(context: &Context<'_, V>, key: &StampKey) -> ApplyResult<bool, V> {
    validate_stamp_key(key, context.time)?;
    match context.view.stamp_key(&key.key_id).map_err(ApplyError::Storage)? {
        None => Ok(false),
        Some(stored) if stored == *key => Ok(true),
        Some(_) => Err(invalid_field(
            "keyId",
            format!("{} is taken by another key", key.key_id),
        ))?,
    }
}

/// Stores a key and audits it as the operator's action. `comment` says what signed or retired the key.
pub(crate) fn write_stamp_key(journal: &mut Journal, key: &StampKey, comment: StoredText) {
    journal.put(Change::PutStampKey(key.clone()));
    let (operator, root) = (Principal::operator(), NamespacePath::root());
    let event = AuditEventBuilder::new(AuditAction::StampKeyRegistered, &operator, &root);

    journal.record_event(event.comment(comment));
}
