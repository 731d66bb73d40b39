//! The input and output of the rollout planners.

pub(super) mod facts;
pub(super) mod groups;
pub(super) mod observed;
