//! Prepares the promotion of values from one namespace to another. The client submits the result as an ordinary request.

pub(in crate::http) mod plan;
pub(in crate::http) mod source;
