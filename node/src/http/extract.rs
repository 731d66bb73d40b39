//! Extracts a handler's inputs from a request: caller, query, path, cursor, body and concurrency slot.

pub mod body;
pub mod concurrency;
pub mod context;
pub mod cursor;
pub mod path_target;
pub mod proof;
pub(crate) mod reservation;
pub use crate::compat::http_extract::*;
