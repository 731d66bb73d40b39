//! Changes to roles, policies, identity and stamp keys: their validation, which of them need approval, and how they
//! take effect.

pub(super) mod base;
pub(super) mod change;
pub(super) mod creation;
pub(super) mod delegation;
pub(super) mod deletion;
pub(super) mod enact;
mod final_folders;
pub(super) mod identity;
pub(super) mod initial_roles;
pub(super) mod owner;
pub(super) mod request;
pub(super) mod revocation;
pub(super) mod rules;
pub(super) mod stamp_key;
pub(super) mod subtree;
pub(super) mod update;
