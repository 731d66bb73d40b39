//! Tests reads, writes and limits of the HTTP API.

mod bad_input;
mod connections;
mod dev_from;
pub(crate) mod dev_mode;
mod error_texts;
mod hostile;
mod listing_formats;
mod memory_budget;
mod nested_keys;
pub(crate) mod pressure;
mod reading;
mod search;
mod typed_client;
mod unversioned_routes;
mod values;
mod view_cache;
pub(crate) mod views;
mod waiting;
pub(crate) mod watching;
pub(crate) mod writing;
