//! Handlers for the commands that move a rollout, or react to its failure.

mod adopt;
pub(super) mod decide_rollout;
mod legacy;
pub(super) mod move_rollout;
mod moving;
mod outcome;
mod retry;
pub(super) mod undo_write;
pub(super) mod withdraw_deploy;
