//! Black-box tests in one binary, to link once. `tests/chaos.rs` is separate because it needs the machine to itself.

mod argocd_cm;
mod canaries;
mod charts;
mod disasters;
mod documents;
mod examples;
mod failing_callbacks;
mod first_steps;
mod gitops;
mod go_tests;
mod helm_values;
mod incident;
mod kube;
mod kubeconform;
mod lifecycle;
mod maintenance;
mod nginx;
mod nginx_reviewer;
mod quickstart;
mod released;
mod rollouts;
mod service_accounts;
mod story;
mod tutorial;
mod twins;
