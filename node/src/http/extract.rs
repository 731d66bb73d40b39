//! Extracts a handler's inputs from a request: caller, query, path, cursor, body and concurrency slot.

pub mod body;
pub(crate) mod concurrency;
pub(crate) mod context;
pub mod cursor;
pub(crate) mod path_target;
pub(crate) mod proof;
pub(crate) mod reservation;
