//! Background tasks that run on the replicated state: backups, webhook delivery, rotation reminders, scheduled
//! publishing and the change feed for watches.

pub mod backup;
pub mod rotation;
pub(crate) mod schedule;
pub mod watch;
pub mod webhooks;
