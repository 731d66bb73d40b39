//! Tests how approved changes reach readers, and how they end.

mod first_values;
pub(crate) mod permanent_values;
mod projection;
mod rollouts;
pub(crate) mod temporary;
mod undo;
mod unsettled;
