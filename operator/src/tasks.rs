//! Background tasks that run alongside the controllers.

pub mod expiry;
pub mod follow;
mod guards;
mod port_forward;
pub mod sweep;
