//! Background tasks that run on the replicated state: backups, webhook delivery, rotation reminders, scheduled
//! publishing, pull request checks and the change feed for watches.

pub(crate) mod admin_recovery;
pub(crate) mod backup;
pub(crate) mod pull_requests;
pub mod rotation;
pub(crate) mod schedule;
pub(crate) mod secret_marks;
pub(crate) mod sweep;
pub mod watch;
pub mod webhooks;
