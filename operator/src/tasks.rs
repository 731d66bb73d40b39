//! Background tasks that run alongside the controllers.

mod abandoned_copies;
mod archive_check;
mod deleted_paths;
mod ending_grants;
pub(crate) mod expiry;
mod finished_requests;
pub(crate) mod follow;
mod guards;
mod port_forward;
mod request_list;
pub(crate) mod sweep;
