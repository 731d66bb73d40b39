//! Tests that run `kubectl confman` from a shell, against a real API server with admission, an operator and a node.

mod amend;
mod audit;
mod change_sets;
mod cluster;
mod config_sets;
mod contexts;
mod encryption_keys;
mod erasing;
mod governance;
mod imports;
mod inheritance;
mod login;
mod on_call;
mod onboarding;
mod other_namespaces;
mod port_forward;
mod proxies;
mod released;
mod review_rules;
mod reviews;
mod rollouts;
mod screens;
mod terminal;
mod tutorial;
mod ui;
mod undo;
