//! Content negotiation and response encoding.

pub(crate) mod listing;
pub(crate) mod negotiate;
pub(crate) mod reply;
pub(crate) mod view_cache;
