//! The command line, and the commands that wire the operator together.

pub mod args;
pub mod check;
pub mod run;
