//! Background tasks that run alongside the controllers.

mod abandoned_copies;
pub mod expiry;
pub mod follow;
mod guards;
mod port_forward;
pub mod sweep;
