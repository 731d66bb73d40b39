//! What a handler takes from a request: caller, query, cursor, body and concurrency slot.

pub mod body;
pub mod call;
pub mod cursor;
pub mod named;
pub mod proof;
pub(crate) mod reservation;
pub mod work;
