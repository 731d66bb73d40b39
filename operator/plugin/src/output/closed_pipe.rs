//! Decides what happens when the reader of standard output, such as `head`, has gone.
//!
//! A command goes on without its output, so that it makes its change and exits with its real result. Only a command that
//! would otherwise never end stops there.

use std::sync::atomic::{AtomicBool, Ordering};

use crate::failure::{Failure, FailureKind};

static ENDS_COMMAND: AtomicBool = AtomicBool::new(false);
static HAS_LOST_OUTPUT: AtomicBool = AtomicBool::new(false);

/// Lets a closed pipe end the command quietly, and with success.
pub(crate) fn let_end_command() {
    ENDS_COMMAND.store(true, Ordering::Relaxed);
}

/// Returns the result of a write that has met a closed pipe.
pub(super) fn handle() -> Result<(), Failure> {
    HAS_LOST_OUTPUT.store(true, Ordering::Relaxed);
    if ENDS_COMMAND.load(Ordering::Relaxed) {
        return Err(FailureKind::BrokenPipe.with_message(""));
    }
    Ok(())
}

/// Returns whether the command has written something that nobody can have seen.
pub(super) fn has_lost_output() -> bool {
    HAS_LOST_OUTPUT.load(Ordering::Relaxed)
}
