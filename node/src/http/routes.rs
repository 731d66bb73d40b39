//! The handlers, one module per resource.

pub mod admin;
pub mod audit;
pub mod backups;
mod collisions;
pub mod compare;
pub mod config;
pub mod console;
pub mod drafts;
pub mod effective;
pub mod health;
pub mod history;
pub mod identity;
pub mod internal;
pub mod keys;
pub mod namespaces;
pub mod parse;
pub mod poll;
pub mod projection;
pub(super) mod publications;
pub mod publish_requests;
pub mod rollback;
pub mod schemas;
pub mod spring;
pub mod stamp_keys;
pub mod watch;
pub mod whoami;
pub mod write;
