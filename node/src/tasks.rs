//! Background work on the replicated state: backups, webhooks, rotation reminders, scheduled publishes and the change feed.

pub mod backup;
pub mod rotation;
pub(crate) mod schedule;
pub mod watch;
pub mod webhooks;
