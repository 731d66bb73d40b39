//! Handlers for the commands on identity settings, stamp keys and API keys.

pub(super) mod add_stamp_key;
pub(super) mod issue_api_key;
pub(super) mod register_stamp_key;
pub(super) mod retire_stamp_key;
pub(super) mod revoke_api_key;
pub(super) mod set_identity;
