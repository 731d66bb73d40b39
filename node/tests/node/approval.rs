//! Tests publish requests from submission to approval.

mod approver_rules;
pub(crate) mod attention;
mod backlog;
mod change_sets;
mod comments;
mod inbox;
mod missing_approvers;
mod other_teams;
mod previews;
pub(crate) mod pull_requests;
mod revisions;
pub(crate) mod unreviewed;
mod warnings;
pub(crate) mod workflow;
