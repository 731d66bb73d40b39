//! Handlers for the commands on publish requests.

pub(super) mod activate_standby;
pub(super) mod add_comment;
pub(super) mod approve_request;
pub(super) mod dismiss_approval;
pub(super) mod open_request;
pub(super) mod publish_approved;
pub(super) mod publish_waiting;
pub(super) mod reject_request;
pub(super) mod report_pull_request_check;
pub(super) mod submit_request;
pub(super) mod undo_request;
pub(super) mod undo_rollout;
pub(super) mod verify_pull_requests;
pub(super) mod withdraw_request;
