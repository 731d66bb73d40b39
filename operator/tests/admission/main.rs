//! Tests of the admission webhook, policies and CRDs against a real API server: which writes are denied, and what is
//! stored.

mod access_review;
mod adopted;
mod attacks;
mod bad_input;
mod bench_approval;
mod bench_cost;
mod bench_fanout;
mod bench_history;
mod built_in_roles;
mod clusters;
mod config_sets;
mod deletion;
mod direct;
mod foreign_webhook;
mod governance;
mod installed;
mod marks;
mod outages;
mod pods;
mod policies;
mod requests;
mod reviews;
mod serving;
