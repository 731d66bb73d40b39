//! Tests logins, permissions, TLS and the protection of secrets.

mod canary;
mod certificate_logins;
mod dead_ends;
mod egress;
mod https;
pub(crate) mod identity;
mod keys;
mod kubernetes_logins;
mod login;
pub(crate) mod renewal;
mod routes;
mod secret_marker;
pub(crate) mod secret_sweep;
mod secrets;
mod temporary_roles;
mod tokens;
mod trust;
