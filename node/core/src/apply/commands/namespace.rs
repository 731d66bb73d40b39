//! Handlers for the commands on config namespaces, their schemas and their webhooks.

pub(super) mod declare_namespace;
pub(super) mod delete_namespace;
pub(super) mod delete_schema;
pub(super) mod put_namespace;
pub(super) mod put_schema;
pub(super) mod record_delivery;
pub(super) mod record_managed_keys;
pub(super) mod record_manual_change;
pub(super) mod release_namespace;
