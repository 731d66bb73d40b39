//! Background tasks that run next to the controllers.

pub mod expiry;
pub mod follow;
mod guards;
pub mod sweep;
