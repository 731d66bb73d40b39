//! Content negotiation and response encoding.

pub(crate) mod listing;
pub mod negotiate;
pub mod render;
pub mod reply;
pub mod view_cache;
