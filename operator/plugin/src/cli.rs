//! The command line: parses the arguments that select a `command`, and completes them for a shell.

pub(crate) mod args;
pub(crate) mod completion;
mod guesses;
mod help;
