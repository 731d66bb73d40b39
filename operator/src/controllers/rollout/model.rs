//! The input and output of the rollout planner.

pub(super) mod facts;
pub(super) mod groups;
pub(super) mod observed;
