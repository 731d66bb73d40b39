//! Handlers for the commands on keys, drafts and versions.

pub(super) mod delete_draft;
pub(super) mod delete_entry;
pub(super) mod mark_rotation_due;
pub(super) mod publish_deploy;
pub(super) mod put_draft;
pub(super) mod put_entry;
pub(super) mod roll_back_entry;
pub(super) mod update_entry_metadata;
