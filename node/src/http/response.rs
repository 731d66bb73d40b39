//! Content negotiation and response encoding.

pub(crate) mod listing;
pub mod negotiate;
pub mod reply;
pub mod view_cache;

pub use crate::compat::http_response::*;
