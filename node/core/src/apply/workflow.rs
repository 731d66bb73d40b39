//! The life cycle of a publish request, shared by the command handlers: open, review, count approvals, publish, undo.

pub(super) mod activation;
pub(super) mod approval;
mod composition;
pub(super) mod decide;
pub(super) mod extension;
mod machine_review;
pub(super) mod opening;
pub(super) mod overtaken;
pub(super) mod publication;
pub(super) mod publish;
pub(super) mod publishing;
mod recursive_deletion;
pub(super) mod reopening;
pub(super) mod restoration;
pub(super) mod review;
pub(super) mod revision;
pub(super) mod spec;
pub(super) mod teams;
pub(super) mod undo;
pub(super) mod write_rules;
