//! Background work on the replicated state: backups, webhooks, rotation reminders and the change feed.

pub mod backup;
pub mod rotation;
pub mod watch;
pub mod webhooks;
