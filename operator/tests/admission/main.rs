//! Admission, the policies and the definitions against a real API server: what people try, and what is stored.

mod attacks;
mod bad_input;
mod clusters;
mod deletion;
mod gone;
mod governance;
mod installed;
#[path = "../support/kubernetes.rs"]
mod kubernetes;
mod meddler;
mod policies;
mod requests;
mod reviews;
mod service;
mod serving;
#[path = "../support/wait.rs"]
mod wait;
mod world;
