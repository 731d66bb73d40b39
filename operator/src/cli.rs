//! The command line of `confman-operator`, and its `run` and `check` subcommands.

pub mod args;
pub mod check;
pub mod run;
