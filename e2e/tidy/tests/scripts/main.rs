//! Runs the scripts behind CI, `make nightly` and `make release` in scratch checkouts. Only a tiny crate is built.

#![cfg(target_os = "linux")]

mod check_release;
mod checkout;
mod claim_target;
mod nightly;
mod release;
mod steps;
